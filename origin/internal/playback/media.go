package playback

import (
	"context"
	"errors"
	"net/http"
	"path"
	"time"

	"weir/internal/seglog"
	"weir/internal/web"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/recording"
	"weir/origin/internal/response"
)

// serveSegment responds with a segment, from memory or from disk.
func (c *Channel) serveSegment(ctx context.Context, req *web.Request, r *Rendition, name string) (*web.Response, error) {
	s := r.Live.Latest()
	td := s.TargetDuration()
	number, ok := dvr.NumberIn(name)
	if !ok {
		return response.NotFound("no_such_file", "no such file: "+response.Quote(name), td), nil
	}
	seg := s.Find(number, name)
	switch {
	case seg == nil && number >= s.Next:
		return response.NotFound("not_yet", "the segment is not published yet: "+response.Quote(name), response.Soon), nil
	case seg == nil, number < r.Oldest.Load():
		return c.serveStored(ctx, req, r, number, name)
	case seg.Upload == nil:
		return response.NotFound("gap", "there are no media for this segment: "+response.Quote(name), td), nil
	}
	// What it has left at least: it is listed for the window, and kept for the retention.
	left := max(td, r.Window+r.Retention-time.Since(seg.Listed))
	if seg.Upload.Buffer.TryRef() {
		return response.Media(req, seg.Upload.Buffer, seg.Header, left), nil
	}
	return c.serveStored(ctx, req, r, number, name)
}

// serveStored responds with a segment that is on disk alone.
func (c *Channel) serveStored(ctx context.Context, req *web.Request, r *Rendition, number uint64, name string) (*web.Response, error) {
	td := r.Live.Latest().TargetDuration()
	s, ok := r.Index.Find(number)
	switch {
	case !ok || s.Name() != name:
		return response.NotFound("expired", "no such segment, or no more: "+response.Quote(name), td), nil
	case s.Gap:
		return response.NotFound("gap", "there are no media for this segment: "+response.Quote(name), td), nil
	}
	buf, gone, err := c.read(ctx, r, number, name, s.Body)
	if buf == nil {
		return gone, err
	}
	left := max(td, time.Until(s.Until), time.Until(s.Date.Add(s.Duration+r.DVR)))
	return response.Media(req, buf, response.MediaHeader(response.ContentType(s.Ext, s.Init == nil || s.Init.Video), name), left), nil
}

// read returns a segment's bytes from disk, with a reference; without them it returns the response
// to send instead.
func (c *Channel) read(ctx context.Context, r *Rendition, number uint64, name string, at seglog.Ref) (web.Body, *web.Response, error) {
	td := r.Live.Latest().TargetDuration()
	buf, err := c.opts.Read(ctx, at)
	switch {
	case err == nil:
		return buf, nil, nil
	case errors.Is(err, seglog.ErrDamaged):
		c.MarkDamaged(r, number, err)
		return nil, response.NotFound("gap", "there are no media for this segment: "+response.Quote(name), td), nil
	case errors.Is(err, seglog.ErrGone):
		return nil, response.NotFound("expired", "no such segment, or no more: "+response.Quote(name), td), nil
	case errors.Is(err, recording.ErrBusy):
		return nil, nil, err
	}
	e := response.Errorf(http.StatusServiceUnavailable, "disk", "channel %s: %s cannot be read from disk (store.dir): %w", c.opts.Name, response.Quote(name), err)
	e.RetryAfter = td
	return nil, nil, e
}

// MarkDamaged makes a gap of a segment that is damaged on disk: playlists over the past say so from
// now on.
func (c *Channel) MarkDamaged(r *Rendition, number uint64, err error) {
	r.Index.MarkDamaged(number)
	c.opts.Faults.Of("damaged segment", c.opts.Name).Error(c.opts.Log, "a segment is damaged on disk: it is a gap from now on", "rendition", r.Name, "segment", number, "error", err)
}

// servePart responds with a part of a segment, which may have to be waited for.
func (c *Channel) servePart(ctx context.Context, req *web.Request, r *Rendition, p live.PartID) (*web.Response, error) {
	seg, is, held, gone, err := r.Live.AwaitPart(ctx, p)
	if is == nil {
		return gone, err
	}
	body, gone, err := c.partBody(ctx, r, seg)
	if body == nil {
		return gone, err
	}
	base := response.MediaHeader(response.ContentType(path.Ext(p.Segment), seg.Header == nil || seg.Init == nil || seg.Init.Video), p.String())
	// It is listed for three target durations and can be fetched for as long again.
	left := 2 * live.PartsKept * r.Live.Latest().TargetDuration()
	if !seg.Listed.IsZero() {
		left = max(left, r.Window+r.Retention-time.Since(seg.Listed))
	}
	return live.WithHold(response.Media(req, web.Section(body, is.From, is.To-is.From), base, left), held), nil
}

// partBody returns the bytes of a segment that has parts, with a reference, from memory or from
// disk; without them it returns the response to send instead.
func (c *Channel) partBody(ctx context.Context, r *Rendition, seg *live.Segment) (web.Body, *web.Response, error) {
	if seg.Upload != nil && seg.Upload.Buffer.TryRef() {
		return seg.Upload.Buffer, nil, nil
	}
	if at := seg.Disk.Load(); at != nil {
		return c.read(ctx, r, seg.Number, seg.Name, *at)
	}
	return nil, response.NotFound("expired", "no such segment, or no more: "+response.Quote(seg.Name), response.Soon), nil
}
