package cdn

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/edge/cdn/signature"
	"weir/edge/reach"
)

const (
	// Expiries are multiples of expiryStep, so that all viewers of that time share a signature.
	expiryStep = 30 * time.Second
	// signedFor is how long the signature of a redirect lasts at least. It covers a clock that jumps by a minute.
	signedFor = 90 * time.Second
	// maxQueries is how many signatures each of two generations remembers.
	maxQueries = 16_384
)

// An Endpoint is a CDN or an autoscaled edge with one key, from when it has passed its check until it fails.
type Endpoint struct {
	Name, Site string
	Pulse      *reach.Pulse // nil: it is a CDN. An edge's signature opens one path, and no prefix

	fingerprint string
	key         string
	secure      bool // viewers reach it by HTTPS
	pullKeys    []string
	sign        signature.Signer
	skew        time.Duration // by how much its clock is ahead of this edge's
	meters      *cdnMeters
	failed      atomic.Bool
	used        atomic.Int64 // when it last had a viewer, in Unix seconds

	finished finishedPlaylists

	mu         sync.Mutex // guards the maps
	young, old map[grant]func() string
}

// A grant is what a signature opens.
type grant struct {
	prefix  string
	expires int64 // Unix seconds
}

func newEndpoint(e *entry, skew time.Duration) *Endpoint {
	return &Endpoint{Name: e.Name, Site: e.Site, fingerprint: e.fingerprint(), secure: strings.HasPrefix(e.Site, "https:"),
		key: e.Key, pullKeys: e.PullKeys, sign: e.sign, skew: skew, meters: e.meters}
}

// Redirect counts a redirect to an escaped path, and returns its URL. For two minutes at most, that opens all paths with
// the prefix, which has to be [signature.Plain].
func (e *Endpoint) Redirect(path, prefix string, now time.Time) string {
	e.meters.redirects.Inc()
	return e.Site + path + "?" + e.query(prefix, expiryAfter(now, signedFor))
}

// query signs each grant once for all viewers, since RSA takes a millisecond.
func (e *Endpoint) query(prefix string, expires time.Time) string {
	key := grant{prefix, expires.Unix()}
	e.mu.Lock()
	signed := e.young[key]
	if signed == nil {
		signed = e.remember(grant{strings.Clone(prefix), key.expires})
	}
	e.mu.Unlock()
	return signed()
}

// remember needs e.mu.
func (e *Endpoint) remember(key grant) func() string {
	signed := e.old[key]
	if signed == nil {
		signed = sync.OnceValue(func() string { return e.sign(key.prefix, time.Unix(key.expires, 0).Add(e.skew)) })
	}
	if e.young == nil || len(e.young) >= maxQueries {
		e.old, e.young = e.young, map[grant]func() string{}
	}
	e.young[key] = signed
	return signed
}

// expiryAfter returns the first expiry that is at least so long after a time.
func expiryAfter(t time.Time, d time.Duration) time.Time {
	return t.Add(d + expiryStep - 1).Truncate(expiryStep)
}

// touch stores the time only if it has changed, so that the processors of a busy edge mostly read it.
func touch(at *atomic.Int64, now time.Time) {
	if seconds := now.Unix(); at.Load() != seconds {
		at.Store(seconds)
	}
}
