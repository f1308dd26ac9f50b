package hosts

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
)

// A channel is what an encoder pushes to a world, and what everybody who got some of it got.
type channel struct {
	testing.TB
	name   string
	prefix string // of what viewers ask edges for: a token

	mu    sync.Mutex
	made  map[[32]byte]bool   // sums of the segments that were pushed
	was   map[string][32]byte // sums of what was had, by path
	wrong []string            // what was had and was not right
	had   int

	renditions []string
	steps      atomic.Int64
}

// encode pushes a channel to w until the test ends: segments of so many units, each filled up to
// so many bytes, in two renditions.
func (w *world) encode(name string, units int, pad int64) *channel {
	w.Helper()
	c := &channel{TB: w.TB, name: name, made: map[[32]byte]bool{}, was: map[string][32]byte{}, renditions: []string{"hi", "lo"}}
	ingest := w.client(strings.TrimPrefix(w.ingest, "http://"))
	feed, err := bench.NewFeed(bench.FeedOptions{Ingest: ingest, Channel: name, Key: publishKey, TS: true, Units: units, Pad: pad})
	if err != nil {
		w.Fatal(err)
	}
	step := func(ctx context.Context) {
		cut := feed.Cut(units)
		for i := range c.renditions {
			sum := sha256.Sum256(feed.Bytes(i, cut))
			c.mu.Lock()
			c.made[sum] = true
			c.mu.Unlock()
			if err := feed.Media(ctx, i, cut); err != nil && ctx.Err() == nil {
				w.Errorf("the encoder: %v", err)
			}
			_ = feed.List(ctx, i, cut, false) // a playlist that fails is made up for by the next
		}
		c.steps.Add(1)
	}
	for range 3 {
		step(w.Context()) // so that a channel is there
	}
	origin := w.client(w.origin.view)
	eventually(w, "the origin serves "+name, func() error {
		_, err := get(w.Context(), origin, "/live/"+name+"/index.m3u8")
		return err
	})
	w.crew(func(ctx context.Context) {
		tick := time.NewTicker(time.Duration(units) * bench.Unit)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				step(ctx)
			case <-ctx.Done():
				return
			}
		}
	})
	return c
}

// goesOn waits until the encoder has pushed n more segments.
func (c *channel) goesOn(n int64) {
	c.Helper()
	want := c.steps.Load() + n
	eventually(c, "the encoder goes on", func() error {
		if is := c.steps.Load(); is < want {
			return fmt.Errorf("it has pushed %d segments of %d", is, want)
		}
		return nil
	})
}

// crew runs f until the test ends, and waits for it then, before nodes are ended.
func (w *world) crew(f func(context.Context)) {
	ctx, stop := context.WithCancel(context.WithoutCancel(w.Context()))
	var one sync.WaitGroup
	one.Go(func() { f(ctx) })
	w.Cleanup(func() { stop(); one.Wait() })
}

// got holds a segment that came whole to what was pushed, and to what others got.
func (c *channel) got(who, target string, body []byte) {
	sum := sha256.Sum256(body)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.had++
	was, known := c.was[target]
	c.was[target] = sum
	switch {
	case known && was != sum:
		c.wrong = append(c.wrong, fmt.Sprintf("%s got other bytes of %s than somebody before", who, target))
	case !c.made[sum]:
		c.wrong = append(c.wrong, fmt.Sprintf("%s got %d bytes of %s that nobody pushed", who, len(body), target))
	}
}

// right fails the test where anybody got anything wrong.
func (c *channel) right() {
	c.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, what := range c.wrong[:min(len(c.wrong), 5)] {
		c.Error(what)
	}
	if len(c.wrong) > 5 {
		c.Errorf("and %d more", len(c.wrong)-5)
	}
}

// A fetch is a segment asked of the origin.
type fetch struct {
	at       time.Time
	path, by string
}

// fetches are the segments that edges have asked the origin for and got, in order.
func (w *world) fetches() (all []fetch) {
	w.Helper()
	for line := range strings.Lines(w.origin.said()) {
		var r struct {
			Time      time.Time
			Msg, Path string
			Remote    string
			Status    int
		}
		if json.Unmarshal([]byte(line), &r) != nil || r.Msg != "request" || path.Ext(r.Path) != ".ts" {
			continue
		}
		if !strings.HasPrefix(r.Path, "/live/") || r.Status != http.StatusOK && r.Status != http.StatusPartialContent {
			continue
		}
		all = append(all, fetch{r.Time, r.Path, r.Remote})
	}
	return all
}

// tally counts objects by how often the origin was asked for each, of those first asked for in
// a span of time.
func tally(all []fetch, from, to time.Time) (objects map[int]int, most int) {
	first, count := map[string]time.Time{}, map[string]int{}
	for _, f := range all {
		count[f.path]++
		if count[f.path] == 1 {
			first[f.path] = f.at
		}
	}
	objects = map[int]int{}
	for p, n := range count {
		if at := first[p]; !at.Before(from) && at.Before(to) {
			objects[n]++
			most = max(most, n)
		}
	}
	return objects, most
}
