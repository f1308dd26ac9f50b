package records

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

const (
	sealKey = "seal" // in metaBucket
	// sealFrom is the size from which a file has a seal. A smaller one is verified in a moment.
	sealFrom = 16 << 20
	// sealWithin is how long a commit may take to reach the file. A slower one leaves no valid seal.
	sealWithin = time.Second
	// verifyAfter is how long a DB that was opened by its seal leaves the disk and the processor to the rest of the start.
	verifyAfter = 2 * time.Minute
)

// A seal says to which file the last commit went, and when. If that is the file's last change, it is no copy and no other
// program has written to it, so it cannot be torn: bolt's commits are atomic, also in a crash. Such a file is verified
// after the start and not during it, since that takes seconds with a million subscribers.
type seal struct {
	Inode uint64    `json:"inode"`
	At    time.Time `json:"at"`
}

// isSealed reports whether the last change of a file is the commit that has written its seal.
func isSealed(tx *bolt.Tx) bool {
	meta := tx.Bucket([]byte(metaBucket))
	var s seal
	var file unix.Stat_t
	if meta == nil || json.Unmarshal(meta.Get([]byte(sealKey)), &s) != nil || unix.Stat(tx.DB().Path(), &file) != nil {
		return false
	}
	isAtCommit := func(t unix.Timespec) bool { return time.Unix(t.Unix()).Sub(s.At).Abs() < sealWithin }
	return file.Ino == s.Inode && isAtCommit(file.Ctim) && isAtCommit(file.Mtim)
}

// renewSeal is the last step of a transaction that writes.
func (db *DB) renewSeal(t *txn) error {
	var file unix.Stat_t
	switch {
	case db.opts.File == "" || t.Size() < sealFrom || t.bucket(metaBucket) == nil:
		return nil
	case db.isSuspect.Load() || unix.Stat(db.opts.File, &file) != nil:
		return t.bucket(metaBucket).Delete([]byte(sealKey))
	}
	return t.putJSON(metaBucket, sealKey, seal{file.Ino, time.Now()})
}

// breakSeal has the next start verify the file, and so replace it if it is damaged.
func (db *DB) breakSeal() {
	if db.opts.File == "" || db.suspected == nil || !db.isSuspect.CompareAndSwap(false, true) {
		return
	}
	close(db.suspected)
	if err := os.Chtimes(db.opts.File, time.Time{}, time.Now().Add(2*sealWithin)); err != nil {
		db.opts.Log.Warn("the next start may not verify the records", "error", err)
	}
}

// keepSound seals a large file that the start has verified, or else verifies it a while later or when a read fails: a
// disk can also damage a file that nobody writes to.
func (db *DB) keepSound(ctx context.Context) {
	if !db.wasSealed {
		db.sealIfLarge()
		return
	}
	select {
	case <-time.After(verifyAfter):
	case <-db.suspected:
	case <-ctx.Done():
		return
	}
	if err := db.verifyInUse(ctx); err != nil && ctx.Err() == nil {
		db.breakSeal()
		db.lateDamage.Store(&err)
		db.opts.Log.Error("the file of records is damaged: restart the origin", "file", db.opts.File, "error", err)
	}
}

// sealIfLate makes up for a slow commit, as beside the writing of a large EPG, so that the next start need not verify the file.
func (db *DB) sealIfLate() {
	if db.wasSlow.Load() {
		db.sealIfLarge()
	}
}

func (db *DB) sealIfLarge() {
	if info, err := os.Stat(db.opts.File); err != nil || info.Size() < sealFrom {
		return
	}
	if err := db.update(func(*txn) error { return nil }); err != nil {
		db.opts.Log.Warn("the next start has to verify all records again", "error", err)
	}
}

// verifyInUse verifies the file while the DB serves. Changes wait only for the check of the pages, which are in memory by then.
func (db *DB) verifyInUse(ctx context.Context) error {
	if err := guarded(db.bolt.View, func(tx *bolt.Tx) error { return errors.Join(readAhead(ctx, tx), verifyValues(ctx, tx)) }); err != nil {
		return fmt.Errorf("verify the values: %w", err)
	}
	db.writing.Lock()
	defer db.writing.Unlock()
	return guarded(db.bolt.View, verifyPages)
}
