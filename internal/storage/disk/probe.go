package disk

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// A Condition is how well a disk works.
type Condition uint8

// The conditions, from good to bad.
const (
	Sound    Condition = iota
	Full               // it reads, and removes files
	ReadOnly           // it reads
	Broken             // it returns errors
	Hanging            // it returns nothing
)

func (c Condition) String() string {
	return [...]string{"sound", "full", "read-only", "broken", "hanging"}[c]
}

// ConditionOf returns what an error says of the disk. Most say nothing, such as a lack of permission or of descriptors.
func ConditionOf(err error) Condition {
	broken := []syscall.Errno{unix.EIO, unix.EUCLEAN, unix.EBADMSG, unix.ENXIO, unix.ENODEV, unix.ENOMEDIUM, unix.EREMOTEIO,
		unix.ESTALE, unix.ENOTCONN, unix.ECONNABORTED, unix.ETIMEDOUT, unix.EHOSTDOWN, unix.EHOSTUNREACH} // of NFS, CIFS and FUSE
	switch {
	case errors.Is(err, ErrHangs):
		return Hanging
	case slices.ContainsFunc(broken, func(e syscall.Errno) bool { return errors.Is(err, e) }):
		return Broken
	case errors.Is(err, unix.EROFS):
		return ReadOnly
	case IsFull(err):
		return Full
	}
	return Sound
}

// Probe writes a block in a directory, passes its file to sync, reads it back, and leaves no file. It blocks while the
// disk hangs. A directory that is missing is probed in the nearest one above it. That one may well be read-only by
// design, which is no error here.
func Probe(fsys FS, dir string, sync func(File) error) error {
	err := probe(fsys, dir, sync)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		if err = Probe(fsys, parent, sync); ConditionOf(err) == ReadOnly {
			return nil
		}
	}
	return err
}

func probe(fsys FS, dir string, sync func(File) error) error {
	f, err := createNameless(fsys, dir)
	if err != nil {
		return err
	}
	block := make([]byte, 4096)
	_, _ = rand.Read(block) // it never fails; a file system that compresses would take no room for zeros
	_, err = f.Write(block)
	if err == nil {
		err = sync(f)
	}
	if err == nil {
		_, err = f.ReadAt(block, 0)
	}
	return errors.Join(err, f.Close())
}

// createNameless makes a file that no listing shows, and that no crash leaves behind. Where the file system lacks
// O_TMPFILE, the file has a name for a moment.
func createNameless(fsys FS, dir string) (File, error) {
	if s, ok := fsys.(system); ok {
		f, err := s.open(dir, os.O_RDWR|unix.O_TMPFILE)
		if !errors.Is(err, unix.EOPNOTSUPP) {
			return f, err
		}
	}
	name := filepath.Join(dir, ".probe-"+rand.Text())
	f, err := fsys.Create(name)
	if err != nil {
		return nil, err
	}
	if err := fsys.Remove(name); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
