package loop

import (
	"context"
	"iter"
	"time"
)

// beat is the grid on which a process's permanent loops wake. Waking is most of what an idle node does, and loops that wake
// at one moment share its cost. The grid starts with the process, so that the machines of a service are not in step.
const beat = 250 * time.Millisecond

var started = time.Now()

// ToBeat returns a wait of about d that ends on the nearest beat. A wait that is shorter than a beat stays as it is.
func ToBeat(d time.Duration) time.Duration {
	if d < beat {
		return d
	}
	age := max(0, time.Since(started)) // a fake clock is before the start
	return (age + d).Round(beat) - age
}

// OnBeat is [Every] for a loop that a node runs once, for all its life. Loops that run for each viewer should not wake together.
func OnBeat(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		t := time.NewTimer(ToBeat(interval))
		defer t.Stop()
		for {
			select {
			case now := <-t.C:
				t.Reset(ToBeat(interval))
				if !yield(now) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}
