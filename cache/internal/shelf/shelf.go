// Package shelf is the disk tier of a cache: a ring of files, of which the oldest is removed when a
// new one is needed.
//
// An object is returned whole and under its own key, or not at all: heads and all blocks of bodies
// have checksums. Putting an object never waits for the disk, and a disk that is slow, full or
// broken only costs hits. Nothing is synced for durability, since there is always another copy
// upstream.
package shelf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/storage/disk"
)

// Options configures a [Shelf]. The zero value of a field is its default.
type Options struct {
	FS  disk.FS // required
	Dir string  // required; used by this Shelf alone
	// Max is how many bytes the files may have together. Required, at least minMax.
	Max int64
	// KeepFree is how many bytes stay free on the file system.
	KeepFree int64
	// FileSize is the size of a finished file, and of the largest object. Default a 64th of Max, at
	// most 1 GiB.
	FileSize int64
	// QueueBytes bounds the memory of objects that wait to be written. Default 32 MiB.
	QueueBytes int64
	// Patience bounds how long a read may take. Default 2 s.
	Patience time.Duration
	// Room is asked before memory for the index is allocated, and told with a negative number when
	// it is freed. It is called without locks. Nil: there is always room.
	Room func(bytes int64) bool

	Registerer prometheus.Registerer // nil: metrics are kept but not registered
	Log        *slog.Logger          // nil: discard
}

// minMax is the smallest Max.
const minMax = 4 << 20

const (
	minFile = 1 << 20
	maxFile = 1 << 30 // offsets in the index have 32 bits
)

// Errors of New and Get.
var (
	ErrForeign = errors.New("the directory contains other files")
	ErrMiss    = errors.New("not found")
	ErrBusy    = errors.New("too many concurrent reads, or reads are paused after an error")
	ErrSlow    = errors.New("the disk timed out")
	ErrBad     = errors.New("checksum mismatch")
)

// A Shelf stores objects on disk. It is safe for concurrent use.
type Shelf struct {
	opts    Options
	log     *slog.Logger
	faults  faultlog.Log
	metrics *metrics
	unlock  func() error
	wake    chan struct{} // signals that there is something to write
	shorter chan struct{} // signals that the queue has become shorter
	stop    chan struct{} // closed by Close
	stopped chan struct{} // closed when the writer has ended
	reads   chan struct{} // has one element for each running read
	breaker breaker       // of reads

	mu         sync.Mutex // guards the rest; no I/O under it
	index      index
	doorkeeper doorkeeper
	files      []*file // the oldest first; the last is being written if writer.active is set
	queue      []Item
	queued     int64 // bytes in queue
	removals   []removal
	writing    *writing // the item that is being written
	closed     bool

	w writer // used by the writing goroutine only
}

// New opens a directory, creates it if it is missing, and reads what is in it.
func New(o Options) (*Shelf, error) {
	if o.FileSize == 0 {
		o.FileSize = min(max(o.Max/64, minFile), maxFile)
	}
	o.QueueBytes = cmp.Or(o.QueueBytes, 32<<20)
	o.Patience = cmp.Or(o.Patience, 2*time.Second)
	if o.Room == nil {
		o.Room = func(int64) bool { return true }
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	switch {
	case o.FS == nil || o.Dir == "":
		return nil, errors.New("shelf: FS and Dir must be given")
	case o.Max < minMax:
		return nil, fmt.Errorf("shelf: Max is %d, want at least %d", o.Max, int64(minMax))
	case o.FileSize < 4<<10 || o.FileSize > maxFile || o.FileSize > o.Max/4:
		return nil, fmt.Errorf("shelf: FileSize is %d, want 4 KiB to 1 GiB and at most a quarter of Max", o.FileSize)
	}
	s := &Shelf{opts: o, log: o.Log,
		wake: make(chan struct{}, 1), shorter: make(chan struct{}, 1), stop: make(chan struct{}), stopped: make(chan struct{}), reads: make(chan struct{}, maxReads)}
	s.metrics = newMetrics(s, o.Registerer)
	s.index.init()
	if !o.Room(doorkeeperBytes) {
		return nil, errors.New("shelf: no memory for the index")
	}
	if err := s.open(); err != nil {
		s.releaseDir()
		return nil, err
	}
	for s.total() > o.Max { // Max was larger in an earlier run
		if err := s.dropOldest(); err != nil {
			s.releaseDir()
			return nil, err
		}
	}
	go s.write()
	return s, nil
}

// Close writes what is queued, as far as possible before ctx is done, and unlocks the directory.
func (s *Shelf) Close(ctx context.Context) error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	s.mu.Unlock()
	close(s.stop)
	var err error
	select {
	case <-s.stopped:
	case <-ctx.Done():
		err = fmt.Errorf("close %s: the disk timed out: %w", s.opts.Dir, context.Cause(ctx))
	}
	s.dropQueue()
	if err == nil {
		err = s.closeFiles()
	} else { // the writer may still be using them
		go func() {
			<-s.stopped
			_ = s.closeFiles() // Close has returned an error already
		}()
	}
	s.releaseDir()
	return err
}

// releaseDir unlocks the directory and gives back the memory of the index.
func (s *Shelf) releaseDir() {
	if s.unlock != nil {
		if err := s.unlock(); err != nil {
			s.log.Warn("cannot unlock the cache's directory", "dir", s.opts.Dir, "error", err)
		}
	}
	s.mu.Lock()
	n := s.index.bytes()
	s.mu.Unlock()
	s.opts.Room(-n - doorkeeperBytes)
}

// closeFiles closes the files. Those that are still read are closed after that.
func (s *Shelf) closeFiles() error {
	s.mu.Lock()
	files := s.files
	s.files = nil
	s.mu.Unlock()
	var errs []error
	for _, f := range files {
		errs = append(errs, f.release())
	}
	return errors.Join(errs...)
}

// Has reports whether there may be an object under key.
func (s *Shelf) Has(key string) bool {
	h := Hash(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.closed && s.index.first(h) != nil
}

// Usage is what a Shelf uses.
type Usage struct {
	Bytes   int64 `json:"bytes"` // of all files
	Max     int64 `json:"max"`
	Objects int64 `json:"objects"`
	Files   int   `json:"files"`
	Queued  int64 `json:"queued"` // bytes that wait to be written
	Index   int64 `json:"index"`  // bytes of memory
}

// Usage returns the current usage.
func (s *Shelf) Usage() Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Usage{Bytes: s.total(), Max: s.opts.Max, Objects: s.index.n, Files: len(s.files), Queued: s.queued, Index: s.index.bytes() + doorkeeperBytes}
}

// total returns the size of all files. The caller holds s.mu.
func (s *Shelf) total() (n int64) {
	for _, f := range s.files {
		n += f.size
	}
	return n
}
