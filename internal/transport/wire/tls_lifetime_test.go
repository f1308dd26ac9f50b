package wire

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net/http"
	"testing"

	"golang.org/x/net/http2"

	"weir/internal/transport/web"
)

// With tls.http2: false a browser gets HTTP/1.1, and nobody reaches the code of HTTP/2.
func TestHTTP2CanBeSwitchedOff(t *testing.T) {
	config := identity(t, Identity{Certificates: []tls.Certificate{certificate(t, "weir.example", nil)}})
	_, off := startTLS(t, TLSOptions{FastOptions: FastOptions{Handler: hello}, Config: config, NoHTTP2: true})
	if resp, _, err := fetchTLS(t, off, false, insecure("h2", "http/1.1")); err != nil || resp.TLS.NegotiatedProtocol != "http/1.1" {
		t.Errorf("%v %v", resp, err)
	}
	if c, err := tls.Dial("tcp", off, insecure("h2")); err == nil {
		c.Close()
		t.Error("a client that offers only HTTP/2 was served")
	}
	_, on := startTLS(t, TLSOptions{FastOptions: FastOptions{Handler: hello}, Config: config}) // as after a reload
	if _, _, err := fetchTLS(t, on, true, insecure()); err != nil {
		t.Errorf("the shared config has lost HTTP/2: %v", err)
	}
}

// The server closes a connection that has sent many records after a whole response, with and without tls.shortcuts.
func TestAWornConnectionOfHTTP1IsClosed(t *testing.T) {
	const size = 9<<14 + 1000 // ten records, and perhaps one for the header
	segment := web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
		return web.NewResponse(200, web.Bytes(make([]byte, size))), nil
	})
	for _, noShortcuts := range []bool{false, true} {
		_, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{Handler: segment}, NoShortcuts: noShortcuts, records: 60})
		for _, host := range []string{"weir", "[::1]"} { // a loop, and fasthttp
			c, err := tls.Dial("tcp", addr, insecure("http/1.1"))
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			r, responses := bufio.NewReader(c), 0
			for closes := false; !closes && responses < 10; responses++ {
				say(t, c, "GET / HTTP/1.1\nHost: "+host+"\n\n")
				resp, err := http.ReadResponse(r, nil)
				if err != nil {
					t.Fatal(err)
				}
				if n, err := io.Copy(io.Discard, resp.Body); n != size || err != nil {
					t.Fatal(n, err)
				}
				closes = resp.Close
			}
			if responses != 7 {
				t.Fatalf("host %s, no shortcuts %v: closed after %d responses, want 7", host, noShortcuts, responses)
			}
			if _, err := r.ReadByte(); err != io.EOF {
				t.Errorf("after the last response: %v", err)
			}
		}
	}
}

// A worn connection of HTTP/2 gets GOAWAY, and the response that is under way still ends.
func TestAWornConnectionOfHTTP2GoesAway(t *testing.T) {
	segment := web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
		return web.NewResponse(200, web.Bytes(make([]byte, 1<<20))), nil
	})
	_, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{Handler: segment}, records: 20})
	c := dialH2(t, addr, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 19})
	_ = c.do(func(fr *http2.Framer) error { return fr.WriteWindowUpdate(0, 1<<20) })
	_ = c.get(1, "/")
	eventually(t, "GOAWAY without an error", func() bool { return c.goAway.Load() == int64(http2.ErrCodeNo)+1 })
	_ = c.do(func(fr *http2.Framer) error { return fr.WriteWindowUpdate(1, 1<<19) })
	if last := c.await("the end of the response", endsStream(1)); last.Type != http2.FrameData {
		t.Errorf("the response ended by %v", last.Type)
	}
}
