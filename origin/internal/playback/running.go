package playback

import (
	"slices"
	"strings"
	"time"

	"weir/internal/web"
	"weir/origin/internal/dvr"
	"weir/origin/internal/response"
	"weir/playlist"
)

// OverUntil returns the last whole second at which a span may end for all renditions of m to answer.
func (c *Channel) OverUntil(m *playlist.Multivariant) time.Time {
	now, all := time.Now(), *c.renditions.Load()
	until := now
	look := func(uri string) {
		name, _, _ := strings.Cut(uri, "/")
		if r := all[name]; r != nil {
			// Nothing more is expected of a rendition that is a window behind.
			past := r.Past()
			if end := slices.MaxFunc([]time.Time{past.Edge, now.Add(-past.Window)}, time.Time.Compare); !past.Over && end.Before(until) {
				until = end
			}
		}
	}
	for _, v := range m.Variants {
		look(v.URI)
	}
	for _, r := range m.Renditions {
		look(r.URI)
	}
	return until.Truncate(time.Second).UTC()
}

// ServeRunning responds for a span that is not over, as IPTV apps name the running programme. The renditions are those of
// the span that ends at until. Their playlists are finished, so that all players begin at the start: in one that grows,
// those built on FFmpeg begin at the live edge. Kodi asks for the rest when it reaches the end.
func ServeRunning(req *web.Request, m playlist.Multivariant, start, until time.Time, renderings dvr.Counter) *web.Response {
	if !until.After(start) {
		return response.NotFound("not_yet", "nothing of that time is published yet", response.Soon)
	}
	dir := "../" + playlist.Span{Start: start, End: until}.String() + "/"
	m.Variants, m.Renditions = slices.Clone(m.Variants), slices.Clone(m.Renditions)
	for i := range m.Variants {
		m.Variants[i].URI = dir + m.Variants[i].URI
	}
	for i := range m.Renditions {
		if r := &m.Renditions[i]; r.URI != "" { // else it is within the variants
			r.URI = dir + r.URI
		}
	}
	return response.Render(m.Append, renderings)().Response(req, response.CacheFor(response.Soon, "", response.WhileAway))
}
