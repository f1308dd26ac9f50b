// Package spill keeps a large text on disk, such as an EPG.
//
// It promises that no file outlasts the process, and that the memory of a text is bounded if the disk refuses it.
package spill

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"

	"weir/internal/storage/disk"
)

const (
	chunkSize   = 1 << 20
	maxInMemory = 256 // chunks of a spool that its disk refuses
)

// A Disk is where large texts are kept.
type Disk struct {
	Dir      string // "": the system's directory for temporary files
	KeepFree int64  // bytes that must stay free there
}

// Room returns an error unless the disk can take n more bytes.
func (d Disk) Room(n int) error {
	dir := cmp.Or(d.Dir, os.TempDir())
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	if free, err := disk.OS().Free(dir); err == nil && free-int64(n) < d.KeepFree {
		return errors.New("the disk has no more than store.keep_free left")
	}
	return nil
}

// A Spool is a text that is written once, and then read by many. All but its end is in a file without a name, which
// the garbage collector closes. What the disk refuses stays in memory.
type Spool struct {
	Disk   Disk
	file   *os.File
	chunks [][]byte // nil: that one is in the file
	held   int      // how many full ones are not
	size   int64
}

// Len returns how many bytes were written.
func (s *Spool) Len() int64 { return s.size }

// InMemory returns about how many of them are not in the file.
func (s *Spool) InMemory() int { return (s.held + 1) * chunkSize }

// Write implements [io.Writer].
func (s *Spool) Write(p []byte) (written int, _ error) {
	for written < len(p) {
		i := int(s.size / chunkSize)
		if i == len(s.chunks) {
			s.chunks = append(s.chunks, nil)
		}
		n := min(len(p)-written, chunkSize-len(s.chunks[i]))
		s.chunks[i] = append(s.chunks[i], p[written:written+n]...)
		written, s.size = written+n, s.size+int64(n)
		if len(s.chunks[i]) < chunkSize {
			break
		}
		if err := s.store(i); err == nil {
			s.chunks = append(s.chunks[:i], nil, s.chunks[i][:0]) // the next one gets its memory
		} else {
			s.held++
			if s.held >= maxInMemory {
				return written, fmt.Errorf("it has more than %d MiB, and cannot be written to store.dir: %w", maxInMemory*chunkSize>>20, err)
			}
		}
	}
	return written, nil
}

// store writes a full chunk to the file.
func (s *Spool) store(i int) error {
	if err := s.Disk.Room(chunkSize); err != nil {
		return err
	}
	if s.file == nil {
		f, err := os.CreateTemp(s.Disk.Dir, "weir-epg-")
		if err != nil {
			return err
		}
		if err := os.Remove(f.Name()); err != nil {
			return errors.Join(err, f.Close())
		}
		s.file = f
	}
	_, err := s.file.WriteAt(s.chunks[i], int64(i)*chunkSize)
	return err
}

// ReadAt implements [io.ReaderAt].
func (s *Spool) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) && err == nil {
		if off >= s.size {
			return n, io.EOF
		}
		read, within := 0, int(off%chunkSize)
		if chunk := s.chunks[off/chunkSize]; chunk != nil {
			read = copy(p[n:], chunk[within:])
		} else {
			read, err = s.file.ReadAt(p[n:min(len(p), n+chunkSize-within)], off)
		}
		n, off = n+read, off+int64(read)
	}
	return n, err
}
