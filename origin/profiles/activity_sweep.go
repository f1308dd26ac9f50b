package profiles

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// An activitySweeper erases the activity of former subscribers, that which is too old, and all while none is kept.
type activitySweeper struct {
	store  *activityStore
	due    time.Time // when all rows are checked
	erased bool      // that was done since activity was last kept

	removed chan []subscriber.ID // from the sweeper of profiles
	missed  atomic.Bool          // removed lacks some
}

// maxRemovals is how many seconds of removals wait while all rows are checked.
const maxRemovals = 600

func newActivitySweeper(store *activityStore, due time.Time) *activitySweeper {
	return &activitySweeper{store: store, due: due, removed: make(chan []subscriber.ID, maxRemovals)}
}

// noteRemoved takes the results of [Subscribers.TakeRemoved]. It does not block.
func (s *activitySweeper) noteRemoved(ids []subscriber.ID, all bool) {
	if len(ids) > 0 {
		select {
		case s.removed <- slices.Clone(ids):
		default:
			all = false
		}
	}
	if !all {
		s.missed.Store(true)
	}
}

func (s *activitySweeper) sweep(ctx context.Context) (err error) {
	for len(s.removed) > 0 && err == nil {
		err = s.removeGone(ctx, <-s.removed)
	}
	missed, off := s.missed.Swap(false), !s.store.keeps()
	erases := off && !s.erased
	s.erased = off
	if off {
		s.store.ranking.Clear()
	}
	if err == nil && (missed || erases || time.Now().After(s.due)) {
		err = s.sweepAll(ctx)
		s.due = time.Now().Add(sweepEvery)
	}
	if err != nil || erases { // another origin of a fleet may have gone on storing for a moment
		s.due = time.Now().Add(firstSweep)
	}
	return err
}

func (s *activitySweeper) sweepAll(ctx context.Context) error {
	for rows, err := range records.Pages(ctx, s.store.table, true) {
		if err != nil {
			return err
		}
		if err := s.removeGone(ctx, ownersOf(rows)); err != nil {
			return err
		}
		if err := s.store.expire(ctx, ownersOf(rows)); err != nil {
			return err
		}
	}
	return s.store.last.sweep(ctx)
}

func (s *activitySweeper) removeGone(ctx context.Context, owners []subscriber.ID) error {
	slices.Sort(owners)
	gone, err := s.store.subscribers.Gone(ctx, slices.Compact(owners))
	if err != nil {
		return err
	}
	for _, owner := range gone {
		s.store.ranking.Note(owner, nil)
	}
	return errors.Join(removeRows(ctx, s.store.table, activityKeys(gone...)), s.store.last.remove(ctx, gone))
}
