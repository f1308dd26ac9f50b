package crowd

import (
	"runtime"
	"sync"
	"time"
)

// An activity is what all viewers of a client do at once, each in its goroutine.
type activity struct {
	signal  chan struct{} // closed by finish
	at      time.Time     // when; to be read after that
	viewers sync.WaitGroup
	ledger
}

// begin has each viewer call do. One that fails loses its connection.
func (h *holder) begin(do func(a *activity, v *viewer) error) {
	runtime.GC() // now, and not while times are taken
	a := &activity{signal: make(chan struct{})}
	h.activity = a
	for _, v := range h.viewers {
		a.viewers.Go(func() {
			if err := do(a, v); err != nil {
				a.note(func(all *account) { all.fail(err) })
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
func (a *activity) finish() account {
	a.at = time.Now()
	close(a.signal)
	a.viewers.Wait()
	return a.account
}

// A ledger is an account that goroutines share.
type ledger struct {
	mu      sync.Mutex
	account account // guarded by mu
}

func (l *ledger) note(f func(*account)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(&l.account)
}
