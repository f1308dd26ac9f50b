package edgenode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"weir/edge"
	"weir/edge/keys"
	"weir/edge/routing"
	"weir/node/config"
	"weir/node/internal/assembly/reload"
)

// edgeRoutes are the parts that an edge has for each of its routes.
type edgeRoutes struct {
	current atomic.Pointer[[]*edgeRoute] // never changed, only replaced
	running sync.WaitGroup               // the verifiers
}

// An edgeRoute has the parts of one route, as one config says. The next config takes over what it can.
type edgeRoute struct {
	config   *config.Route
	origins  *originClients
	verifier *keys.Verifier     // nil: the route is open, or accepts the edge's tokens
	stop     context.CancelFunc // of the verifier
}

func (r *edgeRoutes) all() []*edgeRoute {
	if list := r.current.Load(); list != nil {
		return *list
	}
	return nil
}

// openRoutes puts the routes of the config in force.
func (e *Part) openRoutes(cfg *config.Edge) error {
	e.Life.OnStop("routes", func(context.Context) error {
		for _, r := range e.routed.all() {
			r.origins.Close()
			r.stop()
		}
		e.routed.running.Wait()
		return nil
	})
	var c reload.Changes
	if err := e.prepareRoutes(&c, cfg); err != nil {
		c.Discard()
		return err
	}
	c.Commit()
	return nil
}

// prepareRoutes gets the routes of cfg ready. Routes are the same if their names are.
func (e *Part) prepareRoutes(c *reload.Changes, cfg *config.Edge) error {
	former := e.routed.all()
	var next []*edgeRoute
	var list []edge.Route
	for i := range cfg.Routes {
		r := &edgeRoute{origins: newOriginClients(e.dialer, true), stop: func() {}}
		if j := slices.IndexFunc(former, func(o *edgeRoute) bool { return o.config.Name == cfg.Routes[i].Name }); j >= 0 {
			*r = *former[j]
		}
		r.config = &cfg.Routes[i]
		route, err := e.prepareRoute(c, r, cfg)
		if err != nil { // the parts know the keys by the names that an origin's bucket has
			key := fmt.Sprintf("routes[%d]", i)
			return errors.New(key + " (" + r.config.Name + "): " + strings.ReplaceAll(err.Error(), "store.s3.", key+".s3."))
		}
		next, list = append(next, r), append(list, route)
	}
	commit, err := e.edge.PrepareRoutes(list)
	if err != nil {
		return err
	}
	c.Add(func() {
		commit()
		e.routed.current.Store(&next)
		for _, old := range former {
			i := slices.IndexFunc(next, func(r *edgeRoute) bool { return r.origins == old.origins })
			if i < 0 {
				old.origins.Close()
			}
			if i < 0 || next[i].verifier != old.verifier {
				old.stop()
			}
		}
	}, nil)
	return nil
}

func (e *Part) prepareRoute(c *reload.Changes, r *edgeRoute, cfg *config.Edge) (edge.Route, error) {
	say, as := r.config, cfg.As(r.config)
	origins, err := r.origins.prepare(c, as, say.S3)
	if err != nil {
		return edge.Route{}, err
	}
	o := edgeOptions(as)
	route := edge.Route{Name: say.Name, Hosts: say.Hosts, Paths: say.Paths, Origins: origins, Source: cfg.Source(say), Strip: say.Strip,
		NoXtream: cfg.Xtream.Implied, NoRenew: say.Tokens.OwnKeys(), TTL: say.Cache.TTL, Override: say.Cache.Override,
		QueryAll: o.QueryAll, HonourRequests: o.HonourRequests, CORSOrigins: o.CORSOrigins, ProbePath: o.Probe.Path,
		MinRate: func(bitrate int64) int64 { return bitrate / 100 * int64(e.live.Get().Clients.MinRatePercent) }}
	if cfg.Playlists.Read {
		route.Playlists = new(awareOptions(&cfg.Playlists))
	}
	switch {
	case !say.Tokens.Own():
		r.verifier, r.stop = nil, func() {}
		if !say.Tokens.Open {
			route.Tokens, route.Subscribers = e.verifier.Source(), true
		}
		return route, nil
	case r.verifier != nil:
		commit, err := r.verifier.Prepare(verifierSettingsOf(as))
		if err != nil {
			return route, err
		}
		c.Add(commit, nil)
	default:
		log := e.Log.With("route", say.Name)
		r.verifier, err = keys.NewVerifier(keys.VerifierOptions{Settings: verifierSettingsOf(as), Revoked: &e.revocations.Set,
			Country: e.countries.Of, Log: log, Registerer: e.Registry})
		if err != nil {
			return route, err
		}
		var ctx context.Context
		ctx, r.stop = context.WithCancel(context.Background())
		c.Add(func() {
			e.routed.running.Go(func() {
				if err := r.verifier.Run(ctx); err != nil {
					log.Error("the route's key sets are not fetched any more", "error", err)
				}
			})
		}, r.stop)
	}
	route.Tokens = r.verifier.Source()
	return route, nil
}

// needsTokens reports whether the viewers of some route need a token.
func (e *Part) needsTokens() bool { return e.live.Get().AnyTokens() }

// missingKeys returns the URLs of the key sets of all routes of which no keys are known.
func (e *Part) missingKeys() []string {
	all := e.verifier.Missing()
	for _, r := range e.routed.all() {
		if r.verifier != nil {
			all = append(all, r.verifier.Missing()...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// previewOrigins returns the origins from which the operator's page plays a path of weir's origin: those of the
// route with the longest prefix of it, whatever its hosts.
func (e *Part) previewOrigins(path string) []edge.Origin {
	origins, longest := e.origins.List(), 1
	if len(origins) == 0 {
		longest = 0
	}
	for _, r := range e.routed.all() {
		for i := range max(1, len(r.config.Paths)) {
			prefix := cmp.Or(cmp.Or(r.config.Paths[i:]...), "/")
			if r.config.Strip == "" && len(prefix) > longest && routing.Below(path, prefix) {
				origins, longest = r.origins.List(), len(prefix)
			}
		}
	}
	return origins
}
