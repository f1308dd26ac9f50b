package playout

import (
	"maps"
	"slices"

	"weir/origin/internal/output/playback"
)

// Aired returns the titles, such as /vod/sintel, that a channel airs, will air, or has in the past that viewers can reach.
// It returns the same slice until the channel's history changes.
func (p *Playout) Aired(channel string) []string {
	if c := p.channel(channel); c != nil {
		if h := c.history.Load(); h != nil {
			return h.titles
		}
	}
	return nil
}

func titlesOf(editions []edition) []string {
	titles := map[string]bool{}
	for i := range editions {
		if x := editions[i].plan; x != nil {
			for name := range x.outlines {
				titles["/"+playback.VOD+"/"+name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(titles))
}
