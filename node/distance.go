package node

import (
	"time"

	"weir/edge"
	"weir/internal/base/problem"
)

// avoidStallsAtADistance has a joined edge give up low latency while the path from its origins cannot carry that.
func (e *edgeNode) avoidStallsAtADistance(o *edge.Options) {
	if e.transport.IsJoined() {
		o.TooFar = e.transport.TooFarForLowLatency
	}
	if e.transport.IsJoined() && e.dialer.local == "" {
		e.life.background("spare connections", e.keepSpareConnections)
	}
	exportTooFar(e.registry, e.transport.TooFarForLowLatency)
}

// slowPath returns a warning if live media reach the edge more slowly than they play.
func (e *edgeNode) slowPath() problem.List {
	if e.dialer.local != "" && e.live.get().Upstreams() == 1 {
		return nil
	}
	took, target := e.edge.SlowSegments()
	if took == 0 {
		return nil
	}
	return problem.List{problem.Newf(problem.PathSlow, "",
		"the path to this edge is too slow for what it carries: live segments of %v take %v to arrive, so viewers stall. "+
			"Check its bandwidth and its loss, and for a far edge that the origins' kernel has BBR (modprobe tcp_bbr)", target, took.Round(100*time.Millisecond))}
}

// farApart returns a warning if the edge shares its zone with one at another site.
func (e *edgeNode) farApart() problem.List {
	member := e.seat.Cluster()
	if member == nil {
		return nil
	}
	name, roundTrip := member.Farthest()
	if name == "" {
		return nil
	}
	return problem.List{problem.Newf(problem.ZoneTooWide, "",
		"the edge %s is in the same zone, but a round trip to it takes %v, which delays the viewers of both: "+
			"give each site its own zone (edge.cluster.zone)", name, roundTrip.Round(10*time.Millisecond))}
}
