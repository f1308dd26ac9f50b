package members

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/edge/cluster"
	"weir/edge/reach"
	"weir/internal/base/problem"
)

const (
	// lostAfter is how long gossip may take to tell that an edge which has stopped responding is drained, or has left.
	lostAfter = 2 * time.Second
	// lossShown is for how long the edge warns of a loss.
	lossShown = 10 * time.Minute
)

// A watchedEdge is an autoscaled edge to which this one may send segments.
type watchedEdge struct {
	site   string
	pulse  *reach.Pulse
	isLost bool // it has been reported, and has not responded since
}

// pulseOf returns the pulse of an edge that has been reached at some sites; nil: it gets no segments.
func (t *SteeringTable) pulseOf(d cluster.Frontend, sites []string) *reach.Pulse {
	if !d.Autoscaled || d.Self || len(sites) == 0 {
		return nil
	}
	w := t.watched[d.Name]
	if w == nil || !slices.Contains(sites, w.site) {
		at := reach.EdgeSite{Edge: d.Name, Site: sites[0]}
		w = &watchedEdge{site: at.Site, pulse: reach.NewPulse(func(ctx context.Context) error { return t.o.Ping(ctx, at) })}
		t.watched[d.Name] = w
	}
	return w.pulse
}

// watchAutoscaled probes the edges that send segments, and reports those that have vanished without a drain. One that had
// no viewers is not probed, and so is not reported.
func (t *SteeringTable) watchAutoscaled(frontends []cluster.Frontend) {
	now, isAlive := time.Now(), map[string]bool{}
	for _, d := range frontends {
		w := t.watched[d.Name]
		if w == nil {
			continue
		}
		isAlive[d.Name] = true
		w.pulse.Watch(now)
		wasLost := w.isLost
		w.isLost = !d.Closed && w.pulse.StoppedFor(now) >= lostAfter
		if w.isLost && !wasLost {
			t.lost[d.Name] = now
			t.losses.Inc()
			t.o.Log.Warn("an autoscaled edge has stopped responding while it sent segments: its viewers get them elsewhere", "edge", d.Name)
		}
	}
	maps.DeleteFunc(t.watched, func(name string, _ *watchedEdge) bool { return !isAlive[name] })
	maps.DeleteFunc(t.lost, func(_ string, at time.Time) bool { return now.Sub(at) >= lossShown })
}

// lossWarnings returns one warning for the edges that have been lost lately.
func (t *SteeringTable) lossWarnings() problem.List {
	if len(t.lost) == 0 {
		return nil
	}
	which := "the autoscaled edge " + slices.Min(slices.Collect(maps.Keys(t.lost)))
	if len(t.lost) > 1 {
		which += fmt.Sprintf(" and %d more", len(t.lost)-1)
	}
	return problem.List{problem.New(problem.EdgesVanished, "", which+" stopped responding without a drain in the last ten minutes, "+
		"and other edges took over the segments: let the autoscaler shut its machines down, and check their logs and network")}
}

// hasLastingEdge reports whether viewers can get their playlists from an edge that is not autoscaled.
func hasLastingEdge(frontends []cluster.Frontend) bool {
	return slices.ContainsFunc(frontends, func(d cluster.Frontend) bool { return !d.Autoscaled })
}
