package wire

import (
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"

	"weir/internal/transport/web"
)

// Many connections bring several requests each at once. The loop sends the first responses before it handles
// the last requests, and answers all.
func TestARoundIsBoundedByItsRequests(t *testing.T) {
	const players, streams, round = 24, 8, 64
	var begun, ended, most atomic.Int32
	held, resume := make(chan struct{}), make(chan struct{})
	handler := immediateHandler(func(req *web.Request) *web.Response {
		if req.Path == "/hold" {
			close(held)
			<-resume
		}
		open := begun.Add(1) - ended.Load()
		most.Store(max(most.Load(), open))
		return web.NewResponse(200, closing{web.Bytes([]byte("playlist")), &ended})
	})
	_, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{Handler: handler, Loops: 1}})
	ask := func(c *h2Client, stream uint32, path string) {
		t.Helper()
		if err := c.get(stream, path); err != nil {
			t.Error(err)
		}
	}
	var clients []*h2Client
	for range players {
		c := dialH2(t, addr)
		ask(c, 1, "/")
		c.await("the first response", endsStream(1))
		clients = append(clients, c)
	}
	ask(dialH2(t, addr), 1, "/hold")
	<-held
	for _, c := range clients {
		for i := range uint32(streams) {
			ask(c, 3+2*i, "/")
		}
	}
	close(resume)
	for _, c := range clients {
		for range streams {
			c.await("a response", func(s seen) bool { return s.Type == http2.FrameData && s.Flags.Has(http2.FlagDataEndStream) })
		}
	}
	if got := most.Load(); got >= round+streams {
		t.Errorf("%d responses waited to be sent, want fewer than %d", got, round+streams)
	}
}
