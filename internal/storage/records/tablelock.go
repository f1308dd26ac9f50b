package records

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/storage/disk"
)

// LockSuffix ends the name of the directory by which another process keeps a [TableFile] from being written.
//
// That directory is a gate, and the one in it is locked during a write. With one lock alone, a busy origin would always
// have it.
const LockSuffix = ".lock"

func locksOf(file string) (gate, write string) {
	return file + LockSuffix, filepath.Join(file+LockSuffix, "write")
}

// FreezeTable keeps the process that has a [TableFile] open from writing until thaw is called, so that it can be copied.
// It is for a process that [CopyTable] does not reach.
func FreezeTable(ctx context.Context, file string) (thaw func() error, err error) {
	gate, write := locksOf(file)
	if _, err := os.Stat(write); errors.Is(err, fs.ErrNotExist) { // no origin has written since a restore
		return func() error { return nil }, nil
	}
	return takeLocks(ctx, gate, write, gate)
}

func lockForWrite(ctx context.Context, file string) (unlock func() error, err error) {
	gate, write := locksOf(file)
	if err := os.MkdirAll(write, 0o750); err != nil {
		return nil, err
	}
	unlock, err = takeLocks(ctx, gate, write, write)
	if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("weir backup is copying it: %w", err)
	}
	return unlock, err
}

// takeLocks takes both locks in turn, and keeps one of them.
func takeLocks(ctx context.Context, gate, write, keep string) (unlock func() error, err error) {
	unlock, err = awaitLock(ctx, gate)
	if err != nil {
		return nil, err
	}
	other, err := awaitLock(ctx, write)
	if err != nil {
		return nil, errors.Join(err, unlock())
	}
	if keep == write {
		unlock, other = other, unlock
	}
	if err := other(); err != nil {
		return nil, errors.Join(err, unlock())
	}
	return unlock, nil
}

func awaitLock(ctx context.Context, dir string) (unlock func() error, err error) {
	for {
		unlock, err = disk.LockDir(dir, true)
		if !errors.Is(err, disk.ErrLocked) || !backoff.Sleep(ctx, 10*time.Millisecond) {
			return unlock, err
		}
	}
}
