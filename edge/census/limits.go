package census

import (
	"cmp"
	"slices"
	"time"

	"weir/edge/internal/fanout"
	"weir/internal/protocol/api"
)

// These limits hold for all edges together, so that a look at the audience costs one edge no work for each viewer. They
// do not apply to the keeper's round, since operators bill by its totals.
const (
	// maxSamples is how many samples a survey receives, at 11 bytes each, beside those of small channels.
	maxSamples = 1 << 17
	// maxEdgeRows is how many rows about edges the channels of a response have, and likewise its networks.
	maxEdgeRows = 2048
	// fewestEdgeRows is how many of those each channel or network may have all the same.
	fewestEdgeRows = 3
)

// samplesOfEach returns the share of maxSamples that each of so many peers has.
func samplesOfEach(peers int) int { return maxSamples / max(peers, 1) }

// surveyIntervalOf returns the least time between two surveys of so many peers, however many operators look.
func surveyIntervalOf(peers int) time.Duration {
	return surveyInterval * time.Duration(max((peers+fanout.Direct-1)/fanout.Direct, 1))
}

// limitEdgeRows shortens the lists of edges in the channels and the networks of a response.
func limitEdgeRows(v *api.Viewers) {
	most := edgeRowsOfEach(v.Channels, func(c *api.ChannelViewers) int { return len(c.Edges) })
	for i := range v.Channels {
		c := &v.Channels[i]
		c.Edges, c.MoreEdges = worstEdges(c.Edges, most)
	}
	most = edgeRowsOfEach(v.Networks, func(n *api.NetworkViewers) int { return len(n.Edges) })
	for i := range v.Networks {
		n := &v.Networks[i]
		n.Edges, n.MoreEdges = worstEdges(n.Edges, most)
	}
}

// edgeRowsOfEach returns how many rows each of some lists may keep.
func edgeRowsOfEach[T any](lists []T, rows func(*T) int) int {
	sum := 0
	for i := range lists {
		sum += rows(&lists[i])
	}
	if sum <= maxEdgeRows {
		return maxEdgeRows
	}
	return max(maxEdgeRows/len(lists), fewestEdgeRows)
}

// worstEdges returns, by name, the edges with the most players that stall and then with the most viewers.
func worstEdges(all []api.EdgeViewers, most int) (kept []api.EdgeViewers, more int) {
	if len(all) <= most {
		return all, 0
	}
	slices.SortFunc(all, func(a, b api.EdgeViewers) int {
		return cmp.Or(cmp.Compare(b.Quality.Stalling, a.Quality.Stalling), cmp.Compare(b.Viewers, a.Viewers), cmp.Compare(a.Edge, b.Edge))
	})
	kept = all[:most]
	slices.SortFunc(kept, func(a, b api.EdgeViewers) int { return cmp.Compare(a.Edge, b.Edge) })
	return kept, len(all) - most
}
