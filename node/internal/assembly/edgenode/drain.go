package edgenode

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/assembly/reload"
	"weir/node/operations/admin"
	"weir/node/operations/drain"
)

// drainPart is what an edge knows of its drain.
type drainPart struct {
	// counted is who depended on the edge up to a second ago; nil: it does not drain. Those who poll it are not among its requests.
	counted atomic.Pointer[api.Remaining]
	drained *drain.Memory
}

// emptyEvery is how often a stopping edge looks whether it is empty.
const emptyEvery = 250 * time.Millisecond

// clusterLookupTimeout is how long an edge that starts drained looks for the others before it takes itself for the last one.
const clusterLookupTimeout = time.Second

// openDrain has the edge follow its drains. It is called after serveViewers, so that it stops before the listeners.
func (e *Part) openDrain(cfg *config.Edge) error {
	e.drained = drain.OpenMemory(drain.MemoryOptions{File: cfg.StateFile(drain.FileName), Apply: e.reporter.SetDrained, Log: e.Log,
		Carry: func(state func() []byte) []byte { return e.Sockets.Carry("drain", state) }})
	e.Life.Background("memory of the drain", e.drained.Run)
	if e.drained.IsDrained() {
		e.startDrained()
	}
	e.Membership.Edges = e.members()
	export := exportRemaining(e.Registry)
	e.Life.Background("drain", func(ctx context.Context) error {
		e.followDrains(ctx, export)
		return nil
	})
	return nil
}

// startDrained keeps the edge out of service from its first request on.
func (e *Part) startDrained() {
	e.Log.Info("starting drained: weir cluster undrain puts the edge back into service", "edge", e.Name)
	e.State.SetDrained(true)
	c := e.Seat.Cluster()
	if c == nil {
		return
	}
	_ = c.Drain(0) // gossip does not run yet, so there is nobody to inform

	met := make(chan struct{}) // until then the edge would pass health checks as the last one
	e.ReadyAfter = append(e.ReadyAfter, met)
	e.Life.Background("first look at the cluster", func(ctx context.Context) error {
		looking, cancel := context.WithTimeout(ctx, clusterLookupTimeout)
		defer cancel()
		for range loop.Every(looking, 10*time.Millisecond) {
			if len(c.Members()) > 1 {
				break
			}
		}
		close(met)
		return nil
	})
}

// changeDrain drains or undrains this edge. It must not be called before Run.
func (e *Part) changeDrain(order api.DrainOrder) (api.Drained, error) {
	return e.drained.Change(order)
}

// members returns what drains any edge of the cluster.
func (e *Part) members() admin.Members {
	return admin.Members{Service: e.reporter, Self: e.Name, Change: e.changeDrain, Peer: e.peer}
}

// remaining returns who depends on the edge now.
func (e *Part) remaining() api.Remaining {
	r := e.audience.Remaining()
	r.Segments = e.edge.SegmentViewers()
	// Each of those viewers may have a request in flight.
	r.Requests = max(int(e.capacity.Requests())-r.Endless-r.Files-r.Playlists-r.Segments, 0)
	return r
}

// followDrains counts the viewers while the edge drains, until ctx is done. Once in each drain, when balancers have noticed
// it, it has players connect anew: a balancer of connections would leave them here for as long as they watch.
func (e *Part) followDrains(ctx context.Context, export func(api.Remaining)) {
	var began time.Time
	var reconnected bool
	for now := range loop.Every(ctx, time.Second) {
		if !e.State.Draining() {
			began, reconnected = time.Time{}, false
			e.counted.Store(nil)
			export(api.Remaining{})
			continue
		}
		r := e.remaining()
		e.counted.Store(&r)
		export(r)
		if began.IsZero() {
			began = now
		}
		if reconnected || r.Playlists == 0 || now.Sub(began) < e.live.Get().Drain.Delay {
			continue
		}
		reconnected = true
		if err := e.closeIdleConnections(); err != nil {
			e.Log.Warn("draining: players keep their connections, so a balancer cannot move them", "error", err)
		}
	}
}

// closeIdleConnections replaces the servers for viewers, as a reload of limits does. Responses run on for as long as they take.
func (e *Part) closeIdleConnections() error {
	e.live.Lock()
	defer e.live.Unlock()
	var c reload.Changes
	var failures []error
	for _, v := range e.allViewers() {
		failures = append(failures, v.PrepareServers(&c, listeners.EdgeLimits(e.live.Get())))
	}
	c.Commit()
	return errors.Join(failures...)
}

// AwaitEmpty has a stopping edge serve on until it is empty, for drain.wait at most.
func (e *Part) AwaitEmpty() {
	wait := e.live.Get().Drain.WaitOf(e.isAutoscaled())
	if wait == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	left := e.remaining()
	if left.IsEmpty() || e.Membership.StopsForChange.Load() {
		return
	}
	e.Log.Info("stopping: waiting for viewers, for drain.wait at most", "node", e.Name, "drain_wait", wait, "state", left.String())
	if c := e.Seat.Cluster(); c != nil {
		_ = c.Drain(0) // it fails only to inform other members at once
	}
	for range loop.Every(ctx, emptyEvery) {
		left = e.remaining()
		if left.IsEmpty() {
			return
		}
		if e.Membership.StopsForChange.Load() || len(e.Life.Failure()) > 0 { // it can serve them no longer
			break
		}
	}
	e.Log.Warn("stopping: viewers are cut off; a longer drain.wait gives them more time", "node", e.Name, "state", left.String())
}
