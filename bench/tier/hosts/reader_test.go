package hosts

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/playlist"
)

// An audience is readers of one channel at one edge each, who ask nobody else: what one edge says
// must be in order by itself, whatever becomes of the others.
type audience struct {
	testing.TB
	c *channel

	mu      sync.Mutex
	asked   map[string]int      // by edge
	failed  map[string][]string // the same: what was not answered well
	broken  map[string][]string // the same: rules of HLS that its playlists broke
	slowest map[string]time.Duration
	over    map[[2]string]bool // by edge and path: a request has ended
}

func newAudience(c *channel) *audience {
	return &audience{TB: c.TB, c: c, asked: map[string]int{}, failed: map[string][]string{}, broken: map[string][]string{},
		slowest: map[string]time.Duration{}, over: map[[2]string]bool{}}
}

// read has a reader of each rendition poll edge e so often, and get what is new, until the test
// ends or stop is set.
func (a *audience) read(w *world, e *node, every time.Duration, stop *atomic.Bool) {
	for _, rendition := range a.c.renditions {
		client := w.client(e.view)
		w.crew(func(ctx context.Context) {
			rules := &bench.Rulebook{}
			rules.Fetch = func(uri string) error { return a.segment(ctx, client, e.name, rendition, uri) }
			for ctx.Err() == nil && !stop.Load() {
				began := time.Now()
				a.playlist(ctx, client, rules, e.name, rendition)
				select {
				case <-ctx.Done():
				case <-time.After(time.Until(began.Add(every))):
				}
			}
		})
	}
}

func (a *audience) playlist(ctx context.Context, c *upstream.Client, rules *bench.Rulebook, who, rendition string) {
	target := "/live/" + a.c.name + "/" + rendition + "/index.m3u8"
	body, err := a.get(ctx, c, who, target)
	if err != nil {
		return
	}
	m, err := playlist.ParseMedia(body)
	if err != nil {
		a.note(a.failed, who, fmt.Sprintf("%s: %v", target, err))
		return
	}
	for _, what := range rules.Check(m) {
		if ctx.Err() == nil {
			a.note(a.broken, who, rendition+": "+what)
		}
	}
}

func (a *audience) segment(ctx context.Context, c *upstream.Client, who, rendition, uri string) error {
	target := path.Join("/live/"+a.c.name+"/"+rendition, uri)
	body, err := a.get(ctx, c, who, target)
	if err == nil {
		a.c.got(who, target, body)
	}
	return err
}

// get is one request, asked once; that it was not answered with 200 and a whole body is noted.
func (a *audience) get(ctx context.Context, c *upstream.Client, who, target string) ([]byte, error) {
	began := time.Now()
	body, err := get(ctx, c, a.c.prefix+target)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	a.mu.Lock()
	a.asked[who]++
	a.over[[2]string{who, target}] = true
	a.slowest[who] = max(a.slowest[who], time.Since(began))
	a.mu.Unlock()
	if err != nil {
		a.note(a.failed, who, fmt.Sprintf("%s: after %v: %v", target, time.Since(began).Round(time.Millisecond), err))
	}
	return body, err
}

func get(ctx context.Context, h web.Handler, target string) ([]byte, error) {
	resp, err := h.Serve(ctx, &web.Request{Method: http.MethodGet, Path: target, Host: "hosts"})
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK {
		return nil, fmt.Errorf("status %d", resp.Status)
	}
	if resp.Body == nil {
		return nil, errors.New("no body")
	}
	return web.ReadAll(ctx, resp.Body, 64<<20)
}

func (a *audience) note(where map[string][]string, who, what string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	where[who] = append(where[who], time.Now().Format("15:04:05.000 ")+what)
}

// follows waits for n more segments, and until all edges have delivered those that the origin was
// first asked for since from. It returns the end of their span, for [tally]: whatever happens to the
// edges next, no reader that lags requests one of them.
func (a *audience) follows(w *world, from time.Time, n int64) (to time.Time) {
	a.Helper()
	a.c.goesOn(n)
	var span []string
	eventually(a, "the origin is asked for new segments", func() error {
		known := map[string]bool{}
		for _, f := range w.fetches() {
			if !known[f.path] && !f.at.Before(from) {
				span, to = append(span, f.path), f.at.Add(time.Nanosecond)
			}
			known[f.path] = true
		}
		if span == nil {
			return errors.New("its log names none")
		}
		return nil
	})
	eventually(a, "all edges deliver them", func() error {
		a.mu.Lock()
		defer a.mu.Unlock()
		for _, e := range w.edges {
			for _, p := range span {
				if !a.over[[2]string{e.name, p}] {
					return fmt.Errorf("%s has not delivered %s", e.name, p)
				}
			}
		}
		return nil
	})
	return to
}

// content fails the test where anything was answered badly, by the edges named or by all.
func (a *audience) content(edges ...*node) {
	a.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	asked, slowest := 0, time.Duration(0)
	for _, e := range edges {
		asked, slowest = asked+a.asked[e.name], max(slowest, a.slowest[e.name])
		if a.asked[e.name] < 10 {
			a.Errorf("%s was asked %d times", e.name, a.asked[e.name])
		}
		if list := a.failed[e.name]; len(list) > 0 {
			a.Errorf("%s: %d failed, the first: %s", e.name, len(list), list[0])
		}
		if list := a.broken[e.name]; len(list) > 0 {
			a.Errorf("%s: %d broken, the first: %s", e.name, len(list), list[0])
		}
	}
	a.Logf("%d edges were asked %d times by readers, the slowest answer took %v", len(edges), asked, slowest.Round(time.Millisecond))
}
