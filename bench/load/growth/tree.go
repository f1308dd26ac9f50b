package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"weir/bench"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

// treePhase is how long viewers watch before the first fault, and after each.
const treePhase = 16 * time.Second

// tree has two viewers at each of so many edges watch one channel. It then kills an edge in the middle of
// the trees, and later freezes another.
func tree(ctx context.Context, weir string, size int) ([]figure, error) {
	var crew sync.WaitGroup
	defer crew.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	origin, err := newNode()
	if err != nil {
		return nil, err
	}
	defer origin.stop()
	if err = origin.start(ctx, weir, "origin", "ingest: {listen: $ingest}\n"); err != nil {
		return nil, err
	}
	up, err := origin.uplink()
	if err != nil {
		return nil, err
	}
	defer up.Close()
	encoder, err := bench.NewEncoder(bench.EncoderOptions{Ingest: up, Channel: "cam", Rungs: 1, Continuous: true})
	if err != nil {
		return nil, err
	}
	crew.Go(func() { _ = encoder.Run(ctx) }) // viewers stall if it fails
	asked := newRequestCounter(origin.view)
	front := httptest.NewServer(asked)
	defer front.Close()

	edges, err := startWatchedEdges(ctx, weir, front.URL, size)
	defer func() {
		stop()
		for _, e := range edges {
			e.kill()
		}
	}()
	if err != nil {
		return nil, err
	}
	for i, e := range edges {
		for range 2 {
			v, err := bench.NewViewer(bench.ViewerOptions{Edges: []web.Handler{e.client, edges[(i+1)%size].client, edges[(i+2)%size].client},
				Path: "/live/cam/index.m3u8", Stats: &e.stats})
			if err != nil {
				return nil, err
			}
			crew.Go(func() { _ = v.Play(ctx) }) // a viewer who gives up no longer counts as playing
		}
	}

	var out []figure
	live, watched := slices.Clone(edges), slices.Clone(edges)
	for _, phase := range []struct {
		name  string
		fault syscall.Signal
	}{{"no fault", 0}, {"a relay is killed", syscall.SIGKILL}, {"then one is frozen", syscall.SIGSTOP}} {
		if phase.fault != 0 {
			relay := busiestRelay(live)
			if relay == nil {
				return out, errors.New("no edge is a relay")
			}
			if err := relay.cmd.Process.Signal(phase.fault); err != nil {
				return out, err
			}
			isRelay := func(e *watchedEdge) bool { return e == relay }
			live = slices.DeleteFunc(live, isRelay)
			if phase.fault == syscall.SIGSTOP {
				watched = slices.DeleteFunc(watched, isRelay) // its own viewers wait for their players' timeouts
			}
		}
		time.Sleep(treePhase)
		var fanout, stalls, playing float64
		for _, e := range live {
			fanout = max(fanout, e.metric("weir_edge_fanout_edges"))
		}
		for _, e := range watched {
			r := e.stats.Report()
			stalls, playing = stalls+float64(r.Stalls), playing+float64(r.Playing)
		}
		out = append(out, figure{phase.name + ": most receivers of one object", fanout, "edges"},
			figure{phase.name + ": most origin requests for one segment or version", asked.most(), "requests"},
			figure{phase.name + ": playing", playing, "viewers"}, figure{phase.name + ": stalls so far", stalls, "stalls"})
	}
	return out, nil
}

// A watchedEdge is an edge of a cluster, with what its viewers have seen.
type watchedEdge struct {
	*node
	client *upstream.Client
	stats  bench.Stats
}

// startWatchedEdges starts a cluster, and waits until all edges know each other. With an error it also
// returns the edges that have to be killed.
func startWatchedEdges(ctx context.Context, weir, origin string, size int) (edges []*watchedEdge, err error) {
	for i := range size {
		n, err := newNode()
		if err != nil {
			return edges, err
		}
		e := &watchedEdge{node: n}
		edges = append(edges, e)
		if e.client, err = upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: n.view}, HeadTimeout: 10 * time.Second}); err != nil {
			return edges, err
		}
		if err := os.WriteFile(n.file("cluster.key"), []byte(strings.Repeat("0123456789abcdef", 4)), 0o600); err != nil {
			return edges, err
		}
		config := fmt.Sprintf("name: e%d\norigins: [%s]\ncache: {memory: 64MiB}\ncluster: {secret_file: $dir/cluster.key, bind: $ingest, peers: \"127.0.0.1:0\", join: [%q], ramp: 0s}\n",
			i+1, origin, edges[0].ingest)
		if err := n.start(ctx, weir, "edge", config); err != nil {
			return edges, err
		}
	}
	time.Sleep(4 * bench.ClipSegment) // the channel needs segments
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
		if !slices.ContainsFunc(edges, func(e *watchedEdge) bool { return e.metric(`weir_cluster_members{state="alive"}`) != float64(size) }) {
			return edges, nil
		}
	}
	return edges, errors.New("the edges do not know each other after a minute")
}

func (e *watchedEdge) kill() {
	if e.client != nil {
		e.client.Close()
	}
	if e.done != nil {
		_ = e.cmd.Process.Kill() // it may be dead already
	}
	e.stop()
}

// metric returns the sum of the edge's series that begin with prefix, or -1 if the edge does not respond.
func (e *watchedEdge) metric(prefix string) (sum float64) {
	text, err := playlistAt(context.Background(), &http.Client{Timeout: 10 * time.Second}, "http://"+e.admin+"/metrics")
	if err != nil {
		return -1
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, prefix) {
			value, _ := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
			sum += value
		}
	}
	return sum
}

// busiestRelay returns the edge that has relayed most often, other than the owner of the playlist, which
// sends the most referrals.
func busiestRelay(edges []*watchedEdge) *watchedEdge {
	most := func(result string, but *watchedEdge) (top *watchedEdge) {
		highest := 0.0
		for _, e := range edges {
			if n := e.metric(`weir_edge_referrals_total{result="` + result); n > highest && e != but {
				top, highest = e, n
			}
		}
		return top
	}
	return most("accepted", most("sent", nil))
}

// A requestCounter is a proxy that counts the requests for each segment and each version of a playlist.
type requestCounter struct {
	proxy *httputil.ReverseProxy
	mu    sync.Mutex // guards times
	times map[string]int
}

func newRequestCounter(origin string) *requestCounter {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: origin})
	proxy.ErrorLog = log.New(io.Discard, "", 0) // killed edges cut their requests
	return &requestCounter{proxy: proxy, times: map[string]int{}}
}

func (c *requestCounter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if strings.HasSuffix(r.URL.Path, ".m4s") || r.URL.Query().Has("_HLS_msn") {
		c.mu.Lock()
		c.times[r.URL.RequestURI()]++
		c.mu.Unlock()
	}
	c.proxy.ServeHTTP(w, r)
}

// most returns the most requests for one object since the last call.
func (c *requestCounter) most() (most float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.times {
		most = max(most, float64(n))
	}
	clear(c.times)
	return most
}
