// Package growing serves a segment while its parts are published, as low-latency DASH needs it.
//
// It reads only listings and parts, so it works over any [media.Source]. It promises that a body which ends whole has
// the bytes of the finished segment: if that is abandoned, renamed or a gap, the body is aborted.
package growing

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"
	"time"

	"weir/internal/media"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/output/twins"
	"weir/origin/internal/response"
)

// patience is for how long a segment may not grow. It is more than the longest part, and less than edges wait for a
// byte, so that they do not take a stalled encoder for a stalled origin.
const patience = 6 * time.Second

// Open returns the open segment of a track, or the one that is about to open, if it has that name. It does not wait, since
// edges take a late header for a slow origin. ok is false for any other name.
func Open(ctx context.Context, src media.Source, track, name string) (f media.File, ok bool) {
	l, _, err := src.List(ctx, track, media.Query{})
	if err != nil || l.Live == nil || l.Live.NextPart == "" || time.Since(l.Live.Published) >= patience {
		return f, false // the caller has the source's own refusal
	}
	last, window := newest(l)
	if last.Name() == name { // it was finished just now
		f, err = src.Open(ctx, track, name)
		return f, err == nil
	}
	s, ok := coming(l, last, name)
	if !ok {
		return f, false
	}
	// The newest part tells the type, the urgency and what else caches need.
	parts := l.Live.OpenParts
	for i := len(l.Live.Parts) - 1; len(parts) == 0 && i >= 0; i-- {
		parts = l.Live.Parts[i]
	}
	if len(parts) == 0 {
		return f, false
	}
	if f, err = src.Open(ctx, track, parts[len(parts)-1].Name); err != nil {
		return f, false
	}
	f.Body.Close()
	f.Fields = append([]string{web.GrowingField, "1"}, f.Fields...)
	if p, ok := watermark.ParsePattern(twins.PatternIn(f.Fields)); ok { // that part may be of the segment before
		f.Fields = twins.WithPattern(f.Fields, (p + watermark.Pattern(s.Number-f.Segment.Number)).String())
	}
	return media.File{Body: &body{src: src, track: track, name: name, number: s.Number, pattern: twins.PatternIn(f.Fields), listing: l}, Segment: s,
		Header: response.MediaHeader(f.Header.Get("Content-Type"), name), Left: max(f.Left, window), Urgency: f.Urgency, Caching: f.Caching}, true
}

// Abandoned reports whether a name that the source lacks is that of the segment that may have been open when an origin
// died: its number was skipped, or the next media have another epoch. An MPD has then listed it, and Shaka forgets no segment.
func Abandoned(ctx context.Context, src media.Source, track, name string) bool {
	l, _, err := src.List(ctx, track, media.Query{})
	if err != nil || l.Live == nil || l.Live.PartTarget == 0 {
		return false // the caller has the source's own refusal
	}
	clear, scheme, _ := media.CutMark(name) // it may have been the first with a new key
	var before media.Segment
	replaces := func(s *media.Segment) bool {
		last := before
		if !s.Gap {
			before = *s
		}
		if last.Init == nil || !s.Skipped && (s.Gap || s.Epoch == last.Epoch) {
			return false
		}
		last.Number, last.Location = last.Number+1, nil
		is, under, _ := media.CutMark(last.Name())
		return is == clear && under == scheme
	}
	for s := range l.Segments.All() {
		if replaces(&s) {
			return true
		}
	}
	return l.Live.Open != nil && replaces(l.Live.Open)
}

// newest returns the last finished segment, and the duration of all.
func newest(l *media.Listing) (last media.Segment, window time.Duration) {
	for last = range l.Segments.All() {
		window += last.Duration
	}
	return last, window
}

// coming returns the segment with that name, if it is open or opens next and soon.
func coming(l *media.Listing, last media.Segment, name string) (s media.Segment, ok bool) {
	var wait time.Duration
	if open := l.Live.Open; open != nil {
		last, wait = *open, l.Target
		if open.Name() == name {
			return last, true
		}
		for _, p := range l.Live.OpenParts {
			wait -= p.Duration
		}
	}
	s = media.Segment{Number: last.Number + 1, Epoch: last.Epoch, Ext: last.Ext, Init: last.Init}
	return s, s.Name() == name && wait <= patience/2
}

// A body is a [web.Drainer] that holds no more than one part at a time.
type body struct {
	src         media.Source
	track, name string
	number      uint64
	pattern     string // that its header has named
	listing     *media.Listing

	once   sync.Once // sets what follows
	buffer *spool.Buffer
	stop   context.CancelFunc
}

var errAbandoned = errors.New("the segment was abandoned")

// Drain implements [web.Drainer].
func (b *body) Drain(ctx context.Context, w io.Writer) (int64, error) {
	out := &summed{to: w}
	err := b.sendParts(ctx, out)
	if err == nil {
		err = b.sendRest(ctx, out)
	}
	if err != nil {
		// The cause is not wrapped: its status is not that of this response.
		return out.n, fmt.Errorf("%w: growing segment %s/%s: %v", web.ErrAborted, b.track, b.name, err)
	}
	return out.n, nil
}

// open returns the segment or a part of it, unless its pattern has turned out to be another.
func (b *body) open(ctx context.Context, name string) (media.File, error) {
	f, err := b.src.Open(ctx, b.track, name)
	if err == nil && twins.PatternIn(f.Fields) != b.pattern {
		f.Body.Close()
		return media.File{}, errAbandoned
	}
	return f, err
}

// sendParts sends each part when it is published, until the segment is listed.
func (b *body) sendParts(ctx context.Context, out *summed) error {
	for l, sent := b.listing, 0; ; {
		if last, _ := newest(l); last.Number >= b.number || l.Ended {
			return nil
		}
		if open := l.Live.Open; open != nil && open.Number == b.number {
			if open.Name() != b.name {
				return errAbandoned
			}
			for ; sent < len(l.Live.OpenParts); sent++ {
				f, err := b.open(ctx, l.Live.OpenParts[sent].Name)
				if err != nil {
					return err
				}
				_, err = web.Copy(ctx, out, f.Body, 0)
				f.Body.Close()
				if err != nil {
					return err
				}
			}
		}
		wait, cancel := context.WithTimeoutCause(ctx, patience, errAbandoned)
		next, _, err := b.src.List(wait, b.track, media.Query{Wait: true, OrWhole: true, Position: media.Position{Number: b.number, Part: int64(sent)}})
		cancel()
		if err != nil {
			return err
		}
		if next == l { // the source does not wait
			return errAbandoned
		}
		l = next
	}
}

// sendRest sends what the finished segment has beyond the parts that were sent, if it begins with those.
func (b *body) sendRest(ctx context.Context, out *summed) error {
	f, err := b.open(ctx, b.name)
	if err != nil {
		return err
	}
	defer f.Body.Close()
	rest := &continuation{out: out, left: out.n}
	if _, err := web.Copy(ctx, rest, f.Body, 0); err != nil || rest.left == 0 {
		return err
	}
	return errAbandoned
}

// stored returns the body in memory, for a reader that does not drain it.
func (b *body) stored() *spool.Buffer {
	b.once.Do(func() {
		ctx, stop := context.WithCancel(context.Background())
		w, buffer := spool.NewSlab(spool.SlabOptions{}).New(0)
		b.buffer, b.stop = buffer, stop
		go func() {
			if _, err := b.Drain(ctx, w); err != nil {
				w.Abort(err)
			}
			_ = w.Complete() // it has no length to miss
		}()
	})
	return b.buffer
}

// Len implements [web.Body].
func (b *body) Len() int64 { return -1 }

// View implements [web.Body].
func (b *body) View(off int64) ([]byte, web.State) { return b.stored().View(off) }

// File implements [web.Body].
func (b *body) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }

// Watch implements [web.Body].
func (b *body) Watch(off int64, wake func()) (stop func()) { return b.stored().Watch(off, wake) }

// Close implements [web.Body].
func (b *body) Close() {
	if b.buffer != nil {
		b.stop()
		b.buffer.Close()
	}
}

// summed keeps the count and the checksum of what is written.
type summed struct {
	to  io.Writer
	n   int64
	sum uint32
}

func (s *summed) Write(p []byte) (int, error) {
	n, err := s.to.Write(p)
	s.n, s.sum = s.n+int64(n), crc32.Update(s.sum, crc32.IEEETable, p[:n])
	return n, err
}

// A continuation compares its first bytes with those that out has got, and writes the others to out.
type continuation struct {
	out  *summed
	left int64 // bytes to compare
	sum  uint32
}

func (c *continuation) Write(p []byte) (int, error) {
	k := int(min(c.left, int64(len(p))))
	c.left, c.sum = c.left-int64(k), crc32.Update(c.sum, crc32.IEEETable, p[:k])
	if k > 0 && c.left == 0 && c.sum != c.out.sum {
		return 0, errAbandoned
	}
	if k == len(p) {
		return k, nil
	}
	n, err := c.out.Write(p[k:])
	return k + n, err
}
