package core

import (
	"context"
	"maps"
	"slices"

	"weir/edge/cluster"
	"weir/internal/transport/web"
	"weir/node/control/reports"
	"weir/node/internal/control/logouts"
	"weir/node/operations/admin"
)

// maxProofs is how many of its admin tokens a node proves to an origin, in one header field, and an origin knows a proof of.
const maxProofs = 32

// shareLogouts has the admin listener's logouts travel where the reports do.
func (n *Node) shareLogouts(o *admin.Options) {
	o.Links = n.logoutLinks
	n.Life.Background("logouts", func(ctx context.Context) error { return n.Admin.server.Logouts().Run(ctx) })
	status := o.Status
	o.Status = func() admin.Status {
		s := status()
		s.Problems = slices.Concat(s.Problems, n.Admin.server.Logouts().Warnings())
		return s
	}
}

// logoutLinks is [logouts.Options.Links].
func (n *Node) logoutLinks(all bool) map[string]logouts.Link {
	links := map[string]logouts.Link{}
	add := func(kind string, nodes map[string]web.Handler) {
		for name, node := range nodes {
			links[kind+name] = logouts.Link{Send: reports.LogoutsTo(node, reports.PeerPath, nil)}
		}
	}
	if all {
		for _, name := range n.knownNodes() {
			links[name] = logouts.Away()
		}
	}
	if n.Health.OtherNodes != nil {
		add("", n.Health.OtherNodes())
	}
	if c := n.Seat.Cluster(); c != nil && all {
		maps.Copy(links, clusterLinks(c))
	} else if c != nil {
		add("edge ", n.Reports.Neighbours())
	}
	if n.Reports.Upstreams != nil {
		origins, secrets := n.Reports.Upstreams()
		if len(origins) > 0 {
			secrets = slices.Concat(secrets, n.adminTokens())
		}
		for name, origin := range origins {
			links["origin "+name] = logouts.Link{Send: reports.LogoutsTo(origin, reports.OriginPath, secrets), OneWay: true}
		}
	}
	return links
}

// knownNodes returns the names of the other nodes of the fleet or the pair, with those that are away.
func (n *Node) knownNodes() []string {
	if f := n.Membership.Fleet; f != nil {
		return f.OtherNames()
	}
	if n.Reports.IsPaired != nil && n.Reports.IsPaired() {
		return []string{admin.PeerName}
	}
	return nil
}

// clusterLinks returns those to all other edges. An autoscaled edge that is lost is gone.
func clusterLinks(c *cluster.Cluster) map[string]logouts.Link {
	links := map[string]logouts.Link{}
	for _, m := range c.Members() {
		peer := c.Peer(m.Name)
		switch {
		case m.Self, m.State == cluster.Lost && c.IsAutoscaled(m.Name):
		case m.State == cluster.Lost, peer == nil:
			links["edge "+m.Name] = logouts.Away()
		default:
			links["edge "+m.Name] = logouts.Link{Send: reports.LogoutsTo(peer, reports.PeerPath, nil)}
		}
	}
	return links
}

// adminTokens returns what stands for the node's first permanent admin tokens in a proof.
func (n *Node) adminTokens() (all []string) {
	secrets := n.Admin.exposure().access().Secrets()
	for _, secret := range secrets[:min(len(secrets), maxProofs)] {
		if secret != "" {
			all = append(all, n.Admin.server.Logouts().Stretched(secret))
		}
	}
	return all
}
