package archive

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/seglog"
	"weir/internal/web"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/playback"
	"weir/origin/internal/response"
	"weir/playlist"
)

// How an Archive answers viewers.

// Serve responds to a request for a file of a channel, from this origin as far as it has the file and else from the
// bucket. It returns no response and no error if neither knows the channel.
func (a *Archive) Serve(ctx context.Context, req *web.Request, c *Channel, file string) (response.Kind, *web.Response, error) {
	first, rest, _ := strings.Cut(file, "/")
	if text, ok := strings.CutPrefix(first, playlist.SpanMark); ok {
		if s, err := playlist.ParseSpan(text); err == nil && !c.removed() {
			return a.serveSpan(ctx, req, c, s, file, rest)
		}
	}
	kind, resp, err := c.serve(ctx, req, file)
	if err != nil || resp != nil && resp.Status != http.StatusNotFound || !c.mayBeArchived(first, rest) {
		return kind, resp, err
	}
	kind, serve := response.Segment, a.serveSegment
	if strings.HasPrefix(rest, dvr.InitPrefix) {
		kind, serve = response.Init, a.serveInit
	}
	found, err := serve(ctx, req, c, first, rest)
	if found == nil && err == nil {
		return kind, resp, nil
	}
	if resp != nil {
		resp.Close()
	}
	return kind, found, err
}

// serve responds from this origin alone.
func (c *Channel) serve(ctx context.Context, req *web.Request, file string) (response.Kind, *web.Response, error) {
	if c.View == nil {
		return response.Other, nil, nil
	}
	return c.View.Serve(ctx, req, file)
}

func (c *Channel) removed() bool { return c.View != nil && c.View.Removed() }

func (c *Channel) renditions() map[string]*playback.Rendition {
	if c.View == nil {
		return nil
	}
	return c.View.Renditions()
}

// mayBeArchived reports whether the bucket may have a file that this origin lacks. It never has what viewers ask
// for too early, or a gap in the window: live viewers do not wait for it.
func (c *Channel) mayBeArchived(rendition, name string) bool {
	if _, part := live.ParsePart(name); part || c.removed() || !plain(rendition) || !plain(name) {
		return false
	}
	if strings.HasPrefix(name, dvr.InitPrefix) {
		return true
	}
	number, ok := dvr.NumberIn(name)
	r := c.renditions()[rendition]
	if !ok || r == nil {
		return ok
	}
	epoch, _, _ := strings.Cut(name, "-")
	if s, _, ok := r.From(number); ok && s.Number == number && s.Epoch == epoch {
		return false
	}
	if first, _, ok := r.From(0); !ok || number < first.Number {
		return true
	}
	// Epochs begin with their date. A young one is that of a new leader, which this origin is about to follow.
	return epoch != r.Live.Latest().Epoch && epoch < strconv.FormatInt(time.Now().Add(-time.Minute).UnixMilli(), 36)
}

func (a *Archive) serveInit(ctx context.Context, req *web.Request, c *Channel, _, name string) (*web.Response, error) {
	i, err := a.init(ctx, c.Name, name)
	if i == nil {
		return nil, err
	}
	return response.Media(req, web.Bytes(i.Raw), i.Header, c.Depth), nil
}

func (a *Archive) serveSegment(ctx context.Context, req *web.Request, c *Channel, rendition, name string) (*web.Response, error) {
	e, err := a.segment(ctx, c.Name, rendition, name)
	if e == nil {
		return nil, err
	}
	for again := false; e.hasMedia(); again = true { // the way here may have damaged it
		buf, err := a.reader.Get(ctx, object{a, e.key}, e.at)
		switch {
		case err == nil:
			header := response.MediaHeader(response.ContentType(e.Ext, e.Init == nil || e.Init.Video), name)
			return response.Media(req, buf, header, max(time.Minute, time.Until(end(&e.Segment).Add(c.Depth)))), nil
		case errors.Is(err, seglog.ErrGone):
			return nil, nil
		case !errors.Is(err, seglog.ErrDamaged):
			return nil, err
		case again:
			a.markDamaged(c.Name, rendition, e, err)
		}
	}
	return response.NotFound("gap", "there are no media for this segment: "+response.Quote(name), listingAge), nil
}

// A spanRequest asks for a playlist over the past.
type spanRequest struct {
	*web.Request
	c        *Channel
	span     playlist.Span
	from, to time.Time // what the playlist can list of it
}

// serveSpan responds to a request for file, of which rest is what follows the span.
func (a *Archive) serveSpan(ctx context.Context, req *web.Request, c *Channel, s playlist.Span, file, rest string) (response.Kind, *web.Response, error) {
	name, last, _ := strings.Cut(rest, "/")
	kind, oldest := response.MediaPlaylist, time.Now().Add(-c.Depth)
	if rest == "index.m3u8" {
		kind, name = response.Multivariant, ""
	} else if last != "index.m3u8" || !plain(name) {
		return c.serve(ctx, req, file)
	}
	q := &spanRequest{Request: req, c: c, span: s, from: later(s.Start, oldest), to: s.End}
	if s.Open() {
		q.from, q.to = s.Start, s.Start.Add(Reach(c.DVR, c.Depth))
	}
	if c.hasFrom(name, q.from) {
		kind, resp, err := c.serve(ctx, req, file)
		switch {
		case err != nil:
			return kind, nil, err
		case !c.hasFrom(name, q.from): // its beginning has left the disk meanwhile
		case resp.Status == http.StatusNotFound && c.lacks(name, q.from, q.to): // another origin may have had the channel then
			q.c = c.elsewhere()
		default:
			return kind, resp, nil
		}
		resp.Close()
	}
	if q.from.Before(oldest.Add(-grace(c.Depth))) {
		return kind, response.NotFound("expired", "the channel's archive begins at "+oldest.UTC().Format(playlist.SpanTime)+" (channels.*.archive)", time.Minute), nil
	}
	serve := a.serveMedia
	if kind == response.Multivariant {
		serve = a.serveMultivariant
	}
	select {
	case a.spans <- struct{}{}:
		defer func() { <-a.spans }()
	case <-ctx.Done():
		return kind, nil, context.Cause(ctx)
	}
	if resp, err := serve(ctx, q, name); resp != nil || err != nil {
		return kind, resp, err
	}
	return c.serve(ctx, req, file)
}

// begins returns the date of this origin's oldest segment of a rendition, or of any if the name is empty.
func (c *Channel) begins(rendition string) (at time.Time, ok bool) {
	for name, r := range c.renditions() {
		if s, _, has := r.From(0); has && (rendition == "" || name == rendition) && (!ok || s.Date.Before(at)) {
			at, ok = s.Date, true
		}
	}
	return at, ok
}

func (c *Channel) hasFrom(rendition string, t time.Time) bool {
	at, ok := c.begins(rendition)
	return ok && !at.After(t)
}

// lacks reports whether this origin has no segment between two dates, although it would have by now.
func (c *Channel) lacks(rendition string, from, to time.Time) bool {
	for name, r := range c.renditions() {
		if past := r.Past(); rendition == "" || name == rendition {
			if list, _ := past.Between(from, to); len(dvr.Trim(list)) > 0 {
				return false
			}
		}
	}
	return time.Since(from) > time.Minute
}

// elsewhere returns the channel as an origin sees it that does not have it.
func (c *Channel) elsewhere() *Channel { return &Channel{Name: c.Name, DVR: c.DVR, Depth: c.Depth} }

// earlier returns the packs for the time between two dates that lies before what this origin has.
func (a *Archive) earlier(ctx context.Context, c *Channel, rendition string, from, to time.Time) ([]*pack, error) {
	if at, ok := c.begins(rendition); ok && at.Before(to) {
		to = at
	}
	if err := c.checkLength(from, to); err != nil {
		return nil, err
	}
	return a.between(ctx, c.Name, from, to)
}

// checkLength returns an error (400) if more of the bucket lies between two dates than one request may read.
func (c *Channel) checkLength(from, to time.Time) error {
	if most := max(longestSpan, c.DVR); to.Sub(from) > most && time.Since(from) > most {
		return response.Errorf(http.StatusBadRequest, "span_too_long", "channel %s: at most %.0f hours of its archive can be asked for at once", c.Name, most.Hours())
	}
	return nil
}

// serveMedia responds with a rendition's playlist; nil: the bucket adds nothing to what this origin has.
func (a *Archive) serveMedia(ctx context.Context, q *spanRequest, name string) (*web.Response, error) {
	l := dvr.List{Channel: q.c.Name, Rendition: name, Span: q.span, Independent: true}
	var own []dvr.Segment
	var edge time.Time
	late := q.c.lateness()
	if _, ok := q.c.begins(name); ok {
		r := q.c.renditions()[name].Past()
		own, l.Target = r.Between(q.from, q.to) // before the bucket is asked: what leaves the disk meanwhile is in both
		edge, late, l.Epoch, l.Independent, l.Index, l.Ended = r.Edge, r.Window, r.Epoch, r.Independent, r.Index, r.Over
	}
	packs, err := a.earlier(ctx, q.c, name, q.from, q.to)
	if err != nil {
		return nil, err
	}
	c := newChain(packs, name, q.from, q.to, own)
	if len(c.entries) == 0 {
		return nil, nil
	}
	if last := &c.segments[len(c.segments)-1]; l.Index == nil {
		edge, l.Epoch = end(last), last.Epoch
		l.Ended = time.Since(edge) > late
	}
	l.Ended = l.Ended || !edge.Before(q.to) || !q.span.Open() && time.Since(q.to) >= late
	if l.Segments = c.segments; !q.span.Open() {
		if !l.Ended {
			return response.NotFound("not_over", "the span is not over yet: @START alone follows it", response.Soon), nil
		}
		if l.Segments = dvr.Trim(c.segments); len(l.Segments) == 0 {
			return nil, nil
		}
	}
	l.Target, l.Independent, l.Changed = max(l.Target, c.target), l.Independent && c.independent, c.damaged
	td := time.Duration(l.Target) * time.Second
	life := td / 2
	if l.Ended && c.covers(q.from, q.to) {
		life = max(td, min(time.Hour, time.Until(q.from.Add(q.c.Depth))))
	} else if l.Ended {
		life = max(td, listingAge)
	}
	return a.opts.Playlists.Render(q.Request, &l).Response(q.Request, response.CacheFor(life, response.WhileRevalidating, response.WhileAway)), nil
}

// serveMultivariant responds with the renditions that the channel had then; nil: the bucket does not know them.
func (a *Archive) serveMultivariant(ctx context.Context, q *spanRequest, _ string) (*web.Response, error) {
	packs, err := a.earlier(ctx, q.c, "", q.from, q.to)
	if err != nil {
		return nil, err
	}
	m := q.c.multivariant(packs, q.to)
	if m == nil {
		return nil, nil
	}
	if until := q.c.overUntil(m, packs); !q.span.Open() && q.to.After(until) {
		return playback.ServeRunning(q.Request, *m, q.span.Start, until, a.opts.Renderings), nil
	}
	if q.span.Open() {
		first := q.from
		if list := newChain(packs, renditionOf(m.Variants[0].URI), q.from, q.from.Add(time.Millisecond), nil).segments; len(list) > 0 {
			first = list[0].Date
		}
		m.Start = dvr.StartOf(q.span, first)
	}
	life := response.CacheFor(10*time.Second, ", stale-while-revalidate=60", ", stale-if-error=600")
	return response.Render(m.Append, a.opts.Renderings)().Response(q.Request, life), nil
}

// overUntil returns the last whole second at which a span may end for all renditions of m to answer. packs are the span's.
func (c *Channel) overUntil(m *playlist.Multivariant, packs []*pack) time.Time {
	if _, ok := c.begins(""); ok {
		return c.View.OverUntil(m)
	}
	ends := map[string]time.Time{}
	for _, p := range packs {
		for name, r := range p.renditions {
			ends[name] = later(ends[name], end(&r.entries[len(r.entries)-1].Segment))
		}
	}
	first := slices.MinFunc(slices.Collect(maps.Values(ends)), time.Time.Compare)
	return later(first, time.Now().Add(-c.lateness())).Truncate(time.Second).UTC()
}

// lateness returns by how much a segment may come to the bucket after its time, while nothing fails.
func (c *Channel) lateness() time.Duration { return period(c.Depth) + 2*time.Minute }

func renditionOf(uri string) string { return strings.TrimSuffix(uri, "/index.m3u8") }

// multivariant returns the playlist that was in force for most of the time from the first pack until to, without
// the renditions that have no segments then; nil: there are no packs, or none has a playlist.
func (c *Channel) multivariant(packs []*pack, to time.Time) *playlist.Multivariant {
	if len(packs) == 0 {
		return nil
	}
	lasts, has, best := map[string]int64{}, map[string]bool{}, ""
	count := func(text string, millis int64) {
		if lasts[text] += max(1, millis); text != "" && (best == "" || lasts[text] > lasts[best]) {
			best = text
		}
	}
	for _, p := range packs {
		count(p.multivariant, min(p.id.end, to.UnixMilli())-p.id.start)
		for name := range p.renditions {
			has[name] = true
		}
	}
	if at, ok := c.begins(""); ok && c.View.Past() != nil && (at.Before(to) || best == "") {
		count(string(c.View.Past().Append(nil)), min(to.UnixMilli(), time.Now().UnixMilli())-at.UnixMilli())
	}
	m, err := playlist.ParseMultivariant([]byte(best))
	if err != nil {
		return nil
	}
	lacks := func(uri string) bool { return !has[renditionOf(uri)] && !c.hasFrom(renditionOf(uri), to) }
	m.Variants = slices.DeleteFunc(m.Variants, func(v playlist.Variant) bool { return lacks(v.URI) })
	m.Renditions = slices.DeleteFunc(m.Renditions, func(r playlist.Rendition) bool { return r.URI != "" && lacks(r.URI) })
	if len(m.Variants) == 0 {
		return nil
	}
	return m
}
