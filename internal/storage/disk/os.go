package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// OS returns the file system of the operating system. The owner's group may
// read what is made.
func OS() FS { return system{file: 0o640, dir: 0o750, syncer: newSyncer()} }

// Private is OS, but nobody else than the owner may read what is made.
func Private() FS { return system{file: 0o600, dir: 0o700, syncer: newSyncer()} }

type system struct {
	file, dir fs.FileMode
	syncer
}

func (s system) Open(name string) (File, error) { return s.open(name, os.O_RDONLY) }

func (s system) Create(name string) (File, error) {
	return s.open(name, os.O_RDWR|os.O_APPEND|os.O_CREATE|os.O_EXCL)
}

func (s system) Append(name string) (File, error) { return s.open(name, os.O_RDWR|os.O_APPEND) }

func (system) Rename(from, to string) error {
	// rename(2) lets a directory replace an empty one.
	if st, err := os.Lstat(to); err == nil && st.IsDir() {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: fs.ErrExist}
	}
	return os.Rename(from, to)
}

func (system) Remove(name string) error {
	st, err := os.Lstat(name)
	if err != nil {
		return err
	}
	if st.IsDir() {
		return &fs.PathError{Op: "remove", Path: name, Err: errors.New("is a directory")}
	}
	return os.Remove(name)
}

func (system) RemoveDir(name string) error {
	st, err := os.Lstat(name)
	if err != nil {
		return err
	}
	if !st.IsDir() {
		return &fs.PathError{Op: "rmdir", Path: name, Err: errors.New("not a directory")}
	}
	return os.Remove(name)
}

func (system) Link(from, to string) error { return os.Link(from, to) }

func (s system) MkdirAll(dir string) error {
	dir = filepath.Clean(dir)
	err := os.Mkdir(dir, s.dir)
	if errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != dir {
		if err := s.MkdirAll(filepath.Dir(dir)); err != nil {
			return err
		}
		err = os.Mkdir(dir, s.dir)
	}
	switch {
	case err == nil:
		return s.SyncDir(filepath.Dir(dir))
	case errors.Is(err, fs.ErrExist):
		if st, err := os.Stat(dir); err == nil && st.IsDir() {
			return nil
		}
	}
	return err
}

func (system) ReadDir(dir string) ([]Info, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	out := make([]Info, 0, len(entries))
	for _, e := range entries {
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue // removed since
		}
		if err != nil {
			return nil, err
		}
		out = append(out, Info{Name: e.Name(), Size: info.Size(), Dir: e.IsDir(), Modified: info.ModTime()})
	}
	return out, nil
}

// A file is an os.File; its Sync is that of a syncer.
type file struct {
	*os.File
	by syncer
}

func (s system) open(name string, flag int) (File, error) {
	f, err := os.OpenFile(name, flag, s.file)
	if err != nil {
		return nil, err
	}
	return file{f, s.syncer}, nil
}

func (f file) Sync() error { return f.by.sync(f.File) }

func (f file) Info() (Info, error) {
	st, err := f.Stat()
	if err != nil {
		return Info{}, err
	}
	return Info{Name: st.Name(), Size: st.Size(), Dir: st.IsDir(), Modified: st.ModTime()}, nil
}

func (f file) Size() (int64, error) {
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}

func (s system) SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(s.sync(d), d.Close())
}

func (system) Free(dir string) (int64, error) {
	var st unix.Statfs_t
	if err := again(func() error { return unix.Statfs(dir, &st) }); err != nil {
		return 0, &os.PathError{Op: "statfs", Path: dir, Err: err}
	}
	return freeBytes(st), nil
}

// mostFree is far more than any disk has, and leaves callers room to add to it.
const mostFree = 1 << 60

// freeBytes bounds what a file system without a limit reports. A mounted bucket may claim 16 EiB, which as an int64 would
// be negative, and count as a full disk.
func freeBytes(st unix.Statfs_t) int64 {
	return int64(min(float64(st.Bavail)*float64(st.Bsize), mostFree))
}

func (s system) Lock(name string) (func() error, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, s.file)
	if err != nil {
		return nil, err
	}
	err = again(func() error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) })
	switch {
	case err == nil:
		return f.Close, nil // the lock goes with the descriptor
	case errors.Is(err, unix.EWOULDBLOCK):
		err = ErrLocked
	}
	_ = f.Close()
	return nil, fmt.Errorf("lock %s: %w", name, err)
}

// again repeats a call that a signal interrupted.
func again(f func() error) error {
	for {
		if err := f(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
