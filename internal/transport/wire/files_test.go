package wire

import (
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

// Viewers do not get the last files that a process may open: these are for what it needs to serve
// them, and for the operator who wants to know why some are refused. Each of those is told, and one
// line says what to do. When the operator has done it, viewers are served: nothing has to be restarted.
func TestListenersLeaveFilesToOthers(t *testing.T) {
	f := func(start func(log *slog.Logger) (server, *connLimiter), told bool) {
		t.Helper()
		var book logBook
		s, r := start(slog.New(slog.NewTextHandler(&book, nil)))
		var limit atomic.Int64
		limit.Store(1) // fewer than are open
		r.files = func() int { return int(limit.Load()) }
		addr, stop := run(t, s)
		defer stop()
		for range 3 {
			c, in := dialRaw(t, addr)
			say(t, c, "GET / HTTP/1.1\nHost: weir\n\n")
			resp, err := http.ReadResponse(in, nil)
			if (err == nil && resp.StatusCode == 503) != told {
				t.Errorf("%T: %v %v", s, resp, err)
			}
			_ = c.Close()
		}
		if n := testutil.ToFloat64(r.turned[tooFewFiles]); n != 3 {
			t.Errorf("%T: %v counted", s, n)
		}
		if said := book.String(); strings.Count(said, "cannot be accepted") != 1 || !strings.Contains(said, "LimitNOFILE") {
			t.Errorf("%T says %q", s, said)
		}
		limit.Store(1 << 20)
		if !told {
			return // what follows is for plain connections
		}
		c, in := dialRaw(t, addr)
		say(t, c, "GET / HTTP/1.1\nHost: weir\n\n")
		if resp, err := http.ReadResponse(in, nil); err != nil || resp.StatusCode != 200 {
			t.Errorf("%T, when the limit was raised: %v %v", s, resp, err)
		}
	}
	f(func(log *slog.Logger) (server, *connLimiter) {
		s := newFast(t, FastOptions{Handler: ok200("in"), Log: log})
		return s, s.limiter
	}, true)
	f(func(log *slog.Logger) (server, *connLimiter) {
		s, err := NewNet(NetOptions{Handler: ok200("in"), Log: log})
		if err != nil {
			t.Fatal(err)
		}
		return s, s.limiter
	}, true)
	f(func(log *slog.Logger) (server, *connLimiter) {
		s := newTLSFor(t, TLSOptions{FastOptions: FastOptions{Handler: ok200("in"), Log: log}})
		return s, s.fast.limiter
	}, false)
}

func TestReserveOfFiles(t *testing.T) {
	f := func(limit int, vital bool, want int) {
		t.Helper()
		if got := reserve(limit, vital); got != want {
			t.Errorf("of %d files %d are left, want %d", limit, got, want)
		}
	}
	f(0, false, 0)
	f(128, false, 32)
	f(128, true, 16)
	f(256, false, 32)
	f(1024, false, 128) // 800 viewers are served
	f(1024, true, 64)
	f(1<<20, false, 1024)
	f(1<<20, true, 512)

	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	c, _ := dialRaw(t, ln.Addr().String())
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	want := -1
	if err := raw.Control(func(fd uintptr) { want = int(fd) }); err != nil || descriptor(c) != want {
		t.Errorf("a connection's descriptor is %d, want %d: %v", descriptor(c), want, err)
	}
}
