package origins

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/exchange"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/edge/internal/stitch"
	"weir/internal/transport/web"
	"weir/playlist"
)

// Hedged requests: if an origin takes longer than it almost ever does, the next one is asked as well,
// and the first good response wins. That is for live objects, whose viewers have little time, and
// for blocking requests, which an origin holds on purpose, only if they are [overdue] at one of weir's own
// origins. The second request goes to another origin,
// since one more request makes a slow origin slower. A late peer is no reason to ask an origin: the
// owner of a key may be waiting for that origin itself, which would then get every request twice just
// when it is slow. Whether the peer is alive is found out by a health check.
const (
	// HedgeOff as Options.Hedge disables hedging, except for blocking requests that are overdue.
	HedgeOff = time.Duration(-1)

	hedgeFloor   = 100 * time.Millisecond // a shorter delay gains nothing that viewers notice
	hedgeUnknown = time.Second            // until the response times of an origin are known
	hedgeBurst   = 5
	hedgeShare   = 0.02 // of requests
)

// hedgeable reports whether a request is for a live object that the origin sends at once, or at a pace
// that is known.
func (o *Stage) hedgeable(r *request.Request, paced bool) bool {
	switch r.Class {
	case cache.Playlist, cache.Segment, cache.Init:
		return o.opts.Hedge >= 0 && !r.Blocking || paced && r.Blocking
	}
	return false
}

// A raceResult says which origins a hedged request has used.
type raceResult uint8

const (
	firstAlone raceResult = iota // the second was not asked, or its response was unfit
	firstWon
	secondWon
)

// sendHedged sends a request to the first origin, and also to the second one if the first is late. It
// returns the first good response, else the better of the two, and whose it is. Pace is zero if not known.
func (o *Stage) sendHedged(ctx context.Context, first, second request.Origin, r *request.Request, req *web.Request, pace stitch.Pace) (resp *web.Response, err error, how raceResult) {
	start := time.Now()
	delay := overdue(r, pace, start)
	if !r.Blocking {
		o.hedges.earn()
		delay = o.hedgeDelay(first.Name, r.Class, start)
	}
	c := &race{done: make(chan struct{}), firstDone: make(chan struct{})}
	late := time.AfterFunc(delay, func() {
		defer close(c.done)
		c.asked = r.Blocking || o.hedges.take(time.Now())
		if !c.asked { // a held request costs an origin no work
			c.err = errRetryBudget
			o.metrics.hedges.WithLabelValues("withheld").Inc()
			return
		}
		// Informational responses (1xx) are taken from the first origin only.
		also := req.Clone()
		also.Inform = nil
		resp, fit, err := o.sendSecond(ctx, second, r, also, pace, &c.second)
		// A publishing that has nothing newer yet may have when the channel counts as stalled.
		if d := time.Until(stalledFor(r, pace)); errors.Is(err, errUnfit) && r.Class == cache.Playlist && d > 0 && !c.awaitFirst(d) {
			resp, fit, err = o.sendSecond(ctx, second, r, also, pace, &c.second)
		}
		// The stitcher takes a playlist for current when it chooses where viewers resume. So one that has waited is fetched anew.
		outwait := func(d time.Duration) {
			if fit == stitch.Forked && d > 0 && !c.firstWinsWithin(d) {
				resp.Close()
				resp, fit, err = o.sendSecond(ctx, second, r, also, pace, &c.second)
			}
		}
		outwait(patience(r, pace))
		select {
		case <-c.firstDone:
		default:
			outwait(o.grace(r, second))
		}
		switch won := wins(r, resp, err); {
		case won && !c.win():
			resp.Close()
			resp, err = nil, exchange.ErrCancelled
		case won:
			c.first.callOff()
		}
		c.resp, c.err = resp, err
	})
	resp, err = o.send(ctx, first, r, req, &c.first)
	if late.Stop() {
		return resp, err, firstAlone
	}
	// A second origin that holds the request for a playlist may have lower numbers: see [Stage.look].
	lost := err != nil && r.Blocking && r.Class == cache.Playlist
	won := (lost || wins(r, resp, err)) && c.win()
	close(c.firstDone)
	if won {
		c.second.callOff()
		go o.countLostHedge(c)
		if lost {
			return nil, err, firstAlone
		}
		return resp, nil, firstWon // whatever budget stopped the second request, it is not needed any more
	}
	<-c.done // the second has won, or is the last hope; ctx and its timeout end it
	if wins(r, c.resp, c.err) {
		o.metrics.hedges.WithLabelValues("won").Inc()
		if resp != nil {
			resp.Close()
		}
		if !r.Blocking && !wasHeld(c.resp) && errors.Is(err, exchange.ErrCancelled) && o.lostHedge(first.Name, r.Class, time.Since(start), time.Now()) {
			o.faults.Of("origin failed", first.Name).Warn(o.opts.Log, "origin failed, asking others first", "origin", first.Name, "error", errHedgesLost)
		}
		return c.resp, nil, secondWon
	}
	if c.asked {
		o.metrics.hedges.WithLabelValues("failed").Inc()
	}
	if c.resp != nil && (err != nil || !good(resp, nil) && good(c.resp, nil)) {
		if resp != nil {
			resp.Close()
		}
		return c.resp, nil, secondWon
	}
	if c.resp != nil {
		c.resp.Close()
	}
	if !c.asked || errors.Is(c.err, errUnfit) { // if the first has failed, the second is asked anew
		return resp, err, firstAlone
	}
	return resp, err, firstWon
}

// sendSecond sends a hedged request. For a live channel it returns errUnfit in place of a refusal, and of
// another publishing's playlist that has ended or has nothing newer. A fit of Forked always comes with a response.
func (o *Stage) sendSecond(ctx context.Context, one request.Origin, r *request.Request, req *web.Request, pace stitch.Pace, s *racer) (resp *web.Response, fit stitch.Fit, err error) {
	resp, err = o.send(ctx, one, r, req, s)
	switch {
	case pace.Publishing == "" || !good(resp, err):
	case resp.Status >= http.StatusBadRequest:
		fit = stitch.Unfit
	case r.Class == cache.Playlist:
		resp, fit, err = o.readFit(ctx, r, resp, pace)
	}
	if fit == stitch.Unfit {
		resp.Close()
		return nil, fit, errUnfit
	}
	return resp, fit, err
}

// readFit reads a second origin's playlist, and returns how it fits what viewers have seen.
func (o *Stage) readFit(ctx context.Context, r *request.Request, resp *web.Response, pace stitch.Pace) (*web.Response, stitch.Fit, error) {
	publishing, fit := resp.Get(request.PublishingField), stitch.Seamless
	if publishing != pace.Publishing {
		fit = stitch.Forked
	}
	if resp.Status != http.StatusOK || resp.Body == nil {
		return resp, fit, nil
	}
	text, resp, err := o.reader.Whole(ctx, resp, playlist.MaxBytes)
	if err != nil {
		return nil, stitch.Seamless, err
	}
	if text == nil {
		return resp, fit, nil
	}
	resp.Body = web.Bytes(text)
	if strings.EqualFold(resp.Get("Content-Encoding"), "gzip") {
		text, err = playlistio.Gunzip(text, playlist.MaxBytes) // the live stage counts one that is damaged or too long
	}
	if err == nil {
		fit = max(fit, o.opts.Shown.Fit(stitch.Version{Path: r.Path, Publishing: publishing, Text: text}))
	}
	return resp, fit, nil
}

// hedgeDelay returns how long to wait for the named origin before the next one is asked as well.
func (o *Stage) hedgeDelay(name string, class cache.Class, now time.Time) time.Duration {
	if fixed := o.opts.Hedge; fixed > 0 {
		return fixed
	}
	d := hedgeUnknown
	if p99, known := o.headTime(name, class, now); known {
		d = max(p99, hedgeFloor)
	}
	return min(d, o.opts.Timeouts.Head/2)
}

func (o *Stage) headTime(name string, class cache.Class, now time.Time) (time.Duration, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.stateOf(name).headTimes[headKind(class)].at(0.99, now)
}

// recordHeadTime records how long an origin took to respond.
func (o *Stage) recordHeadTime(name string, class cache.Class, took time.Duration, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stateOf(name).headTimes[headKind(class)].add(took, now)
}

// wins reports whether a response is good enough to cancel the other request.
func wins(r *request.Request, resp *web.Response, err error) bool {
	return good(resp, err) && !lacks(r, resp)
}

// wasHeld reports whether an origin delayed a response on purpose, as while it opens an on-demand channel. Its time says
// nothing about the origin.
func wasHeld(resp *web.Response) bool { return strings.HasPrefix(resp.Get(web.HeldField), "ht=") }

func good(resp *web.Response, err error) bool { return err == nil && resp.Status < 500 }

// countLostHedge waits until the cancelled second request is over, and counts it.
func (o *Stage) countLostHedge(c *race) {
	<-c.done
	if c.resp != nil {
		c.resp.Close()
	}
	switch {
	case !c.asked:
	case errors.Is(c.err, exchange.ErrCancelled):
		o.metrics.hedges.WithLabelValues("lost").Inc()
	default:
		o.metrics.hedges.WithLabelValues("failed").Inc()
	}
}

// errUnfit stands for a response to a hedged request that must not replace that of a live channel's origin.
var errUnfit = errors.New("the other origin has nothing newer of the channel")

var errHedgesLost = errors.New("another origin responded faster several times in a row")

// A race is between a request to an origin and the hedged request to the next one.
type race struct {
	first, second racer

	mu      sync.Mutex
	decided bool // guarded by mu; the attempt that sets it has won

	firstDone chan struct{} // closed when the first request is over

	done  chan struct{} // closed when the second request is over; the fields below are set before
	asked bool          // the second request was sent
	resp  *web.Response
	err   error
}

// awaitFirst waits until the first request is over, for d at most, and reports whether it saw that.
func (r *race) awaitFirst(d time.Duration) (over bool) {
	if d <= 0 {
		return false
	}
	select {
	case <-r.firstDone:
		return true
	case <-time.After(d):
		return false
	}
}

// firstWinsWithin is awaitFirst, but reports whether the first request has won.
func (r *race) firstWinsWithin(d time.Duration) bool {
	r.awaitFirst(d)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.decided
}

// win reports whether the caller is the first to respond.
func (r *race) win() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.decided {
		return false
	}
	r.decided = true
	return true
}

// A racer lets one of two competing requests be cancelled when the other has won. Both the zero value
// and nil are requests without a competitor.
type racer struct {
	mu     sync.Mutex
	cancel context.CancelCauseFunc // guarded by mu
	over   bool                    // guarded by mu
}

// arm sets what cancels the request, and cancels it at once if it has lost already.
func (s *racer) arm(cancel context.CancelCauseFunc) {
	if s == nil {
		return
	}
	s.mu.Lock()
	s.cancel = cancel
	over := s.over
	s.mu.Unlock()
	if over {
		cancel(exchange.ErrCancelled)
	}
}

func (s *racer) callOff() {
	s.mu.Lock()
	s.over = true
	cancel := s.cancel
	s.mu.Unlock()
	if cancel != nil {
		cancel(exchange.ErrCancelled)
	}
}

// hedgeBudget limits the share of requests that are hedged.
type hedgeBudget struct {
	mu     sync.Mutex // guards budget
	budget tokenBucket
}

// earn adds to the budget for one more request that could be hedged.
func (h *hedgeBudget) earn() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.budget.earn(hedgeShare)
}

func (h *hedgeBudget) take(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.budget.take(now)
}
