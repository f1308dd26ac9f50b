// Package auth signs requests between the edges of a cluster and verifies them.
//
// Keys are derived from the cluster's secrets. A signature covers method, path and query, names
// the node that it is for, and is accepted once.
//
// It is an HMAC, over a time and a nonce as well. Several keys are valid while the secret changes.
package auth

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/cluster/internal/nodename"
	"weir/internal/transport/web"
)

// Header is the field with the signature of a request between members:
//
//	Weir-Peer: v1 node=e1;to=e2;ts=1800000000;nonce=…;members=…;mac=…
//
// The mac is an HMAC-SHA256 over the rest of the field, the method, and the path and query as they
// are sent. Its key is derived from the first of the cluster's secrets.
const Header = "Weir-Peer"

// window is how far clocks may differ, and how long a replayed request must be recognised.
const window = 30 * time.Second

// maxHeader is the longest field that is read, in bytes.
const maxHeader = 512

// Why a request is refused. Verify wraps them in a *web.Error of status 403 whose Reason is the
// label after "peer_".
var (
	ErrUnsigned    = errors.New("request to the peer listener without a proof of membership")
	ErrBadProof    = errors.New("proof of membership wrong: is the cluster secret the same on both nodes?")
	ErrStale       = errors.New("proof of membership too old or too new: clocks of the nodes differ by more than 30 s")
	ErrReplayed    = errors.New("request to the peer listener seen before")
	ErrMisdirected = errors.New("request meant for another node: two nodes share an address or a name")
)

// A refusal is the index of a reason in refusals.
type refusal uint8

const (
	unsigned refusal = iota
	badProof
	stale
	replayed
	misdirected
)

var refusals = [...]struct {
	label string
	err   error
}{
	{"unsigned", ErrUnsigned}, {"proof", ErrBadProof}, {"stale", ErrStale}, {"replayed", ErrReplayed}, {"misdirected", ErrMisdirected},
}

// Options configures a [Signer].
type Options struct {
	Name string           // of this node
	Keys *Keys            // nil: requests are not signed, and only this machine may send any
	Now  func() time.Time // nil: time.Now

	Registerer prometheus.Registerer
}

// A Signer signs requests to other nodes and verifies theirs.
type Signer struct {
	name    string
	now     func() time.Time
	keys    atomic.Pointer[Keys] // nil: no secret
	nonces  *nonces
	refused [len(refusals)]prometheus.Counter
}

// New returns a Signer.
func New(o Options) *Signer {
	if o.Now == nil {
		o.Now = time.Now
	}
	s := &Signer{name: o.Name, now: o.Now, nonces: newNonces(maxNonces), refused: newMetrics(o.Registerer)}
	s.keys.Store(o.Keys)
	return s
}

// Keys returns the keys that are in use, nil if there are none.
func (s *Signer) Keys() *Keys { return s.keys.Load() }

// SetKeys replaces the keys.
func (s *Signer) SetKeys(k *Keys) { s.keys.Store(k) }

// Sign adds a signature to req, for the node called to, or for any if that is "". View is a
// hash of the members that this node knows. The method, path and query of req must not
// change any more. Without keys Sign adds nothing.
func (s *Signer) Sign(req *web.Request, to string, view uint64) {
	keys := s.keys.Load()
	if keys == nil {
		return
	}
	var nonce [16]byte
	rand.Read(nonce[:]) // never fails (crypto/rand)
	var b strings.Builder
	b.Grow(192)
	b.WriteString("v1 node=" + s.name + ";to=" + to + ";ts=")
	b.WriteString(strconv.FormatInt(s.now().Unix(), 10))
	b.WriteString(";nonce=" + base64.RawURLEncoding.EncodeToString(nonce[:]))
	b.WriteString(";members=" + strconv.FormatUint(view, 16))
	proof := mac(keys.requests[0], req, b.String())
	b.WriteString(";mac=" + base64.RawURLEncoding.EncodeToString(proof))
	req.Header.Set(Header, b.String())
}

// mac returns the code of a request and the field up to ";mac=". The parts cannot run into each
// other: method and path have no line breaks, and the query ends with its line.
func mac(key []byte, req *web.Request, head string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(req.Method + "\n" + web.EscapePath(req.Path) + "?" + req.Query + "\n" + head))
	return h.Sum(nil)
}

// proves reports whether p was made with one of the secrets. Its duration does not reveal which.
func (k *Keys) proves(req *web.Request, p proof) bool {
	ok := 0
	for _, key := range k.requests {
		ok |= subtle.ConstantTimeCompare(p.mac, mac(key, req, p.head))
	}
	return ok == 1
}

// Verify returns nil if req comes from a member of the cluster, else a *web.Error of status 403
// that wraps one of the errors above. It accepts each signed request once. View is the hash of
// the members that the other node knows, 0 if it does not say. Without keys only requests from
// this machine are accepted.
func (s *Signer) Verify(req *web.Request) (view uint64, err error) {
	keys := s.keys.Load()
	if keys == nil {
		if req.Remote.Addr().Unmap().IsLoopback() {
			return 0, nil
		}
		return 0, s.refuse(unsigned)
	}
	field := req.Header.Get(Header)
	if field == "" {
		return 0, s.refuse(unsigned)
	}
	p, ok := parseProof(field)
	if !ok || !keys.proves(req, p) {
		return 0, s.refuse(badProof)
	}
	if p.to != "" && p.to != s.name {
		return 0, s.refuse(misdirected)
	}
	now := s.now()
	if sent := time.Unix(p.ts, 0); sent.Before(now.Add(-window)) || sent.After(now.Add(window)) {
		return 0, s.refuse(stale)
	}
	// Only signed requests get here, so that nobody without the secret can fill the memory of
	// nonces.
	switch s.nonces.first(p.nonce, p.ts, now) {
	case nonceSeen:
		return 0, s.refuse(replayed)
	case nonceTooOld:
		return 0, s.refuse(stale)
	}
	return p.members, nil
}

func (s *Signer) refuse(why refusal) error {
	s.refused[why].Inc()
	return &web.Error{Status: http.StatusForbidden, Reason: "peer_" + refusals[why].label, Err: refusals[why].err}
}

// proof is a parsed Weir-Peer field.
type proof struct {
	head     string // everything before ";mac="
	node, to string
	ts       int64
	nonce    [16]byte
	members  uint64
	mac      []byte
}

// parseProof reads a field in exactly the form that Sign writes.
func parseProof(s string) (p proof, ok bool) {
	if len(s) > maxHeader {
		return p, false
	}
	rest, ok := strings.CutPrefix(s, "v1 ")
	if !ok {
		return p, false
	}
	var values [6]string
	for i, name := range [...]string{"node=", "to=", "ts=", "nonce=", "members=", "mac="} {
		part, after, more := strings.Cut(rest, ";")
		if values[i], ok = strings.CutPrefix(part, name); !ok || more != (i < 5) {
			return p, false
		}
		rest = after
	}
	p.node, p.to = values[0], values[1]
	p.head = s[:len(s)-len(";mac=")-len(values[5])]
	var errs [4]error
	p.ts, errs[0] = strconv.ParseInt(values[2], 10, 64)
	var nonce []byte
	nonce, errs[1] = base64.RawURLEncoding.Strict().DecodeString(values[3])
	p.members, errs[2] = strconv.ParseUint(values[4], 16, 64)
	p.mac, errs[3] = base64.RawURLEncoding.Strict().DecodeString(values[5])
	copy(p.nonce[:], nonce)
	return p, errors.Join(errs[:]...) == nil && len(nonce) == len(p.nonce) && len(p.mac) == sha256.Size && nodename.Check(p.node) == nil
}
