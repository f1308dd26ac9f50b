package live

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"path"
	"strings"
	"time"

	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
)

// Open implements [media.Source].
func (c *Channel) Open(ctx context.Context, track, name string) (f media.File, err error) {
	r, err := c.rendition(track)
	if err != nil {
		return f, err
	}
	if strings.HasPrefix(name, media.InitPrefix) {
		f, err = r.openInit(name)
	} else if id, ok := ParsePart(name); ok {
		f, err = c.openPart(ctx, r, id)
	} else {
		f, err = c.openSegment(ctx, r, name)
	}
	f.Urgency = int(cmp.Or(r.Urgency.Load(), UrgentVideo))
	return f, err
}

// initLife is the least lifetime of an init segment, whose name is a hash of its bytes. No viewer can start without it, so
// it should not expire in the caches while an origin is away.
const initLife = 24 * time.Hour

// openInit returns an init segment: it is needed as long as any segment that names it.
func (r *Rendition) openInit(name string) (media.File, error) {
	left := max(initLife, r.Window+r.DVR)
	for _, i := range r.Live.Latest().Inits {
		if i.Name == name && i.Upload.Buffer.TryRef() {
			return media.File{Body: i.Upload.Buffer, Segment: media.Segment{Init: i.Init}, Header: i.Header, Left: left}, nil
		}
	}
	if i := cmp.Or(r.Index.Init(name), r.Live.Latest().Before.init(name)); i != nil && i.Raw != nil {
		return i.File(left), nil
	}
	return media.File{}, response.NoFile(name, r.Live.Latest().TargetDuration())
}

// openSegment returns a segment from memory or from disk.
func (c *Channel) openSegment(ctx context.Context, r *Rendition, name string) (f media.File, err error) {
	s := r.Live.Latest()
	td := s.TargetDuration()
	number, ok := dvr.NumberIn(name)
	if !ok {
		return f, response.NoFile(name, td)
	}
	switch seg := s.Find(number, name); {
	case seg == nil && number >= s.Next:
		return f, response.Absent("not_yet", "the segment is not published yet: "+response.Quote(name), response.Soon)
	case seg == nil, number < r.Oldest.Load():
	case seg.Upload == nil:
		return media.File{Segment: seg.Past()}, response.Gap(name, td)
	default:
		f.Body, err = c.body(ctx, r, seg)
		if f.Body != nil || err != nil {
			f.Segment, f.Header = seg.Past(), seg.Header
			f.Left = max(td, r.Window+r.Retention-time.Since(seg.Listed)) // listed for the window, and then retained
			return f, err
		}
	}
	stored, ok := r.Index.Find(number)
	switch {
	case !ok || stored.Name() != name:
		return f, expired(name, td)
	case stored.Gap:
		return media.File{Segment: stored.Segment}, response.Gap(name, td)
	}
	f.Body, err = c.read(ctx, r, number, name, stored.Body)
	f.Segment, f.Header = stored.Segment, response.SegmentHeader(&stored.Segment, name)
	f.Left = max(td, time.Until(stored.Until), time.Until(stored.End().Add(r.DVR)))
	return f, err
}

// openPart returns a part of a segment, which may have to be waited for.
func (c *Channel) openPart(ctx context.Context, r *Rendition, p PartID) (f media.File, err error) {
	seg, is, held, err := r.Live.awaitPart(ctx, p)
	if err != nil {
		return f, err
	}
	f.Body, err = c.body(ctx, r, seg)
	if f.Body == nil {
		return f, cmp.Or(err, expired(seg.Name, response.Soon))
	}
	f.Whole, f.Offset = f.Body, is.From
	f.Body, f.Segment, f.Held = web.Section(f.Body, is.From, is.To-is.From), seg.Past(), held
	f.Header = response.MediaHeader(response.ContentType(path.Ext(p.Segment), seg.Header == nil || f.Segment.HasVideo()), p.String())
	// It is listed for three target durations and can be fetched for as long again.
	f.Left = 2 * PartsKept * r.Live.Latest().TargetDuration()
	if !seg.Listed.IsZero() {
		f.Left = max(f.Left, r.Window+r.Retention-time.Since(seg.Listed))
	}
	return f, nil
}

// body returns a segment's bytes from memory or else from disk, with a reference; nil: neither has them.
func (c *Channel) body(ctx context.Context, r *Rendition, seg *Segment) (web.Body, error) {
	if seg.Upload != nil && seg.Upload.Buffer.TryRef() {
		return seg.Upload.Buffer, nil
	}
	at := seg.Disk.Load() // loaded once: the recorder clears it when it deletes the file
	if at == nil {
		return nil, nil
	}
	return c.read(ctx, r, seg.Number, seg.Name, *at)
}

func expired(name string, keep time.Duration) error {
	return response.Absent("expired", "no such segment, or no more: "+response.Quote(name), keep)
}

// read returns a segment's bytes from disk, with a reference.
func (c *Channel) read(ctx context.Context, r *Rendition, number uint64, name string, at seglog.Ref) (web.Body, error) {
	td := r.Live.Latest().TargetDuration()
	buf, err := c.opts.Read(ctx, at)
	switch {
	case err == nil, web.ReasonOf(err) == "busy":
		return buf, err
	case errors.Is(err, seglog.ErrDamaged):
		c.MarkDamaged(r, number, err)
		return nil, response.Gap(name, td)
	case errors.Is(err, seglog.ErrGone):
		return nil, expired(name, td)
	}
	e := response.Errorf(http.StatusServiceUnavailable, "disk", "channel %s: %s cannot be read from disk (store.dir): %w", c.opts.Name, response.Quote(name), err)
	e.RetryAfter = td
	return nil, e
}

// MarkDamaged makes a gap of a segment that is damaged on disk: playlists over the past say so from
// now on.
func (c *Channel) MarkDamaged(r *Rendition, number uint64, err error) {
	r.Index.MarkDamaged(number)
	c.opts.Faults.Of("damaged segment", c.opts.Name).Error(c.opts.Log, "a segment is damaged on disk: it is a gap from now on", "rendition", r.Name, "segment", number, "error", err)
}
