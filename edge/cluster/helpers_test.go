package cluster

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/transport/web"
)

var secret = []byte("a secret of thirty-two bytes....")

func noDial(name, addr string) web.Handler { return nil }

func newCluster(t testing.TB, opts Options) *Cluster {
	t.Helper()
	if opts.Name == "" {
		opts.Name = "e1"
	}
	if opts.PeerAddr == "" {
		opts.PeerAddr = ":8091"
	}
	if opts.Dial == nil {
		opts.Dial = noDial
	}
	if opts.Bind == "" {
		opts.Bind = "127.0.0.1:0"
	}
	c, err := New(opts)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func ask(path, query string) *web.Request {
	return &web.Request{Method: "GET", Path: path, Query: query}
}

// The members that a request was signed by are compared with those that this node knows.
func TestDifferentViewsAreCounted(t *testing.T) {
	a, b := newCluster(t, Options{Name: "a", Secret: secret}), newCluster(t, Options{Name: "b", Secret: secret})
	for range 2 { // each knows only itself
		req := ask("/x", "")
		a.Sign(req)
		if err := b.Verify(req); err != nil {
			t.Fatal(err)
		}
	}
	if n := testutil.ToFloat64(b.metrics.disagreements); n != 2 {
		t.Errorf("%v disagreements counted", n)
	}
}
