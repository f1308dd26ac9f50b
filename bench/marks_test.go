package bench_test

import (
	"context"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/cache"
	"weir/edge"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/playlist"
)

// A troubled cluster is edges in a ring that is cut in two and mended at random, each
// before an origin of its own that lags at random.
type troubled struct {
	t     *testing.T
	rnd   *rand.Rand
	edges []*troubledEdge

	mu    sync.Mutex
	sides []bool // of the edges: those on one side reach each other
}

type troubledEdge struct {
	*edge.Edge
	name   string
	at     int
	of     *troubled
	origin *laggard

	mu     sync.Mutex
	told   playlistEnd // the farthest end that a peer said to it, guarded by mu
	shown  playlistEnd // the highest that its viewers saw, guarded by mu
	failed map[string]time.Time
}

// A laggard is an origin of which the playlists come late, as through a slow disk.
type laggard struct {
	to   web.Handler
	path string

	mu      sync.Mutex
	lag     time.Duration
	history []snapshot
}

type snapshot struct {
	at   time.Time
	resp *web.Response
	text string
}

func (l *laggard) set(lag time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lag = lag
}

// run takes a snapshot of the playlist now and then.
func (l *laggard) run(ctx context.Context) {
	for ctx.Err() == nil {
		resp, err := l.to.Serve(ctx, &web.Request{Method: http.MethodGet, Path: l.path})
		if err == nil {
			text, _ := web.ReadAll(ctx, resp.Body, 1<<20)
			resp.Body.Close()
			l.mu.Lock()
			if n := len(l.history); resp.Status == 200 && (n == 0 || l.history[n-1].text != string(text)) {
				l.history = append(l.history, snapshot{time.Now(), &web.Response{Status: 200, Header: resp.Flatten()}, string(text)})
			}
			l.mu.Unlock()
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
		}
	}
}

// Serve implements [web.Handler].
func (l *laggard) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	l.mu.Lock()
	lag, history := l.lag, l.history
	l.mu.Unlock()
	if req.Path != l.path || lag == 0 {
		return l.to.Serve(ctx, req)
	}
	if req.Query != "" { // what is waited for comes that much later
		resp, err := l.to.Serve(ctx, req)
		select {
		case <-time.After(lag):
		case <-ctx.Done():
		}
		return resp, err
	}
	then := time.Now().Add(-lag)
	for _, s := range slices.Backward(history) {
		if !s.at.After(then) {
			return web.Select(req, &web.Response{Status: 200, Header: s.resp.Header.Clone(), Body: web.String(s.text)}), nil
		}
	}
	return nil, web.Errorf(http.StatusServiceUnavailable, "nothing yet")
}

// A playlistEnd is how far a playlist goes.
type playlistEnd struct {
	Next  uint64 // the number after the last segment
	Parts int    // after that segment
}

// newer reports whether m goes farther than n.
func newer(m, n playlistEnd) bool {
	return m.Next > n.Next || m.Next == n.Next && m.Parts > n.Parts
}

// Owner is a hash over those on the same side who have not failed within a second.
func (e *troubledEdge) Owner(key string) (edge.Peer, bool) {
	var owner *troubledEdge
	most := uint64(0)
	for _, o := range e.of.edges {
		h := fnv.New64a()
		_, _ = h.Write([]byte(key + o.name))
		e.mu.Lock()
		ill := time.Since(e.failed[o.name]) < time.Second
		e.mu.Unlock()
		if n := h.Sum64(); n >= most && e.of.joined(e, o) && !ill {
			owner, most = o, n
		}
	}
	if owner == e || owner == nil {
		return nil, true
	}
	return way{e, owner}, false
}

func (e *troubledEdge) Failed(name string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.failed[name] = time.Now()
}

func (e *troubledEdge) Second(string) (edge.Peer, bool) { return nil, false }

func (e *troubledEdge) Former(string) edge.Peer { return nil }

func (e *troubledEdge) Heir(key string) bool {
	_, self := e.Owner(key)
	return self
}

func (e *troubledEdge) Draining() bool { return false }

func (e *troubledEdge) Alive() int { return len(e.of.edges) }

func (e *troubledEdge) Named(name string) edge.Peer {
	for _, o := range e.of.edges {
		if o.name == name && o != e && e.of.joined(e, o) {
			return way{e, o}
		}
	}
	return nil
}

func (e *troubledEdge) Verify(*web.Request) error { return nil }

func (c *troubled) joined(a, b *troubledEdge) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sides[a.at] == c.sides[b.at]
}

// A way is that from one edge to another.
type way struct{ from, to *troubledEdge }

func (w way) Name() string { return w.to.name }

// Serve implements [web.Handler]: it notes what the edges tell each other.
func (w way) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	cut := web.Errorf(http.StatusBadGateway, "the ring is split")
	if !w.from.of.joined(w.from, w.to) {
		return nil, cut
	}
	end := req.Header.Get("Weir-Mark")
	resp, err := w.to.PeerHandler().Serve(ctx, req)
	if !w.from.of.joined(w.from, w.to) {
		if err == nil {
			resp.Close()
		}
		return nil, cut
	}
	w.to.hears(end)
	if err == nil {
		w.from.hears(resp.Get("Weir-Mark"))
	}
	return resp, err
}

func (e *troubledEdge) hears(text string) {
	var m playlistEnd
	_, numbers, _ := strings.Cut(text, ";") // after the name of the publishing
	_, err := fmt.Sscanf(numbers, "%d;%d", &m.Next, &m.Parts)
	e.mu.Lock()
	defer e.mu.Unlock()
	if err == nil && newer(m, e.told) {
		e.told = m
	}
}

// least is how far a playlist is at least that the edge shows from now on.
func (e *troubledEdge) least() playlistEnd {
	e.mu.Lock()
	defer e.mu.Unlock()
	if newer(e.shown, e.told) {
		return e.shown
	}
	return e.told
}

func (e *troubledEdge) shows(m playlistEnd) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if newer(m, e.shown) {
		e.shown = m
	}
}

func newTroubled(t *testing.T, ctx context.Context, seed uint64, n int, to web.Handler, path string) *troubled {
	c := &troubled{t: t, rnd: rand.New(rand.NewPCG(seed, 1)), sides: make([]bool, n)}
	for i := range n {
		e := &troubledEdge{name: fmt.Sprintf("e%d", i+1), at: i, of: c, failed: map[string]time.Time{}, origin: &laggard{to: to, path: path}}
		aware := edge.NewAware(edge.AwareOptions{})
		kept, err := cache.New(cache.Options{Bytes: 64 << 20, Judge: aware.Judge})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(kept.Close)
		e.Edge, err = edge.New(edge.Options{Node: e.name, Cache: kept, Aware: aware, Peers: e,
			Origins: func() []edge.Origin { return []edge.Origin{{Name: "o", Handler: e.origin}} }})
		if err != nil {
			t.Fatal(err)
		}
		c.edges = append(c.edges, e)
		go e.origin.run(ctx)
	}
	return c
}

// trouble lets something else go wrong, or be well again.
func (c *troubled) trouble() {
	for _, e := range c.edges {
		switch c.rnd.IntN(4) {
		case 0:
			e.origin.set(time.Duration(c.rnd.IntN(3000)) * time.Millisecond)
		case 1:
			e.origin.set(0)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.sides {
		c.sides[i] = c.rnd.IntN(3) == 0
	}
}

func (c *troubled) heal() {
	for _, e := range c.edges {
		e.origin.set(0)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.sides)
}

// A mover is a viewer who goes from edge to edge while he plays, to any that has
// heard of as much as he has seen.
type mover struct {
	c     *troubled
	path  string
	rules bench.Rulebook
	seen  playlistEnd
	rnd   *rand.Rand

	answers, failures atomic.Int64
}

// step asks once, of any edge that will do.
func (m *mover) step(ctx context.Context) {
	e := m.c.edges[m.rnd.IntN(len(m.c.edges))]
	least := e.least()
	if newer(m.seen, least) {
		return
	}
	query := ""
	if m.seen != (playlistEnd{}) && m.rnd.IntN(2) == 0 {
		query = fmt.Sprintf("_HLS_msn=%d", m.seen.Next)
		if m.seen.Parts > 0 {
			query += fmt.Sprintf("&_HLS_part=%d", m.seen.Parts)
		}
	}
	began := time.Now()
	resp, err := e.Edge.Serve(ctx, &web.Request{Method: http.MethodGet, Path: m.path, Query: query, Header: web.NewHeader("Accept-Encoding", "identity")})
	if err != nil {
		return
	}
	text, err := web.ReadAll(ctx, resp.Body, 1<<20)
	resp.Body.Close()
	m.answers.Add(1)
	if resp.Status != 200 || err != nil {
		m.failures.Add(1)
		return
	}
	l, err := playlist.ParseUpdate(text)
	if err != nil {
		m.c.t.Errorf("%s: %v", e.name, err)
		return
	}
	got := playlistEnd{Next: l.Next()}
	if l.Partial != nil {
		got.Parts = len(l.Partial.Parts)
	}
	if newer(least, got) && query == "" { // by a number he may get what he has not seen where there is no more
		m.c.t.Errorf("%s?%s at %s: shown up to %d.%d, although %d.%d was heard of", m.path, query, e.name, got.Next, got.Parts, least.Next, least.Parts)
	}
	e.shows(got)
	if newer(m.seen, got) {
		m.c.t.Errorf("at %s the playlist went back from %d.%d to %d.%d", e.name, m.seen.Next, m.seen.Parts, got.Next, got.Parts)
	}
	m.seen = got
	_, broken, err := m.rules.Read(text)
	for _, b := range broken {
		if !strings.Contains(b, "LL-26") { // reports are of other renditions, which have their own ends
			m.c.t.Errorf("at %s after %v: %s", e.name, time.Since(began), b)
		}
	}
	if err != nil {
		m.c.t.Errorf("at %s: %v", e.name, err)
	}
}

// Rings that split and heal, origins that lag, at random, with whole segments and with
// low latency. No viewer of an edge that has heard what others have shown sees less
// than that, and one who goes from edge to edge never sees the playlist go back. When
// all is well again everybody sees what is newest.
func TestNobodyGoesBackInATroubledCluster(t *testing.T) {
	for seed := range uint64(6) {
		for _, chunked := range []bool{false, true} {
			t.Run(fmt.Sprint(seed, chunked), func(t *testing.T) {
				if seed > 0 {
					tier.Long(t)
				}
				synctest.Test(t, func(t *testing.T) { troubledPlay(t, seed, chunked) })
			})
		}
	}
}

func troubledPlay(t *testing.T, seed uint64, chunked bool) {
	o, err := origin.New(origin.Options{OpenIngest: true})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var all sync.WaitGroup
	all.Go(func() { _ = o.Run(ctx) })
	path := "/live/c/180p/index.m3u8"
	if chunked {
		path = "/live/c/media_0/index.m3u8"
		feed, err := bench.NewChunkFeed(bench.ChunkOptions{Ingest: o.Ingest(), Channel: "c", Sources: []string{"lo"}})
		if err != nil {
			t.Fatal(err)
		}
		all.Go(func() { _ = feed.Run(ctx) })
	} else {
		enc, err := bench.NewEncoder(bench.EncoderOptions{Ingest: o.Ingest(), Channel: "c", Rungs: 1, Continuous: true})
		if err != nil {
			t.Fatal(err)
		}
		all.Go(func() {
			for ctx.Err() == nil {
				if err := enc.Step(ctx); err != nil && ctx.Err() == nil {
					t.Error(err)
				}
				time.Sleep(bench.ClipSegment)
			}
		})
	}
	c := newTroubled(t, ctx, seed, 3+int(seed%2), o.Viewers(), path)
	time.Sleep(15 * time.Second)
	movers := make([]*mover, 6)
	for i := range movers {
		movers[i] = &mover{c: c, path: path, rnd: rand.New(rand.NewPCG(seed, uint64(i)))}
		all.Go(func() {
			for ctx.Err() == nil {
				movers[i].step(ctx)
				select {
				case <-time.After(time.Duration(50+movers[i].rnd.IntN(400)) * time.Millisecond):
				case <-ctx.Done():
				}
			}
		})
	}
	for range 20 {
		time.Sleep(time.Duration(1000+c.rnd.IntN(4000)) * time.Millisecond)
		c.trouble()
	}
	c.heal()
	time.Sleep(8 * time.Second)
	var answers, failures int64
	for _, m := range movers {
		answers, failures = answers+m.answers.Swap(0), failures+m.failures.Swap(0)
	}
	t.Logf("%d answers, of which %d were none", answers, failures)
	time.Sleep(4 * time.Second)
	var well, ill int64
	for _, m := range movers {
		well, ill = well+m.answers.Load(), ill+m.failures.Load()
	}
	if well == 0 || ill > 0 {
		t.Errorf("when all was well %d of %d answers were none", ill, well)
	}
	stop()
	all.Wait()
	_ = o.Close()
	if answers < 250 || failures*5 > answers {
		t.Errorf("%d of %d answers were none", failures, answers)
	}
}
