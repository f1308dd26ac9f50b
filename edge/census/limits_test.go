package census

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/edge/history"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// A stillAudience has the same count at all times.
type stillAudience struct{ snapshot *audience.Snapshot }

func (a stillAudience) Snapshot() *audience.Snapshot           { return a.snapshot }
func (a stillAudience) Count() *audience.Snapshot              { return a.snapshot }
func (stillAudience) TakeHistory(bool) map[int64]history.Tally { return nil }

// received is what one edge has had from the others.
type received struct{ responses, bytes atomic.Int64 }

// A meteredPeer adds its responses to that.
type meteredPeer struct {
	census *Census
	sum    *received
}

func (p *meteredPeer) Name() string { return p.census.o.Edge }

func (p *meteredPeer) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	resp, err := p.census.Serve(ctx, req)
	if err == nil {
		p.sum.responses.Add(1)
		p.sum.bytes.Add(resp.Body.Len())
	}
	return resp, err
}

// matchOn returns the first of some edges that have so many viewers of a match each. A tenth of those have come from the
// edge before, which still counts them. Each edge also has three viewers of each of some other channels, and players in
// some networks.
func matchOn(edges, viewers, others, networks int) (*Census, *received) {
	random := rand.New(rand.NewPCG(1, 2))
	ids := make([]uint64, edges*viewers)
	for i := range ids {
		ids[i] = random.Uint64()
	}
	sum := new(received)
	var peers []cluster.Peer
	var first *Census
	for e := range edges {
		match := audience.Channel{Name: "match"}
		for i, id := range ids[e*viewers : min((e+1)*viewers+viewers/10, len(ids))] {
			match.Samples = append(match.Samples, audience.Sample{ID: id, Idle: uint16(i / viewers * 20_000)})
		}
		match.Viewers = len(match.Samples)
		match.Groups = []audience.Group{{Viewers: match.Viewers}}
		s := &audience.Snapshot{Edge: fmt.Sprintf("e%03d", e), At: time.Now(), Channels: []audience.Channel{match}}
		for n := range others {
			s.Channels = append(s.Channels, audience.Channel{Name: fmt.Sprintf("news%03d", n), Viewers: 3, Groups: []audience.Group{{Viewers: 3}},
				Samples: []audience.Sample{{ID: random.Uint64()}, {ID: random.Uint64()}, {ID: random.Uint64()}}})
		}
		for n := range networks {
			network := audience.Network{Prefix: netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(n)}), 16), Quality: audience.Quality{Reporting: 9}}
			if e == edges-1 {
				network.Quality.Stalling = 5
			}
			s.Networks = append(s.Networks, network)
		}
		c := New(Options{Edge: s.Edge, Own: stillAudience{s}, Peers: func() []cluster.Peer { return peers }, Log: slog.New(slog.DiscardHandler)})
		if e == 0 {
			first = c
		} else {
			peers = append(peers, &meteredPeer{c, sum})
		}
	}
	return first, sum
}

// The operator's page asks every two seconds, and alerts every ten. All samples of a million viewers are 12 MB.
func TestACountOfViewersHasOneLimitForAllEdges(t *testing.T) {
	for _, edges := range []int{156, 311} {
		synctest.Test(t, func(t *testing.T) {
			c, sum := matchOn(edges, 3200, 1, 0)
			v, err := c.Viewers(t.Context(), "")
			if err != nil {
				t.Fatal(err)
			}
			match, news, want := v.Channels[0], v.Channels[1], edges*3200
			if match.Exact || match.Viewers < want*99/100 || match.Viewers > want*101/100 || !news.Exact || news.Viewers != 3*edges {
				t.Errorf("%d edges: %d viewers of the match, want %d, and %d of news", edges, match.Viewers, want, news.Viewers)
			}
			if sum.bytes.Load() > 12*maxSamples {
				t.Errorf("%d edges have sent %d bytes", edges, sum.bytes.Load())
			}
			for range 15 {
				time.Sleep(time.Second)
				if _, err := c.Viewers(t.Context(), "news000"); err != nil {
					t.Fatal(err)
				}
			}
			if most := int64(edges + 15*64); sum.responses.Load() > most || sum.responses.Load() < most/2 {
				t.Errorf("%d edges have sent %d responses in 15 s", edges, sum.responses.Load())
			}
		})
	}
}

// The samples of 300 small channels alone would fill each edge's share.
func TestSmallChannelsLeaveTheMatchItsSamples(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := matchOn(156, 3200, 300, 0)
		v, err := c.Viewers(t.Context(), "match")
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range v.Channels[0].Edges {
			if e.Viewers < 3200*92/100 || e.Viewers > 3200*108/100 {
				t.Fatalf("%s has %d viewers, want 3200", e.Edge, e.Viewers)
			}
		}
	})
}

// Operators bill by the day's totals. Forty edges are too few for relays.
func TestTheKeepersCountIsExactBeyondThatLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := matchOn(40, 5000, 0, 0)
		match := c.keeper.collect(t.Context(), c.o.Peers()).channels[0]
		if !match.Exact || match.Viewers != 40*5000 {
			t.Errorf("%d viewers, exact: %v", match.Viewers, match.Exact)
		}
	})
}

// The page names the edge on which most of a network's players stall.
func TestAResponseKeepsTheWorstEdgesOfEachNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := matchOn(156, 10, 1, audience.MaxNetworks)
		v, err := c.Viewers(t.Context(), "match")
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(v)
		if err != nil || len(text) > 1<<20 {
			t.Errorf("%d bytes, %v", len(text), err)
		}
		n := v.Networks[0]
		hasWorst := slices.ContainsFunc(n.Edges, func(e api.EdgeViewers) bool { return e.Edge == "e155" })
		if !hasWorst || len(n.Edges) != 8 || n.MoreEdges != 148 || n.Quality.Reporting != 9*156 {
			t.Errorf("%+v", n)
		}
		if match := v.Channels[0]; len(match.Edges) != 156 || match.MoreEdges != 0 || len(v.Edges) != 156 {
			t.Errorf("the one channel has %d edges", len(match.Edges))
		}
	})
}
