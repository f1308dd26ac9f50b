package census

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/edge/history"
	"weir/edge/internal/fanout"
)

// The bytes that the tallies of a minute may have: those of all edges together, and within bounds those of one.
const (
	allRoom   = 4 << 20
	leastRoom = 32 << 10
	mostRoom  = 512 << 10
)

// A keeper collects the usage of all edges and adds it to the totals. Every edge has one, and as a rule only one
// of them works. It is for one goroutine.
type keeper struct {
	client client
	meter  *meter
	writer writer

	run    uint64
	round  int64
	room   int                         // for the tally of each edge
	got    map[string]receipt          // by edge
	owing  map[string]time.Time        // by edge: when its response has not arrived, unless a later one has
	before map[string]*audience.Merged // the last round's channels
	relays bool                        // they came through relays
}

// A receipt is the last response of an edge.
type receipt struct {
	round    int64
	snapshot int64 // its time, in Unix nanoseconds of that edge's clock
	at       time.Time
}

func newKeeper(edge string, c client, m *meter, b *book) *keeper {
	return &keeper{client: c, meter: m, writer: writer{edge: edge, book: b}, run: rand.Uint64(),
		got: make(map[string]receipt), owing: make(map[string]time.Time)}
}

// A harvest is the responses of the edges in a round.
type harvest struct {
	channels  []audience.Merged
	usage     map[string]usage   // by channel
	seamless  map[string]bool    // by edge: its usage is exactly that since the last round
	twice     map[string]float32 // by channel: the share of the time that [keeper.once] has taken out
	responded []cluster.Peer
	clocks    []time.Duration // by how much each edge's is ahead of this one's
	span      time.Duration   // the longest time that the usage of an edge is of

	tallies   tallies
	untallied bool  // the history gets only some of the usage
	err       error // of a tally that is not understood
}

func newHarvest() *harvest {
	return &harvest{usage: make(map[string]usage), seamless: make(map[string]bool), tallies: make(tallies)}
}

// collect reads the meters of this edge and of peers.
func (k *keeper) collect(ctx context.Context, peers []cluster.Peer) *harvest {
	k.round++
	k.room = min(max(allRoom/(len(peers)+1), leastRoom), mostRoom)
	responses := k.query(ctx, peers, false)
	h := newHarvest()
	if r, s, err := k.meter.read(k.request(k.writer.edge, false)); err == nil {
		responses[k.writer.edge] = &response{Reading: r, snapshot: s}
	}
	var snapshots []*audience.Snapshot
	relays, whole := false, true
	for _, name := range slices.Sorted(maps.Keys(responses)) {
		a := responses[name]
		edges := a.Relayed
		relays = relays || len(edges) > 0
		if len(edges) == 0 {
			edges = []relayed{{Edge: name, From: a.Reading.From, At: a.snapshot.At.UnixNano()}}
		}
		for _, e := range edges {
			if e.At > 0 { // it has counted
				h.clocks = append(h.clocks, time.Until(time.Unix(0, e.At)))
			}
			if e.From > 0 { // else it has just started
				h.span = max(h.span, time.Duration(e.At-e.From))
			}
			last := k.got[e.Edge]
			h.seamless[e.Edge] = last.round == k.round-1 && last.snapshot == e.From
			k.got[e.Edge], whole = receipt{k.round, e.At, time.Now()}, whole && h.seamless[e.Edge]
		}
		snapshots = append(snapshots, a.snapshot)
		h.add(a.Reading)
	}
	for _, r := range k.got {
		whole = whole && r.round != k.round-1
	}
	if !whole && (relays || k.relays) { // a joined snapshot does not say which channels the odd edge has
		k.before = nil
	}
	k.relays = relays
	h.responded = slices.DeleteFunc(slices.Clone(peers), func(p cluster.Peer) bool { return k.got[p.Name()].round != k.round })
	// Later than the edge forgets its offer: else it would send again what has arrived.
	maps.DeleteFunc(k.got, func(_ string, r receipt) bool { return time.Since(r.at) > 2*offerMemory })
	h.channels = audience.Merge(snapshots)
	return h
}

// settle returns the usage that edges have sent in responses which were lost. They give it to no other keeper, since
// they cannot know that it was lost.
func (k *keeper) settle(ctx context.Context, peers []cluster.Peer) *harvest {
	k.round, k.before = k.round+1, nil
	peers = slices.DeleteFunc(slices.Clone(peers), func(p cluster.Peer) bool { return k.owing[p.Name()].IsZero() })
	h := newHarvest()
	for name, a := range k.query(ctx, peers, true) {
		k.got[name] = receipt{round: k.round, at: time.Now()}
		h.add(a.Reading)
	}
	return h
}

// query returns the responses of peers by their names. An edge that has
// responded to a relay is in the relay's response. It waits for requestTimeout in all.
func (k *keeper) query(ctx context.Context, peers []cluster.Peer, settle bool) map[string]*response {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	responses := make(map[string]*response)
	var mu sync.Mutex // guards responses and k.owing
	ask := func(ctx context.Context, group []cluster.Peer) (left []cluster.Peer) {
		name := group[0].Name()
		q := &request{Snapshot: !settle, Collect: k.request(name, settle)}
		for _, p := range group[1:] {
			q.Relay = append(q.Relay, relayed{Edge: p.Name(), Got: k.got[p.Name()].round})
		}
		a, err := k.client.query(ctx, group[0], q)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err == nil && a.Reading != nil:
			responses[name] = a
			delete(k.owing, name)
			for _, r := range a.Relayed {
				delete(k.owing, r.Edge)
			}
			return unreached(group[1:], a)
		case len(group) > 1: // each is queried again
		default:
			k.owing[name] = time.Now()
		}
		return group
	}
	fanout.Each(ctx, peers, ask, func(p cluster.Peer) { ask(ctx, []cluster.Peer{p}) })
	maps.DeleteFunc(k.owing, func(_ string, at time.Time) bool { return time.Since(at) > offerMemory })
	return responses
}

func (k *keeper) request(edge string, settle bool) *collection {
	return &collection{Keeper: k.writer.edge, Run: k.run, Round: k.round, Got: k.got[edge].round, Settle: settle,
		Room: k.room, Now: time.Now().Add(k.meter.skew()).Unix()}
}

func (h *harvest) add(r *reading) {
	for channel, u := range r.Usage {
		h.usage[channel] = h.usage[channel].plus(u)
	}
	h.untallied = h.untallied || !r.Tallied && len(r.Usage) > 0
	for start, form := range r.Minutes {
		if t, err := history.Parse(form); err == nil {
			h.tallies.add(start, t)
		} else {
			h.untallied, h.err = true, err
		}
	}
}

// skew returns by how much the clocks of most edges are ahead of this one's. Of two edges, this one is taken to be right.
func (h *harvest) skew() time.Duration {
	n := len(h.clocks)
	if n < 3 {
		return 0
	}
	slices.Sort(h.clocks)
	return slices.MinFunc(h.clocks[(n-1)/2:n/2+1], func(a, b time.Duration) int { return cmp.Compare(a.Abs(), b.Abs()) })
}

// once takes out of the usage the time that several edges have counted.
func (k *keeper) once(h *harvest) {
	now := make(map[string]*audience.Merged, len(h.channels))
	h.twice = make(map[string]float32, len(h.channels))
	broken := func(p audience.Part) bool { return !h.seamless[p.Edge] }
	for i := range h.channels {
		m := &h.channels[i]
		u, before := h.usage[m.Name], k.before[m.Name]
		if before != nil && !slices.ContainsFunc(m.Edges, broken) && !slices.ContainsFunc(before.Edges, broken) {
			u.Watched = m.WatchedSince(before, u.Watched)
		} else { // another keeper, or an edge that has stopped, may have booked a part of the time since the last round
			u.Watched = m.WatchedWithin(h.span, u.Watched)
		}
		if counted := h.usage[m.Name].Watched; counted > u.Watched {
			h.twice[m.Name] = 1 - float32(u.Watched)/float32(counted)
		}
		h.usage[m.Name], now[m.Name] = u, m
	}
	k.before = now
}

// write adds a harvest to the totals, and returns the pages that have changed. The usage is that before at, so at
// midnight it belongs to another day than the peaks.
func (k *keeper) write(h *harvest, at time.Time) []*page {
	var used, peaks []row
	earlier := at.Add(-time.Nanosecond)
	for channel, u := range h.usage {
		if u != (usage{}) {
			used = append(used, row{Channel: channel, PeakAt: earlier.UTC().Truncate(time.Second), Watched: u.Watched.Round(time.Millisecond).Milliseconds(), Bytes: u.Bytes,
				untallied: h.untallied})
		}
	}
	for _, m := range h.channels {
		if m.Viewers > 0 {
			peaks = append(peaks, row{Channel: m.Name, Peak: m.Viewers, PeakAt: at.UTC().Truncate(time.Second)})
		}
	}
	if dayOf(earlier) == dayOf(at) {
		return k.writer.write(dayOf(at), append(used, peaks...))
	}
	return append(k.writer.write(dayOf(earlier), used), k.writer.write(dayOf(at), peaks)...)
}

// counts returns what the last hour keeps of a harvest.
func (h *harvest) counts() []count {
	all := []count{{}}
	for i := range h.channels {
		if m := &h.channels[i]; m.Viewers > 0 {
			if audience.CDNOf(m.Name) == "" { // a CDN's viewers are in their channels too
				all[0].Viewers += m.Viewers
			}
			all = append(all, count{m.Name, m.Viewers, h.twice[m.Name]})
		}
	}
	return all
}
