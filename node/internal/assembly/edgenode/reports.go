package edgenode

import (
	"slices"

	"weir/edge"
	"weir/edge/cluster"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/node/internal/assembly/core"
)

// addReports has the edge compared with its neighbours, and by its origins.
func (e *Part) addReports(*config.Edge) error {
	p := &e.Reports
	p.Neighbours, p.Origins, p.Upstreams = e.neighbours, e.reportedOrigins, e.ownOrigins
	p.FetchesFrom = func() []edge.Origin { return e.origins.List() }
	p.Traits = append(p.Traits, func(t reports.Traits, f *reports.Fingerprints) {
		pulls := slices.ContainsFunc(e.origins.List(), func(o edge.Origin) bool { return o.Name != e.dialer.local })
		t.AddEdge(f, reports.Edge{Config: e.live.Get(), Counting: e.Secrets.Ledger.CountingKeys, Fetched: e.verifier.Fetched(),
			HasSubscribers: e.subscribers != nil && e.subscribers.Len() > 0, Pulls: pulls,
			HasEncrypted: p.Encrypts != nil && p.Encrypts()})
	})
	return nil
}

// neighbours returns the edges before and after this one in its cluster.
func (e *Part) neighbours() map[string]web.Handler {
	c := e.Seat.Cluster()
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
	for _, name := range reports.Ring(e.Name, names) {
		if peer := c.Peer(name); peer != nil {
			all[name] = peer
		}
	}
	return all
}

// reportedOrigins returns ownOrigins, if the edge has secrets to show them.
func (e *Part) reportedOrigins() (all map[string]web.Handler, secrets []string) {
	all, secrets = e.ownOrigins()
	if len(secrets) == 0 {
		clear(all)
	}
	return all, secrets
}

// ownOrigins returns the edge's origins in other processes that take reports, and the secrets that it shares with them.
// Those of routes may belong to other services.
func (e *Part) ownOrigins() (all map[string]web.Handler, secrets []string) {
	cfg := e.live.Get()
	secrets = slices.DeleteFunc([]string{cfg.OriginKey, cfg.Subscribers.Secret}, func(s string) bool { return s == "" })
	all = map[string]web.Handler{}
	for _, o := range e.origins.List() {
		if o.Name != e.dialer.local && e.edge.TakesReports(o.Name) {
			all[core.HostOfOrigin(o.Name)] = o.Handler
		}
	}
	return all, secrets
}
