package wire

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	certificates "weir/internal/transport/certificate"
	"weir/internal/transport/web"
	"weir/internal/transport/wire/wiretest"
)

// certificate makes one that a parent signs, or itself where parent is nil.
func certificate(t testing.TB, name string, parent *tls.Certificate) tls.Certificate {
	t.Helper()
	tmpl := &x509.Certificate{
		Subject:  pkix.Name{CommonName: name},
		DNSNames: []string{name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true, IsCA: parent == nil,
	}
	if parent == nil {
		tmpl.KeyUsage |= x509.KeyUsageCertSign
	}
	pair, err := certificates.New(tmpl, parent)
	if err != nil {
		t.Fatal(err)
	}
	return pair.TLS
}

// always a config.
func identity(t testing.TB, i Identity) func() *tls.Config {
	t.Helper()
	c, err := ServerConfig(i)
	if err != nil {
		t.Fatal(err)
	}
	return func() *tls.Config { return c }
}

func newTLSFor(t testing.TB, o TLSOptions) *TLS {
	t.Helper()
	if o.Config == nil {
		o.Config = identity(t, Identity{Certificates: []tls.Certificate{certificate(t, "weir.example", nil)}})
	}
	s, err := NewTLS(o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func startTLS(t testing.TB, o TLSOptions) (s *TLS, addr string) {
	t.Helper()
	s = newTLSFor(t, o)
	addr, stop := run(t, s)
	t.Cleanup(stop)
	return s, addr
}

// conforming starts a TLS for the suite. Otherwise has its handler call back, and crypto/tls make all records.
func conforming(t *testing.T, scheme string, otherwise bool) func(*testing.T, web.Handler) (string, func()) {
	cert := identity(t, Identity{Certificates: []tls.Certificate{certificate(t, "weir.example", nil)}})
	return func(t *testing.T, h web.Handler) (string, func()) {
		if otherwise {
			h = &pendingHandler{Handler: h}
		}
		addr, stop := run(t, newTLSFor(t, TLSOptions{Config: cert, NoShortcuts: otherwise, FastOptions: FastOptions{Handler: h, Name: t.Name(),
			HeaderTimeout: soon, MaxHeader: wiretest.MaxHeader, MaxBody: wiretest.MaxBody, MinSendRate: wiretest.MinSendRate, WriteStall: wiretest.WriteStall}}))
		return scheme + addr, stop
	}
}

// Viewers over TLS cannot tell it from the plain one.
func TestFastOverTLSConforms(t *testing.T) {
	t.Parallel()
	wiretest.Run(t, conforming(t, "https://", false))
}

// Nor which protocol they speak. What HTTP/2 does not have is tested with its own frames.
func TestHTTP2Conforms(t *testing.T) {
	t.Parallel()
	for name, otherwise := range map[string]bool{"as a rule": false, "called back and without shortcuts": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wiretest.Run(t, conforming(t, "h2://", otherwise), "Smuggling", "HTTP10GetsAGrowingBodyWithItsLength", "HTTP10GetsAnEndlessBodyAsItGrows", "OversizeHeaderIs431",
				"HeaderWithoutEndIsCut", "HeaderOfManyFieldsIs431", "InterimAnswersAreForHTTP11")
		})
	}
}

// A CA's check of a challenge ends with its handshake.
func TestAnotherProtocolIsNotServedHTTP(t *testing.T) {
	t.Parallel()
	config := identity(t, Identity{Certificates: []tls.Certificate{certificate(t, "weir.example", nil)}})
	config().NextProtos = append(config().NextProtos, "acme-tls/1")
	_, addr := startTLS(t, TLSOptions{Config: config, FastOptions: FastOptions{Name: t.Name(),
		Handler: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(200, "here"), nil })}})
	c, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"acme-tls/1"}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(30 * time.Second))
	_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nHost: weir.example\r\nConnection: close\r\n\r\n")
	if got, err := io.ReadAll(c); len(got) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %q, %v; want a closed connection", got, err)
	}
}
