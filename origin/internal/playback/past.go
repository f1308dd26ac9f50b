package playback

import (
	"net/http"
	"strings"
	"time"

	"weir/internal/web"
	"weir/origin/internal/dvr"
	"weir/origin/internal/response"
	"weir/playlist"
)

// DVR: /live/{channel}/@{span}/index.m3u8 and .../@{span}/{rendition}/index.m3u8 are playlists
// over the same segments under the same names as live ones, so that caches that have these have
// those.

// servePast responds to a request for what lies behind a span in a channel's path.
func (c *Channel) servePast(req *web.Request, text, file string) (response.Kind, *web.Response, error) {
	if !c.opts.DVR {
		return response.Other, response.NotFound("no_dvr", "the channel has no DVR (channels.*.dvr, store.dir)", time.Minute), nil
	}
	if c.removed.Load() {
		return response.Other, c.gone(), nil
	}
	s, err := parseSpan(c.opts.Name, text)
	if err != nil {
		return response.Other, nil, err
	}
	if file == "index.m3u8" {
		return response.Multivariant, c.servePastMultivariant(req, s), nil
	}
	name, file, _ := strings.Cut(file, "/")
	r := (*c.renditions.Load())[name]
	if r == nil {
		return response.Other, noRendition(name), nil
	}
	if file != "index.m3u8" {
		return response.Other, response.NotFound("no_such_file", "no such file: "+response.Quote(file), response.Soon), nil
	}
	return response.MediaPlaylist, c.opts.Pasts.Respond(req, s, r.Past()), nil
}

// servePastMultivariant responds with what the channel's multivariant playlist said last: URIs in it
// are relative, so it holds for every span. That of an open one says where to begin: hls.js prefers
// what stands there, so that pictures, sound and captions begin at one place.
func (c *Channel) servePastMultivariant(req *web.Request, s playlist.Span) *web.Response {
	m := c.past.Load()
	if m == nil {
		return notYet()
	}
	if until := c.OverUntil(m.says); !s.Open() && s.End.After(until) {
		return ServeRunning(req, *m.says, s.Start, until, c.opts.Renderings)
	}
	text := m.text
	if s.Open() {
		says := *m.says
		says.Start = dvr.StartOf(s, c.firstOf(&says, s.Start))
		text = response.Render(says.Append, c.opts.Renderings)
	}
	return text().Response(req, response.CacheFor(10*time.Second, ", stale-while-revalidate=60", ", stale-if-error=600"))
}

// firstOf returns when the segment of the first variant begins that a date is in; the date itself
// where there is none.
func (c *Channel) firstOf(m *playlist.Multivariant, at time.Time) time.Time {
	if len(m.Variants) > 0 {
		name, _, _ := strings.Cut(m.Variants[0].URI, "/")
		if r := (*c.renditions.Load())[name]; r != nil {
			past := r.Past()
			if list, _ := past.Between(at, at.Add(time.Millisecond)); len(list) > 0 {
				return list[0].Date
			}
		}
	}
	return at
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

// parseSpan reads what follows the mark.
func parseSpan(channel, text string) (playlist.Span, error) {
	s, err := playlist.ParseSpan(text)
	if err != nil {
		return s, response.Errorf(http.StatusBadRequest, "bad_time",
			"channel %s: @%s %w: write @START to watch from there on, @START-END for what is over, both as 20261125T201500Z (UTC) or as Unix seconds", channel, response.Quote(text), err)
	}
	return s, nil
}
