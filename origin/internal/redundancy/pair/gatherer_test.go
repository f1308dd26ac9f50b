package pair

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A viewer of a quiet origin gets a part without delay, and one of a busy origin within gatherFor more.
func TestOnlyABusyOriginGathersChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		g := New(Options{Metrics: NewMetrics(nil)}).NewGate(&mu)
		show := func() {
			mu.Lock()
			defer mu.Unlock()
			g.Show(func() {})
		}
		f := func(perSecond int, want time.Duration) {
			t.Helper()
			mu.Lock()
			g.Ack(g.Send())
			mu.Unlock()
			for range 3 * perSecond {
				show()
				time.Sleep(time.Second / time.Duration(perSecond))
			}
			time.Sleep(2 * gatherFor)
			<-g.Changes()
			began := time.Now()
			show()
			<-g.Changes()
			if got := time.Since(began); got != want {
				t.Errorf("at %d versions a second the session wakes after %v, want %v", perSecond, got, want)
			}
		}
		f(100, 0)
		f(600, gatherFor)
		f(100, 0)
	})
}
