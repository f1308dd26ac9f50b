package wire

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	"weir/internal/transport/wire/adapter"
	"weir/internal/transport/wire/eventloop"
	"weir/internal/transport/wire/h2"
)

// TLSOptions configures a [TLS].
type TLSOptions struct {
	FastOptions // hold for HTTP/2 as well, which always has loops; Concurrency bounds connections of both, handshakes included

	// Config is asked at each handshake, so that certificates can change; see [ServerConfig].
	Config func() *tls.Config // required

	HandshakeTimeout time.Duration // from a connection's start to the end of its handshake. 0: 10 s
	Handshakes       int           // in progress at once; at the limit the oldest is closed. 0: 4096
	Streams          int           // requests at once on a connection of HTTP/2. 0: 128

	NoHTTP2     bool   // only HTTP/1.1 is offered
	NoShortcuts bool   // crypto/tls is used by its public interface alone, for more processor time and memory
	AltSvc      string // the Alt-Svc field of every response (RFC 7838); "": none

	// For tests.
	records        int64                 // after how many records a connection is worn
	checkShortcuts func(*tls.Conn) error // nil: [eventloop.CheckShortcuts]
}

// A TLS serves a Handler over TLS, HTTP/1.1 and HTTP/2 on one port: a client says in its handshake which it
// speaks (ALPN, RFC 7301), and one that says nothing is taken to speak HTTP/1.1. It makes the handshakes,
// and then gives connections to a [Fast].
type TLS struct {
	fast      *Fast
	base      *tls.Config
	hands     *handshakes
	patient   time.Duration // HandshakeTimeout
	metrics   *tlsMetrics
	shortcuts bool
	records   int64

	checkShortcuts func(*tls.Conn) error
	cipherChecked  sync.Once // at the first handshake of TLS 1.3

	mu     sync.Mutex
	ln     net.Listener  // guarded by mu; nil: not served yet
	served chan struct{} // guarded by mu; closed when nothing is accepted from ln any more
	closed bool          // guarded by mu
}

const (
	defaultHandshakes = 4096
	defaultStreams    = 128
)

// The names of protocols in ALPN (RFC 7301 section 6, RFC 9113 section 3.2).
const (
	protoH1 = "http/1.1"
	protoH2 = "h2"
)

// NewTLS returns a TLS. It starts nothing.
func NewTLS(o TLSOptions) (*TLS, error) {
	switch {
	case o.Config == nil:
		return nil, errors.New("wire.TLSOptions.Config is required")
	case o.HandshakeTimeout < 0 || o.Handshakes < 0 || o.Streams < 0:
		return nil, fmt.Errorf("wire.TLSOptions of %q: a limit is negative", o.Name)
	}
	fast, err := NewFast(o.FastOptions)
	if err != nil {
		return nil, err
	}
	t := &TLS{
		fast:    fast,
		records: o.records,
		hands:   newHandshakes(cmp.Or(o.Handshakes, defaultHandshakes), max(runtime.GOMAXPROCS(0)/2, 1)),
		patient: cmp.Or(o.HandshakeTimeout, defaultHeaderTimeout),
		metrics: newTLSMetrics(o.Registerer, o.Name, fast.acc.Log),
	}
	t.checkShortcuts = o.checkShortcuts
	if t.checkShortcuts == nil {
		t.checkShortcuts = eventloop.CheckShortcuts
	}
	t.shortcuts = !o.NoShortcuts && t.shortcutsFit(new(tls.Conn))
	fast.limiter.silent, fast.acc.AltSvc = true, o.AltSvc
	fast.http2 = eventloop.HTTP2Options{
		Streams: cmp.Or(o.Streams, defaultStreams), MaxBody: fast.bodies.each, MaxUploads: fast.bodies.most,
		Failed: t.metrics.connectionFailed, Malformed: t.metrics.streamMalformed,
	}
	// Session tickets are sealed with keys of base, which live as long as the listener, unless the config has its own.
	t.base = &tls.Config{
		NextProtos:         []string{protoH2, protoH1},
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return o.config(), nil },
	}
	return t, nil
}

// shortcutsFit reports whether the shortcuts into crypto/tls work for a connection, and warns if they do not.
func (t *TLS) shortcutsFit(c *tls.Conn) bool {
	err := t.checkShortcuts(c)
	if err != nil {
		t.fast.acc.Log.Warn("tls.shortcuts does not work in this build, so HTTPS takes more processor time and memory: use a released build, or set it to false", "error", err)
	}
	return err == nil
}

// config returns the config for the next handshake.
func (o *TLSOptions) config() *tls.Config {
	c := o.Config()
	if o.NoHTTP2 {
		c = c.Clone()
		c.NextProtos = slices.DeleteFunc(slices.Clone(c.NextProtos), func(p string) bool { return p == protoH2 })
	}
	return c
}

// An Identity is what a TLS listener shows, and what it asks of its clients.
type Identity struct {
	// Certificates, of which a client gets the first that is for the name it asks for and
	// of a kind it knows, or else the first of all.
	Certificates []tls.Certificate
	ClientCAs    *x509.CertPool // who must have signed the certificate a client shows; nil: it needs none
	MinVersion   uint16         // 0: TLS 1.2, which is also the least there is (RFC 9325 section 3.1.1)
}

// ServerConfig is what an [Identity] means for TLSOptions.Config.
func ServerConfig(i Identity) (*tls.Config, error) {
	if len(i.Certificates) == 0 {
		return nil, errors.New("wire.Identity: there is no certificate")
	}
	c := &tls.Config{
		Certificates: i.Certificates,
		NextProtos:   []string{protoH2, protoH1},
		MinVersion:   max(i.MinVersion, tls.VersionTLS12),
		// Records that grow with the connection show a first byte earlier to who reads a page. A
		// segment is of no use before it is there.
		DynamicRecordSizingDisabled: true,
	}
	if i.ClientCAs != nil {
		c.ClientAuth, c.ClientCAs = tls.RequireAndVerifyClientCert, i.ClientCAs
		// A session that is resumed is not verified anew: it would outlive its
		// certificate, and an authority that was taken out.
		c.SessionTicketsDisabled = true
	}
	return c, nil
}

// Serve accepts connections from ln until Shutdown, which makes it return nil.
func (t *TLS) Serve(ln net.Listener) error {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		return nil
	}
	served := make(chan struct{})
	t.ln, t.served = ln, served
	t.mu.Unlock()
	t.fast.mu.Lock()
	err := t.fast.start(true)
	t.fast.mu.Unlock()
	if err == nil {
		err = t.accept(ln)
	}
	close(served)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil
	}
	return err
}

// accept begins handshakes until ln is closed or fails for good.
func (t *TLS) accept(ln net.Listener) error {
	return t.fast.acceptAll(ln, t.hands.awaitQueue, func(c net.Conn, _ netip.AddrPort) {
		go t.shake(t.hands.begin(newLine(c, t.fast.rate, t.fast.stall)))
	})
}

// shake makes the handshake of one connection and passes it on.
func (t *TLS) shake(h *handshake) {
	h.run()
	defer h.end()
	s := eventloop.NewSession(h, t.base)
	s.Shortcuts = t.shortcuts
	if t.records > 0 {
		s.Records.Store(t.records)
	}
	c := eventloop.Conn{Socket: h.Conn, TLS: s, Remote: adapter.AddrPort(h.RemoteAddr()), Young: true}
	_ = h.SetReadDeadline(h.start.Add(t.patient))
	err := s.TLS.Handshake()
	h.leave()
	if err != nil {
		t.failed(h, err)
	}
	if err != nil || !t.agree(h, s) {
		_ = h.Close()
		t.fast.leave(c.Remote.Addr())
		return
	}
	_ = h.SetDeadline(time.Time{})
	if s.HTTP2 || t.fast.nloops >= 0 {
		t.fast.adopt(c)
		return
	}
	c.Trips = maxTrips
	t.fast.handOver(c)
}

// agree records the negotiated protocol and counts the handshake. It reports false for HTTP/2 with a forbidden
// cipher suite, and for a protocol that the config adds.
func (t *TLS) agree(h *handshake, s *eventloop.Session) bool {
	state := s.TLS.ConnectionState()
	if p := state.NegotiatedProtocol; p != "" && p != protoH1 && p != protoH2 {
		_ = s.TLS.CloseWrite() // the handshake is all there is of acme-tls/1 (RFC 8737 section 4)
		return false
	}
	s.HTTP2, s.Verified = state.NegotiatedProtocol == protoH2, len(state.VerifiedChains) > 0
	t.metrics.seconds.Observe(time.Since(h.start).Seconds())
	if t.shortcuts && state.Version == tls.VersionTLS13 {
		t.cipherChecked.Do(func() { t.shortcutsFit(s.TLS) }) // sessions fall back by themselves
	}
	if state.DidResume {
		t.metrics.resumed.Inc()
	}
	switch {
	case !s.HTTP2:
		t.metrics.h1.Inc()
	case fitForH2(&state):
		t.metrics.h2.Inc()
	default:
		t.metrics.weak.Inc()
		_, _ = s.TLS.Write(h2.Refusal(h2.InadequateSecurity))
		_ = s.TLS.CloseWrite()
		return false
	}
	return true
}

// failed notes a handshake that did not succeed, and tells a client that speaks no TLS at all.
func (t *TLS) failed(h *handshake, err error) {
	result := t.metrics.bad
	if h.crowded.Load() {
		result = t.metrics.crowded
	} else if errors.Is(err, os.ErrDeadlineExceeded) {
		result = t.metrics.slow
	} else if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		result = t.metrics.left
	}
	result.Inc()
	t.fast.acc.Log.Debug("TLS handshake failed", "remote", h.RemoteAddr().String(), "error", err)
	if he, ok := errors.AsType[tls.RecordHeaderError](err); ok && he.Conn != nil {
		switch m := ofRecord(he.RecordHeader); m {
		case noMismatch:
		case plainOnTLS:
			_, _ = io.WriteString(he.Conn, speaksTLS)
			fallthrough
		default:
			t.fast.limiter.logWrongProtocol(m, h.RemoteAddr())
		}
	}
}

const speaksTLS = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Type: text/plain; charset=utf-8\r\n" +
	"Content-Length: 38\r\n\r\nthis port speaks TLS: ask by https://.\n"

// fitForH2 reports whether a connection may carry HTTP/2: "a deployment of HTTP/2 over TLS
// 1.2 SHOULD NOT use any of the prohibited cipher suites", which are those without
// forward secrecy and without AEAD (RFC 9113 section 9.2.2, appendix A).
func fitForH2(s *tls.ConnectionState) bool {
	if s.Version >= tls.VersionTLS13 {
		return true
	}
	switch s.CipherSuite {
	case tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
		tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256:
		return true
	}
	return false
}

// How long Shutdown waits for handshakes. A stop has a deadline, and needs its time for the responses under way. A
// reload has none.
const lastHandshakesOfStop, lastHandshakesOfReload = time.Second, 5 * time.Second

// Shutdown stops accepting, lets handshakes end for a second, or for five if ctx has no deadline, and goes on as
// [Fast.Shutdown]. Clients of HTTP/2 are sent GOAWAY; a new connection has up to 2 s for its first request before.
func (t *TLS) Shutdown(ctx context.Context) error {
	t.mu.Lock()
	if !t.closed {
		t.closed = true
		close(t.hands.closing)
	}
	ln, served := t.ln, t.served
	t.mu.Unlock()
	if ln != nil {
		_ = ln.Close()
		<-served
	}
	patience := lastHandshakesOfReload * time.Duration(t.fast.stretch)
	if _, ok := ctx.Deadline(); ok {
		patience = lastHandshakesOfStop
	}
	t.hands.finish(ctx, patience)
	return t.fast.Shutdown(ctx)
}
