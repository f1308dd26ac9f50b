// Package origins sends a request to the healthiest origin, with retries, hedging and health checks.
//
// It promises that retries do not bring down an origin that is slow or recovering: they have a budget,
// and backoff keeps requests away from an origin that failed.
//
// The backoff grows from 1 to 16 s. Only requests for live objects are hedged: at most 2 % of them,
// and every blocking request that is overdue.
//
// The live channels of weir's own origins get more care: each stays with one origin while that works, and
// its blocking requests move to another one within a second when that is silent or stalls.
//
// While blocking requests wait, the edge sends a quiet origin OPTIONS every 250 ms. After 450 ms without a
// response, up to a second for a slow origin, its requests and unfinished bodies go to the next. A request
// that is 400 ms overdue goes there as well. The edge follows no redirects and fetches no URLs of other
// hosts.
//
// If all origins belong to one fleet, the requests for a live channel go to the origins that their directories name
// (package directory), and wait while the channel moves. The directories also say which titles are encrypted, limited
// to countries or free, and show origins that have different channels.
package origins

import (
	"cmp"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cache"
	"weir/edge/internal/exchange"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/edge/internal/stitch"
	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
)

// Options configures a [Stage]. All fields but Shown, Hedge, Probe and Registerer are required.
type Options struct {
	List     func() []request.Origin // the current origins, preferred first; called for each fetch
	Shown    *stitch.Stitcher        // what the edge has shown of live channels
	Loop     request.Loop
	Timeouts request.Timeouts
	Hedge    time.Duration // how long to wait for one origin before the next is asked as well; 0: the 99th percentile of its response times; [HedgeOff]
	Probe    Probe

	Encrypted   *Encrypted
	RightsFile  string // keeps the rights of titles over a restart; "": none does
	CodeKeyFile string // likewise keeps the key for watermarks
	AreWeir     bool   // the origins are known to be weir's, so their directories are read from the start
	AskAtOnce   bool   // so they are, although the origins may be other servers

	Sender     *exchange.Sender
	Log        *slog.Logger
	Registerer prometheus.Registerer // nil: metrics are kept but not registered
}

// An origin that failed gets no requests for minBackoff, and for twice as long after each further
// failure, up to maxBackoff. Then a single request tries it, while all others still avoid it.
const (
	minBackoff = time.Second
	maxBackoff = 16 * time.Second
)

// maxHedgesLost is how many hedged requests in a row an origin may lose, without a response of its own,
// before it counts as failed: it may be dead, which the responses of the other origin hide.
const maxHedgesLost = 3

// Stage is the last stage of the chain: it sends requests to the healthiest origin, with retries and
// hedging.
type Stage struct {
	opts    Options
	hedges  hedgeBudget
	reader  playlistio.Reader // of the playlists that hedged requests bring
	faults  faultlog.Log
	metrics *originMetrics

	directories directories
	restarted   bool // the cache's disk may have media of an origin of weir

	mu     sync.Mutex // guards the maps and what is in them
	states map[string]*originState
	homes  map[string]*home // by channel
}

func New(o Options) *Stage {
	o.Probe.complete()
	o.Encrypted = cmp.Or(o.Encrypted, &Encrypted{})
	s := &Stage{opts: o, hedges: hedgeBudget{budget: tokenBucket{max: hedgeBurst}}}
	s.metrics = newOriginMetrics(s, o.Registerer)
	s.directories = directories{list: o.List, log: o.Log, moves: s.metrics.moves, reports: map[string]*report{},
		encryption: o.Encrypted, rights: newRightsCopy(o.RightsFile, o.Encrypted, o.Log), codeKey: newCodeKeyCopy(o.CodeKeyFile, o.Log),
		wake: make(chan struct{}, 1), asked: make(chan struct{})}
	s.directories.closeAsked = sync.OnceFunc(func() { close(s.directories.asked) })
	s.restarted = o.Encrypted.load()
	s.directories.isWeir.Store(s.restarted || o.AreWeir || s.Rights() != nil)
	s.directories.wanted.Store(o.AskAtOnce)
	s.directories.view.Store(&view{})
	return s
}

// originState is what the edge knows about the health of one origin.
type originState struct {
	backoff    *backoffState // nil: the last request succeeded
	probe      health
	liveness   liveness
	retries    tokenBucket          // budget for retries
	headTimes  [headKinds]quantiles // response times, up to the head
	hedgesLost int                  // hedged requests lost in a row
	refused    time.Time            // when its access.mode last refused the edge
	exposed    bool                 // its last failure was that it needs TLS across the internet
}

// A backoffState is the time during which a failed origin gets no requests.
type backoffState struct {
	until  time.Time
	delay  time.Duration
	trying bool // one request is trying whether the origin is back
	// untried: that request asks a healthy origin first, and so probably never asks this one.
	untried bool
}

// unhealthy reports whether an origin is only to be used if no other responds.
func (s *originState) unhealthy(now time.Time) bool {
	return s != nil && (s.probe.down || s.liveness.silent || s.backoff != nil && now.Before(s.backoff.until))
}

// isHealthy reports whether the named origin is healthy now, and needs no trial.
func (o *Stage) isHealthy(name string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.stateOf(name)
	return s.backoff == nil && !s.unhealthy(time.Now())
}

// awaitsTrial reports whether an origin is unhealthy only because no request has tried it since its backoff ended.
func (s *originState) awaitsTrial() bool {
	return s.backoff != nil && s.backoff.untried && !s.probe.down && !s.liveness.silent
}

// awaitsTrial is [originState.awaitsTrial] of the named origin.
func (o *Stage) awaitsTrial(name string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.stateOf(name).awaitsTrial()
}

// stateOf returns the state of the named origin. The caller holds mu.
func (o *Stage) stateOf(name string) *originState {
	s := o.states[name]
	if s == nil {
		if o.states == nil {
			o.states = map[string]*originState{}
		}
		s = &originState{retries: tokenBucket{max: retryBurst, rate: retryRate}}
		o.states[name] = s
	}
	return s
}

// byHealth returns the healthy origins among some, in their order, and the unhealthy ones, to be used if
// no other responds. If the backoff of one is over, the caller is the one to try it. A caller that triesAll also
// takes over the trial from one that does not.
func (o *Stage) byHealth(some []request.Origin, now time.Time, triesAll bool) (well, resting []request.Origin) {
	all := o.opts.List()
	o.mu.Lock()
	defer o.mu.Unlock()
	well = make([]request.Origin, 0, len(some))
	for _, origin := range some {
		s := o.states[origin.Name]
		if s.unhealthy(now) && !(triesAll && s.awaitsTrial()) {
			resting = append(resting, origin)
			continue
		}
		if s != nil && s.backoff != nil {
			s.backoff.until, s.backoff.trying, s.backoff.untried = now.Add(s.backoff.delay), true, !triesAll && len(well) > 0
		}
		well = append(well, origin)
	}
	o.prune(all)
	return well, resting
}

// mayHaveRecovered reports whether an unhealthy origin is worth a try before its backoff ends: not if it
// failed just now.
func (o *Stage) mayHaveRecovered(name string, now time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	m := o.stateOf(name).backoff
	return m == nil || now.Sub(m.until.Add(-m.delay)) >= minBackoff
}

// prune forgets origins that are not configured any more.
func (o *Stage) prune(all []request.Origin) {
	if len(o.states) <= len(all) {
		return
	}
	kept := map[string]*originState{}
	for _, origin := range all {
		if s := o.states[origin.Name]; s != nil {
			kept[origin.Name] = s
		}
	}
	o.states = kept
}

// markFailed begins or extends the backoff of an origin, and reports whether it was healthy before. Of
// many requests that fail at the same time only one counts.
func (o *Stage) markFailed(name string, now time.Time) (news bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.stateOf(name).failed(now)
}

func (s *originState) failed(now time.Time) (news bool) {
	m := s.backoff
	switch {
	case m == nil:
		s.backoff = &backoffState{until: now.Add(minBackoff), delay: minBackoff}
		return true
	case m.trying || !now.Before(m.until):
		m.delay, m.trying, m.untried = backoff.Next(m.delay, minBackoff, maxBackoff), false, false
		m.until = now.Add(m.delay)
	}
	return false
}

// markHealthy ends the backoff of an origin, and reports whether there was one.
func (o *Stage) markHealthy(name string) (news bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.stateOf(name)
	news = s.backoff != nil
	s.backoff, s.hedgesLost = nil, 0
	s.liveness.lastResponse, s.liveness.silent = time.Now(), false
	return news
}

// lostHedge records that another origin, asked later, responded before the named one. It reports whether
// the origin counts as failed from now on.
func (o *Stage) lostHedge(name string, class cache.Class, took time.Duration, now time.Time) (news bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.stateOf(name)
	s.headTimes[headKind(class)].add(took, now) // it would have taken longer than that
	s.hedgesLost++
	if s.hedgesLost >= maxHedgesLost || s.backoff != nil {
		s.hedgesLost = 0
		return s.failed(now)
	}
	return false
}

// Up returns how many origins are healthy, of how many.
func (o *Stage) Up(now time.Time) (up, all int) {
	for _, well := range o.each(now) {
		all++
		if well {
			up++
		}
	}
	return up, all
}

// each yields the name of each origin and whether it is healthy.
func (o *Stage) each(now time.Time) func(yield func(name string, well bool) bool) {
	list := o.opts.List()
	well := make([]bool, len(list))
	o.mu.Lock()
	for i, origin := range list {
		well[i] = !o.states[origin.Name].unhealthy(now)
	}
	o.mu.Unlock()
	return func(yield func(string, bool) bool) {
		for i, origin := range list {
			if !yield(origin.Name, well[i]) {
				return
			}
		}
	}
}
