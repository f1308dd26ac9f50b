package playout

import (
	"context"
	"errors"
	"net/http"
	"path"
	"slices"
	"time"

	"weir/internal/media"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

const (
	maxSpan  = 24 * time.Hour
	maxSpans = 64 // listings of the past that a channel keeps
)

var errNothingAired = response.Absent("expired", "nothing of that time is kept", response.Soon)

// A span is the source for some of a channel's past.
type span struct {
	at          playlist.Span
	channel     *channel
	of          *history
	start, end  millis
	first, last int64     // the segments that may overlap start and end, as far as they can be fetched
	described   int64     // the segment whose plan describes the span
	until       time.Time // the latest end of a span that is over
	over        bool      // no segment will follow
	caching     media.Caching
}

// Past implements [media.Recorded].
func (c *channel) Past(text string) (media.Source, error) {
	if c.dvr == 0 {
		return nil, response.Absent("no_dvr", "the channel has no DVR (channels.*.dvr)", time.Minute)
	}
	s, err := playlist.ParseSpan(text)
	if err == nil && s.End.Sub(s.Start) > maxSpan {
		err = errors.New("is longer than 24 hours")
	}
	if err != nil {
		return nil, response.Errorf(http.StatusBadRequest, "bad_time",
			"channel %s: @%s %w: write @START to watch from there on, @START-END for what is over, each as 20261125T201500Z (UTC)", c.name, response.Quote(text), err)
	}
	h, every := c.toList(), c.segmentDuration
	last, start, end := c.last(), instant(s.Start), instant(s.End)
	if s.Open() {
		end = start + millisOf(min(c.dvr, maxSpan))
	}
	// A segment lies within a segment duration of its instant.
	oldest, first, final := max(h.firstListed, c.oldest(last)), every.from(start)-2, every.from(end)+1
	switch {
	case first > last:
		return nil, response.Absent("not_yet", "nothing of that time is published yet", response.Soon)
	case final < oldest, s.Open() && first < oldest-2:
		return nil, response.Absent("expired", "the channel's DVR begins at "+every.at(oldest).time().Format(playlist.SpanTime)+" (channels.*.dvr)", response.Soon)
	}
	life := every.at(1).duration() / 2
	if final <= last && first >= oldest {
		life = min(time.Hour, every.at(first-last+c.depth).duration())
	}
	return &span{at: s, channel: c, of: h, start: start, end: end, first: max(first, oldest), last: min(final, last),
		until: every.at(last - 1).time().Truncate(time.Second), described: max(first, oldest, min(first+2, last)), over: final <= last, caching: cacheFor(life, response.WhileRevalidating)}, nil
}

// Describe implements [media.Source].
func (p *span) Describe(context.Context) (*media.Presentation, media.Caching, error) {
	for s := range p.of.stretches(p.described, p.last) {
		whole := p.of.editions[s.edition].plan.presentation
		if !p.over && !p.at.Open() { // as apps name the running programme
			return dvr.Describe(whole, p.at, p.until, nil)
		}
		return media.Once(&whole.Memo, "span", func() *media.Presentation { // which has no I-frame playlists
			return &media.Presentation{Variants: whole.Variants, Alternatives: whole.Alternatives, Independent: whole.Independent}
		}), cacheFor(10*time.Second, ""), nil
	}
	return nil, media.Caching{}, errNothingAired
}

// Open implements [media.Source]. The files are those of the channel.
func (p *span) Open(_ context.Context, track, name string) (media.File, error) {
	return media.File{}, response.NoRendition(path.Join(track, name), response.Soon)
}

// List implements [media.Source].
func (p *span) List(ctx context.Context, track string, _ media.Query) (*media.Listing, media.Caching, error) {
	r, ok := p.of.renditions[track]
	if !ok {
		return nil, p.caching, response.NoRendition(track+"/"+hls.Index, response.Soon)
	}
	if !p.over && !p.at.Open() {
		return nil, p.caching, dvr.NotOver()
	}
	v := &p.channel.versions
	l, err := v.get(v.spans, maxSpans, p.at.String()+"/"+track, version{p.of, p.first, p.last, func() (*media.Listing, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), blockFor) // others may wait for it too
		defer cancel()
		return p.list(ctx, r)
	}})
	switch {
	case errors.Is(err, errNothing), errors.Is(err, errOtherFormat):
		err = errNothingAired
	case err != nil:
		err = p.channel.unreadable(err)
	}
	return l, p.caching, err
}

// list lists the segments that overlap the span. It ends early where the channel was off the air.
func (p *span) list(ctx context.Context, r rendition) (*media.Listing, error) {
	c, over := p.channel, p.over
	var list []stretch
	var programmes []*programme
	for s := range p.of.stretches(p.first, p.last) {
		x, err := c.cache.get(ctx, s.of)
		if err != nil && !isGone(err) {
			return nil, err
		}
		if n := len(list); n > 0 && (err != nil || !canFollow(&list[n-1], &s)) {
			if c.segmentDuration.at(list[n-1].next) > p.start {
				over = true
				break
			}
			list, programmes = nil, nil // they are before the span
		}
		if err == nil {
			list, programmes = append(list, s), append(programmes, x)
		}
	}
	all, err := c.segments(p.of, r, list, programmes)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(s media.Segment) bool { return instant(s.Date) >= p.end })
	for len(all) > 0 && instant(all[0].End()) <= p.start {
		all = all[1:]
	}
	if len(all) == 0 {
		return nil, errNothing
	}
	return &media.Listing{Track: r.name(), Span: p.at, Segments: all, Target: c.segmentDuration.target(), Ended: over, Runs: runs{c, p.of, r, list, programmes}}, nil
}
