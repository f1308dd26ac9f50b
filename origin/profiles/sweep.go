package profiles

import (
	"context"
	"slices"
	"time"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// All keys are checked soon after the start, and then daily. That finds who was deleted while the origin was away.
const (
	firstSweep = time.Minute
	sweepEvery = 24 * time.Hour
)

// A sweeper deletes the profiles of former subscribers.
type sweeper struct {
	store       *store
	subscribers Subscribers
	due         time.Time // when all keys are checked

	activity *activitySweeper // is told who was removed; may be nil

	// A call that has found a subscriber just before their removal may still store something of them. So each is swept a
	// second time, when that call has ended.
	recent, older []subscriber.ID
	aged          time.Time
}

// withRepeats returns those who have just been removed, and those who are due for their second sweep.
func (s *sweeper) withRepeats(removed []subscriber.ID) []subscriber.ID {
	s.recent = append(s.recent, removed...)
	if time.Since(s.aged) < callTimeout {
		return removed
	}
	removed = append(removed, s.older...)
	s.recent, s.older, s.aged = nil, s.recent, time.Now()
	return removed
}

func (s *sweeper) sweep(ctx context.Context) error {
	removed, all := s.subscribers.TakeRemoved()
	removed = s.withRepeats(removed)
	if s.activity != nil {
		s.activity.noteRemoved(removed, all)
	}
	err := s.removeGone(ctx, removed)
	if err == nil && (!all || time.Now().After(s.due)) {
		err = s.sweepAll(ctx)
		s.due = time.Now().Add(sweepEvery)
	}
	if err != nil {
		s.due = time.Now().Add(firstSweep)
	}
	return err
}

func (s *sweeper) sweepAll(ctx context.Context) error {
	for rows, err := range records.Pages(ctx, s.store.table, true) {
		if err != nil {
			return err
		}
		if err := s.removeGone(ctx, ownersOf(slices.DeleteFunc(rows, isLastRow))); err != nil {
			return err
		}
	}
	return nil
}

func (s *sweeper) removeGone(ctx context.Context, owners []subscriber.ID) error {
	slices.Sort(owners)
	gone, err := s.subscribers.Gone(ctx, slices.Compact(owners))
	if err != nil {
		return err
	}
	return s.store.remove(ctx, gone)
}
