package disk

import (
	"cmp"
	"os"

	"golang.org/x/sys/unix"
)

// A gatherer is a File that can append several pieces by one system call.
type gatherer interface{ writeAll(pieces [][]byte) error }

// WriteAll appends pieces to a file. After an error, any part of their start may have been written.
func WriteAll(f File, pieces [][]byte) error {
	if g, ok := f.(gatherer); ok {
		return g.writeAll(pieces)
	}
	for _, p := range pieces {
		if _, err := f.Write(p); err != nil {
			return err
		}
	}
	return nil
}

func (f queuedFile) writeAll(pieces [][]byte) error {
	return f.q.change(func() error { return WriteAll(f.File, pieces) })
}

// maxGathered is how many pieces writev takes (IOV_MAX).
const maxGathered = 1024

func (f file) writeAll(pieces [][]byte) error {
	var written int
	var failure error
	closed := within(f.File, func(fd int) {
		failure = again(func() (err error) {
			written, err = unix.Writev(fd, pieces[:min(len(pieces), maxGathered)])
			return err
		})
	})
	if err := cmp.Or(closed, failure); err != nil {
		return &os.PathError{Op: "write", Path: f.Name(), Err: err}
	}
	// After a short write, the next one tells the reason.
	for _, p := range pieces {
		done := min(written, len(p))
		written -= done
		if done == len(p) {
			continue
		}
		if _, err := f.Write(p[done:]); err != nil {
			return err
		}
	}
	return nil
}
