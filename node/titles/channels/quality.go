package channels

import (
	"weir/origin"
	"weir/origin/catalog"
)

// LowestQualities returns the quality of the smallest video of each channel that an origin leads.
func LowestQualities(streams []origin.StreamInfo) map[string]catalog.Quality {
	all := map[string]catalog.Quality{}
	for _, s := range streams {
		for _, r := range s.Renditions {
			if r.Dead || r.Height == 0 || s.Role == "follower" {
				continue
			}
			q := catalog.Quality{Height: r.Height, Bitrate: r.Bandwidth}
			if other, ok := all[s.Channel]; ok {
				q = catalog.Quality{Height: min(q.Height, other.Height), Bitrate: min(q.Bitrate, other.Bitrate)}
			}
			all[s.Channel] = q
		}
	}
	return all
}
