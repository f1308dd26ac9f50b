package wire

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"golang.org/x/net/http2"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/internal/transport/wire/h2"
)

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(soon); !ok(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited %v for %s", soon, what)
		}
	}
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// wideRequest returns all that a browser with wide windows says over HTTP/2 to ask once.
func wideRequest(t *testing.T) string {
	var b strings.Builder
	c := newH2Client(t, nil)
	fr := http2.NewFramer(&b, nil)
	_, _ = fr.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30}), fr.WriteWindowUpdate(0, 1<<30)
	_ = fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, EndStream: true, EndHeaders: true, BlockFragment: c.block("/t/"+strings.Repeat("token", 50)+"/a",
		"user-agent", strings.Repeat("Mozilla ", 15), "accept", "*/*", "origin", "https://tv.example", "accept-encoding", "gzip, br", "sec-fetch-mode", "cors")})
	return h2.Preface + b.String()
}

// manyViewers opens connections that send a request and never read. Only their sockets are kept, so that the heap has
// little but the server's side.
func manyViewers(t *testing.T, addr, protocol string, n int) {
	request := "GET /a HTTP/1.1\r\nHost: weir\r\n\r\n"
	if protocol == "h2" {
		request = wideRequest(t)
	}
	for range n {
		raw, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = raw.Close() })
		_ = raw.(*net.TCPConn).SetReadBuffer(16 << 10)
		if _, err := io.WriteString(tls.Client(raw, insecure(protocol)), request); err != nil {
			t.Fatal(err)
		}
	}
}

// An idle viewer over TLS takes a few kilobytes and no goroutine, and one who does not read his segment a few
// records more. This also fails if a new release of Go has switched the shortcuts into crypto/tls off.
func TestViewersOverTLSCostLittle(t *testing.T) {
	tier.Long(t)
	f := func(protocol string, many, size int, most int64) {
		t.Run(protocol, func(t *testing.T) {
			var asked atomic.Int64
			body := make([]byte, size)
			_, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{Loops: 1, WriteStall: time.Minute, Handler: immediateHandler(func(*web.Request) *web.Response {
				asked.Add(1)
				return web.NewResponse(200, web.Bytes(body), "Content-Type", "video/mp4")
			})}})
			manyViewers(t, addr, protocol, 2) // the loop's own buffers
			eventually(t, "the first requests", func() bool { return asked.Load() == 2 })
			before, routines := liveHeap(), runtime.NumGoroutine()
			manyViewers(t, addr, protocol, many)
			eventually(t, "the requests", func() bool { return asked.Load() == int64(2+many) })
			each := (liveHeap() - before) / int64(many)
			for end := time.Now().Add(soon); each > most && time.Now().Before(end); time.Sleep(300 * time.Millisecond) {
				each = (liveHeap() - before) / int64(many)
			}
			t.Logf("%d bytes each", each)
			if n := runtime.NumGoroutine() - routines; each > most || n > 10 {
				t.Errorf("responses of %d bytes: %d bytes each, at most %d; %d goroutines more", size, each, most, n)
			}
		})
	}
	f("h2", 200, 100, 5600)
	f("h2", 20, 16<<20, 96<<10)
	f("http/1.1", 20, 16<<20, 96<<10)
}

// An unusual request over TLS is answered by fasthttp, and its connection comes back to a loop.
func TestAConnectionOverTLSComesBackFromFasthttp(t *testing.T) {
	s, addr := startTLS(t, TLSOptions{AltSvc: `h3=":443"`, FastOptions: FastOptions{Handler: hello}})
	c, err := tls.Dial("tcp", addr, insecure("http/1.1"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	hosts := []string{"weir", "[::1]", "weir", "weir"}
	for _, host := range hosts { // a record each, and all at once
		say(t, c, "GET / HTTP/1.1\nHost: "+host+"\n\n")
	}
	r := bufio.NewReader(c)
	for _, host := range hosts {
		resp, err := http.ReadResponse(r, nil)
		if err != nil {
			t.Fatal(err)
		}
		if b, _ := io.ReadAll(resp.Body); string(b) != "nobody" || resp.Header.Get("Alt-Svc") != `h3=":443"` {
			t.Errorf("%s: %q, %v", host, b, resp.Header)
		}
	}
	// The loop that handed the connection over may still count it while another loop already answers on it.
	eventually(t, "the loops to have the one open connection", func() bool {
		return s.fast.loops.Connections() == 1 && s.fast.open.Load() == 1
	})
}

// In a storm of reconnects half of the processors are left to the viewers who watch, and nobody is turned away.
func TestFewHandshakesComputeAtOnce(t *testing.T) {
	tier.Long(t)
	config := identity(t, Identity{Certificates: []tls.Certificate{certificate(t, "weir.example", nil)}})
	var now, most atomic.Int64
	s, addr := startTLS(t, TLSOptions{HandshakeTimeout: soon, FastOptions: FastOptions{Handler: hello}, Config: func() *tls.Config {
		raise(&most, now.Add(1))
		time.Sleep(time.Millisecond)
		now.Add(-1)
		return config()
	}})
	processors := max(runtime.GOMAXPROCS(0)/2, 1)
	storm := min(3*readyEach*processors, 500)
	var all sync.WaitGroup
	for range storm {
		all.Go(func() {
			if _, _, err := fetchTLS(t, addr, true, insecure()); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if n, done := most.Load(), testutil.ToFloat64(s.metrics.h2); n > int64(processors) || done != float64(storm) {
		t.Errorf("%d at once on %d processors, %v of %d done", n, processors, done, storm)
	}
}

// A resumed session is counted.
func TestResumedSessionsAreCounted(t *testing.T) {
	s, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{Handler: hello}})
	cfg := insecure()
	cfg.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	for range 3 {
		if _, _, err := fetchTLS(t, addr, true, cfg); err != nil {
			t.Fatal(err)
		}
	}
	if n := testutil.ToFloat64(s.metrics.resumed); n != 2 {
		t.Errorf("%v of 3 are counted", n)
	}
}

// A client that breaks a rule loses its stream or its connection, is told why, and is counted.
func TestMalformedFramesAreCounted(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{HeaderTimeout: 2 * time.Second, Handler: hello}})
	c := dialH2(t, addr)
	_ = c.get(1, "/", "Upper", "case")
	if f := c.await("the reset", endsStream(1)); f.code != http2.ErrCodeProtocol {
		t.Errorf("%v, code %v", f.FrameHeader, f.code)
	}
	_ = c.get(3, "/")
	c.await("the next response", func(f seen) bool { return f.status == "200" })
	_ = c.do(func(fr *http2.Framer) error { return fr.WriteRawFrame(http2.FramePing, 0, 0, nil) })
	c.ended()

	c = dialH2(t, addr)
	_ = c.do(func(fr *http2.Framer) error { // and no CONTINUATION
		return fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: c.block("/")})
	})
	c.ended()
	if streams, conns := testutil.ToFloat64(s.metrics.badStreams), testutil.ToFloat64(s.metrics.badConnections); streams != 1 || conns != 2 {
		t.Errorf("counted %v streams and %v connections", streams, conns)
	}
}

// A connection of HTTP/2 that has rested still knows its headers. One that stays idle is told so and closed, also
// if its client does not close it.
func TestAnIdleConnectionOfHTTP2RestsAndEnds(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{IdleTimeout: 12 * time.Second, Handler: web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		return web.Text(200, req.Header.Get("X-Viewer")), nil
	})}})
	c := dialH2(t, addr)
	for id := uint32(1); id <= 3; id += 2 {
		time.Sleep(time.Duration(id-1) * 2250 * time.Millisecond)
		_ = c.get(id, "/", "x-viewer", "seven")
		if f := c.await("the response", endsStream(id)); f.data != len("seven") {
			t.Errorf("%v", f.FrameHeader)
		}
	}
	c.ended()
	if c.goAway.Load() != 1 {
		t.Errorf("GOAWAY %d", c.goAway.Load()-1)
	}
	eventually(t, "its place", func() bool { return s.fast.open.Load() == 0 })
}

// The bodies that one connection has begun are bounded together, and what they held is free when it ends.
func TestUploadsOfAConnectionAreBounded(t *testing.T) {
	const size = 4 << 10
	_, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{MaxBody: size, Handler: hello}})
	c := dialH2(t, addr)
	upload := func(id uint32, last bool) {
		_ = c.do(func(fr *http2.Framer) error {
			_ = fr.WriteHeaders(http2.HeadersFrameParam{StreamID: id, EndHeaders: true, BlockFragment: c.block("/")})
			return fr.WriteData(id, last, make([]byte, size))
		})
	}
	for i := range uint32(17) {
		upload(1+2*i, false)
	}
	if f := c.await("a refusal", func(f seen) bool { return f.status != "" }); f.StreamID != 33 || f.status != "503" {
		t.Errorf("stream %d: %s", f.StreamID, f.status)
	}
	_ = c.do(func(fr *http2.Framer) error { return fr.WriteRSTStream(1, http2.ErrCodeCancel) })
	upload(35, true)
	if f := c.await("the response", func(f seen) bool { return f.status != "" }); f.status != "200" {
		t.Errorf("stream %d: %s", f.StreamID, f.status)
	}
}
