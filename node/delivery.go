package node

import (
	"log/slog"
	"net/netip"

	"weir/internal/protocol/directory"
	"weir/internal/protocol/presence"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/handover"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/node/control/secrets"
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
	listeners *viewerListeners
	server    wire.FastOptions   // of those
	outerSlot *slot              // for a further listener like those
	unguarded web.Handler        // media, with what only edges request
	guarded   replaceableHandler // that, behind the access check in force
}

type deliveryOptions struct {
	media       web.Handler // all titles and the catalogue
	keys        *drm.Keys
	directory   *directory.Server
	subscribers *subscribers.Feed
	profiles    *profiles.Server // nil: the origin has no subscribers
	reports     *reportsPart
	stragglers  *secrets.Stragglers
	endless     *progressive.Group
	carried     *wire.Streams   // of the node's viewers
	handover    *handover.Table // nil: the node has no edge
	private     bool            // as in Options
}

func openDelivery(env *originEnv, cfg *config.Origin, o deliveryOptions) (d *delivery, err error) {
	d = &delivery{deliveryOptions: o, log: env.log, config: env.config}
	address := cfg.Listen
	if o.private {
		address = config.PrivateListen
	}
	if d.listeners, err = openViewers(env.life, listen.Options{Sockets: env.sockets, Log: env.log}, address, &cfg.TLS); err != nil {
		return nil, err
	}
	d.outerSlot = env.life.reserve("listener for other machines")
	handler := o.stragglers.Before(&d.guarded)
	if o.handover != nil {
		d.listeners.name = "origin" // the edge's requests must not count as those of viewers
		handler = o.handover.Server(handler)
	}
	d.unguarded = o.keys.ToEdges(presence.HoldPlayers(o.endless.Viewers(o.media)))
	d.unguarded = o.reports.taking(d.unguarded, d.trustOfEdge)
	if o.profiles != nil {
		d.unguarded = o.profiles.Before(d.unguarded)
	}
	d.guard(cfg.Access)
	d.server = wire.FastOptions{Handler: handler, Log: env.log, Registerer: env.registry, Balancer: d.isBalancer}
	if o.handover == nil { // else the edge has the viewers
		d.server.Streams = o.carried
	}
	return d, d.listeners.serve(env.life, d.server, originLimits(cfg), identity{tls: &cfg.TLS})
}

// prepareListeners gets the limits and certificates of a reload ready.
func (d *delivery) prepareListeners(c *changes, old, new *config.Origin) error {
	return d.listeners.prepare(c, originLimits(old), originLimits(new), identity{tls: &new.TLS})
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
