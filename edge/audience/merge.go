package audience

import (
	"cmp"
	"maps"
	"math"
	"math/bits"
	"slices"
	"time"
)

// A Merged is the audience of one channel on all edges. Each viewer is in it once: with the edge, the rendition and
// the country of their latest segment.
type Merged struct {
	Name    string
	Viewers int
	Exact   bool    // false: how many viewers several edges count was estimated from samples
	Groups  []Group // by rendition, then by country
	Edges   []Part  // in the order of the snapshots
}

// A Part is what one edge has of a channel.
type Part struct {
	Edge    string
	Viewers int      // whose latest segment came from this edge
	Own     *Channel // as the edge counts it, with the viewers who have moved on

	at time.Time // of its snapshot
}

// Merge returns the channels of several edges, by name.
func Merge(snapshots []*Snapshot) []Merged {
	parts := make(map[string][]Part)
	for _, s := range snapshots {
		for i := range s.Channels {
			c := &s.Channels[i]
			parts[c.Name] = append(parts[c.Name], Part{Edge: s.Edge, Own: c, at: s.At})
		}
	}
	all := make([]Merged, 0, len(parts))
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		all = append(all, merge(name, parts[name]))
	}
	return all
}

// merge reduces each edge's exact count by the share of its samples that have a later segment from another edge.
// A share has no error where no viewer is on two edges, and none in the sum where all are on all edges; the number
// of samples, scaled up, would have one in both cases.
func merge(name string, parts []Part) Merged {
	shift, watched := commonShift(parts), 0
	for _, p := range parts {
		watched += one(p.Own.Viewers > 0)
	}
	var latest map[uint64]sighting
	if watched > 1 {
		latest = latestOf(parts, shift)
	}
	m := Merged{Name: name, Exact: shift == 0 || watched < 2, Edges: parts}
	groups := make(map[Group]int)
	for i := range parts {
		for g, n := range stayers(parts[i].Own, i, latest) {
			if own := parts[i].Own.Groups[g]; n > 0 {
				groups[Group{Rendition: own.Rendition, Country: own.Country}] += n
			}
			parts[i].Viewers += n
		}
		m.Viewers += parts[i].Viewers
	}
	for g, n := range groups {
		m.Groups = append(m.Groups, Group{g.Rendition, g.Country, n})
	}
	slices.SortFunc(m.Groups, func(a, b Group) int {
		return cmp.Or(cmp.Compare(a.Rendition, b.Rendition), cmp.Compare(a.Country, b.Country))
	})
	return m
}

// commonShift returns the Shift of the samples that all parts have.
func commonShift(parts []Part) (shift uint8) {
	for _, p := range parts {
		shift = max(shift, p.Own.Shift)
	}
	return shift
}

// A sighting is a viewer's last segment from one edge.
type sighting struct {
	part int
	at   int64 // Unix milliseconds
}

func (p *Part) lastSegment(s Sample) int64 { return p.at.UnixMilli() - int64(s.Idle) }

// latestOf returns where and when each viewer in the samples of a Shift had their latest segment.
func latestOf(parts []Part, shift uint8) map[uint64]sighting {
	latest := make(map[uint64]sighting)
	for i, p := range parts {
		for _, s := range p.Own.Samples {
			if bits.LeadingZeros64(s.ID) < int(shift) {
				continue
			}
			if known, ok := latest[s.ID]; !ok || p.lastSegment(s) > known.at {
				latest[s.ID] = sighting{i, p.lastSegment(s)}
			}
		}
	}
	return latest
}

// stayers returns, for each group of c, how many viewers had their latest segment from this part.
func stayers(c *Channel, part int, latest map[uint64]sighting) []int {
	type tally struct{ sampled, stayed float64 }
	var all tally
	tallies := make([]tally, len(c.Groups))
	for _, s := range c.Samples {
		if l, ok := latest[s.ID]; ok {
			t, stayed := tallies[s.Group], float64(one(l.part == part))
			tallies[s.Group], all = tally{t.sampled + 1, t.stayed + stayed}, tally{all.sampled + 1, all.stayed + stayed}
		}
	}
	if all.sampled == 0 {
		all = tally{1, 1}
	}
	weights, sum := make([]float64, len(c.Groups)), 0.0
	for g, t := range tallies {
		if t.sampled == 0 {
			t = all
		}
		weights[g] = float64(c.Groups[g].Viewers) * t.stayed / t.sampled
		sum += weights[g]
	}
	stay := make([]int, len(c.Groups))
	if sum == 0 {
		return stay
	}
	total, before, given := float64(c.Viewers)*all.stayed/all.sampled, 0.0, 0
	for g, w := range weights { // rounded so that they add up
		before += w
		stay[g] = int(math.Round(total*before/sum)) - given
		given += stay[g]
	}
	return stay
}

// WatchedSince returns how long all viewers have watched since an earlier merge of the channel, given the sum of
// what the edges have counted in that time. That sum has a viewer twice who alternates between two edges, and lacks
// the time between their segments from different edges. So it is held between two bounds: the viewers of both merges
// have watched for as long as their latest segments are apart, and the others at most since the earlier merge.
func (m *Merged) WatchedSince(before *Merged, sum time.Duration) time.Duration {
	if len(m.Edges) < 2 && m.Distinct() == 1 || len(before.Edges) == 0 || m.Viewers == 0 {
		return sum
	}
	began := slices.MinFunc(before.Edges, func(a, b Part) int { return a.at.Compare(b.at) }).at.UnixMilli()
	shift := max(commonShift(m.Edges), commonShift(before.Edges))
	earlier, latest := latestOf(before.Edges, shift), latestOf(m.Edges, shift)
	if len(latest) == 0 {
		return sum
	}
	var least, more int64 // milliseconds
	for id, to := range latest {
		switch from, ok := earlier[id]; {
		case !ok:
			more += max(to.at-began, 0)
		case to.at-from.at > Window.Milliseconds(): // it may have paused
			more += to.at - from.at
		default:
			least += max(to.at-from.at, 0)
		}
	}
	scale := float64(m.Viewers) / float64(len(latest)) * float64(time.Millisecond)
	if m.Distinct() < 1 {
		sum = min(sum, time.Duration(float64(least+more)*scale))
	}
	return max(sum, time.Duration(float64(least)*scale))
}

// WatchedWithin is [Merged.WatchedSince] without an earlier merge, for a sum that the edges have counted within a span. A
// viewer who has only moved is on two edges for a while, and yet no second of theirs is in the sum twice. So it is reduced
// no further than to what all viewers can have watched.
func (m *Merged) WatchedWithin(span, sum time.Duration) time.Duration {
	return time.Duration(min(float64(sum), max(float64(sum)*m.Distinct(), float64(m.Viewers)*float64(span))))
}

// Distinct returns the viewers as a share of the sum of the edges' own counts: 1 if none is on two edges.
func (m *Merged) Distinct() float64 {
	var sum int
	for _, p := range m.Edges {
		sum += p.Own.Viewers + p.Own.Twice
	}
	if sum == 0 {
		return 1
	}
	return float64(m.Viewers) / float64(sum)
}
