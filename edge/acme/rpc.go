package acme

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"weir/edge/cluster"
	"weir/edge/cluster/ledger"
	"weir/internal/transport/web"
)

// Path is where edges exchange certificates, on their peer listeners. They use POST, which an edge
// without tls.acme refuses with 405.
const Path = "/-/acme"

const (
	requestTimeout = 2 * time.Second // for one response
	maxRequest     = 64 << 10        // what a peer listener takes
	maxResponse    = 4 << 20         // the certificates of a hundred names, several times over
)

// ErrOff is the response of an edge that orders no certificates.
var ErrOff = web.Errorf(http.StatusMethodNotAllowed, "this edge has no tls.acme")

var errSeal = errors.New("not sealed with one of this edge's secrets (cluster.secret_file)")

// A request comes from another edge: JSON, sealed.
type request struct {
	CA string `json:"ca"` // edges with another one share challenges and certificates, but order by themselves

	Ask map[string]version `json:"ask,omitempty"` // report on these names, of which the sender has these versions

	Challenge    *challenge        `json:"challenge,omitempty"`    // respond to it
	Certificates map[string][]byte `json:"certificates,omitempty"` // take them
}

// A response is sealed together with its request, because responses between edges are not signed.
type response struct {
	Reports map[string]report `json:"reports,omitempty"` // by name
	Account *account          `json:"account,omitempty"`
}

// A report is the state of a name on one edge.
type report struct {
	Certificate []byte      `json:"certificate,omitempty"` // if it is newer than the sender's
	Spare       bool        `json:"spare,omitempty"`       // the edge does not serve that certificate
	Wanted      bool        `json:"wanted,omitempty"`      // the edge would keep the sender's as a spare
	Due         bool        `json:"due,omitempty"`         // the edge would order
	Claimed     bool        `json:"claimed,omitempty"`
	Challenges  []challenge `json:"challenges,omitempty"` // while it is claimed
	tally
	Rejected uint64        `json:"rejected,omitempty"` // an account that the CA no longer accepts
	Backoff  time.Duration `json:"backoff,omitempty"`  // what is left of it
	Problem  string        `json:"problem,omitempty"`  // the reason for Backoff
}

// Serve responds to another edge whose signature was verified.
func (m *Manager) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	sealed, err := ledger.ReadLetter(req, maxRequest)
	if err != nil {
		return nil, err
	}
	var l request
	secret, err := unseal(m.current().Secrets, sealed, nil, &l)
	if err != nil {
		return nil, &web.Error{Status: http.StatusForbidden, Reason: "seal", Err: err}
	}
	a, err := m.respond(&l)
	if err != nil {
		return nil, &web.Error{Status: http.StatusBadRequest, Reason: "form", Err: err}
	}
	text, err := seal(secret, a, sealed)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Cache-Control", "no-store"), nil
}

func (m *Manager) respond(l *request) (*response, error) {
	a := &response{Reports: map[string]report{}}
	if l.Challenge != nil {
		if err := m.learn(*l.Challenge, true); err != nil {
			return nil, err
		}
	}
	keeps := m.keepsSpares()
	for name, text := range l.Certificates {
		c, err := parseReceived(name, text)
		switch {
		case err != nil:
		case slices.Contains(m.current().Names, name):
			m.receive(name, c)
		case keeps:
			err = m.keepSpare(name, c, l.CA)
		}
		if err != nil {
			return nil, err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, theirs := range l.Ask {
		if e := m.names[name]; e != nil {
			a.Reports[name] = m.reportTo(l.CA, name, e, theirs)
		} else {
			a.Reports[name] = m.reportSpare(l.CA, name, theirs, keeps)
		}
	}
	if len(l.Ask) > 0 && l.CA == m.settings.CA {
		a.Account = m.account
	}
	return a, nil
}

// reportTo returns the state of a name for an edge that orders from ca. The caller holds m.mu.
func (m *Manager) reportTo(ca, name string, e *entry, theirs version) (r report) {
	if ca == m.settings.CA {
		r = e.report(ca)
		r.Due = r.Due && !m.stopped
	}
	if e.held.version(ca).after(theirs) {
		r.Certificate = e.held.text
	}
	if e.claimed {
		for _, c := range m.challenges {
			if c.Name == name && c.open() {
				r.Challenges = append(r.Challenges, *c)
			}
		}
	}
	return r
}

// report returns what decides which edge orders, and when.
func (e *entry) report(ca string) report {
	r := report{Due: e.due(ca), Claimed: e.claimed, tally: e.tally, Rejected: e.rejected}
	if left := time.Until(e.retryAt); left > 0 {
		r.Backoff, r.Problem = left, e.problem
	}
	return r
}

func parseReceived(name string, text []byte) (*certificate, error) {
	c, err := parseCertificate(name, text)
	if err != nil {
		return nil, fmt.Errorf("certificate for %s: %w", name, err)
	}
	return c, nil
}

// receive takes a certificate from another edge.
func (m *Manager) receive(name string, c *certificate) {
	if m.adopt(name, c, false) {
		if c.Account.fits(m.current()) { // it may have replaced one that the CA no longer accepts
			m.keepAccount(c.Account)
		}
		m.metrics.received.Inc()
		m.publish()
	}
}

// send returns ErrOff for an edge that takes no part.
func send(ctx context.Context, p cluster.Peer, secret string, l *request) (*response, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	sealed, err := seal(secret, l, nil)
	if err != nil {
		return nil, err
	}
	text, status, err := web.Fetch(ctx, cluster.Aside(p), ledger.Letter(Path, sealed), maxResponse)
	if status == http.StatusMethodNotAllowed {
		return nil, ErrOff
	}
	if err != nil {
		return nil, err
	}
	var a response
	if _, err := unseal([]string{secret}, text, sealed, &a); err != nil {
		return nil, err
	}
	return &a, nil
}

// seal encrypts v. It opens only with the same replyTo: the sealed request that v responds to, or nil.
func seal(secret string, v any, replyTo []byte) ([]byte, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	c, err := cipherOf(secret)
	if err != nil {
		return nil, err
	}
	return c.Seal(nil, nil, text, replyTo), nil
}

// unseal decrypts into v, and returns the secret that fits.
func unseal(secrets []string, sealed, replyTo []byte, v any) (string, error) {
	for _, secret := range secrets {
		c, err := cipherOf(secret)
		if err != nil {
			return "", err
		}
		if text, err := c.Open(nil, nil, sealed, replyTo); err == nil {
			return secret, json.Unmarshal(text, v)
		}
	}
	return "", errSeal
}

// cipherOf returns AES-256-GCM. The label keeps its key apart from the others that a cluster derives from its
// secret. Edges of different versions must agree on it.
func cipherOf(secret string) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, []byte(secret), nil, "weir acme letters 1", 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
