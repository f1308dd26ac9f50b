package profiles

import (
	"context"
	"sync"
	"time"

	"weir/internal/protocol/profile"
)

// An origin has one budget for the activity of all edges, so a kick-off costs it no more than an evening does.
const (
	rowsPerSecond = 1000
	// timePerMerge is how many times its own duration a merge costs at least. So a slow store is idle half of the time.
	timePerMerge = 2
)

// A pacer charges edges' batches to that budget. It refuses none: each edge waits until the budget has paid for its batch
// and for those before it, and joins its events meanwhile. The zero value is ready for use, also concurrently.
type pacer struct {
	mu     sync.Mutex // guards the rest
	merged time.Time  // when the last batch was stored
	paid   time.Time  // when the budget has paid for it
}

// charge returns the pause for an edge whose batch has arrived at some time, and is stored now.
func (p *pacer) charge(rows int, arrived time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	took := min(now.Sub(arrived), now.Sub(p.merged)) // without its wait for other batches
	cost := max(time.Duration(rows)*time.Second/rowsPerSecond, timePerMerge*took)
	pause := min(max(p.paid.Sub(now), 0)+cost, profile.MaxPause)
	p.merged = now
	p.paid = now.Add(pause)
	return pause
}

// backlog returns the seconds until the budget has paid for all batches.
func (p *pacer) backlog() float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(time.Until(p.paid), 0).Seconds()
}

// takeBatch stores the notes of an edge, and says when it may send more. The store may be nil.
func (s *activityStore) takeBatch(ctx context.Context, notes []profile.Note) (profile.Reply, error) {
	arrived := time.Now()
	receipt, err := s.take(ctx, notes)
	if receipt != profile.Kept || len(notes) == 0 {
		return profile.Reply{Receipt: receipt}, err
	}
	return profile.Reply{Receipt: receipt, Pause: s.pacer.charge(len(notes), arrived)}, nil
}
