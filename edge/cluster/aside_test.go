package cluster

import (
	"context"
	"testing"
	"testing/synctest"

	"weir/internal/transport/web"
)

func TestRequestsAsideLeaveTheBreakerAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		var broken error
		a := w.start("a", func(o *Options) {
			o.Dial = func(name, _ string) web.Handler {
				return web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
					if err := w.nodes[name].Verify(req); err != nil {
						t.Errorf("%s refuses: %v", name, err)
					}
					if broken != nil {
						return nil, broken
					}
					return web.Text(200, name), nil
				})
			}
		})
		w.start("b", nil)
		w.within(joinTime, all(2, "a", "b"))
		b, health := Aside(a.Peer("b")), &a.peer("b").health
		broken = web.Errorf(502, "connection refused")
		if _, err := b.Serve(t.Context(), ask("/x", "")); err == nil || health.down() {
			t.Errorf("after the error %v the breaker is open: %v", err, health.down())
		}
		broken = nil
		a.Failed("b")
		resp, err := b.Serve(t.Context(), ask("/x", ""))
		if err != nil {
			t.Fatal(err)
		}
		resp.Close()
		if !health.down() {
			t.Error("an answer has closed the breaker")
		}
	})
}
