package edgenode

import (
	"context"
	"time"

	"weir/edge"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/node/internal/system/warmup"
)

// adaptToDistance has a joined edge give up low latency while the path from its origins cannot carry that.
func (e *Part) adaptToDistance(o *edge.Options) {
	if e.Transport.IsJoined() {
		o.TooFar = e.Transport.TooFarForLowLatency
	}
	if e.Transport.IsJoined() && e.dialer.local == "" {
		e.Life.Background("spare connections", e.keepSpareConnections)
	}
	exportTooFar(e.Registry, e.Transport.TooFarForLowLatency)
}

// pathWarnings returns a warning if live media reach the edge more slowly than they play.
func (e *Part) pathWarnings() problem.List {
	if e.dialer.local != "" && e.live.Get().Upstreams() == 1 {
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

// zoneWarnings returns a warning if the edge shares its zone with one at another site.
func (e *Part) zoneWarnings() problem.List {
	member := e.Seat.Cluster()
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

// keepSpareConnections has an edge that is far from its origins keep connections to them open, until ctx is done. A new one
// costs two round trips, and its congestion window takes several more to open.
func (e *Part) keepSpareConnections(ctx context.Context) error {
	var next time.Time
	for now := range loop.OnBeat(ctx, time.Second) {
		if !e.Transport.TooFarForLowLatency() || now.Before(next) {
			continue
		}
		next = now.Add(warmup.SpareEvery)
		if !warmup.OpenConnections(ctx, e.origins.List()) {
			next = now.Add(warmup.WarmFor)
		}
	}
	return nil
}
