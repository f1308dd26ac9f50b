package origins

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// An origin that hangs or is cut off closes no connection, and a request that it holds on purpose has no
// useful timeout. So while requests for a live channel wait for an origin that has sent nothing for
// quietTime, the edge sends it OPTIONS, one at a time. If that gets no response either, the origin is
// silent: its requests move to another origin, and until it responds again it is asked only for what no
// other has.
const (
	quietTime  = 250 * time.Millisecond
	minSilence = 400 * time.Millisecond // or three times its usual response time: a new connection takes as many round trips
	maxSilence = time.Second            // however slow it has been: low-latency players have no more in hand
	// checkTimeout is well above maxSilence, so that a busy edge does not end a check before it has judged.
	checkTimeout = 2 * time.Second
	// recheckEvery bounds how often an origin that responds to OPTIONS and fails all else gets more than its retry budget.
	recheckEvery = 10 * time.Second
	// pauseGrace lets an edge that was paused itself read the response that has arrived meanwhile.
	pauseGrace = 50 * time.Millisecond
)

var errSilent = &web.Error{Status: http.StatusGatewayTimeout, Reason: request.ReasonTimeout, Err: errors.New("the origin has stopped responding")}

// liveness is whether an origin responds at all. Stage.mu guards it.
type liveness struct {
	lastResponse time.Time     // its last response
	checked      time.Time     // when the last check began
	took         time.Duration // of the last check that was answered; 0: none was
	checking     bool
	silent       bool
	spell        context.Context // ends when it turns silent; nil: no request has needed one since
	end          context.CancelFunc
	nextRecheck  time.Time       // before which [Stage.isBack] begins no check
	recheck      <-chan struct{} // closed when its last check is over
}

// watch cancels a request, and the transfer of its body, if the origin turns silent before ctx ends. It
// checks the origin until answered is called.
func (o *Stage) watch(ctx context.Context, cancel context.CancelCauseFunc, one request.Origin, path string) (answered func()) {
	o.mu.Lock()
	l := &o.stateOf(one.Name).liveness
	if l.spell == nil {
		l.spell, l.end = context.WithCancel(context.Background())
	}
	spell := l.spell
	o.mu.Unlock()
	stop := context.AfterFunc(spell, func() { cancel(errSilent) })
	context.AfterFunc(ctx, func() { stop() })
	waiting, answered := context.WithCancel(ctx)
	go func() {
		for wait := quietTime; ; wait = o.checkIfQuiet(one, path) {
			select {
			case <-time.After(wait):
			case <-waiting.Done():
				return
			}
		}
	}()
	return answered
}

// checkIfQuiet begins a check of an origin that has been quiet, and returns when to look again.
func (o *Stage) checkIfQuiet(one request.Origin, path string) time.Duration {
	now := time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.stateOf(one.Name)
	l := &s.liveness
	if quiet := min(now.Sub(l.lastResponse), now.Sub(l.checked)); quiet < quietTime {
		return quietTime - quiet
	}
	if !l.checking {
		l.checking, l.checked = true, now
		go o.check(one, path, s.silenceLimit(now))
	}
	return quietTime
}

// silenceLimit returns how long a check may go unanswered. The usual response time is that of playlists,
// else that of media, else that of the last check.
func (s *originState) silenceLimit(now time.Time) time.Duration {
	usual, known := s.headTimes[headKind(cache.Playlist)].at(0.99, now)
	if !known {
		usual, known = s.headTimes[headKind(cache.Segment)].at(0.99, now)
	}
	if !known {
		usual = cmp.Or(s.liveness.took, maxSilence)
	}
	return min(max(minSilence, 3*usual), maxSilence)
}

// check asks an origin for a sign of life, and takes it for silent while none has come within limit.
func (o *Stage) check(one request.Origin, path string, limit time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), checkTimeout)
	defer cancel()
	began := time.Now()
	late := time.AfterFunc(limit, func() {
		select {
		case <-time.After(pauseGrace):
			o.markSilent(one.Name, began)
			for _, other := range o.lastResorts(one.Name, began) {
				go func() {
					if o.ping(ctx, other, path) > 0 {
						o.reportSuccess(other.Name)
						o.markSilent(one.Name, began)
					}
				}()
			}
		case <-ctx.Done():
		}
	})
	defer late.Stop()
	responded := o.ping(ctx, one, path) > 0
	o.mu.Lock()
	defer o.mu.Unlock()
	l := &o.stateOf(one.Name).liveness
	l.checking = false
	if responded {
		l.lastResponse, l.silent, l.took = time.Now(), false, max(time.Since(began), time.Nanosecond)
	}
}

// ping sends an origin OPTIONS, and returns the status; 0: it has not responded before ctx ended.
func (o *Stage) ping(ctx context.Context, one request.Origin, path string) int {
	if o.directories.view.Load().members[one.Name] != nil {
		path = "/" // it might pass the request on to another origin of its fleet
	}
	// It goes over the connections for held requests, which no transfer of media keeps busy.
	resp, err := one.Handler.Serve(ctx, &web.Request{Method: http.MethodOptions, Path: path, Blocks: true,
		Header: web.NewHeader("CDN-Loop", o.opts.Loop.Add(""))})
	if err == nil {
		defer resp.Close()
		return resp.Status
	}
	// A Handler in this process returns an error where one across the network responds with a status.
	if status := web.StatusOf(err); status < http.StatusInternalServerError && ctx.Err() == nil {
		return status
	}
	return 0
}

// isBack reports whether an origin in backoff responds, and ends the backoff if so. A successful check holds for
// recheckEvery, a failed one for maxSilence after its end.
func (o *Stage) isBack(ctx context.Context, one request.Origin, path string) bool {
	now := time.Now()
	o.mu.Lock()
	s := o.stateOf(one.Name)
	if l := &s.liveness; !now.Before(l.nextRecheck) {
		check, cancel := context.WithTimeout(context.Background(), s.silenceLimit(now))
		l.nextRecheck, l.recheck = now.Add(recheckEvery), check.Done()
		go func() {
			defer cancel()
			if status := o.ping(check, one, path); status > 0 && status < http.StatusInternalServerError {
				o.reportSuccess(one.Name)
				return
			}
			o.mu.Lock()
			defer o.mu.Unlock()
			l.nextRecheck = time.Now().Add(maxSilence)
		}()
	}
	done := s.liveness.recheck
	o.mu.Unlock()
	select {
	case <-done:
		return o.isHealthy(one.Name)
	case <-ctx.Done():
		return false
	}
}

// lastResorts returns the other origins, if the named one has sent nothing since that time and keeps its requests
// only because none of them is healthy. One may be back long before its backoff ends.
func (o *Stage) lastResorts(name string, since time.Time) (others []request.Origin) {
	all := o.opts.List()
	o.mu.Lock()
	defer o.mu.Unlock()
	if l := &o.stateOf(name).liveness; l.silent || l.lastResponse.After(since) {
		return nil
	}
	for _, other := range all {
		if other.Name != name && !o.stateOf(other.Name).probe.down {
			others = append(others, other)
		}
	}
	return others
}

// markSilent moves the requests of an origin that has sent nothing since that time, if another origin is
// healthy.
func (o *Stage) markSilent(name string, since time.Time) {
	all, now := o.opts.List(), time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	l := &o.stateOf(name).liveness
	for _, other := range all {
		if other.Name == name || o.states[other.Name].unhealthy(now) || l.lastResponse.After(since) {
			continue
		}
		l.silent = true
		if l.spell != nil {
			l.end() // the requests are cancelled in goroutines of their own
			l.spell = nil
		}
	}
}

// isSilent reports whether an origin is silent now. It may have come back while another one held a request.
func (o *Stage) isSilent(name string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.stateOf(name).liveness.silent
}

// splitSilent separates the silent origins among resting from the others, and checks whether they still are
// silent.
func (o *Stage) splitSilent(resting []request.Origin, path string) (responsive, silent []request.Origin) {
	if len(resting) == 0 {
		return nil, nil
	}
	o.mu.Lock()
	for _, one := range resting {
		if o.stateOf(one.Name).liveness.silent {
			silent = append(silent, one)
		} else {
			responsive = append(responsive, one)
		}
	}
	o.mu.Unlock()
	for _, one := range silent {
		o.checkIfQuiet(one, path)
	}
	return responsive, silent
}
