package audience

import (
	"math"
	"math/bits"
)

// leastSamples is how many samples of a channel [Join] may always keep.
const leastSamples = 256

// Join returns the channels of several edges as if one edge had them, for a later [Merge] with others.
// It has each viewer once, and no groups, quality or usage. A channel keeps about as many samples as
// the edge with the most has, so the result is not much larger than one snapshot.
func Join(edge string, snapshots []*Snapshot) *Snapshot {
	joined := &Snapshot{Edge: edge}
	for _, s := range snapshots {
		if s.At.After(joined.At) {
			joined.At = s.At
		}
	}
	for _, m := range Merge(snapshots) {
		c, most := Channel{Name: m.Name, Viewers: m.Viewers, Groups: []Group{{Viewers: m.Viewers}}, Shift: commonShift(m.Edges)}, leastSamples
		for _, p := range m.Edges {
			c.Twice += p.Own.Viewers + p.Own.Twice - p.Viewers
			most = max(most, len(p.Own.Samples))
		}
		latest := latestOf(m.Edges, c.Shift)
		for len(latest) > min(most, c.Viewers) && c.Shift < 64 {
			c.Shift++
			for id := range latest {
				if bits.LeadingZeros64(id) < int(c.Shift) {
					delete(latest, id)
				}
			}
		}
		for id, last := range latest {
			c.Samples = append(c.Samples, Sample{ID: id, Idle: uint16(min(joined.At.UnixMilli()-last.at, math.MaxUint16))})
		}
		joined.Channels = append(joined.Channels, c)
	}
	return joined
}
