package edge

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/request"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// moves makes a cluster of three in which all keys belong to e1 and, as soon as over is true, to e2,
// which knows that.
func moves(t *testing.T, o Options, origin web.Handler) (edges []*Edge, rings []*ring, over *bool) {
	t.Helper()
	over = new(bool)
	edges, rings = cluster(t, 3, func(string, string) string {
		if *over {
			return "e2"
		}
		return "e1"
	}, o, origin)
	rings[1].former = func(string) string {
		if *over {
			return "e1"
		}
		return ""
	}
	return edges, rings, over
}

// When keys move to another edge, the new owner fetches cached objects from the former one, and not from
// the origin.
func TestNewOwnerFetchesFromFormerOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: media}
		edges, _, over := moves(t, Options{}, origin)
		for _, path := range []string{"/l/1.m4s", "/l/init.mp4", "/l/i.m3u8"} {
			get(t, edges[2], path)
		}
		*over = true
		before := origin.count()
		for _, path := range []string{"/l/1.m4s", "/l/init.mp4", "/l/i.m3u8"} {
			if g := get(t, edges[1], path); g.Status != 200 || g.text == "" || !strings.Contains(g.Get("Cache-Status"), "detail=former") {
				t.Errorf("%s: %d %q", path, g.Status, g.Get("Cache-Status"))
			}
			for f := range flat(get(t, edges[1], path)).All() {
				if strings.HasPrefix(f.Name, "Weir-") {
					t.Errorf("%s: a viewer is told %s", path, f.Name)
				}
			}
		}
		if n := origin.count() - before; n != 0 {
			t.Errorf("%d origin requests for what the former owner has", n)
		}
		// What it has not it does not fetch: the new owner does, once.
		if g := get(t, edges[2], "/l/2.m4s"); g.Status != 200 || origin.count()-before != 1 {
			t.Errorf("%d, %d origin requests", g.Status, origin.count()-before)
		}
		if n := counted(edges[1], "weir_edge_upstream_requests_total", "former", "2xx"); n != 3 {
			t.Errorf("the former owner was asked %v times", n)
		}
		time.Sleep(1500 * time.Millisecond) // what is not fresh is asked for where it comes from
		before = origin.count()
		if g := get(t, edges[1], "/l/i.m3u8"); g.Status != 200 || origin.count() == before {
			t.Errorf("%d, %d origin requests for a playlist that is old", g.Status, origin.count()-before)
		}
		if n := counted(edges[1], "weir_edge_upstream_requests_total", "former", "5xx"); n != 1 { // for /l/2.m4s
			t.Errorf("the former owner had nothing %v times", n)
		}
	})
}

// A former owner that is silent, gone, of another cluster, or has no copy costs half a second at most,
// once, and is not marked as failed.
func TestSlowFormerOwnerIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(h func(context.Context, *web.Request) (*web.Response, error), longest time.Duration) {
			t.Helper()
			origin := &fake{answer: media}
			edges, rings, over := moves(t, Options{}, origin)
			*over = true
			rings[1].peers["e1"].Handler = web.HandlerFunc(h)
			start := time.Now()
			for _, path := range []string{"/l/1.m4s", "/l/2.m4s", "/l/3.m4s"} {
				if g := get(t, edges[2], path); g.Status != 200 || g.text != "bytes of "+path {
					t.Errorf("%d %q", g.Status, g.text)
				}
			}
			if d := time.Since(start); d > longest || origin.count() != 3 {
				t.Errorf("after %v, %d origin requests", d, origin.count())
			}
			if failed := append(rings[1].failures(), rings[2].failures()...); len(failed) != 0 {
				t.Errorf("taken for dead: %v", failed)
			}
		}
		f(silent, formerOwnerTimeout)
		f(unreachable, 0)
		f(answering(200, "some other service at that port"), 0)
		f(answering(404, "no", request.NodeField, "e1"), 0)
		f(answering(403, "who are you", request.NodeField, "e1", request.RefusedField, "peer_proof"), 0)
		f(answering(503, "no", request.NodeField, "e1"), 0)
	})
}

// The former owner passes on a body that it is still receiving, so that an object whose owner changes
// meanwhile is fetched once. It does not if the body comes from a peer, since bodies could travel in a
// circle.
func TestFormerOwnerPassesOnUnfinishedBodyFromOriginOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		held := make(chan struct{})
		slab := spool.NewSlab(spool.SlabOptions{})
		half := []byte(strings.Repeat("x", 1000))
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			w, b := slab.New(2000)
			w.SetLen(2000)
			_, _ = w.Write(half)
			go func() {
				<-held
				_, _ = w.Write(half)
				_ = w.Complete()
			}()
			return web.NewResponse(200, b, "Content-Type", "video/mp4", "Cache-Control", "max-age=60", "ETag", `"v1"`), nil
		}}
		edges, rings, over := moves(t, Options{}, origin)
		first := make(chan got, 2)
		go func() { first <- get(t, edges[2], "/l/1.m4s") }() // e3 has it from e1, e1 from the origin
		synctest.Wait()
		*over = true
		go func() { first <- get(t, edges[1], "/l/1.m4s") }()
		synctest.Wait()
		if n := origin.count(); n != 1 {
			t.Errorf("%d origin requests while the former owner receives it", n)
		}
		// Had e3 been the owner: what it has comes from e1.
		rings[1].former = func(string) string { return "e3" }
		req := newRequest("GET", "/l/1.m4s", request.KeptField, "1", "Weir-Peer", "proof")
		if g := ask(t, edges[2].PeerHandler(), req); g.Status != 504 || g.Get(request.RefusedField) != request.ReasonNotStored {
			t.Errorf("a body from a peer was handed on: %d %v", g.Status, g.Header)
		}
		close(held)
		for range 2 {
			if g := <-first; g.Status != 200 || len(g.text) != 2000 || g.err != nil {
				t.Errorf("%d, %d bytes, %v", g.Status, len(g.text), g.err)
			}
		}
		if g := ask(t, edges[2].PeerHandler(), req); g.Status != 200 { // it is whole now
			t.Errorf("%d", g.Status)
		}
	})
}

// Viewers cannot use the field for cached copies, and blocking requests do not use it.
func TestOnlyPeersCanRequestCachedCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: media}
		edges, _, over := moves(t, Options{}, origin)
		if g := get(t, edges[0], "/l/1.m4s", request.KeptField, "1"); g.Status != 200 || origin.count() != 1 {
			t.Errorf("a viewer's %s counts: %d", request.KeptField, g.Status)
		}
		if g := ask(t, edges[0].PeerHandler(), newRequest("GET", "/l/1.m4s", request.KeptField, "1")); g.Status != 403 {
			t.Errorf("without a proof: %d", g.Status)
		}
		*over = true
		if g := get(t, edges[2], "/l/i.m3u8?_HLS_msn=4"); g.Status != 200 {
			t.Errorf("%d", g.Status)
		}
		asked := 0.
		for _, who := range [...]string{"peer", "former", "shield", "origin"} {
			asked += counted(edges[1], "weir_edge_upstream_requests_total", who, "2xx")
		}
		if asked != 1 { // the origin's
			t.Errorf("the former owner was asked for what an origin holds")
		}
	})
}

// The slices of a film move as well.
func TestSlicesAreFetchedFromFormerOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &film{text: filmText, tag: `"v1"`}
		edges, _, over := moves(t, inSlices(), o.handler())
		if g := get(t, edges[0], "/film.mp4"); g.text != filmText {
			t.Fatalf("%d, %d bytes", g.Status, len(g.text))
		}
		*over = true
		if g := ask(t, edges[0].PeerHandler(), newRequest("GET", "/film.mp4", request.KeptField, "1", "Weir-Peer", "proof")); g.Status != 504 {
			t.Errorf("all slices as one, some of which may have to be fetched: %d", g.Status)
		}
		_, before := o.asks()
		if g := get(t, edges[1], "/film.mp4", "Range", "bytes=200000-"); g.Status != 206 || g.text != filmText[200000:] {
			t.Errorf("%d, %d bytes", g.Status, len(g.text))
		}
		if _, parts := o.asks(); parts != before {
			t.Errorf("%d origin requests for slices that the former owner has", parts-before)
		}
		if n := o.count(); n > before+2 { // the head, which says that there are slices
			t.Errorf("%d origin requests", n)
		}
	})
}

// A former owner that has missed a purge is not asked: the new owner, which has applied it, would serve
// the purged object as if it were newer.
func TestFormerOwnerThatMissedAPurgeIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges, _, over := moves(t, Options{}, versions())
		all := books(edges)
		for _, path := range []string{"/l/1.m4s", "/l/2.m4s"} {
			get(t, edges[0], path)
		}
		*over = true
		all[1].purge(1)
		if g := get(t, edges[1], "/l/1.m4s"); g.text != "v3" {
			t.Errorf("after a purge: %q", g.text)
		}
		all[0].purge(1)
		if g := get(t, edges[1], "/l/2.m4s"); g.text != "v4" {
			t.Errorf("after both have applied it: %q", g.text)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		o := &film{text: filmText, tag: `"v1"`}
		edges, _, over := moves(t, inSlices(), o.handler())
		all := books(edges)
		get(t, edges[0], "/film.mp4")
		*over = true
		all[1].purge(1)
		_, before := o.asks()
		if g := get(t, edges[1], "/film.mp4", "Range", "bytes=200000-"); g.text != filmText[200000:] {
			t.Errorf("%d, %d bytes", g.Status, len(g.text))
		}
		if _, parts := o.asks(); parts == before {
			t.Error("slices that were purged came from the former owner")
		}
	})
}

// A response that is not the requested slice is rejected.
func TestFormerOwnerWithoutSliceSupportIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &film{text: filmText, tag: `"v1"`}
		edges, rings, over := moves(t, inSlices(), o.handler())
		*over = true
		rings[1].peers["e1"].Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if !req.Header.Has(request.SliceField) {
				return answering(504, "no", request.NodeField, "e1", request.RefusedField, request.ReasonNotStored)(ctx, req)
			}
			return answering(200, filmText, request.NodeField, "e1", "ETag", `"v1"`)(ctx, req)
		})
		if g := get(t, edges[1], "/film.mp4", "Range", "bytes=200000-"); g.Status != 206 || g.text != filmText[200000:] {
			t.Errorf("%d, %d bytes", g.Status, len(g.text))
		}
	})
}
