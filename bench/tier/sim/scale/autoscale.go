package scale

import (
	"context"
	"maps"
	"time"

	"weir/edge/reach"
	"weir/internal/base/backoff"
)

// A Scaling is when the autoscaled edges start, are drained, and leave the cluster and vanish.
type Scaling struct{ Join, Drain, Stop time.Duration }

// announceWithin is how long an edge waits for the cluster to hear of its drain, or that it leaves.
const announceWithin = 2 * time.Second

// autoscale plans the lives of the autoscaled edges. They stop on time, whether or not they are empty.
func (w *world) autoscale(at Scaling) {
	for _, e := range w.scaled {
		w.after(at.Join, e.start)
		w.after(at.Drain, func() {
			e.draining.Store(true)
			e.announce(e.cluster.Drain)
		})
		w.after(at.Stop-announceWithin, func() { e.announce(e.cluster.Leave) })
		w.after(at.Stop, e.stop)
	}
}

// announce tells the cluster of a step. As a node does, the edge goes on if no other has heard it in time.
func (e *edgeNode) announce(step func(time.Duration) error) {
	e.w.tasks.Go(func() {
		if err := step(announceWithin); err != nil {
			e.log().Warn("the cluster may not know that this edge leaves", "error", err)
		}
	})
}

// addPulses gives the autoscaled edges among some their pulses, which it keeps by name.
func (e *edgeNode) addPulses(others []reach.Target, pulses map[string]*reach.Pulse) {
	former := maps.Clone(pulses)
	clear(pulses)
	for i := range others {
		to := &others[i]
		if !to.Autoscaled {
			continue
		}
		to.Pulse = former[to.Name]
		if to.Pulse == nil {
			to.Pulse = e.newPulse(reach.EdgeSite{Edge: to.Name})
		}
		pulses[to.Name] = to.Pulse
	}
}

func (e *edgeNode) newPulse(of reach.EdgeSite) *reach.Pulse {
	return reach.NewPulse(func(ctx context.Context) error {
		backoff.Sleep(ctx, e.w.ZoneTrip)
		_, err := e.probeSite(ctx, of)
		return err
	})
}

// connectionAsGuest returns the player's way to an autoscaled edge. It keeps only the last one open.
func (p *player) connectionAsGuest(e *edgeNode) *connection {
	if p.guest.edge != e {
		p.guest = connection{edge: e, redirected: true}
	}
	return &p.guest
}

// countAtAutoscaled counts the end of a request to an autoscaled edge.
func (r *request) countAtAutoscaled(a *answer) {
	p, w := r.p, r.p.w
	switch {
	case a.failure != "" && p.app != iptvEndless && pathOf(r.target) != pathOf(p.manifest): // playback does not need a manifest
		w.record.add(FailedAtAutoscaled, w.Party)
	case a.failure == "" && r.listed != "":
		w.record.add(Delegated, w.Party)
		if e := p.media.edge; e != nil {
			e.delegated.Add(int64(a.bytes) * int64(w.Party))
		}
	}
}
