package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// Two nodes that lost each other look for each other every five seconds, no
// matter that whoever does not answer keeps them waiting for three: so long,
// and no longer, takes the network until it is whole again.
func TestRoundsOfRejoiningAreFiveSecondsApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		for _, n := range []string{"a", "b"} {
			w.start(n, func(o *Options) { o.Transport = silence{o.Transport} })
		}
		a := w.nodes["a"]
		for i := range 32 { // who died long ago, and who will not come back
			a.Cluster.mu.Lock()
			a.lost[fmt.Sprint("gone", i)] = lostPeer{gossip: fmt.Sprintf("10.9.0.%d:7946", i), since: time.Now()}
			a.Cluster.mu.Unlock()
		}
		w.within(joinTime, all(2, "a", "b"))
		for i := range 8 {
			w.net.Cut()
			w.within(30*time.Second, all(1, "a", "b"))
			time.Sleep(time.Minute + time.Duration(i)*700*time.Millisecond)
			w.net.Heal()
			took := w.within(defaultRejoin+200*time.Millisecond, all(2, "a", "b"))
			t.Logf("whole %v after healing", took)
		}
	})
}
