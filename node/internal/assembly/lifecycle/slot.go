package lifecycle

import (
	"context"
	"sync"
	"time"

	"weir/node/internal/assembly/reload"
)

// A Slot is a place in a lifecycle's order for parts that a reload may add, replace or remove.
type Slot struct {
	parent *Lifecycle

	mu               sync.Mutex // guards what follows
	parts            *Lifecycle
	started, stopped bool
}

// removeWithin is how long requests in flight may delay a reload that removes their listener.
const removeWithin = 2 * time.Second

// Reserve returns an empty slot behind the parts that were set up so far.
func (l *Lifecycle) Reserve(name string) *Slot {
	s := &Slot{parent: l, parts: l.child()}
	l.OnStart(s.start)
	l.OnStop(name, s.stop)
	return s
}

// child returns an empty lifecycle whose failures stop the same node.
func (l *Lifecycle) child() *Lifecycle {
	c := New(l.log)
	c.failed = l.failed
	return c
}

// Prepare returns the lifecycle for the slot's next parts. They replace the present ones when c is committed.
func (s *Slot) Prepare(c *reload.Changes) *Lifecycle {
	next := s.parent.child()
	c.Add(func() { s.swap(next).remove() }, next.remove)
	return next
}

// swap puts next into the slot, and returns the parts that have to stop.
func (s *Slot) swap(next *Lifecycle) (former *Lifecycle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return next
	}
	former, s.parts = s.parts, next
	if s.started {
		_ = next.Start() // only a second start fails
	}
	return former
}

func (s *Slot) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.started = true
	_ = s.parts.Start() // only a second start fails
}

func (s *Slot) stop(ctx context.Context) error {
	s.mu.Lock()
	s.stopped = true
	parts := s.parts
	s.mu.Unlock()
	parts.hung = s.parent.hung
	parts.Stop(ctx)
	s.parent.hung = parts.hung
	return nil
}

// remove stops parts that the node no longer needs.
func (l *Lifecycle) remove() {
	ctx, cancel := context.WithTimeout(context.Background(), removeWithin)
	defer cancel()
	l.Stop(ctx)
}
