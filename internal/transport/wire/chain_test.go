package wire

import (
	"context"
	"errors"
	"net/url"
	"testing"

	"weir/internal/transport/spool"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

// clientOf returns a client of the server at addr.
func clientOf(t *testing.T, addr string, o upstream.Options) *upstream.Client {
	t.Helper()
	o.Base = &url.URL{Scheme: "http", Host: addr}
	c, err := upstream.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// The two ends together: what passes through a client and both adapters is
// what was sent, also when it is cut.
func TestChainOfNodesStreamsAndCuts(t *testing.T) {
	w, body := spool.NewSlab(spool.SlabOptions{}).New(0)
	origin, stop := run(t, newFast(t, FastOptions{Handler: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
		return web.NewResponse(200, body, "ETag", `"1"`), nil
	})}))
	defer stop()
	middle, err := NewNet(NetOptions{Handler: clientOf(t, origin, upstream.Options{})})
	if err != nil {
		t.Fatal(err)
	}
	edge, stopEdge := run(t, middle)
	defer stopEdge()
	c := clientOf(t, edge, upstream.Options{})
	_, _ = w.Write([]byte("one"))
	resp, err := c.Serve(context.Background(), &web.Request{Method: "GET", Path: "/"})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Close()
	if p, _, err := web.Await(context.Background(), resp.Body, 0); string(p) != "one" || err != nil || resp.Get("ETag") != `"1"` {
		t.Fatalf("%q %v", p, err)
	}
	w.Abort(errors.New("encoder died"))
	if _, st, err := web.Await(context.Background(), resp.Body, 3); st != web.Aborted || err != nil {
		t.Errorf("%v %v, want aborted", st, err)
	}
}
