package wire

import (
	"bufio"
	"bytes"
	"io"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"weir/internal/transport/web"
)

type countingGate struct{ entered, left atomic.Int32 }

func (g *countingGate) Enter(netip.Addr) bool { g.entered.Add(1); return true }
func (g *countingGate) Leave(netip.Addr)      { g.left.Add(1) }

// An unusual request does not cost its connection the loops for ever, what was sent behind it is
// answered in turn, and one who sends no others stays where he is understood.
func TestAConnectionComesBackFromFasthttp(t *testing.T) {
	g := &countingGate{}
	f := newFast(t, FastOptions{Loops: 2, Gate: g, Handler: immediateHandler(func(req *web.Request) *web.Response {
		return web.Text(200, req.Host+req.Path+"\n")
	})})
	addr, stop := run(t, f)
	defer stop()
	c, r := dialRaw(t, addr)
	body := func() string {
		for {
			line, err := r.ReadString('\n')
			if err != nil {
				t.Fatal(err)
			}
			if line == "\r\n" {
				line, _ = r.ReadString('\n')
				return line
			}
		}
	}
	where := func(loops int, theirs int) {
		t.Helper()
		for begin := time.Now(); ; time.Sleep(time.Millisecond) {
			f.mu.Lock()
			n := len(f.conns)
			f.mu.Unlock()
			if n == theirs && f.loops.Connections() == loops {
				return
			}
			if time.Since(begin) > soon {
				t.Fatalf("loops have %d, fasthttp %d", f.loops.Connections(), n)
			}
		}
	}
	unusual, plain := "GET /u HTTP/1.1\nHost: [::1]\n\n", "GET /p HTTP/1.1\nHost: weir\n\n"
	for range maxTrips - 1 {
		say(t, c, unusual+plain)
		if one, two := body(), body(); one != "[::1]/u\n" || two != "weir/p\n" {
			t.Fatalf("%q %q", one, two)
		}
		where(1, 0)
	}
	say(t, c, unusual+plain)
	if one, two := body(), body(); one != "[::1]/u\n" || two != "weir/p\n" {
		t.Fatalf("%q %q", one, two)
	}
	where(0, 1)
	say(t, c, "GET /end HTTP/1.1\nHost: weir\nConnection: close\n\n")
	if b, err := io.ReadAll(r); err != nil || !strings.HasSuffix(string(b), "weir/end\n") {
		t.Errorf("%q %v", b, err)
	}
	where(0, 0)
	if g.entered.Load() != 1 || g.left.Load() != 1 {
		t.Errorf("counted in %d times, out %d times", g.entered.Load(), g.left.Load())
	}
}

// Only what surely is all that a client wants now may be answered apart from what follows.
func TestBareRequests(t *testing.T) {
	for text, want := range map[string]int{
		"GET / HTTP/1.1\r\nHost: [::1]\r\n\r\nGET":             31,
		"GET / HTTP/1.1\r\n\r\n":                               18,
		"GET / HTTP/1.1\r\nHost: a\r\n":                        0,
		"\r\nGET / HTTP/1.1\r\n\r\n":                           0,
		"GET / HTTP/1.1\nHost: a\r\n\r\n":                      0,
		"GET / HTTP/1.1\r\nHost: a\nX: b\r\n\r\n":              0,
		"GET / HTTP/1.1\r\ncontent-LENGTH: 3\r\n\r\nabc":       0,
		"GET / HTTP/1.1\r\nTransfer-Encoding: x\r\n\r\n":       0,
		"GET / HTTP/1.1\r\nContent-Length : 3\r\n\r\nabc":      0,
		"GET / HTTP/1.1\r\nX: a\r\n Content-Length: 3\r\n\r\n": 0,
	} {
		if got := bareRequest([]byte(text)); got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
}

// A request after which a connection comes back ends for fasthttp where it ends for us: else what
// one takes for a body would be a request to the other.
func FuzzBareRequestEndsWhereFasthttpEndsIt(f *testing.F) {
	f.Add([]byte("GET / HTTP/1.1\r\nHost: [::1]\r\n\r\nGET /b HTTP/1.1\r\n"))
	f.Add([]byte("POST /a HTTP/1.0\r\nHost: a\r\nConnection: keep-alive\r\n\r\nabc"))
	f.Add([]byte("POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc"))
	f.Add([]byte("DELETE /a HTTP/1.1\r\nHost: a\r\nX-Content-Length: 3\r\n\r\nabc"))
	f.Fuzz(func(t *testing.T, b []byte) {
		n := bareRequest(b)
		if n == 0 {
			return
		}
		var theirs fasthttp.Request
		r := bufio.NewReaderSize(bytes.NewReader(b), len(b)+1)
		if err := theirs.Read(r); err != nil {
			return // the connection ends with it
		}
		if left := len(b) - n; r.Buffered() != left || len(theirs.Body()) > 0 {
			t.Errorf("%q: %d bytes are left to fasthttp, %d to us", b, r.Buffered(), left)
		}
	})
}
