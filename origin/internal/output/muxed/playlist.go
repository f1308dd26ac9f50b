package muxed

import (
	"context"
	"iter"
	"path"
	"slices"
	"strings"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/internal/output/frames"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
)

// Allows reports whether a title of a scheme may be HLS in MPEG-TS. The others encrypt samples, which it would have in the clear.
func Allows(scheme media.Scheme) bool { return scheme == media.Clear || scheme == media.AES128 }

// Fits reports whether a selection can be HLS in MPEG-TS. It does so too if the source fails, which its playlist then says.
func Fits(ctx context.Context, sel media.Selection) bool {
	if !Allows(sel.Scheme) {
		return false
	}
	p, _, err := sel.Describe(ctx)
	if err != nil {
		return true
	}
	variants := frames.Distinct(p)
	for _, v := range variants {
		tracks := []string{v.Track}
		for _, a := range p.Alternatives {
			if a.Kind == media.Audio && a.Group == v.Audio && a.Track != "" {
				tracks = append(tracks, a.Track)
			}
		}
		for _, track := range tracks {
			if l, _, err := sel.Whole.List(ctx, track, media.Query{}); err == nil && checkSegments(l) != nil {
				return false
			}
		}
	}
	return len(variants) > 0
}

// checkSegments refuses a track whose listing shows that it cannot be remuxed. Of a recording, which may list days, it
// looks only at the first segment.
func checkSegments(l *media.Listing) error {
	why := media.Once(&l.Memo, "obstacle", func() string {
		_, long := l.Segments.(hls.Blocks)
		for s := range l.Segments.All() {
			if why := obstacle(&s); why != "" || long {
				return why
			}
		}
		return ""
	})
	if why != "" {
		return frames.Unsupported(l.Track, why)
	}
	return nil
}

// obstacle returns what keeps a segment from being remuxed, as far as its listing tells; "": nothing.
func obstacle(s *media.Segment) string {
	switch ext := strings.ToLower(path.Ext(s.Name())); {
	case s.Tags.Encrypted(), s.Init != nil && slices.ContainsFunc(s.Init.Tracks, func(t cmaf.Track) bool { return t.Protected }):
		return "encrypted segments"
	case ext == ".vtt", ext == ".webvtt":
		return "only subtitles"
	}
	return ""
}

// ServePlaylist responds with the multivariant playlist of HLS in MPEG-TS, or with the media playlist of a track.
func ServePlaylist(ctx context.Context, req *web.Request, sel media.Selection, renderings response.Counter) (*web.Response, media.Caching, error) {
	if sel.Track != "" {
		sel.Source, sel.Steady = remuxed{sel.Source}, true
		return hls.Serve(ctx, req, sel, renderings)
	}
	p, caching, err := sel.Describe(ctx)
	if err != nil {
		return nil, caching, err
	}
	text := media.Once(&p.Memo, progressive.Playlist, func() *response.Playlist {
		renderings.Inc()
		m := hls.Multivariant(withAudioWithin(p), progressive.Playlist)
		for i := range m.Renditions {
			if dir, ok := strings.CutSuffix(m.Renditions[i].URI, "/"+progressive.Playlist); ok {
				m.Renditions[i].URI = subtitlesIn(sel, dir)
			}
		}
		return response.NewPlaylist(m.Append(nil))
	})
	return text.Response(req, caching.Life), caching, nil
}

// withAudioWithin returns a presentation as it is in MPEG-TS: each variant has its audio, and only text is beside them.
func withAudioWithin(p *media.Presentation) *media.Presentation {
	x := &media.Presentation{Variants: frames.Distinct(p), Independent: p.Independent, Start: p.Start, Span: p.Span, Systems: p.Systems, Keys: p.Keys}
	for i := range x.Variants {
		v := &x.Variants[i]
		v.Audio, v.Bandwidth, v.AverageBandwidth = "", progressive.GrossRate(v.Bandwidth), progressive.GrossRate(v.AverageBandwidth)
	}
	for _, a := range p.Alternatives {
		if a.Kind == media.Subtitles || a.Kind == media.Captions {
			x.Alternatives = append(x.Alternatives, a)
		}
	}
	return x
}

// subtitlesIn returns the URI of the playlist that subtitles have in the other forms, from that of their directory.
func subtitlesIn(sel media.Selection, dir string) string {
	if _, stored := sel.Source.(hls.Stored); stored && sel.Scheme == media.Clear {
		return hls.PathOf(dir)
	}
	if sel.Steady {
		return dir + "/" + hls.Steady
	}
	return dir + "/" + hls.Index
}

// A remuxed is a source that lists its segments as those of MPEG-TS. All else that it says of them stays, so the playlists
// of all forms have the same numbers, dates, gaps, discontinuities and keys.
type remuxed struct{ media.Source }

// List implements [media.Source].
func (r remuxed) List(ctx context.Context, track string, q media.Query) (*media.Listing, media.Caching, error) {
	l, caching, err := r.Source.List(ctx, track, q)
	if err == nil {
		err = checkSegments(l)
	}
	if err != nil {
		return nil, caching, err
	}
	return media.Once(&l.Memo, progressive.Playlist, func() *media.Listing { return remuxedListing(l) }), caching, nil
}

func remuxedListing(l *media.Listing) *media.Listing {
	x := &media.Listing{Track: l.Track, Span: l.Span, Segments: renamed{l.Segments}, Events: l.Events, Target: l.Target,
		Independent: l.Independent, Ended: l.Ended, Publishing: l.Publishing}
	if edge := l.Live; edge != nil {
		x.Live = &media.Live{Waits: edge.Waits, Updates: edge.Updates, Unseen: edge.Unseen, Published: edge.Published, Lead: edge.Lead, Removed: edge.Removed}
	}
	if blocks, ok := l.Segments.(hls.Blocks); ok {
		x.Segments = struct {
			media.Segments
			hls.Blocks
		}{x.Segments, blocks}
		x.Mark = func(number uint64) string { return progressive.Playlist + l.MarkAt(number) }
		x.Encrypt = func(s *media.Segment) {
			if l.Encrypt != nil {
				l.Encrypt(s)
			}
			rename(s)
		}
	}
	return x
}

// renamed are segments under the names that they have in MPEG-TS.
type renamed struct{ media.Segments }

// All implements [media.Segments].
func (r renamed) All() iter.Seq[media.Segment] {
	return func(yield func(media.Segment) bool) {
		for s := range r.Segments.All() {
			rename(&s)
			if !yield(s) {
				return
			}
		}
	}
}
