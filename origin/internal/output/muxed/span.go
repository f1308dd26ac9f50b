package muxed

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"

	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/output/frames"
	"weir/origin/internal/output/twins"
	"weir/origin/internal/response"
)

const (
	// revision has to change whenever the same segments give other bytes: caches join ranges that have one entity tag.
	revision = 2
	// maxSpanSegments bounds those of a span's file, with its audio. A day with three languages has 172,800 of 2 s.
	maxSpanSegments = 200_000
	// maxLevel bounds how often the spare room of the slots is doubled.
	maxLevel = 6
)

// A spanFile is a finished span as one transport stream. Each segment has a slot, whose size follows from the listing
// alone, and null packets fill what its chunk leaves of that. So the file has a length before any of it is read.
//
// If a chunk is too large for its slot, the file gets a higher level, which has larger slots and another entity tag.
type spanFile struct {
	*frames.Recording
	digest string       // of all that its bytes depend on, but for the level
	slots  []slot       // of each segment
	level  atomic.Int32 // the lowest that no chunk was found too large for
}

// serveSpan responds with the file of a finished span, or with ranges of that.
func (f *Files) serveSpan(ctx context.Context, req *web.Request, sel media.Selection) (*web.Response, media.Caching, error) {
	digest, level := parseTag(req.Header.Get("If-Range"))
	x, caching := f.spans.get(req.Path, digest), media.Caching{Life: media.Lifetime{All: "no-cache"}}
	if x == nil { // else the request goes on with a file, although the span may be listed otherwise by now
		var err error
		if x, caching, err = f.listSpan(ctx, req.Path, sel); web.StatusOf(err) == http.StatusNotFound {
			return nil, caching, onlyStream(err)
		} else if err != nil {
			return nil, caching, err
		}
	}
	if x.digest != digest {
		level = 0
	}
	for {
		level = max(level, x.level.Load())
		if level > maxLevel {
			return nil, caching, onlyStream("its chunks are far larger than its segments")
		}
		if err := f.busy(); err != nil {
			return nil, caching, err
		}
		header := response.MediaHeader("video/mp2t", x.digest+"-"+strconv.Itoa(int(level)))
		resp := f.respond(req, f.piecesOf(x, level, req.Path, sel.Whole), header, caching.Life.All)
		b, ok := resp.Body.(*body)
		if !ok || req.Method != http.MethodGet {
			return resp, caching, nil
		}
		err := b.start(ctx)
		if err == nil {
			return resp, caching, nil
		}
		resp.Close()
		if !errors.Is(err, errSlotFull) {
			return nil, caching, err
		}
	}
}

// parseTag returns what the entity tag of a span's file names, or else no digest.
func parseTag(tag string) (digest string, level int32) {
	digest, digits, _ := strings.Cut(strings.Trim(tag, `"`), "-")
	n, err := strconv.ParseUint(digits, 10, 8)
	if err != nil || n > maxLevel {
		return "", 0
	}
	return digest, int32(n)
}

// HasMore reports whether two responses are whole files of a span, and the first has more of it. Files of the same
// segments may differ in their padding.
func HasMore(a, b *web.Response) bool {
	if a.Status != http.StatusOK || b.Status != http.StatusOK || a.Body == nil || b.Body == nil {
		return false
	}
	first, _ := parseTag(a.Get("ETag"))
	second, _ := parseTag(b.Get("ETag"))
	return first != second && a.Body.Len() > b.Body.Len()
}

// onlyStream tells an edge to send the span as a stream of chunks.
func onlyStream(why any) error {
	return &response.Refusal{Status: http.StatusUnprocessableEntity, Reason: "no_length", Keep: response.Soon, Text: fmt.Sprint("the span cannot have a length: ", why)}
}

// listSpan returns the file of the span as it is listed now. It reads no media.
func (f *Files) listSpan(ctx context.Context, path string, sel media.Selection) (*spanFile, media.Caching, error) {
	l, caching, err := sel.List(ctx, sel.Track, media.Query{})
	if err != nil {
		return nil, caching, err
	}
	if !hasFile(l) {
		return nil, caching, onlyStream("it is not over, too long, or watermarked")
	}
	p, _, err := sel.Describe(ctx)
	if err != nil {
		return nil, caching, err
	}
	if l.Segments.Len()*len(frames.AudioOf(p, l.Track, false)) > maxSpanSegments { // before they are copied
		return nil, caching, onlyStream("it is too long")
	}
	r, err := frames.Record(ctx, sel.Source, p, l)
	if err != nil {
		return nil, caching, err
	}
	x := &spanFile{Recording: r, digest: digestOf(r)}
	if kept := f.spans.get(path, x.digest); kept != nil {
		return kept, caching, nil
	}
	if x.segments() > maxSpanSegments {
		return nil, caching, onlyStream("it is too long")
	}
	if x.slots, err = slotsOf(ctx, r, sel.Whole); err != nil {
		return nil, caching, err
	}
	return f.spans.add(path, x), caching, nil
}

// hasFile reports whether a listing is that of a span which may have a file.
func hasFile(l *media.Listing) bool {
	return l.Ended && !l.Span.Start.IsZero() && !l.Span.Open() && l.Segments.Len() <= maxSpanSegments && !twins.AreListed(l)
}

func (x *spanFile) segments() int {
	n := len(x.Segments)
	for i := range x.Audio {
		n += len(x.Audio[i].Segments)
	}
	return n
}

// digestOf is the same on all origins that list the same. A segment's name stands for its bytes.
func digestOf(r *frames.Recording) string {
	sum := sha256.New()
	var line []byte
	add := func(list []media.Segment) {
		for i := range list {
			s := &list[i]
			line = s.AppendName(line[:0])
			for _, n := range [...]int64{int64(s.Number), int64(s.Timeline), s.MediaDate().UnixNano(), int64(s.Duration), s.Size} {
				line = strconv.AppendInt(append(line, ' '), n, 10)
			}
			line = append(line, '\n')
			sum.Write(line)
		}
	}
	fmt.Fprintln(sum, revision, r.Track)
	add(r.Segments)
	for _, a := range r.Audio {
		fmt.Fprintf(sum, "%q %q %q\n", a.Track, a.Language, a.Characteristics)
		add(a.Segments)
	}
	return fmt.Sprintf("%.12x", sum.Sum(nil))
}

var errSlotFull = errors.New("its chunk is too large for its slot, so the span has a new version with more room")

// piecesOf returns the slots of a file at a level, whose segments src has.
func (f *Files) piecesOf(x *spanFile, level int32, path string, src media.Source) *pieces {
	p := &pieces{ends: make([]int64, len(x.slots))}
	for i := range x.slots {
		p.ends[i] = p.start(i) + x.slots[i].size(level)
	}
	p.read = func(ctx context.Context, i int, some bool) ([]byte, error) {
		packets, err := f.readSlot(ctx, x, i, src, some)
		if errors.Is(err, frames.ErrLost) {
			f.spans.remove(path, x) // the next request lists the span without it
		}
		size := x.slots[i].size(level)
		if err == nil && int64(len(packets)) > size {
			x.makeRoom(i, int64(len(packets)))
			err = errSlotFull
		}
		if err != nil {
			return nil, fmt.Errorf("remux %s/%s: %w", x.Track, x.Segments[i].Name(), err)
		}
		return mpegts.Pad(packets, size), nil
	}
	return p
}

// readSlot returns the packets of a slot. Those of a shared one are kept for the request that has the rest of it.
func (f *Files) readSlot(ctx context.Context, x *spanFile, i int, src media.Source, shared bool) ([]byte, error) {
	build := func(ctx context.Context) (c chunk, err error) {
		scratch := f.slots.scratch.NewArena()
		defer scratch.Free()
		c.packets, err = renderSlot(ctx, x.Recording, src, i, scratch)
		return c, err
	}
	if !shared {
		c, err := build(ctx)
		return c.packets, err
	}
	c, err := f.slots.get(ctx, x.digest+"/"+strconv.Itoa(i), build)
	return c.packets, err
}

// makeRoom raises the level until a slot has so many bytes.
func (x *spanFile) makeRoom(i int, bytes int64) {
	for level := x.level.Load(); level <= maxLevel && x.slots[i].size(level) < bytes; level = x.level.Load() {
		x.level.CompareAndSwap(level, level+1)
	}
}
