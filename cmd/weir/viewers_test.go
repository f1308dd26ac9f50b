package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/fixture/commandauth"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node"
	"weir/node/config"
)

// segmentOrigin configures an edge with an origin that answers all requests with a segment of 1000 bytes.
func segmentOrigin(t *testing.T) func(*config.Edge) {
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "max-age=60")
		_, _ = io.WriteString(w, strings.Repeat("x", 1000))
	}))
	t.Cleanup(origin.Close)
	return func(c *config.Edge) { c.Origins = []string{origin.URL} }
}

// fetchSegment fetches a segment as a player that sends CMCD.
func fetchSegment(t *testing.T, edge node.Addrs, path, cmcd string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+edge.Viewers+path+"?CMCD="+url.QueryEscape(cmcd), nil)
	if err != nil {
		t.Fatal(err)
	}
	sid, _, _ := strings.Cut(cmcd, ",")
	req.Header.Set("User-Agent", sid) // else all would be one device that zaps
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if n, _ := io.Copy(io.Discard, resp.Body); resp.StatusCode != http.StatusOK || n != 1000 {
		t.Fatalf("%s: %d, %d bytes", path, resp.StatusCode, n)
	}
}

// runStoppableEdge runs an edge of a cluster that keeps its totals in stateDir.
func runStoppableEdge(t *testing.T, name, join, stateDir string, origin func(*config.Edge)) (at node.Addrs, stop func()) {
	t.Helper()
	c := config.DefaultEdge()
	c.Overload.ProcessorPercent = 0 // the test and all its nodes are one process
	c.Name, c.Cluster.Secret, c.Cluster.StateDir = name, "cluster-secret-16", stateDir
	c.Listen, c.Admin.Listen, c.Cluster.Bind, c.Cluster.Peers = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	c.Cluster.Join = strings.Fields(join)
	c.Cache.Memory, c.Cache.MaxObject = 64*config.MiB, 16*config.MiB
	c.Drain = config.Drain{Timeout: 5 * time.Second}
	origin(c)
	n, err := node.NewEdge(node.Options[config.Edge]{Config: c, Version: "v9"})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	<-n.Up()
	return n.Addrs(), stop
}

// An operator asks either edge, and sees each viewer once, where they watch now. What was sent is on the bill after
// one edge has gone for good and the other has restarted.
func TestAnOperatorAndTheViewers(t *testing.T) {
	tier.Long(t)
	origin, dir := segmentOrigin(t), t.TempDir()
	one, stopOne := runStoppableEdge(t, "e1", "", "", origin)
	two, stopTwo := runStoppableEdge(t, "e2", one.Gossip, dir, origin)
	until := func(at node.Addrs, args string, done func(out string) bool) {
		t.Helper()
		var out, errs string
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			_, out, errs = weir(t, "", append(strings.Fields("viewers "+args), "--admin", "http://"+at.Admin)...)
			if done(out) {
				return
			}
		}
		t.Fatalf("weir viewers %s stays\n%s%s", args, out, errs)
	}
	has := func(want ...string) func(string) bool {
		return func(out string) bool { return containsAll(squeezed(out), want) }
	}
	until(one, "", has("0 viewers", "e1 0", "e2 0"))
	until(two, "", has("0 viewers", "e1 0", "e2 0"))
	fetchSegment(t, one, "/live/news/720p/1.ts", `sid="ann",msd=500,v=2`)
	fetchSegment(t, one, "/live/news/720p/1.ts", `sid="bob",bs`)
	fetchSegment(t, two, "/live/sport/720p/1.ts", `sid="eve"`)
	time.Sleep(20 * time.Millisecond) // edges compare milliseconds
	fetchSegment(t, two, "/live/news/360p/2.ts", `sid="bob"`)
	until(two, "", has("3 viewers at", "news 2 2 1 0.5s", "sport 1 1 0", "e1 1 2 1", "e2 2 2 0"))
	until(one, "/live/news", has("2 viewers of news", "e2 1 1 0", "360p 1 50%", "720p 1 50%"))
	until(one, "film --json", has(`"viewers": 0`, `"first_frame": null`, `"channels": []`, `"errors": []`))

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var lines int
	out := writerFunc(func(p []byte) {
		lines += bytes.Count(p, []byte("\n"))
		if lines == 2 || !json.Valid(p) {
			interrupt()
		}
	})
	if code := run(ctx, env{out: out, err: io.Discard}, []string{"viewers", "--watch", "--json", "--admin", "http://" + one.Admin}); code != 0 || lines != 2 {
		t.Errorf("--watch: exit code %d after %d lines", code, lines)
	}
	client, _ := api.New(api.Options{URL: "http://" + two.Admin, Credential: commandauth.Of("http://" + two.Admin)})
	if h, err := client.ViewerHistory(t.Context(), "news"); err != nil || h.Step.Duration() != 10*time.Second || h.Viewers == nil {
		t.Errorf("history: %+v, %v", h, err)
	}

	fetchSegment(t, one, "/live/news/720p/2.ts", `sid="ann"`) // only the last count has it
	stopOne()
	stopTwo()
	two, _ = runStoppableEdge(t, "e2", "", dir, origin)
	until(two, "news --days --json", func(out string) bool {
		var all api.ViewerDays
		var sent, peak int64
		_ = json.Unmarshal([]byte(out), &all)
		for _, d := range all.Days { // two at midnight
			sent, peak = sent+d.Bytes, max(peak, int64(d.Peak))
		}
		return sent == 4000 && peak == 2 && len(all.Warnings) == 0
	})
	until(two, "--days", has("DAY CHANNEL PEAK", "sport 1", "hours watched, 4.9 KiB sent"))
	for args, want := range map[string]string{"--days --from yesterday": "is not a day", "--to 2026-12-01": "need --days", "--days --watch": "together"} {
		if code, _, errs := weir(t, "", append(strings.Fields("viewers "+args), "--admin", "http://"+two.Admin)...); code == 0 || !strings.Contains(errs, want) {
			t.Errorf("%s: %d %s", args, code, errs)
		}
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) { f(p); return len(p), nil }

// An estimate and an edge that is missing are marked, and a name from a request cannot clear the operator's screen.
func TestViewersAsPrinted(t *testing.T) {
	var out strings.Builder
	err := printViewers(&out, &api.Viewers{Viewers: 50_000, Channels: []api.ChannelViewers{{Channel: "a\x1b[2J", Viewers: 50_000}},
		Edges: []api.EdgeViewers{{Edge: "e2", Error: "no response within 2s"}}}, "")
	if err != nil || !containsAll(squeezed(out.String()), []string{"~50000 viewers", `"a\x1b[2J" ~50000`, "not counted: e2: no response within 2s"}) {
		t.Errorf("%v\n%s", err, &out)
	}
}
