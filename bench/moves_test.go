package bench_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/cache"
	"weir/edge"
	"weir/internal/base/cowmap"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
	"weir/origin"
)

// A placedOrigin is a real origin with a directory that the test writes.
type placedOrigin struct {
	*origin.Origin
	name    string
	knows   atomic.Pointer[directory.Directory]
	viewers web.Handler
	life    context.Context
	die     context.CancelFunc
	silent  bool // once dead
}

func newPlacedOrigin(ctx context.Context, t *testing.T, all *sync.WaitGroup, name string) *placedOrigin {
	real, err := origin.New(origin.Options{OpenIngest: true})
	if err != nil {
		t.Fatal(err)
	}
	all.Go(func() { _ = real.Run(ctx); _ = real.Close() })
	o := &placedOrigin{Origin: real, name: name}
	o.life, o.die = context.WithCancel(ctx)
	o.viewers = directory.NewServer(o.knows.Load).Before(web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Method == http.MethodGet && name == "new" && o.knows.Load().Channels.Get("c").Generation == 1 {
			return web.Text(http.StatusBadGateway, "the channel's origin cannot be reached\n"), nil
		}
		return real.Viewers().Serve(ctx, req)
	}))
	o.learn(directory.Placement{Generation: 1, Origins: []string{"old"}})
	return o
}

func (o *placedOrigin) learn(p directory.Placement) {
	o.knows.Store(&directory.Directory{Fleet: "f", Self: o.name, Channels: cowmap.Of(map[string]directory.Placement{"c": p})})
}

func (o *placedOrigin) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if o.life.Err() == nil {
		living, cancel := context.WithCancel(ctx)
		stop := context.AfterFunc(o.life, cancel)
		resp, err := o.viewers.Serve(living, req)
		if stop() {
			return resp, err
		} else if resp != nil {
			resp.Close()
		}
	}
	if o.silent {
		<-ctx.Done()
		return nil, context.Cause(ctx)
	}
	return nil, &web.Error{Status: http.StatusBadGateway, Reason: "upstream_unreachable", Err: errors.New("connection refused")}
}

// Players with and without low latency watch through three edges while their channel goes to another real origin.
// None of their requests for a playlist fails, no playlist breaks a rule, and all play on.
func TestPlayersFollowAChannelToAnotherOrigin(t *testing.T) {
	tier.Long(t)
	for _, how := range []string{"killed", "silent", "drained", "without the database"} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, stop := context.WithCancel(t.Context())
				var all sync.WaitGroup
				old, next := newPlacedOrigin(ctx, t, &all, "old"), newPlacedOrigin(ctx, t, &all, "new")
				old.silent = how == "silent"
				publish := func(o *placedOrigin, generation uint64, checkpoint []byte) {
					feed, err := bench.NewChunkFeed(bench.ChunkOptions{Ingest: o.Ingest(), Channel: "c"})
					if err = errors.Join(err, o.Moves().Continue("c", generation, checkpoint)); err != nil {
						t.Fatal(err)
					}
					all.Go(func() { _ = feed.Run(o.life) })
				}
				s := &studio{}
				for i := range 3 {
					e := &ringEdge{name: fmt.Sprintf("e%d", i+1), aware: edge.NewAware(edge.AwareOptions{}), dead: make(chan struct{})}
					var err error
					if e.cache, err = cache.New(cache.Options{Bytes: 64 << 20, Judge: e.aware.Judge}); err != nil {
						t.Fatal(err)
					}
					t.Cleanup(e.cache.Close)
					e.Edge, err = edge.New(edge.Options{Node: e.name, Cache: e.cache, Aware: e.aware, Peers: &ring{self: i, of: s},
						Origins: func() []edge.Origin { return []edge.Origin{{Name: "old", Handler: old}, {Name: "new", Handler: next}} }})
					if err != nil {
						t.Fatal(err)
					}
					s.edges = append(s.edges, e)
					all.Go(func() { _ = e.RunProbes(ctx) })
				}
				publish(old, 1, nil)
				time.Sleep(13 * time.Second)
				var stats bench.Stats
				for i := range 12 {
					v, err := bench.NewViewer(bench.ViewerOptions{Edges: []web.Handler{s.edges[i%3].Edge}, Path: "/live/c/index.m3u8", Rung: i % 2, Stats: &stats,
						Low: bench.Low{On: i >= 6}})
					if err != nil {
						t.Fatal(err)
					}
					all.Go(func() {
						if err := v.Play(ctx); err != nil {
							t.Errorf("viewer %d: %v", i, err)
						}
					})
				}
				time.Sleep(20 * time.Second)
				if how == "drained" {
					old.Moves().Yield("c")
				}
				checkpoint := old.Moves().Checkpoint("c")
				time.Sleep(1100 * time.Millisecond)
				if how == "killed" || how == "silent" {
					old.die()
				}
				if how != "drained" {
					time.Sleep(8 * time.Second)
				}
				moved := directory.Placement{Generation: 2, Origins: []string{"new"}, Former: []string{"old"}}
				next.learn(moved)
				if how == "drained" {
					old.learn(moved)
				}
				publish(next, 2, checkpoint)
				time.Sleep(15 * time.Second)
				settled := stats.Report()
				time.Sleep(30 * time.Second)
				r := stats.Report()
				stop()
				all.Wait()
				t.Log(r)
				if len(r.Failures) > 0 || len(r.Broken) > 0 || r.Playing != 12 || r.Stalls != settled.Stalls || r.Requests < settled.Requests+12*15 {
					t.Errorf("failures %v, broken rules %v; after the move: %v", r.Failures, r.Broken, settled)
				}
				time.Sleep(time.Minute)
			})
		})
	}
}
