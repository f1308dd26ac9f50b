package archive

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// Source returns a channel as viewers see it: from this origin as far as that has it, and else from the bucket
// and the disks of its fleet.
func (a *Archive) Source(c *Channel) media.Source { return &source{a, c} }

type source struct {
	a *Archive
	c *Channel
}

// own returns the channel as this origin alone has it.
func (s *source) own() media.Source {
	if s.c.View == nil {
		return media.Absent{Err: response.NoChannel(s.c.Name)}
	}
	return s.c.View
}

func (s *source) Describe(ctx context.Context) (*media.Presentation, media.Caching, error) {
	return s.own().Describe(ctx)
}

func (s *source) List(ctx context.Context, track string, q media.Query) (*media.Listing, media.Caching, error) {
	return s.own().List(ctx, track, q)
}

// KeyFrames implements [media.Seekable].
func (s *source) KeyFrames(track string) (*media.Listing, media.Caching, error) {
	if s.c.View == nil {
		return nil, media.Caching{}, response.NoChannel(s.c.Name)
	}
	return s.c.View.KeyFrames(track)
}

// Retained implements [media.Retaining].
func (s *source) Retained() media.Source {
	if s.c.View == nil {
		return nil
	}
	return s.c.View.Retained()
}

func (s *source) Open(ctx context.Context, track, name string) (media.File, error) {
	f, absent := s.own().Open(ctx, track, name)
	if absent == nil || web.StatusOf(absent) != http.StatusNotFound || !s.c.mayBeArchived(track, name) {
		return f, absent
	}
	kind, open := response.Segment, s.openSegment
	if strings.HasPrefix(name, media.InitPrefix) {
		kind, open = response.Init, s.openInit
	}
	if f, err := open(ctx, track, name); f.Body != nil || err != nil {
		return f, err
	}
	if s.c.View != nil {
		absent = response.CountedAs(kind, absent)
	}
	return f, absent
}

// Past implements [media.Recorded].
func (s *source) Past(text string) (own media.Source, err error) {
	if s.c.View == nil {
		err = response.NoChannel(s.c.Name)
	} else {
		own, err = s.c.View.Past(text)
	}
	span, invalid := playlist.ParseSpan(text)
	if invalid != nil || s.c.removed() {
		return own, err
	}
	if err != nil {
		own = media.Absent{Err: response.CountedAs(response.Other, err)}
	}
	p := &past{Source: own, a: s.a, c: s.c, span: span, from: later(span.Start, time.Now().Add(-s.c.Depth)), to: span.End}
	if span.Open() {
		p.from, p.to = span.Start, span.Start.Add(Reach(s.c.DVR, s.c.Depth))
	}
	return p, nil
}

func (c *Channel) removed() bool { return c.View != nil && c.View.Removed() }

func (c *Channel) renditions() map[string]*live.Rendition {
	if c.View == nil {
		return nil
	}
	return c.View.Renditions()
}

// mayBeArchived reports whether a pack may have a file that this origin lacks. None has what viewers ask
// for too early, or a gap in the window: live viewers do not wait for it.
func (c *Channel) mayBeArchived(rendition, name string) bool {
	if _, part := live.ParsePart(name); part || c.removed() || !plain(rendition) || !plain(name) {
		return false
	}
	if strings.HasPrefix(name, media.InitPrefix) {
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
	if first, _, ok := r.From(c.FirstOwn()); !ok || number < first.Number {
		return true
	}
	// Epochs begin with their date. A young one is that of a new leader, which this origin is about to follow.
	return epoch != r.Live.Latest().Epoch && epoch < strconv.FormatInt(time.Now().Add(-time.Minute).UnixMilli(), 36)
}

// openInit and openSegment return no body and no error if neither the bucket nor a disk has the file.
func (s *source) openInit(ctx context.Context, track, name string) (_ media.File, failure error) {
	var i *media.Init
	if !s.c.noBucket {
		i, failure = s.a.init(ctx, s.c.Name, name)
	}
	if i != nil {
		return i.File(s.c.Depth), nil
	}
	i, err := s.a.initOnDisks(ctx, s.c, track, name)
	if i == nil {
		return media.File{}, cmp.Or(failure, err)
	}
	return i.File(s.c.Depth), nil
}

func (s *source) openSegment(ctx context.Context, track, name string) (f media.File, failure error) {
	if !s.c.noBucket {
		var e *entry
		e, failure = s.a.segment(ctx, s.c.Name, track, name)
		if e != nil {
			f, failure = s.openEntry(ctx, track, name, e)
		}
		if f.Body != nil {
			return f, nil
		}
	}
	copies, unread := s.a.copies(ctx, s.c, track, name)
	for _, e := range copies {
		other, err := s.openEntry(ctx, track, name, e)
		if other.Body != nil {
			return other, nil
		}
		if failure == nil {
			f, failure = other, err
		}
	}
	return f, cmp.Or(failure, unread)
}

func (s *source) openEntry(ctx context.Context, track, name string, e *entry) (f media.File, _ error) {
	for again := false; e.hasMedia(); again = true { // the way here may have damaged it
		buf, err := s.a.reader.Get(ctx, s.a.sourceOf(e), e.at)
		switch {
		case err == nil:
			return media.File{Body: buf, Segment: e.Segment, Header: response.SegmentHeader(&e.Segment, name), Left: max(time.Minute, time.Until(e.End().Add(s.c.Depth)))}, nil
		case errors.Is(err, seglog.ErrGone):
			return f, nil
		case !errors.Is(err, seglog.ErrDamaged):
			return f, err
		case again:
			s.a.markDamaged(s.c.Name, track, e, err)
		}
	}
	return media.File{Segment: e.Segment}, response.Gap(name, listingAge)
}

// A past is the source for a span of a channel.
type past struct {
	media.Source // the span as this origin alone has it
	a            *Archive
	c            *Channel
	span         playlist.Span
	from, to     time.Time // what can be listed of it
}

func (p *past) Describe(ctx context.Context) (*media.Presentation, media.Caching, error) {
	return either(ctx, *p, "", func() (*media.Presentation, media.Caching, error) { return p.Source.Describe(ctx) }, (*past).describe)
}

func (p *past) List(ctx context.Context, track string, q media.Query) (*media.Listing, media.Caching, error) {
	own := func() (*media.Listing, media.Caching, error) { return p.Source.List(ctx, track, q) }
	if !plain(track) {
		return own()
	}
	return either(ctx, *p, track, own, (*past).list)
}

// either returns what this origin has of a track, or of all if the name is empty, unless packs add to it.
func either[T any](ctx context.Context, p past, track string, own func() (*T, media.Caching, error),
	archived func(*past, context.Context, string) (*T, media.Caching, error)) (*T, media.Caching, error) {
	c := p.c
	if c.hasFrom(track, p.from) {
		switch x, caching, err := own(); {
		case !c.hasFrom(track, p.from): // its beginning has left the disk meanwhile
		case web.StatusOf(err) == http.StatusNotFound && c.lacks(track, p.from, p.to): // another origin may have had the channel then
			p.c = c.elsewhere()
		default:
			return x, caching, err
		}
	}
	if oldest := time.Now().Add(-c.Depth); p.from.Before(oldest.Add(-grace(c.Depth))) {
		if c.noBucket {
			return own()
		}
		return nil, media.Caching{}, response.Absent("expired", "the channel's archive begins at "+oldest.UTC().Format(playlist.SpanTime)+" (channels.*.archive)", time.Minute)
	}
	select {
	case p.a.spans <- struct{}{}:
		defer func() { <-p.a.spans }()
	case <-ctx.Done():
		return nil, media.Caching{}, context.Cause(ctx)
	}
	if x, caching, err := archived(&p, ctx, track); x != nil || err != nil {
		return x, caching, err
	}
	return own()
}

// begins returns the date of this origin's oldest segment of a rendition, or of any if the name is empty.
func (c *Channel) begins(rendition string) (at time.Time, ok bool) {
	for name, r := range c.renditions() {
		if s, _, has := r.From(c.FirstOwn()); has && (rendition == "" || name == rendition) && (!ok || s.Date.Before(at)) {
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
func (c Channel) elsewhere() *Channel {
	c.View, c.Disk = nil, nil
	return &c
}

// earlier returns the packs for the time between two dates that lies before what this origin has.
func (a *Archive) earlier(ctx context.Context, c *Channel, rendition string, from, to time.Time) ([]*pack, error) {
	if at, ok := c.begins(rendition); ok && at.Before(to) {
		to = at
	}
	return a.stored(ctx, c, rendition, from, to)
}

// checkLength returns an error (400) if more of the bucket lies between two dates than one request may read.
func (c *Channel) checkLength(from, to time.Time) error {
	if most := max(longestSpan, c.DVR); to.Sub(from) > most && time.Since(from) > most {
		return response.Errorf(http.StatusBadRequest, "span_too_long", "channel %s: at most %.0f hours of its archive can be asked for at once", c.Name, most.Hours())
	}
	return nil
}

// list returns the listing of a track; nil: the packs add nothing to what this origin has.
func (p *past) list(ctx context.Context, track string) (_ *media.Listing, none media.Caching, _ error) {
	l, list := &media.Listing{Track: track, Span: p.span, Independent: true}, &dvr.List{Cache: p.a.opts.Playlists, Channel: p.c.Name}
	var own []media.Segment
	var edge time.Time
	target, late := 0, p.c.lateness()
	if _, ok := p.c.begins(track); ok {
		r := p.c.renditions()[track].Past()
		own, target = r.Between(p.from, p.to) // before the bucket is queried: what leaves the disk meanwhile is in both
		own = slices.DeleteFunc(own, func(s media.Segment) bool { return s.Number < p.c.FirstOwn() })
		edge, late, l.Publishing, l.Independent, list.Index, l.Ended = r.Edge, r.Window, r.Epoch, r.Independent, r.Index, r.Over
	}
	packs, err := p.a.earlier(ctx, p.c, track, p.from, p.to)
	if err != nil {
		return nil, none, err
	}
	c := newChain(packs, track, p.from, p.to, own)
	if len(c.entries) == 0 {
		return nil, none, nil
	}
	if last := &c.segments[len(c.segments)-1]; list.Index == nil {
		edge, l.Publishing = last.End(), last.Epoch
		l.Ended = time.Since(edge) > late
	}
	l.Ended = l.Ended || !edge.Before(p.to) || !p.span.Open() && time.Since(p.to) >= late
	list.Slice = c.segments
	if !p.span.Open() {
		if !l.Ended {
			return nil, none, dvr.NotOver()
		}
		list.Slice = dvr.Trim(c.segments)
		if len(list.Slice) == 0 {
			return nil, none, nil
		}
	}
	target = max(target, c.target)
	l.Segments, l.Target = list, time.Duration(dvr.Target(target, list.Slice))*time.Second
	l.Independent, list.Changed = l.Independent && c.independent, c.damaged
	switch td := time.Duration(target) * time.Second; {
	case !l.Ended:
		return l, dvr.CachedFor(td / 2), nil
	case c.covers(p.from, p.to):
		return l, dvr.CachedFor(max(td, min(time.Hour, time.Until(p.from.Add(p.c.Depth))))), nil
	default:
		return l, dvr.CachedFor(max(td, listingAge)), nil
	}
}

// describe returns the tracks that the channel had then; nil: no pack knows them.
func (p *past) describe(ctx context.Context, _ string) (*media.Presentation, media.Caching, error) {
	packs, err := p.a.earlier(ctx, p.c, "", p.from, p.to)
	m := p.c.multivariant(packs, p.to)
	if err != nil || m == nil {
		return nil, media.Caching{}, err
	}
	whole := hls.Presentation(m)
	return dvr.Describe(whole, p.span, p.c.overUntil(whole, packs), func(track string, at time.Time) time.Time {
		if list := newChain(packs, track, at, at.Add(time.Millisecond), nil).segments; len(list) > 0 {
			return list[0].Date
		}
		return at
	})
}

// overUntil returns the last whole second at which a span may end for all renditions of m to respond. packs are the span's.
func (c *Channel) overUntil(m *media.Presentation, packs []*pack) time.Time {
	if _, ok := c.begins(""); ok {
		return c.View.OverUntil(m)
	}
	ends := map[string]time.Time{}
	for _, p := range packs {
		for name, r := range p.renditions {
			ends[name] = later(ends[name], r.entries[len(r.entries)-1].End())
		}
	}
	first := slices.MinFunc(slices.Collect(maps.Values(ends)), time.Time.Compare)
	return later(first, time.Now().Add(-c.lateness())).Truncate(time.Second).UTC()
}

// lateness returns by how much a segment may come to the bucket after its time, while nothing fails.
func (c *Channel) lateness() time.Duration { return period(c.Depth) + 2*time.Minute }

// multivariant returns the playlist that was in force for most of the time from the first pack until to, without
// the renditions that have no segments then; nil: there are no packs, or none has a playlist.
func (c *Channel) multivariant(packs []*pack, to time.Time) *playlist.Multivariant {
	if len(packs) == 0 {
		return nil
	}
	lasts, has, best := map[string]int64{}, map[string]bool{}, ""
	count := func(text string, millis int64) {
		lasts[text] += max(1, millis)
		if text != "" && (best == "" || lasts[text] > lasts[best]) {
			best = text
		}
	}
	for _, p := range packs {
		count(p.multivariant, min(p.id.end, to.UnixMilli())-p.id.start)
		for name := range p.renditions {
			has[name] = true
		}
	}
	if at, ok := c.begins(""); ok && c.View.Recorded() != nil && (at.Before(to) || best == "") {
		count(string(c.View.Recorded().Append(nil)), min(to.UnixMilli(), time.Now().UnixMilli())-at.UnixMilli())
	}
	m, err := playlist.ParseMultivariant([]byte(best))
	if err != nil {
		return nil
	}
	lacks := func(uri string) bool { return !has[hls.TrackOf(uri)] && !c.hasFrom(hls.TrackOf(uri), to) }
	m.Variants = slices.DeleteFunc(m.Variants, func(v playlist.Variant) bool { return lacks(v.URI) })
	m.Renditions = slices.DeleteFunc(m.Renditions, func(r playlist.Rendition) bool { return r.URI != "" && lacks(r.URI) })
	if len(m.Variants) == 0 {
		return nil
	}
	return m
}
