package quality

import "weir/token"

// MaxBitrate returns a rate in bit/s that admits the renditions within the ceiling, and no higher one; 0 if it leaves none out.
// It lies halfway between two rungs, since the rates of a live channel are measured, and a player may have read other ones.
// depth is as in [Ceiling.Limit].
func (c Ceiling) MaxBitrate(ladder []Rendition) (bitrate int64, depth int) {
	limit, depth := c.Limit(ladder, token.Quality{})
	if limit.Any() {
		return 0, depth
	}
	var best, next int64
	for _, r := range ladder {
		if r.Within(limit) {
			best = max(best, r.Bitrate)
		}
	}
	for _, r := range ladder {
		if r.Bitrate > best {
			next = lower(next, r.Bitrate)
		}
	}
	return best + max(0, next-best)/2, depth
}
