package crowd

import (
	"runtime"
	"sync"
	"time"
)

// An activity is what all viewers of a client do at once, each in its goroutine.
type activity struct {
	signal  chan struct{} // closed by finish
	at      time.Time     // when finish was called; read it only after signal is closed
	viewers sync.WaitGroup
	sharedResult
}

// begin has each viewer call do. One that fails loses its connection.
func (h *holder) begin(do func(a *activity, v *viewer) error) {
	runtime.GC() // now, and not during the measurement
	a := &activity{signal: make(chan struct{})}
	h.activity = a
	for _, v := range h.viewers {
		a.viewers.Go(func() {
			if err := do(a, v); err != nil {
				a.update(func(all *result) { all.fail(err) })
				_ = v.Close()
			}
		})
	}
}

func (a *activity) signalled() bool {
	select {
	case <-a.signal:
		return true
	default:
		return false
	}
}

// finish gives the viewers the signal, and waits until they have returned.
func (a *activity) finish() result {
	a.at = time.Now()
	close(a.signal)
	a.viewers.Wait()
	return a.result
}

// A sharedResult is a result that goroutines share.
type sharedResult struct {
	mu     sync.Mutex
	result result // guarded by mu
}

func (l *sharedResult) update(f func(*result)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(&l.result)
}
