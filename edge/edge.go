// Package edge serves HLS to viewers from a shared cache, which gets what it lacks from other edges and
// from origins.
//
// It promises that a viewer's token is checked before anything else happens, and never leaves the node:
// it is in no cache key, no request to another machine and no log. Requests to upstream do not depend on
// the viewer, so that one request serves all viewers who want the same object at the same time. An edge
// waits only for edges that are nearer to the object's owner, which waits for at most one edge of the shield
// zone, if there is one: so edges never wait for each other in a circle.
//
// [New] takes [Options] and returns an [Edge], which is the handler for viewers. [Edge.PeerHandler] is the
// handler for other edges. What the cache lacks passes through a chain of stages below edge/internal, each
// of which has an answer or asks the next one: live, slicing, peers, origins. Each [Route] has a chain of its own.
// Package edge/internal/placement decides where a viewer plays and at which quality.
//
// # The cache
//
//   - Concurrent requests for a key share one fetch and read its body while it arrives. The key is the path
//     and the _HLS_ directives; with Options.QueryAll also the rest of the query.
//   - One budget covers bodies, headers, fetches and the disk's index. Waiting is limited in number, memory
//     and time.
//   - A truncated body never passes for a complete one. It continues at the same byte from an upstream with
//     the same strong ETag. If there is none, the viewer's connection is cut.
//   - Ranges of a body that is still arriving wait for their last byte. "bytes=0-" does not, because FFmpeg
//     sends it with every request. Between edges an open range follows the body (RFC 8673).
//   - New objects stay in a young tier before ristretto judges them. Objects that were
//     requested twice move on to disk (docs/internals/decisions/caching.md).
//   - Uncacheable requests are received whole, and repeated only if they are idempotent. The edge
//     invalidates what they may have changed before it responds.
//   - One edge owns all requests for a media playlist, whatever their directives, so that it knows every
//     version. Media and slices are spread over all edges by their own keys.
//
// # Viewers
//
//   - Rate limits keep one number per client (GCRA) in a table of fixed size; the least active client makes
//     room. Connections are counted when they are accepted. A viewer who reads far below a segment's bit
//     rate is disconnected.
//   - A response is private unless any viewer would be admitted to it. A cache in front can still send the segments, if it
//     asks the edge about each request (docs/internals/decisions/caching.md).
//   - The answer to a steering request depends only on gossip and on that request, so any edge can continue
//     for another.
//   - Personal playlists are made from the shared copy. If a token limits quality and a rendition is still
//     unknown, the edge reads the multivariant playlist first. Otherwise a viewer who knew the better
//     renditions' names could fetch them from any freshly started edge.
//   - The catalogue is cached once too, and every valid token opens it, but only where weir's origin has
//     marked the response: another origin may have private files under the same paths.
package edge

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"weir/cache"
	"weir/edge/internal/placement"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// An Edge serves viewers. It is a [web.AsyncHandler].
type Edge struct {
	opts   Options
	shared sharedState
	router *router
}

var _ web.AsyncHandler = (*Edge)(nil)

// New returns an Edge with only the default route: see [Edge.PrepareRoutes].
func New(o Options) (*Edge, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	if o.SliceHeld < 0 {
		return nil, errors.New("edge: SliceHeld must not be negative")
	}
	spec, err := defaultSpec(o)
	if err != nil {
		return nil, err
	}
	shared := newSharedState(&o)
	routes, err := newRouter(spec, shared)
	if err != nil {
		return nil, err
	}
	if o.Registerer != nil {
		err = o.Registerer.Register(routeMetrics{routes, spec.metrics})
	}
	return &Edge{opts: o, shared: shared, router: routes}, err
}

// Serve implements [web.Handler] for viewers. Refusals and failures are responses like any other, with
// the header fields that let a player read them. The only error is that of ctx.
func (e *Edge) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if e.shared.placement.IsProbe(req) {
		return e.shared.placement.Prove(req), nil
	}
	if e.shared.placement.IsPull(req) {
		return e.router.defaultRoute.viewers.servePull(ctx, req)
	}
	r, err := e.router.match(req.Host, req.Path)
	if err != nil {
		return r.reply.Refuse(req, cache.Other, err), nil
	}
	switch {
	case r.reply.cors.IsMarked(req):
		return r.viewers.serveMarked(ctx, req)
	case placement.HasSignedOrigin(req):
		return r.viewers.placer.ServeSignedOrigin(ctx, req, r.viewers)
	}
	return r.viewers.Serve(ctx, req)
}

// Start implements [web.AsyncHandler].
func (e *Edge) Start(req *web.Request, wake func()) (*web.Response, web.PendingRequest) {
	if e.shared.placement.IsProbe(req) {
		return e.shared.placement.Prove(req), nil
	}
	if e.shared.placement.IsPull(req) {
		return e.router.defaultRoute.viewers.startPull(req, wake)
	}
	r, err := e.router.match(req.Host, req.Path)
	if err != nil {
		return r.reply.Refuse(req, cache.Other, err), nil
	}
	if placement.HasSignedOrigin(req) || r.reply.cors.IsMarked(req) {
		return web.StartBlocking(e, req, wake)
	}
	return r.viewers.Start(req, wake)
}

// PeerHandler returns the handler for requests of other edges. They are authenticated as members of the
// cluster and need no token, since the other edge has checked its viewers. As the owner of a key the
// handler asks the shield, if there is one, and the origins, but never a peer of its zone: so two edges that
// disagree about the owner cannot wait for each other. As a relay it asks an edge that is nearer to the owner.
func (e *Edge) PeerHandler() web.Handler { return web.HandlerFunc(e.router.servePeer) }

// PrepareRoutes gets other routes ready, and commit puts them in force. A route keeps all that it knows if only its
// hosts, paths and origins change. Requests in flight finish on the route that they started on. Calls must not overlap.
func (e *Edge) PrepareRoutes(list []Route) (commit func(), err error) {
	return e.router.prepare(list, e.opts, e.shared)
}

// RouteAt reports whether a route other than the default one serves a host and path, and whether subscribers may watch
// there.
func (e *Edge) RouteAt(host, path string) (routed, subscribers bool) {
	r, err := e.router.match(host, path)
	return !r.spec.isDefault(), err == nil && r.spec.opts.Subscribers != nil
}

// SubPath returns the path of [Options.PublicURL] if a request was made there; or "".
func (e *Edge) SubPath(req *web.Request) string { return e.router.defaultRoute.access.SubPath(req) }

// Run measures the load periodically until ctx is done. Load shedding and [Options.Quality] need it.
func (e *Edge) Run(ctx context.Context) error {
	var governing sync.WaitGroup
	defer governing.Wait()
	governing.Go(func() { e.shared.placement.Run(ctx, e.shared.shedder) })
	return e.shared.shedder.Run(ctx)
}

// RunProbes reads from the origins of each route which one has which channel and what is encrypted, and sends them health checks if the
// route has a path for those, until ctx is done.
func (e *Edge) RunProbes(ctx context.Context) error { return e.router.runProbes(ctx) }

// AwaitEncryption returns when the disk of the cache is purged of the titles that origins have begun to encrypt while the edge
// was down, or after about a second. [Edge.RunProbes] has to run meanwhile.
func (e *Edge) AwaitEncryption() {
	var all sync.WaitGroup
	for _, r := range e.router.byName() {
		all.Go(r.origins.AwaitEncryption)
	}
	all.Wait()
}

// Lineup returns the last good lineup of the origins, or nil.
func (e *Edge) Lineup() *lineup.Lineup { return e.router.defaultRoute.viewers.apps.lineups.Load() }

// AwaitLineup returns the lineup that an origin has now. With an error it returns what Lineup does.
func (e *Edge) AwaitLineup(ctx context.Context) (*lineup.Lineup, error) {
	unconfirmed := e.router.revalidateCatalog(ctx, lineup.HashesPath)
	l, err := e.router.defaultRoute.viewers.apps.lineups.Await(ctx)
	return l, cmp.Or(err, unconfirmed)
}

// Programmes returns the EPG that an origin has now of a listed channel. With an error it returns the cache's, or nil. The
// caller must not change it.
func (e *Edge) Programmes(ctx context.Context, channel string) ([]lineup.Programme, error) {
	unconfirmed := e.router.revalidateCatalog(ctx, lineup.GuideDir+channel+".json")
	all, err := e.router.defaultRoute.viewers.apps.api.Programmes(ctx, channel)
	return all, cmp.Or(err, unconfirmed)
}

// ReadSavedEPG reads what the edge has saved of the EPG. Otherwise the first viewer who needs it waits for that.
func (e *Edge) ReadSavedEPG() {
	viewers := e.router.defaultRoute.viewers
	var reading sync.WaitGroup
	reading.Go(viewers.apps.api.ReadSaved)
	reading.Go(viewers.browser.api.ReadSaved)
	reading.Wait()
}

// RunLineup keeps that lineup current while there are subscribers, until ctx is done.
func (e *Edge) RunLineup(ctx context.Context) error {
	e.router.defaultRoute.viewers.apps.lineups.Run(ctx)
	return nil
}

// Purge removes the objects that p selects from the cache of this edge, or makes them stale. A request
// that comes after it has returned never gets an older copy, whatever other edges have cached.
func (e *Edge) Purge(p cache.Purge) error { return e.opts.Cache.Purge(p) }

// Readmit checks the tokens of all viewers who wait for a new segment or part, and refuses those who may
// not watch any more. Call it after tokens were revoked.
func (e *Edge) Readmit() {
	for _, r := range e.router.named() {
		r.viewers.misses.readmit()
	}
	e.router.defaultRoute.viewers.misses.readmit()
}

// SetPublicKeys changes [Options.PublicKeys] for the requests that follow.
func (e *Edge) SetPublicKeys(public bool) { e.shared.publicKeys.Store(public) }
