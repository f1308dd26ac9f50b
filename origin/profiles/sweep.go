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

// A sweeper deletes the profiles of former subscribers, and the activity that is no longer kept.
type sweeper struct {
	store       *store
	subscribers Subscribers
	due         time.Time // when all keys are checked
	erased      bool      // all activity was erased since it was last kept
}

func (s *sweeper) sweep(ctx context.Context) error {
	removed, all := s.subscribers.TakeRemoved()
	err := s.removeGone(ctx, removed)
	off := !s.store.keepsActivity()
	erases := off && !s.erased
	s.erased = off
	if err == nil && (!all || erases || time.Now().After(s.due)) {
		err = s.sweepAll(ctx)
		s.due = time.Now().Add(sweepEvery)
	}
	if err != nil || erases { // another origin of a fleet may have gone on storing for a moment
		s.due = time.Now().Add(firstSweep)
	}
	return err
}

func (s *sweeper) sweepAll(ctx context.Context) error {
	for rows, err := range records.Pages(ctx, s.store.table, true) {
		if err != nil {
			return err
		}
		owners := make([]subscriber.ID, len(rows))
		for i, row := range rows {
			owners[i] = ownerOf(row)
		}
		if err := s.removeGone(ctx, owners); err != nil {
			return err
		}
		if err := s.store.expire(ctx, rows); err != nil {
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
