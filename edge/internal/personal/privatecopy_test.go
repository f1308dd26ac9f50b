package personal

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"weir/internal/transport/web"
)

// A list is rewritten once for a viewer, and not at all for HEAD or for a viewer who has it, even from another edge.
func TestAListIsRewrittenOnlyWhenItsBytesAreNeeded(t *testing.T) {
	rewrites := 0
	f := func(w *Writer, method, token string, status, wantRewrites int, header ...string) *web.Response {
		t.Helper()
		req := &web.Request{Method: method, Header: web.NewHeader(header...)}
		resp := web.NewResponse(200, web.String("#EXTM3U\n#EXTINF:1,F\nhttp://origin/vod/f/index.m3u8\n"))
		l := &List{Base: "http://origin", Site: "http://edge", Prefix: "/t/" + token, Opens: func(string) bool { rewrites++; return true }}
		if err := w.Relist(t.Context(), req, resp, l); err != nil {
			t.Fatal(err)
		}
		resp = web.Select(req, resp)
		if resp.Status != status || rewrites != wantRewrites {
			t.Errorf("%s by %s: status %d after %d rewrites, want %d after %d", method, token, resp.Status, rewrites, status, wantRewrites)
		}
		return resp
	}
	w, other := New("", "", 0, nil), New("", "", 0, nil)
	tag := f(w, "HEAD", "ann", 200, 0).Get("ETag")
	n := f(w, "GET", "ann", 200, 1).Body.Len()
	f(w, "GET", "ann", 200, 1)
	if got := f(w, "HEAD", "ann", 200, 1).Body.Len(); got != n {
		t.Errorf("HEAD has the length %d, GET %d", got, n)
	}
	f(w, "GET", "ann", 304, 1, "If-None-Match", tag)
	f(other, "GET", "ann", 304, 1, "If-None-Match", tag)
	f(w, "GET", "bob", 200, 2, "If-None-Match", tag)
}

// Viewers who name a new host in each request take neither all memory nor all processors, and delay no remembered copy.
func TestCopiesAreBoundedAndTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, noise := New("", "", 0, nil), make([]byte, 10<<10)
		w.copies.maxBytes = 10 * len(noise)
		_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
		send := func(ctx context.Context, i int) error {
			return w.sendCopy(ctx, &web.Request{Method: "GET"}, web.Text(200, ""), fmt.Sprint(i), true, func(out *lineWriter) { out.text = noise })
		}
		for i := range 100 {
			_ = send(t.Context(), i)
		}
		if n := len(w.copies.young) + len(w.copies.old); n > 10 {
			t.Errorf("%d copies are remembered", n)
		}
		for range cap(w.turns) {
			w.turns <- struct{}{}
		}
		gone, leave := context.WithCancel(t.Context())
		leave()
		if remembered, fresh := send(gone, 99), send(gone, 100); remembered != nil || fresh == nil {
			t.Errorf("without a turn: %v for a remembered copy, %v for a new one", remembered, fresh)
		}
	})
}
