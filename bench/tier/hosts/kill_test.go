package hosts

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/web"
)

// crowd is how many viewers each edge has in a test of its death.
const crowd = 20

// One of five edges is killed under load. Requests to the others do not fail, and the viewers of
// the dead one, who ask elsewhere once, stall for 2 s at most: they play segments of 2 s.
func TestTheDeathOfAnEdgeIsNoticedByItsViewersAlone(test *testing.T) {
	tier.In(test, tier.Timing)
	t := story(test)
	w := build(t, plan{edges: 5})
	c := w.encode("cam", 5, 60_000)
	dead := w.edges[1]
	var others, moved bench.Stats
	lost := watch(w, c, dead, &others, &moved)
	a := newAudience(c)
	var never atomic.Bool
	for _, e := range w.edges {
		if e != dead {
			a.read(w, e, 200*time.Millisecond, &never)
		}
	}
	time.Sleep(6 * time.Second)
	eventually(t, "all viewers play", func() error {
		if o, m := others.Report(), moved.Report(); o.Playing != 4*crowd || m.Playing != crowd {
			return fmt.Errorf("%v; %v", o, m)
		}
		return nil
	})
	dead.kill()
	killed := time.Now()
	noticed := eventually(t, "the others count four", func() error { return w.edges[0].sees(4) })
	time.Sleep(time.Until(killed.Add(12 * time.Second)))
	eventually(t, "the viewers of the dead edge move", func() error {
		if m := moved.Report(); m.Moves < crowd {
			return errors.New(m.String())
		}
		return nil
	})

	o, m := others.Report(), moved.Report()
	t.Logf("killed %s; gossip noticed after %v", dead.name, noticed.Round(10*time.Millisecond))
	t.Logf("viewers of the others: %v; longest wait %v", o, o.Waited.Round(time.Millisecond))
	t.Logf("viewers of the dead one: %v; stood still for %v at most, longest wait %v", m, m.Stood, m.Waited.Round(time.Millisecond))
	if len(o.Failures) > 0 || len(o.Broken) > 0 || o.Playing != 4*crowd {
		t.Errorf("viewers of the others: %v", o)
	}
	if lost() > 0 || m.Playing != crowd || m.Moves != crowd {
		t.Errorf("of %d viewers of the dead edge %d gave up, %d play; %d moves", crowd, lost(), m.Playing, m.Moves)
	}
	if len(m.Broken) > 0 {
		t.Errorf("viewers of the dead edge: %v", m)
	}
	tier.AtMost(t, "stalls of the other edges' viewers", o.Stalls, 0)
	tier.AtMost(t, "longest stall of the dead edge's viewers", m.Stood, 2*time.Second)
	tier.AtMost(t, "longest wait of the dead edge's viewers", m.Waited, 2*time.Second)
	var alive []*node
	for _, e := range w.edges {
		if e != dead {
			alive = append(alive, e)
		}
	}
	a.content(alive...)
	c.right()
}

// retries is how often a viewer of an edge that dies asks for a thing: once more, elsewhere.
const retries = 2

// watch lets crowd viewers play at each edge; those of the one that is to die know one other.
// lost is how many gave up.
func watch(w *world, c *channel, dying *node, others, moved *bench.Stats) (lost func() int) {
	w.Helper()
	var gone atomic.Int64
	for i, e := range w.edges {
		edges, stats, tries := []web.Handler{w.client(e.view)}, others, 1
		if e == dying {
			next := w.edges[(i+1)%len(w.edges)]
			edges, stats, tries = append(edges, w.client(next.view)), moved, retries
		}
		for k := range crowd {
			v, err := bench.NewViewer(bench.ViewerOptions{Edges: edges, Path: "/live/" + c.name + "/index.m3u8", Rung: k % 2, Stats: stats, Tries: tries})
			if err != nil {
				w.Fatal(err)
			}
			w.crew(func(ctx context.Context) {
				time.Sleep(time.Duration(k) * 100 * time.Millisecond)
				if v.Play(ctx) != nil {
					gone.Add(1)
				}
			})
		}
	}
	return func() int { return int(gone.Load()) }
}
