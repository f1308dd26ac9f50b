package records

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
)

// keepErased takes what was deleted or replaced out of the file, and the keys of tombstones out of memory, until ctx is done.
func (db *DB) keepErased(ctx context.Context) {
	var faults faultlog.Log
	aged, dropped := time.Now(), time.Now()
	for backoff.Sleep(ctx, loop.ToBeat(time.Second)) {
		if err := db.erase(ctx); err != nil && ctx.Err() == nil {
			db.erasureFailures.Inc()
			faults.Any("erase").Warn(db.opts.Log, "what was deleted can still be read in the file of records, retrying", "file", db.opts.File, "error", err)
		}
		if time.Since(aged) >= keyCacheLife {
			aged = time.Now()
			db.keys.age()
		}
		if time.Since(dropped) >= hashIndexLife && db.writing.TryLock() {
			dropped = time.Now()
			clear(db.index)
			db.writing.Unlock()
		}
		if db.opts.File == "" || db.bolt.isWiped() && db.isMigrated.Load() {
			backoff.SleepOrWake(ctx, hashIndexLife, db.bolt.commits)
		}
	}
}

func (db *DB) erase(ctx context.Context) error {
	if db.opts.File == "" || db.isSuspect.Load() { // a damaged file may list pages as free that are not
		return nil
	}
	if err := db.migrateTombstones(ctx); err != nil || !db.bolt.isWipeDue() {
		return err
	}
	update := func(write func(*bolt.Tx) error) error {
		return db.update(func(t *txn) error { return write(t.Tx) })
	}
	return db.bolt.wipe(ctx, update)
}

// EraseAlong keeps the file that a store has left behind at its move into a shared one free of the subscribers who are
// removed there, until ctx is done. It also deletes the file's list of changes, which names them. All else stays, and so do
// the positions, so the file still counts as moved.
func EraseAlong(ctx context.Context, file string, shared Store, log *slog.Logger) error {
	db, err := Open(Options{File: file, Log: log})
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, stop := context.WithCancelCause(ctx)
	var erasing sync.WaitGroup
	defer erasing.Wait()
	defer stop(nil)
	erasing.Go(func() { db.keepErased(ctx) })
	if err := db.update(func(t *txn) error { return t.dropKind(ChangeKind) }); err != nil {
		return err
	}
	note := func(err error) {
		if err != nil {
			stop(err)
		}
	}
	NewFeed(shared, SubscriberKind, func(page []Record) {
		removals := slices.DeleteFunc(slices.Clone(page), func(r Record) bool { return !r.IsTombstone() })
		if len(removals) > 0 && ctx.Err() == nil {
			note(db.update(func(t *txn) error { return t.buryAll(removals) }))
		}
	}).Run(ctx, note)
	return context.Cause(ctx)
}

func (t *txn) dropKind(kind string) error {
	if t.recordsOf(kind) == nil {
		return nil
	}
	t.last.records = nil
	return errors.Join(t.bucket(recordsBucket).DeleteBucket([]byte(kind)), t.bucket(feedsBucket).DeleteBucket([]byte(kind)))
}

// buryAll erases the subscribers of some tombstones, with their offers and conflicts.
func (t *txn) buryAll(tombstones []Record) error {
	var keys []string
	for _, tombstone := range tombstones {
		old, _, err := t.get(SubscriberKind, tombstone.Key)
		if err == nil && old.Value != nil {
			keys = append(keys, old.Key)
			err = errors.Join(t.bury(old, tombstone), t.drop(OfferKind, SubscriberKind+"/"+old.Key))
		}
		if err != nil {
			return err
		}
	}
	conflicts, err := t.conflictsOver(keys)
	for _, c := range conflicts {
		err = errors.Join(err, t.drop(ConflictKind, c.Key))
	}
	return err
}
