package node

import (
	"net/netip"

	"weir/edge/cluster"
	"weir/node/operations/admin"
)

// blocking returns what the API shuts viewers out with.
func (e *edgeNode) blocking() admin.Blocking {
	return admin.Blocking{Subscriber: e.subscriberName, AwaitSubscriber: e.sessions.AwaitSubscriber, Unable: e.unableToConfirm,
		Blocked: e.sessions.Blocked,
		Shared: func() (proxies, exempt []netip.Prefix) {
			c := &e.live.get().Clients
			return c.TrustedProxies, c.Exempt
		}}
}

func (e *edgeNode) subscriberName(name string) string {
	if e.subscribers == nil {
		return ""
	}
	if a := e.subscribers.Named(name); a != nil {
		return a.Name
	}
	return ""
}

// unableToConfirm returns the members of release 1.1, and the lost ones, which may still have viewers. An autoscaled edge
// that is lost is gone.
func (e *edgeNode) unableToConfirm() (outdated, lost []string) {
	c := e.seat.Cluster()
	if c == nil {
		return nil, nil
	}
	for _, m := range c.Members() {
		switch {
		case m.State != cluster.Lost && !m.Blocks:
			outdated = append(outdated, m.Name)
		case m.State == cluster.Lost && !c.IsAutoscaled(m.Name):
			lost = append(lost, m.Name)
		}
	}
	return outdated, lost
}
