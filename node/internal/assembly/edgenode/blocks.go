package edgenode

import (
	"net/netip"

	"weir/edge/cluster"
	"weir/node/operations/admin"
)

// blocking returns what the API shuts viewers out with.
func (e *Part) blocking() admin.Blocking {
	return admin.Blocking{Subscriber: e.subscriberName, AwaitSubscriber: e.sessions.AwaitSubscriber, Lost: e.lostPermanentEdges,
		Blocked: e.sessions.Blocked,
		Shared: func() (proxies, exempt []netip.Prefix) {
			c := &e.live.Get().Clients
			return c.TrustedProxies, c.Exempt
		}}
}

func (e *Part) subscriberName(name string) string {
	if e.subscribers == nil {
		return ""
	}
	if a := e.subscribers.Named(name); a != nil {
		return a.Name
	}
	return ""
}

// lostPermanentEdges returns the lost members, which may still have viewers. An autoscaled edge that is lost is gone.
func (e *Part) lostPermanentEdges() (lost []string) {
	c := e.Seat.Cluster()
	if c == nil {
		return nil
	}
	for _, m := range c.Members() {
		if m.State == cluster.Lost && !c.IsAutoscaled(m.Name) {
			lost = append(lost, m.Name)
		}
	}
	return lost
}
