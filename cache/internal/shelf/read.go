package shelf

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/redact"
)

// maxReads bounds the concurrent reads, maxCandidates the heads that are read for one request.
const (
	maxReads      = 64
	maxCandidates = 8
	chunkSize     = 4 * blockSize
)

// ReadBytes is how much memory a read takes beside its destination.
const ReadBytes = 3 * chunkSize

// Found is an object that is being read from disk.
type Found struct {
	Meta []byte
	Len  int64
	At   Location

	s      *Shelf
	key    string
	sub    uint32
	stamp  uint32
	chunks chan []byte // closed at the end; err is set before
	back   chan []byte // for reuse
	quit   chan struct{}
	once   sync.Once
	err    error
}

// Get looks for an object under key whose meta the function accepts. It waits for the disk at most
// Options.Patience. The caller closes what was found.
func (s *Shelf) Get(ctx context.Context, key string, want func(meta []byte) bool) (*Found, error) {
	tried, files := s.candidates(Hash(key))
	if len(tried) == 0 {
		return nil, ErrMiss
	}
	letGo := func() {
		for _, f := range files {
			_ = f.release() // it was only read
		}
	}
	if s.breaker.open(time.Now()) {
		letGo()
		s.metrics.get[getBusy].Inc()
		return nil, ErrBusy
	}
	select {
	case s.reads <- struct{}{}:
	default:
		letGo()
		s.metrics.get[getBusy].Inc()
		return nil, ErrBusy
	}
	if !s.opts.Room(ReadBytes) {
		<-s.reads
		letGo()
		s.metrics.get[getBusy].Inc()
		return nil, ErrBusy
	}
	r := &reader{s: s, key: key, want: want, tried: tried, files: files, start: time.Now(), found: make(chan *Found, 1)}
	go func() {
		defer func() { <-s.reads }()
		defer s.opts.Room(-ReadBytes)
		defer letGo()
		r.run()
	}()
	patience := time.NewTimer(s.opts.Patience)
	defer patience.Stop()
	select {
	case f := <-r.found:
		if f == nil {
			return nil, r.err
		}
		return f, nil
	case <-patience.C:
		go r.drain()
		s.readTimedOut()
		return nil, fmt.Errorf("read head: %w", ErrSlow)
	case <-ctx.Done():
		go r.drain()
		return nil, context.Cause(ctx)
	}
}

// candidates returns the entries of a hash, the newest first, and their files, each with a
// reference.
func (s *Shelf) candidates(h uint64) (tried []entry, files map[uint32]*file) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, nil
	}
	for e := s.index.first(h); e != nil && len(tried) < maxCandidates; e = s.index.slot(e.next) {
		tried = append(tried, *e)
		for _, p := range [...]Location{e.head, e.body} {
			if f := s.fileOf(p.File); f != nil && files[p.File] == nil {
				if files == nil {
					files = map[uint32]*file{}
				}
				f.refs.Add(1)
				files[p.File] = f
			}
		}
	}
	return tried, files
}

// A reader is one read, on its own goroutine: if the disk hangs only that goroutine hangs.
type reader struct {
	s     *Shelf
	key   string
	want  func([]byte) bool
	tried []entry
	files map[uint32]*file
	start time.Time
	found chan *Found // nil: nothing was found, and err says why
	err   error
}

// drain waits for a read that nobody waits for any more, and closes it.
func (r *reader) drain() {
	if f := <-r.found; f != nil {
		f.Close()
	}
}

func (r *reader) run() {
	r.err = ErrMiss
	for i := range r.tried {
		e := &r.tried[i]
		h, err := r.head(e)
		if err != nil {
			r.s.readFailed(r.key, e, err)
			r.err = err
			continue
		}
		if h.name != r.key || !r.want(h.meta) {
			continue
		}
		f := &Found{Meta: h.meta, Len: int64(h.body), At: e.body, s: r.s, key: r.key, sub: e.sub, stamp: e.stamp,
			chunks: make(chan []byte), back: make(chan []byte, 2), quit: make(chan struct{})}
		r.s.metrics.get[getHit].Inc()
		r.found <- f
		f.err = r.body(f, e, &h)
		if f.err != nil && !errors.Is(f.err, errReaderClosed) {
			r.s.readFailed(r.key, e, f.err)
		}
		if f.err == nil {
			r.s.breaker.reset()
			r.s.metrics.reading.Observe(time.Since(r.start).Seconds())
		}
		close(f.chunks)
		return
	}
	if errors.Is(r.err, ErrMiss) {
		r.s.metrics.get[getMiss].Inc()
	}
	r.found <- nil
}

// head reads and verifies what stands before the body.
func (r *reader) head(e *entry) (head, error) {
	f := r.files[e.head.File]
	if f == nil || r.files[e.body.File] == nil {
		return head{}, ErrMiss
	}
	p := make([]byte, e.headLen)
	if _, err := f.ReadAt(p, int64(e.head.Off)); err != nil && !errors.Is(err, io.EOF) {
		return head{}, err
	}
	h, ok := parseHead(p, e.head)
	if !ok || h.hash != e.hash || h.location() != e.body || h.body != e.bodyLen {
		return head{}, ErrBad
	}
	return h, nil
}

var errReaderClosed = errors.New("the reader was closed")

// body sends the body in chunks, each verified.
func (r *reader) body(f *Found, e *entry, h *head) error {
	from := r.files[e.body.File]
	for off := int64(0); off < f.Len; off += chunkSize {
		var p []byte
		select {
		case p = <-f.back:
		default:
			p = make([]byte, min(chunkSize, f.Len))
		}
		p = p[:min(int64(cap(p)), f.Len-off)]
		if _, err := from.ReadAt(p, int64(e.body.Off)+off); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		for b := int64(0); b < int64(len(p)); b += blockSize {
			if sum(p[b:min(b+blockSize, int64(len(p)))]) != h.block((off+b)/blockSize) {
				return ErrBad
			}
		}
		select {
		case f.chunks <- p:
		case <-f.quit:
			return errReaderClosed
		}
	}
	return nil
}

// Drain writes the body to w. It returns nil only if that was all of it. It waits for each chunk at
// most Options.Patience.
func (f *Found) Drain(ctx context.Context, w io.Writer) (n int64, err error) {
	patience := time.NewTimer(f.s.opts.Patience)
	defer patience.Stop()
	for {
		select {
		case p, more := <-f.chunks:
			if !more && f.err != nil {
				return n, fmt.Errorf("read from disk tier: %w", f.err)
			}
			if !more {
				return n, nil
			}
			k, err := w.Write(p)
			n += int64(k)
			if err != nil {
				return n, err
			}
			select {
			case f.back <- p:
			default:
			}
			patience.Reset(f.s.opts.Patience)
		case <-patience.C:
			f.s.readTimedOut()
			return n, fmt.Errorf("read from disk tier: %w", ErrSlow)
		case <-ctx.Done():
			return n, context.Cause(ctx)
		}
	}
}

// Current reports whether Get would still find this object: nothing newer was put since, and it was
// not removed.
func (f *Found) Current() bool {
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	e := f.s.index.find(Hash(f.key), f.sub)
	return e != nil && e.body == f.At && e.stamp == f.stamp
}

// Forget removes the object from the index because it is of no use any more.
func (f *Found) Forget() { f.s.Forget(f.key, f.sub) }

// Close ends the read.
func (f *Found) Close() { f.once.Do(func() { close(f.quit) }) }

// readFailed removes an object that cannot be read, or is damaged.
func (s *Shelf) readFailed(key string, e *entry, err error) {
	if errors.Is(err, ErrMiss) {
		return // its file was removed in the meantime
	}
	s.mu.Lock()
	s.index.forget(e.hash, func(o *entry) bool { return o.sub == e.sub && o.head == e.head })
	s.mu.Unlock()
	if errors.Is(err, ErrBad) {
		s.metrics.get[getBad].Inc()
		key = redact.Key(key)
		s.faults.Any("bad").Among(key).Warn(s.log, "object on the cache's disk is damaged, fetching it from upstream", "dir", s.opts.Dir, "key", key, "file", e.body.File)
		return
	}
	s.metrics.get[getError].Inc()
	s.metrics.faults[faultRead].Inc()
	s.log.Warn("cannot read the cache's disk, pausing reads", "dir", s.opts.Dir, "error", err, "retry_in", s.breaker.trip(time.Now()))
}

// readTimedOut counts a read that took too long.
func (s *Shelf) readTimedOut() {
	s.metrics.get[getSlow].Inc()
	s.metrics.faults[faultSlow].Inc()
	s.log.Warn("reading the cache's disk timed out, pausing reads", "dir", s.opts.Dir, "retry_in", s.breaker.trip(time.Now()))
}

// A breaker is a circuit breaker: after an error the disk is not read for a while, longer each time
// (exponential backoff).
type breaker struct {
	mu        sync.Mutex
	openUntil time.Time     // guarded by mu
	pause     time.Duration // guarded by mu
}

func (r *breaker) open(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return now.Before(r.openUntil)
}

func (r *breaker) trip(now time.Time) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Before(r.openUntil) {
		return r.pause // the error of a read that was under way already
	}
	r.pause = backoff.Next(r.pause, minPause, maxPause)
	r.openUntil = now.Add(r.pause)
	return r.pause
}

func (r *breaker) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pause = 0
}
