package browse

import (
	"context"
	"sync"
	"time"

	"weir/internal/protocol/lineup"
)

// An indexer makes one index at a time. Viewers browse the former one while that of a large lineup is made.
type indexer struct {
	build func(l *lineup.Lineup, earlier *index) *index

	mu      sync.Mutex // guards what follows
	latest  *index
	started time.Time     // of the last build
	done    chan struct{} // is closed when the build ends; nil: none runs
}

// of returns the index of a lineup, or that of an earlier one.
func (x *indexer) of(ctx context.Context, l *lineup.Lineup) (*index, error) {
	if done, late := x.start(l); done != nil {
		select {
		case <-done:
		case <-late:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.latest, nil
}

// start returns the build to wait for, if any, and until when. Only the first one has no deadline.
func (x *indexer) start(l *lineup.Lineup) (done <-chan struct{}, late <-chan time.Time) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.latest != nil && x.latest.of == l {
		return nil, nil
	}
	if x.done == nil {
		x.started, x.done = time.Now(), make(chan struct{})
		go x.run(l, x.latest)
	}
	if x.latest != nil {
		late = time.After(patience - time.Since(x.started))
	}
	return x.done, late
}

func (x *indexer) run(l *lineup.Lineup, earlier *index) {
	built := x.build(l, earlier)
	x.mu.Lock()
	defer x.mu.Unlock()
	close(x.done)
	x.latest, x.done = built, nil
}
