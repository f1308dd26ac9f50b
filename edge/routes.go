package edge

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/exchange"
	"weir/edge/internal/origins"
	"weir/edge/internal/request"
	"weir/edge/routing"
	"weir/internal/transport/web"
	"weir/token"
)

// A Route sends the requests for some hosts and paths to origins of their own. What it does not say is as in the
// [Options] of the edge, whose Origins are the default route.
type Route struct {
	Name         string   // unique; as Options.Node
	Hosts, Paths []string // see [routing.Rule]
	Origins      []Origin // the preferred one first

	// Source tells apart what routes of one name may serve. Edges share the objects of a route, and keep them over a
	// change, only while Name, Source, Strip and QueryAll are the same.
	Source string
	Strip  string // prefix of Paths that the origins do not get

	Tokens      *token.Source // nil: viewers need no token
	Subscribers bool          // those of Options may watch too
	NoXtream    bool          // the paths of Options.Xtream belong to the origins
	NoRenew     bool          // Options.RenewWith is not a key of Tokens
	TTL         time.Duration // lifetime of objects that state none; 0: as for the default route
	Override    bool          // TTL, also 0, replaces the lifetime that objects state

	QueryAll, HonourRequests bool     // as in Options
	CORSOrigins              []string // as in Options
	ProbePath                string   // as Options.Probe.Path

	Playlists *AwareOptions             // nil: playlists are not parsed
	MinRate   func(bitrate int64) int64 // as in Options, by the bytes a second of a rendition; nil: there is no minimum
}

// DefaultRoute is the name of the route of Options.Origins.
const DefaultRoute = "default"

// A route is an Edge of its own, so that it knows nothing of the playlists, origins and tokens of another. All routes
// share the cache's memory and disk, the peers, and what limits load and clients.
type route struct {
	settings Route // without what can change while the route runs
	edge     *Edge
	upstream exchange.Route
	origins  atomic.Pointer[[]Origin]
	metrics  *prometheus.Registry
	cache    request.Cache
	parent   *Edge  // the default route
	suffix   string // of its channels' names, for viewer counts and hooks
}

// A routeTable has the routes of an edge besides the default one. It never changes.
type routeTable struct {
	rules  *routing.Table
	routes []*route // in the order of the rules
	byID   map[string]*route
}

// routes are the current routes of an edge.
type routes struct {
	table   atomic.Pointer[routeTable] // nil: there is only the default route
	changed chan struct{}              // wakes RunProbes
}

func (r *routes) all() []*route {
	if t := r.table.Load(); t != nil {
		return t.routes
	}
	return nil
}

// PrepareRoutes gets other routes ready, and commit puts them in force. A route keeps all that it knows if only its
// hosts, paths and origins change. Requests in flight finish on the route that they started on. Calls must not overlap.
func (e *Edge) PrepareRoutes(list []Route) (commit func(), err error) {
	next := &routeTable{byID: map[string]*route{}}
	var rules []routing.Rule
	former := e.routes.all()
	for _, r := range list {
		if !request.IsNodeName(r.Name) || r.Name == DefaultRoute || slices.ContainsFunc(rules, func(o routing.Rule) bool { return o.Name == r.Name }) {
			return nil, fmt.Errorf("edge: route %q needs a name of its own, of 1 to 64 letters, digits, '.', '_' or '-'", r.Name)
		}
		rules = append(rules, routing.Rule{Name: r.Name, Hosts: r.Hosts, Paths: r.Paths})
		var one *route
		if i := slices.IndexFunc(former, func(o *route) bool { return o.runsAs(r) }); i >= 0 {
			one = former[i]
		} else if one, err = e.newRoute(r); err != nil {
			return nil, fmt.Errorf("route %s: %w", r.Name, err)
		}
		next.routes, next.byID[one.upstream.ID] = append(next.routes, one), one
	}
	if next.rules, err = routing.New(rules); err != nil {
		return nil, err
	}
	return func() {
		for i, one := range next.routes {
			one.origins.Store(&list[i].Origins)
		}
		if len(list) == 0 {
			next = nil
		}
		e.routes.table.Store(next)
		select {
		case e.routes.changed <- struct{}{}:
		default:
		}
	}, nil
}

// fixed returns r without what can change while it runs.
func (r Route) fixed() Route {
	r.Hosts, r.Paths, r.Origins, r.MinRate = nil, nil, nil, nil
	return r
}

// channelSuffix tells the channels of a route with hosts from those of another host with the same paths.
func (r *Route) channelSuffix() string {
	if len(r.Hosts) == 0 {
		return ""
	}
	return "@" + r.Name
}

// runsAs reports whether the route can go on as next.
func (r *route) runsAs(next Route) bool {
	return r.settings.Tokens == next.Tokens && r.suffix == next.channelSuffix() && reflect.DeepEqual(r.settings, next.fixed())
}

func (e *Edge) newRoute(r Route) (_ *route, err error) {
	strip := strings.TrimSuffix(r.Strip, "/")
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %t", r.Source, strip, r.QueryAll))
	one := &route{settings: r.fixed(), parent: e, suffix: r.channelSuffix(), metrics: prometheus.NewRegistry(),
		upstream: exchange.Route{ID: fmt.Sprintf("%s.%x", r.Name, sum[:6]), Strip: strip, TTL: r.TTL, Override: r.Override}}
	o := e.opts
	o.Origins = func() []Origin { return *one.origins.Load() }
	o.Registerer = prometheus.WrapRegistererWith(prometheus.Labels{"route": r.Name}, one.metrics)
	o.Log = o.Log.With("route", r.Name)
	o.Tokens, o.QueryAll, o.HonourRequests, o.CORSOrigins, o.Probe.Path = r.Tokens, r.QueryAll, r.HonourRequests, r.CORSOrigins, r.ProbePath
	if !r.Subscribers {
		o.Subscribers = nil
	}
	if r.NoXtream {
		o.Xtream = nil
	}
	if r.NoRenew {
		o.RenewWith = nil
	}
	o.Aware, o.MinRate = nil, nil
	judge := func(_ cache.Query, _ *web.Response, may web.Freshness) web.Freshness { return may }
	if r.Playlists != nil {
		p := *r.Playlists
		p.Registerer = o.Registerer
		o.Aware = NewAware(p)
		judge = o.Aware.Judge
		if r.MinRate != nil {
			o.MinRate = func(path string) int64 { return r.MinRate(o.Aware.Rate(path)) }
		}
	}
	if len(r.Hosts) > 0 || o.Aware == nil { // steering replaces the host, which would lead players to another route
		o.Steering, o.CurrentSteering = nil, nil
	}
	one.cache = request.RouteCache(o.Cache, one.upstream.ID, judge)
	one.origins.Store(&r.Origins)
	one.edge, err = assemble(o, one)
	return one, err
}

var errNoRoute = &web.Error{Status: http.StatusNotFound, Reason: exchange.ReasonNoRoute,
	Err: errors.New("no route of this edge has this host and path (routes)")}

// routeOf returns the Edge that serves a request.
func (e *Edge) routeOf(host, path string) (*Edge, error) {
	t := e.routes.table.Load()
	if t == nil {
		return e, nil
	}
	if e.opts.Subscribers != nil {
		_, path = access.CutLink(path, false)
	}
	_, _, path, _, _ = token.Extract(path, "", "", "")
	switch i, err := t.rules.Match(host, path); {
	case err != nil:
		return e, err
	case i != routing.None:
		return t.routes[i].edge, nil
	case e.onlyRoutes():
		return e, errNoRoute
	}
	return e, nil
}

// RouteAt reports whether a route other than the default one serves a host and path, and whether subscribers may watch
// there. It is for cmd/weir.
func (e *Edge) RouteAt(host, path string) (routed, subscribers bool) {
	r, err := e.routeOf(host, path)
	return r != e, err == nil && r.opts.Subscribers != nil
}

// onlyRoutes reports whether the edge has routes, and no default one.
func (e *Edge) onlyRoutes() bool { return e.routes.table.Load() != nil && len(e.opts.Origins()) == 0 }

// servePeer passes a peer's request to the route that it names. The peer has chosen the route and checked the token.
func (e *Edge) servePeer(ctx context.Context, req *web.Request) (*web.Response, error) {
	resp, found, err := exchange.ServePeer(ctx, req, func(id string) web.Handler {
		if t := e.routes.table.Load(); t != nil && t.byID[id] != nil {
			return t.byID[id].edge.server
		}
		if id != "" || e.onlyRoutes() && isRead(req.Method) {
			return nil
		}
		return e.server
	})
	if !found {
		return e.server.refuse(req, errNoRoute), nil
	}
	return resp, err
}

// byName returns the Edges of all routes, with the default one if there is one.
func (e *Edge) byName() map[string]*Edge {
	all := map[string]*Edge{}
	if !e.onlyRoutes() {
		all[DefaultRoute] = e
	}
	for _, r := range e.routes.all() {
		all[r.settings.Name] = r.edge
	}
	return all
}

// OriginsUp returns how many origins of all routes are healthy, of how many.
func (e *Edge) OriginsUp() (up, all int) {
	for _, r := range e.byName() {
		u, a := r.origins.Up(time.Now())
		up, all = up+u, all+a
	}
	return up, all
}

// AwaitEncryption returns when the disk of the cache is purged of the titles that origins have begun to encrypt while the edge
// was down, or after about a second. [Edge.RunProbes] has to run meanwhile.
func (e *Edge) AwaitEncryption() {
	var all sync.WaitGroup
	for _, r := range e.byName() {
		all.Go(r.origins.AwaitEncryption)
	}
	all.Wait()
}

// encrypted returns what keeps the clear media of a route's encrypted titles out of the cache.
func (r *route) encrypted(o *Options) *origins.Encrypted {
	e := &origins.Encrypted{Purge: o.Cache.Purge, Strip: r.upstream.Strip, Log: o.Log}
	if o.CacheDir != "" {
		e.File = filepath.Join(o.CacheDir, strings.TrimSuffix("ENCRYPTED."+r.upstream.ID, "."))
	}
	return e
}

// Warnings returns what is wrong with the origins of each route and with the subscribers, although the edge serves viewers.
func (e *Edge) Warnings() (all []string) {
	if e.opts.Subscribers != nil {
		all = e.opts.Subscribers.Warnings()
	}
	if e.opts.Profiles != nil {
		all = append(all, e.opts.Profiles.Warnings()...)
	}
	all = append(all, e.rightsWarnings()...)
	edges, routed := e.byName(), e.routes.table.Load() != nil
	for _, name := range slices.Sorted(maps.Keys(edges)) {
		wrong := edges[name].origins.Warnings()
		if !routed {
			return append(wrong, all...)
		}
		if up, _ := edges[name].origins.Up(time.Now()); up == 0 {
			wrong = append(wrong, "no origin responds")
		}
		for _, text := range wrong {
			all = append(all, "route "+name+": "+text)
		}
	}
	return all
}

// RunProbes reads from the origins of each route which one has which channel and what is encrypted, and sends them health checks if the
// route has a path for those, until ctx is done.
func (e *Edge) RunProbes(ctx context.Context) error {
	var all sync.WaitGroup
	defer all.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	failed := make(chan error, 1)
	running := map[*Edge]context.CancelFunc{}
	for {
		next := map[*Edge]context.CancelFunc{e: running[e]}
		for _, r := range e.routes.all() {
			next[r.edge] = running[r.edge]
		}
		for r, cancel := range running {
			if next[r] == nil {
				cancel()
			}
		}
		for r := range next {
			if next[r] != nil {
				continue
			}
			var ofRoute context.Context
			ofRoute, next[r] = context.WithCancel(ctx)
			all.Go(func() {
				if err := r.origins.Run(ofRoute); err != nil {
					select {
					case failed <- err:
					case <-ctx.Done():
					}
				}
			})
		}
		running = next
		select {
		case <-e.routes.changed:
		case err := <-failed:
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

// name returns the name of the route.
func (r *route) name() string { return cmp.Or(r.settings.Name, DefaultRoute) }
