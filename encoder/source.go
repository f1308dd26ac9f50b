package encoder

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"weir/internal/base/backoff"
)

// A source is an input as its channel sees it: the feed, and the backoff for failed runs. channel.mu guards its fields.
type source struct {
	*feed
	cancel   context.CancelFunc // stops the feed; nil: the source is closed
	closed   chan struct{}      // closed when the feed has stopped; nil: it never ran
	openedAt time.Time          // when the channel opened it
	notes    []string           // of the plan that was on air last
	tracks   []string           // likewise, its inventory with the subtitles
	review   review
	marking  marking

	allowance   allowance
	allowanceAt time.Time // when that was looked up
	lease       *lease    // nil: the source is closed, or connects to no host
	refused     string    // why the limit of that keeps it closed; "": it does not
	yieldsUntil time.Time // it failed, and leaves its connection to another input until then

	crashed *run      // the last run, if it failed
	crash   string    // that run's error
	noRoom  bool      // that error is ErrNoCapacity
	fails   int       // consecutive failed runs
	failed  time.Time // when the last run failed
	retryAt time.Time // end of the backoff
}

// open starts the feed, as soon as it has stopped after an earlier close.
func (s *source) open(ctx context.Context, now time.Time, workers *sync.WaitGroup) {
	if s.cancel != nil {
		return
	}
	s.openedAt = now
	ctx, s.cancel = context.WithCancel(ctx)
	before, closed, lease := s.closed, make(chan struct{}), s.lease
	s.closed = closed
	workers.Go(func() {
		defer close(closed)
		if before != nil {
			<-before
		}
		if lease != nil {
			defer lease.release()
			lease.await(ctx)
		}
		s.run(ctx)
	})
}

// close stops the feed without waiting for it.
func (s *source) close() {
	if s.cancel != nil {
		s.cancel()
		s.cancel = nil
	}
	if l := s.lease; l != nil {
		l.hosts.renew(l, unused)
		s.lease = nil
	}
}

// fail records a failed run and returns the backoff, which doubles each time unless the run got on air.
func (s *source) fail(now time.Time, seen bool) (wait time.Duration) {
	wait = minBackoff
	if !seen {
		wait = backoff.Doubled(s.fails, minBackoff, maxBackoff)
	}
	s.fails++
	s.failed, s.retryAt = now, now.Add(wait)
	return wait
}

// hasPublisher reports whether a publisher is connected.
func (s *source) hasPublisher() bool { return s.publishers.isTaken() }

// hasCrashed reports whether the input is open, and a run of it has failed since without another getting on air.
func (s *source) hasCrashed() bool {
	return s.cancel != nil && s.crashed != nil && s.failed.After(s.openedAt)
}

// lacksCapacity reports whether that run had no room to be encoded.
func (s *source) lacksCapacity() bool { return s.hasCrashed() && s.noRoom }

// aired records that a run of the input went on air.
func (s *source) aired(r *run) {
	s.describe(r)
	s.crashed, s.crash = nil, ""
	s.noRoom = false
}

// describe records what the plan of a run says of the input, and logs its new notes.
func (s *source) describe(r *run) {
	for _, note := range r.plan.Notes {
		if !slices.Contains(s.notes, note) {
			s.journal.noteMisfit(note)
		}
	}
	s.notes = r.plan.Notes
	s.tracks = r.plan.Inventory
	for _, x := range r.subtitles(0) {
		s.tracks = append(s.tracks, fmt.Sprintf("subtitles: %s; published as %s", cmp.Or(x.Title, "text"), x.Name))
	}
	s.review.note(r, time.Now())
}
