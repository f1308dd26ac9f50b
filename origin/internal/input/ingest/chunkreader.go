package ingest

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"io"
	"sync"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/input/pushed"
)

// A chunkReader reads the body of an arrival and splits it into chunks. Only the goroutine of the request
// uses it.
type chunkReader struct {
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

var readBuffers = sync.Pool{New: func() any { return new([readBufferSize]byte) }}

// run reads the body to its end; head is what was read of it before. It returns nil if the body is
// complete and was not refused.
func (x *chunkReader) run(head []byte) error {
	x.parse(head)
	x.charge(int64(cap(x.buffered) + x.scan.Held()))
	buf := readBuffers.Get().(*[readBufferSize]byte)
	defer readBuffers.Put(buf)
	for {
		received, err := x.t.next(buf[:])
		x.parse(received)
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
		x.a.c.Pub.Env.UnstoredBytes.Add(n - x.charged)
		x.charged = n
	}
}

// parse splits received bytes, which may end anywhere, into chunks and stores them.
func (x *chunkReader) parse(received []byte) {
	for b := received; len(b) > 0; {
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
			x.t.addTo(&x.sum, b[:n])
			if !x.skip {
				x.store(b[:n], now)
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
			x.moofComplete(received[:len(received)-len(b)], now)
		case event == cmaf.End:
			x.inMdat = false
			x.chunkComplete(now)
		}
	}
}

// store adds received bytes to the piece, without a copy if they are shared.
func (x *chunkReader) store(received []byte, now time.Time) {
	if x.t.shared != nil {
		x.p.adopt(received, now)
	} else {
		x.p.write(received, now)
	}
}

// moofComplete learns from the channel where a chunk is stored. It is called when the chunk's moof is complete,
// before any byte of the chunk is stored. parsed is the last read up to the moof's end.
func (x *chunkReader) moofComplete(parsed []byte, now time.Time) {
	frag := x.scan.Fragment()
	own, before := x.initBefore(&frag)
	x.sum.Reset()
	x.sum.Write(x.buffered[before:])
	dst := x.a.chunkBegins(&frag, own, x.sum.Sum64(), now)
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
	x.inMdat = true
	x.skip, x.unusable = dst.skip, dst.unusable
	switch {
	case x.skip:
	case len(parsed) >= len(x.buffered):
		x.store(parsed[len(parsed)-len(x.buffered):], now)
	default:
		x.p.write(x.buffered, now)
	}
	x.buffered = x.buffered[:0]
	if cap(x.buffered) > maxIdleBuffer {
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
			x.a.c.Pub.Env.Metrics.Repeated.WithLabelValues(x.a.c.Pub.Name).Inc()
		}
		return
	}
	if p := x.a.chunkComplete(pushed.Chunk{Fragment: frag, End: frag.End(), At: now, Sum: x.sum.Sum64()}, x.scan.Init(), now); p != nil {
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
	if x.a.belongsToStream() {
		x.stopErr = fmt.Errorf("what comes is no fragmented MP4: %w", cmp.Or(err, errTooLarge))
		return
	}
	x.a.chunksUnreadable(err, now)
	x.p.write(x.buffered, now)
	x.buffered = nil
}
