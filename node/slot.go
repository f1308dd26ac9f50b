package node

import (
	"context"
	"sync"
	"time"
)

// A slot is a place in a lifecycle's order for parts that a reload may add, replace or remove.
type slot struct {
	parent *lifecycle

	mu               sync.Mutex // guards what follows
	parts            *lifecycle
	started, stopped bool
}

// removeWithin is how long requests in flight may delay a reload that removes their listener.
const removeWithin = 2 * time.Second

// reserve returns an empty slot behind the parts that were set up so far.
func (l *lifecycle) reserve(name string) *slot {
	s := &slot{parent: l, parts: l.child()}
	l.onStart(s.start)
	l.onStop(name, s.stop)
	return s
}

// child returns an empty lifecycle whose failures stop the same node.
func (l *lifecycle) child() *lifecycle {
	c := newLifecycle(l.log)
	c.failed = l.failed
	return c
}

// prepare returns the lifecycle for the slot's next parts. They replace the present ones when c is committed.
func (s *slot) prepare(c *changes) *lifecycle {
	next := s.parent.child()
	c.add(func() { s.swap(next).remove() }, next.remove)
	return next
}

// swap puts next into the slot, and returns the parts that have to stop.
func (s *slot) swap(next *lifecycle) (former *lifecycle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return next
	}
	former, s.parts = s.parts, next
	if s.started {
		_ = next.start() // only a second start fails
	}
	return former
}

func (s *slot) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.started = true
	_ = s.parts.start() // only a second start fails
}

func (s *slot) stop(ctx context.Context) error {
	s.mu.Lock()
	s.stopped = true
	parts := s.parts
	s.mu.Unlock()
	parts.hung = s.parent.hung
	parts.stop(ctx)
	s.parent.hung = parts.hung
	return nil
}

// remove stops parts that the node no longer needs.
func (l *lifecycle) remove() {
	ctx, cancel := context.WithTimeout(context.Background(), removeWithin)
	defer cancel()
	l.stop(ctx)
}

// applyNow puts in force at once what prepare gets ready. So an assembly makes a part in the same way as a reload.
func applyNow(prepare func(*changes) error) error {
	var c changes
	if err := prepare(&c); err != nil {
		c.discard()
		return err
	}
	c.commit()
	return nil
}
