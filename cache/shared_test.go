package cache

import (
	"context"
	"testing"

	"weir/internal/transport/web"
)

// A body from the same process is not copied, and counts for all the memory that it keeps.
func TestASharedBodyIsStoredAsItIs(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := newCache(t, Options{})
		segment := make([]byte, 1<<20)
		const part = 100 << 10
		fill := func(context.Context, *Object) (*web.Response, error) {
			body := web.Share(web.Section(web.Bytes(segment), 0, part))
			return web.NewResponse(200, body, "Cache-Control", "max-age=600"), nil
		}
		for _, want := range []Outcome{Miss, Hit} {
			o, how, err := c.Get(t.Context(), Query{Key: "/part", Class: Segment}, fill)
			if err != nil || how != want {
				t.Fatalf("%v, %v; want %v", how, err, want)
			}
			if p, _ := o.body.View(0); len(p) != part || &p[0] != &segment[0] {
				t.Errorf("%v: the cache has a copy", how)
			}
			o.Release()
		}
		if n := c.budget.used.Load(); n < int64(len(segment)) {
			t.Errorf("only %d bytes are charged", n)
		}
	})
}
