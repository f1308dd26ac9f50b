package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/media"
	"weir/internal/storage/blob"
	"weir/internal/storage/seglog"
	"weir/origin/internal/storage/assets"
	"weir/origin/internal/storage/dvr"
)

const (
	// readAhead is how many bytes of a pack a copy reads with one request.
	readAhead = 16 << 20
	// copyPatience is how long a copy waits for a bucket that fails.
	copyPatience = time.Minute
)

// Extend puts what the bucket and other disks have between two dates before own, which is what this origin has of that time.
// The cut's media are then to be copied by the function that it returns. If they add nothing, that is nil and
// the cut is own.
func (a *Archive) Extend(ctx context.Context, c *Channel, own assets.Cut, from, to time.Time) (assets.Cut, assets.ReadFunc, error) {
	from = later(from, time.Now().Add(-c.Depth))
	until, kept := from, map[string]assets.Rendition{}
	switch {
	case c.removed():
		return own, nil, nil
	case c.lacks("", from, to):
		c = c.elsewhere()
	case c.hasAllFrom(from):
		return own, nil, nil
	default:
		for _, r := range own.Renditions {
			r.Segments = slices.DeleteFunc(slices.Clone(r.Segments), func(s dvr.Stored) bool { return s.Number < c.FirstOwn() })
			kept[r.Name] = r
			if len(r.Segments) > 0 {
				until = later(until, r.Segments[0].Date)
			}
		}
	}
	if until.Equal(from) {
		until = to
	}
	packs, err := a.stored(ctx, c, "", from, until)
	m := c.multivariant(packs, to)
	if m == nil {
		return own, nil, explained(err)
	}
	names := map[string]bool{}
	for name := range kept {
		names[name] = true
	}
	for _, p := range packs {
		for name := range p.renditions {
			names[name] = true
		}
	}
	cut, media := assets.Cut{Channel: c.Name, Multivariant: *m}, &copier{a: a, c: c}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		r := media.rendition(packs, name, from, to, kept[name])
		if len(r.Segments) > 0 {
			cut.Epoch, cut.Renditions = r.Segments[0].Epoch, append(cut.Renditions, r)
		}
	}
	if !slices.ContainsFunc(media.pieces, func(p piece) bool { return p.entry != nil && (p.entry.disk == nil || p.entry.disk.origin != here) }) {
		return own, nil, nil
	}
	return cut, media.read, nil
}

// hasAllFrom reports whether this origin has segments, and all its renditions that have any reach back to t.
func (c *Channel) hasAllFrom(t time.Time) bool {
	for _, r := range c.renditions() {
		if s, _, ok := r.From(c.FirstOwn()); ok && s.Date.After(t) {
			return false
		}
	}
	return c.hasFrom("", t)
}

// A copier reads the media of a cut, in their order. The File of each segment's body is its place in pieces, plus one.
type copier struct {
	a      *Archive
	c      *Channel
	pieces []piece

	key    string // of the pack that ahead is from
	offset int64
	ahead  bytes.Buffer
}

type piece struct {
	rendition, name string
	entry           *entry // nil: it is on the disk
	disk            seglog.Ref
}

// rendition returns one rendition of the cut, and notes where its media are.
func (x *copier) rendition(packs []*pack, name string, from, to time.Time, own assets.Rendition) assets.Rendition {
	list := make([]media.Segment, len(own.Segments))
	for i := range list {
		list[i] = own.Segments[i].Segment
	}
	c := newChain(packs, name, from, to, list)
	r := assets.Rendition{Name: name, Target: max(c.target, own.Target), Independent: c.independent && (own.Independent || len(list) == 0)}
	for i, s := range c.segments {
		p, body := piece{rendition: name, name: s.Name()}, seglog.Ref{}
		if n := len(c.entries); i < n {
			p.entry, body = c.entries[i], c.entries[i].at
		} else {
			p.disk, body = own.Segments[i-n].Body, own.Segments[i-n].Body
		}
		body.File = uint64(len(x.pieces) + 1)
		if s.Gap {
			body = seglog.Ref{}
		} else {
			x.pieces = append(x.pieces, p)
		}
		r.Segments = append(r.Segments, dvr.Stored{Segment: s, Body: body})
	}
	return r
}

// read is an [assets.ReadFunc].
func (x *copier) read(ctx context.Context, at seglog.Ref, w io.Writer) error {
	i := int(at.File - 1)
	p := &x.pieces[i]
	if p.entry == nil {
		if err := x.c.Disk.ReadBody(p.disk, w); !errors.Is(err, seglog.ErrGone) {
			return err
		}
	}
	for began := time.Now(); ; {
		media, err := x.fetch(ctx, i)
		if err == nil {
			_, err = w.Write(media)
			return err
		}
		if errors.Is(err, seglog.ErrDamaged) || errors.Is(err, seglog.ErrGone) || time.Since(began) >= copyPatience || !backoff.Sleep(ctx, probeEvery) {
			return explained(err)
		}
	}
}

// fetch returns the media of a piece from where its entry says, or else from another disk or the bucket.
func (x *copier) fetch(ctx context.Context, i int) ([]byte, error) {
	p := &x.pieces[i]
	if p.entry != nil && p.entry.disk == nil {
		return x.fromBucket(ctx, i)
	}
	copies, failure := x.a.copies(ctx, x.c, p.rendition, p.name)
	if len(copies) == 0 && p.entry != nil { // its origin may be restarting
		copies = append(copies, p.entry)
	}
	for _, e := range slices.DeleteFunc(copies, func(e *entry) bool { return e.Gap }) {
		var media bytes.Buffer
		err := x.a.sourceOf(e).ReadBody(e.at, &media)
		if err == nil {
			return media.Bytes(), nil
		}
		if !errors.Is(err, seglog.ErrGone) {
			failure = err
		}
	}
	if x.c.noBucket { // what no disk has any more becomes a gap
		return nil, cmp.Or(failure, seglog.ErrDamaged)
	}
	media, err := x.fromBucket(ctx, i)
	if err != nil {
		return nil, cmp.Or(failure, err)
	}
	return media, nil
}

// fromBucket returns the media of a piece from the bucket.
func (x *copier) fromBucket(ctx context.Context, i int) (media []byte, err error) {
	p := &x.pieces[i]
	if p.entry == nil || p.entry.disk != nil { // it has left the disk since the copy began
		if p.entry, err = x.a.segment(ctx, x.c.Name, p.rendition, p.name); err != nil {
			return nil, err
		}
	}
	e := p.entry
	if e == nil || e.Gap {
		return nil, fmt.Errorf("neither the disk nor the archive has it any more: %w", seglog.ErrGone)
	}
	for range 2 { // the way here may have damaged it
		if x.key != e.key || e.at.Offset < x.offset || e.at.Offset+e.at.Size > x.offset+int64(x.ahead.Len()) {
			if err := x.fill(ctx, i); err != nil {
				return nil, err
			}
		}
		media = x.ahead.Bytes()[e.at.Offset-x.offset:]
		media = media[:min(int64(len(media)), e.at.Size)]
		var c checker
		_, _ = c.Write(media) // it does not fail
		if err = c.check(e.key, e.at); err == nil {
			return media, nil
		}
		x.key = ""
	}
	x.a.markDamaged(x.c.Name, p.rendition, e, err)
	return nil, err
}

// fill reads a piece, and those that follow it in its pack.
func (x *copier) fill(ctx context.Context, i int) error {
	first := x.pieces[i].entry
	n := first.at.Size
	for _, p := range x.pieces[i+1:] {
		if e := p.entry; e == nil || e.key != first.key || e.at.Offset != first.at.Offset+n || n+e.at.Size > readAhead {
			break
		}
		n += p.entry.at.Size
	}
	x.key, x.offset = "", first.at.Offset
	x.ahead.Reset()
	err := x.a.bucket.read(ctx, first.key, x.offset, n, &x.ahead)
	if errors.Is(err, blob.ErrNotFound) {
		return fmt.Errorf("%s: %w", first.key, seglog.ErrGone)
	}
	if err == nil {
		x.key = first.key
	}
	return err
}
