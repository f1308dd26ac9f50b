package node

import (
	"context"
	"net/url"
	"slices"

	"weir/edge"
	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/node/control/settings"
	"weir/node/operations/admin"
)

// reportsPart is what a node needs to exchange reports with the others. Its origin, edge or encoder each add to it.
type reportsPart struct {
	exchange   *reports.Exchange
	traits     []func(reports.Traits, *reports.Fingerprints)
	neighbours func() map[string]web.Handler             // nil: the node is no edge
	origins    func() (map[string]web.Handler, []string) // nil: it posts to none
	upstreams  func() (map[string]web.Handler, []string) // also those that take no report from it; nil: it has none

	adminTokens func() []string // as [Node.adminTokens]
	isPaired    func() bool     // nil: the node is no origin

	encrypts func() bool // any title; nil: the node is no origin

	headroom func(context.Context, url.Values) (api.Headroom, error) // as this node judges it

	fetchesFrom func() []edge.Origin // those of the default route; nil: the node is no edge
}

// exchangeReports adds the differences and the other machines to the admin listener, once all parts are made.
func (n *coreNode) exchangeReports(o *admin.Options) {
	x := reports.New(reports.Options{Log: n.log, Registerer: o.Registerer, Traits: n.traits, Alerts: n.sendAlerts(o),
		Machine: func() api.Machine { return n.admin.server.Machine() },
		Logouts: func(theirs api.Logouts) (api.Logouts, error) { return n.admin.server.Logouts().Exchange(theirs) },
		Nodes:   n.health.otherNodes, Neighbours: n.reports.neighbours, Origins: n.reports.origins})
	n.reports.exchange, n.reports.adminTokens = x, n.adminTokens
	n.shareLogouts(o)
	n.life.background("reports", x.Run)
	o.Survey, o.OriginsHeadroom = x.Survey, x.Headroom
	n.reports.headroom = func(ctx context.Context, query url.Values) (api.Headroom, error) { // not called before Run
		return n.admin.server.Headroom(ctx, query)
	}
	status := o.Status
	o.Status = func() admin.Status {
		s := status()
		s.Problems = slices.Concat(x.Warnings(), s.Problems) // they often explain the others
		return s
	}
}

func (n *coreNode) traits(f *reports.Fingerprints) reports.Traits {
	all := reports.Traits{}
	for _, add := range n.reports.traits {
		add(all, f)
	}
	for _, key := range n.admin.exposure().admin.MayDiffer {
		delete(all, key)
	}
	return all
}

// taking returns next with the path for the nodes that it has some trust in.
func (p *reportsPart) taking(next web.Handler, trustOf func(*web.Request) reports.Trust) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Path == reports.OriginPath {
			trust := trustOf(req)
			if reports.AsksLogouts(req) {
				return p.exchange.ServeLogoutsAtOrigin(req, trust, p.adminTokens())
			}
			if trust == reports.Member && reports.AsksHeadroom(req) {
				return reports.ServeHeadroom(ctx, req, p.headroom)
			}
			if trust != reports.Stranger {
				return p.exchange.ServeOrigin(req, trust)
			}
		}
		return next.Serve(ctx, req)
	})
}

// addReports has an origin compared with the other nodes.
func (b *originNode) addReports() {
	p := &b.reports
	p.traits = append(p.traits, func(t reports.Traits, f *reports.Fingerprints) {
		t.AddOrigin(f, b.live.get(), b.keys.UnrecordedSecret())
	})
	p.isPaired = func() bool { return b.live.get().Peer.On() }
	p.encrypts = func() bool { return len(*b.encryption.service.Listed()) > 0 }
}

// addReports has the edge compared with its neighbours, and by its origins.
func (e *edgeNode) addReports(*config.Edge) error {
	p := &e.reports
	p.neighbours, p.origins, p.upstreams = e.neighbours, e.reportedOrigins, e.ownOrigins
	p.fetchesFrom = func() []edge.Origin { return e.origins.List() }
	p.traits = append(p.traits, func(t reports.Traits, f *reports.Fingerprints) {
		pulls := slices.ContainsFunc(e.origins.List(), func(o edge.Origin) bool { return o.Name != e.dialer.local })
		t.AddEdge(f, reports.Edge{Config: e.live.get(), Counting: e.secrets.ledger.CountingKeys, Fetched: e.verifier.Fetched(),
			HasSubscribers: e.subscribers != nil && e.subscribers.Len() > 0, Pulls: pulls,
			HasEncrypted: p.encrypts != nil && p.encrypts()})
	})
	return nil
}

// neighbours returns the edges before and after this one in its cluster.
func (e *edgeNode) neighbours() map[string]web.Handler {
	c := e.seat.Cluster()
	if c == nil {
		return nil
	}
	var names []string
	for _, m := range c.Members() {
		if m.State != cluster.Lost {
			names = append(names, m.Name)
		}
	}
	all := map[string]web.Handler{}
	for _, name := range reports.Ring(e.name, names) {
		if peer := c.Peer(name); peer != nil {
			all[name] = peer
		}
	}
	return all
}

// reportedOrigins returns ownOrigins, if the edge has secrets to show them.
func (e *edgeNode) reportedOrigins() (all map[string]web.Handler, secrets []string) {
	all, secrets = e.ownOrigins()
	if len(secrets) == 0 {
		clear(all)
	}
	return all, secrets
}

// ownOrigins returns the edge's origins in other processes that take reports, and the secrets that it shares with them.
// Those of routes may belong to other services.
func (e *edgeNode) ownOrigins() (all map[string]web.Handler, secrets []string) {
	cfg := e.live.get()
	secrets = slices.DeleteFunc([]string{cfg.OriginKey, cfg.Subscribers.Secret}, func(s string) bool { return s == "" })
	all = map[string]web.Handler{}
	for _, o := range e.origins.List() {
		if o.Name != e.dialer.local && e.edge.TakesReports(o.Name) {
			all[hostOfOrigin(o.Name)] = o.Handler
		}
	}
	return all, secrets
}

// reportTo has an encoder outside a fleet post to those of encoder.origins that take its reports.
func (b *encodeNode) reportTo(cfg *config.Encoder, origins []*settings.Ingest) {
	b.reports.upstreams = func() (map[string]web.Handler, []string) {
		all := map[string]web.Handler{}
		for i, origin := range origins {
			all[hostOfOrigin(cfg.Origins[i])] = origin.Client
		}
		return all, nil
	}
	b.reports.origins = func() (map[string]web.Handler, []string) {
		all := map[string]web.Handler{}
		for i, origin := range origins {
			if origin.TakesReports() {
				all[hostOfOrigin(cfg.Origins[i])] = origin.Client
			}
		}
		return all, nil // the clients send the key
	}
}

func (b *encodeNode) addTraits(t reports.Traits, _ *reports.Fingerprints) { t.AddEncoder(b.live.get()) }

// hostOfOrigin returns the host and port in the URL of an origin.
func hostOfOrigin(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return text
	}
	return u.Host
}
