package cdn

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"weir/edge/audience"
	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/protocol/threshold"
)

const (
	recheckEvery          = 10 * time.Minute
	firstRetry, lastRetry = 2 * time.Second, 30 * time.Second

	// A CDN bills each probe, so one without viewers gets few.
	probeEvery, idleProbeEvery = time.Second, 30 * time.Second
	// A probe passes the edge's own link twice, so it may take longer while that is full, or while the CDN tries lost edges.
	probeWithin, slowProbeWithin = 2 * time.Second, 6 * time.Second
	probeTries, gatewayTries     = 3, 10
	probePause                   = 250 * time.Millisecond

	// The edge cannot see a fault that only players have, so it keeps them away for a time that doubles.
	firstHold, lastHold = time.Minute, 16 * time.Minute
)

// probeDir has the objects of probes.
const probeDir = TestPath + "probe/" + publicObject + "/"

// What has found a CDN at fault, in the metric.
const (
	byCheck   = "check"
	byProbe   = "probe"
	byPlayers = "players"
)

// monitor checks and probes a CDN until stop is called.
func (s *Set) monitor(ctx context.Context, e *entry, running *sync.WaitGroup) (stop context.CancelFunc) {
	ctx, stop = context.WithCancel(ctx)
	running.Go(func() { s.keepChecking(ctx, e) })
	running.Go(func() { s.keepProbing(ctx, e) })
	return stop
}

// keepChecking takes a CDN's viewers away only if two checks in a row have failed.
func (s *Set) keepChecking(ctx context.Context, e *entry) {
	var retry time.Duration // 0: the last check has passed
	for {
		s.mu.Lock()
		isOff, wait := e.Use == Off, time.Until(e.heldUntil)
		s.mu.Unlock()
		switch {
		case isOff:
			wait = recheckEvery
		case wait > 0:
		case s.check(ctx, e, retry > 0).Passed:
			retry, wait = 0, backoff.Jitter(recheckEvery)
		default:
			retry = backoff.Next(retry, firstRetry, lastRetry)
			wait = retry
		}
		select {
		case <-time.After(wait):
		case <-e.recheck:
		case <-ctx.Done():
			return
		}
	}
}

// check checks an entry as it is now, and goes by the result. A failure ends its endpoint only if it is final.
func (s *Set) check(ctx context.Context, e *entry, final bool) api.CDNCheck {
	s.mu.Lock()
	p, sign, former := e.Provider, e.sign, e.serving
	s.mu.Unlock()
	c := checkOffload(ctx, s.o.Transport, &p, sign)
	result := c.result
	if ctx.Err() != nil {
		return result
	}
	isSame := former != nil && former.fingerprint == p.fingerprint()
	if !result.Passed {
		s.noteFailedCheck(e, &p, c)
		if isSame && final || former != nil && c.leaks {
			s.fail(e, former, byCheck, firstProblem(result))
		}
		return result
	}
	// Playlists still list URLs with the former key, which the CDN may have forgotten.
	if former != nil && !isSame && s.probeOnce(ctx, former, probeWithin, "former").problemOfSigned() != "" {
		former.failed.Store(true)
	}
	s.approve(e, &p, c.skew, firstProblem(result))
	return result
}

func (s *Set) noteFailedCheck(e *entry, checked *Provider, c *offloadChecker) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.fingerprint() != checked.fingerprint() {
		return
	}
	e.leaks = e.leaks || c.leaks
	s.publish(time.Now())
	if problem := firstProblem(c.result); e.problem != problem {
		e.problem = problem
		s.o.Log.Warn("a CDN has failed its check", "cdn", e.Name, "error", problem)
	}
}

// approve lets an entry have viewers, unless it has changed since it was checked.
func (s *Set) approve(e *entry, checked *Provider, skew time.Duration, warning string) {
	s.mu.Lock()
	isCurrent := e.fingerprint() == checked.fingerprint()
	isNew := e.serving == nil || e.serving.fingerprint != e.fingerprint() || (e.serving.skew-skew).Abs() > skewStep
	if isCurrent {
		e.problem, e.warning, e.heldUntil = "", warning, time.Time{}
		e.leaks = false
	}
	if isCurrent && isNew && e.Use != Off {
		e.serving = newEndpoint(e, skew)
		s.o.Log.Info("a CDN has passed its check, and can have viewers", "cdn", e.Name)
	}
	s.publish(time.Now())
	s.mu.Unlock()
	s.saveState()
}

// fail takes an endpoint's viewers away, unless another has replaced it.
func (s *Set) fail(e *entry, at *Endpoint, by, problem string) {
	s.mu.Lock()
	at.failed.Store(true)
	if e.serving == at {
		e.serving, e.problem = nil, problem
		if by == byPlayers {
			e.blame(time.Now())
		}
		e.meters.failures.WithLabelValues(by).Inc()
		s.o.Log.Warn("a CDN has failed: its viewers go to the next one, or to the edges", "cdn", e.Name, "reason", by, "error", problem)
		s.publish(time.Now())
	}
	s.mu.Unlock()
	s.saveState()
	loop.Wake(e.recheck)
}

// blame keeps viewers away for a while.
func (e *entry) blame(now time.Time) {
	if now.Sub(e.blamed) > 4*lastHold {
		e.hold = 0
	}
	e.hold = backoff.Next(e.hold, firstHold, lastHold)
	e.blamed, e.heldUntil = now, now.Add(e.hold)
}

// changeKey lets the entry's new key take over from an endpoint that the CDN has begun to refuse, and reports whether that
// works. The site has passed its check, and gets the next one at once.
func (s *Set) changeKey(ctx context.Context, e *entry, at *Endpoint) bool {
	s.mu.Lock()
	next := newEndpoint(e, at.skew)
	s.mu.Unlock()
	if next.Site != at.Site || next.fingerprint == at.fingerprint || s.probeOnce(ctx, next, probeWithin, "next").problemOfSigned() != "" {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	at.failed.Store(true)
	if e.serving == at {
		e.serving, e.problem = next, ""
		s.publish(time.Now())
	}
	loop.Wake(e.recheck)
	return true
}

func (s *Set) saveState() {
	s.file.save(func() savedState {
		history := s.history()
		s.mu.Lock()
		defer s.mu.Unlock()
		skews := map[string]time.Duration{}
		for _, e := range s.entries {
			if e.serving != nil {
				skews[e.serving.fingerprint] = e.serving.skew
			}
		}
		return savedState{skews, s.control.moved, s.control.returned, history}
	})
}

func (s *Set) keepProbing(ctx context.Context, e *entry) {
	probed := time.Now()
	for now := range loop.OnBeat(ctx, probeEvery) {
		s.mu.Lock()
		at, isBusy := e.serving, s.control.load.Share >= threshold.CDNUrgent
		s.mu.Unlock()
		if at == nil || now.Sub(time.Unix(at.used.Load(), 0)) >= idleProbeEvery && now.Sub(probed) < idleProbeEvery {
			continue
		}
		probed = now
		if problem := s.complaintOf(at); problem != "" {
			s.fail(e, at, byPlayers, problem)
		} else if problem := s.probe(ctx, at, isBusy); problem != "" && !s.changeKey(ctx, e, at) && ctx.Err() == nil {
			s.fail(e, at, byProbe, problem)
		}
	}
}

// probe returns why a CDN has failed some requests in a row, or "". Two that get no response are enough. An error of its
// own needs more, since one edge that restarts causes some.
//
// A CDN that still responds by itself gets longer. It may be waiting for edges that are lost, and then the others need it most.
func (s *Set) probe(ctx context.Context, at *Endpoint, isBusy bool) (problem string) {
	within, began := probeWithin, time.Now()
	if isBusy {
		within = slowProbeWithin
	}
	for try := 1; ; try++ {
		r := s.probeOnce(ctx, at, within, fmt.Sprint(try))
		if r.err != nil && within < slowProbeWithin && s.respondsByItself(ctx, at) {
			within = slowProbeWithin
		}
		isEnough := try >= probeTries && r.status < http.StatusInternalServerError || try >= gatewayTries || time.Since(began) >= 2*within
		if r.problemOfSigned() == "" || isEnough || !backoff.Sleep(ctx, probePause) {
			return r.problemOfSigned()
		}
	}
}

// probeOnce requests an object that is new in each second, so the CDN has to reach an edge too.
func (s *Set) probeOnce(ctx context.Context, at *Endpoint, within time.Duration, try string) reply {
	now := time.Now()
	url := fmt.Sprintf("%s%s%d-%s.m4s?%s", at.Site, probeDir, now.Unix(), try, at.query(probeDir, expiryAfter(now, signedFor)))
	return fetch(ctx, s.o.Transport, call{url: url, within: within})
}

// respondsByItself requests an unsigned URL, which a CDN refuses without asking an edge.
func (s *Set) respondsByItself(ctx context.Context, at *Endpoint) bool {
	r := fetch(ctx, s.o.Transport, call{url: at.Site + probeDir + "unsigned.m4s", within: probeWithin})
	return r.err == nil && r.status < http.StatusInternalServerError
}

// complaintOf returns what players report of a CDN, if enough of them do. One viewer can make up sessions, but hardly addresses.
func (s *Set) complaintOf(at *Endpoint) string {
	const leastAddresses, ofReporting, ofAll = 3, 5, 100
	for _, c := range s.audience() {
		if c.Name == at.Name && c.Failing >= leastAddresses && ofReporting*c.Failing >= c.Reporting && ofAll*c.Failing >= c.Viewers {
			return fmt.Sprintf("players at %d of %d addresses report that they cannot load segments from it", c.Failing, c.Reporting)
		}
	}
	return ""
}

func (s *Set) audience() []audience.CDN {
	if s.o.Audience == nil {
		return nil
	}
	return s.o.Audience()
}
