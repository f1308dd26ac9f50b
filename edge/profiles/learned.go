package profiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/neighbours"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

const (
	learnedEvery    = 20 * time.Second
	learnedTimeout  = time.Minute            // for a table of several megabytes
	learnedPatience = 500 * time.Millisecond // of the first viewers
)

// learned is the edge's copy of the neighbours of titles. The edge calls for them once a viewer has needed them.
type learned struct {
	table  atomic.Pointer[neighbours.Table]
	once   sync.Once
	since  time.Time     // when they were first needed
	needed chan struct{} // is closed then
	tried  chan struct{} // is closed after the first call
}

func newLearned() *learned { return &learned{needed: make(chan struct{}), tried: make(chan struct{})} }

// Neighbours returns which titles are watched together, or nil if that is not known. It goes on with the last table while
// the origins are away.
func (s *Service) Neighbours(ctx context.Context) *neighbours.Table {
	if !s.learns() {
		return nil
	}
	l := s.learned
	l.once.Do(func() {
		l.since = time.Now()
		close(l.needed)
	})
	if wait := learnedPatience - time.Since(l.since); wait > 0 {
		backoff.SleepOrWake(ctx, wait, l.tried)
	}
	return l.table.Load()
}

func (s *Service) learns() bool {
	settings := s.o.Settings()
	return settings.Serve && settings.History
}

// followNeighbours keeps the copy up to date, until ctx is done.
func (s *Service) followNeighbours(ctx context.Context) {
	select {
	case <-s.learned.needed:
	case <-ctx.Done():
		return
	}
	s.updateNeighbours(ctx)
	close(s.learned.tried)
	for backoff.Sleep(ctx, learnedEvery) {
		s.updateNeighbours(ctx)
	}
}

// updateNeighbours always begins with the first origin, and not with the one that has served last. An origin learns only
// while it is called, so the others of a pair or a fleet are spared the work.
func (s *Service) updateNeighbours(ctx context.Context) {
	if !s.learns() {
		s.learned.table.Store(nil)
		return
	}
	known := cmp.Or(s.learned.table.Load(), &neighbours.Table{})
	// The neighbours come with a read, and this one names no subscriber.
	call := &profile.Call{Op: profile.Read, Owners: []subscriber.ID{""}, Neighbours: &known.Version}
	all := s.o.Origins()
	var failure error
	for _, origin := range all[:min(len(all), maxOrigins)] {
		reply, err := s.origins.send(ctx, origin, learnedTimeout, call)
		if err == nil {
			if reply.Neighbours != nil {
				s.learned.table.Store(reply.Neighbours)
			}
			return
		}
		failure = errors.Join(failure, fmt.Errorf("%s: %w", origin.Name, err))
	}
	if failure != nil && ctx.Err() == nil {
		s.origins.faults.Logger(s.o.Log, "neighbours", "", time.Hour).Info("no origin sends the neighbours of titles: Home keeps those that it has", "error", failure)
	}
}
