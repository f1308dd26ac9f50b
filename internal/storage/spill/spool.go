// Package spill keeps a large text on disk, such as an EPG.
//
// It promises that no file outlasts the process unless it has a name, and that the memory of a text is bounded if the disk refuses it.
package spill

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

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

// A Spool is a text that is written once, and then read by many. All but its end is in a file, which
// the garbage collector closes. What the disk refuses stays in memory.
type Spool struct {
	Disk Disk
	Name string // of the file in Disk.Dir, which its owner removes; "": it has none

	file   *os.File
	inFile int64 // its size
	synced bool
	failed atomic.Bool // a read of it has
	chunks [][]byte    // nil: that one is in the file
	held   int         // how many full ones are not
	size   int64
}

// Open returns the spool in a file of Dir, which [Spool.Sync] has completed.
func (d Disk) Open(name string) (*Spool, error) {
	f, err := os.Open(filepath.Join(d.Dir, name))
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	size := info.Size()
	return &Spool{Disk: d, Name: name, file: f, inFile: size, synced: true, size: size, chunks: make([][]byte, size/chunkSize+1)}, nil
}

// Sync makes the whole text durable in a spool that has a name. Nothing may be written after it.
func (s *Spool) Sync() error {
	if s.synced {
		return nil
	}
	if err := s.create(); err != nil {
		return err
	}
	for i, chunk := range s.chunks {
		if len(chunk) == 0 {
			continue
		}
		if err := s.store(i); err != nil {
			return err
		}
	}
	err := s.file.Sync()
	s.synced = err == nil
	return err
}

// HasFailed reports whether the disk has failed to return a part of the text.
func (s *Spool) HasFailed() bool { return s.failed.Load() }

// IsSound reports whether the disk has taken all that it should, and seems to have it still.
func (s *Spool) IsSound() bool {
	if s.held > 0 || s.failed.Load() {
		return false
	}
	if s.Name == "" || s.file == nil {
		return true
	}
	info, err := os.Stat(filepath.Join(s.Disk.Dir, s.Name))
	return err == nil && info.Size() == s.inFile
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

// store writes a chunk to the file.
func (s *Spool) store(i int) error {
	if err := s.Disk.Room(chunkSize); err != nil {
		return err
	}
	if err := s.create(); err != nil {
		return err
	}
	n, err := s.file.WriteAt(s.chunks[i], int64(i)*chunkSize)
	s.inFile = max(s.inFile, int64(i)*chunkSize+int64(n))
	return err
}

// create makes the file if there is none.
func (s *Spool) create() error {
	if s.file != nil {
		return nil
	}
	if err := s.Disk.Room(0); err != nil {
		return err
	}
	if s.Name != "" {
		f, err := os.OpenFile(filepath.Join(s.Disk.Dir, s.Name), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
		s.file = f
		return err
	}
	f, err := os.CreateTemp(s.Disk.Dir, "weir-epg-")
	if err != nil {
		return err
	}
	if err := os.Remove(f.Name()); err != nil {
		return errors.Join(err, f.Close())
	}
	s.file = f
	return nil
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
			if err != nil && off+int64(read) < s.size {
				s.failed.Store(true)
			}
		}
		n, off = n+read, off+int64(read)
	}
	return n, err
}
