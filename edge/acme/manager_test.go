package acme

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/fixture/testca"
	"weir/edge/cluster"
	certificates "weir/internal/transport/certificate"
	"weir/internal/transport/web"
)

const (
	tv     = "tv.example.com"
	someCA = "https://ca.example/dir" // of managers that place no order
	day    = 24 * time.Hour
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// issued returns a certificate for tv that lasts 90 days.
func issued(ca string, at time.Time) *certificate {
	pair := must(certificates.New(&x509.Certificate{DNSNames: []string{tv}, NotBefore: at, NotAfter: at.Add(90 * day)}, nil))
	return must(newCertificate(tv, pair.CertPEM, pair.KeyPEM, provenance{CA: ca, Obtained: at}))
}

func edge(name, ca, secret string, peers ...cluster.Peer) *Manager {
	return must(New(Options{Settings: Settings{Names: []string{tv}, CA: ca, Email: "ops@example.com", Secrets: []string{secret}},
		Edge: name, Use: func([]tls.Certificate) {}, Peers: func() []cluster.Peer { return peers }}))
}

// A link leads to another edge, and keeps all that passes.
type link struct {
	to     *Manager
	seen   bytes.Buffer
	last   []byte // answer
	replay bool   // the last response comes again
	asked  int
}

func (l *link) Name() string { return l.to.o.Edge }

func (l *link) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	l.asked++
	if !l.replay {
		req.Body = io.TeeReader(req.Body, &l.seen)
		resp, err := l.to.Serve(ctx, req)
		if err != nil {
			return web.ErrorResponse(err), nil
		}
		l.last = must(web.ReadAll(ctx, resp.Body, maxResponse))
		l.seen.Write(l.last)
	}
	return web.NewResponse(http.StatusOK, web.Bytes(l.last)), nil
}

func TestKeysTravelSealed(t *testing.T) {
	c, holder := issued(someCA, time.Now()), edge("holder", someCA, "secret")
	holder.adopt(tv, c, true)
	f := func(ca, secret string, want int) {
		t.Helper()
		l := &link{to: holder}
		m := edge("new", ca, secret, l)
		m.survey(t.Context(), m.current(), tv)
		if got := len(m.Certificates()); got != want {
			t.Errorf("%d certificates, want %d", got, want)
		}
		for _, piece := range []string{tv, "PRIVATE KEY", base64.StdEncoding.EncodeToString(c.text)[:40]} {
			if strings.Contains(l.seen.String(), piece) {
				t.Errorf("%q is readable between edges", piece)
			}
		}
		l.replay = true
		if v := m.survey(t.Context(), m.current(), tv); len(v.responses) > 0 {
			t.Error("the response to another request was taken")
		}
	}
	f(someCA, "secret", 1)
	f(someCA, "another secret", 0)
	f("https://test-ca.example/dir", "secret", 1)
}

func TestOnlyANewerCertificateOfTheNameIsTaken(t *testing.T) {
	m, now := edge("a", someCA, "secret"), time.Now()
	held := issued(someCA, now)
	for _, c := range []*certificate{issued("https://former.example/dir", now.Add(time.Hour)), held, issued(someCA, now.Add(-time.Hour)), issued("https://former.example/dir", now.Add(time.Hour))} {
		m.receive(tv, c)
	}
	if !m.Certificates()[0].Leaf.Equal(held.pair.Leaf) {
		t.Error("the newest certificate of the configured CA is not in force")
	}
	if m.takeFrom("radio.example.com", &report{Certificate: held.text}) == nil || m.takeFrom(tv, &report{Certificate: held.text[:len(held.text)/2]}) == nil {
		t.Error("a certificate for another name, or half of one, was not refused")
	}
}

// An edge that comes first leaves the order to one that started before they met, and answers its challenge.
func TestAClaimIsRespected(t *testing.T) {
	ca := testca.Start(t, testca.Options{Dial: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }})
	busy := edge("busy", ca.URL, "secret")
	busy.with(tv, func(e *entry) { e.claimed, e.Failures = true, 1 })
	if err := busy.learn(challenge{Name: tv, Type: byHTTP, Token: "t", Answer: "t.a"}, true); err != nil {
		t.Fatal(err)
	}
	l := &link{to: busy}
	m := edge("first", ca.URL, "secret", l)
	m.doubt.members = []string{"busy"}
	attempts := func() float64 {
		m.claim(t.Context(), m.current(), tv)
		return testutil.ToFloat64(m.metrics.unreachable)
	}
	if attempts() != 0 {
		t.Error("two edges order at once")
	}

	h, asked := m.Before(web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(418, ""), nil })), l.asked
	f := func(host, path string, want int) {
		t.Helper()
		if got := must(h.Serve(t.Context(), &web.Request{Method: http.MethodGet, Host: host, Path: path})).Status; got != want || l.asked != asked {
			t.Errorf("status %d, want %d; %d requests to other edges", got, want, l.asked-asked)
		}
	}
	f("TV.example.com:80", challengePath+"t", 200)
	f(tv, challengePath+"guess", 404)
	f("other.example", challengePath+"t", 418)
	f(tv, "/live/t", 418)

	busy.with(tv, func(e *entry) { e.claimed, e.retryAt = false, time.Now().Add(time.Minute) })
	if attempts() != 0 {
		t.Error("an edge orders during the backoff of another")
	}
	busy.Configure(*busy.current())
	busy.with(tv, func(e *entry) { e.Failures = 1 })
	if attempts() != 1 {
		t.Error("no edge orders after the reload")
	}
}

// An edge that is cut off waits for the others, but not for ever.
func TestDoubtEnds(t *testing.T) {
	f := func(v *survey, want time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			var d doubt
			began := time.Now()
			for d.lasts(v) && time.Since(began) < time.Hour {
				time.Sleep(time.Second)
			}
			if got := time.Since(began); got != want {
				t.Errorf("waited %v, want %v", got, want)
			}
		})
	}
	f(&survey{members: []string{"a"}, responses: map[string]*response{"a": {}}}, settleFor)
	f(&survey{members: []string{"a", "silent"}, responses: map[string]*response{"a": {}}}, patience)
	f(&survey{}, patience)
}

func TestRenewAt(t *testing.T) {
	at := time.Now().Truncate(time.Second)
	c := issued(someCA, at)
	f := func(w *window, from, to time.Duration) {
		t.Helper()
		if got := c.renewAt(w).Sub(at); got < from || got > to {
			t.Errorf("after %v, want %v to %v", got, from, to)
		}
	}
	f(nil, 60*day, 60*day)
	f(&window{at.Add(10 * day), at.Add(12 * day)}, 10*day, 12*day)
	f(&window{at.Add(100 * day), at.Add(101 * day)}, 75*day, 75*day)
	f(&window{at.Add(-2 * day), at.Add(-day)}, time.Hour, time.Hour)
}

// A disk that fails costs no certificate, and gets it when it works again.
func TestSavingIsTriedAgain(t *testing.T) {
	m := edge("a", someCA, "secret")
	blocked := filepath.Join(t.TempDir(), "acme")
	m.store.dir = blocked
	if err := os.WriteFile(blocked, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	m.adopt(tv, issued(someCA, time.Now()), false)
	m.save()
	if len(m.Certificates()) != 1 || !strings.Contains(strings.Join(m.Warnings().Texts(), ""), "tls.acme.dir") {
		t.Errorf("warnings: %q", m.Warnings())
	}
	removed := os.Remove(blocked)
	m.save()
	if c, err := m.store.certificate(tv); c == nil || len(m.Warnings()) > 0 {
		t.Errorf("not saved: %v, %q", errors.Join(removed, err), m.Warnings())
	}
}

// What a cache hit pays on the plain listener.
func BenchmarkFront(b *testing.B) {
	f, req := edge("a", someCA, "secret").Before(nil).(*front), &web.Request{Method: http.MethodGet, Path: "/live/news/720p/segment-1234.m4s"}
	for b.Loop() {
		if f.serveChallenge(req) != nil {
			b.Fatal("answered")
		}
	}
}
