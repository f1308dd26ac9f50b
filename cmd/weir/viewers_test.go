package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"weir/cmd/weir/api"
	"weir/cmd/weir/config"
	"weir/cmd/weir/node"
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
	resp, err := http.Get("http://" + edge.Viewers + path + "?CMCD=" + url.QueryEscape(cmcd))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if n, _ := io.Copy(io.Discard, resp.Body); resp.StatusCode != http.StatusOK || n != 1000 {
		t.Fatalf("%s: %d, %d bytes", path, resp.StatusCode, n)
	}
}

// An operator asks either edge, and sees each viewer once: where they watch now.
func TestAnOperatorAndTheViewers(t *testing.T) {
	origin := segmentOrigin(t)
	one := runEdge(t, "e1", "", origin)
	two := runEdge(t, "e2", one.Gossip, origin)
	fetchSegment(t, one, "/live/news/720p/1.ts", `sid="ann",msd=500,v=2`)
	fetchSegment(t, one, "/live/news/720p/1.ts", `sid="bob",bs`)
	fetchSegment(t, two, "/live/sport/720p/1.ts", `sid="eve"`)
	time.Sleep(5 * time.Millisecond) // edges compare milliseconds
	fetchSegment(t, two, "/live/news/360p/2.ts", `sid="bob"`)
	client, err := api.New(api.Options{URL: "http://" + two.Admin})
	if err != nil {
		t.Fatal(err)
	}
	const want = "3: e1 1, e2 2, news map[360p:1 720p:1], 1 stalling"
	var got string
	for end := time.Now().Add(25 * time.Second); got != want && time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if v, err := client.Viewers(t.Context(), ""); err == nil && len(v.Edges) == 2 && len(v.Channels) == 2 {
			got = fmt.Sprintf("%d: e1 %d, e2 %d, %s %v, %d stalling", v.Viewers, v.Edges[0].Viewers, v.Edges[1].Viewers,
				v.Channels[0].Channel, v.Channels[0].Renditions, v.Quality.Stalling)
		}
	}
	if got != want {
		t.Fatalf("%q, want %q", got, want)
	}
}
