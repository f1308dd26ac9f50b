// Package hooks calls the operator's own services about viewers' sessions: one
// authorizes them, another receives events when they start and stop.
//
// It promises one call for each session, however many requests it has, that no
// viewer waits long for a service that does not respond, and that events arrive in
// order, each at least once, unless too many wait.
package hooks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/internal/visits"
	"weir/internal/base/loop"
)

const (
	maxSessions    = 1 << 20
	retryDecision  = 10 * time.Second // after a refusal, or when the service could not decide
	breakerOpen    = 5 * time.Second  // how long the service is not called after a failure
	maxCalls       = 256              // to the service at once
	maxClientCalls = 64               // of these for sessions of one client, so that a client which invents channels leaves room for others
	maxReason      = 200              // bytes of the reason in the response to a viewer
)

// Options configures hooks. Without Authorize every session is allowed.
type Options struct {
	Authorize *Service // authorizes sessions; nil: none
	Events    *Service // receives events about sessions; nil: none

	Timeout   time.Duration // for one decision
	OnFailure Fallback

	Edge       string                // this edge's name, for Events
	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: no metrics
}

// A Fallback says which new sessions start while Authorize gives no decision.
type Fallback uint8

// The fallbacks. None admits a session that the service has last refused.
const (
	AllowVerified Fallback = iota // those of viewers whom a token or a subscription has admitted
	AllowAll
	RefuseAll
)

func (f Fallback) admits(v *visits.Visit) bool {
	return f == AllowAll || f == AllowVerified && v.Verified
}

// Hooks keep track of sessions, call the authorizing service once for each, and report their start
// and end to another. They implement [weir/edge.Doorkeeper].
type Hooks struct {
	o        Options
	sessions *visits.Book
	events   *eventQueue // nil: no service receives events
	metrics  *hookMetrics
	calls    chan struct{} // holds one for each call to Authorize in flight

	mu       sync.Mutex // guards what follows
	pending  map[visits.ID]*decision
	byClient map[netip.Addr]int // how many of pending are of one client

	// The circuit breaker of Authorize: closed, open until a time, then half-open while one call
	// probes whether the service responds again.
	openUntil time.Time
	failing   bool
	probing   bool
}

// A decision is one call to Authorize, shared by all requests of its session.
type decision struct {
	done    chan struct{}
	refused error // written before done is closed
}

var (
	errRefused     = errors.New("refused by the operator's service")
	errUndecided   = errors.New("sessions cannot be authorized now: try again in ten seconds (hooks.on_failure)")
	errNotCalled   = errors.New("hooks.authorize was not called")
	errBreaker     = fmt.Errorf("%w: it did not respond a moment ago", errNotCalled)
	errCalls       = fmt.Errorf("%w: it has too many calls in flight", errNotCalled)
	errClientCalls = fmt.Errorf("%w: the client has too many undecided sessions", errNotCalled)
)

// New returns hooks that know no session yet.
func New(o Options) *Hooks {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	h := &Hooks{o: o, sessions: visits.New(maxSessions), calls: make(chan struct{}, maxCalls),
		pending: map[visits.ID]*decision{}, byClient: map[netip.Addr]int{}}
	h.metrics = newHookMetrics(o.Registerer, h.sessions)
	if o.Events != nil {
		h.events = &eventQueue{service: o.Events, edge: o.Edge, log: o.Log, metrics: h.metrics, batch: maxBatch}
	}
	return h
}

// Run ends sessions that are idle, and sends events, until ctx is done. Then it ends all sessions
// and tries once more to send what is left.
func (h *Hooks) Run(ctx context.Context) error {
	var sending sync.WaitGroup
	defer sending.Wait()
	last, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	if h.events != nil {
		sending.Go(func() { h.events.run(last) })
	}
	for now := range loop.OnBeat(ctx, time.Second) {
		h.endIdle(now)
	}
	h.endIdle(time.Now().Add(visits.Idle)) // all of them
	return nil
}

func (h *Hooks) endIdle(now time.Time) {
	for _, v := range h.sessions.End(now) {
		h.events.add(Event{Event: "stop", Time: v.Seen, Seconds: int(v.Seen.Sub(v.Began) / time.Second)}, &v.Visit)
	}
}

// List returns the newest sessions in progress that match, at most so many of them, and how many there are.
func (h *Hooks) List(match func(*visits.Visit) bool, most int) (some []visits.Over, all int) {
	return h.sessions.List(match, most)
}

// Knows implements [weir/edge.Doorkeeper].
func (h *Hooks) Knows(v *visits.Visit) (s visits.State, refused error) {
	id := v.ID()
	s, refused = h.sessions.Known(id, time.Now())
	if s == visits.Doubtful {
		h.decide(id, *v) // in the background: the viewer plays on meanwhile
	}
	return s, refused
}

// Begins implements [weir/edge.Doorkeeper]. The session starts also if the viewer leaves meanwhile.
func (h *Hooks) Begins(ctx context.Context, v visits.Visit) (refused error) {
	d := h.decide(v.ID(), v)
	select {
	case <-d.done:
		return d.refused
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// decide starts a decision about a session, or returns the one in progress.
func (h *Hooks) decide(id visits.ID, v visits.Visit) *decision {
	h.mu.Lock()
	defer h.mu.Unlock()
	if d := h.pending[id]; d != nil {
		return d
	}
	d := &decision{done: make(chan struct{})}
	s, former := h.sessions.Known(id, time.Now())
	if s == visits.Allowed || s == visits.Refused { // decided a moment ago
		d.refused = former
		close(d.done)
		return d
	}
	h.pending[id] = d
	h.byClient[v.Client]++
	v.Player, v.Channel = strings.Clone(v.Player), strings.Clone(v.Channel) // they are parts of a request
	go h.finish(id, v, d, former)
	return d
}

func (h *Hooks) finish(id visits.ID, v visits.Visit, d *decision, former error) {
	refused, sure := h.authorize(&v, former)
	now, until := time.Now(), time.Time{}
	if refused != nil || !sure {
		until = now.Add(retryDecision)
	}
	if news := h.sessions.Decide(id, v, refused, until, now); news {
		e := Event{Event: "start", Time: now}
		if refused != nil {
			e.Event, e.Reason = "refused", refused.Error()
		}
		h.events.add(e, &v)
	}
	d.refused = refused
	h.mu.Lock()
	delete(h.pending, id)
	h.byClient[v.Client]--
	if h.byClient[v.Client] == 0 {
		delete(h.byClient, v.Client)
	}
	h.mu.Unlock()
	close(d.done)
}

// authorize returns what the service decides. Without a decision sure is false, and the session's former refusal stands.
// If it has none, OnFailure decides.
func (h *Hooks) authorize(v *visits.Visit, former error) (refused error, sure bool) {
	if h.o.Authorize == nil {
		return nil, true
	}
	status, text, err := h.call(v)
	switch {
	case err != nil:
	case status/100 == 2:
		h.closeBreaker()
		h.metrics.allowed.Inc()
		return nil, true
	case status < http.StatusInternalServerError && status != http.StatusTooManyRequests:
		h.closeBreaker()
		h.metrics.countRefusal(status)
		return reasonOf(text), true
	default:
		err = fmt.Errorf("responded with %d", status)
	}
	h.openBreaker(err)
	refused = former
	if refused == nil && !h.o.OnFailure.admits(v) {
		refused = errUndecided
	}
	h.metrics.countFailure(err, refused != nil)
	return refused, false
}

// call requests a decision on v from Authorize, and once more where the connection was lost: services close idle
// ones.
func (h *Hooks) call(v *visits.Visit) (status int, text []byte, err error) {
	h.mu.Lock()
	admitted := h.o.OnFailure.admits(v) // for a viewer whom a failure refuses, waiting is better
	open := time.Now().Before(h.openUntil) || h.probing && admitted
	crowded := h.byClient[v.Client] > maxClientCalls
	probe := !open && !crowded && h.failing && admitted
	h.probing = h.probing || probe
	h.mu.Unlock()
	if open {
		return 0, nil, errBreaker
	}
	if crowded {
		return 0, nil, errClientCalls
	}
	if probe {
		defer func() {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.probing = false
		}()
	}
	ctx, cancel := context.WithTimeout(context.Background(), h.o.Timeout)
	defer cancel()
	select {
	case h.calls <- struct{}{}:
		defer func() { <-h.calls }()
	case <-ctx.Done():
		return 0, nil, errCalls
	}
	for range 2 {
		if status, text, _, err = h.o.Authorize.post(ctx, Event{Event: "authorize", Time: time.Now()}.of(v)); err == nil || ctx.Err() != nil {
			break
		}
	}
	return status, text, err
}

func (h *Hooks) closeBreaker() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failing = false
}

// openBreaker stops calls to the service for a while, so that no viewer waits for it.
func (h *Hooks) openBreaker(err error) {
	if errors.Is(err, errNotCalled) {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failing = true
	if now := time.Now(); now.After(h.openUntil) {
		h.openUntil = now.Add(breakerOpen)
		h.o.Log.Warn("hooks.authorize does not respond, so hooks.on_failure decides about new sessions", "error", err)
	}
}

// reasonOf returns the reason for a viewer: the first line of the service's response.
func reasonOf(text []byte) error {
	line, _, _ := strings.Cut(strings.TrimSpace(string(text)), "\n")
	line = strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return -1
		}
		return r
	}, line[:min(len(line), maxReason)])
	if line == "" {
		return errRefused
	}
	return errors.New(line)
}
