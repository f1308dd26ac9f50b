package records

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
)

const (
	cursorEvery = 5 * time.Second // at most, while records change
	leaveWithin = time.Second
)

// Run reports conflicts and damage, erases what was deleted, and keeps the DB's cursor in the bucket up to date. It returns when ctx is done.
func (db *DB) Run(ctx context.Context) error {
	var faults faultlog.Log
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { db.keepSound(ctx) })
	tasks.Go(func() { db.keepErased(ctx) })
	tasks.Go(func() {
		NewFeed(db, ConflictKind, func([]Record) {}).Run(ctx, func(err error) {
			if err == nil {
				err = db.readConflicts(ctx, &faults)
			}
			if err != nil {
				faults.Any("conflicts").Warn(db.opts.Log, "cannot read the conflicts", "error", err)
			}
		})
	})
	for db.opts.File != "" && ctx.Err() == nil {
		changed := db.Changed("")
		db.reserve()
		err := db.renewCursor(ctx)
		if err != nil && ctx.Err() == nil {
			faults.Any("mark").Warn(db.opts.Log, "cannot tell the bucket how far this store is, retrying", "error", err)
		}
		backoff.Sleep(ctx, cursorEvery)
		db.sealIfLate()
		if err == nil {
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	}
	<-ctx.Done()
	db.sealIfLate()
	leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveWithin)
	defer cancel()
	_ = db.renewCursor(leaving) // an older cursor only misses that a very recent copy was restored
	return nil
}

func (db *DB) renewCursor(ctx context.Context) error {
	if _, _, s := db.state(); !s.admitted {
		return nil
	}
	db.admitting.Lock()
	defer db.admitting.Unlock()
	if db.refusal() != nil {
		return nil
	}
	return db.writeCursor(ctx)
}

func (db *DB) readConflicts(ctx context.Context, faults *faultlog.Log) error {
	all, err := Conflicts(ctx, db)
	if err != nil {
		return err
	}
	db.mu.Lock()
	known := make(map[string]bool, len(db.conflicts))
	for _, c := range db.conflicts {
		known[c.ID] = true
	}
	db.conflicts = all
	db.mu.Unlock()
	for _, c := range all {
		if name := Label(c.Lost.Kind, c.Lost.Key); !known[c.ID] {
			faults.Of("conflict", name).Warn(db.opts.Log, "two changes conflict: one is in force, and weir store conflicts lists the other", "record", name)
		}
	}
	return nil
}

// Warnings returns what operators have to settle. The pair reports why the peer's changes are not taken.
func (db *DB) Warnings() (all problem.List) {
	if err := db.refusal(); err != nil {
		all = append(all, problem.New(problem.StoreNotAdopted, "", err.Error()))
	}
	if db.full != nil {
		all = append(all, problem.New(problem.RecordsFull, "", db.full.Error()))
	}
	if db.lateDamage.Load() != nil { // anybody may read a warning, and the error may name a customer
		all = append(all, problem.New(problem.RecordsDamaged, db.opts.File,
			"the disk has damaged the records: restart the origin, which then sets "+db.opts.File+" aside and starts from its newest snapshot"))
	}
	for _, name := range db.damaged {
		if _, err := os.Stat(name); err == nil {
			all = append(all, db.damageWarning(name))
		}
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	if n := len(db.conflicts); n > 0 {
		var kinds []string // anybody may read a warning, and a key may be a customer's name
		for _, c := range db.conflicts {
			if !slices.Contains(kinds, c.Lost.Kind) {
				kinds = append(kinds, c.Lost.Kind)
			}
		}
		all = append(all, problem.Newf(problem.RecordsConflict, "",
			"changes lost a conflict and are kept (%d, of the kind %s): weir store conflicts lists them", n, strings.Join(kinds, " or ")))
	}
	return all
}
