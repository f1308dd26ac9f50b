package reach

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	probeTimeout = 3 * time.Second
	slowAfter    = time.Second      // a probe that takes longer puts its site behind the others
	doubtLasts   = 30 * time.Second // for so long, timeouts may be the fault of this edge's own full uplink
	busyEvery    = time.Second / 2  // between probes of a site while this edge hands viewers on
	retryEvery   = 2 * time.Second  // likewise, after a failure
	idleEvery    = 10 * time.Second
	restFor      = 5 * time.Second // between any two probes of sites that were reached, while this edge is resting

	// So many probes start in one round at most. In a large cluster each site has its turn less often.
	busyProbes, idleProbes = 8, 1
)

// ErrUnchecked is the result of a site until its first probe ends.
var ErrUnchecked = errors.New("it has not been checked yet")

// A Result is what the probes of a site have shown.
type Result struct {
	Err     error // nil: viewers can be sent there
	Slow    bool  // but only if there is no other edge
	Private bool  // as [Prober.Probe] says
}

// A Checker is the health check of the edges' sites. Only one goroutine may call its methods.
type Checker struct {
	probe   func(context.Context, EdgeSite) (private bool, _ error)
	log     *slog.Logger
	checks  map[EdgeSite]*check
	running sync.WaitGroup
	rested  time.Time // when a site that was reached may be probed again
	doubts  bool      // a site has failed, is slow, or is being probed
}

type check struct {
	Result
	target  EdgeSite
	began   time.Time
	doubted time.Time   // when the first of the probes began that have timed out in a row; zero: the last one has not
	outcome chan Result // of the probe that is running; nil: none is
}

// A Need says how much an edge depends on the checks.
type Need uint8

const (
	Resting     Need = iota // it sends no viewers to others
	Steering                // it names others to players that ask
	Redirecting             // it may be handing viewers on
)

// NewChecker returns a Checker that knows no site.
func NewChecker(probe func(context.Context, EdgeSite) (private bool, _ error), log *slog.Logger) *Checker {
	return &Checker{probe: probe, log: log}
}

// Round takes the outcomes of earlier probes, starts those that are due, and forgets all other sites. It does not wait,
// and should be called a few times a second.
func (c *Checker) Round(ctx context.Context, sites []EdgeSite, need Need) {
	busy := need == Redirecting
	now, former := time.Now(), c.checks
	c.checks = make(map[EdgeSite]*check, len(sites))
	c.doubts = false
	var due []*check
	for _, target := range sites {
		one := former[target]
		if one == nil {
			one = &check{target: target, Result: Result{Err: ErrUnchecked}}
		}
		c.checks[target] = one
		c.collect(now, one)
		isSound := one.Err == nil && !one.Slow
		if one.isDue(now, busy) && (need != Resting || !isSound || !now.Before(c.rested)) {
			due = append(due, one)
		}
		c.doubts = c.doubts || !isSound || one.outcome != nil
	}
	slices.SortFunc(due, func(a, b *check) int { return a.began.Compare(b.began) })
	for i, one := range due {
		if i < idleProbes || i < busyProbes && (busy || one.began.IsZero()) {
			c.start(ctx, now, one)
		}
	}
}

// IsResting reports whether a round with the same sites would change nothing, if this edge is resting.
func (c *Checker) IsResting() bool { return !c.doubts && time.Now().Before(c.rested) }

// Of returns the result for a site of the last round.
func (c *Checker) Of(target EdgeSite) Result {
	if one := c.checks[target]; one != nil {
		return one.Result
	}
	return Result{Err: ErrUnchecked}
}

// Wait returns when no probe runs any more.
func (c *Checker) Wait() { c.running.Wait() }

func (k *check) isDue(now time.Time, busy bool) bool {
	every := idleEvery
	if busy {
		every = busyEvery
	} else if k.Err != nil || k.Slow {
		every = retryEvery
	}
	return k.outcome == nil && now.Sub(k.began) >= every
}

func (c *Checker) start(ctx context.Context, now time.Time, one *check) {
	outcome := make(chan Result, 1)
	one.began, one.outcome = now, outcome
	c.doubts = true
	if one.Err == ErrUnchecked || one.Err == nil && !one.Slow { // the retries of one site must not use up the turns of the others
		c.rested = now.Add(restFor)
	}
	c.running.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		private, err := c.probe(ctx, one.target)
		outcome <- Result{Err: err, Private: private}
	})
}

// collect takes the outcome of a check's probe, if that has ended.
func (c *Checker) collect(now time.Time, one *check) {
	var got Result
	select {
	case got = <-one.outcome:
		one.outcome = nil
	default:
		one.Slow = one.Slow || one.outcome != nil && now.Sub(one.began) > slowAfter
		return
	}
	if !isTimeout(got.Err) {
		one.doubted = time.Time{}
	} else if one.doubted.IsZero() {
		one.doubted = one.began
	}
	hadFailed := one.Err != nil && one.Err != ErrUnchecked
	switch {
	case got.Err == nil:
		if hadFailed {
			c.log.Info("an edge is reached at its URL for viewers", "edge", one.target.Edge, "url", one.target.Site)
		}
	case one.Err == nil && isTimeout(got.Err) && now.Sub(one.doubted) < doubtLasts:
		got = Result{Slow: true, Private: one.Private}
	case !hadFailed:
		c.log.Info("an edge is not reached at its URL for viewers, so none are redirected there",
			"edge", one.target.Edge, "url", one.target.Site, "error", got.Err)
	}
	one.Result = got
}

func isTimeout(err error) bool {
	e, ok := errors.AsType[net.Error](err)
	return ok && e.Timeout()
}
