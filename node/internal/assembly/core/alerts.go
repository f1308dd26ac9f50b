package core

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/node/internal/operations/alerts"
	"weir/node/operations/admin"
	"weir/node/operations/status"
)

// sendAlerts has an origin announce the service's problems, and an edge the death of all origins. It returns what the node
// tells other origins; nil: it is none.
func (n *Node) sendAlerts(o *admin.Options) reports.Alerts {
	origin := cmp.Or(o.Origin, o)
	options := alerts.Options{Name: n.MachineName, File: besideSettings(n.Settings.File(), "alerts.json"), Log: n.Log, Registerer: o.Registerer,
		Config: func() config.Alerts {
			cfg := n.AlertsConfig()
			if len(cfg.To) == 0 && n.FormerAlerts != nil {
				cfg.To = n.FormerAlerts()
			}
			return cfg
		}}
	switch origin.Part.Name {
	case api.PartOrigin:
		options.Find, options.PastFile = n.findProblems, besideSettings(n.Settings.File(), "problems.json")
		options.Fate = func(ctx context.Context, channel string) string { return status.Fate(ctx, n.OwnClient(), channel) }
	case api.PartEdge:
		lookout := &alerts.Lookout{Origins: n.originsByName, Speaks: n.sendsClusterAlerts}
		options.Find, options.Deputy = lookout.Find, lookout.StandsIn
	default:
		return nil
	}
	a := alerts.New(options)
	n.Life.Background("alerts", a.Run)
	others := o.Status
	o.Status = func() admin.Status {
		s := others()
		s.Problems = slices.Concat(s.Problems, a.Warnings())
		return s
	}
	if options.Deputy != nil {
		return nil
	}
	origin.API = slices.Concat(origin.API, admin.AlertRoutes(a.Test))
	return a
}

// AlertsConfig returns where alerts go now.
func (n *Node) AlertsConfig() config.Alerts {
	_, loaded := n.Settings.Layers.Configs()
	return config.AlertsOf(loaded)
}

// besideSettings returns a file beside a node's copy of the settings; "": it has none.
func besideSettings(settings, name string) string {
	if settings == "" {
		return ""
	}
	return strings.TrimSuffix(strings.TrimSuffix(settings, ".json"), "settings") + name
}

// findProblems asks the node's own admin listener what weir status would.
func (n *Node) findProblems(ctx context.Context) ([]status.Finding, bool) {
	return status.Find(ctx, n.OwnClient())
}

// OwnClient returns a client of the node's own admin listener.
func (n *Node) OwnClient() *api.Client {
	client, err := api.New(api.Options{URL: "http://localhost", Timeout: 8 * time.Second, Transport: n.Admin.server})
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return client
}

// PastProblems returns those that the service had between two times, in the order in which they began.
func (n *Node) PastProblems(ctx context.Context, from, to time.Time) ([]api.ReportProblem, error) {
	pasts, err := n.Reports.exchange.Pasts(ctx, from, to)
	if err != nil {
		return nil, err
	}
	return alerts.JoinPasts(pasts...)
}

// originsByName returns an edge's origins by the names of their machines, or else by their hosts.
func (n *Node) originsByName() map[string]web.Handler {
	var joined api.Membership
	if n.Member != nil {
		joined, _ = n.Member.Service.List(context.Background()) // on an edge it reads no store, and so does not fail
	}
	all := map[string]web.Handler{}
	for _, o := range n.Reports.FetchesFrom() {
		name := HostOfOrigin(o.Name)
		host, _, _ := net.SplitHostPort(name) // one without a port has not joined
		for _, m := range joined.Machines {
			if m.Role == api.PartOrigin && m.Address == host && all[m.Name] == nil {
				name = m.Name
				break
			}
		}
		all[name] = o.Handler
	}
	return all
}

// sendsClusterAlerts reports whether this is the one edge of its cluster that says when no origin responds.
func (n *Node) sendsClusterAlerts() bool {
	c := n.Seat.Cluster()
	if c == nil {
		return true
	}
	_, self := c.Keeper("alerts")
	return self
}
