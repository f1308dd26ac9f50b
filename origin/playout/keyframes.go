package playout

import (
	"context"
	"fmt"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/origin/internal/response"
)

// KeyFrames implements [media.Seekable].
func (c *channel) KeyFrames(track string) (*media.Listing, media.Caching, error) {
	if r, ok := c.toList().renditions[track]; ok && r.Height == 0 {
		return nil, media.Caching{}, response.Absent("no_iframes", "the rendition has no video", response.Soon)
	}
	l, caching, err := c.List(context.Background(), track, media.Query{}) // which does not wait
	if err != nil {
		return nil, caching, err
	}
	return media.Once(&l.Memo, media.KeyFrameMark, func() *media.Listing {
		var frames media.Slice
		for s := range l.Segments.All() {
			s.Ext = media.KeyFrameMark + s.Ext
			frames = append(frames, s)
		}
		return &media.Listing{Track: l.Track, Segments: frames, Target: l.Target, KeyFrames: true, Publishing: l.Publishing, Live: &media.Live{}}
	}), caching, nil
}

// keyFrame returns segment j of an airing up to the end of its first key frame; all of it if that is not found.
func (r reader) keyFrame(ctx context.Context, p *programme, t *track, a *airing, j int) ([]byte, error) {
	data, err := r.segment(ctx, p, t, a, j)
	if err != nil || len(data) == 0 {
		return nil, err
	}
	x := t.periods[a.index]
	if !x.init.exists() {
		return media.ThroughKeyFrame(nil, data), nil
	}
	raw, err := r.get(ctx, x.init, maxInit)
	if err != nil {
		return nil, err
	}
	init, err := cmaf.ParseInit(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", x.init.path(), err)
	}
	return media.ThroughKeyFrame(init, data), nil
}
