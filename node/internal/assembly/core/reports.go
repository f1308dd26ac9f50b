package core

import (
	"context"
	"net/url"
	"slices"

	"weir/edge"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/control/reports"
	"weir/node/operations/admin"
)

// Reports is what a node needs to exchange reports with the others. Its origin, edge or encoder each add to it.
type Reports struct {
	exchange   *reports.Exchange
	Traits     []func(reports.Traits, *reports.Fingerprints)
	Neighbours func() map[string]web.Handler             // nil: the node is no edge
	Origins    func() (map[string]web.Handler, []string) // nil: it posts to none
	Upstreams  func() (map[string]web.Handler, []string) // also those that take no report from it; nil: it has none

	adminTokens func() []string // as [Node.adminTokens]
	IsPaired    func() bool     // nil: the node is no origin

	Encrypts func() bool // any title; nil: the node is no origin

	headroom func(context.Context, url.Values) (api.Headroom, error) // as this node judges it

	FetchesFrom func() []edge.Origin // those of the default route; nil: the node is no edge
}

// exchangeReports adds the differences and the other machines to the admin listener, once all parts are made.
func (n *Node) exchangeReports(o *admin.Options) {
	x := reports.New(reports.Options{Log: n.Log, Registerer: o.Registerer, Traits: n.traits, Alerts: n.sendAlerts(o),
		Machine: func() api.Machine { return n.Admin.server.Machine() },
		Logouts: func(theirs api.Logouts) (api.Logouts, error) { return n.Admin.server.Logouts().Exchange(theirs) },
		Nodes:   n.Health.OtherNodes, Neighbours: n.Reports.Neighbours, Origins: n.Reports.Origins})
	n.Reports.exchange, n.Reports.adminTokens = x, n.adminTokens
	n.shareLogouts(o)
	n.Life.Background("reports", x.Run)
	o.Survey, o.OriginsHeadroom = x.Survey, x.Headroom
	n.Reports.headroom = func(ctx context.Context, query url.Values) (api.Headroom, error) { // not called before Run
		return n.Admin.server.Headroom(ctx, query)
	}
	status := o.Status
	o.Status = func() admin.Status {
		s := status()
		s.Problems = slices.Concat(x.Warnings(), s.Problems) // they often explain the others
		return s
	}
}

func (n *Node) traits(f *reports.Fingerprints) reports.Traits {
	all := reports.Traits{}
	for _, add := range n.Reports.Traits {
		add(all, f)
	}
	for _, key := range n.Admin.exposure().admin.MayDiffer {
		delete(all, key)
	}
	return all
}

// Receiver returns next with the path for the nodes that it has some trust in.
func (p *Reports) Receiver(next web.Handler, trustOf func(*web.Request) reports.Trust) web.Handler {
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

// HostOfOrigin returns the host and port in the URL of an origin.
func HostOfOrigin(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return text
	}
	return u.Host
}
