package edgenode

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
)

// FinishWithin is how long viewers' responses may go on at a restart. New connections wait meanwhile.
const FinishWithin = time.Second

// awaitServable returns when the edge can admit the viewers who wait in its sockets. Some players give up at a 403 or a
// 503.
func (e *Part) awaitServable() {
	ctx, cancel := context.WithDeadline(context.Background(), e.Life.ServableBy())
	defer cancel()
	if e.subscribers != nil {
		select {
		case <-e.subscribers.Started():
		case <-ctx.Done():
		}
		if e.subscribers.Missing() {
			e.Log.Warn("starting: the edge has no subscribers yet, and refuses them until it has")
		}
	}
	for e.Sockets.Inherited() && len(e.verifier.Missing()) > 0 {
		if !backoff.Sleep(ctx, 5*time.Millisecond) {
			e.Log.Warn("restarted: key sets are still missing, and viewers who need them are refused")
			return
		}
	}
}

// finishViewers ends all listeners for viewers at once, at a restart. One after the other, a later one would accept requests
// that it has no time to finish.
func (e *Part) finishViewers(ctx context.Context) error {
	if !e.State.Restarting() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, FinishWithin)
	defer cancel()
	var all sync.WaitGroup
	var wasCut atomic.Bool
	for _, v := range e.allViewers() {
		for _, shutdown := range v.Shutdowns() {
			all.Go(func() {
				if shutdown(ctx) != nil {
					wasCut.Store(true)
				}
			})
		}
	}
	all.Wait()
	if wasCut.Load() {
		e.Log.Info("restarting: the viewers' last connections were closed, and their players repeat what they had asked for")
	}
	return nil
}
