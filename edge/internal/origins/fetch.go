package origins

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"weir/cache"
	"weir/edge/internal/exchange"
	"weir/edge/internal/request"
	"weir/internal/base/backoff"
	"weir/internal/format/dash"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
)

// Fetch implements [request.Fetcher]. It tries the origins in order until one has an answer. A response
// such as 404 or 410 is final, unless a playlist lists the object: the playlist may be from another
// origin, with file names of its own. A 5xx is not final. Origins in backoff are tried only if no other
// can be reached, or none has what is listed: the edge that fetched the playlist may have found one back.
func (o *Stage) Fetch(ctx context.Context, r *request.Request, prior *cache.Object) (request.Answer, error) {
	r.Trace.AskOrigin()
	req := r.Upstream(prior, o.opts.Loop.Add(r.CDNLoop))
	a := request.Answer{Source: request.FromOrigin}
	var err error
	v := o.directories.view.Load()
	if directory.Channel(r.Path) != "" {
		v = o.directories.await(ctx)
	}
	if r.Range != nil {
		a.Response, err = o.fetchPart(ctx, r, req)
	} else if rt, placed := o.routeOf(v, r.Path); placed {
		a.Response, err = (&fleetFetch{o, r, req, &a.Early}).fetch(ctx, rt)
	} else {
		a.Response, err = o.fetchAmong(ctx, o.opts.List(), r, req, &a.Early)
	}
	if err == nil && !o.directories.inFleet.Load() && a.Response.Get(directory.GenerationField) != "" {
		o.directories.inFleet.Store(true)
	}
	return a, err
}

// fetchAmong fetches a whole object from some of the origins.
func (o *Stage) fetchAmong(ctx context.Context, some []request.Origin, r *request.Request, req *web.Request, early *bool) (*web.Response, error) {
	resp, err := o.fetchWhole(ctx, some, r, req, early, true)
	if errors.Is(err, errOvertaken) {
		return o.fetchWhole(ctx, some, r, req, early, false)
	}
	return resp, err
}

// fetchWhole sets early if the response is that of [Stage.look]. Only the first attempt returns errOvertaken: if the
// channel moves again, a playlist that needs stitching is better than an error.
func (o *Stage) fetchWhole(ctx context.Context, some []request.Origin, r *request.Request, req *web.Request, early *bool, first bool) (*web.Response, error) {
	pace, live := o.paceOf(r)
	well, resting := o.byHealth(some, time.Now(), live) // see homeFirst
	home, lister := o.homeName(r.Path), o.listerOf(r)
	resting, silent := o.splitSilent(resting, r.Path)
	if live {
		o.homeFirst(well, r, pace)
	}
	all := slices.Concat(well, resting, silent)
	var last *web.Response
	var from string               // the origin that sent last
	again := r.PreviousErr != nil // then this counts as a retry, whichever origin is asked
	lastErr := cmp.Or(r.PreviousErr, error(request.ErrNoOrigin))
	var brokeOff []request.Origin // origins that closed the connection before they responded
	liveList := live && r.Class == cache.Playlist
	// missing reports whether last is a 404 for what another origin may have. A standby may lack the channel.
	missing := func() bool {
		return last != nil && (lacks(r, last) || liveList && last.Status == http.StatusNotFound && from != home)
	}
	// A silent origin may only have paused. A hinted part is not worth the wait: it may never exist.
	worthWaiting := func() bool { return missing() && (liveList || !r.Blocking) }
	for i := 0; i < len(all); i++ {
		if live && i > 0 && i == len(well) && o.isHealthy(all[i].Name) { // it came back while another one held the request
			well = all[:i+1]
		}
		if live && len(well) > 0 && i >= len(all)-len(silent) && !worthWaiting() && o.isSilent(all[i].Name) {
			break
		}
		// The other origin of a pair has what this one refuses while it stops or catches up.
		final := last != nil && !(live && last.Status == http.StatusServiceUnavailable && time.Since(r.Started) < refusalTargets*pace.Target)
		if i >= len(well) && final && !missing() && !o.awaitsTrial(all[i].Name) || i > 0 && (final && r.HeldUntilTimeout(last) || !o.opts.Timeouts.Leave(r)) {
			break
		}
		var resp *web.Response
		var err error
		one := all[i]
		*early = false
		if liveList && r.Blocking && i < len(well) && one.Name != lister && (lister != "" || pace.Renumbered) {
			resp, err = o.look(ctx, one, r, pace)
			*early = resp != nil
		}
		switch {
		case resp != nil || err != nil:
			if i > 0 {
				o.opts.Sender.Failover("origin")
			}
		case live && i > 0 && i < len(well) && (last == nil || r.Blocking && !final) && !again:
			// All requests that a failed or stopping origin held come here at once, and none comes twice. In
			// the retry budget each would keep its place for as long as it is held.
			o.opts.Sender.Failover("origin")
			resp, err = o.send(ctx, one, r, req, nil)
		case i > 0 || again:
			if i > 0 {
				o.opts.Sender.Failover("origin")
			}
			resp, err = o.retry(ctx, one, r, req, nil)
			// Held requests use the budget up before the first response can end the backoff.
			if errors.Is(err, errRetryBudget) && live && !again && i >= len(well) && !final && o.isBack(ctx, one, r.Path) {
				resp, err = o.send(ctx, one, r, req, nil)
			}
		case len(well) > 1 && o.hedgeable(r, live):
			o.earnRetries(one.Name)
			var how raceResult
			resp, err, how = o.sendHedged(ctx, one, all[1], r, req, pace)
			if how != firstAlone {
				i++
			}
			if how == secondWon {
				one = all[1]
			}
		default:
			o.earnRetries(one.Name)
			resp, err = o.send(ctx, one, r, req, nil)
		}
		switch {
		case err != nil && ctx.Err() != nil:
			if last != nil {
				last.Close()
			}
			return nil, context.Cause(ctx)
		case errors.Is(err, errRetryBudget):
			continue
		case err != nil:
			lastErr = err
			if web.ReasonOf(err) == request.ReasonClosed || errors.Is(err, errSilent) {
				brokeOff = append(brokeOff, one)
			}
			continue
		}
		if last != nil && lacks(r, last) && resp.Status >= 500 {
			resp.Close() // the earlier 404 says more
			continue
		}
		if last != nil && last.Status >= 500 && liveList && resp.Status == http.StatusNotFound && one.Name != home {
			resp.Close() // players retry after the earlier error
			continue
		}
		if last != nil {
			last.Close()
		}
		last, from = resp, one.Name
		if resp.Status < 500 && !missing() {
			break
		}
	}
	if last != nil && len(all) == 1 && last.Status == http.StatusServiceUnavailable && !again && !r.HeldUntilTimeout(last) {
		last = o.retryAfterPause(ctx, all[0], r, req, last)
	}
	// A connection that breaks before the first byte of the response was closed by the server just then,
	// as at a restart: "a client MAY automatically retry a request having an idempotent method" (RFC
	// 9110 section 9.2.2), and a fetch is a GET.
	if len(brokeOff) > 0 && (last == nil || live && worthWaiting()) && !again && o.opts.Timeouts.Leave(r) {
		resp, err := o.retry(ctx, brokeOff[0], r, req, nil)
		switch {
		case err == nil:
			if last != nil {
				last.Close()
			}
			last, from = resp, brokeOff[0].Name
		case last == nil && ctx.Err() != nil:
			return nil, context.Cause(ctx)
		}
	}
	if last == nil {
		return nil, lastErr
	}
	if first && liveList && o.overtaken(r, last, from, home) {
		last.Close()
		return nil, errOvertaken
	}
	o.settleIfMoved(r, last, from, home, lister)
	return last, nil
}

// lacks reports whether an origin does not have all of an object that a playlist lists, as one that lags, or
// that has given the segment up in a split.
func lacks(r *request.Request, resp *web.Response) bool {
	return r.ListedButMissing(resp) || r.Listed && (resp.Grows() || resp.Status == http.StatusNoContent)
}

// errOvertaken has Fetch ask the channel's new origin.
var errOvertaken = errors.New("the channel has moved to another origin")

// refusalTargets is within how many target durations a 503 is a refusal. Later the origin has held the
// request in vain, as another one would.
const refusalTargets = 2

// fetchPart tries the origins in order. An origin with another version of the object is skipped, and
// only reported if no other has the right one: they may be in the middle of an update.
func (o *Stage) fetchPart(ctx context.Context, r *request.Request, req *web.Request) (*web.Response, error) {
	well, resting := o.byHealth(o.serving(r.Path), time.Now(), false)
	resting, silent := o.splitSilent(resting, r.Path)
	var verdict error
	for _, one := range slices.Concat(well, resting, silent) {
		resp, err := o.send(ctx, one, r, req, nil)
		if err != nil {
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			if verdict == nil {
				verdict = err
			}
			continue
		}
		if r.Range.Matches(resp) {
			return resp, nil
		}
		if err := r.Range.MismatchError(resp); verdict == nil || !request.IsRangeUnavailable(verdict) {
			verdict = err
		}
		resp.Close()
	}
	if verdict == nil {
		verdict = request.ErrNoOrigin
	}
	return nil, verdict
}

// retryAfterPause retries a blocking request that the only origin answered with 503 at once: it may be
// starting. Otherwise all waiting viewers would retry a moment later.
func (o *Stage) retryAfterPause(ctx context.Context, one request.Origin, r *request.Request, req *web.Request, said *web.Response) *web.Response {
	if !r.Blocking || !backoff.Sleep(ctx, blockedRetryDelay) {
		return said
	}
	resp, err := o.retry(ctx, one, r, req, nil)
	if err != nil {
		return said
	}
	said.Close()
	return resp
}

// blockedRetryDelay is how long retryAfterPause waits.
const blockedRetryDelay = 500 * time.Millisecond

// retry sends a request to an origin that another origin, or the same one, has not answered, if the
// retry budget of the origin allows it. S, if not nil, can cancel it.
func (o *Stage) retry(ctx context.Context, one request.Origin, r *request.Request, req *web.Request, s *racer) (*web.Response, error) {
	if !o.takeRetry(one.Name, time.Now()) {
		o.metrics.retries.WithLabelValues("withheld").Inc()
		return nil, errRetryBudget
	}
	resp, err := o.send(ctx, one, r, req, s)
	if !good(resp, err) {
		o.metrics.retries.WithLabelValues("failed").Inc()
		return resp, err
	}
	o.returnRetry(one.Name)
	o.metrics.retries.WithLabelValues("ok").Inc()
	return resp, nil
}

// errRetryBudget says that a retry was not sent, to protect the origin.
var errRetryBudget = errors.New("retry budget of the origin exhausted: too many retries have failed")

// send sends a request to one origin and records the result. S, if not nil, can cancel it.
func (o *Stage) send(ctx context.Context, one request.Origin, r *request.Request, req *web.Request, s *racer) (*web.Response, error) {
	timeout := o.opts.Timeouts.Of(r)
	outer := ctx
	ctx, cancel := context.WithCancelCause(ctx)
	s.arm(cancel)
	if _, live := o.paceOf(r); live || (progressive.Follows(r.Path) || dash.IsSlot(r.Path)) && len(o.opts.List()) > 1 {
		defer o.watch(ctx, cancel, one, r.Path)()
	}
	start := time.Now()
	resp, err := o.opts.Sender.Send(ctx, cancel, one.Handler, "origin", req, timeout)
	if err == nil && resp.Status == http.StatusLoopDetected && r.CDNLoop != "" {
		// The CDN-Loop of the viewer who asked first says that the request has passed the origin before.
		// That may be forged, and must not harm the others who wait for this fetch. If it is true, the
		// loop ends by timeout, since the request then joins this very fetch.
		resp.Close()
		req = req.Clone()
		req.Header.Set("CDN-Loop", o.opts.Loop.Add(""))
		ctx, cancel = context.WithCancelCause(outer)
		s.arm(cancel)
		resp, err = o.opts.Sender.Send(ctx, cancel, one.Handler, "origin", req, timeout)
	}
	if err != nil && (outer.Err() != nil || errors.Is(err, exchange.ErrCancelled)) { // cancelled by this edge: says nothing about the origin
		return nil, err
	}
	o.recordResult(one, r.Path, resp, err)
	if err != nil {
		return nil, err
	}
	if now := time.Now(); !r.Blocking && resp.Status < 500 && !wasHeld(resp) {
		o.recordHeadTime(one.Name, r.Class, now.Sub(start), now)
	}
	if h, ok := resp.Body.(*exchange.UpstreamBody); ok && !resp.Grows() && !o.directories.view.Load().relays(one.Name, r.Path) {
		h.OnCut = func(context.Context, error) { o.reportFailure(one.Name, web.ErrAborted) }
	}
	return resp, nil
}

// recordResult updates the health of an origin after a response or an error. An origin of a fleet is not blamed
// for another one to which it has passed the request on.
func (o *Stage) recordResult(one request.Origin, path string, resp *web.Response, err error) {
	switch v := o.directories.view.Load(); {
	case errors.Is(err, request.ErrTimeout) && v.relays(one.Name, path):
	case err != nil:
		o.reportFailure(one.Name, err)
	case (resp.Status == http.StatusBadGateway || resp.Status == http.StatusGatewayTimeout) && !v.mayRelay(one.Name, path):
		o.reportFailure(one.Name, fmt.Errorf("it answered %d", resp.Status))
	default:
		o.reportSuccess(one.Name)
		o.noteRefusal(one.Name, resp)
	}
}

// reportSuccess ends the backoff of an origin.
func (o *Stage) reportSuccess(name string) {
	if o.markHealthy(name) {
		o.faults.Of("origin answers", name).Info(o.opts.Log, "origin answers again", "origin", name)
	}
}

// reportFailure begins the backoff of an origin, unless the request was never sent.
func (o *Stage) reportFailure(name string, err error) {
	if web.ReasonOf(err) == request.ReasonPool {
		return // the request was not sent: no connection was free
	}
	o.noteExposure(name, err)
	if o.markFailed(name, time.Now()) {
		o.faults.Of("origin failed", name).Warn(o.opts.Log, "origin failed, asking others first", "origin", name, "error", err)
	}
}

// TryEach sends req to one origin after the other until use reports that it is done with a response. Use
// owns the response, and returns an error if its body was cut short.
func (o *Stage) TryEach(ctx context.Context, req *web.Request, use func(*web.Response) (done bool, cut error)) error {
	well, resting := o.byHealth(o.serving(req.Path), time.Now(), false)
	for _, one := range append(well, resting...) {
		rctx, cancel := context.WithCancelCause(ctx)
		resp, err := o.opts.Sender.Send(rctx, cancel, one.Handler, "origin", req, o.opts.Timeouts.Head)
		if own := o.opts.Loop.Add(""); err == nil && resp.Status == http.StatusLoopDetected && req.Header.Get("CDN-Loop") != own {
			resp.Close() // the CDN-Loop of the viewer may be forged: see send
			req = req.Clone()
			req.Header.Set("CDN-Loop", own)
			rctx, cancel = context.WithCancelCause(ctx)
			resp, err = o.opts.Sender.Send(rctx, cancel, one.Handler, "origin", req, o.opts.Timeouts.Head)
		}
		if err != nil {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			o.recordResult(one, req.Path, nil, err)
			continue
		}
		grows := resp.Grows()
		done, cut := use(resp)
		if cut != nil && !grows && !o.directories.view.Load().relays(one.Name, req.Path) {
			o.reportFailure(one.Name, cut)
		}
		if done {
			break
		}
	}
	return nil
}

// recoveryTimeout is how long an origin in backoff may take to respond when there is no other hope:
// viewers see a stalled playlist meanwhile.
const recoveryTimeout = time.Second

// Candidates returns the origins that may have a newer version of a playlist than r got. Asked says that
// r was answered by an origin, lags that a peer reported all its upstreams to be behind. Origins in
// backoff come last: one may have recovered before its backoff ends, and where all others are behind no
// other can help.
func (o *Stage) Candidates(r *request.Request, asked, lags bool) (all []request.Candidate) {
	well, resting := o.byHealth(o.serving(r.Path), time.Now(), false)
	home := o.homeName(r.Path)
	if i := slices.IndexFunc(well, func(one request.Origin) bool { return one.Name == home }); i > 0 {
		toFront(well, i) // another origin's version may contradict what viewers have seen
	}
	if len(well) >= 2 || !asked && lags { // else the only healthy origin is the one that is behind
		for _, one := range well {
			all = append(all, request.Candidate{Origin: one})
		}
	}
	if asked && !r.Blocking { // unhealthy origins are tried by the owner of the playlist only, and not for blocking requests
		responsive, _ := o.splitSilent(resting, r.Path)
		for _, one := range responsive {
			all = append(all, request.Candidate{Origin: one, BreakerOpen: true})
		}
	}
	return all
}

// FetchFrom sends a request to one origin. One in backoff is tried only if it did not fail just now, and
// as far as its retry budget allows.
func (o *Stage) FetchFrom(ctx context.Context, c request.Candidate, r *request.Request) (*web.Response, error) {
	req := r.Upstream(nil, o.opts.Loop.Add(r.CDNLoop))
	if !c.BreakerOpen {
		return o.send(ctx, c.Origin, r, req, nil)
	}
	if !o.mayHaveRecovered(c.Name, time.Now()) {
		return nil, errRetryBudget
	}
	late := &racer{}
	defer time.AfterFunc(recoveryTimeout, late.callOff).Stop()
	return o.retry(ctx, c.Origin, r, req, late)
}
