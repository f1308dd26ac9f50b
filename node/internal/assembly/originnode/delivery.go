package originnode

import (
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"sync/atomic"

	"weir/internal/protocol/contentkey"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/presence"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/handover"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/node/control/secrets"
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/lifecycle"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/assembly/reload"
	"weir/node/system/listen"
	"weir/origin"
	"weir/origin/drm"
	"weir/origin/profiles"
	"weir/origin/subscribers"
)

// A delivery serves edges and viewers on an origin's listeners, behind the access check.
type delivery struct {
	deliveryOptions
	log       *slog.Logger
	config    func() *config.Origin // in force
	listeners *listeners.Viewers
	server    wire.FastOptions   // of those
	outerSlot *lifecycle.Slot    // for a further listener like those
	unguarded web.Handler        // media, with what only edges request
	guarded   replaceableHandler // that, behind the access check in force
}

type deliveryOptions struct {
	media       web.Handler // all titles and the catalogue
	keys        *drm.Keys
	directory   *directory.Server
	subscribers *subscribers.Feed
	profiles    *profiles.Server // nil: the origin has no subscribers
	reports     *core.Reports
	stragglers  *secrets.Stragglers
	endless     *progressive.Group
	tsStreams   *wire.Streams   // of the node's viewers
	handover    *handover.Table // nil: the node has no edge
	private     bool            // as in Options
}

func openDelivery(env *partEnv, cfg *config.Origin, o deliveryOptions) (d *delivery, err error) {
	d = &delivery{deliveryOptions: o, log: env.log, config: env.config}
	address := cfg.Listen
	if o.private {
		address = config.PrivateListen
	}
	if d.listeners, err = listeners.OpenViewers(env.life, listen.Options{Sockets: env.sockets, Log: env.log}, address, &cfg.TLS); err != nil {
		return nil, err
	}
	d.outerSlot = env.life.Reserve("listener for other machines")
	handler := o.stragglers.Before(&d.guarded)
	if o.handover != nil {
		d.listeners.Name = "origin" // the edge's requests must not count as those of viewers
		handler = o.handover.Server(handler)
	}
	d.unguarded = o.keys.ToEdges(presence.HoldPlayers(o.endless.Viewers(o.media)))
	d.unguarded = o.reports.Receiver(d.unguarded, d.trustOfEdge)
	if o.profiles != nil {
		d.unguarded = o.profiles.Before(d.unguarded)
	}
	d.guard(cfg.Access)
	d.server = wire.FastOptions{Handler: handler, Log: env.log, Registerer: env.registry, Balancer: d.isBalancer}
	if o.handover == nil { // else the edge has the viewers
		d.server.Streams = o.tsStreams
	}
	return d, d.listeners.Serve(env.life, d.server, listeners.OriginLimits(cfg), listeners.Identity{TLS: &cfg.TLS})
}

// prepareListeners gets the limits and certificates of a reload ready.
func (d *delivery) prepareListeners(c *reload.Changes, old, new *config.Origin) error {
	return d.listeners.Prepare(c, listeners.OriginLimits(old), listeners.OriginLimits(new), listeners.Identity{TLS: &new.TLS})
}

// guard puts an access check in force.
func (d *delivery) guard(a config.Access) {
	d.guarded.replace(originAccess(a, d.log).Guard(d.subscribers.Before(d.forEdges(d.unguarded))))
}

// toOperators returns what the operator's page plays from.
func (d *delivery) toOperators() web.Handler { return d.keys.ToOperators(d.media) }

// dismiss ends the requests that wait for a directory or a change of subscribers.
func (d *delivery) dismiss() {
	d.directory.Dismiss()
	d.subscribers.Dismiss()
}

func (d *delivery) isBalancer(a netip.Addr) bool { return d.config().Balancers.Has(a) }

func (d *delivery) trustOfEdge(req *web.Request) reports.Trust {
	cfg := d.config()
	return reports.TrustOfEdge(req, cfg.Subscribers.Secrets(), cfg.Access.Keys)
}

func originAccess(a config.Access, log *slog.Logger) origin.Access {
	var keys []string
	for _, k := range a.Keys {
		keys = append(keys, k.Secret)
	}
	mode := map[string]origin.AccessMode{config.AccessOpen: origin.AccessOpen,
		config.AccessPullKey: origin.AccessPullKey, config.AccessCIDR: origin.AccessCIDR, config.AccessMTLS: origin.AccessMTLS}[a.Mode]
	return origin.Access{
		Mode:  mode,
		Keys:  func() []string { return keys },
		CIDRs: func() []netip.Prefix { return a.CIDRs },
		Log:   log,
	}
}

// forEdges returns a handler that keeps the directory, which names hidden titles, and content keys from all but edges.
// The access check also admits CDNs, and with them every stranger.
func (d *delivery) forEdges(next web.Handler) web.Handler {
	withDirectory := d.directory.Before(next)
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		switch {
		case req.Path == directory.Path && reports.IsEdge(req, d.config()):
			return withDirectory.Serve(ctx, req)
		case req.Path == directory.Path:
			return d.directory.Withhold(), nil
		case contentkey.Is(req.Path) && !d.config().DRM.Public && reports.SendsKeyOfCDN(req, d.config()):
			return nil, contentkey.Refusal(http.StatusForbidden, "this origin delivers no content keys for a pull key that has cdn in its name (drm.public)")
		}
		return next.Serve(ctx, req)
	})
}

// A replaceableHandler passes requests to the handler that a reload put in force last.
type replaceableHandler struct{ current atomic.Pointer[web.Handler] }

func (r *replaceableHandler) replace(h web.Handler) { r.current.Store(&h) }

// Serve implements [web.Handler].
func (r *replaceableHandler) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	return (*r.current.Load()).Serve(ctx, req)
}
