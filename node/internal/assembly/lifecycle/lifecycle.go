// Package lifecycle starts the parts of a node in the order in which they were set up, and stops them in reverse.
//
// It promises that a part which fails stops the node, and that a part which hangs delays the stop for only a few seconds.
package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// A Lifecycle starts the parts of a node in the order in which they were set up, and stops them in
// reverse.
type Lifecycle struct {
	log    *slog.Logger
	failed chan error // holds the first part that ended by itself
	began  time.Time  // when Start was called
	// ViewersServed is closed when viewers have had their head start after the parts have started.
	ViewersServed chan struct{}
	Stopping      atomic.Bool // Stop was called

	mu     sync.Mutex // guards what follows
	begun  bool       // started, or closed without
	reads  []func() (done <-chan struct{})
	starts []func()
	stops  []stopStep
	hung   bool // of Stop alone: a part did not end in time
}

// A stopStep stops one part. Ctx bounds how long it may wait.
type stopStep struct {
	name string
	stop func(ctx context.Context) error
}

// New returns a lifecycle without parts.
func New(log *slog.Logger) *Lifecycle {
	return &Lifecycle{log: log, failed: make(chan error, 1), ViewersServed: make(chan struct{})}
}

// OnStart registers what Start calls. It may block only for moments.
func (l *Lifecycle) OnStart(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.starts = append(l.starts, f)
}

// ReadFirst registers something saved that viewers need. All of those are read at once and before any part starts, since
// an origin's parts then keep several processors busy for a long time. The parts start anyway after ServableWithin.
func (l *Lifecycle) ReadFirst(name string, read func(ctx context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	var reading sync.WaitGroup
	l.OnStop(name, func(context.Context) error { cancel(); return l.wait(&reading) })
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reads = append(l.reads, func() <-chan struct{} {
		done := make(chan struct{})
		reading.Go(func() {
			defer close(done)
			read(ctx)
		})
		return done
	})
}

// OnStop registers how to stop, or free, what was just set up.
func (l *Lifecycle) OnStop(name string, stop func(ctx context.Context) error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stops = append(l.stops, stopStep{name, stop})
}

// OnStopBounded is OnStop for functions that take no context and may hang, as on a disk.
func (l *Lifecycle) OnStopBounded(name string, stop func() error) {
	l.OnStop(name, func(context.Context) error {
		var err error
		var stopping sync.WaitGroup
		stopping.Go(func() { err = stop() })
		if hangs := l.wait(&stopping); hangs != nil {
			return hangs
		}
		return err
	})
}

// Background runs f from the node's start to its stop, which cancels ctx and waits for f to return.
// An error before that stops the node.
func (l *Lifecycle) Background(name string, f func(ctx context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	l.OnStart(func() {
		running.Go(func() {
			if err := f(ctx); err != nil && ctx.Err() == nil {
				l.Fail(fmt.Errorf("%s: %w", name, err))
			}
		})
	})
	l.OnStop(name, func(context.Context) error { cancel(); return l.wait(&running) })
}

// AfterViewers is background for a part that starts with long work, and that viewers can do without for a moment.
func (l *Lifecycle) AfterViewers(name string, f func(ctx context.Context) error) {
	l.Background(name, func(ctx context.Context) error {
		select {
		case <-l.ViewersServed:
		case <-ctx.Done():
		}
		return f(ctx)
	})
}

// The first viewers have the processors for themselves for some times as long as their saved state took to read. So a
// small service delays nothing, and a large one on a slow machine the most.
const (
	headStartFactor = 3
	maxHeadStart    = 2 * time.Second
)

// A Listener is one of package listen.
type Listener interface {
	Serve() error
	Shutdown(context.Context) error
}

// Serve has a listener accept connections from the node's start to its stop.
func (l *Lifecycle) Serve(name string, ln Listener) {
	var serving sync.WaitGroup
	l.OnStart(func() {
		serving.Go(func() {
			if err := ln.Serve(); err != nil {
				l.Fail(err)
			}
		})
	})
	l.OnStop(name, func(ctx context.Context) error {
		err := ln.Shutdown(ctx)
		serving.Wait()
		return err
	})
}

// Start starts all parts. It may be called once, and not after close.
func (l *Lifecycle) Start() error {
	l.mu.Lock()
	begun, reads, starts := l.begun, l.reads, l.starts
	l.begun = true
	l.mu.Unlock()
	if begun {
		return errors.New("node: Run was called before, or Close")
	}
	l.began = time.Now()
	var reading []<-chan struct{}
	for _, read := range reads {
		reading = append(reading, read())
	}
	for _, done := range reading {
		select {
		case <-done:
		case <-time.After(time.Until(l.ServableBy())):
		}
	}
	headStart := min(headStartFactor*time.Since(l.began), maxHeadStart)
	for _, f := range starts {
		f()
	}
	time.AfterFunc(headStart, func() { close(l.ViewersServed) })
	return nil
}

// ServableBy returns until when the start may keep viewers' connections waiting.
func (l *Lifecycle) ServableBy() time.Time { return l.began.Add(ServableWithin) }

// Fail reports that a part ended without which the node is useless: the node stops.
func (l *Lifecycle) Fail(err error) {
	select {
	case l.failed <- err:
	default:
	}
}

// Failure has the error of the first part that has ended by itself.
func (l *Lifecycle) Failure() <-chan error { return l.failed }

// Stop stops all parts, last to first, and logs those that failed to. A second call does nothing.
func (l *Lifecycle) Stop(ctx context.Context) {
	l.Stopping.Store(true)
	l.mu.Lock()
	stops := l.stops
	l.begun, l.stops = true, nil
	l.mu.Unlock()
	for i := len(stops) - 1; i >= 0; i-- {
		began := time.Now()
		err := stops[i].stop(ctx)
		took := time.Since(began).Round(time.Millisecond)
		switch {
		case errors.Is(err, context.DeadlineExceeded):
			l.log.Warn("stopping: requests were still in flight after drain.timeout and were cut off", "step", stops[i].name, "took", took)
		case err != nil:
			l.log.Error("stopping: a step failed", "step", stops[i].name, "took", took, "error", err)
		default:
			l.log.Debug("stopping", "step", stops[i].name, "took", took)
		}
	}
}

// How long Stop waits for a background task that was cancelled: longer than any of them takes,
// and once one hangs, hardly longer than most take.
const (
	waitFirst = 4 * time.Second
	waitNext  = 500 * time.Millisecond
)

var errHangs = errors.New("it did not end in time, as on a disk that does not respond, and is abandoned")

// wait waits for background tasks that were cancelled.
func (l *Lifecycle) wait(running *sync.WaitGroup) error {
	ended := make(chan struct{})
	go func() { running.Wait(); close(ended) }()
	patience := waitFirst
	if l.hung {
		patience = waitNext
	}
	t := time.NewTimer(patience)
	defer t.Stop()
	select {
	case <-ended:
		return nil
	case <-t.C:
		l.hung = true
		return errHangs
	}
}

// ServableWithin is how long a node that starts may delay connections for what it needs to admit viewers.
const ServableWithin = 5 * time.Second
