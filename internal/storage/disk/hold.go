package disk

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// LockDir locks a directory until unlock is called or the process ends. It writes nothing. Any number of processes
// can have a shared lock, or one an exclusive lock. The error is [ErrLocked] if another lock is in the way.
func LockDir(dir string, exclusive bool) (unlock func() error, err error) {
	f, err := os.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	how := unix.LOCK_SH
	if exclusive {
		how = unix.LOCK_EX
	}
	if err = again(func() error { return unix.Flock(int(f.Fd()), how|unix.LOCK_NB) }); err == nil {
		// Closing is not enough while a child process that is being started has a copy of the descriptor.
		return func() error { return errors.Join(unix.Flock(int(f.Fd()), unix.LOCK_UN), f.Close()) }, nil
	}
	_ = f.Close()
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = ErrLocked
	}
	return nil, &os.PathError{Op: "lock", Path: dir, Err: err}
}

// Held reports whether a directory has a lock of [LockDir], as store.dir has during a backup. It takes that lock for
// a moment itself, so concurrent calls may find each other's.
func Held(dir string) bool {
	unlock, err := LockDir(dir, true)
	if err == nil {
		_ = unlock()
	}
	return errors.Is(err, ErrLocked)
}
