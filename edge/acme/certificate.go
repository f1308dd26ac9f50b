package acme

import (
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
)

// A certificate is a chain with its key, and what its renewal needs. It never changes.
type certificate struct {
	provenance
	pair tls.Certificate
	text []byte // on disk and between edges: PEM blocks of the chain, the key and the provenance
}

// provenance is where a certificate comes from.
type provenance struct {
	CA       string    `json:"ca"`
	Obtained time.Time `json:"obtained"`
	Account  *account  `json:"account"`           // only the account that ordered a certificate may replace it (RFC 9773 section 5)
	Renewal  bool      `json:"renewal,omitempty"` // the name had a certificate before
}

const provenanceBlock = "WEIR ACME PROVENANCE"

// An account is a registration with a CA. It never changes.
type account struct {
	CA      string            `json:"ca"`
	Email   string            `json:"email"`
	Binding string            `json:"binding,omitempty"` // the ID of its external account binding
	Files   map[string][]byte `json:"files"`             // as certmagic stores them; they hold a private key
}

// fits reports whether orders under s can use a, which may be nil. A binding is needed only to register, so an
// account outlives its removal from the config.
func (a *account) fits(s *Settings) bool {
	return a != nil && a.CA == s.CA && a.Email == s.Email && (s.BindingID == "" || a.Binding == s.BindingID)
}

// id tells accounts apart by their keys.
func (a *account) id() (sum uint64) {
	for name, text := range a.Files {
		if strings.HasSuffix(name, ".key") {
			sum ^= xxhash.Sum64(text)
		}
	}
	return sum
}

func newCertificate(name string, chain, key []byte, p provenance) (*certificate, error) {
	meta, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	return parseCertificate(name, slices.Concat(chain, []byte("\n"), key, pem.EncodeToMemory(&pem.Block{Type: provenanceBlock, Bytes: meta})))
}

// parseCertificate reads the text of a certificate, which must be for name.
func parseCertificate(name string, text []byte) (c *certificate, err error) {
	c = &certificate{text: text}
	if c.pair, err = tls.X509KeyPair(text, text); err != nil {
		return nil, err
	}
	if err := c.pair.Leaf.VerifyHostname(name); err != nil {
		return nil, err
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == provenanceBlock {
			return c, json.Unmarshal(block.Bytes, &c.provenance)
		}
	}
	return nil, fmt.Errorf("no PEM block %s: weir did not write this file; name other certificates in tls.certificates", provenanceBlock)
}

func (c *certificate) expired() bool { return time.Now().After(c.pair.Leaf.NotAfter) }

// A version orders the certificates that one CA issued for a name: by the CA's clock, and within one of its seconds
// by the clock of the edge that ordered.
type version [2]int64

// version returns the zero version if c is nil. A certificate of another CA is better than none, and worse than any
// of ca.
func (c *certificate) version(ca string) version {
	switch {
	case c == nil:
		return version{}
	case c.CA != ca:
		return version{0, 1}
	}
	return version{c.pair.Leaf.NotBefore.Unix(), c.Obtained.UnixNano()}
}

func (v version) after(w version) bool { return slices.Compare(v[:], w[:]) > 0 }

// betterThan reports whether c should take the place of held, which may be nil.
func (c *certificate) betterThan(held *certificate, ca string) bool {
	return c.version(ca).after(held.version(ca))
}

// A window is when the CA wants a certificate renewed (RFC 9773 section 4.2).
type window struct{ start, end time.Time }

// renewAt returns when c is to be renewed: within w, or without one after two thirds of its life.
func (c *certificate) renewAt(w *window) time.Time {
	leaf := c.pair.Leaf
	life := leaf.NotAfter.Sub(leaf.NotBefore)
	at := leaf.NotAfter.Add(-life / 3)
	if w != nil {
		// "Select a uniform random time within the suggested window" (RFC 9773 section 4.2). The certificate
		// is the source of randomness, so that all edges select the same time.
		share := float64(xxhash.Sum64(leaf.Raw)>>11) / (1 << 53)
		at = w.start.Add(time.Duration(share * float64(w.end.Sub(w.start))))
		if latest := leaf.NotAfter.Add(-life / 6); at.After(latest) {
			at = latest
		}
	}
	// A CA that always advises renewal, or a clock that is far ahead, must not cause one order after another.
	if earliest := c.Obtained.Add(min(max(life/30, time.Second), time.Hour)); at.Before(earliest) {
		return earliest
	}
	return at
}
