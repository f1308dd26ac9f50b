package live

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"weir/internal/media"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// Past implements [media.Recorded]. A span lists the same segments under the same names as the live window did, so
// that caches have them already.
func (c *Channel) Past(span string) (media.Source, error) {
	if !c.opts.DVR {
		return nil, response.Absent("no_dvr", "the channel has no DVR (channels.*.dvr, store.dir)", time.Minute)
	}
	if c.removed.Load() {
		return nil, c.gone()
	}
	s, err := response.ParseSpan(c.opts.Name, span)
	return &past{c, s}, err
}

// A past is the source for a span of a channel.
type past struct {
	c    *Channel
	span playlist.Span
}

// Describe returns the tracks that the channel had last, without variants that it got only after the span began.
func (p *past) Describe(context.Context) (*media.Presentation, media.Caching, error) {
	m := p.c.past.Load()
	if m == nil {
		return nil, media.Caching{}, notYet()
	}
	model := p.withoutLaterVariants(m.model)
	return dvr.Describe(model, p.span, p.c.OverUntil(model), func(track string, at time.Time) time.Time {
		if r := p.c.Renditions()[track]; r != nil {
			if list, _ := new(r.Past()).Between(at, at.Add(time.Millisecond)); len(list) > 0 {
				return list[0].Date
			}
		}
		return at
	})
}

// withoutLaterVariants leaves out the variants whose recordings begin well after the span does, unless all do. A player
// that switched to one would find no playlist, or one that begins at another time. One that was only late or away stays.
func (p *past) withoutLaterVariants(whole *media.Presentation) *media.Presentation {
	variants := slices.DeleteFunc(slices.Clone(whole.Variants), func(v media.Variant) bool {
		r := p.c.Renditions()[v.Track]
		if r == nil {
			return false
		}
		recorded := r.Past()
		latest := p.span.Start.Add(2 * time.Duration(recorded.Target) * time.Second)
		if oldest, _, ok := recorded.Index.Span(); ok && oldest.Before(latest) {
			return false
		}
		return recorded.Media.Len() == 0 || !recorded.Media.At(0).Date.Before(latest)
	})
	if len(variants) == 0 || len(variants) == len(whole.Variants) {
		return whole
	}
	return &media.Presentation{Variants: variants, Alternatives: whole.Alternatives, Independent: whole.Independent}
}

func (p *past) List(ctx context.Context, track string, _ media.Query) (*media.Listing, media.Caching, error) {
	r, err := p.c.rendition(track)
	if err != nil {
		return nil, media.Caching{}, err
	}
	s := r.Live.Latest()
	if s.isWithheld() && time.Since(s.made) < MaxDoubt && p.span.Open() && !s.Edge.After(p.span.Start.Add(r.DVR)) { // it still grows
		if _, _, err := r.Live.shown(ctx); err != nil {
			return nil, media.Caching{}, err
		}
	}
	return p.c.opts.Pasts.List(p.span, new(r.Past()))
}

func (p *past) Open(_ context.Context, track, name string) (media.File, error) {
	_, err := p.c.rendition(track)
	return media.File{}, response.CountedAs(response.Other, cmp.Or(err, response.NoFile(name, response.Soon)))
}

// OverUntil returns the last whole second at which a span may end for all tracks of p to respond.
func (c *Channel) OverUntil(p *media.Presentation) time.Time {
	now := time.Now()
	until := now
	for _, name := range p.Tracks() {
		if r := c.Renditions()[name]; r != nil {
			// Nothing more is expected of a rendition that is a window behind.
			s := r.Live.Latest()
			if end := slices.MaxFunc([]time.Time{s.Edge, now.Add(-r.Window)}, time.Time.Compare); !s.Over && end.Before(until) {
				until = end
			}
		}
	}
	return until.Truncate(time.Second).UTC()
}

// RecordedSince returns the earliest time at which a span may start, or zero if the channel has no recording.
func (c *Channel) RecordedSince() (since time.Time) {
	if !c.opts.DVR {
		return since
	}
	for _, r := range c.Renditions() {
		recorded := r.Past()
		oldest, _, ok := recorded.Index.Span()
		if !ok && recorded.Media.Len() > 0 {
			oldest, ok = recorded.Media.At(0).Date, true
		}
		oldest = oldest.Add(-time.Duration(recorded.Target) * time.Second)
		if ok && (since.IsZero() || oldest.Before(since)) {
			since = oldest
		}
	}
	return since
}

// Clips reports whether a viewer's path has a span that begins before the oldest recording of a rendition.
func (c *Channel) Clips(path string) bool {
	_, file, _ := strings.Cut(path, "/"+playlist.SpanMark)
	text, _, _ := strings.Cut(file, "/")
	s, err := playlist.ParseSpan(text)
	if err != nil {
		return false
	}
	for _, r := range *c.renditions.Load() {
		if oldest, _, ok := r.Index.Span(); !ok || s.Start.Before(oldest) {
			return true
		}
	}
	return false
}
