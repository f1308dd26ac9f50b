package browse

import (
	"context"
	"sync"
	"time"
)

const (
	loadTimeout = 5 * time.Minute
	// restFactor is how many times as long as a load took the next one waits, so that a huge EPG which changes all the
	// time takes only a small share of one processor.
	restFactor = 20
	maxRest    = 5 * time.Minute
	// maxOverdue is how late a slow load may start before viewers wait for it. It is that late only at an idle edge.
	maxOverdue = time.Minute
)

// A refresher keeps the last good result of a slow load, and repeats that in the background while viewers want it.
type refresher[T any] struct {
	every   time.Duration
	load    func(ctx context.Context, last T) (T, error)
	warn    func(error)      // gets the first of each run of failures
	isSlow  func(T) bool     // reports whether the load after a value takes too long to wait for; nil: none does
	restore func() (T, bool) // returns the value from before a restart; nil: there is none

	restored sync.Once

	mu      sync.Mutex // guards what follows
	value   T
	version int           // counts the good loads, and the restored value
	err     error         // of the last load
	started time.Time     // of the latest load
	awaited bool          // viewers wait for that one
	due     time.Time     // of the next
	done    chan struct{} // is closed when the load ends; nil: none runs
}

// get returns the value, which is zero before the first good load. It waits only for a load that has just started.
func (r *refresher[T]) get(ctx context.Context) (value T, version int) {
	r.restored.Do(r.begin)
	if done, wait := r.start(ctx); done != nil && wait > 0 {
		select {
		case <-done:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.value, r.version
}

func (r *refresher[T]) begin() {
	if r.restore == nil {
		return
	}
	if value, ok := r.restore(); ok {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.value, r.version = value, 1
		r.due = time.Now() // so the first load is not overdue
	}
}

// await waits for a load that runs, and then returns the value and the error of the last load.
func (r *refresher[T]) await(ctx context.Context, most time.Duration) (value T, version int, _ error) {
	r.mu.Lock()
	done := r.done
	r.mu.Unlock()
	if done != nil {
		select {
		case <-done:
		case <-time.After(most):
		case <-ctx.Done():
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.value, r.version, r.err
}

// start starts a load if one is due. It returns the load that runs, and how long that is worth waiting for.
func (r *refresher[T]) start(ctx context.Context) (done <-chan struct{}, wait time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if r.done == nil && !now.Before(r.due) {
		r.started, r.done = now, make(chan struct{})
		r.awaited = r.isSlow == nil || !r.isSlow(r.value) || now.Sub(r.due) > maxOverdue
		go r.run(context.WithoutCancel(ctx), r.value)
	}
	if !r.awaited {
		return nil, 0
	}
	return r.done, patience - now.Sub(r.started)
}

func (r *refresher[T]) run(ctx context.Context, last T) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	value, err := r.load(ctx, last)
	if failedBefore := r.finish(value, err); err != nil && !failedBefore {
		r.warn(err)
	}
}

func (r *refresher[T]) finish(value T, err error) (failedBefore bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	rest := r.every
	if r.version == 0 && err != nil {
		rest /= 5 // viewers have nothing meanwhile
	}
	if err == nil {
		r.value = value
		r.version++
		rest = min(max(rest, restFactor*time.Since(r.started)), maxRest)
	}
	r.due = time.Now().Add(rest)
	close(r.done)
	r.done = nil
	failedBefore, r.err = r.err != nil, err
	return failedBefore
}
