package census

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"weir/edge/audience"
	"weir/internal/protocol/api"
)

// maxErrors is how many errors of players a response has.
const maxErrors = 100

// Viewers returns who watches a channel through all edges; "": all channels.
func (c *Census) Viewers(ctx context.Context, channel string) (api.Viewers, error) {
	r, err := c.survey.query(ctx, &c.o)
	if err != nil {
		return api.Viewers{}, err
	}
	out := api.Viewers{At: r.at.UTC().Truncate(time.Millisecond), Exact: true, Channels: []api.ChannelViewers{},
		Networks: networksOf(r.snapshots), Errors: errorsOf(r.snapshots, channel)}
	var all tally
	edges := make(map[string]*tally)
	for _, s := range r.snapshots {
		edges[s.Edge] = new(tally)
	}
	for i := range r.channels {
		m := &r.channels[i]
		if channel != "" && m.Name != channel || channel == "" && m.Viewers == 0 || audience.CDNOf(m.Name) != "" {
			continue
		}
		for _, p := range m.Edges {
			all.add(p.Viewers, p.Own.Quality)
			edges[p.Edge].add(p.Viewers, p.Own.Quality)
		}
		out.Channels, out.Exact = append(out.Channels, channelOf(m)), out.Exact && m.Exact
	}
	slices.SortStableFunc(out.Channels, func(a, b api.ChannelViewers) int { return cmp.Compare(b.Viewers, a.Viewers) })
	out.Viewers, out.Quality = all.viewers, all.distinct()
	for name, t := range edges {
		out.Edges = append(out.Edges, t.onEdge(name))
	}
	for name, err := range r.silent {
		out.Edges = append(out.Edges, api.EdgeViewers{Edge: name, Error: err.Error()})
	}
	slices.SortFunc(out.Edges, func(a, b api.EdgeViewers) int { return cmp.Compare(a.Edge, b.Edge) })
	limitEdgeRows(&out)
	return out, nil
}

func channelOf(m *audience.Merged) api.ChannelViewers {
	out := api.ChannelViewers{Channel: m.Name, Viewers: m.Viewers, Exact: m.Exact,
		Renditions: map[string]int{}, Countries: map[string]int{}, Edges: []api.EdgeViewers{}}
	for _, g := range m.Groups {
		out.Renditions[g.Rendition] += g.Viewers
		if g.Country != "" {
			out.Countries[g.Country] += g.Viewers
		}
	}
	var all tally
	for _, p := range m.Edges {
		if p.Own.Viewers > 0 {
			out.Edges = append(out.Edges, all.addEdge(p.Edge, p.Viewers, p.Own.Quality))
		}
	}
	out.Quality = all.distinct()
	return out
}

func networksOf(snapshots []*audience.Snapshot) []api.NetworkViewers {
	type network struct {
		tally
		prefix netip.Prefix
		edges  []api.EdgeViewers
	}
	networks := make(map[netip.Prefix]*network)
	for _, s := range snapshots {
		for _, own := range s.Networks {
			if networks[own.Prefix] == nil {
				networks[own.Prefix] = &network{prefix: own.Prefix}
			}
			n := networks[own.Prefix]
			n.edges = append(n.edges, n.addEdge(s.Edge, own.Quality.Reporting, own.Quality))
		}
	}
	largest := slices.SortedFunc(maps.Values(networks), func(a, b *network) int {
		return cmp.Or(cmp.Compare(b.viewers, a.viewers), a.prefix.Compare(b.prefix))
	})
	out := []api.NetworkViewers{}
	for _, n := range largest[:min(len(largest), audience.MaxNetworks)] {
		out = append(out, api.NetworkViewers{Network: n.prefix.String(), Quality: n.quality(), Edges: n.edges})
	}
	return out
}

func errorsOf(snapshots []*audience.Snapshot, channel string) []api.PlayerError {
	out := []api.PlayerError{}
	for _, s := range snapshots {
		for _, e := range s.Errors {
			if channel == "" || e.Channel == channel {
				out = append(out, api.PlayerError{At: e.At.UTC().Truncate(time.Millisecond), Edge: s.Edge, Channel: e.Channel, Network: e.Network.String(), Code: e.Code})
			}
		}
	}
	slices.SortStableFunc(out, func(a, b api.PlayerError) int { return b.At.Compare(a.At) })
	return out[:min(len(out), maxErrors)]
}

// A tally is some viewers and what their players report.
type tally struct {
	viewers int
	sums    audience.Quality
	watched float64 // seconds: a Duration holds less than three hours of a million viewers
}

func (t *tally) add(viewers int, q audience.Quality) {
	t.viewers, t.watched = t.viewers+viewers, t.watched+q.Watched.Seconds()
	t.sums.Add(q)
}

// addEdge is add that returns what was added.
func (t *tally) addEdge(name string, viewers int, q audience.Quality) api.EdgeViewers {
	var own tally
	own.add(viewers, q)
	t.add(viewers, q)
	return own.onEdge(name)
}

func (t *tally) onEdge(name string) api.EdgeViewers {
	return api.EdgeViewers{Edge: name, Viewers: t.viewers, Quality: t.quality()}
}

func (t *tally) quality() api.Quality {
	q := &t.sums
	return api.Quality{Reporting: q.Reporting, Stalling: q.Stalling, Stalls: q.Stalls, Stalled: q.Stalled.Seconds(), Watched: t.watched,
		Errors: q.Errors, Starts: q.Starts, SlowStarts: q.SlowStarts, FirstFrame: mean(q.FirstFrame.Seconds(), q.Starts),
		Bitrate: mean(float64(q.Bitrate), q.Bitrates), Latency: mean(q.Latency.Seconds(), q.Latencies)}
}

// distinct is quality for sums over edges, which count the player of a viewer who has moved twice.
func (t *tally) distinct() api.Quality {
	q := t.quality()
	q.Reporting, q.Stalling = min(q.Reporting, t.viewers), min(q.Stalling, t.viewers)
	return q
}

func mean(sum float64, n int) *float64 {
	if n == 0 {
		return nil
	}
	return new(sum / float64(n))
}
