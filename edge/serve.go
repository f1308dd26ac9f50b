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
	"weir/edge/internal/placement"
	"weir/edge/internal/request"
	"weir/internal/protocol/contentkey"
	"weir/internal/protocol/utc"
	"weir/internal/transport/web"
)

// A dispatcher is the [web.AsyncHandler] of a route. It parses a request, admits its viewer, places them, looks the object up
// and sends it. Requests for anything but an object go to the part that responds to their kind.
type dispatcher struct {
	access  *access.Control
	live    *live.Stage
	counter *counting.Counter
	placer  *placement.Placer
	sharing *sharingPolicy
	reply   *responder

	deliverer   *deliverer
	misses      *missServer
	negotiator  *negotiator
	progressive *progressiveServer
	proxy       *proxy
	keys        *keyServer
	reports     *reportServer
	profiles    *profileServer
	browser     *browseServer
	apps        *appServer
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
	return nil, d.pend(req, &q, s, wake)
}

// pend returns a request whose next step may block.
func (d *dispatcher) pend(req *web.Request, q *parsedRequest, s progress, wake func()) web.PendingRequest {
	q.Now = time.Time{}
	if s.next == awaitFetch && d.misses.needsOnlyFetch(req, q) {
		return d.misses.start(req, q, wake)
	}
	p := &pendingStep{dispatcher: d, req: req, q: *q, progress: s}
	wake()
	return p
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
	done           step = iota
	admission           // the viewer may be admitted after a wait
	redirection         // the viewer may be handed to another edge
	edgeList            // a steering manifest, or the edges that the app remembers
	placing             // the placer has to read something first
	forwarding          // forward the request to an origin
	eventReport         // read what a player reports
	profileCall         // a subscriber's profiles, or a login by code
	keyDelivery         // a content key, or a ClearKey licence
	browsing            // an operation of the viewers' API
	browsingByForm      // one whose parameters are in the body
	muxing              // endless MPEG-TS, or a video as one file
	negotiation         // the request has conditions, or directives for caches
	delivery            // the object is cached, but making the response may block
	awaitFetch          // nothing fresh is cached: wait for a fetch
)

// begin does everything that does not block. It parses the request and admits the viewer, and only then goes on to
// serveAdmitted. It returns early if a step has the response, or has to wait.
func (d *dispatcher) begin(req *web.Request, q *parsedRequest) progress {
	if contentkey.Is(req.Path) || !isRead(req.Method) {
		return d.beginOther(req)
	}
	q.Now = req.Came
	if err := d.access.Parse(req, &q.Request); err != nil {
		return progress{resp: d.reply.Refuse(req, q.Class, err)}
	}
	switch { // these are no objects, and admit viewers by their own rules
	case q.Browses && d.profiles.serves(req):
		return progress{next: profileCall}
	case q.Class == cache.Other && utc.Is(req):
		return progress{resp: d.reply.tellTime(req)}
	case q.Browses && d.browser.serves(q.Path):
		return progress{next: browsing}
	case q.AsksForEdges():
		return d.listEdges(req, q)
	}
	q.Movable = req.Position == ""
	if err := d.access.Enter(req, &q.Request); err != nil {
		return d.proceed(req, q, err)
	}
	return d.serveAdmitted(req, q)
}

// serveAdmitted places an admitted viewer, looks the object up and sends it, as far as that does not block. A request that has
// waited for its admission or its placement continues here.
func (d *dispatcher) serveAdmitted(req *web.Request, q *parsedRequest) progress {
	q.Movable = false
	if next, resp := d.placer.Place(req, &q.Decision); next != placement.LookUp {
		return progressAfter(next, resp)
	}
	if d.negotiator.serves(req) {
		return d.miss(req, q, negotiation)
	}
	if q.Now.IsZero() {
		q.Now = time.Now()
	}
	o, ok := d.live.Lookup(&q.Target)
	if ok && q.needsPick(o) {
		if isSecond, _ := d.deliverer.pick(q, o); isSecond { // the deliverer responds to an error
			o.Release()
			o, ok = d.live.Lookup(&q.Target)
		}
	}
	switch {
	case !ok:
		return d.miss(req, q, awaitFetch)
	case mayBlock(req, o) || q.needsRewrite(o):
		return progress{next: delivery, o: o}
	}
	resp, _ := d.deliverer.answer(context.Background(), req, q, o, request.LookupOutcome(o), request.FromNone)
	return progress{resp: resp}
}

// beginOther is begin for content keys, and for methods other than GET and HEAD.
func (d *dispatcher) beginOther(req *web.Request) progress {
	isKey, isOptions := contentkey.Is(req.Path), req.Method == http.MethodOptions
	switch {
	case isOptions && (isKey || !d.proxy.forwardsOptions(req) || d.reports.serves(req)):
		return progress{resp: d.reply.preflight(req)}
	case isOptions:
		return progress{next: forwarding}
	case isKey:
		return progress{next: keyDelivery}
	case req.Method == http.MethodPost && d.reports.serves(req):
		return progress{next: eventReport}
	case d.profiles.serves(req):
		return progress{next: profileCall}
	case d.browser.takesForm(req):
		return progress{next: browsingByForm}
	case !d.proxy.forwardsMethod(req.Method):
		return progress{resp: d.reply.Refuse(req, cache.Other, d.proxy.refusedMethod())}
	}
	return progress{next: forwarding}
}

// listEdges responds with the edges at which a viewer can play, if that does not block.
func (d *dispatcher) listEdges(req *web.Request, q *parsedRequest) progress {
	if resp := d.placer.TryServe(req, &q.Decision); resp != nil {
		return progress{resp: resp}
	}
	return progress{next: edgeList}
}

// proceed goes on with what access control has decided.
func (d *dispatcher) proceed(req *web.Request, q *parsedRequest, err error) progress {
	switch {
	case err == nil:
		return d.serveAdmitted(req, q)
	case errors.Is(err, access.ErrMayMove):
		return progress{next: redirection}
	case d.access.MayAdmitLater(err), q.MayStepDown(err):
		return progress{next: admission, err: err}
	}
	return progress{resp: d.counter.ReadFailed(req, &q.Request, d.placer.Sender(&q.Decision), d.reply.Refuse(req, q.Class, err))}
}

// admitAfterWait waits once for what access control has lacked.
func (d *dispatcher) admitAfterWait(ctx context.Context, req *web.Request, q *parsedRequest, lack error) progress {
	err := d.access.AdmitAfterWait(ctx, req, &q.Request, lack)
	if err == nil || errors.Is(err, access.ErrMayMove) {
		return d.proceed(req, q, err)
	}
	if resp := d.placer.StepDown(ctx, req, &q.Decision, err); resp != nil {
		return progress{resp: resp}
	}
	return progress{resp: d.reply.Refuse(req, q.Class, err)}
}

// progressAfter returns the progress of a request that the placer has kept from the cache.
func progressAfter(next placement.Next, resp *web.Response) progress {
	switch next {
	case placement.Mux:
		return progress{next: muxing}
	case placement.Wait:
		return progress{next: placing}
	}
	return progress{resp: resp}
}

// miss goes on with a step that may reach an origin.
func (d *dispatcher) miss(req *web.Request, q *parsedRequest, next step) progress {
	if err := d.access.LimitImageMisses(req, &q.Request); err != nil {
		return progress{resp: d.reply.Refuse(req, q.Class, err)}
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
	case redirection:
		d.counter.NoteArrival()
		if resp := d.placer.Redirect(ctx, req, &q.Decision); resp != nil {
			return resp, nil
		}
		return d.complete(ctx, req, q, d.proceed(req, q, d.access.Stay(req, &q.Request)))
	case edgeList:
		return d.placer.Serve(ctx, req, &q.Decision), nil
	case placing:
		if resp := d.placer.Await(ctx, req, &q.Decision); resp != nil {
			return resp, nil
		}
		return d.complete(ctx, req, q, d.serveAdmitted(req, q))
	case forwarding:
		return d.proxy.serve(ctx, req, q)
	case eventReport:
		return d.reports.serve(req), nil
	case profileCall:
		return d.profiles.serve(ctx, req)
	case keyDelivery:
		return d.keys.serve(ctx, req)
	case browsing:
		return d.browser.serve(ctx, req, q)
	case browsingByForm:
		return d.browser.serveForm(ctx, req)
	case muxing:
		resp, err := d.progressive.serve(ctx, req, q)
		if !errors.Is(err, errNoOffer) {
			return resp, err
		}
		q.Ordinary = true
		return d.complete(ctx, req, q, d.serveAdmitted(req, q))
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
