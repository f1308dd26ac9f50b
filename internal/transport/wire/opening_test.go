package wire

import (
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/wire/h2"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

// A load balancer that speaks otherwise than weir gets all viewers refused: its operator finds one
// line that says what to switch where, however often that happens.
func TestOtherProtocolsAreNamed(t *testing.T) {
	tier.Long(t)
	const (
		v1       = "PROXY TCP4 192.0.2.1 192.0.2.2 40000 443\r\n"
		v2       = proxyV2 + "\x21\x11\x00\x0c\xc0\x00\x02\x01\xc0\x00\x02\x02\x9c\x40\x01\xbb"
		request  = "GET / HTTP/1.1\r\nHost: weir\r\n\r\n"
		settings = "\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	)
	hello := clientHello(t)
	f := func(start func(log *slog.Logger) (server, *connLimiter), said string, want mismatch, log string) {
		t.Helper()
		var book logBook
		s, r := start(slog.New(slog.NewTextHandler(&book, nil)))
		addr, stop := run(t, s)
		defer stop()
		for i := range 3 {
			c, in := dialRaw(t, addr)
			cut := min(i, 1) // it may come in pieces
			_, _ = io.WriteString(c, said[:cut])
			if cut > 0 {
				time.Sleep(time.Millisecond)
			}
			_, _ = io.WriteString(c, said[cut:])
			_ = c.(*net.TCPConn).CloseWrite()
			_, _ = io.Copy(io.Discard, in)
			_ = c.Close()
		}
		for m := noMismatch + 1; m < mismatches; m++ {
			n := 0.
			if m == want {
				n = 3
			}
			if got := testutil.ToFloat64(r.wrongProtocol[m]); got != n {
				t.Errorf("%T: %.12q counts %v times as %v, want %v", s, said, got, m, n)
			}
		}
		lines := strings.Count(book.String(), "connections refused")
		if want == noMismatch && lines != 0 || want != noMismatch && (lines != 1 || !strings.Contains(book.String(), log)) {
			t.Errorf("%T: %.12q: the log says %q", s, said, book.String())
		}
	}
	fast := func(log *slog.Logger) (server, *connLimiter) {
		s := newFast(t, FastOptions{Handler: ok200("in"), Log: log})
		return s, s.limiter
	}
	ingest := func(log *slog.Logger) (server, *connLimiter) {
		s, err := NewNet(NetOptions{Handler: ok200("in"), Log: log})
		if err != nil {
			t.Fatal(err)
		}
		return s, s.limiter
	}
	secure := func(log *slog.Logger) (server, *connLimiter) {
		s := newTLSFor(t, TLSOptions{FastOptions: FastOptions{Handler: ok200("in"), Log: log}})
		return s, s.fast.limiter
	}
	for _, start := range []func(*slog.Logger) (server, *connLimiter){fast, ingest} {
		f(start, v1+request, proxyProtocol, "PROXY protocol")
		f(start, v2+request, proxyProtocol, "proxy_protocol_v2")
		f(start, hello, tlsOnPlain, "tls.listen")
		f(start, h2.Preface+settings, http2OnPlain, "HTTP/1.1")
		f(start, request, noMismatch, "")
		f(start, "\r\n"+request, noMismatch, "")
		f(start, "PROXYING / HTTP/1.1\r\nHost: weir\r\n\r\n", noMismatch, "")
		f(start, request+v1, noMismatch, "")
	}
	f(secure, v1+hello, proxyProtocol, "PROXY protocol")
	f(secure, v2+hello, proxyProtocol, "PROXY protocol")
	f(secure, request, plainOnTLS, "send it to listen")
	f(secure, h2.Preface+settings, plainOnTLS, "send it to listen")
	f(secure, "\x00\x01\x02\x03\x04\x05\x06\x07", noMismatch, "")
}

// clientHello returns what a client of TLS says first.
func clientHello(t *testing.T) string {
	t.Helper()
	client, server := net.Pipe()
	go func() { _ = tls.Client(client, insecure()).Handshake() }()
	defer client.Close()
	b := make([]byte, 16<<10)
	n, err := server.Read(b)
	if err != nil {
		t.Fatal(err)
	}
	return string(b[:n])
}
