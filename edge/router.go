package edge

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/exchange"
	"weir/edge/internal/request"
	"weir/edge/routing"
	"weir/internal/transport/web"
	"weir/token"
)

// A router has the current routes of an edge, and finds the one for a request.
type router struct {
	defaultRoute   *route
	defaultOrigins func() []Origin
	hasLinks       bool // paths may begin with a subscriber's link

	table   atomic.Pointer[routeTable] // nil: there is only the default route
	changed chan struct{}              // wakes runProbes
}

// A routeTable has the routes of an edge besides the default one. It never changes.
type routeTable struct {
	rules  *routing.Table
	routes []*route // in the order of the rules
	byID   map[string]*route
}

// newRouter returns a router with only the default route.
func newRouter(s *routeSpec, shared sharedState) (_ *router, err error) {
	rt := &router{defaultOrigins: s.opts.Origins, hasLinks: s.opts.Subscribers != nil, changed: make(chan struct{}, 1)}
	rt.defaultRoute, err = newRoute(s, shared, rt)
	return rt, err
}

// match returns the route that serves a request. With an error it returns the default route, which refuses it.
func (rt *router) match(host, path string) (*route, error) {
	t := rt.table.Load()
	if t == nil {
		return rt.defaultRoute, nil
	}
	if rt.hasLinks {
		_, path = access.CutLink(path, false)
	}
	_, _, path, _, _ = token.Extract(path, "", "", "")
	switch i, err := t.rules.Match(host, path); {
	case err != nil:
		return rt.defaultRoute, err
	case i != routing.None:
		return t.routes[i], nil
	case rt.onlyRoutes():
		return rt.defaultRoute, errNoRoute
	}
	return rt.defaultRoute, nil
}

// servePeer passes a peer's request to the route that it names. The peer has chosen the route and checked the token.
func (rt *router) servePeer(ctx context.Context, req *web.Request) (*web.Response, error) {
	resp, found, err := exchange.ServePeer(ctx, req, func(id string) web.Handler {
		if t := rt.table.Load(); t != nil && t.byID[id] != nil {
			return t.byID[id].peerServer
		}
		if id != "" || rt.onlyRoutes() && isRead(req.Method) {
			return nil
		}
		return rt.defaultRoute.peerServer
	})
	if !found {
		return rt.defaultRoute.peerServer.refuse(req, errNoRoute), nil
	}
	return resp, err
}

// serveOwnPath implements [appRouter].
func (rt *router) serveOwnPath(ctx context.Context, req *web.Request) (*web.Response, error) {
	r, err := rt.match(req.Host, req.Path)
	if err != nil {
		return r.reply.Refuse(req, cache.Other, err), nil
	}
	return r.viewers.serveOwnPath(ctx, req)
}

// fetchCatalog implements [appRouter]. Without default origins, it uses the first route that admits subscribers.
func (rt *router) fetchCatalog(ctx context.Context, path string) (*web.Response, error) {
	objects, err := rt.catalogObjects()
	if err != nil {
		return nil, err
	}
	return objects.FetchWhole(ctx, path)
}

// revalidateCatalog has the origin confirm or replace the cache's copy of a path of that catalogue.
func (rt *router) revalidateCatalog(ctx context.Context, path string) error {
	objects, err := rt.catalogObjects()
	if err != nil {
		return err
	}
	return objects.revalidate(ctx, path)
}

func (rt *router) catalogObjects() (*sharedObjects, error) {
	if !rt.onlyRoutes() {
		return rt.defaultRoute.objects, nil
	}
	for _, r := range rt.named() {
		if r.spec.settings.Subscribers {
			return r.objects, nil
		}
	}
	return nil, errNoRoute
}

// isGuarded implements [appRouter].
func (rt *router) isGuarded() bool {
	hasTokens := func(r *route) bool { return r.spec.opts.Tokens.Load() != nil }
	return rt.hasLinks || hasTokens(rt.defaultRoute) || slices.ContainsFunc(rt.named(), hasTokens)
}

// named returns the routes besides the default one.
func (rt *router) named() []*route {
	if t := rt.table.Load(); t != nil {
		return t.routes
	}
	return nil
}

// onlyRoutes reports whether the edge has routes, and no default one.
func (rt *router) onlyRoutes() bool { return rt.table.Load() != nil && len(rt.defaultOrigins()) == 0 }

// byName returns all routes, with the default one if there is one.
func (rt *router) byName() map[string]*route {
	all := map[string]*route{}
	if !rt.onlyRoutes() {
		all[DefaultRoute] = rt.defaultRoute
	}
	for _, r := range rt.named() {
		all[r.name()] = r
	}
	return all
}

// prepare makes the table for a list of routes, and commit puts it in force. New routes inherit the options of base.
func (rt *router) prepare(list []Route, base Options, shared sharedState) (commit func(), err error) {
	next := &routeTable{byID: map[string]*route{}}
	var rules []routing.Rule
	for _, r := range list {
		if !request.IsNodeName(r.Name) || r.Name == DefaultRoute || slices.ContainsFunc(rules, func(o routing.Rule) bool { return o.Name == r.Name }) {
			return nil, fmt.Errorf("edge: route %q needs a name of its own, of 1 to 64 letters, digits, '.', '_' or '-'", r.Name)
		}
		rules = append(rules, routing.Rule{Name: r.Name, Hosts: r.Hosts, Paths: r.Paths})
		one, err := rt.reuseOrBuild(r, base, shared)
		if err != nil {
			return nil, fmt.Errorf("route %s: %w", r.Name, err)
		}
		next.routes = append(next.routes, one)
		next.byID[one.spec.upstream.ID] = one
	}
	if next.rules, err = routing.New(rules); err != nil {
		return nil, err
	}
	return func() {
		for i, one := range next.routes {
			one.spec.origins.Store(&list[i].Origins)
		}
		if len(list) == 0 {
			next = nil
		}
		rt.table.Store(next)
		select {
		case rt.changed <- struct{}{}:
		default:
		}
	}, nil
}

// reuseOrBuild returns the running route that can go on as r, or else a new one.
func (rt *router) reuseOrBuild(r Route, base Options, shared sharedState) (*route, error) {
	for _, running := range rt.named() {
		if running.spec.runsAs(r) {
			return running, nil
		}
	}
	spec, err := namedSpec(r, base, rt.defaultRoute.access)
	if err != nil {
		return nil, err
	}
	return newRoute(spec, shared, rt)
}

// runProbes runs the origins stage of each route for as long as that route is in force, until ctx is done.
func (rt *router) runProbes(ctx context.Context) error {
	var all sync.WaitGroup
	defer all.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	failed := make(chan error, 1)
	running := map[*route]context.CancelFunc{}
	for {
		next := map[*route]context.CancelFunc{rt.defaultRoute: running[rt.defaultRoute]}
		for _, r := range rt.named() {
			next[r] = running[r]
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
		case <-rt.changed:
		case err := <-failed:
			return err
		case <-ctx.Done():
			return nil
		}
	}
}
