// Package placement decides where a viewer plays, and at which quality: at this edge, at another one by a redirect or by
// content steering, or with segments from an autoscaled edge or a CDN, and below which ceiling.
//
// An edge has one [Control], which follows its load. Each route has a [Placer], which keeps what it decides for a request in
// that request's [Decision]. A request meets it three times:
//
//   - At admission, a starting viewer may go to another edge ([Placer.Redirect]), and a refused one to a lower rendition
//     ([Placer.StepDown]).
//   - Before the cache is read, [Placer.Place] chooses the CDN, the form of the playlist and the ceiling.
//   - While the response is made, [Placer.Steer], [Placer.Sign], [Placer.Adapt] and [Placer.Advise] write those choices
//     into it.
//
// Only the methods that take a context block. The predicates, such as [Decision.NeedsSigning] and [Placer.Advises], are separate
// from the work so that a cache hit does not pay for a call that would do nothing.
//
// Packages steering, cdn and quality have the controllers, and package threshold the loads at which they act.
package placement

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cache"
	"weir/edge/cdn"
	"weir/edge/internal/access"
	"weir/edge/internal/cors"
	"weir/edge/internal/counting"
	"weir/edge/internal/live"
	"weir/edge/internal/personal"
	"weir/edge/internal/picking"
	"weir/edge/internal/quality"
	"weir/edge/reach"
	"weir/internal/protocol/presence"
	"weir/internal/transport/web"
)

// Options configures a [Placer].
type Options struct {
	Control  *Control
	Access   *access.Control
	Live     *live.Stage
	Presence *presence.Reporter
	Counter  *counting.Counter
	Writer   *personal.Writer
	CORS     *cors.Policy
	Objects  Objects
	Picker   *picking.Picker
	Reply    Responder

	Steering  func() *Steering    // returns nil while steering is off
	Redirects func() *reach.Table // returns nil while the edge is alone

	// These are as in the options of package edge, and may be zero.
	Node             string
	QueryAll         bool
	CDNs             *cdn.Set
	Countries        access.Countries
	CDNChecksViewers func() bool
	TooFar           func() bool
	Registerer       prometheus.Registerer
}

// A Responder gives responses the fields that all of an edge's have, and counts them.
type Responder interface {
	// Refuse answers a request that the viewer may not make.
	Refuse(req *web.Request, class cache.Class, err error) *web.Response
	// Fail answers a request for a path that failed.
	Fail(req *web.Request, class cache.Class, path string, err error) *web.Response
	// Direct completes a response that tells a viewer where to play.
	Direct(req *web.Request, class cache.Class, resp *web.Response) *web.Response
	// Substitute completes a redirect to another rendition.
	Substitute(req *web.Request, class cache.Class, resp *web.Response) *web.Response
}

// Objects gets what all viewers share, from the cache or through it.
type Objects interface {
	// Fetch is a [progressive.Fetch].
	Fetch(ctx context.Context, path string) (*web.Response, error)
	// FetchWhole also gives an object in slices its body, and does not wait for a channel to open.
	FetchWhole(ctx context.Context, path string) (*web.Response, error)
	// Head requests only the header, from an origin.
	Head(ctx context.Context, path string) (*web.Response, error)

	// These return the size of an object: 0 if there is no such object, and -1 if they cannot tell. CachedSize does not block,
	// FetchedSize gets the object, and StatedSize does so only if an origin that works gives no length for HEAD.
	CachedSize(path string) int64
	StatedSize(ctx context.Context, path string) int64
	FetchedSize(ctx context.Context, path string) int64
}

// A Placer places the viewers of a route.
type Placer struct {
	control  *Control
	access   *access.Control
	live     *live.Stage
	counter  *counting.Counter
	governor *quality.Governor
	cdns     *cdn.Set    // nil: the route has none
	tooFar   func() bool // nil: no
	objects  Objects
	writer   *personal.Writer
	reply    Responder

	redirector  *redirector
	steerer     *steerer
	offloader   *offloader
	signer      *playlistSigner
	adviser     *adviser
	substituter *substituter
}

// New assembles a Placer. Each of its parts gets only parts that were made before it.
func New(o Options) *Placer {
	governor, metrics := o.Control.Governor, newMetrics(o.Registerer)
	front := &frontCaches{access: o.Access, cdnChecksViewers: o.CDNChecksViewers}
	p := &Placer{control: o.Control, access: o.Access, live: o.Live, counter: o.Counter, governor: governor, cdns: o.CDNs, tooFar: o.TooFar,
		objects: o.Objects, writer: o.Writer, reply: o.Reply}
	p.steerer = &steerer{opts: o.Steering, redirects: o.Redirects, node: o.Node, access: o.Access, reply: o.Reply, metrics: metrics,
		quality: &qualitySteerer{governor: governor, access: o.Access, live: o.Live, writer: o.Writer, counter: o.Counter,
			front: front, queryAll: o.QueryAll}}
	sizes := newSizeTable(o.Objects, o.Live)
	p.offloader = &offloader{cdns: o.CDNs, table: o.Redirects, countries: o.Countries, access: o.Access, live: o.Live, presence: o.Presence,
		titles: &titleReader{live: o.Live, objects: o.Objects, picker: o.Picker}, sizes: sizes, patterns: &patternReader{objects: o.Objects, live: o.Live, sizes: sizes},
		picker: o.Picker, counter: o.Counter, cors: o.CORS, reply: o.Reply}
	p.redirector = &redirector{table: o.Redirects, queryAll: o.QueryAll, access: o.Access, steerer: p.steerer,
		offloader: p.offloader, overflow: o.Control.overflow, cors: o.CORS, reply: o.Reply, metrics: metrics}
	p.signer = newPlaylistSigner(p.offloader)
	p.adviser = &adviser{governor: governor, live: o.Live, counter: o.Counter, front: front}
	p.substituter = &substituter{adviser: p.adviser, access: o.Access, live: o.Live, objects: o.Objects, reply: o.Reply,
		metrics: metrics}
	return p
}

// Next is what follows for a request after [Placer.Place].
type Next uint8

const (
	LookUp  Next = iota // the edge sends the object, from its cache or through it
	Mux                 // it makes endless MPEG-TS, or a video as one file
	Wait                // it calls [Placer.Await]
	Respond             // it sends the response that Place has returned
)

// Place decides where an admitted viewer's segments come from, and what limits their quality. It may change the target of q.
func (p *Placer) Place(req *web.Request, q *Decision) (Next, *web.Response) {
	if p.cdns.InUse() {
		if next, resp := p.offloader.route(req, q); next != LookUp {
			return next, resp
		}
	}
	if q.Class != cache.Playlist && q.isProgressive() {
		return Mux, nil
	}
	if q.Class == cache.Playlist && p.tooFar != nil && p.tooFar() {
		q.useSteadyForm()
	}
	if p.governor.Active() {
		if p.substituter.mayApply(req, q) {
			return q.waitFor(lacksSubstitute), nil
		}
		q.lowered = q.Class == cache.Playlist && !q.trusted && p.mayLower(q)
		if q.lowered && !q.Ordinary && p.adviser.mayTrust(req, q) {
			return q.waitFor(lacksLadder), nil
		}
	}
	q.steered = q.Class == cache.Playlist && isChannelList(q.Path) && !q.offload.starts && p.steerer.quality.applies(req, q)
	return LookUp, nil
}

// Await waits for what Place has lacked. It returns the response, or nil if the request has to be placed again.
func (p *Placer) Await(ctx context.Context, req *web.Request, q *Decision) *web.Response {
	switch q.lacks {
	case lacksTitle:
		p.offloader.awaitTitle(ctx, q)
	case lacksPattern:
		p.offloader.patterns.await(ctx, q)
	case lacksPulse:
		p.offloader.awaitPulse(ctx, req, q)
	case lacksSubstitute:
		if resp := p.substituter.redirect(ctx, req, q); resp != nil {
			return resp
		}
		q.Ordinary = true
	case lacksLadder:
		q.Ordinary = true
		p.adviser.trust(ctx, q)
	}
	return nil
}

// Redirect returns the response that sends a starting viewer to another edge; nil: they stay. It may wait a moment for DNS.
func (p *Placer) Redirect(ctx context.Context, req *web.Request, q *Decision) *web.Response {
	return p.redirector.redirect(ctx, req, q)
}

// TryServe is Serve if that would not block, and otherwise returns nil.
func (p *Placer) TryServe(req *web.Request, q *Decision) *web.Response {
	if q.listsSpares() || p.steerer.mayBlock(req) {
		return nil
	}
	return p.steerer.steer(context.Background(), req, q, false)
}

// Serve admits and answers a request that [Decision.AsksForEdges].
func (p *Placer) Serve(ctx context.Context, req *web.Request, q *Decision) *web.Response {
	if q.listsSpares() {
		return p.redirector.listSpares(ctx, req, q)
	}
	return p.steerer.steer(ctx, req, q, true)
}

// Offloads reports whether an autoscaled edge or a CDN relieves the edge of a request's viewer, or will as soon as the edge is full.
func (p *Placer) Offloads(req *web.Request, q *access.Request) bool { return p.offloader.takes(req, q) }

// Sender returns the CDN that sends the segments of a request's viewer, if one does.
func (p *Placer) Sender(q *Decision) counting.CDN {
	if q.offload.to == nil {
		return counting.CDN{}
	}
	return counting.CDN{Name: q.offload.to.Name}
}

// Advises reports whether responses need [Placer.Advise].
func (p *Placer) Advises() bool { return p.governor.Advises() }
