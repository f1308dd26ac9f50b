package recording

import (
	"slices"
	"sync"
	"time"
)

const (
	// syncsPerSecond is how many syncs there are a second, of all channels together, so that
	// the disk's work grows with the bytes and not with the channels. Up to some 150 channels
	// each segment has a sync of its own; of 1,000 each channel has one every 4 s.
	syncsPerSecond = 250
	// syncsAhead is how many may follow at once after a while with fewer: encoders that were
	// started together push together.
	syncsAhead = 250
	// syncsTogether is how many begin together once there are more: a file system writes its
	// journal once for all of them, and holds up writers only meanwhile.
	syncsTogether = 50
	// SyncsAtOnce is how many syncs may be under way.
	SyncsAtOnce = 64
)

// Turns share the syncs of a disk out among channels, in the order in which they ask.
type Turns struct {
	mu    sync.Mutex // guards what follows
	queue []*Turn
	busy  int         // turns that have begun and not ended
	last  time.Time   // when the latest began, as if none had been ahead
	wait  *time.Timer // until the next may begin; nil: no caller waits for the time alone
}

// A Turn is that of one channel to sync its log.
type Turn struct {
	Begins chan struct{} // has a value when it begins
}

// Ask requests a turn. The caller ends it with End, whether or not it began.
func (t *Turns) Ask() *Turn {
	x := &Turn{make(chan struct{}, 1)}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.queue = append(t.queue, x)
	t.serve()
	return x
}

// End ends a turn that is over, or not wanted any more.
func (t *Turns) End(x *Turn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(t.queue, x); i >= 0 {
		t.queue = slices.Delete(t.queue, i, i+1)
		return
	}
	t.busy--
	t.serve()
}

// lap returns how long it takes until all channels that wait have had their turn, on a disk that keeps up.
func (t *Turns) lap() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Duration(len(t.queue)) * time.Second / syncsPerSecond
}

// serve begins the turns that may. The caller holds t.mu.
func (t *Turns) serve() {
	const each = time.Second / syncsPerSecond
	for len(t.queue) > 0 && t.busy < SyncsAtOnce && t.wait == nil {
		now := time.Now()
		next := t.last.Add(each)
		if most := now.Add(-syncsAhead * each); next.Before(most) {
			next = most
		}
		if early := next.Sub(now); early > 0 {
			t.wait = time.AfterFunc(early+(syncsTogether-1)*each, func() {
				t.mu.Lock()
				defer t.mu.Unlock()
				t.wait = nil
				t.serve()
			})
			return
		}
		t.last = next
		t.busy++
		t.queue[0].Begins <- struct{}{}
		t.queue[0] = nil
		t.queue = t.queue[1:]
	}
}
