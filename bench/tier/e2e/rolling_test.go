package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

// The edges of a cluster are upgraded one after the other while a channel is on
// air: once by weir cluster drain, as an operator does, then by SIGTERM and
// drain.delay alone, as Kubernetes and systemd do. Viewers behind a load
// balancer that asks /-/ready notice nothing: no request of theirs fails, none
// stalls, and an edge that is new takes its place again.
func TestRollingRestart(t *testing.T) {
	story(t, tier.Edge, tier.Timing)
	next := buildVersion(t, "v-next")
	h := build(t, 3)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer func() { stop(); running.Wait() }()
	encoder, err := bench.NewEncoder(bench.EncoderOptions{Ingest: client(t, h.ingest), Channel: "roll", Key: publishKey, Rungs: 2, Continuous: true})
	if err != nil {
		t.Fatal(err)
	}
	running.Go(func() { _ = encoder.Run(ctx) })
	h.eventually(15*time.Second, "the channel", func() error { _, err := h.get(h.url(0, "roll")); return err })

	f := newFront(h)
	running.Go(func() { f.watch(ctx) })
	var stats bench.Stats
	for i := range 12 {
		v, err := bench.NewViewer(bench.ViewerOptions{Edges: []web.Handler{f.handlerFor(i)}, Path: strings.TrimPrefix(h.url(0, "roll"), h.edges[0]), Rung: i % 2, Stats: &stats})
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() {
			if err := v.Play(ctx); err != nil {
				t.Errorf("viewer %d: %v", i, err)
			}
		})
	}
	h.eventually(20*time.Second, "viewers play", func() error {
		if r := stats.Report(); r.Playing < 12 {
			return fmt.Errorf("%d of 12", r.Playing)
		}
		return nil
	})
	time.Sleep(lasting(0, 2*bench.ClipSegment)) // for the count of stalls: until they have what a player keeps in store

	for i := range h.edges {
		name := fmt.Sprintf("e%d", i+1)
		h.weir("cluster", "drain", "--until-stop", "--admin", h.admin[name], "--admin-token", filepath.Join(h.dir, "admin.token"))
		h.eventually(5*time.Second, "the balancer hears that it drains", func() error {
			if f.ready[i].Load() {
				return errNotYet
			}
			return nil
		})
		h.replace(name, next)
		f.takes(i)
	}
	// Now each waits for the balancer by itself. An edge cannot wait for a probe, so the delay is a hundred of them.
	delay := lasting(100*probeEvery, 3*time.Second)
	for i := range h.edges {
		h.reload(t, fmt.Sprintf("e%d", i+1), "drain: {delay: 0s}", fmt.Sprintf("drain: {delay: %v}", delay))
	}
	for i := range h.edges {
		h.replace(fmt.Sprintf("e%d", i+1), next)
		f.takes(i)
	}
	awaitFurther(t, h.rendition(0, "roll", rendition), 2)
	stop()
	running.Wait()
	r := stats.Report()
	t.Logf("%v; requests to each edge %v", r, f.counts())
	tier.AtMost(t, "stalls", r.Stalls, 0)
	if len(r.Failures) > 0 {
		t.Error("viewers noticed")
	}
	for i := range h.edges {
		name := fmt.Sprintf("e%d", i+1)
		if h.metric(name, `weir_cluster_members{state="lost"}`) != 0 || h.metric(name, `weir_build_info{goversion="`) != 1 {
			t.Errorf("%s looks for an edge that left in order", name)
		}
		if page, err := h.get(h.admin[name] + "/metrics"); err != nil || !strings.Contains(page, `version="v-next"`) {
			t.Errorf("%s is not the new one: %v", name, err)
		}
	}
}

// buildVersion builds the binary as another version, and returns its path.
func buildVersion(t *testing.T, version string) string {
	t.Helper()
	out := filepath.Join(t.TempDir(), "weir")
	if err := tier.Build("", out, "-ldflags", "-X main.version="+version); err != nil {
		t.Fatal(err)
	}
	return out
}

// replace ends an edge and starts another binary in its place, and is back when
// the cluster is whole again.
func (h *house) replace(name, binary string) {
	h.t.Helper()
	began := time.Now()
	if code := h.nodes[name].end(20 * time.Second); code != 0 {
		h.t.Fatalf("%s exited with %d", name, code)
	}
	ended := time.Now()
	h.nodes[name] = start(h.t, name, binary, "edge", "--config", filepath.Join(h.dir, name+".yaml"))
	h.whole(name)
	h.t.Logf("%s: ended in %v, whole %v later", name, ended.Sub(began).Round(time.Millisecond), time.Since(ended).Round(time.Millisecond))
}

// whole waits until no edge misses another, and the named one sees all.
func (h *house) whole(name string) {
	h.t.Helper()
	gate, err := tier.UpgradeGate("edges")
	if err != nil {
		h.t.Fatal(err)
	}
	h.eventually(20*time.Second, "the cluster is whole", func() error {
		for other := range h.nodes {
			if other == "origin" {
				continue
			}
			if out, err := exec.Command(weirBinary, append(gate.Args, "--admin", h.admin[other])...).CombinedOutput(); err != nil {
				return fmt.Errorf("%s says: %v\n%s", other, err, out)
			}
		}
		n := h.metric(name, `weir_cluster_members{state="alive"}`) + h.metric(name, `weir_cluster_members{state="other_zone"}`)
		if int(n) != len(h.edges) {
			return fmt.Errorf("%s sees %v", name, n)
		}
		return nil
	})
}

// probeEvery is how often the front asks edges whether they are ready.
const probeEvery = 100 * time.Millisecond

// A front is a load balancer: each viewer has an edge of its own, and another
// as long as that one is not ready. It tries nothing twice.
type front struct {
	h      *house
	edges  []web.Handler
	ready  []atomic.Bool
	served []atomic.Int64
}

func newFront(h *house) *front {
	f := &front{h: h, ready: make([]atomic.Bool, len(h.edges)), served: make([]atomic.Int64, len(h.edges))}
	for i, at := range h.edges {
		f.edges = append(f.edges, client(h.t, at))
		f.ready[i].Store(true)
	}
	return f
}

func client(t *testing.T, base string) *upstream.Client {
	t.Helper()
	u, err := url.Parse(base)
	if err != nil {
		t.Fatal(err)
	}
	c, err := upstream.New(upstream.Options{Base: u, HeadTimeout: patience(time.Second)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// watch asks edges whether they are ready until ctx is done.
func (f *front) watch(ctx context.Context) {
	probe := &http.Client{Timeout: patience(time.Second)}
	for ctx.Err() == nil {
		for i := range f.edges {
			resp, err := probe.Get(f.h.admin[fmt.Sprintf("e%d", i+1)] + "/-/ready")
			f.ready[i].Store(err == nil && resp.StatusCode == http.StatusOK)
			if err == nil {
				_ = resp.Body.Close()
			}
		}
		select {
		case <-time.After(probeEvery):
		case <-ctx.Done():
		}
	}
}

// handlerFor is where one viewer asks.
func (f *front) handlerFor(viewer int) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		for i := range f.edges {
			if at := (viewer + i) % len(f.edges); f.ready[at].Load() {
				f.served[at].Add(1)
				return f.edges[at].Serve(ctx, req)
			}
		}
		return nil, web.Errorf(http.StatusServiceUnavailable, "no edge is ready")
	})
}

// takes waits until an edge serves viewers again.
func (f *front) takes(edge int) {
	f.h.t.Helper()
	before := f.served[edge].Load()
	f.h.eventually(10*time.Second, "viewers come back", func() error {
		if f.served[edge].Load() < before+4 {
			return errNotYet
		}
		return nil
	})
}

func (f *front) counts() (n []int64) {
	for i := range f.served {
		n = append(n, f.served[i].Load())
	}
	return n
}
