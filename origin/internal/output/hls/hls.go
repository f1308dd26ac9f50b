// Package hls renders the playlists that viewers receive, from any [media.Source].
//
// Each listing is rendered once in each form, at the first request for it.
//
// EXT-X-MAP is repeated after each discontinuity: without that, Chromium's own player sometimes cannot parse what
// follows. An I-frame playlist has the numbers of the playlist beside it, and a frame lasts until the next segment's.
//
// PART-HOLD-BACK is three parts and HOLD-BACK three target durations. Delta updates of a live playlist skip what is older
// than six, unless it has a discontinuity or was only just listed.
//
// The steady form of a channel has playlists of its own, which name the same segments and no parts. They keep blocking
// reload, by which edges follow them.
package hls

import (
	"context"

	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
	"weir/playlist"
)

// The names of playlists: Index and Steady in the directory of a title or a track, IFrames in that of a track.
const (
	Index   = "index.m3u8"
	Steady  = "steady.m3u8"
	IFrames = "iframes.m3u8"
)

// A Text is a rendered playlist.
type Text interface {
	Response(req *web.Request, life media.Lifetime) *web.Response
}

// Stored is a source that arrived as a folder of HLS. Viewers receive its playlists as they are, unless it is protected.
// Its tracks may lie in directories of any depth, and its files do not say which segments they are.
type Stored interface {
	// Playlist returns the playlist at a path of the folder; nil without an error: that is no playlist's name.
	Playlist(ctx context.Context, file string) (Text, media.Caching, error)
}

// Blocks are segments so many that they keep the text of their playlist in blocks, which [Head] and [Lines] render.
type Blocks interface {
	// Playlist returns nil if the listing has lost its first segments since it was made.
	Playlist(l *media.Listing, gzip, delta bool) Text
}

// Serve responds with the multivariant playlist, or with the media playlist of a track.
func Serve(ctx context.Context, req *web.Request, sel media.Selection, renderings response.Counter) (*web.Response, media.Caching, error) {
	if sel.Track == "" { // "ignore" directives of a multivariant playlist: HLSbis 6.2.5
		p, caching, err := sel.Describe(ctx)
		if err != nil {
			return nil, caching, err
		}
		name := Index
		if sel.Steady {
			name = Steady
		}
		text := media.Once(&p.Memo, name, func() *response.Playlist {
			renderings.Inc()
			return response.NewPlaylist(Multivariant(p, name).Append(nil))
		})
		return text.Response(req, caching.Life), caching, nil
	}
	d, err := playlist.ParseDirectives(req.Query)
	q := media.Query{Wait: d.MSN >= 0, Position: media.Position{Number: uint64(d.MSN), Part: d.Part}, Steady: sel.Steady, HandedOver: sel.Steady}
	if err != nil {
		q, d.Skip = media.Query{Invalid: err}, ""
	}
	for {
		l, caching, err := sel.List(ctx, sel.Track, q)
		if err != nil {
			return nil, caching, err
		}
		b, ok := l.Segments.(Blocks)
		if !ok {
			return render(l, d, renderings).Response(req, caching.Life), caching, nil
		}
		if text := b.Playlist(l, web.AcceptsGzip(&req.Header), d.Skip != "" && !l.Ended); text != nil {
			return text.Response(req, caching.Life), caching, nil
		}
	}
}

// ServeIFrames responds with the I-frame playlist of a track of a [media.Seekable] source. It ignores directives: the
// playlist is for seeking, not for the live edge.
func ServeIFrames(_ context.Context, req *web.Request, sel media.Selection, renderings response.Counter) (*web.Response, media.Caching, error) {
	l, caching, err := sel.Source.(media.Seekable).KeyFrames(sel.Track)
	if err != nil {
		return nil, caching, err
	}
	return render(l, playlist.Directives{}, renderings).Response(req, caching.Life), caching, nil
}

// forms are the playlists of one listing.
type forms struct {
	whole *playlist.Media
	texts media.Memo // by the value of _HLS_skip
}

// render returns the playlist of a listing in the form that _HLS_skip requests.
func render(l *media.Listing, d playlist.Directives, renderings response.Counter) *response.Playlist {
	f := media.Once(&l.Memo, Index, func() *forms { return &forms{whole: Media(l)} })
	skip := d.Skip
	if skip != "YES" && skip != "v2" || d.NeedsWhole(f.whole.Next()) {
		skip = ""
	}
	return media.Once(&f.texts, skip, func() *response.Playlist {
		m := f.whole
		if skip != "" {
			m = delta(l, m, skip == "v2")
			if m == nil {
				return render(l, playlist.Directives{}, renderings)
			}
		}
		renderings.Inc()
		// Room for the usual lines, so that the text is not copied as it grows.
		size := 2048 + len(m.Segments)*(len(f.whole.Segments[0].URI)+len("#EXT-X-PROGRAM-DATE-TIME:2026-11-25T20:15:00.000Z\n#EXTINF:2.002667,\n\n"))
		return response.NewPlaylist(m.Append(make([]byte, 0, size)), Fields(l)...)
	})
}

// Fields returns the names and values of the header fields that the playlist of a listing has.
func Fields(l *media.Listing) []string {
	if l.Publishing == "" {
		return nil
	}
	return []string{response.PublishingField, l.Publishing}
}
