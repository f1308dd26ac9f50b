package playout

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"weir/internal/media"
	"weir/origin/internal/response"
)

// Size implements [media.Sized] for video and audio. It is that of the files which a segment is made of, and reads none.
func (c *channel) Size(ctx context.Context, track, name string) (int64, error) {
	h, last := c.history.Load(), c.last()
	id, rest, _ := strings.Cut(name, "-")
	digits, _, _ := strings.Cut(rest, ".")
	n, err := strconv.ParseInt(digits, 10, 40)
	r, known := h.renditions[track]
	if err != nil || !known || n > last {
		return 0, response.NoFile(name, response.Soon)
	}
	s, ok := h.findStretch(id, n, false, c.oldest(last), last)
	if !ok {
		return 0, response.NoFile(name, response.Soon)
	}
	j := int(n - c.segmentDuration.from(s.start))
	size, err := c.sizeOf(ctx, r, &s.airing, func(x, lead *period) []file {
		cuts := s.cuts(c.segmentDuration, x.starts, lead.starts)
		return x.files[cuts[j]:cuts[j+1]]
	})
	if err != nil || s.rest == nil || n+1 != c.segmentDuration.from(s.end) {
		return size, err
	}
	more, err := c.sizeOf(ctx, r, s.rest, func(x, _ *period) []file { return x.files[:len(s.rest.clipped(x.starts, 0))-1] })
	return size + more, err
}

// sizeOf returns the bytes of some files that an airing has in a rendition.
func (c *channel) sizeOf(ctx context.Context, r rendition, a *airing, some func(x, lead *period) []file) (sum int64, _ error) {
	p, err := c.cache.get(ctx, a.of)
	if err != nil {
		return 0, c.unreadable(err)
	}
	t, _ := p.trackFor(r)
	if t == nil {
		return 0, c.unreadable(errOtherFormat)
	}
	for _, f := range some(t.periods[a.index], p.lead().periods[a.index]) {
		size, err := c.reader.size(ctx, f)
		if err != nil {
			return 0, c.unreadable(err)
		}
		sum += size
	}
	return sum, nil
}

func (r reader) size(ctx context.Context, f file) (int64, error) {
	if !f.exists() || f.Length > 0 {
		return f.Length, nil
	}
	return withSource(ctx, r, f.programme, f.path(), func(src media.Source) (int64, error) {
		if sized, ok := src.(media.Sized); ok {
			return sized.Size(ctx, f.track, f.Name)
		}
		opened, err := src.Open(ctx, f.track, f.Name)
		if err != nil {
			return 0, err
		}
		defer opened.Body.Close()
		if opened.Body.Len() < 0 {
			return 0, errors.New("its length is not known")
		}
		return opened.Body.Len(), nil
	})
}
