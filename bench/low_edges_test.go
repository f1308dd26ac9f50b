package bench_test

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/cache"
	"weir/edge"
	"weir/internal/transport/web"
	"weir/origin"
)

// A studio is an origin that counts who asks for what, behind edges in a ring.
type studio struct {
	origin *origin.Origin
	edges  []*ringEdge
	all    []web.Handler // viewers'

	mu    sync.Mutex
	asked map[string]int // guarded by mu
}

// A ringEdge is one edge, as the others see it.
type ringEdge struct {
	*edge.Edge
	aware *edge.Aware
	cache *cache.Cache
	name  string
	dead  chan struct{} // closed when it has died
}

func (e *ringEdge) Name() string { return e.name }

// Serve is what the others ask, until it dies: then its connections break.
func (e *ringEdge) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	broke := &web.Error{Status: 502, Reason: "upstream_closed", Err: errors.New("connection reset")}
	ctx, cancel := context.WithCancelCause(ctx)
	over := make(chan struct{})
	defer close(over)
	go func() {
		select {
		case <-e.dead:
			cancel(broke)
		case <-over:
		}
	}()
	select {
	case <-e.dead:
		return nil, broke
	default:
		return e.PeerHandler().Serve(ctx, req)
	}
}

// ring is the cluster as one edge sees it: a hash decides, and who failed is passed
// over for ever.
type ring struct {
	self int
	of   *studio

	mu     sync.Mutex
	failed []string // guarded by mu
}

func (r *ring) Owner(key string) (edge.Peer, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var owner *ringEdge
	most := uint64(0)
	for _, e := range r.of.edges {
		h := fnv.New64a()
		_, _ = h.Write([]byte(key + e.name))
		if n := h.Sum64(); n >= most && !slices.Contains(r.failed, e.name) {
			owner, most = e, n
		}
	}
	if owner == r.of.edges[r.self] {
		return nil, true
	}
	return owner, false
}

func (r *ring) Second(string) (edge.Peer, bool) { return nil, false }

func (r *ring) Named(string) edge.Peer { return nil }

func (r *ring) Failed(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed = append(r.failed, name)
}

func (r *ring) Former(string) edge.Peer { return nil }
func (r *ring) Heir(string) bool        { return true }
func (r *ring) Draining() bool          { return false }
func (r *ring) Alive() int              { return len(r.of.edges) }

func (r *ring) Verify(*web.Request) error { return nil }

func newStudio(t *testing.T, edges int) *studio {
	t.Helper()
	s := &studio{asked: map[string]int{}}
	var err error
	if s.origin, err = origin.New(origin.Options{OpenIngest: true}); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = s.origin.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait(); _ = s.origin.Close() })
	upstream := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		s.mu.Lock()
		s.asked[strings.TrimSuffix(req.Path+"?"+req.Query, "?")]++
		s.mu.Unlock()
		return s.origin.Viewers().Serve(ctx, req)
	})
	for i := range edges {
		e := &ringEdge{name: fmt.Sprintf("e%d", i+1), aware: edge.NewAware(edge.AwareOptions{}), dead: make(chan struct{})}
		if e.cache, err = cache.New(cache.Options{Bytes: 64 << 20, Judge: e.aware.Judge}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(e.cache.Close)
		e.Edge, err = edge.New(edge.Options{Node: e.name, Cache: e.cache, Aware: e.aware, Peers: &ring{self: i, of: s},
			Origins: func() []edge.Origin { return []edge.Origin{{Name: "o1", Handler: upstream}} }})
		if err != nil {
			t.Fatal(err)
		}
		s.edges = append(s.edges, e)
		s.all = append(s.all, e.Edge)
	}
	return s
}

// most returns what was asked for most often, of what has a part in it: the rest is
// asked for again whenever it is out of date.
func (s *studio) most() (what string, times int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, n := range s.asked {
		if n > times && (strings.Contains(k, "_HLS_part=") || strings.HasSuffix(k, ".m4s")) {
			what, times = k, n
		}
	}
	return what, times
}

// An audience plays a low-latency channel of three streams through five edges, each
// player as hls.js does or as Safari does. The origin is asked for each version and
// each part once, and players see no rule broken and no stall; parts are there as
// soon as they are made. In the middle an edge dies that holds viewers of others.
func TestLowLatencyThroughFiveEdges(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for _, dies := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newStudio(t, 5)
			clock := new(bench.Clock)
			feed, err := bench.NewChunkFeed(bench.ChunkOptions{Ingest: s.origin.Ingest(), Channel: "c", Clock: clock})
			if err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithCancel(context.Background())
			var all sync.WaitGroup
			all.Go(func() { _ = feed.Run(ctx) })
			time.Sleep(13 * time.Second)
			var stats bench.Stats
			for i := range 10 {
				edges := slices.Concat(s.all[i%5:], s.all[:i%5])
				if dies && i%5 == 1 {
					continue
				}
				v, err := bench.NewViewer(bench.ViewerOptions{Edges: edges[:1], Path: "/live/c/index.m3u8", Rung: i % 2, Stats: &stats,
					Low: bench.Low{On: true, Hints: i%3 == 0, Whole: i%4 == 0, Clock: clock}})
				if err != nil {
					t.Fatal(err)
				}
				all.Go(func() {
					if err := v.Play(ctx); err != nil {
						t.Errorf("viewer %d: %v", i, err)
					}
				})
			}
			if dies {
				time.Sleep(20*time.Second + 100*time.Millisecond) // between two parts
				close(s.edges[1].dead)
				time.Sleep(20 * time.Second)
			} else {
				time.Sleep(4 * time.Minute) // what is there when players begin is less than a hundredth of all
			}
			stop()
			all.Wait()
			r := stats.Report()
			t.Logf("%+v", r)
			if len(r.Broken) > 0 || len(r.Failures) > 0 || r.Stalls > 0 {
				t.Errorf("broken %v, failures %v, %d stalls", r.Broken, r.Failures, r.Stalls)
			}
			limit := 1
			if dies {
				limit = 2
			}
			if what, n := s.most(); n > limit {
				t.Errorf("%s was asked for %d times", what, n)
			}
			if r.Part[1] > 0 && !dies {
				t.Errorf("a part took %v", r.Part)
			}
			for _, e := range s.edges {
				if a := e.aware.Stats(); !dies && a.UnwantedBytes*25 > a.MediaBytes {
					t.Errorf("%s: %+v", e.name, a)
				}
			}
		})
	}
}
