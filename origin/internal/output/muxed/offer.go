// Package muxed renders a variant together with its audio, from any [media.Source]: as chunks of an endless transport
// stream, or as one file. Package progressive says how viewers receive them.
package muxed

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/internal/output/frames"
	"weir/origin/internal/output/twins"
	"weir/origin/internal/response"
	"weir/playlist"
)

// ServeStreamOffer responds with the first chunk of each variant, or of the selected track.
func ServeStreamOffer(ctx context.Context, req *web.Request, sel media.Selection, _ response.Counter) (*web.Response, media.Caching, error) {
	src, planned, err := published(ctx, req, sel)
	if err != nil {
		return nil, media.Caching{}, err
	}
	return offer(ctx, sel, progressive.Stream, frames.Variants, func(track string) (progressive.Variant, error) {
		at, end, _, err := frames.Start(ctx, src, track)
		if err != nil {
			return progressive.Variant{}, err
		}
		l, _, err := src.List(ctx, track, media.Query{})
		if err != nil {
			return progressive.Variant{}, err
		}
		v := progressive.Variant{End: end, Live: l.Live != nil}
		if !planned.IsZero() {
			v.End = frames.TimeOf(planned, l)
		}
		if v.Live && req.Header.Has(progressive.FirstField) {
			at = frames.First(l)
		}
		if v.Live {
			at = afterChanges(ctx, src, l, at)
		}
		v.Path = sel.Title + "/" + track + "/" + progressive.ChunkName(at.Number, at.Time)
		if planned.IsZero() && hasFile(l) {
			v.Whole = sel.Title + "/" + l.Span.String() + "/" + track + "/" + progressive.Whole
		}
		return v, nil
	})
}

// published returns the source in which a stream starts. A span that is not over has no listing yet, so that is its
// published part, and the stream goes on to the span's end. For any other selection, end is zero.
func published(ctx context.Context, req *web.Request, sel media.Selection) (_ media.Source, end time.Time, _ error) {
	p, _, err := sel.Describe(ctx)
	text, _, _ := strings.Cut(strings.TrimPrefix(req.Path, sel.Title+"/"+playlist.SpanMark), "/")
	span, none := playlist.ParseSpan(text)
	whole, recorded := sel.Whole.(media.Recorded)
	if err != nil || none != nil || !recorded || p.Span.Open() {
		return sel.Source, end, nil // offer reports the error
	}
	src, err := whole.Past(p.Span.String()[len(playlist.SpanMark):])
	return src, span.End, err
}

// ServeFileOffer responds with the file of each variant, or of the selected track. A watermarked title differs for each
// viewer, and has its stream in their place.
func ServeFileOffer(ctx context.Context, req *web.Request, sel media.Selection, renderings response.Counter) (*web.Response, media.Caching, error) {
	if twins.AreOffered(ctx, sel) {
		return ServeStreamOffer(ctx, req, sel, renderings)
	}
	all := func(p *media.Presentation) ([]media.Variant, error) { return frames.Ranked(p), nil }
	return offer(ctx, sel, progressive.File, all, func(track string) (progressive.Variant, error) {
		if a, ok := sel.Whole.(media.Amended); ok {
			track = a.WithAmendments(ctx, track)
		}
		dir := sel.Title + "/" + track
		return progressive.Variant{Path: dir + "/" + progressive.Whole, Matroska: dir + progressive.AsMatroska + "/" + progressive.Whole}, nil
	})
}

// offer responds with the offer for a viewer's name. entry returns that of a track.
func offer(ctx context.Context, sel media.Selection, name string, variants func(*media.Presentation) ([]media.Variant, error),
	entry func(track string) (progressive.Variant, error)) (*web.Response, media.Caching, error) {
	p, caching, err := sel.Describe(ctx)
	if err != nil {
		return nil, caching, err
	}
	if f, err := sel.Whole.Open(ctx, sel.Track, name); err == nil { // FFmpeg and Shaka Packager give media these names
		f.Body.Close()
		return nil, caching, response.Absent("stored_file", "the video has a file of that name", response.Soon)
	}
	if sel.Track != "" {
		one := &media.Presentation{Variants: slices.DeleteFunc(slices.Clone(p.Variants), func(v media.Variant) bool { return v.Track != sel.Track })}
		p = one
		if len(one.Variants) == 0 { // it is audio
			one.Variants = []media.Variant{{Track: sel.Track}}
		}
	}
	ranked, err := variants(p)
	var list []progressive.Variant
	for _, v := range ranked {
		e, failed := entry(v.Track)
		if failed != nil { // the others may be on air
			err = failed
			continue
		}
		if name == progressive.Stream && e.End == 0 {
			caching.Life.All = "max-age=1"
		}
		e.Height, e.Bitrate = v.Height, v.Bandwidth
		list = append(list, e)
	}
	if len(list) == 0 && err != nil {
		return nil, caching, err
	}
	text, err := json.Marshal(list)
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", progressive.OfferType, "Cache-Control", caching.Life.All), caching, err
}
