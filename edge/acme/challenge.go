package acme

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/transport/web"
)

// The types of challenge (RFC 8555 section 8.3, RFC 8737).
const (
	byHTTP = "http-01"
	byTLS  = "tls-alpn-01"
)

// Protocol is what the CA offers by ALPN when it checks a TLS-ALPN-01 challenge (RFC 8737 section 6.2).
const Protocol = "acme-tls/1"

const (
	challengePath = "/.well-known/acme-challenge/"
	maxChallenges = 1024 // that a node keeps; each edge carries out one order at a time
)

// A challenge is what the CA requests to see that a name leads here. The edge that orders sends it to the others
// before the CA does, so a stranger's request for one never causes a request between edges.
type challenge struct {
	Name   string `json:"name"`
	Type   string `json:"type"`
	Token  string `json:"token"`
	Answer string `json:"answer"` // the key authorization

	until time.Time
	proof *tls.Certificate // for TLS-ALPN-01
}

// open reports whether c, which may be nil, is still served.
func (c *challenge) open() bool { return c != nil && time.Now().Before(c.until) }

// A challengeKey is what the CA's request says about the challenge that it checks. TLS-ALPN-01 names no token.
type challengeKey struct{ name, kind, token string }

// learn has this node respond to c, also for a name or a CA that it does not have: a change of config reaches the edges
// one by one. Without replace, an open challenge stays.
func (m *Manager) learn(c challenge, replace bool) (err error) {
	q := challengeKey{name: c.Name, kind: c.Type}
	switch c.Type {
	case byHTTP:
		q.token = c.Token
	case byTLS:
		q.name = serverName(c.Name)
		if c.proof, err = proofOf(&c); err != nil {
			return err
		}
	default:
		return fmt.Errorf("challenge of unknown type %q", c.Type)
	}
	c.until = time.Now().Add(orderTimeout)
	m.mu.Lock()
	defer m.mu.Unlock()
	if !replace && m.challenges[q].open() {
		return nil
	}
	if len(m.challenges) >= maxChallenges {
		delete(m.challenges, slices.MinFunc(slices.Collect(maps.Keys(m.challenges)), func(a, b challengeKey) int {
			return m.challenges[a].until.Compare(m.challenges[b].until)
		}))
	}
	m.challenges[q] = &c
	return nil
}

// challenge returns the open challenge that the CA requests of host, or nil, and whether host is configured.
func (m *Manager) challenge(host, kind, token string) (c *challenge, ours bool) {
	name := strings.ToLower(strings.TrimSuffix(host, "."))
	m.mu.Lock()
	defer m.mu.Unlock()
	c = m.challenges[challengeKey{name, kind, token}]
	if !c.open() {
		c = nil
	}
	return c, m.names[name] != nil
}

// Orders reports whether host is one of the configured names.
func (m *Manager) Orders(host string) bool {
	_, ours := m.challenge(host, byTLS, "")
	return ours
}

// Prove returns the certificate that responds to a TLS-ALPN-01 challenge for the name in hello.
func (m *Manager) Prove(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	c, _ := m.challenge(hello.ServerName, byTLS, "")
	if c == nil {
		return nil, fmt.Errorf("no ACME challenge is open for %.100q", hello.ServerName)
	}
	m.metrics.answeredTLS.Inc()
	return c.proof, nil
}

// Before returns a handler that responds to HTTP-01 challenges, and leaves all else to next.
func (m *Manager) Before(next web.Handler) web.Handler { return &front{m, web.Async(next)} }

// A front costs other requests one comparison of their path.
type front struct {
	m    *Manager
	next web.AsyncHandler
}

// Serve implements [web.Handler].
func (f *front) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if resp := f.serveChallenge(req); resp != nil {
		return resp, nil
	}
	return f.next.Serve(ctx, req)
}

// Start implements [web.AsyncHandler].
func (f *front) Start(req *web.Request, wake func()) (*web.Response, web.PendingRequest) {
	if resp := f.serveChallenge(req); resp != nil {
		return resp, nil
	}
	return f.next.Start(req, wake)
}

// serveChallenge returns nil unless req is for an open challenge, or for any challenge of a configured name.
func (f *front) serveChallenge(req *web.Request) *web.Response {
	token, ok := strings.CutPrefix(req.Path, challengePath)
	if !ok || req.Method != http.MethodGet {
		return nil
	}
	host, _, err := net.SplitHostPort(req.Host)
	if err != nil {
		host = strings.Trim(req.Host, "[]")
	}
	status, text := http.StatusNotFound, "no such ACME challenge\n"
	switch c, ours := f.m.challenge(host, byHTTP, token); {
	case c == nil && !ours:
		return nil
	case c != nil:
		f.m.metrics.answeredHTTP.Inc()
		status, text = http.StatusOK, c.Answer
	}
	return web.NewResponse(status, web.String(text), "Content-Type", "text/plain", "Cache-Control", "no-store")
}
