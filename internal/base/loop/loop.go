// Package loop drives background loops: by the clock, or by a signal from another goroutine.
package loop

import (
	"context"
	"iter"
	"time"
)

// Every yields the time after each interval, until ctx is done. Like a ticker, it drops the ticks that a slow loop misses.
func Every(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		t := time.NewTicker(interval)
		defer t.Stop()
		for {
			select {
			case now := <-t.C:
				if !yield(now) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// Wake signals a channel with room for one, unless it is signalled already. It never blocks.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
