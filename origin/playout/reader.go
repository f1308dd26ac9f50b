package playout

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"path"

	"weir/internal/media"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/output/twins"
)

// A reader reads programmes from the sources of an origin.
type reader struct {
	origin          web.Handler
	segmentDuration segmentDuration

	variant watermark.Variant // in which it reads watermarked segments
	pattern *string           // is set to that of the first of those; nil: nobody needs it
}

// A file is a segment or an init segment of a programme. The zero value is none.
type file struct {
	*directory
	media.Location
}

// A directory is where the files of a track are.
type directory struct{ programme, track string }

func (f file) exists() bool { return f.directory != nil }
func (f file) path() string { return path.Join(f.programme, f.track, f.Name) }

// withSource returns what f reads from the source of the programme at dir. What that lacks is requested as viewers
// request it, since the other origin of a pair may have it. Errors name the file.
func withSource[T any](ctx context.Context, r reader, dir, file string, f func(media.Source) (T, error)) (value T, err error) {
	var src media.Source
	if finder, ok := r.origin.(media.Finder); ok {
		src, _, _ = finder.Source(ctx, dir) // the request fails alike
	}
	if src != nil {
		value, err = f(src)
	}
	if src == nil || err != nil && web.StatusOf(err) == http.StatusNotFound {
		value, err = f(requested{r.origin, dir, r.variant})
	}
	if _, malformed := err.(hls.ParseError); malformed {
		return value, unfit("%s: %v", file, err)
	}
	return value, readError(file, err)
}

// readError returns the error for a file that could not be read; nil stays nil.
func readError(file string, err error) error {
	if err == nil {
		return nil
	}
	if status := web.StatusOf(err); status == http.StatusNotFound || status == http.StatusGone {
		err = errGone
	}
	return fmt.Errorf("read %s: %w", file, err)
}

// get returns a file of at most limit bytes. A range from its start may be longer than the file.
func (r reader) get(ctx context.Context, f file, limit int64) ([]byte, error) {
	return withSource(ctx, r, f.programme, f.path(), func(src media.Source) ([]byte, error) {
		opened, err := src.Open(ctx, f.track, f.Name)
		if err != nil {
			return nil, err
		}
		if twins.AreIn(opened.Segment.Init) {
			data, err := twins.Read(ctx, &opened, f.Name, r.variant)
			if err != nil {
				return nil, err
			}
			opened.Body = web.Bytes(data)
		}
		if r.pattern != nil {
			*r.pattern = cmp.Or(*r.pattern, twins.PatternIn(opened.Fields))
		}
		body := opened.Body
		if f.Length > 0 && (f.Offset > 0 || body.Len() > f.Length) {
			body = web.Section(body, f.Offset, f.Length)
		}
		defer body.Close()
		if b, ok := body.(interface{ Start(context.Context) error }); ok { // which tells what is gone from a failure
			if err := b.Start(ctx); err != nil {
				return nil, err
			}
		}
		data, err := web.ReadAll(ctx, body, limit)
		if f.Length > 0 { // the body's length may not have been known
			data = data[:min(int64(len(data)), f.Length)]
		}
		return data, err
	})
}
