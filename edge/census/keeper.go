package census

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"weir/edge/audience"
	"weir/edge/cluster"
)

// A keeper collects the usage of all edges and adds it to the totals. Every edge has one, and as a rule only one
// of them works. It is for one goroutine.
type keeper struct {
	meter  *meter
	others *others
	writer writer

	run    uint64
	round  int64
	got    map[string]receipt          // by edge
	owing  map[string]time.Time        // by edge: when its response has not arrived, unless a later one has
	before map[string]*audience.Merged // the last round's channels
}

// A receipt is the last response of an edge.
type receipt struct {
	round    int64
	snapshot int64 // its time, in Unix nanoseconds of that edge's clock
	at       time.Time
}

func newKeeper(edge string, m *meter, o *others, b *book) *keeper {
	return &keeper{meter: m, others: o, writer: writer{edge: edge, book: b}, run: rand.Uint64(),
		got: make(map[string]receipt), owing: make(map[string]time.Time)}
}

// A harvest is the responses of the edges in a round.
type harvest struct {
	channels  []audience.Merged
	usage     map[string]usage // by channel
	seamless  map[string]bool  // by edge: its usage is exactly that since the last round
	responded []cluster.Peer
	older     int // edges that have refused, since their version does not count viewers
}

// collect reads the meters of this edge and of peers.
func (k *keeper) collect(ctx context.Context, peers []cluster.Peer) *harvest {
	k.round++
	responses, older := k.query(ctx, peers, false)
	h := &harvest{usage: make(map[string]usage), seamless: make(map[string]bool), older: older}
	var snapshots []*audience.Snapshot
	add := func(edge string, r *reading, s *audience.Snapshot) {
		last := k.got[edge]
		h.seamless[edge] = last.round == k.round-1 && last.snapshot == r.From
		k.got[edge], snapshots = receipt{k.round, s.At.UnixNano(), time.Now()}, append(snapshots, s)
		h.add(r)
	}
	if r, s, err := k.meter.read(k.request(k.writer.edge, false)); err == nil {
		add(k.writer.edge, r, s)
	}
	for i, a := range responses {
		if a != nil {
			add(peers[i].Name(), a.Reading, a.snapshot)
			h.responded = append(h.responded, peers[i])
		}
	}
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
	h := &harvest{usage: make(map[string]usage)}
	responses, _ := k.query(ctx, peers, true)
	for i, a := range responses {
		if a != nil {
			k.got[peers[i].Name()] = receipt{round: k.round, at: time.Now()}
			h.add(a.Reading)
		}
	}
	return h
}

// query returns the responses of peers, nil for those that gave none, and how many are of an earlier release. It waits
// for askTimeout in all.
func (k *keeper) query(ctx context.Context, peers []cluster.Peer, settle bool) (responses []*response, older int) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	responses, errs := make([]*response, len(peers)), make([]error, len(peers))
	each(peers, func(i int, p cluster.Peer) {
		responses[i], errs[i] = k.others.query(ctx, p, &request{Snapshot: !settle, Collect: k.request(p.Name(), settle)})
	})
	for i, p := range peers {
		if responses[i] != nil && responses[i].Reading == nil {
			responses[i] = nil
		}
		refused := errors.Is(errs[i], errOlder)
		if refused {
			older++
		}
		if responses[i] == nil && !refused {
			k.owing[p.Name()] = time.Now()
		} else {
			delete(k.owing, p.Name())
		}
	}
	maps.DeleteFunc(k.owing, func(_ string, at time.Time) bool { return time.Since(at) > offerMemory })
	return responses, older
}

func (k *keeper) request(edge string, settle bool) *collection {
	return &collection{Keeper: k.writer.edge, Run: k.run, Round: k.round, Got: k.got[edge].round, Settle: settle}
}

func (h *harvest) add(r *reading) {
	for channel, u := range r.Usage {
		h.usage[channel] = h.usage[channel].plus(u)
	}
}

// once takes out of the usage the time that several edges have counted.
func (k *keeper) once(h *harvest) {
	now := make(map[string]*audience.Merged, len(h.channels))
	broken := func(p audience.Part) bool { return !h.seamless[p.Edge] }
	for i := range h.channels {
		m := &h.channels[i]
		u, before := h.usage[m.Name], k.before[m.Name]
		if before != nil && !slices.ContainsFunc(m.Edges, broken) && !slices.ContainsFunc(before.Edges, broken) {
			u.Watched = m.WatchedSince(before, u.Watched)
		} else { // another keeper, or an edge that has stopped, may have booked a part of the time since the last round
			u.Watched = time.Duration(float64(u.Watched) * m.Distinct())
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
			used = append(used, row{Channel: channel, PeakAt: earlier.UTC().Truncate(time.Second), Watched: u.Watched.Round(time.Millisecond).Milliseconds(), Bytes: u.Bytes})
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

// counts returns what the history keeps of a harvest.
func (h *harvest) counts() []count {
	all := []count{{}}
	for i := range h.channels {
		if m := &h.channels[i]; m.Viewers > 0 {
			all[0].Viewers += m.Viewers
			all = append(all, count{m.Name, m.Viewers, float32(1 - m.Distinct())})
		}
	}
	return all
}
