// Package cdn decides which viewers get their segments from a CDN or an autoscaled edge, and signs the URLs for them.
//
// It promises that a CDN gets no viewers before it has passed a check through its public URL, that one which fails loses
// them within seconds, and that the URL of a listed live segment does not change unless its CDN has failed. That
// URL opens only its segment, and lasts for a day.
//
// Each edge decides by itself. Its decisions are a series of plans, and a live segment keeps the plan under which it was
// first listed. Viewers are divided into groups, by which they leave a full edge and return to it.
package cdn

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/audience"
	"weir/edge/cdn/signature"
	"weir/internal/base/loop"
)

// When a CDN gets viewers.
const (
	Always   = "always"
	Overflow = "overflow" // while the edges are nearly full
	Off      = "off"
)

// A Provider is what the operator says of a CDN.
type Provider struct {
	Name             string
	Kind, Key, KeyID string // as for [signature.New]
	Site             string // such as "https://cdn.example.com"
	PullKeys         []string
	Use              string
	Countries        []string // of the viewers that it may get; nil: all
	MonthlyLimit     int64    // bytes; 0: none
}

// fingerprint stands for all that a check depends on.
func (p *Provider) fingerprint() string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q", p.Kind, p.Site, p.Key, p.KeyID, p.PullKeys)))
}

// Options configures a [Set]. Transport is required.
type Options struct {
	Transport http.RoundTripper // reaches the CDNs as a viewer does
	File      string            // remembers over a restart which CDNs have passed; "": nothing does

	Audience  func() []audience.CDN    // the viewers of this edge who are on each CDN; nil: they are not known
	Totals    func() map[string]Totals // of all edges, by CDN; nil: they are not known
	PublicURL func() string            // of a CDN that may be in front of the whole edge; nil or "": there is none

	Log        *slog.Logger // nil: discard
	Registerer prometheus.Registerer
}

// Totals are the estimated bytes that a CDN has sent today and this month, in UTC.
type Totals struct{ Day, Month int64 }

// A Set is the CDNs of an edge. A nil Set has none.
type Set struct {
	o       Options
	metrics *metrics
	file    *stateFile
	front   frontWatch
	changed chan struct{} // wakes Run

	state   atomic.Pointer[state]
	seen    [groups]atomic.Int64 // when each group last had a viewer on a CDN for the overflow, in Unix seconds
	windows sync.Map             // of *window, by the path of the playlist

	mu      sync.Mutex // guards what follows, and is held to publish a state
	entries []*entry
	edges   autoscaledEdges
	control overflowControl
	totals  map[string]Totals
}

// An entry is a provider with what the edge has found out about it. Set.mu guards it.
type entry struct {
	Provider
	sign    signature.Signer
	meters  *cdnMeters
	recheck chan struct{} // has it checked soon

	serving *Endpoint // nil: it gets no viewers. It may be that of a former Provider, until this one has passed
	problem string    // why the last check has failed, or the last endpoint
	warning string    // of the last check that has passed
	leaks   bool      // the last check that could tell has got a segment without the right signature

	heldUntil time.Time // it is not checked before, since players have reported it
	blamed    time.Time // when they last did
	hold      time.Duration
}

// New returns a Set without CDNs.
func New(o Options) *Set {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	s := &Set{o: o, file: openStateFile(o.File, o.Log), changed: make(chan struct{}, 1)}
	s.state.Store(&state{plans: []*plan{{}}})
	s.control = overflowControl{shares: s.file.shares(), needed: time.Now(), reviewed: time.Now()}
	s.metrics = newMetrics(o.Registerer, s)
	return s
}

// Prepare gets ready to replace the CDNs by a list in the order of preference, and commit does it.
func (s *Set) Prepare(list []Provider) (commit func(), err error) {
	signers := make([]signature.Signer, len(list))
	for i, p := range list {
		if signers[i], err = signature.New(p.Kind, p.Site, p.Key, p.KeyID); err != nil {
			return nil, fmt.Errorf("cdn.providers: %s: %w", p.Name, err)
		}
	}
	return func() { s.configure(list, signers) }, nil
}

func (s *Set) configure(list []Provider, signers []signature.Signer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	entries := make([]*entry, len(list))
	for i, p := range list {
		entries[i] = s.updateEntry(p, signers[i])
	}
	s.entries = entries
	s.restoreHistory(time.Now())
	s.publish(time.Now())
	loop.Wake(s.changed)
}

// updateEntry returns the entry of a provider. The caller holds s.mu.
func (s *Set) updateEntry(p Provider, sign signature.Signer) *entry {
	e := s.entry(p.Name)
	if e == nil {
		e = &entry{Provider: p, sign: sign, meters: s.metrics.of(p.Name), recheck: make(chan struct{}, 1)}
		if skew, passed := s.file.takeApproval(p.fingerprint()); passed && p.Use != Off {
			e.serving = newEndpoint(e, skew)
		}
		return e
	}
	if p.fingerprint() != e.fingerprint() || e.Use == Off && p.Use != Off {
		e.problem, e.heldUntil = "", time.Time{}
		loop.Wake(e.recheck)
	}
	e.Provider, e.sign = p, sign
	if p.Use == Off {
		e.serving = nil
	}
	return e
}

// entry returns nil for an unknown name. The caller holds s.mu.
func (s *Set) entry(name string) *entry {
	for _, e := range s.entries {
		if e.Name == name {
			return e
		}
	}
	return nil
}

// InUse reports whether there are CDNs or autoscaled edges, or were a moment ago. Otherwise no other method need be called for a request.
func (s *Set) InUse() bool { return s != nil && s.state.Load().inUse }

// Run checks and probes the CDNs until ctx is done.
func (s *Set) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { s.watchFront(ctx) })
	stops := map[*entry]context.CancelFunc{}
	var again <-chan time.Time // nil while there are no CDNs
	for {
		s.mu.Lock()
		entries := s.entries
		s.mu.Unlock()
		for e, stop := range stops {
			if !slices.Contains(entries, e) {
				stop()
				delete(stops, e)
			}
		}
		for _, e := range entries {
			if stops[e] == nil {
				stops[e] = s.monitor(ctx, e, &running)
			}
		}
		again = nil
		if s.InUse() {
			s.keepBooks(time.Now())
			s.saveState()
			again = time.After(loop.ToBeat(booksEvery))
		}
		select {
		case <-s.changed:
		case <-again:
		case <-ctx.Done():
			if s.InUse() {
				s.saveState()
			}
			return nil
		}
	}
}

// booksEvery is how often the totals of all edges change.
const booksEvery = 10 * time.Second

// keepBooks applies the monthly limits, and forgets what is too old to matter.
func (s *Set) keepBooks(now time.Time) {
	var totals map[string]Totals
	if s.o.Totals != nil {
		totals = s.o.Totals()
	}
	oldestListed := s.forgetWindows(now)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.totals = totals
	s.forgetPlans(oldestListed, now)
	s.publish(now)
	s.retireEndpoints()
}

// isSpent reports whether an entry has reached its monthly limit. The caller holds s.mu.
func (s *Set) isSpent(e *entry) bool {
	return e.MonthlyLimit > 0 && s.totals[e.Name].Month >= e.MonthlyLimit
}
