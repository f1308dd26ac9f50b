package origin

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/cmaf"
	"weir/internal/spool"
	"weir/origin/internal/paths"
	"weir/origin/internal/pushed"
	"weir/origin/internal/uploads"
)

const (
	maxChunks      = 4096     // that one piece may have
	maxBeforeMoof  = 2 << 20  // bytes between an mdat and the end of the next moof; after more, no chunks are looked for
	maxIdleBuffer  = 64 << 10 // capacity of the buffer for those bytes that an upload keeps while it is empty
	readBufferSize = 32 << 10
)

// An arrival is an upload of fragmented MP4 whose body is still being received. The channel's lock
// guards its fields, but for tail and midChunk: only the goroutine that reads the body uses them.
type arrival struct {
	path         string
	gen          uint64
	stem         string // of storePath, as [paths.Stem] finds it
	number       uint64 // likewise
	begun        time.Time
	feed         *feed  // publishes its chunks as they arrive; nil: none does
	piece        *piece // that takes the next chunks
	playlistOnly bool   // no feed may take it: it is published when it is complete and a playlist lists it
	tail         []byte // once the body has ended: bytes after the last complete chunk
	midChunk     bool   // the body ended within a chunk

	stream    *stream    // that it belongs to; nil: to none so far
	bodyEnded bool       // it joins no stream any more
	storePath string     // path of its pieces in the channel's store
	inline    inlineInit // from its body
	hasLed    bool       // it is or was the leading source of its stream
}

// initSegment returns the init segment that a's chunks are read with; nil: there is none yet.
func (a *arrival) initSegment() *cmaf.Init {
	if a.inline.init != nil {
		return a.inline.init
	}
	if u := a.stream.init(); u != nil {
		return u.Probe.Init
	}
	return nil
}

// join makes a, whose body is still being received, upload number of stream s.
func (a *arrival) join(s *stream, number uint64) {
	a.stream, a.number, a.storePath = s, number, s.storePath(number)
	a.stem, _, _ = paths.Stem(a.storePath)
	a.piece.up.Path = a.storePath
}

// leaveToPlaylists keeps feeds from taking a. The one that has it gives it up, unless some of it is
// published.
func (a *arrival) leaveToPlaylists() {
	a.playlistOnly = true
	if f := a.feed; f != nil && !f.hasPublished(a) {
		f.queue = slices.DeleteFunc(f.queue, func(p *piece) bool { return p.a == a })
		a.feed = nil
	}
}

// discardPiece replaces the current piece by an empty one, which takes its place in the feed's queue.
func (a *arrival) discardPiece(slab *spool.Slab) *piece {
	was, next := a.piece, newPiece(a, slab, 0)
	next.lastReceived.Store(was.lastReceived.Load())
	was.abort(errRepeated)
	was.up.Buffer.Close()
	a.piece = next
	if i := slices.Index(a.feed.queue, was); i >= 0 {
		a.feed.queue[i] = next
	}
	return next
}

// startPiece begins an empty piece at the end of the feed's queue, if there is a feed. The piece before
// it is discarded, unless it was finished.
func (a *arrival) startPiece(slab *spool.Slab) *piece {
	was, next := a.piece, newPiece(a, slab, 0)
	next.lastReceived.Store(was.lastReceived.Load())
	if was.abort(errRepeated) {
		was.up.Buffer.Close()
		if f := a.feed; f != nil {
			f.queue = slices.DeleteFunc(f.queue, func(x *piece) bool { return x == was })
		}
	}
	a.piece = next
	if a.feed != nil {
		a.feed.queue = append(a.feed.queue, next)
	}
	return next
}

// dropChunks replaces the current piece by a copy without its first n chunks.
func (a *arrival) dropChunks(slab *spool.Slab, n int) *piece {
	was := a.piece
	next := newPiece(a, slab, 0)
	next.lastReceived.Store(was.lastReceived.Load())
	next.copyFrom(was, n)
	was.abort(errRepeated)
	was.up.Buffer.Close()
	a.piece = next
	return next
}

// complete turns an arrival that no feed took into a complete upload of all bytes received, except
// those of an incomplete last chunk. Boxes after the last chunk count as part of that chunk.
func (a *arrival) complete(store *uploads.Store) {
	p := a.piece
	if !a.midChunk {
		p.write(a.tail, p.up.Done)
	}
	p.finish(!a.midChunk)
	p.chunks[len(p.chunks)-1].End = p.up.Buffer.Size()
	p.up.Probe = pushed.Probe{Format: pushed.FMP4, Outline: p.outline()}
	p.up.Chunks = p.chunks
	store.ChargeUpload(p.up)
}

// arrivals are the arrivals of a channel, in the order in which they began.
type arrivals []*arrival

// byUpload returns the arrival that received an upload; nil: it was no fragmented MP4, or is stored already.
func (all arrivals) byUpload(u *pushed.Upload) *arrival {
	if !u.Unstored {
		return nil
	}
	return all[slices.IndexFunc(all, func(a *arrival) bool { return a.piece.up == u })]
}

func (all *arrivals) remove(a *arrival) {
	*all = slices.DeleteFunc(*all, func(x *arrival) bool { return x == a })
}

// A piece is a run of chunks of an arrival that make one segment: usually all of them. The channel's
// lock guards its chunks, ended, measured, duration and size.
type piece struct {
	a            *arrival
	up           *pushed.Upload // complete once the piece is finished
	chunks       []pushed.Chunk
	inParts      int  // how many of chunks the feed has put into parts
	ended        bool // no chunk will follow
	measured     int  // how many of chunks duration covers
	duration     time.Duration
	lastReceived atomic.Int64 // unix nanoseconds at which its last byte was received

	mu   sync.Mutex    // guards w
	w    *spool.Writer // nil: the piece is finished, and further bytes are discarded
	size int64         // up to the end of the last complete chunk
}

func newPiece(a *arrival, slab *spool.Slab, hint int64) *piece {
	w, buf := slab.NewStandby(hint) // many renditions have no viewer, or only some by TLS
	p := &piece{a: a, w: w, up: &pushed.Upload{Path: a.storePath, Generation: a.gen, Buffer: buf, Begun: a.begun}}
	p.lastReceived.Store(a.begun.UnixNano())
	return p
}

// write appends received bytes. Nobody can read them before add releases them.
func (p *piece) write(b []byte, now time.Time) {
	p.lastReceived.Store(now.UnixNano())
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.w != nil {
		p.w.Append(b)
	}
}

// add adds a complete chunk and makes its bytes readable. Both happen in one step under the channel's
// lock, so that the piece is finished behind all readable bytes, and no reader gets a part of a chunk.
func (p *piece) add(x pushed.Chunk) {
	p.chunks, p.size = append(p.chunks, x), x.End
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.w != nil {
		p.w.Release(x.End)
	}
}

// finish ends the piece's buffer after the last complete chunk or, if all is set, after all bytes
// written. It returns false if the buffer had ended before.
func (p *piece) finish(all bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.w == nil {
		return false
	}
	if all {
		_ = p.w.Complete() // no length was announced that it could differ from
	} else {
		p.w.CompleteAt(p.size)
	}
	p.w = nil
	return true
}

// close finishes a piece after its last complete chunk. The caller is the only holder of its upload then.
func (p *piece) close(store *uploads.Store) {
	p.ended = true
	if p.finish(false) {
		store.ChargeUpload(p.up)
	}
}

// abort ends the piece's buffer with err. It returns false if the buffer had ended before.
func (p *piece) abort(err error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.w == nil {
		return false
	}
	p.w.Abort(err)
	p.w = nil
	return true
}

// totalDuration returns the sum of the durations of the piece's chunks, which is the duration that is
// published. Where chunks overlap, it is more than the media time from the first to the last.
func (p *piece) totalDuration(init *cmaf.Init) time.Duration {
	for ; p.measured < len(p.chunks); p.measured++ {
		p.duration += p.chunks[p.measured].Fragment.Span(init).Dur
	}
	return p.duration
}

// lastGOPDuration returns how much media the piece has from its last chunk on that a decoder can start
// with.
func (p *piece) lastGOPDuration(init *cmaf.Init) time.Duration {
	last := p.chunks[len(p.chunks)-1].Fragment.Span(init)
	for i := len(p.chunks) - 1; i > 0; i-- {
		if s := p.chunks[i].Fragment.Span(init); s.Independent {
			return last.Start + last.Dur - s.Start
		}
	}
	return last.Start + last.Dur - p.chunks[0].Fragment.Span(init).Start
}

func (p *piece) outline() *cmaf.Outline {
	o := cmaf.NewOutline()
	for i := range p.chunks {
		o.Add(&p.chunks[i].Fragment)
	}
	return o
}

// copyFrom fills an empty piece with the chunks of another, without the first n, which is at least 1.
func (p *piece) copyFrom(was *piece, n int) {
	from := was.chunks[n-1].End
	for off := from; off < was.size; {
		v, _ := was.up.Buffer.View(off)
		v = v[:min(int64(len(v)), was.size-off)]
		if len(v) == 0 {
			break
		}
		p.w.Append(v)
		off += int64(len(v))
	}
	for _, x := range was.chunks[n:] {
		x.Fragment, x.End = x.Fragment.Moved(-from), x.End-from
		p.chunks = append(p.chunks, x)
	}
	p.size = was.size - from
	p.w.Release(p.size)
}

// A destination says where a chunk is stored. The channel decides it when the chunk's moof is complete,
// before any byte of the chunk is stored.
type destination struct {
	piece     *piece // that takes the chunk and those after it; nil: the current one
	offset    int64  // of the chunk in piece
	stripInit bool   // the init segment in front of the chunk is not stored
	skip      bool   // the chunk is discarded
	unusable  bool   // and is no repetition
	err       error  // why the chunk and the rest of the body are refused
}

// An inlineInit is an init segment that came in the same body as the chunks after it.
type inlineInit struct {
	raw  []byte // nil: there is none. As an argument, valid only during the call
	init *cmaf.Init
}

// A chunkReader reads the body of an arrival and splits it into chunks. Only the goroutine of the request
// uses it.
type chunkReader struct {
	c           *channel
	t           *bodyReader
	a           *arrival
	p           *piece
	scan        *cmaf.Follower
	buffered    []byte       // bytes after the last mdat, until the next moof is complete
	charged     int64        // bytes of memory that the origin is charged for, besides those stored
	inMdat      bool         // the next byte belongs to an mdat
	unparseable bool         // the rest of the body cannot be split into chunks
	skip        bool         // the current chunk is discarded
	unusable    bool         // and is no repetition
	stopErr     error        // why the rest of the body is refused
	sum         maphash.Hash // of the current chunk
}

var readBuffers = sync.Pool{New: func() any { return new([readBufferSize]byte) }}

// run reads the body to its end; head is what was read of it before. It returns nil if the body is
// complete and was not refused.
func (x *chunkReader) run(head []byte) error {
	x.parse(head)
	x.charge(int64(cap(x.buffered) + x.scan.Held()))
	buf := readBuffers.Get().(*[readBufferSize]byte)
	defer readBuffers.Put(buf)
	for {
		n, err := x.t.Read(buf[:])
		x.parse(buf[:n])
		x.charge(int64(cap(x.buffered) + x.scan.Held()))
		if err == io.EOF {
			x.a.tail, x.a.midChunk = x.buffered, !x.scan.Boundary()
			return x.stopErr
		}
		if err = cmp.Or(x.stopErr, err); err != nil {
			return err
		}
	}
}

// charge charges the origin for n bytes of buffers instead of those charged before.
func (x *chunkReader) charge(n int64) {
	if n != x.charged {
		x.c.env.unstoredBytes.Add(n - x.charged)
		x.charged = n
	}
}

// parse splits received bytes, which may end anywhere, into chunks and stores them.
func (x *chunkReader) parse(b []byte) {
	for len(b) > 0 {
		now := time.Now()
		if x.stopErr != nil {
			return
		}
		if x.unparseable {
			x.p.write(b, now)
			return
		}
		n, event, err := x.scan.Next(b)
		if x.inMdat && err == nil {
			if x.sum.Write(b[:n]); !x.skip {
				x.p.write(b[:n], now)
			}
		} else {
			x.p.lastReceived.Store(now.UnixNano())
			x.buffered = append(x.buffered, b[:n]...)
		}
		b = b[n:]
		switch {
		case err != nil, len(x.buffered) > maxBeforeMoof:
			x.stopParsing(err, now)
		case event == cmaf.Head:
			x.moofComplete(now)
		case event == cmaf.End:
			x.inMdat = false
			x.chunkComplete(now)
		}
	}
}

// moofComplete asks the channel where a chunk is stored. It is called when the chunk's moof is complete,
// before any byte of the chunk is stored.
func (x *chunkReader) moofComplete(now time.Time) {
	frag := x.scan.Fragment()
	own, before := x.initBefore(&frag)
	x.sum.Reset()
	x.sum.Write(x.buffered[before:])
	dst := x.c.chunkBegins(x.a, &frag, own, x.sum.Sum64(), now)
	if dst.stripInit {
		x.buffered = x.buffered[before:]
	}
	switch {
	case dst.err != nil:
		x.stopErr = dst.err
		return
	case dst.piece != nil || dst.stripInit:
		if dst.piece != nil {
			x.p = dst.piece
		}
		x.scan.Rebase(dst.offset)
		x.t.restart(dst.offset + int64(len(x.buffered)))
	}
	if x.inMdat, x.skip, x.unusable = true, dst.skip, dst.unusable; !x.skip {
		x.p.write(x.buffered, now)
	}
	if x.buffered = x.buffered[:0]; cap(x.buffered) > maxIdleBuffer {
		x.buffered = nil
	}
}

// initBefore returns the init segment in front of a chunk, and how many of the buffered bytes precede the
// chunk. frag is nil at the end of the body, where no chunk follows the init segment.
func (x *chunkReader) initBefore(frag *cmaf.Fragment) (own inlineInit, before int64) {
	from, to := x.scan.InitAt()
	base := x.scan.At() - int64(len(x.buffered))
	if x.scan.Init() == nil || from < base || to <= base {
		return inlineInit{}, 0
	}
	before = base
	if frag != nil {
		before = frag.Begin() - base
	}
	return inlineInit{x.buffered[from-base : to-base], x.scan.Init()}, before
}

// chunkComplete hands a chunk whose mdat is complete to the channel, unless the chunk is discarded.
func (x *chunkReader) chunkComplete(now time.Time) {
	frag := x.scan.Fragment()
	if x.skip {
		x.skip = false
		x.scan.Forget()
		x.t.discard(frag.End() - frag.Begin())
		if !x.unusable {
			x.c.env.metrics.Repeated.WithLabelValues(x.c.name).Inc()
		}
		return
	}
	if p := x.c.chunkComplete(x.a, pushed.Chunk{Fragment: frag, End: frag.End(), At: now, Sum: x.sum.Sum64()}, x.scan.Init(), now); p != nil {
		x.switchTo(p)
	}
}

// switchTo continues with a piece that replaces a discarded one, for whose bytes the channel is charged
// no longer.
func (x *chunkReader) switchTo(p *piece) {
	x.p = p
	x.scan.Rebase(0)
	x.t.restart(int64(len(x.buffered)))
}

// stopParsing handles a body whose rest cannot be split into chunks. Complete chunks stay, and no part
// follows them. The body of a stream is refused; any other may still become a complete upload.
func (x *chunkReader) stopParsing(err error, now time.Time) {
	x.unparseable = true
	if x.c.belongsToStream(x.a) {
		x.stopErr = fmt.Errorf("what comes is no fragmented MP4: %w", cmp.Or(err, errTooLarge))
		return
	}
	x.c.chunksUnreadable(x.a, err, now)
	x.p.write(x.buffered, now)
	x.buffered = nil
}
