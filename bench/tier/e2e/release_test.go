package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// beforeViewerCounts is the last release whose edges do not count viewers.
const beforeViewerCounts = "7712784"

// In the middle of an upgrade the edge with the lowest name, which would be the keeper, is still of the first release,
// which does not count viewers. Viewers play through all edges, the logs stay quiet, and operators are told whose
// viewers are missing until that edge is upgraded too.
func TestEdgesOfTheReleaseAndOfTodayFormOneCluster(t *testing.T) {
	story(t, tier.Edge, tier.Timing)
	tier.Need(t, "git", "tar")
	old, err := tier.Release(beforeViewerCounts)
	if err != nil {
		t.Fatal(err)
	}
	h := build(t, 3)
	began := time.Now()
	h.replace("e1", old)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer func() { stop(); running.Wait() }()
	encoder, err := bench.NewEncoder(bench.EncoderOptions{Ingest: client(t, h.ingest), Channel: "mixed", Key: publishKey, Continuous: true})
	if err != nil {
		t.Fatal(err)
	}
	running.Go(func() { _ = encoder.Run(ctx) })
	h.eventually(15*time.Second, "the channel", func() error { _, err := h.get(h.url(1, "mixed")); return err })
	edges := []string{"e1", "e2", "e3"}
	logged, failures := map[string]int{}, map[string]float64{} // before viewers play: e1 has just been restarted
	for _, edge := range edges {
		logged[edge], failures[edge] = len(h.nodes[edge].tail(1<<20)), h.metric(edge, "weir_cluster_peer_failures_total")
	}

	var stats bench.Stats
	for i, path := range h.sessionPaths(18, "/live/mixed/index.m3u8") {
		if i%2 == 1 { // these send CMCD of their own
			path, _, _ = strings.Cut(path, "?")
		}
		v, err := bench.NewViewer(bench.ViewerOptions{Edges: []web.Handler{client(t, h.edges[i%3])}, Path: path, Rung: i / 6, CMCD: i%2 == 1, Stats: &stats})
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() {
			if err := v.Play(ctx); err != nil {
				t.Errorf("viewer %d: %v", i, err)
			}
		})
	}
	for _, edge := range edges[1:] { // operators look all the time, as the page does
		running.Go(func() {
			for ctx.Err() == nil {
				_, _ = get(ctx, h.admin[edge]+api.ViewersPath) // the answers are checked below
				time.Sleep(200 * time.Millisecond)
			}
		})
	}
	const older = "an edge of a version that does not count viewers"
	for _, edge := range edges[1:] {
		h.awaitCensus(edge, 10*time.Second, "12: e1 0"+older+", e2 6, e3 6")
		if out := h.weir("viewers", "--admin", h.admin[edge]); !strings.HasPrefix(out, "12 viewers") || !strings.Contains(out, "not counted: e1: "+older) {
			t.Errorf("weir viewers at %s:\n%s", edge, out)
		}
	}
	counted := time.Now()
	for _, edge := range edges[1:] {
		if n := h.awaitRound(edge, counted); n != 12 {
			t.Errorf("the chart of %s has %d viewers", edge, n)
		}
		h.eventually(2*time.Second, "the totals at "+edge, func() error {
			warnings := strings.Join(adminJSON[api.ViewerDays](h, edge, api.ViewerDaysPath).Warnings, "\n")
			if peak := h.peak(edge); peak != 12 || !strings.Contains(warnings, "does not count viewers: 1;") {
				return fmt.Errorf("peak %d, warnings %q", peak, warnings)
			}
			return nil
		})
	}
	for _, flags := range [][]string{nil, {"--days"}, {"--watch"}} {
		out, err := exec.CommandContext(ctx, weirBinary, append([]string{"viewers", "--admin", h.admin["e1"]}, flags...)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "this edge's version does not count viewers") {
			t.Errorf("weir viewers %v at e1: %v, %s", flags, err, out)
		}
	}

	for _, edge := range edges {
		h.weir("cluster", "status", "--check", "--admin", h.admin[edge])
		if n := h.metric(edge, "weir_cluster_peer_failures_total") - failures[edge]; n != 0 {
			t.Errorf("%s took a peer for failed %v times", edge, n)
		}
		h.neverCounted(t, edge, "weir_cluster_verify_failures_total")
		if said := h.nodes[edge].tail(1 << 20)[logged[edge]:]; strings.Count(said, "\n") > 5 || strings.Contains(said, "level=ERROR") {
			t.Errorf("%s logs too much:\n%s", edge, said)
		}
	}
	refused, most := int(h.metric("e1", `weir_edge_peer_requests_total{outcome="refused"}`)), 2*(1+int(time.Since(began)/time.Minute))
	if refused == 0 || refused > most {
		t.Errorf("e1 has refused %d requests, want one a minute of each other edge", refused)
	}
	r := stats.Report()
	tier.AtMost(t, "stalls", r.Stalls, 0)
	if r.Started != 18 || len(r.Failures)+len(r.Broken) > 0 {
		t.Errorf("viewers noticed: %v", r)
	}
	stop()
	running.Wait()
	h.replace("e1", weirBinary)
	for _, edge := range edges { // the viewers count for 30 s more
		h.awaitCensus(edge, 3*time.Second, "12: e1 0, e2 6, e3 6")
	}
}

// awaitCensus waits until an edge's API tells these viewers: of all edges, then of each with its error.
func (h *house) awaitCensus(edge string, bound time.Duration, want string) {
	h.t.Helper()
	h.eventually(bound, "the viewers that "+edge+" tells", func() error {
		v := adminJSON[api.Viewers](h, edge, api.ViewersPath)
		var edges []string
		for _, e := range v.Edges {
			edges = append(edges, fmt.Sprintf("%s %d%s", e.Edge, e.Viewers, e.Error))
		}
		if got := fmt.Sprintf("%d: %s", v.Viewers, strings.Join(edges, ", ")); got != want {
			return fmt.Errorf("%q, want %q", got, want)
		}
		return nil
	})
}
