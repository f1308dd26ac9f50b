package audience

import (
	"math/bits"
	"slices"
)

// fewestSamples is how many samples of a channel [Snapshot.Thinned] leaves alone. With fewer, some edges would have none
// in common with the others, and [Merge] would count their viewers twice behind a round-robin balancer.
const fewestSamples = 32

// Thinned returns a snapshot with the same counts, and at most so many samples of all channels together. Each channel has
// a share by its size. Small ones keep all their samples, also beyond the limit.
func (s *Snapshot) Thinned(most int) *Snapshot {
	all := 0
	for i := range s.Channels {
		all += len(s.Channels[i].Samples)
	}
	if all <= max(most, fewestSamples) {
		return s
	}
	thin := *s
	thin.Channels = slices.Clone(s.Channels)
	for i := range thin.Channels {
		c := &thin.Channels[i]
		share := max(most*len(c.Samples)/all, fewestSamples)
		if len(c.Samples) > share {
			c.Samples = slices.Clone(c.Samples)
			c.thinTo(share)
		}
	}
	return &thin
}

// thinTo halves the samples, in place, until they are few enough.
func (c *Channel) thinTo(most int) {
	for len(c.Samples) > most && c.Shift < 64 {
		c.Shift++
		c.Samples = slices.DeleteFunc(c.Samples, func(s Sample) bool { return bits.LeadingZeros64(s.ID) < int(c.Shift) })
	}
}
