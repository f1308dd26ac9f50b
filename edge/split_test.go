package edge

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// Two edges, or three in a circle, each consider another one to be the owner and the former owner, as
// may happen for moments while members come and go. No request waits for ever, and each edge asks the
// origin at most once, for every kind of object.
func TestInconsistentRingsDoNotDeadlock(t *testing.T) {
	f := func(n int, owner, former map[string]string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			text := filmText[:200_000]
			whole := &film{text: text, tag: `"v1"`}
			films := whole.handler()
			origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
				time.Sleep(100 * time.Millisecond)
				if req.Path == "/film.mp4" {
					return films.Serve(ctx, req)
				}
				return media(ctx, req)
			}}
			o := inSlices()
			edges, rings := cluster(t, n, func(self, _ string) string { return owner[self] }, o, origin)
			for _, r := range rings {
				r.former = func(string) string { return former[r.self] }
			}
			for round := range 3 { // the second finds objects, the third finds them old
				for _, path := range []string{"/l/s.m4s", "/l/i.m3u8", "/l/i.m3u8?_HLS_msn=4", "/l/init.mp4", "/film.mp4"} {
					before, start, viewers := origin.count(), time.Now(), 10*n
					if path == "/film.mp4" {
						viewers = 2 * n
					}
					for i, g := range crowd(web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
						return edges[int(req.Remote.Port())%n].Serve(ctx, req)
					}), viewers, func(i int) *web.Request {
						req := newRequest("GET", path)
						req.Remote = netipPort(i)
						return req
					}) {
						if g.Status != 200 || g.err != nil || path == "/film.mp4" && g.text != text {
							t.Fatalf("%s, viewer %d: %d, %d bytes, %v", path, i, g.Status, len(g.text), g.err)
						}
					}
					most := n
					if path == "/film.mp4" {
						most = n * (len(text)/testSlice + 2) // each of its slices, and its head
					}
					if asked := origin.count() - before; asked > most || round == 1 && !strings.Contains(path, ".m3u8") && asked > 0 {
						t.Errorf("%s, round %d: %d origin requests by %d edges", path, round, asked, n)
					}
					if d := time.Since(start); d > 5*time.Second {
						t.Errorf("%s: it took %v", path, d)
					}
				}
				time.Sleep(time.Duration(round) * 2 * time.Second)
			}
			for _, r := range rings {
				if failed := r.failures(); len(failed) != 0 {
					t.Errorf("%s blames %v", r.self, failed)
				}
			}
		})
	}
	two, three := map[string]string{"e1": "e2", "e2": "e1"}, map[string]string{"e1": "e2", "e2": "e3", "e3": "e1"}
	f(2, two, nil)
	f(2, two, two)
	f(2, map[string]string{"e1": "e1", "e2": "e2"}, two) // each takes itself for the owner that came after the other
	f(3, three, nil)
	f(3, three, three)
	f(3, three, map[string]string{"e1": "e3", "e2": "e1", "e3": "e2"})
	f(3, map[string]string{"e1": "e1", "e2": "e2", "e3": "e3"}, three)
}

// In such a circle one edge dies, together with the fetch that all were waiting for.
func TestInconsistentRingSurvivesLossOfAnEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(time.Second)
			return media(ctx, req)
		}}
		next := map[string]string{"e1": "e2", "e2": "e3", "e3": "e1"}
		edges, rings := cluster(t, 3, func(self, _ string) string { return next[self] }, Options{}, origin)
		for _, r := range rings {
			r.former = func(string) string { return next[next[r.self]] }
			r.peers["e3"].Handler = web.HandlerFunc(silent)
		}
		start := time.Now()
		for i, g := range crowd(web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			return edges[int(req.Remote.Port())%2].Serve(ctx, req)
		}), 40, func(i int) *web.Request {
			req := newRequest("GET", fmt.Sprintf("/l/%d.m4s", i/4))
			req.Remote = netipPort(i)
			return req
		}) {
			if g.Status != 200 || g.err != nil {
				t.Fatalf("viewer %d: %d %v", i, g.Status, g.err)
			}
		}
		if d := time.Since(start); d > 5*time.Second || origin.count() > 20 {
			t.Errorf("%v, %d origin requests for 10 objects by two edges", d, origin.count())
		}
	})
}
