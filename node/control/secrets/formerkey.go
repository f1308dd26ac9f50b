package secrets

import (
	"context"
	"crypto/subtle"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin"
)

const (
	// switchTime is how long nodes may take to change to a new pull key.
	switchTime = 5 * time.Second
	// warnFor is how long after its last request operators are warned of a client that has a former pull key.
	warnFor = 5 * time.Minute
)

// Stragglers finds the clients of an origin that still send a former pull key, such as a CDN, which no command reaches.
// The zero Stragglers is ready for use.
type Stragglers struct {
	formers atomic.Pointer[[]formerKey]
	last    atomic.Pointer[straggler]
}

type formerKey struct {
	text         string
	since, until time.Time
}

type straggler struct {
	formerKey
	client string
	at     time.Time
}

// Follow has s look for the keys that the ledger has replaced in a config.
func (s *Stragglers) Follow(l *Ledger, c *config.Origin) {
	var all []formerKey
	now := time.Now()
	for _, k := range c.Access.Keys {
		terms := l.succession(api.SecretPull, k.Secret, now).terms
		for i, t := range terms[:len(terms)-1] {
			if t.text != "" && now.Before(t.until) {
				all = append(all, formerKey{t.text, terms[i+1].from.Add(switchTime), t.until})
			}
		}
	}
	s.formers.Store(&all)
}

// Before returns a handler that looks at each request, and passes it on to next.
func (s *Stragglers) Before(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if formers := s.formers.Load(); formers != nil && len(*formers) > 0 {
			s.note(req, *formers)
		}
		return next.Serve(ctx, req)
	})
}

// SendsPullKey reports whether a request has a key.
func SendsPullKey(req *web.Request, key string) bool {
	sent := req.Header.Get(origin.PullKeyHeader)
	if sent == "" {
		_, sent, _ = strings.Cut(req.Header.Get("Authorization"), " ")
	}
	return subtle.ConstantTimeCompare([]byte(sent), []byte(key)) == 1
}

func (s *Stragglers) note(req *web.Request, formers []formerKey) {
	for _, f := range formers {
		if SendsPullKey(req, f.text) && time.Now().After(f.since) {
			s.last.Store(&straggler{f, req.Remote.Addr().String(), time.Now()})
		}
	}
}

// Warnings names the last of those clients.
func (s *Stragglers) Warnings() problem.List {
	last := s.last.Load()
	if last == nil || time.Since(last.at) > warnFor || time.Now().After(last.until) {
		return nil
	}
	return problem.List{problem.Newf(problem.FormerPullKeyUsed, "",
		"%s still sends the former pull key, which ends at %s: give it the one in access.keys_file",
		last.client, last.until.UTC().Format(time.RFC3339))}
}
