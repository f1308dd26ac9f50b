package live

import (
	"context"

	"weir/internal/media"
)

// Retained implements [media.Retaining].
func (c *Channel) Retained() media.Source {
	if !c.Withdrawn() || c.Removed() {
		return nil
	}
	return retained{c}
}

// A retained is the source of the segments that a withdrawn channel still has in memory.
type retained struct{ *Channel }

// Describe returns the tracks that the channel had last.
func (r retained) Describe(context.Context) (*media.Presentation, media.Caching, error) {
	m := r.past.Load()
	if m == nil {
		return nil, media.Caching{}, r.gone()
	}
	return m.model, media.Caching{}, nil
}

// List implements [media.Source].
func (r retained) List(_ context.Context, track string, _ media.Query) (*media.Listing, media.Caching, error) {
	rendition, err := r.rendition(track)
	if err != nil {
		return nil, media.Caching{}, err
	}
	s := rendition.Live.Latest()
	var list media.Slice
	for i, _ := s.search(rendition.Oldest.Load()); i < s.Len(); i++ {
		list = append(list, s.At(i))
	}
	if len(list) == 0 {
		return nil, media.Caching{}, r.gone()
	}
	return &media.Listing{Track: track, Segments: list, Target: s.TargetDuration(), Ended: true, Live: &media.Live{}}, media.Caching{}, nil
}
