package node

import (
	"weir/cmd/weir/node/admin"
	"weir/cmd/weir/node/listen"
	"weir/edge/cluster"
)

// serveAdmin serves the admin listener.
func (e *edgeNode) serveAdmin(ln *listen.Listener) error {
	return ln.Replace(admin.New(admin.Options{
		Access:  func() admin.Access { return adminAccessOf(&e.live.get().Admin) },
		Metrics: e.o.Registry,
		Config:  func() []byte { return e.live.get().Effective() },
		Status:  e.status,
		Reload:  func() (any, error) { return e.Reload() },
		Debug: map[string]func() any{
			"cache":    func() any { return e.cache.Stats() },
			"cluster":  e.reporter.Members,
			"overload": func() any { return e.edge.Overload() },
			"playlists": func() any {
				if e.playlists == nil {
					return struct{}{}
				}
				return e.playlists.Stats()
			},
		},
		API:    e.routes(),
		Tokens: e.signer,
		Log:    e.log,
	}))
}

// status is what /-/ready shows. Its warnings are what weir cluster status --check fails for.
func (e *edgeNode) status() admin.Status {
	up, all := e.edge.OriginsUp()
	s := admin.Status{Origins: &admin.OriginsStatus{Up: up, All: all}}
	if e.cluster != nil {
		s.Members = e.cluster.Alive()
		s.Advertised = advertisedBy(e.cluster)
	}
	c := e.reporter.Snapshot()
	s.Warnings = c.Wrong()
	return e.Node.status(s)
}

// advertisedBy returns where c tells other edges to reach this one; nil: gossip does not run yet.
func advertisedBy(c *cluster.Cluster) *admin.AdvertisedStatus {
	addr, why := c.Advertised()
	if addr == "" {
		return nil
	}
	a := &admin.AdvertisedStatus{Gossip: addr, By: why}
	for _, m := range c.Members() {
		if m.Self {
			a.Peers = m.Peer
		}
	}
	return a
}
