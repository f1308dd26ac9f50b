package shelf

import (
	"context"
	"slices"
)

// A Thing is an object that can be stored. Its methods are called by the goroutine that writes, and
// Close exactly once if Put returned true.
type Thing interface {
	Meta() []byte          // what the owner needs to know of it, at most 1 MiB
	View(off int64) []byte // some bytes of the body, beginning at off
	Close()
}

// An Item is an object that is offered to the disk.
type Item struct {
	Key    string
	Sub    uint32   // tells objects with the same key apart
	Stamp  uint32   // version: one that is on disk already is not written again
	Len    int64    // of the body
	Wanted bool     // it was requested more than once. Others are only remembered, and written the next time
	At     Location // location of the body on disk, if it was read from there
	Thing  Thing
}

// maxItems bounds the length of the queue.
const maxItems = 512

// Put queues an item. False means that it was not taken.
func (s *Shelf) Put(it Item) bool {
	h := Hash(it.Key)
	s.mu.Lock()
	defer s.mu.Unlock()
	size := recordSize + int64(len(it.Key)) + it.Len + 4*int64(blocks(uint32(min(it.Len, maxFile))))
	switch {
	case s.closed:
		return false
	case !it.Wanted && !s.doorkeeper.seen(h):
		s.metrics.put[putOnce].Inc()
		return false
	case len(it.Key) > maxKey || fileHeader+size > s.opts.FileSize:
		s.metrics.put[putLarge].Inc()
		return false
	case len(s.queue) >= maxItems || len(s.queue) > 0 && s.queued+it.Len > s.opts.QueueBytes: // an empty queue takes any item
		s.metrics.put[putQueue].Inc()
		return false
	}
	s.queue = append(s.queue, it)
	s.queued += it.Len
	s.wakeWriter()
	return true
}

// Await waits until n more bytes may be queued. It returns false if ctx is done first.
func (s *Shelf) Await(ctx context.Context, n int64) bool {
	for {
		s.mu.Lock()
		free := len(s.queue) == 0 || len(s.queue) < maxItems && s.queued+n <= s.opts.QueueBytes
		s.mu.Unlock()
		switch {
		case ctx.Err() != nil:
			return false
		case free:
			return true
		}
		select {
		case <-s.shorter:
		case <-ctx.Done():
		}
	}
}

// wakeWriter wakes the goroutine that writes.
func (s *Shelf) wakeWriter() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// A removal is to be recorded on disk.
type removal struct{ hash uint64 }

// Remove makes sure that no object that was put under key is found again. After a restart this
// holds once the removal is on disk, for which Remove does not wait. It does no I/O.
func (s *Shelf) Remove(key string) {
	h := Hash(key)
	s.mu.Lock()
	gone := s.cancel(h, func(it *Item) bool { return it.Key == key })
	n := s.index.remove(h, every)
	if s.index.forgotten[h] != 0 {
		delete(s.index.forgotten, h)
		n++
	}
	if n+len(gone) > 0 || s.writing != nil && s.writing.hash == h {
		s.removals = append(s.removals, removal{h})
		s.wakeWriter()
	}
	s.mu.Unlock()
	for _, it := range gone {
		it.Thing.Close()
	}
}

// Forget removes the objects under key from the index, or only those that sub names, because they
// are not needed any more or outdated. They may be found again after a restart.
func (s *Shelf) Forget(key string, sub ...uint32) {
	h := Hash(key)
	this := func(n uint32) bool { return len(sub) == 0 || slices.Contains(sub, n) }
	s.mu.Lock()
	s.index.forget(h, func(e *entry) bool { return this(e.sub) })
	gone := s.cancel(h, func(it *Item) bool { return it.Key == key && this(it.Sub) })
	s.mu.Unlock()
	for _, it := range gone {
		it.Thing.Close()
	}
}

// cancel removes items of a hash from the queue, and keeps the one that is being written from being
// found. The caller holds s.mu.
func (s *Shelf) cancel(h uint64, which func(*Item) bool) (gone []Item) {
	keep := s.queue[:0]
	for _, it := range s.queue {
		if which(&it) {
			gone = append(gone, it)
			s.queued -= it.Len
		} else {
			keep = append(keep, it)
		}
	}
	clear(s.queue[len(keep):])
	s.queue = keep
	if w := s.writing; w != nil && w.hash == h && which(&w.Item) {
		w.canceled = true
	}
	return gone
}

func (s *Shelf) dropQueue() {
	s.mu.Lock()
	queue := s.queue
	s.queue, s.queued = nil, 0
	s.mu.Unlock()
	for _, it := range queue {
		s.metrics.put[putFault].Inc()
		it.Thing.Close()
	}
}
