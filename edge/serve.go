package edge

import (
	"context"
	"errors"
	"net/http"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/apps"
	"weir/edge/internal/counting"
	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/internal/protocol/contentkey"
	"weir/internal/protocol/utc"
	"weir/internal/transport/web"
)

// A dispatcher is the [web.AsyncHandler] of a route. It admits viewers, looks in the cache, and passes each request
// to the part that responds to its kind.
type dispatcher struct {
	access  *access.Control
	live    *live.Stage
	counter *counting.Counter
	titles  *titleReader
	sharing *sharingPolicy
	reply   *responder

	deliverer   *deliverer
	misses      *missServer
	negotiator  *negotiator
	progressive *progressiveServer
	substituter *substituter
	proxy       *proxy
	steerer     *steerer
	redirector  *redirector
	offloader   *offloader
	keys        *keyServer
	reports     *reportServer
	profiles    *profileServer
	browser     *browseServer
	apps        *appServer

	tooFar func() bool // as in Options
}

// Serve implements [web.Handler].
func (d *dispatcher) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if kind := d.apps.kindOf(req); kind != apps.None {
		return d.apps.serve(ctx, kind, req)
	}
	return d.serveOwnPath(ctx, req)
}

// serveOwnPath responds to a request for one of the origin's own paths.
func (d *dispatcher) serveOwnPath(ctx context.Context, req *web.Request) (*web.Response, error) {
	var q parsedRequest
	s := d.begin(req, &q)
	if s.next == done {
		return d.sharing.restrictCaching(&q, s.resp), nil
	}
	resp, err := d.complete(ctx, req, &q, s)
	return d.sharing.restrictCaching(&q, resp), err
}

// Start implements [web.AsyncHandler].
func (d *dispatcher) Start(req *web.Request, wake func()) (*web.Response, web.PendingRequest) {
	if d.apps.kindOf(req) != apps.None {
		return web.StartBlocking(d, req, wake)
	}
	var q parsedRequest
	s := d.begin(req, &q)
	if s.next == done {
		return d.sharing.restrictCaching(&q, s.resp), nil
	}
	q.Now = time.Time{}
	if s.next == awaitFetch && d.misses.needsOnlyFetch(req, &q) {
		return nil, d.misses.start(req, &q, wake)
	}
	p := &pendingStep{dispatcher: d, req: req, q: q, progress: s}
	wake()
	return nil, p
}

// A progress is how far a viewer's request has come without blocking.
type progress struct {
	resp *web.Response // if done
	next step
	o    *cache.Object // to be sent
	err  error         // why the viewer is not admitted yet
}

// A step is what remains to be done for a request, and may block.
type step uint8

const (
	done            step = iota
	admission            // the viewer may be admitted after a wait
	placement            // the viewer may be handed to another edge
	spareList            // the edges that the app remembers
	loweredManifest      // a steering manifest that follows a ceiling
	titleRead            // the offloader has to know the title first
	passThrough          // pass the request through to an origin
	eventReport          // read what a player reports
	profileCall          // a subscriber's profiles, or a login by code
	keyDelivery          // a content key, or a ClearKey licence
	browsing             // an operation of the viewers' API
	muxing               // endless MPEG-TS, or a video as one file
	substitution         // a segment above the ceiling may be redirected to a lower rendition
	ladderRead           // a player that obeys CMSD has to get its ceiling with its first response
	negotiation          // the request has conditions, or directives for caches
	delivery             // the object is cached, but making the response may block
	awaitFetch           // nothing fresh is cached: wait for a fetch
)

// begin does everything that does not block: it parses the request, checks the token, and only then
// looks in the cache.
func (d *dispatcher) begin(req *web.Request, q *parsedRequest) progress {
	if contentkey.Is(req.Path) {
		if req.Method == http.MethodOptions {
			return progress{resp: d.reply.preflight(req)}
		}
		return progress{next: keyDelivery}
	}
	switch req.Method {
	case http.MethodGet, http.MethodHead:
	case http.MethodOptions:
		if !d.proxy.passesOptions(req) || d.reports.serves(req) {
			return progress{resp: d.reply.preflight(req)}
		}
		return progress{next: passThrough}
	default:
		if req.Method == http.MethodPost && d.reports.serves(req) {
			return progress{next: eventReport}
		}
		if d.profiles.serves(req) {
			return progress{next: profileCall}
		}
		if !d.proxy.passesMethod(req.Method) {
			return progress{resp: d.reply.refuse(req, cache.Other, d.proxy.refusedMethod())}
		}
		return progress{next: passThrough}
	}
	q.Now = req.Came
	if err := d.access.Parse(req, &q.Request); err != nil {
		return progress{resp: d.reply.refuse(req, q.Class, err)}
	}
	if q.Browses && d.profiles.serves(req) {
		return progress{next: profileCall}
	}
	if q.Class == cache.Other && utc.Is(req) {
		return progress{resp: d.reply.tellTime(req)}
	}
	if q.Browses && d.browser.serves(q.Path) {
		return progress{next: browsing}
	}
	if q.steering() {
		if d.steerer.mayBlock(req) {
			return progress{next: loweredManifest}
		}
		return progress{resp: d.steerer.steer(context.Background(), req, q, false)}
	}
	if q.listsSpares() {
		return progress{next: spareList}
	}
	q.Movable = true
	if err := d.access.Enter(req, &q.Request); err != nil {
		return d.proceed(req, q, err)
	}
	return d.lookUp(req, q)
}

// proceed goes on with what access control has decided.
func (d *dispatcher) proceed(req *web.Request, q *parsedRequest, err error) progress {
	switch {
	case err == nil:
		return d.lookUp(req, q)
	case errors.Is(err, access.ErrMayMove):
		return progress{next: placement}
	case d.access.MayAdmitLater(err), q.mayStepDown(err):
		return progress{next: admission, err: err}
	}
	return progress{resp: d.counter.ReadFailed(req, &q.Request, d.titles.senderOf(q), d.reply.refuse(req, q.Class, err))}
}

// admitAfterWait waits once for what access control has lacked.
func (d *dispatcher) admitAfterWait(ctx context.Context, req *web.Request, q *parsedRequest, lack error) progress {
	err := d.access.AdmitAfterWait(ctx, req, &q.Request, lack)
	if err == nil || errors.Is(err, access.ErrMayMove) {
		return d.proceed(req, q, err)
	}
	if resp := d.progressive.stepDown(ctx, req, q, err); resp != nil {
		return progress{resp: resp}
	}
	return progress{resp: d.reply.refuse(req, q.Class, err)}
}

// lookUp answers an admitted viewer from the cache, if that does not block.
func (d *dispatcher) lookUp(req *web.Request, q *parsedRequest) progress {
	q.Movable = false
	if d.offloader.cdns.InUse() {
		if s, isRouted := d.offloader.route(req, q); isRouted {
			return s
		}
	}
	if q.Class != cache.Playlist && q.isProgressive() {
		return progress{next: muxing}
	}
	if q.Class == cache.Playlist && d.tooFar != nil && d.tooFar() {
		q.useSteadyForm()
	}
	if p := d.deliverer.personaliser; p.governor.Active() {
		if d.substituter.mayApply(req, q) {
			return progress{next: substitution}
		}
		q.lowered = q.Class == cache.Playlist && !q.trusted && p.mayLower(q)
		if q.lowered && !q.ordinary && d.deliverer.adviser.mayTrust(req, q) {
			return progress{next: ladderRead}
		}
	}
	q.steered = q.Class == cache.Playlist && isChannelList(q.Path) && !q.offload.starts && d.steerer.quality.applies(req, q)
	if d.negotiator.serves(req) {
		return d.miss(req, q, negotiation)
	}
	if q.Now.IsZero() {
		q.Now = time.Now()
	}
	o, ok := d.live.Lookup(&q.Target)
	switch {
	case !ok:
		return d.miss(req, q, awaitFetch)
	case mayBlock(req, o) || q.needsRewrite(o):
		return progress{next: delivery, o: o}
	}
	resp, _ := d.deliverer.answer(context.Background(), req, q, o, request.LookupOutcome(o), request.FromNone)
	return progress{resp: resp}
}

// miss goes on with a step that may reach an origin.
func (d *dispatcher) miss(req *web.Request, q *parsedRequest, next step) progress {
	if err := d.access.LimitImageMisses(req, &q.Request); err != nil {
		return progress{resp: d.reply.refuse(req, q.Class, err)}
	}
	return progress{next: next}
}

// complete does what begin has left to do. It may block.
func (d *dispatcher) complete(
	ctx context.Context, req *web.Request, q *parsedRequest, s progress,
) (*web.Response, error) {
	q.Now = time.Time{}
	switch s.next {
	case done:
		return s.resp, nil
	case admission:
		return d.complete(ctx, req, q, d.admitAfterWait(ctx, req, q, s.err))
	case placement:
		if resp := d.redirector.redirect(ctx, req, q); resp != nil {
			return resp, nil
		}
		return d.complete(ctx, req, q, d.proceed(req, q, d.access.Stay(req, &q.Request)))
	case spareList:
		return d.redirector.listSpares(ctx, req, q), nil
	case loweredManifest:
		return d.steerer.steer(ctx, req, q, true), nil
	case titleRead:
		d.offloader.awaitTitle(ctx, q)
		return d.complete(ctx, req, q, d.lookUp(req, q))
	case passThrough:
		return d.proxy.serve(ctx, req, q)
	case eventReport:
		return d.reports.serve(req), nil
	case profileCall:
		return d.profiles.serve(ctx, req)
	case keyDelivery:
		return d.keys.serve(ctx, req)
	case browsing:
		return d.browser.serve(ctx, req, q)
	case muxing:
		resp, err := d.progressive.serve(ctx, req, q)
		if !errors.Is(err, errNoOffer) {
			return resp, err
		}
		q.ordinary = true
		return d.complete(ctx, req, q, d.lookUp(req, q))
	case substitution:
		if resp := d.substituter.redirect(ctx, req, q); resp != nil {
			return resp, nil
		}
		q.ordinary = true
		return d.complete(ctx, req, q, d.lookUp(req, q))
	case ladderRead:
		q.ordinary = true
		d.deliverer.adviser.trust(ctx, q)
		return d.complete(ctx, req, q, d.lookUp(req, q))
	case negotiation:
		return d.negotiator.serve(ctx, req, *q, q.Grant)
	case delivery:
		return d.deliverer.answer(ctx, req, q, s.o, request.LookupOutcome(s.o), request.FromNone)
	}
	return d.misses.serve(ctx, req, *q, q.Grant)
}

// A pendingStep is a [web.PendingRequest] whose next step needs a goroutine.
type pendingStep struct {
	dispatcher *dispatcher
	req        *web.Request
	q          parsedRequest
	progress   progress
}

// TryAnswer implements [web.PendingRequest].
func (*pendingStep) TryAnswer() (*web.Response, bool) { return nil, false }

// Answer implements [web.PendingRequest].
func (p *pendingStep) Answer(ctx context.Context) (*web.Response, error) {
	resp, err := p.dispatcher.complete(ctx, p.req, &p.q, p.progress)
	return p.dispatcher.sharing.restrictCaching(&p.q, resp), err
}

// Cancel implements [web.PendingRequest].
func (p *pendingStep) Cancel() {
	if o := p.progress.o; o != nil {
		o.Release()
	}
}
