package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/token"
)

// Ten thousand viewers watch through three edges, and a third of them move to another. The edges' own counts add up
// to a third too many; the operator and the bill get ten thousand from whichever edge they ask.
func TestViewersWhoMoveBetweenEdgesAreCountedOnce(t *testing.T) {
	story(t, tier.Edge)
	const all = 10_000
	h := build(t, 3)
	segment := h.firstSegment("match")
	var arrivals, moves []string // URLs
	var last [3]int              // viewers by the edge of their last segment
	for i, path := range h.sessionPaths(all, segment) {
		edge := i % 3
		arrivals = append(arrivals, h.edges[edge]+path)
		if i/6%3 == 0 { // of both kinds, from every edge, and so that the edges end with different numbers
			edge = [...]int{2, 2, 1}[edge]
			moves = append(moves, h.edges[edge]+path)
		}
		last[edge]++
	}
	fetchAll(t, arrivals)
	h.awaitGauges("match", all)
	fetchAll(t, moves)
	h.awaitGauges("match", all+len(moves))
	moved := time.Now()

	near := func(what string, got, want int) {
		t.Helper()
		t.Logf("%s: %d", what, got)
		if math.Abs(float64(got-want)) > 0.02*float64(want) {
			t.Errorf("%s: %d, want %d within 2 %%", what, got, want)
		}
	}
	edges := []string{"e1", "e2", "e3"}
	for _, edge := range edges {
		v := adminJSON[api.Viewers](h, edge, api.ViewersPath)
		near("the API of "+edge, v.Viewers, all)
		if len(v.Edges) != len(edges) {
			t.Fatalf("%s names the edges %+v", edge, v.Edges)
		}
		for i, e := range v.Edges {
			near("  of these on "+e.Edge, e.Viewers, last[i])
		}
		var printed int
		out := h.weir("viewers", "match", "--admin", h.admin[edge])
		if _, err := fmt.Sscanf(out, "%d viewers of match", &printed); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		near("weir viewers at "+edge, printed, all)
	}
	for _, edge := range edges {
		near("the chart of "+edge, h.awaitRound(edge, moved), all)
		h.eventually(2*time.Second, "the totals of that round", func() error { // the keeper writes them after the chart
			if h.peak(edge) < all*98/100 {
				return errNotYet
			}
			return nil
		})
		near("the day's peak at "+edge, h.peak(edge), all)
	}
}

// firstSegment publishes one segment of a channel, and returns the path of its smallest rendition.
func (h *house) firstSegment(channel string) (path string) {
	h.t.Helper()
	encoder, err := bench.NewEncoder(bench.EncoderOptions{Ingest: client(h.t, h.ingest), Channel: channel, Key: publishKey})
	if err == nil {
		err = encoder.Step(h.t.Context())
	}
	if err != nil {
		h.t.Fatal(err)
	}
	dir := "/live/" + channel + "/90p/"
	h.eventually(5*time.Second, "a segment of "+channel, func() error {
		list, err := h.get(h.origin + dir + "index.m3u8")
		for line := range strings.Lines(list) {
			line = strings.TrimSpace(line)
			if err == nil && line != "" && line[0] != '#' {
				path = dir + line
				return nil
			}
		}
		return fmt.Errorf("%q, %v", list, err)
	})
	return path
}

// sessionPaths returns a path as each of n viewers asks for it. The even ones have a token with a sid of their own;
// the odd ones share a token and send the sid of CMCD. All have the same address and User-Agent.
func (h *house) sessionPaths(n int, path string) []string {
	h.t.Helper()
	text, err := os.ReadFile(filepath.Join(h.dir, "k1.pem"))
	if err != nil {
		h.t.Fatal(err)
	}
	key, err := token.ParseKey("k1", "ES256", text)
	if err != nil {
		h.t.Fatal(err)
	}
	paths := make([]string, n)
	for i := range paths {
		sid := fmt.Sprintf("viewer-%d", i)
		if i%2 == 1 {
			paths[i] = "/t/" + h.token + path + "?CMCD=" + url.QueryEscape(`ot=v,sid="`+sid+`"`)
			continue
		}
		own, err := token.Sign(key, token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/live/"}, Session: sid})
		if err != nil {
			h.t.Fatal(err)
		}
		paths[i] = "/t/" + own + path
	}
	return paths
}

// fetchAll reads each URL once, over a few shared connections.
func fetchAll(t *testing.T, urls []string) {
	t.Helper()
	const connections = 8
	c := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: connections}}
	defer c.CloseIdleConnections()
	fetch := func(u string) error {
		resp, err := c.Get(u)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s", u, resp.Status)
		}
		_, err = io.Copy(io.Discard, resp.Body)
		return err
	}
	var fetching sync.WaitGroup
	for some := range slices.Chunk(urls, len(urls)/connections+1) {
		fetching.Go(func() {
			for _, u := range some {
				if err := fetch(u); err != nil {
					t.Error(maskedText(err.Error()))
					return
				}
			}
		})
	}
	fetching.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

// awaitGauges waits until the edges' own counts of a channel add up to want.
func (h *house) awaitGauges(channel string, want int) {
	h.t.Helper()
	h.eventually(4*time.Second, "the sum of weir_viewers", func() error {
		sum := 0
		for i := range h.edges {
			sum += int(h.metric(fmt.Sprintf("e%d", i+1), `weir_viewers{channel="`+channel+`"}`))
		}
		if sum != want {
			return fmt.Errorf("%d, want %d", sum, want)
		}
		return nil
	})
}

// awaitRound waits until an edge knows of a round of the keeper after a time, and returns that round's viewers.
func (h *house) awaitRound(edge string, after time.Time) (viewers int) {
	h.t.Helper()
	h.eventually(15*time.Second, "a round of the keeper at "+edge, func() error {
		chart := adminJSON[api.ViewerHistory](h, edge, api.ViewerHistoryPath)
		for i, n := range chart.Viewers {
			if n != nil && chart.Start.Add(time.Duration(i)*time.Duration(chart.Step)).After(after) {
				viewers = *n
				return nil
			}
		}
		return errNotYet
	})
	return viewers
}

// peak returns the highest peak in an edge's day totals: a test may run over midnight.
func (h *house) peak(edge string) (peak int) {
	h.t.Helper()
	for _, d := range adminJSON[api.ViewerDays](h, edge, api.ViewerDaysPath).Days {
		peak = max(peak, d.Peak)
	}
	return peak
}

// adminJSON returns an answer of a node's API.
func adminJSON[T any](h *house, node, path string) (answer T) {
	h.t.Helper()
	text, err := h.get(h.admin[node] + path)
	if err == nil {
		err = json.Unmarshal([]byte(text), &answer)
	}
	if err != nil {
		h.t.Fatalf("%s of %s: %v", path, node, err)
	}
	return answer
}
