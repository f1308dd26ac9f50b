package ingest

import (
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/transport/spool"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/uploads"
)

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

// write appends received bytes. They are not readable before add releases them.
func (p *piece) write(b []byte, now time.Time) {
	p.lastReceived.Store(now.UnixNano())
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.w != nil {
		p.w.Append(b)
	}
}

// adopt is write for bytes that may be kept.
func (p *piece) adopt(b []byte, now time.Time) {
	p.lastReceived.Store(now.UnixNano())
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.w != nil {
		p.w.Adopt(b)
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

// abort ends the piece's buffer with err, and releases it. It returns false and does nothing if the buffer had ended before.
func (p *piece) abort(err error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.w == nil {
		return false
	}
	p.w.Abort(err)
	p.up.Buffer.Close()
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

// maxRecent is how many chunks are remembered in order to recognise those that are sent again.
const maxRecent = 256

// recentChunks are the newest chunks of a feed or stream. They are remembered because "the receiver ...
// ignores fragments it already has" (DASH-IF Ingest 1.2, interface 1).
type recentChunks struct {
	ring []chunkID
	next int
	end  time.Duration // media time at which the newest ends
	// The present run of repeated chunks: when it began, and its duration in media time.
	repeatedSince time.Time
	repeatedFor   time.Duration
}

// A chunkID identifies a chunk by its media time and a checksum of its bytes.
type chunkID struct {
	start, dur time.Duration
	sum        uint64
}

// add remembers a chunk, if it has media times.
func (c *recentChunks) add(s cmaf.Span, sum uint64) {
	if !s.Timed {
		return
	}
	c.end = s.Start + s.Dur
	if len(c.ring) < maxRecent {
		c.ring = append(c.ring, chunkID{s.Start, s.Dur, sum})
		return
	}
	c.ring[c.next], c.next = chunkID{s.Start, s.Dur, sum}, (c.next+1)%maxRecent
}

// repeats reports whether a chunk that matches a recent one is a repetition. An encoder that starts over can produce the
// very same media again, but needs time to encode them. So chunks that repeat for more than a target duration, and
// arrive no faster than at twice the speed of playback, count as new, and all are forgotten.
func (c *recentChunks) repeats(lasts, target time.Duration, now time.Time) bool {
	if c.repeatedFor == 0 {
		c.repeatedSince = now
	}
	c.repeatedFor += lasts
	if c.repeatedFor > target && now.Sub(c.repeatedSince) >= c.repeatedFor/2 {
		*c = recentChunks{}
		return false
	}
	return true
}
