package shelf

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"weir/internal/base/backoff"
)

// writing is the item that is being written.
type writing struct {
	Item
	hash     uint64
	canceled bool // it must not be found; guarded by Shelf.mu
}

// A writer is the state of the goroutine that writes.
type writer struct {
	active  *file     // nil: the next record begins a new file
	off     int64     // where the next record begins
	records []record  // of the active file
	last    uint32    // number of the newest file
	until   time.Time // writing is paused until then
	pause   time.Duration
	buf     []byte

	lacksFormat bool // the disk was too full for formatFile
}

// write runs on the writing goroutine. When the shelf closes it writes what is queued and finishes
// the file.
func (s *Shelf) write() {
	defer close(s.stopped)
	for {
		s.mu.Lock()
		removals := s.removals
		if s.w.paused() {
			removals = nil // they wait until writing resumes
		} else {
			s.removals = nil
		}
		var it *Item
		if len(removals) == 0 && len(s.queue) > 0 {
			first := s.queue[0]
			it = &first
			s.queue[0] = Item{}
			s.queue = s.queue[1:]
			s.queued -= it.Len
			s.writing = &writing{Item: first, hash: Hash(it.Key)}
		}
		s.mu.Unlock()
		switch {
		case len(removals) > 0:
			s.writeRemovals(removals)
		case it != nil:
			s.writeItem(it)
			s.mu.Lock()
			s.writing = nil
			s.mu.Unlock()
			select {
			case s.shorter <- struct{}{}:
			default:
			}
			it.Thing.Close()
		default:
			select {
			case <-s.wake:
			case <-s.w.resumed():
			case <-s.stop:
				s.mu.Lock()
				idle := len(s.queue) == 0 && (len(s.removals) == 0 || s.w.paused())
				s.mu.Unlock()
				if idle {
					s.flushRemovals()
					if err := s.finishFile(); err != nil {
						s.log.Warn("cannot finish the last file of the cache's disk, the next start has to scan it", "dir", s.opts.Dir, "error", err)
					}
					return
				}
			}
		}
	}
}

// flushRemovals writes the removals that wait for the disk to recover: a restart would bring back
// what they removed.
func (s *Shelf) flushRemovals() {
	s.mu.Lock()
	removals := s.removals
	s.removals = nil
	s.mu.Unlock()
	if len(removals) > 0 {
		s.writeRemovals(removals)
	}
}

func (w *writer) paused() bool { return time.Now().Before(w.until) }

// resumed returns a channel that fires when the pause is over; nil: writing is not paused.
func (w *writer) resumed() <-chan time.Time {
	if d := time.Until(w.until); d > 0 {
		return time.After(d)
	}
	return nil
}

// pauseWrites pauses writing after an error, longer each time (exponential backoff). The next
// record begins a new file, since the end of this one may be damaged.
func (s *Shelf) pauseWrites(doing string, err error) {
	w := &s.w
	w.pause = backoff.Next(w.pause, minPause, maxPause)
	w.until = time.Now().Add(w.pause)
	kind := faultWrite
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, errNoSpace) {
		kind = faultFull
	}
	s.metrics.faults[kind].Inc()
	s.log.Warn("cannot write to the cache's disk, pausing writes", "dir", s.opts.Dir, "retry_in", w.pause, "error", fmt.Errorf("%s: %w", doing, err))
	s.abandonFile()
}

const (
	minPause = time.Second
	maxPause = time.Minute
)

// abandonFile ends the active file without a footer. Its objects can still be read.
func (s *Shelf) abandonFile() {
	w := &s.w
	if w.active == nil {
		return
	}
	if size, err := w.active.Size(); err == nil {
		s.mu.Lock()
		w.active.size = max(w.active.size, size)
		s.mu.Unlock()
	}
	w.active, w.records = nil, nil
}

// writeItem writes an item.
func (s *Shelf) writeItem(it *Item) {
	if s.w.paused() {
		s.metrics.put[putFault].Inc()
		return
	}
	meta := it.Thing.Meta()
	r := record{kind: kindObject, hash: Hash(it.Key), sub: it.Sub, stamp: it.Stamp,
		key: uint32(len(it.Key)), meta: uint32(len(meta)), body: uint32(it.Len)}
	switch what := s.toWrite(&r, it.At); {
	case what == putKept:
		s.metrics.put[putKept].Inc()
		return
	case what == putHead:
		r.kind, r.bodyAt = kindHead, it.At
	}
	if len(meta) > maxMeta || fileHeader+r.size() > s.opts.FileSize {
		s.metrics.put[putLarge].Inc()
		return
	}
	if !s.growIndex() {
		s.shrinkIndex()
		if !s.growIndex() {
			s.metrics.put[putMemory].Inc()
			return
		}
	}
	if err := s.ensureFile(r.size()); err != nil {
		s.metrics.put[putFault].Inc()
		s.pauseWrites("create file", err)
		return
	}
	start := time.Now()
	if err := s.writeRecord(&r, it, meta); err != nil {
		s.metrics.put[putFault].Inc()
		s.pauseWrites("write", err)
		return
	}
	s.metrics.writing.Observe(time.Since(start).Seconds())
	s.w.pause = 0
	s.mu.Lock()
	if s.writing.canceled {
		s.index.markForgotten(r.hash, r.at.File)
	} else {
		s.install(&r)
	}
	s.mu.Unlock()
	what := putNew
	if r.kind == kindHead {
		what = putHead
	}
	s.metrics.put[what].Inc()
}

// toWrite returns what has to be written of an object: nothing if this version is in a file that
// stays for long; only the head if the body is; otherwise everything. So objects that are requested
// again and again move to the newest file before the oldest one is removed.
func (s *Shelf) toWrite(r *record, at Location) put {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.index.find(r.hash, r.sub)
	if e == nil || s.nearEviction(e.body.File) || e.bodyLen != r.body {
		return putNew
	}
	switch {
	case e.stamp == r.stamp:
		return putKept
	case at == e.body:
		return putHead
	}
	return putNew
}

// nearEviction reports whether a file is in the oldest quarter of a full shelf. The caller holds
// s.mu.
func (s *Shelf) nearEviction(number uint32) bool {
	if s.total() < s.opts.Max-s.opts.Max/8-2*s.opts.FileSize {
		return false
	}
	quarter := s.files[:(len(s.files)+3)/4]
	return len(quarter) > 0 && number <= quarter[len(quarter)-1].number
}

// writeRemovals records removals, and waits until they are durable.
func (s *Shelf) writeRemovals(removals []removal) {
	err := func() error {
		for _, d := range removals {
			if err := s.ensureFile(recordSize); err != nil {
				return err
			}
			r := record{kind: kindRemoval, hash: d.hash, at: Location{s.w.active.number, uint32(s.w.off)}, sums: sum(nil)}
			if err := s.w.put(appendRecord(nil, &r)); err != nil {
				return err
			}
			s.w.records = append(s.w.records, r)
		}
		return s.w.active.Sync()
	}()
	if err == nil {
		return
	}
	s.pauseWrites("write removal", err)
	s.mu.Lock()
	s.removals = append(removals, s.removals...)
	s.mu.Unlock()
}

// ensureFile makes sure that the active file has room for n more bytes and its footer.
func (s *Shelf) ensureFile(n int64) error {
	w := &s.w
	if w.active != nil && w.off+n <= s.opts.FileSize {
		return nil
	}
	if err := s.finishFile(); err != nil {
		return err
	}
	if w.lacksFormat {
		if err := s.writeFormat(); err != nil {
			return err
		}
	}
	if err := s.makeRoom(); err != nil {
		return err
	}
	f, err := s.opts.FS.Create(s.path(w.last + 1))
	w.last++ // even after an error: the name may exist
	if err != nil {
		return err
	}
	own := &file{number: w.last, File: f, size: fileHeader}
	own.refs.Start(1)
	s.mu.Lock()
	s.files = append(s.files, own)
	s.mu.Unlock()
	w.active, w.off, w.records = own, 0, nil
	return w.put(appendFileHeader(nil, own.number))
}

// finishFile ends the active file with its footer.
func (s *Shelf) finishFile() error {
	w := &s.w
	if w.active == nil {
		return nil
	}
	err := w.put(appendFooter(nil, w.records, w.active.number, w.off))
	if err == nil {
		err = w.active.Sync()
	}
	if err != nil {
		s.abandonFile()
		return fmt.Errorf("finish file: %w", err)
	}
	s.abandonFile()
	return nil
}

// writeRecord writes a record. The body is read twice: its checksums are written before it.
func (s *Shelf) writeRecord(r *record, it *Item, meta []byte) error {
	w := &s.w
	r.at = Location{w.active.number, uint32(w.off)}
	tail := make([]byte, 0, int(r.head())-recordSize)
	tail = append(append(tail, it.Key...), meta...)
	var err error
	for off := int64(0); off < it.Len && err == nil; off += blockSize {
		var p []byte
		p, err = w.gather(it, off, min(blockSize, it.Len-off))
		tail = binary.LittleEndian.AppendUint32(tail, sum(p))
	}
	if err != nil {
		return err
	}
	r.sums = sum(tail)
	if err := w.put(append(appendRecord(nil, r), tail...)); err != nil {
		return err
	}
	for off := int64(0); r.kind == kindObject && off < it.Len; {
		p := it.Thing.View(off)
		p = p[:min(int64(len(p)), it.Len-off, maxWrite)]
		if len(p) == 0 {
			return errShortBody
		}
		if err := w.put(p); err != nil {
			return err
		}
		off += int64(len(p))
	}
	w.records = append(w.records, *r)
	s.mu.Lock()
	w.active.size = w.off
	s.mu.Unlock()
	return nil
}

// maxWrite bounds one write, so that a stalled disk is noticed in between.
const maxWrite = 1 << 20

var errShortBody = errors.New("the object is shorter than announced")

// gather returns n bytes of the body in one piece.
func (w *writer) gather(it *Item, off, n int64) ([]byte, error) {
	if p := it.Thing.View(off); int64(len(p)) >= n {
		return p[:n], nil
	}
	w.buf = w.buf[:0]
	for int64(len(w.buf)) < n {
		p := it.Thing.View(off + int64(len(w.buf)))
		if len(p) == 0 {
			return nil, errShortBody
		}
		w.buf = append(w.buf, p[:min(int64(len(p)), n-int64(len(w.buf)))]...)
	}
	return w.buf, nil
}

func (w *writer) put(p []byte) error {
	if _, err := w.active.Write(p); err != nil {
		return err
	}
	w.off += int64(len(p))
	return nil
}

var errNoSpace = errors.New("no free space")

// makeRoom removes the oldest files until a new one fits, both into Max and into the file system.
func (s *Shelf) makeRoom() error {
	for {
		s.mu.Lock()
		over := s.total()+s.opts.FileSize > s.opts.Max
		some := len(s.files) > 0
		s.mu.Unlock()
		if !over {
			free, err := s.opts.FS.Free(s.opts.Dir)
			if err != nil {
				return err
			}
			if free >= s.opts.KeepFree+s.opts.FileSize {
				return nil
			}
			if !some {
				return fmt.Errorf("%w: %d bytes are free, KeepFree is %d", errNoSpace, free, s.opts.KeepFree)
			}
		}
		if err := s.dropOldest(); err != nil {
			return err
		}
	}
}

// shrinkIndex removes the oldest file to free memory of the index.
func (s *Shelf) shrinkIndex() {
	s.mu.Lock()
	one := len(s.files) > 0 && s.files[0] != s.w.active
	s.mu.Unlock()
	if !one {
		return
	}
	if err := s.dropOldest(); err != nil {
		s.pauseWrites("remove the oldest file", err)
	}
}

// dropOldest removes the oldest file. Running reads of it are completed.
func (s *Shelf) dropOldest() error {
	s.mu.Lock()
	f := s.files[0]
	lost := s.index.n
	s.index.removeFile(f)
	lost -= s.index.n
	s.mu.Unlock()
	// On error the file stays the oldest, empty, and is removed later.
	if err := s.opts.FS.Remove(s.path(f.number)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s.metrics.evicted.Add(float64(lost))
	s.mu.Lock()
	s.files = s.files[1:]
	s.mu.Unlock()
	return f.release()
}
