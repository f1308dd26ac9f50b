package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"weir/bench/tier"
)

// flock starts n nodes that know two seeds and waits until they are whole.
func (w *world) flock(n int, change func(*Options)) (names []string) {
	w.t.Helper()
	for i := range n {
		names = append(names, fmt.Sprint("n", i))
		w.start(names[i], func(o *Options) {
			o.Join = []string{"10.0.0.1:7946", "10.0.0.2:7946"}
			if change != nil {
				change(o)
			}
		})
	}
	w.within(joinTime, all(n, names...))
	return names
}

// deaths returns how often any node took any other for dead.
func (w *world) deaths() (died int) {
	for _, n := range w.nodes {
		n.mu.Lock()
		for _, e := range n.events {
			if e.Kind == Died {
				died++
			}
		}
		n.mu.Unlock()
	}
	return died
}

// While a network loses three packets in ten and is slow, no node that responds is
// taken for dead by another: its keys would go to others and come back, and the
// origin would be asked for all of them twice. One who does not answer any more
// is noticed all the same, once the network is well again: within ten seconds as a
// rule, and within fifteen where it takes long until somebody probes the dead node.
func TestNobodyIsDeclaredDeadUnderLoss(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	f := func(n int, trouble time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			defer w.end()
			names := w.flock(n, nil)
			w.net.Trouble(0.3, 200*time.Millisecond)
			time.Sleep(trouble)
			if died := w.deaths(); died > 0 {
				t.Errorf("%d nodes, %v of loss: %d times one was taken for dead", n, trouble, died)
			}
			w.within(0, all(n, names...))
			w.net.Trouble(0, 0)
			time.Sleep(10 * time.Second) // nodes that saw trouble probe more slowly for a while
			w.nodes[names[n-1]].kill()
			took := w.within(15*time.Second, all(n-1, names[:n-1]...))
			t.Logf("%d nodes: all notice a crash after %v", n, took)
		})
	}
	f(5, 3*time.Minute)
	f(50, 15*time.Second)
}

// What memberlist does of itself does not do: this is why there are other knobs.
// If it passes one day they may go.
func TestDefaultsOfGossipFlapUnderLoss(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		w.flock(5, func(o *Options) {
			o.tune = func(cfg *memberlist.Config) {
				usual := memberlist.DefaultLANConfig()
				cfg.IndirectChecks, cfg.RetransmitMult, cfg.GossipNodes = usual.IndirectChecks, usual.RetransmitMult, usual.GossipNodes
				cfg.ProbeInterval, cfg.ProbeTimeout = usual.ProbeInterval, usual.ProbeTimeout
			}
		})
		w.net.Trouble(0.3, 200*time.Millisecond)
		for range 60 {
			time.Sleep(time.Minute)
			if w.deaths() > 0 {
				return
			}
		}
		t.Error("an hour of loss, and nobody was taken for dead")
	})
}
