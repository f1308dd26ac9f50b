package output

import (
	"context"
	"slices"
	"sync"
	"time"

	"weir/internal/base/loop"
)

// A lane is a queue that one goroutine works off.
type lane struct {
	newest bool // only the last file counts, as of playlists

	mu     sync.Mutex
	queue  []*file
	now    *file // under way; nil: none
	over   bool  // nothing is added any more
	lost   int   // files that were dropped, and not reported yet
	filled chan struct{}
}

func (l *lane) add(f *file) {
	l.mu.Lock()
	if l.newest {
		clear(l.queue)
		l.queue = l.queue[:0]
	}
	l.queue = append(l.queue, f)
	l.mu.Unlock()
	l.wake()
}

// finish ends the lane when it is empty.
func (l *lane) finish() {
	l.mu.Lock()
	l.over = true
	l.mu.Unlock()
	l.wake()
}

func (l *lane) wake() {
	loop.Wake(l.filled)
}

// next waits for a file. false: ctx is done, or nothing follows.
func (l *lane) next(ctx context.Context) (f *file, ok bool) {
	for {
		l.mu.Lock()
		l.now = nil
		if len(l.queue) > 0 {
			f = l.queue[0]
			l.queue = slices.Delete(l.queue, 0, 1) // which clears its place: the media can be freed
			l.now = f
			l.mu.Unlock()
			return f, true
		}
		over := l.over
		l.mu.Unlock()
		if over {
			return nil, false
		}
		select {
		case <-l.filled:
		case <-ctx.Done():
			return nil, false
		}
	}
}

func (l *lane) busy() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now != nil || len(l.queue) > 0
}

// waiting returns how many bytes wait or are under way, and when the oldest file was made that can be dropped: a
// complete one that is not under way. Zero: there is none.
func (l *lane) waiting() (size int64, oldest time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.now != nil {
		size = l.now.body.length()
	}
	for _, f := range l.queue {
		size += f.body.length()
		if oldest.IsZero() && f.body.isComplete() {
			oldest = f.made
		}
	}
	return size, oldest
}

// drop removes the oldest file that can be dropped.
func (l *lane) drop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.IndexFunc(l.queue, func(f *file) bool { return f.body.isComplete() }); i >= 0 {
		l.queue = slices.Delete(l.queue, i, i+1)
		l.lost++
	}
}

// dropped returns how many files were dropped since it was called last.
func (l *lane) dropped() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.lost
	l.lost = 0
	return n
}
