package edge

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/internal/peers"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A bigCluster is a cluster in which e1 owns all keys and e2 is the next owner. It records on the wire
// which edge sends what to which.
type bigCluster struct {
	edges  []*Edge
	rings  []*ring
	origin *fake

	mu     sync.Mutex
	sent   map[[2]string][]string // the receivers, by sender and object
	faults map[string]web.HandlerFunc
}

const treeOriginDelay = 50 * time.Millisecond

func newBigCluster(t *testing.T, n int, o Options, answer web.HandlerFunc) *bigCluster {
	c := &bigCluster{sent: map[[2]string][]string{}, faults: map[string]web.HandlerFunc{}}
	c.origin = &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
		time.Sleep(treeOriginDelay)
		return answer(ctx, req)
	}}
	c.edges, c.rings = cluster(t, n, owned("e1"), o, c.origin)
	for _, r := range c.rings {
		r.heir = func(string) bool { return r.self == "e1" || r.self == "e2" }
		for name, p := range r.peers {
			to := p.Handler
			p.Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				return c.carry(ctx, r.self, name, to, req)
			})
		}
	}
	return c
}

func (c *bigCluster) carry(ctx context.Context, from, to string, h web.Handler, req *web.Request) (*web.Response, error) {
	c.mu.Lock()
	if fault := c.faults[to]; fault != nil {
		h = fault
	}
	c.mu.Unlock()
	resp, err := h.Serve(ctx, req)
	c.mu.Lock()
	defer c.mu.Unlock()
	key := [2]string{to, req.Path + req.Query + req.Header.Get(request.SliceField)}
	if err == nil && req.Method == http.MethodGet && resp.Status < 300 && !slices.Contains(c.sent[key], from) {
		c.sent[key] = append(c.sent[key], from)
	}
	return resp, err
}

// watch has a viewer at each edge but skip request target at once. It returns the most edges to which one
// has sent an object for that.
func (c *bigCluster) watch(t *testing.T, target, skip string) (most int) {
	t.Helper()
	clear(c.sent)
	var all sync.WaitGroup
	for _, e := range c.edges {
		if e.opts.Node == skip {
			continue
		}
		all.Go(func() {
			if g := get(t, e, target); g.Status != 200 || g.err != nil || g.text == "" || flat(g).Has(request.TreeField) {
				t.Errorf("%s at %s: %d %v", target, e.opts.Node, g.Status, g.err)
			}
		})
	}
	all.Wait()
	synctest.Wait()
	for _, to := range c.sent {
		most = max(most, len(to))
	}
	return most
}

// busiestRelay returns the edge, other than the owner, that has sent the last object to the most edges.
func (c *bigCluster) busiestRelay() (name string) {
	most := 0
	for key, to := range c.sent {
		if key[0] != "e1" && len(to) > most {
			name, most = key[0], len(to)
		}
	}
	return name
}

func (c *bigCluster) referrals(result string) (n int) {
	for _, e := range c.edges {
		n += int(counted(e, "weir_edge_referrals_total", result))
	}
	return n
}

// However many edges want an object, none sends it to more than 16, and no viewer waits longer for that.
func TestNoEdgeSendsAnObjectToMoreThanSixteen(t *testing.T) {
	tier.LongIfRaced(t)
	for _, n := range []int{17, 18, 64, 311} { // the last tree has three levels
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			if n > 64 {
				tier.Long(t)
				tier.Unraced(t)
			}
			synctest.Test(t, func(t *testing.T) {
				c := newBigCluster(t, n, Options{}, media)
				for i, target := range []string{"/l/s.m4s", "/vod/film.mp4", "/l/i.m3u8?_HLS_msn=4", "/l/i.m3u8?_HLS_msn=5"} {
					start := time.Now()
					want(t, "receivers of "+target, c.watch(t, target, ""), 16)
					want(t, "origin requests", c.origin.count(), i+1)
					want(t, "relayed", c.referrals("relayed"), (i+1)*(n-17))
					want(t, "wait", time.Since(start), treeOriginDelay)
					want(t, "the origin sees the tree", c.origin.last().Header.Has(request.TreeField), false)
				}
			})
		})
	}
}

func TestEachSliceOfAHotFileHasATree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBigCluster(t, 40, Options{SliceOver: 1000, Slice: 1000}, func(ctx context.Context, req *web.Request) (*web.Response, error) {
			return web.Growing{}.Select(ctx, req, web.NewResponse(200, web.String(strings.Repeat("x", 3500)), "ETag", `"v1"`, "Cache-Control", "max-age=60")), nil
		})
		want(t, "receivers", c.watch(t, "/vod/film.mp4", ""), 16)
		want(t, "origin requests", c.origin.count(), 4)
	})
}

// An object that one edge wants now and another later comes straight from its owner, and fills no other cache.
func TestAColdObjectHasNoTree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBigCluster(t, 40, Options{}, media)
		for _, e := range c.edges {
			want(t, "status", get(t, e, "/vod/s.m4s").Status, 200)
			time.Sleep(3 * time.Second)
		}
		want(t, "senders", len(c.sent), 1)
		want(t, "referrals", c.referrals("sent"), 0)
	})
}

// The receivers of a relay that fails spread over the other relays, and none turns to the owner or the origin.
func TestAFailingRelayIsPassedBy(t *testing.T) {
	tier.Long(t)
	for name, f := range map[string]struct {
		fault web.HandlerFunc
		delay time.Duration
	}{
		"dead":     {unreachable, treeOriginDelay},
		"frozen":   {silent, 2 * time.Second},
		"stopping": {answering(503, "", request.NodeField, "e", request.RefusedField, request.ReasonClosing), treeOriginDelay},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newBigCluster(t, 100, Options{}, answering(200, mediaPlaylist, "Cache-Control", "max-age=12"))
				c.watch(t, "/l/i.m3u8?_HLS_msn=4", "")
				relay, start := c.busiestRelay(), time.Now()
				c.faults[relay] = f.fault
				want(t, "at most 16 receivers", c.watch(t, "/l/i.m3u8?_HLS_msn=5", relay) <= 16, true)
				want(t, "origin requests", c.origin.count(), 2)
				want(t, "returned to the owner", c.referrals("returned"), 0)
				if d := time.Since(start); d > f.delay {
					t.Errorf("viewers waited for %v", d)
				}
				for _, r := range c.rings {
					want(t, "only the relay has failed", slices.ContainsFunc(r.failures(), func(s string) bool { return s != relay }), false)
				}
			})
		})
	}
}

// If overloaded relays sent their receivers back, the owner would serve all edges just at the peak.
func TestTheTreeHoldsWhenAllEdgesAreOverloaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBigCluster(t, 64, Options{}, media)
		for _, e := range c.edges[2:] {
			e.shared.shedder.Level.Store(peers.ShedUncachedLevel)
		}
		want(t, "receivers", c.watch(t, "/l/s.m4s", ""), 16)
		want(t, "origin requests", c.origin.count(), 1)
	})
}

// The owner serves all requests without Weir-Tree, and refers no edge to their senders.
func TestEdgesOutsideTheTreeAreNeitherReferredNorRelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBigCluster(t, 64, Options{}, media)
		for _, r := range c.rings[2:22] {
			c.faults[r.self] = unreachable
			owner := r.peers["e1"].Handler
			r.peers["e1"].Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				req.Header.Del(request.TreeField)
				return owner.Serve(ctx, req)
			})
		}
		want(t, "receivers", c.watch(t, "/l/s.m4s", ""), 16+20)
		want(t, "origin requests", c.origin.count(), 1)
		for _, r := range c.rings {
			want(t, "failures", len(r.failures()), 0)
		}
	})
}

// Two owners that disagree refer two edges to each other. One of them returns to its owner at once.
func TestRelaysDoNotWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBigCluster(t, 4, Options{}, media)
		for i, other := range map[int]string{2: "e4", 3: "e3"} {
			owner := c.rings[i].peers["e1"].Handler
			c.rings[i].peers["e1"].Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				if strings.HasPrefix(req.Header.Get(request.TreeField), "0 ") {
					return owner.Serve(ctx, req)
				}
				time.Sleep(time.Millisecond) // until both fetch
				return web.NewResponse(307, nil, request.NodeField, "e1", request.RefusedField, "referred", request.TreeField, "2 "+other), nil
			})
		}
		start := time.Now()
		c.watch(t, "/l/s.m4s", "")
		want(t, "wait", time.Since(start), treeOriginDelay)
		want(t, "origin requests", c.origin.count(), 1)
		want(t, "one has returned", c.referrals("returned") > 0, true)
	})
}

// A relay that has missed a purge gets it before it answers.
func TestARelayServesNothingThatWasPurged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBigCluster(t, 18, Options{}, versions().answer)
		ledgers := books(c.edges)
		for _, e := range c.edges[:17] {
			get(t, e, "/l/s.m4s")
		}
		before := get(t, c.edges[0], "/l/s.m4s").text
		ledgers[17].purge(1)
		if g := get(t, c.edges[17], "/l/s.m4s"); g.Status != 200 || g.text == before {
			t.Errorf("%d %q", g.Status, g.text)
		}
		want(t, "relayed", c.referrals("relayed"), 1)
	})
}

// When an owner freezes, the edges of a large cluster go to the next owner. If each asked the origin, it
// would get a request from all of them, and fetch.fallback would refuse viewers.
func TestALargeClusterReplacesASilentOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBigCluster(t, 64, Options{}, media)
		c.faults["e1"] = silent
		for _, r := range c.rings {
			r.owner = func(string) string { return []string{"e1", "e2"}[min(len(r.failed), 1)] }
		}
		start := time.Now()
		want(t, "receivers", c.watch(t, "/l/s.m4s", "e1"), 15)
		want(t, "origin requests", c.origin.count(), 1)
		want(t, "wait", time.Since(start), 2*time.Second+treeOriginDelay)
	})
}

// The limit gives way to delivery: the owner serves an edge that reaches none of its relays.
func TestAnEdgeWithoutRelaysIsTheSeventeenth(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		c := newBigCluster(t, 64, Options{}, media)
		want(t, "receivers", c.watch(t, "/l/s.m4s", "e64"), 16)
		for _, r := range c.rings[1:] {
			c.faults[r.self] = unreachable
		}
		want(t, "status", get(t, c.edges[63], "/l/s.m4s").Status, 200)
		want(t, "receivers of the owner", len(c.sent[[2]string{"e1", "/l/s.m4s"}]), 17)
		want(t, "returned to the owner", c.referrals("returned"), 1)
		want(t, "origin requests", c.origin.count(), 1)
	})
}

// When the next owner is replaced, each version of a playlist still goes to 16 edges. The gauge covers all
// recent versions, so it counts both next owners for a while.
func TestTheFanoutGaugeCountsAReplacedNextOwner(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		c := newBigCluster(t, 20, Options{}, media)
		gauge := func() int { return int(counted(c.edges[0], "weir_edge_fanout_edges")) }
		c.watch(t, "/l/i.m3u8?_HLS_msn=4", "e20")
		want(t, "the gauge before", gauge(), 16)
		c.rings[19].heir = func(string) bool { return true }
		for i := range 10 {
			want(t, "receivers", c.watch(t, fmt.Sprint("/l/i.m3u8?_HLS_msn=", 5+i), "e2"), 16)
			if i == 0 {
				want(t, "the gauge", gauge(), 17)
			}
			time.Sleep(10 * time.Second)
		}
		want(t, "the gauge later", gauge(), 16)
	})
}
