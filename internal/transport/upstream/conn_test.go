package upstream

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"weir/internal/transport/web"
)

type writeCounter struct {
	net.Conn
	writes *atomic.Int64
}

func (c writeCounter) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

func TestAReadyBodySharesAWriteWithItsHeader(t *testing.T) {
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	}))
	defer echo.Close()
	f := func(ready bool, body string, want int64) {
		t.Helper()
		var writes atomic.Int64
		c := newClient(t, echo.URL, Options{BodiesReady: ready, HeadTimeout: soon, Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, addr)
			return writeCounter{conn, &writes}, err
		}})
		for range 2 { // the connection is used again
			resp, err := c.Serve(t.Context(), &web.Request{Method: http.MethodPost, Path: "/", Body: strings.NewReader(body),
				Header: web.NewHeader("Content-Length", strconv.Itoa(len(body)))})
			if err != nil {
				t.Fatal(err)
			}
			got, err := web.ReadAll(t.Context(), resp.Body, 1<<20)
			resp.Close()
			n := writes.Swap(0)
			if err != nil || string(got) != body || n != want {
				t.Errorf("%d bytes arrived as %d in %d writes, want %d: %v", len(body), len(got), n, want, err)
			}
		}
	}
	f(false, "media", 2)
	f(true, "media", 1)
	f(true, "", 1)
	f(true, strings.Repeat("media", drainSize/4), 2)
}

// However net/http cuts a request into writes, none of it stays behind.
func TestAHeldHeaderIsAlwaysSent(t *testing.T) {
	f := func(writes ...string) {
		t.Helper()
		ours, theirs := net.Pipe()
		s := newSocket(ours, func() {})
		c := &conn{Conn: s, socket: s}
		c.holdsHeader.Store(true)
		go func() {
			defer c.Close()
			for _, w := range writes {
				if n, err := io.WriteString(c, w); n != len(w) || err != nil {
					t.Errorf("wrote %d bytes of %q: %v", n, w, err)
				}
			}
		}()
		if got, _ := io.ReadAll(theirs); string(got) != strings.Join(writes, "") {
			t.Errorf("%q arrived as %q", writes, got)
		}
	}
	f("header\r\n\r\n", "me", "dia")
	f("header\r\n\r\nmedia\r\n\r\n")
	f("hea", "der\r\n\r\n", "media")
}
