package placement

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/edge/audience"
	"weir/edge/internal/live"
)

const (
	maxSizes, sizesKept = 16_384, 10 * time.Minute // in each of two generations. Other origins may use a name again
	maxSizedPath        = 1024

	// pullWithin is how long a CDN has to pull a recorded segment into this edge's cache, which spares the origin a request.
	pullWithin = time.Second
	// The edge asks for maxAsking sizes at once, and maxUnasked may wait for their turn. With that wait, each has askWithin.
	maxAsking, maxUnasked, askWithin = 128, 4096, 10 * time.Second
	// restAfterMiss is for how long the edge asks about no segment of a directory once one was missing. Clients can make up names.
	restAfterMiss = 2 * time.Second
)

// A sizeTable learns the size of each segment that the edge hands out, once for all viewers. No response waits for it.
type sizeTable struct {
	objects Objects
	live    *live.Stage
	turns   chan struct{} // has an item for each running request
	asks    atomic.Int32  // that run or wait

	mu         sync.RWMutex            // guards what follows
	young, old map[string]*segmentSize // by path. That of a directory has the latest size in it
	since      time.Time               // when young began
}

type segmentSize struct {
	table   *sizeTable
	path    string
	since   time.Time
	dir     *segmentSize
	bytes   atomic.Int64 // -1: not known yet
	isAsked atomic.Bool

	missedAt atomic.Pointer[time.Time] // of a directory: when a segment was last missing in it
}

func newSizeTable(objects Objects, stage *live.Stage) *sizeTable {
	return &sizeTable{objects: objects, live: stage, turns: make(chan struct{}, maxAsking)}
}

// Of implements [audience.Sizes].
func (t *sizeTable) Of(path string, now time.Time) audience.Size {
	if len(path) > maxSizedPath {
		path = "/" // no origin has such a segment
	}
	t.mu.RLock()
	s := t.find(path, now)
	t.mu.RUnlock()
	if s != nil {
		return s
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.find(path, now); s != nil {
		return s
	}
	path = strings.Clone(path)
	dir := t.find(dirOf(path), now)
	if dir == nil {
		dir = &segmentSize{}
	}
	dir.since = now
	if now.Sub(t.since) >= sizesKept || len(t.young) >= maxSizes {
		t.old, t.young, t.since = t.young, map[string]*segmentSize{}, now
	}
	s = &segmentSize{table: t, path: path, since: now, dir: dir}
	s.bytes.Store(-1)
	t.young[path] = s
	t.young[dirOf(path)] = dir
	return t.young[path]
}

// note takes a size that an origin has stated; -1: it has not.
func (t *sizeTable) note(path string, n int64) {
	if n >= 0 {
		t.Of(path, time.Now()).(*segmentSize).set(n)
	}
}

// find needs t.mu.
func (t *sizeTable) find(path string, now time.Time) *segmentSize {
	s := t.young[path]
	if s == nil {
		s = t.old[path]
	}
	if s == nil || now.Sub(s.since) >= sizesKept {
		return nil
	}
	return s
}

// Bytes implements [audience.Size].
func (s *segmentSize) Bytes(now time.Time) (int64, bool) {
	if s.bytes.Load() < 0 && !s.isAsked.Load() {
		s.learn(now)
	}
	if n := s.bytes.Load(); n >= 0 {
		return n, true
	}
	return s.dir.bytes.Load(), false
}

func (s *segmentSize) learn(now time.Time) {
	t := s.table
	if n := t.objects.CachedSize(s.path); n >= 0 {
		s.set(n)
		return
	}
	isRecorded := t.live.Recorded(s.path)
	if isRecorded && now.Sub(s.since) < pullWithin || !s.isAsked.CompareAndSwap(false, true) {
		return
	}
	if t.asks.Load() >= maxUnasked {
		s.set(-1)
		return
	}
	t.asks.Add(1)
	go func() {
		defer t.asks.Add(-1)
		s.set(s.ask(isRecorded))
	}()
}

// set takes the latest size of the rendition for one that cannot be learned, since the CDN may still have the segment.
func (s *segmentSize) set(n int64) {
	if n < 0 {
		n = s.dir.bytes.Load()
	} else if n > 0 {
		s.dir.bytes.Store(n)
	}
	s.bytes.Store(n)
}

// ask returns -1 if it fails. A live segment comes through the cluster's caches, where it shares the fetch for the CDN's pull.
// Recorded ones are too many to fetch for their size, and the CDN may have them already.
func (s *segmentSize) ask(isRecorded bool) int64 {
	t := s.table
	ctx, cancel := context.WithTimeout(context.Background(), askWithin)
	defer cancel()
	select {
	case t.turns <- struct{}{}:
		defer func() { <-t.turns }()
	case <-ctx.Done():
		return -1
	}
	if at := s.dir.missedAt.Load(); at != nil && time.Since(*at) < restAfterMiss {
		return -1
	}
	sizeOf := t.objects.FetchedSize
	if isRecorded {
		sizeOf = t.objects.StatedSize
	}
	n := sizeOf(ctx, s.path)
	if n == 0 {
		s.dir.missedAt.Store(new(time.Now()))
	}
	return n
}
