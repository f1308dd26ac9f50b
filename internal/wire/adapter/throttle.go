package adapter

import (
	"sync"
	"time"
)

// A Throttle lets one of many equal warnings through in a time.
type Throttle struct {
	mu      sync.Mutex
	next    time.Time // guarded by mu
	dropped int       // guarded by mu
}

// Pass reports whether a warning may be given now, and how many were not since
// the last.
func (t *Throttle) Pass(now time.Time) (dropped int, ok bool) { return t.PassEvery(now, 5*time.Second) }

// PassEvery is pass for warnings that may come more or less often than others.
func (t *Throttle) PassEvery(now time.Time, every time.Duration) (dropped int, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Before(t.next) {
		t.dropped++
		return 0, false
	}
	dropped, t.dropped, t.next = t.dropped, 0, now.Add(every)
	return dropped, true
}
