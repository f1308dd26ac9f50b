package disk

import (
	"context"
	"errors"
	"time"
)

// ErrHangs is the error of a call that the disk has not answered in time.
var ErrHangs = errors.New("the disk does not respond")

// A Turn lets the calls of [Within] that share it run one at a time, also those that were abandoned. So a disk that
// hangs blocks one thread, and an older write never lands after a newer one. One that is made with a larger capacity
// lets so many run.
type Turn chan struct{}

// NewTurn returns a Turn that is free.
func NewTurn() Turn { return make(Turn, 1) }

// Taken reports whether a call runs now.
func (t Turn) Taken() bool { return len(t) > 0 }

// Within returns what f returns, or [ErrHangs] if the wait for the turn and f together take longer than patience, or
// the cause of ctx. No system call can be cancelled, so f then goes on in the background: it must share no variable with
// its caller. If the turn has not come, f is never called. turn may be nil.
func Within[T any](ctx context.Context, turn Turn, patience time.Duration, f func() (T, error)) (none T, _ error) {
	ctx, cancel := context.WithTimeoutCause(ctx, patience, ErrHangs)
	defer cancel()
	if turn == nil {
		turn = NewTurn()
	}
	select {
	case turn <- struct{}{}:
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
	var value T
	done := make(chan error, 1)
	go func() {
		var err error
		value, err = f()
		<-turn
		done <- err
	}()
	select {
	case err := <-done:
		return value, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}
