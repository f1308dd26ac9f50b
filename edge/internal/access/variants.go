package access

import (
	"slices"

	"weir/internal/protocol/progressive"
	"weir/token"
)

// BestWithin returns the index of the best variant that a limit allows, or -1.
func BestWithin(list []progressive.Variant, most token.Quality) int {
	return slices.IndexFunc(list, func(v progressive.Variant) bool { return WithinLimit(list, v, most) })
}

// WithinLimit reports whether a limit allows a variant of an offer.
func WithinLimit(list []progressive.Variant, v progressive.Variant, most token.Quality) bool {
	if len(list) == 1 { // the tolerance of a rendition's own path
		v.Bitrate -= v.Bitrate / 5
	}
	return token.Quality{Height: v.Height, Bitrate: v.Bitrate}.Within(most)
}
