package playout

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/web"
	"weir/origin/internal/response"
	"weir/playlist"
)

const (
	indexName = "index.m3u8"
	// blockFor is the longest that a request waits for a segment: players give up after 10 s.
	blockFor = 9 * time.Second
	slew     = 5 * time.Millisecond // by which a timer may be early, while the clock is being corrected
	maxSpan  = 24 * time.Hour
	maxSpans = 64 // playlists over the past that a channel keeps
)

// A version is a media playlist that is rendered once, at the first request for it.
type version struct {
	of          *history
	first, last int64
	render      func() (*response.Playlist, error)
}

// versions are the playlists of a channel that were requested.
type versions struct {
	mu    sync.Mutex // guards the maps
	live  map[string]*version
	shown map[string]*response.Playlist // the newest of live that could be rendered
	spans map[string]*version
}

// get returns a playlist from one of the maps, or renders it. A failure is not kept.
func (v *versions) get(in map[string]*version, most int, key string, want version) (*response.Playlist, error) {
	v.mu.Lock()
	is := in[key]
	if is == nil || is.of != want.of || is.first != want.first || is.last != want.last {
		for other := range in {
			if len(in) < most {
				break
			}
			delete(in, other)
		}
		want.render = sync.OnceValues(want.render)
		is, in[key] = &want, &want
	}
	v.mu.Unlock()
	text, err := is.render()
	if err != nil {
		v.mu.Lock()
		defer v.mu.Unlock()
		if in[key] == is {
			delete(in, key)
		}
	}
	return text, err
}

// orShown remembers the newest playlist of a rendition, or returns it in place of one that failed.
func (v *versions) orShown(name string, text *response.Playlist) *response.Playlist {
	v.mu.Lock()
	defer v.mu.Unlock()
	if text != nil {
		v.shown[name] = text
	}
	return v.shown[name]
}

// serve responds to a GET or HEAD for a file of the channel: the request's path behind its name.
func (c *channel) serve(ctx context.Context, req *web.Request, file string) (response.Kind, *web.Response, error) {
	h := c.history.Load()
	if h == nil {
		if c.tried.Load() {
			return response.Other, offAir(), nil
		}
		_, err := c.unreadable(errNotRead)
		return response.Other, nil, err
	}
	if strings.HasSuffix(file, "/"+indexName) {
		h = c.toList()
	}
	name, rest, _ := strings.Cut(file, "/")
	if text, ok := strings.CutPrefix(name, playlist.SpanMark); ok {
		return c.servePast(ctx, req, h, text, rest)
	}
	if file == indexName {
		x := h.editions[h.at(c.last())].plan
		if x == nil {
			return response.Multivariant, offAir(), nil
		}
		return response.Multivariant, x.text().Response(req, response.CacheFor(2*time.Second, ", stale-while-revalidate=5", response.WhileAway)), nil
	}
	r, ok := h.renditions[name]
	switch {
	case !ok:
		return response.Other, noRendition(name), nil
	case rest == indexName:
		resp, err := c.serveLive(ctx, req, r, name)
		return response.MediaPlaylist, resp, err
	}
	return c.serveMedia(ctx, req, h, r, rest)
}

func offAir() *web.Response {
	return response.NotFound("not_yet", "the channel has no programme that it can air", response.Soon)
}

func noRendition(name string) *web.Response {
	return response.NotFound("no_such_rendition", "no such rendition: "+response.Quote(name), response.Soon)
}

var (
	errNothing     = errors.New("there are no segments")
	errOtherFormat = errors.New("the programmes have no such rendition")
)

// serveLive responds with the newest version of a playlist, or waits for the one that the directives ask for.
func (c *channel) serveLive(ctx context.Context, req *web.Request, r rendition, name string) (*web.Response, error) {
	d, err := playlist.ParseDirectives(req.Query)
	if err != nil {
		return nil, response.Errorf(http.StatusBadRequest, "directive", "%s: %w", name, err)
	}
	if err := c.await(ctx, d.MSN); err != nil {
		return nil, err
	}
	last := c.last() // before the history, which is replaced before its changes are due
	h := c.history.Load()
	listed := last
	if e := h.editions[h.at(last)]; e.plan == nil { // the playlist stalls while its media can be fetched
		if listed = e.From - 1; listed-c.window < last-c.depth {
			return offAir(), nil
		}
	}
	text, err := c.versions.get(c.versions.live, len(h.renditions)+1, name, version{h, 0, listed, func() (*response.Playlist, error) { return c.renderLive(h, r, listed) }})
	switch text = c.versions.orShown(name, text); {
	case errors.Is(err, errOtherFormat):
		return response.Status(http.StatusGone, "rendition_gone", err.Error(), response.Soon), nil
	case d.MSN > listed, text == nil, err != nil && d.MSN >= 0:
		return nil, stalled(c.name, err)
	case err != nil: // players wait while a playlist stalls, and many end at an error
		return text.Response(req, response.CacheFor(response.Soon, "", response.WhileAway)), nil
	case d.MSN > listed-c.window: // the URL names the version
		return text.Response(req, response.CacheFor(6*c.segmentDuration.at(1).duration(), "", response.WhileAway)), nil
	}
	fresh := min(time.Until(c.segmentDuration.at(last+2).time()), c.segmentDuration.at(1).duration())
	return text.Response(req, response.CacheFor(fresh, response.WhileRevalidating, response.WhileAway)), nil
}

func stalled(channel string, why error) error {
	if why == nil {
		why = errors.New("the segment is not published yet")
	}
	e := response.Errorf(http.StatusServiceUnavailable, "no_new_segment", "channel %s: %v", channel, why)
	e.RetryAfter = time.Second
	return e
}

// await returns when segment n is listed, or has been waited for long enough.
func (c *channel) await(ctx context.Context, n int64) error {
	switch last := c.last(); {
	case n <= last:
		return nil
	case n > last+2: // "the server SHOULD immediately return Bad Request": HLSbis 6.2.5.2
		return response.Errorf(http.StatusBadRequest, "directive", "channel %s: _HLS_msn=%d is more than two segments ahead of %d", c.name, n, last)
	}
	timer := time.NewTimer(min(blockFor, time.Until(c.segmentDuration.at(n+1).time())+slew))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-c.dismissed:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}

// renderLive renders the window that ends with segment last. It reads nothing, so that no request waits for storage.
func (c *channel) renderLive(h *history, r rendition, last int64) (*response.Playlist, error) {
	first := last - c.window + 1
	if floor := c.floor.Load(); floor <= last { // else the clock was set back
		first = max(first, floor)
	}
	list := slices.Collect(h.stretches(first, last))
	if len(list) == 0 || list[len(list)-1].next != last+1 {
		return nil, errNothing
	}
	programmes := make([]*programme, len(list))
	for i := len(list) - 1; i >= 0; i-- {
		p, err := c.cache.peek(list[i].of)
		if i+1 < len(list) && (isGone(err) || !follows(&list[i], &list[i+1])) {
			list, programmes = list[i+1:], programmes[i+1:]
			break
		}
		if programmes[i] = p; err != nil {
			return nil, err
		}
	}
	m, err := c.list(h, r, "", list, programmes)
	if err != nil {
		return nil, err
	}
	if c.segmentDuration.at(1).duration() < blockFor {
		m.Control = &playlist.Control{CanBlockReload: true}
	}
	return response.Render(m.Append, c.metrics.renderings, response.PublishingField, "schedule"+strconv.Itoa(c.segmentDuration.seconds()))(), nil
}

// list returns a playlist of stretches that follow each other. prefix comes before its URIs.
func (c *channel) list(h *history, r rendition, prefix string, list []stretch, programmes []*programme) (*playlist.Media, error) {
	m := &playlist.Media{TargetDuration: c.segmentDuration.target(), MediaSequence: uint64(list[0].first), DiscontinuitySequence: uint64(list[0].timeline), EmitDiscontinuitySequence: true}
	for i := range list {
		s, p := &list[i], programmes[i]
		t, extension := p.trackFor(r)
		if r.Kind == kindSubtitles {
			t = p.lead()
		} else if t == nil {
			return nil, errOtherFormat
		}
		x, id, first := t.periods[s.index], s.id(c.segmentDuration), c.segmentDuration.from(s.start)
		lead := p.lead().periods[s.index].starts
		end, cuts := s.shown(c.segmentDuration, lead), s.cuts(c.segmentDuration, x.starts, lead)
		// Where the histories of two origins are joined, two plans may have one number.
		breaks := i > 0 && (s.timeline != list[i-1].timeline || h.editions[s.edition].Plan != h.editions[list[i-1].edition].Plan)
		var init *playlist.Map
		if x.init.exists() && r.Kind != kindSubtitles {
			init = &playlist.Map{URI: prefix + initName(id, first)}
		}
		date := func(n int64) millis {
			j, left := int(n-first), millis(len(cuts)-1)-millis(n-first)
			if left == 0 {
				return h.dateAtSeam(s.edition, n, s.start+end)
			}
			return h.dateAtSeam(s.edition, n, s.start+min(x.starts[cuts[j]], end-left))
		}
		for n := s.first; n < s.next; n++ {
			files := x.files[cuts[n-first]:cuts[n-first+1]]
			m.Segments = append(m.Segments, playlist.Segment{
				URI: prefix + segmentName(id, n, extension), Map: init, ProgramDateTime: date(n).time(), Duration: max(1, date(n+1)-date(n)).duration(),
				Discontinuity: n == s.first && breaks,
				Gap:           r.Kind != kindSubtitles && !slices.ContainsFunc(files, file.exists),
			})
		}
	}
	return m, nil
}

// servePast responds to a request for what lies behind a span in the channel's path.
func (c *channel) servePast(ctx context.Context, req *web.Request, h *history, text, file string) (response.Kind, *web.Response, error) {
	if c.dvr == 0 {
		return response.Other, response.NotFound("no_dvr", "the channel has no DVR (channels.*.dvr)", time.Minute), nil
	}
	span, err := playlist.ParseSpan(text)
	if err == nil && span.End.Sub(span.Start) > maxSpan {
		err = errors.New("is longer than 24 hours")
	}
	if err != nil {
		return response.Other, nil, response.Errorf(http.StatusBadRequest, "bad_time",
			"channel %s: @%s %w: write @START to watch from there on, @START-END for what is over, each as 20261125T201500Z (UTC)", c.name, response.Quote(text), err)
	}
	last, start, end := c.last(), instant(span.Start), instant(span.End)
	if span.Open() {
		end = start + millisOf(min(c.dvr, maxSpan))
	}
	// A segment lies within a segment duration of its instant.
	oldest, first, final := max(h.born, last-c.depth), c.segmentDuration.from(start)-2, c.segmentDuration.from(end)+1
	switch {
	case !span.Open() && final > last:
		return response.Other, response.NotFound("not_over", "the span is not over yet: @START alone follows it", response.Soon), nil
	case first > last:
		return response.Other, response.NotFound("not_yet", "nothing of that time is published yet", response.Soon), nil
	case final < oldest, span.Open() && first < oldest-2:
		return response.Other, response.NotFound("expired", "the channel's DVR begins at "+c.segmentDuration.at(oldest).time().Format(playlist.SpanTime)+" (channels.*.dvr)", response.Soon), nil
	}
	want := version{of: h, first: max(first, oldest), last: min(final, last)}
	life := response.CacheFor(c.segmentDuration.at(1).duration()/2, response.WhileRevalidating, response.WhileAway)
	if final <= last && first >= oldest {
		life = response.CacheFor(min(time.Hour, c.segmentDuration.at(first-last+c.depth).duration()), response.WhileRevalidating, response.WhileAway)
	}
	if file == indexName {
		for s := range h.stretches(max(want.first, min(first+2, last)), want.last) {
			return response.Multivariant, h.editions[s.edition].plan.text().Response(req, response.CacheFor(10*time.Second, "", response.WhileAway)), nil
		}
		return response.Multivariant, nothingAired(), nil
	}
	name, rest, _ := strings.Cut(file, "/")
	r, ok := h.renditions[name]
	if !ok || rest != indexName {
		return response.Other, noRendition(file), nil
	}
	want.render = func() (*response.Playlist, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), blockFor) // others may wait for it too
		defer cancel()
		return c.renderPast(ctx, h, r, want.first, want.last, start, end, span.Open(), final <= last)
	}
	list, err := c.versions.get(c.versions.spans, maxSpans, span.String()+"/"+name, want)
	switch {
	case errors.Is(err, errNothing), errors.Is(err, errOtherFormat):
		return response.MediaPlaylist, nothingAired(), nil
	case err != nil:
		resp, err := c.unreadable(err)
		return response.MediaPlaylist, resp, err
	}
	return response.MediaPlaylist, list.Response(req, life), nil
}

func nothingAired() *web.Response {
	return response.NotFound("expired", "nothing of that time is kept", response.Soon)
}

// renderPast renders those of the segments from first to last that overlap start and end. The playlist ends early
// where the channel was off the air.
func (c *channel) renderPast(ctx context.Context, h *history, r rendition, first, last int64, start, end millis, open, over bool) (*response.Playlist, error) {
	var list []stretch
	var programmes []*programme
	for s := range h.stretches(first, last) {
		p, err := c.cache.get(ctx, s.of)
		if err != nil && !isGone(err) {
			return nil, err
		}
		if n := len(list); n > 0 && (err != nil || !follows(&list[n-1], &s)) {
			if c.segmentDuration.at(list[n-1].next) > start {
				over = true
				break
			}
			list, programmes = nil, nil // they are before the span
		}
		if err == nil {
			list, programmes = append(list, s), append(programmes, p)
		}
	}
	if len(list) == 0 {
		return nil, errNothing
	}
	m, err := c.list(h, r, "../../"+r.name()+"/", list, programmes)
	if err != nil {
		return nil, err
	}
	m.Segments = slices.DeleteFunc(m.Segments, func(s playlist.Segment) bool { return instant(s.ProgramDateTime) >= end })
	for len(m.Segments) > 0 && (m.Segments[0].Discontinuity || instant(m.Segments[0].ProgramDateTime.Add(m.Segments[0].Duration)) <= start) {
		if s := &m.Segments[0]; s.Discontinuity {
			s.Discontinuity, m.DiscontinuitySequence = false, m.DiscontinuitySequence+1
		} else {
			m.Segments, m.MediaSequence = m.Segments[1:], m.MediaSequence+1
		}
	}
	if len(m.Segments) == 0 {
		return nil, errNothing
	}
	if m.Type, m.EndList = playlist.VOD, over; open {
		offset := max(0, start-instant(m.Segments[0].ProgramDateTime))
		m.Type, m.Start = playlist.Event, &playlist.Start{Offset: offset.duration(), Precise: offset > 0}
	}
	return response.Render(m.Append, c.metrics.renderings)(), nil
}
