package records

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"

	"weir/internal/base/backoff"
)

const (
	// wipeEvery is the shortest time between two wipes of a file. Commits meanwhile overwrite most free pages anyway.
	wipeEvery = 3 * time.Second
	// wipeStep is for how many pages a change has to wait at most.
	wipeStep = 256
	// readersEvery is how often a wipe looks whether the readers of its pages have ended.
	readersEvery = 50 * time.Millisecond
)

// A wiper is what [boltFile.wipe] remembers. Its calls do not overlap.
type wiper struct {
	last    time.Time
	isDone  bool  // a wipe has ended since the file was opened
	through int64 // the commit up to which all is wiped then
}

// An updater runs a transaction of the file's owner, with its locks.
type updater func(write func(*bolt.Tx) error) error

// isWiped reports whether no free page has what a commit has deleted. That is not known of a file that has just been opened,
// so neither a crash nor an earlier release leaves anything behind.
func (b *boltFile) isWiped() bool { return b.wiper.isDone && b.committed.Load() <= b.wiper.through }

func (b *boltFile) isWipeDue() bool { return !b.isWiped() && time.Since(b.wiper.last) >= wipeEvery }

// wipe overwrites the free pages with zeros. It skips those that have stayed unused since the last wipe, so its cost follows
// the changes, and not the size of the file. It waits for the readers of older commits, such as a backup.
func (b *boltFile) wipe(ctx context.Context, update updater) (err error) {
	defer func() {
		b.wiper.last = time.Now()
		if err != nil {
			b.forgetIdle()
			err = fmt.Errorf("overwrite what was deleted: %w", err)
		}
	}()
	var pages []uint64
	var commit int64
	err = rolledBack(update, func(tx *bolt.Tx) (err error) {
		commit = b.committed.Load()
		pages, err = b.takeFreed(tx)
		return err
	})
	if err != nil {
		return err
	}
	for b.hasReaderBefore(commit) {
		if !backoff.Sleep(ctx, readersEvery) {
			return context.Cause(ctx)
		}
	}
	hasWritten := false
	for some := range slices.Chunk(pages, wipeStep) {
		began := time.Now()
		n, err := b.wipeSome(update, some)
		if err != nil {
			return err
		}
		hasWritten = hasWritten || n > 0
		if len(some) == wipeStep && !backoff.Sleep(ctx, time.Since(began)) { // half of the time belongs to others
			return context.Cause(ctx)
		}
	}
	if hasWritten { // this commit renews the seal, and replaces the older meta page, which refers to some of those pages
		err = update(func(tx *bolt.Tx) error {
			if b.committed.Load() == commit {
				commit = int64(tx.ID()) // it deletes nothing, so it needs no wipe
			}
			return nil
		})
	}
	b.wiper.isDone, b.wiper.through = err == nil, commit
	return err
}

// rolledBack calls f while no other transaction writes.
func rolledBack(update updater, f func(*bolt.Tx) error) error {
	err := update(func(tx *bolt.Tx) error { return cmp.Or(f(tx), error(errRolledBack)) })
	if errors.Is(err, errRolledBack) {
		return nil
	}
	return err
}

// takeFreed returns the unused pages that are not idle, and makes them so. Among them are those after the end of the data,
// to which a commit may have written that a crash has cut off.
func (b *boltFile) takeFreed(tx *bolt.Tx) ([]uint64, error) {
	unused, err := b.freePages(tx)
	if err != nil {
		return nil, err
	}
	info, err := b.file.Stat()
	if err != nil {
		return nil, err
	}
	for page := b.pagesOf(tx.Size()); page < b.pagesOf(info.Size()); page++ {
		unused = append(unused, page)
	}
	freed := slices.DeleteFunc(slices.Clone(unused), b.isIdle)
	b.idle = unused
	return freed, nil
}

// isIdle needs b.writing.
func (b *boltFile) isIdle(page uint64) bool {
	_, found := slices.BinarySearch(b.idle, page)
	return found
}

func (b *boltFile) forgetIdle() {
	b.writing.Lock()
	defer b.writing.Unlock()
	b.idle = nil
}

// wipeSome overwrites those of some pages that have content and are still idle, and returns how many had content.
func (b *boltFile) wipeSome(update updater, pages []uint64) (int, error) {
	zeros, content := make([]byte, b.pageSize), make([]byte, b.pageSize)
	var filled []uint64
	for _, page := range pages { // no change waits for these reads
		if _, err := b.file.ReadAt(content, int64(page)*b.pageSize); err != nil {
			return 0, err
		}
		if !bytes.Equal(content, zeros) {
			filled = append(filled, page)
		}
	}
	if len(filled) == 0 {
		return 0, nil
	}
	err := rolledBack(update, func(tx *bolt.Tx) error {
		for _, page := range filled {
			if !b.isIdle(page) {
				continue
			}
			if info, err := tx.Page(int(page)); err != nil || info != nil && info.Type != "free" { // bolt has the last word
				return cmp.Or(err, fmt.Errorf("%w: page %d is listed as free, and is in use", errDamaged, page))
			}
			if _, err := b.file.WriteAt(zeros, int64(page)*b.pageSize); err != nil {
				return err
			}
		}
		return nil
	})
	return len(filled), cmp.Or(err, b.file.Sync()) // else the next commit would wait for all steps
}
