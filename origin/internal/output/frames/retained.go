package frames

import (
	"context"

	"weir/internal/media"
)

// An orRetained describes and lists what its source retains, once that is withdrawn. A move can withdraw a channel
// between any two calls.
type orRetained struct{ media.Source }

// Describe implements [media.Source].
func (s orRetained) Describe(ctx context.Context) (*media.Presentation, media.Caching, error) {
	p, caching, err := s.Source.Describe(ctx)
	if retained := retainedOf(s.Source); retained != nil && isAbsent(err) {
		return retained.Describe(ctx)
	}
	return p, caching, err
}

// List implements [media.Source].
func (s orRetained) List(ctx context.Context, track string, q media.Query) (*media.Listing, media.Caching, error) {
	l, caching, err := s.Source.List(ctx, track, q)
	if retained := retainedOf(s.Source); retained != nil && isAbsent(err) {
		return retained.List(ctx, track, q)
	}
	return l, caching, err
}
