// Package keys keeps up to date what viewers' tokens are checked and signed
// with: configured keys, those that issuers publish, revocations, and databases
// that map addresses to countries.
//
// It promises that what is in force stays in force while an issuer, a disk or
// another edge does not respond, and that a token that is revoked on one edge is
// refused by all, also after a restart.
package keys

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/loop"
	"weir/token"
)

// forgetInterval is for how long an edge remembers a token at least after a viewer last showed it.
const forgetInterval = 5 * time.Minute

// VerifierSettings say which tokens are accepted. They are never changed, only replaced.
type VerifierSettings struct {
	Off     bool          // viewers need no token
	Token   token.Options // keys, issuers and audience, and how many tokens are remembered
	KeySets []KeySet      // where issuers publish further keys
}

// VerifierOptions configures a verifier.
type VerifierOptions struct {
	Settings   VerifierSettings
	Revoked    *token.Revocations      // nil: none
	Country    func(netip.Addr) string // nil: not known
	Log        *slog.Logger            // nil: discard
	Registerer prometheus.Registerer   // nil: no metrics
}

// A Verifier checks viewers' tokens by the configured keys and by those that issuers publish.
type Verifier struct {
	o        VerifierOptions
	settings atomic.Pointer[VerifierSettings] // in force
	keySets  *keySets
	source   *token.Source

	mu        sync.Mutex // held while keys are put in force
	published int        // guarded by mu; how often issuers published other keys
}

// NewVerifier returns a verifier with the configured keys and the copies of published ones.
func NewVerifier(o VerifierOptions) (*Verifier, error) {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	v := &Verifier{o: o}
	v.settings.Store(&o.Settings)
	v.keySets = newKeySets(func() []KeySet { return v.settings.Load().KeySets }, o.Log, newKeySetMetrics(o.Registerer))
	v.source = token.NewSource(v.keySets.renew)
	first, err := v.make(&o.Settings)
	v.source.Store(first)
	return v, err
}

// Source holds what checks tokens now.
func (v *Verifier) Source() *token.Source { return v.source }

// On reports whether viewers need a token.
func (v *Verifier) On() bool { return !v.settings.Load().Off }

// Missing returns the URLs of key sets of which no keys are known.
func (v *Verifier) Missing() []string { return v.keySets.missing() }

// Fetched returns the keys of key sets in whose place no key is configured.
func (v *Verifier) Fetched() (all []token.Key) {
	s := v.settings.Load()
	for _, set := range s.KeySets {
		for _, k := range v.keySets.knownOf(set).keys {
			k.Issuer = set.Issuer
			if !slices.ContainsFunc(s.Token.Keys, k.Rivals) {
				all = append(all, k)
			}
		}
	}
	return all
}

// make returns what checks tokens by the keys that are known now; nil: viewers need none.
func (v *Verifier) make(s *VerifierSettings) (*token.Verifier, error) {
	if s.Off {
		return nil, nil
	}
	o := s.Token
	o.Keys = v.keySets.keys(s.KeySets, o.Keys)
	o.Registerer, o.Revoked, o.Country, o.Former = v.o.Registerer, v.o.Revoked, v.o.Country, v.source.Load()
	next, err := token.New(o)
	if err != nil {
		return nil, fmt.Errorf("tokens: %w", err)
	}
	return next, nil
}

// Prepare gets other settings ready. What it returns puts them in force. All that can fail fails
// here.
func (v *Verifier) Prepare(s VerifierSettings) (commit func(), err error) {
	v.mu.Lock()
	published := v.published
	v.mu.Unlock()
	next, err := v.make(&s)
	if err != nil {
		return nil, err
	}
	return func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.settings.Store(&s)
		v.source.Store(next)
		if v.published != published {
			v.renew()
		}
		if len(s.KeySets) > 0 {
			v.keySets.refresh()
		}
	}, nil
}

// publish puts keys in force that issuers published. Viewers wait for them: it does not wait for a
// reload, which may hang on a disk.
func (v *Verifier) publish() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.published++
	v.renew()
}

// renew puts in force what the settings and the published keys say now. The caller holds v.mu.
func (v *Verifier) renew() {
	next, err := v.make(v.settings.Load())
	if err != nil {
		v.o.Log.Error("the keys that an issuer published cannot be used: the previous keys stay in force", "error", err)
		return
	}
	v.source.Store(next)
}

// Run follows the keys that issuers publish until ctx is done.
func (v *Verifier) Run(ctx context.Context) error {
	var forgetting sync.WaitGroup
	defer forgetting.Wait()
	forgetting.Go(func() {
		for range loop.OnBeat(ctx, forgetInterval) {
			v.source.Forget()
		}
	})
	return v.keySets.run(ctx, v.publish)
}
