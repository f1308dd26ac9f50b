package node

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/node/admin"
	"weir/node/alerts"
	"weir/node/config"
	"weir/node/reports"
	"weir/node/status"
)

// sendAlerts has an origin announce the service's problems, and an edge the death of all origins. It returns what the node
// tells other origins; nil: it is none.
func (n *Node) sendAlerts(o *admin.Options) reports.Alerts {
	origin := cmp.Or(o.Origin, o)
	options := alerts.Options{Name: n.machineName, File: alertsFile(n.settings.File()), Log: n.log, Registerer: o.Registerer,
		Config: func() config.Alerts {
			_, loaded := n.settings.layers.Configs()
			return config.AlertsOf(loaded)
		}}
	switch origin.Part.Name {
	case api.PartOrigin:
		options.Find = n.findProblems
	case api.PartEdge:
		options.Find, options.Deputy = n.findNoOrigin, n.standsInForOrigins
	default:
		return nil
	}
	a := alerts.New(options)
	n.life.background("alerts", a.Run)
	others := o.Status
	o.Status = func() admin.Status {
		s := others()
		s.Warnings = slices.Concat(s.Warnings, a.Warnings())
		return s
	}
	if options.Deputy != nil {
		return nil
	}
	origin.API = slices.Concat(origin.API, admin.AlertRoutes(a.Test))
	return a
}

// alertsFile returns the file beside a node's copy of the settings; "": it has none.
func alertsFile(settings string) string {
	if settings == "" {
		return ""
	}
	return strings.TrimSuffix(strings.TrimSuffix(settings, ".json"), "settings") + "alerts.json"
}

// findProblems asks the node's own admin listener what weir status would.
func (n *Node) findProblems(ctx context.Context) ([]status.Finding, bool) {
	client, err := api.New(api.Options{URL: "http://localhost", Timeout: 8 * time.Second, Transport: n.admin.server})
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return status.Find(ctx, client)
}

func (n *Node) hasNoOrigin() bool {
	up, all := n.reports.originsUp()
	return up == 0 && all > 0
}

func (n *Node) findNoOrigin(context.Context) ([]status.Finding, bool) {
	if !n.hasNoOrigin() {
		return nil, true
	}
	return []status.Finding{{Key: "origins", Text: "no origin responds, so the edges serve only what they have cached"}}, true
}

// standsInForOrigins reports whether no origin responds, and this is the one edge of its cluster that says so.
func (n *Node) standsInForOrigins() bool {
	if c := n.seat.Cluster(); c != nil {
		if _, self := c.Keeper("alerts"); !self {
			return false
		}
	}
	return n.hasNoOrigin()
}
