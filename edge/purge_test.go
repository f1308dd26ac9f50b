package edge

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/cache"
	"weir/edge/internal/live"
	"weir/edge/internal/peers"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// book is a Ledger of numbers: each edge has heard of all up to one.
type book struct {
	mu      sync.Mutex // guards the rest
	seq     uint64
	applied uint64
	edge    *Edge
	others  map[string]*book
	catches int
	mute    bool // cannot tell others
}

func (b *book) Heard() uint64 { b.mu.Lock(); defer b.mu.Unlock(); return b.seq }

func (b *book) Applied(heard uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return heard <= b.applied
}

func (b *book) Catch(_ context.Context, peer string) error {
	b.mu.Lock()
	seq, mute := b.seq, b.mute
	b.catches++
	b.mu.Unlock()
	if mute {
		return errors.New("the peer does not answer")
	}
	b.others[peer].purge(seq)
	return nil
}

func (b *book) Exchange(context.Context, *web.Request) (*web.Response, error) {
	return web.Text(200, "told"), nil
}

// purge applies the purge with that number.
func (b *book) purge(seq uint64) {
	b.mu.Lock()
	b.seq = max(b.seq, seq)
	b.mu.Unlock()
	if err := b.edge.Purge(cache.Purge{Scope: cache.Prefix, Value: "/"}); err != nil {
		panic(err)
	}
	b.mu.Lock()
	b.applied = max(b.applied, seq)
	b.mu.Unlock()
}

// books gives each edge of a cluster a ledger.
func books(edges []*Edge) []*book {
	byName := map[string]*book{}
	all := make([]*book, len(edges))
	for i, e := range edges {
		all[i] = &book{edge: e, others: byName}
		e.opts.Ledger.(*lateLedger).Ledger = all[i]
		byName[e.opts.Node] = all[i]
	}
	return all
}

// versions is an origin whose bodies count the requests.
func versions(pairs ...string) *fake {
	var n atomic.Int64
	return &fake{answer: func(context.Context, *web.Request) (*web.Response, error) {
		return web.NewResponse(200, web.String("v"+strconv.FormatInt(n.Add(1), 10)), append([]string{"Cache-Control", "max-age=3600"}, pairs...)...), nil
	}}
}

// The owner of an object has not heard yet of a purge that another edge has applied. Its cached copy is
// not used: it is sent the purge, and asked again.
func TestOwnerThatMissedAPurgeGetsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := versions()
		edges, rings := cluster(t, 2, owned("e2"), Options{}, origin)
		all := books(edges)
		if g := get(t, edges[0], "/l/s.m4s"); g.text != "v1" {
			t.Fatal(g.text)
		}
		all[0].purge(1)
		if g := get(t, edges[0], "/l/s.m4s"); g.text != "v2" || flat(g).Has(request.PurgesField) || flat(g).Has(request.RefusedField) {
			t.Errorf("%q after the purge: %v", g.text, g.Flatten())
		}
		if g := get(t, edges[1], "/l/s.m4s"); g.text != "v2" || all[0].catches != 1 || origin.count() != 2 {
			t.Errorf("%q at the owner, told %d times, %d origin requests", g.text, all[0].catches, origin.count())
		}
		// Where it cannot be told the origin is asked, and nobody is blamed.
		all[0].mute = true
		all[0].purge(2)
		if g := get(t, edges[0], "/l/s.m4s"); g.text != "v3" || len(rings[0].failures()) != 0 {
			t.Errorf("%q, marked as failing: %v", g.text, rings[0].failures())
		}
		if h := origin.last().Header; h.Has(request.PurgesField) {
			t.Error("the origin is told what is between edges")
		}
		// One that has heard of more answers at once.
		all[1].purge(3)
		all[0].mute = false
		before := all[0].catches
		if g := get(t, edges[0], "/l/other.m4s"); g.text != "v4" || all[0].catches != before {
			t.Errorf("%q, told %d times", g.text, all[0].catches-before)
		}
	})
}

// A softly purged object may be served stale while it is revalidated, but no cache behind, such as
// another edge, treats it as fresh.
func TestSoftPurgedObjectIsStaleOnAllEdges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := versions()
		origin.answer = func(inner func(context.Context, *web.Request) (*web.Response, error)) func(context.Context, *web.Request) (*web.Response, error) {
			return func(ctx context.Context, req *web.Request) (*web.Response, error) {
				resp, err := inner(ctx, req)
				resp.Header.Set("Cache-Control", "max-age=3600, stale-while-revalidate=600, stale-if-error=600")
				return resp, err
			}
		}(origin.answer)
		edges, _ := cluster(t, 2, owned("e2"), Options{}, origin)
		for range 2 {
			if g := get(t, edges[0], "/l/s.m4s"); g.text != "v1" || !strings.Contains(flat(g).Get("Cache-Control"), "3600") {
				t.Fatal(g.text, g.Flatten())
			}
		}
		time.Sleep(time.Minute)
		for _, e := range edges {
			if err := e.Purge(cache.Purge{Scope: cache.Prefix, Value: "/", Soft: true}); err != nil {
				t.Fatal(err)
			}
		}
		if g := get(t, edges[0], "/l/s.m4s"); g.text != "v1" || flat(g).Get("Cache-Control") != "max-age=0" {
			t.Errorf("%q, %v", g.text, g.Flatten())
		}
		time.Sleep(time.Second)
		get(t, edges[0], "/l/s.m4s") // it may have been told what the owner then had
		time.Sleep(time.Second)
		if g := get(t, edges[0], "/l/s.m4s"); g.text != "v2" {
			t.Errorf("%q, %v", g.text, g.Flatten())
		}
	})
}

// Viewers cannot use the header fields for purges, and the ledger only accepts members of the cluster.
func TestViewersCannotSendPurgeFields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := versions()
		edges, _ := cluster(t, 2, owned("e2"), Options{QueryAll: true}, origin)
		books(edges)
		g := ask(t, edges[0], newRequest("GET", "/l/s.m4s", request.PurgesField, "7"))
		if g.text != "v1" || origin.last().Header.Has(request.PurgesField) {
			t.Errorf("%q, %v", g.text, origin.last().Header)
		}
		if resp := serve(t, edges[1].PeerHandler(), newRequest("POST", peers.LedgerPath)); resp.Status != 403 {
			t.Errorf("without a proof: %d", resp.Status)
		}
		if resp := serve(t, edges[1].PeerHandler(), newRequest("POST", peers.LedgerPath, "Weir-Peer", "proof")); resp.Status != 200 {
			t.Errorf("with one: %d", resp.Status)
		}
		if resp := serve(t, edges[1].PeerHandler(), newRequest("POST", "/l/s.m4s", "Weir-Peer", "proof")); resp.Status != 405 {
			t.Errorf("elsewhere: %d", resp.Status)
		}
	})
}

func serve(t *testing.T, h web.Handler, req *web.Request) *web.Response {
	t.Helper()
	resp, err := h.Serve(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	resp.Close()
	return resp
}

// Cache tags are removed for viewers, and sent to other edges.
func TestCacheTagsAreRemovedForViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges, rings := cluster(t, 2, owned("e2"), Options{}, versions("Cache-Tag", "a,b", "Surrogate-Key", "c"))
		for range 2 {
			for _, e := range edges {
				if h := flat(get(t, e, "/l/s.m4s")); h.Has("Cache-Tag") || h.Has("Surrogate-Key") {
					t.Errorf("%v", h)
				}
			}
		}
		edges[1].router.defaultRoute.viewers.misses.queryAll = true
		if h := flat(ask(t, edges[1], newRequest("HEAD", "/l/only-head.m4s"))); h.Has("Cache-Tag") || h.Has("Surrogate-Key") {
			t.Errorf("HEAD: %v", h)
		}
		if err := edges[0].Purge(cache.Purge{Scope: cache.Tag, Value: "c"}); err != nil {
			t.Fatal(err)
		}
		rings[0].owner = func(string) string { return "e1" }
		if g := get(t, edges[0], "/l/s.m4s"); g.text != "v3" {
			t.Errorf("what came from a peer cannot be purged by its tag: %q", g.text)
		}
	})
}

// After a playlist was purged, upstream starts again with lower numbers: viewers get that, and not the
// old copy, even if upstream lags or is down.
func TestPurgedPlaylistIsNotServedStale(t *testing.T) {
	const path = "/v/index.m3u8"
	f := func(scope cache.Scope, value string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			t.Helper()
			s := newStudio()
			e := awareEdge(t, live.PlaylistsOptions{}, Options{}, s)
			s.put(path, windowOf(100, 5), "Cache-Control", "max-age=1, stale-if-error=600", "Cache-Tag", "x")
			if g := get(t, e, path); !strings.Contains(g.text, "SEQUENCE:100") {
				t.Fatal(g.text)
			}
			time.Sleep(500 * time.Millisecond)
			if err := e.Purge(cache.Purge{Scope: scope, Value: value}); err != nil {
				t.Fatal(err)
			}
			s.mu.Lock()
			s.files[path] = web.NewResponse(503, web.String("down"))
			s.mu.Unlock()
			if g := get(t, e, path); g.Status < 500 {
				t.Errorf("%v %q: %d %q while upstream is down", scope, value, g.Status, g.text)
			}
			time.Sleep(2 * time.Second)
			s.put(path, windowOf(90, 5), "Cache-Control", "max-age=1")
			if g := get(t, e, path); !strings.Contains(g.text, "SEQUENCE:90") {
				t.Errorf("%v %q: %d %q", scope, value, g.Status, g.text)
			}
		})
	}
	f(cache.URL, path)
	f(cache.Prefix, "/v")
	f(cache.Tag, "x")
	f(cache.Everything, "")
}

// BenchmarkHitAfterPurges is a hit where many purges are remembered.
func BenchmarkHitAfterPurges(b *testing.B) {
	e, req := hitCase(b, 2<<10, "/live/news/v/index.m3u8", "application/vnd.apple.mpegurl")
	for i := range 10_000 {
		if err := e.Purge(cache.Purge{Scope: cache.URL, Value: fmt.Sprint("/x", i)}); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		hit(b, e, req, 2<<10)
	}
}
