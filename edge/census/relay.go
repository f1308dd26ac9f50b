package census

import (
	"context"
	"slices"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/edge/internal/fanout"
)

// A relayed is an edge to which a request is to be relayed, or that has responded to its relay.
type relayed struct {
	Edge string `json:"e"`
	Got  int64  `json:"g,omitempty"` // in a request, for its collection
	From int64  `json:"f,omitempty"` // in a response: that of its reading
	At   int64  `json:"a,omitempty"` // in a response: the time of its snapshot, in Unix nanoseconds
}

// withLastingRelays orders peers so that an autoscaled one relays only if there are too few others. It has the least other
// work, may vanish at any time, and has no copy of the history to pass on.
func (c *Census) withLastingRelays(peers []cluster.Peer) []cluster.Peer {
	peers = slices.Clone(peers)
	groups := fanout.Groups(peers)
	var spare []*cluster.Peer // lasting ones that relay nothing
	for _, group := range groups {
		for i := 1; i < len(group); i++ {
			if !c.o.Autoscaled(group[i].Name()) {
				spare = append(spare, &group[i])
			}
		}
	}
	for _, group := range groups {
		if len(spare) > 0 && c.o.Autoscaled(group[0].Name()) {
			group[0], *spare[0] = *spare[0], group[0]
			spare = spare[1:]
		}
	}
	return peers
}

// relay sends a request on to the edges that it names, and adds what they respond to a. It adds up
// their usage and keeps none of it: if the keeper does not receive a, each edge sends its part again.
func (c *Census) relay(ctx context.Context, q *request, a *response) {
	ctx, cancel := context.WithTimeout(ctx, fanout.RelayTime)
	defer cancel()
	got := make(map[string]int64)
	for _, r := range q.Relay[:min(len(q.Relay), fanout.Direct)] {
		got[r.Edge] = r.Got
	}
	peers := slices.DeleteFunc(c.o.Peers(), func(p cluster.Peer) bool { _, named := got[p.Name()]; return !named })
	if q.Collect == nil {
		news := request{Slot: q.Slot, Counts: q.Counts, Pages: q.Pages}
		if !c.follows(q.Notice) { // its edges have to fetch those pages from the sender
			news.Notice = q.Notice
		}
		a.Relayed = make([]relayed, len(peers))
		each(peers, func(i int, p cluster.Peer) {
			if _, err := c.reconcile(ctx, p, []request{news}); err == nil {
				a.Relayed[i].Edge = p.Name()
			}
		})
		return
	}
	if a.snapshot == nil { // edges are asked directly to settle
		return
	}
	responses := make([]*response, len(peers))
	each(peers, func(i int, p cluster.Peer) {
		collect := *q.Collect
		collect.Got = got[p.Name()]
		responses[i], _ = c.client.query(ctx, p, &request{Snapshot: true, Collect: &collect}) // the keeper retries, and reports the error
	})
	sum, snapshots := newHarvest(), []*audience.Snapshot(nil)
	add := func(edge string, r *response) {
		if r != nil && r.Reading != nil {
			sum.add(r.Reading)
			snapshots = append(snapshots, r.snapshot)
			a.Relayed = append(a.Relayed, relayed{Edge: edge, From: r.Reading.From, At: r.snapshot.At.UnixNano()})
		}
	}
	add(c.o.Edge, a)
	for i, p := range peers {
		add(p.Name(), responses[i])
	}
	c.logUnread(sum)
	a.Reading, a.snapshot = &reading{Usage: sum.usage, Minutes: sum.tallies.forms(mostRoom), Tallied: !sum.untallied}, audience.Join(c.o.Edge, snapshots)
	for _, channel := range a.snapshot.Channels {
		a.Twice = append(a.Twice, channel.Twice)
	}
}

// unreached returns the edges of a group that the response of their relay does not cover.
func unreached(group []cluster.Peer, a *response) []cluster.Peer {
	return slices.DeleteFunc(slices.Clone(group), func(p cluster.Peer) bool {
		return slices.ContainsFunc(a.Relayed, func(r relayed) bool { return r.Edge == p.Name() })
	})
}
