package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// A cluster of the last release is upgraded one edge at a time, while viewers play behind a load balancer. At each step
// all edges count all viewers, apply a purge, fetch from each other and list each other's secrets.
func TestEdgesOfTheReleaseAndOfTodayFormOneCluster(t *testing.T) {
	story(t, tier.Edge, tier.Timing)
	tier.Need(t, "git", "tar")
	old, err := tier.LastWeir()
	if err != nil {
		t.Fatal(err)
	}
	h := build(t, 3)
	edges := []string{"e1", "e2", "e3"}
	for _, edge := range edges {
		h.replace(edge, old)
	}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer func() { stop(); running.Wait() }()
	encoder, err := bench.NewEncoder(bench.EncoderOptions{Ingest: client(t, h.ingest), Channel: "mixed", Key: publishKey, Continuous: true})
	if err != nil {
		t.Fatal(err)
	}
	running.Go(func() { _ = encoder.Run(ctx) })
	h.eventually(15*time.Second, "the channel", func() error { _, err := h.get(h.url(1, "mixed")); return err })

	f := newFront(h)
	running.Go(func() { f.watch(ctx) })
	var stats bench.Stats
	for i, path := range h.sessionPaths(18, "/live/mixed/index.m3u8") {
		if i%2 == 1 { // these send CMCD of their own
			path, _, _ = strings.Cut(path, "?")
		}
		v, err := bench.NewViewer(bench.ViewerOptions{Edges: []web.Handler{f.handlerFor(i)}, Path: path, Rung: i / 6, CMCD: i%2 == 1, Stats: &stats})
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() {
			if err := v.Play(ctx); err != nil {
				t.Errorf("viewer %d: %v", i, err)
			}
		})
	}
	h.awaitCensus("e1", 10*time.Second, "18: e1 6, e2 6, e3 6")

	for i, upgraded := range edges {
		h.weir("cluster", "drain", "--admin", h.admin[upgraded], "--admin-token", filepath.Join(h.dir, "admin.token"))
		h.eventually(5*time.Second, "the balancer notices the drain", func() error {
			if f.ready[i].Load() {
				return errNotYet
			}
			return nil
		})
		h.replace(upgraded, weirBinary)
		f.takes(i)
		h.demandOneCluster(edges)
	}
	for _, edge := range edges {
		h.neverCounted(t, edge, "weir_cluster_verify_failures_total")
	}
	r := stats.Report()
	tier.AtMost(t, "stalls", r.Stalls, 0)
	if r.Started != 18 || len(r.Failures)+len(r.Broken) > 0 {
		t.Errorf("viewers noticed: %v", r)
	}
}

// demandOneCluster fails unless each edge works with all others.
func (h *house) demandOneCluster(edges []string) {
	h.t.Helper()
	for i, edge := range edges {
		h.weir("purge", "prefix", "/vod/", "--admin", h.admin[edge], "--admin-token", filepath.Join(h.dir, "admin.token"))
		h.eventually(15*time.Second, edge+" fetches from each other edge after a purge", h.fetchesFromPeers(i, edges))
		h.eventually(10*time.Second, edge+" lists the secrets of all edges", func() error {
			out := h.weir("secret", "list", "--json", "--admin", h.admin[edge], "--admin-token", filepath.Join(h.dir, "admin.token"))
			var secrets api.Secrets
			err := json.Unmarshal([]byte(out), &secrets)
			silent := slices.ContainsFunc(secrets.Nodes, func(n api.NodeSecrets) bool { return n.Error != "" })
			if err != nil || silent || len(secrets.Nodes) != len(edges) {
				return fmt.Errorf("%s (%v)", out, err)
			}
			return nil
		})
		h.eventually(10*time.Second, edge+" counts the viewers of all edges", func() error {
			v := adminJSON[api.Viewers](h, edge, api.ViewersPath)
			for _, e := range v.Edges {
				if e.Error != "" || e.Viewers < 6 {
					return fmt.Errorf("it has %+v", e)
				}
			}
			if len(v.Edges) != len(edges) {
				return fmt.Errorf("it has %d edges", len(v.Edges))
			}
			return nil
		})
		if log := h.nodes[edge].tail(1 << 20); strings.Contains(log, "level=ERROR") {
			h.t.Errorf("%s logs an error:\n%s", edge, log)
		}
	}
}

// fetchesFromPeers returns a check that requests a new object at an edge. It passes once each other edge has supplied
// one.
func (h *house) fetchesFromPeers(edge int, edges []string) func() error {
	lacking := slices.Delete(slices.Clone(edges), edge, edge+1)
	return func() error {
		resp, err := http.Get(h.url(edge, "absent-"+strings.ToLower(rand.Text())))
		if err != nil {
			return err
		}
		resp.Body.Close()
		caches := strings.Join(resp.Header.Values("Cache-Status"), ", ")
		lacking = slices.DeleteFunc(lacking, func(peer string) bool { return strings.Contains(caches, peer) })
		if len(lacking) > 0 {
			return fmt.Errorf("nothing has come from %v; the last response is %s through %s", lacking, resp.Status, caches)
		}
		return nil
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
