package edge

import (
	"context"
	"net/http"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/apps"
	"weir/edge/internal/request"
	"weir/internal/protocol/contentkey"
	"weir/internal/protocol/utc"
	"weir/internal/transport/web"
)

// Serve implements [web.Handler] for viewers. Refusals and failures are responses like any other, with
// the header fields that let a player read them. The only error is that of ctx.
func (e *Edge) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	e, err := e.routeOf(req.Host, req.Path)
	if err != nil {
		return e.reply.refuse(req, cache.Other, err), nil
	}
	if kind := e.apps.KindOf(req); kind != apps.None {
		return e.apps.respond(ctx, kind, req)
	}
	return e.serve(ctx, req)
}

// serve responds to a request for one of the origin's own paths.
func (e *Edge) serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	var q parsedRequest
	s := e.begin(req, &q)
	resp, err := e.complete(ctx, req, &q, s)
	return e.restrictCaching(&q, resp), err
}

// Start implements [web.AsyncHandler].
func (e *Edge) Start(req *web.Request, wake func()) (*web.Response, web.PendingRequest) {
	e, err := e.routeOf(req.Host, req.Path)
	if err != nil {
		return e.reply.refuse(req, cache.Other, err), nil
	}
	if e.apps.KindOf(req) != apps.None {
		return web.StartBlocking(e, req, wake)
	}
	var q parsedRequest
	s := e.begin(req, &q)
	if s.next == done {
		return e.restrictCaching(&q, s.resp), nil
	}
	return nil, e.newPending(req, &q, s, wake)
}

// A parsedRequest is a request of a viewer or of another edge, with what Cache-Status says about it.
type parsedRequest struct {
	access.Request
	fwd      forwardReason // why it was forwarded, for Cache-Status
	ordinary bool          // the origin has no offer for a path that might be progressive
	guarded  bool          // the response has to break off when the right to it ends
	upstream int           // status of the upstream response; 0: not known
}

// steering reports whether the request is for a steering manifest.
func (q *parsedRequest) steering() bool { return strings.HasSuffix(q.Path, "/"+steeringName) }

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
	done          step = iota
	admission          // the viewer may be admitted after a wait
	passThrough        // pass the request through to an origin
	eventReport        // read what a player reports
	profileCall        // a subscriber's profiles, or a login by code
	keyDelivery        // a content key, or a ClearKey licence
	browsing           // an operation of the viewers' API
	muxing             // endless MPEG-TS, or a video as one file
	negotiation        // the request has conditions, or directives for caches
	delivery           // the object is cached, but making the response may block
	awaitFetch         // nothing fresh is cached: wait for a fetch, which needs no goroutine
	fetchBlocking      // nothing fresh is cached, and waiting needs a goroutine
)

// begin does everything that does not block: it parses the request, checks the token, and only then
// looks in the cache.
func (e *Edge) begin(req *web.Request, q *parsedRequest) progress {
	if contentkey.Is(req.Path) {
		if req.Method == http.MethodOptions {
			return progress{resp: e.reply.preflight(req)}
		}
		return progress{next: keyDelivery}
	}
	switch req.Method {
	case http.MethodGet, http.MethodHead:
	case http.MethodOptions:
		if !e.proxy.passesOptions(req) || e.isReport(req) {
			return progress{resp: e.reply.preflight(req)}
		}
		return progress{next: passThrough}
	default:
		if req.Method == http.MethodPost && e.isReport(req) {
			return progress{next: eventReport}
		}
		if e.isAboutProfiles(req) {
			return progress{next: profileCall}
		}
		if !e.proxy.passesMethod(req.Method) {
			return progress{resp: e.reply.refuse(req, cache.Other, e.proxy.refusedMethod())}
		}
		return progress{next: passThrough}
	}
	q.Now = req.Came
	if err := e.access.Parse(req, &q.Request); err != nil {
		return progress{resp: e.reply.refuse(req, q.Class, err)}
	}
	if q.Browses && e.isAboutProfiles(req) {
		return progress{next: profileCall}
	}
	if q.Class == cache.Other && utc.Is(req) {
		return progress{resp: e.reply.tellTime(req)}
	}
	if q.Browses && e.browser.Has(q.Path) {
		return progress{next: browsing}
	}
	if q.steering() {
		return progress{resp: e.steerer.steer(req, q)}
	}
	err := e.access.Enter(req, &q.Request)
	switch {
	case err == nil:
		return e.lookUp(req, q)
	case e.access.MayAdmitLater(err):
		return progress{next: admission, err: err}
	}
	return progress{resp: e.readFailed(req, q, e.reply.refuse(req, q.Class, err))}
}

// lookUp answers an admitted viewer from the cache, if that does not block.
func (e *Edge) lookUp(req *web.Request, q *parsedRequest) progress {
	if q.Class != cache.Playlist && q.isProgressive() {
		return progress{next: muxing}
	}
	if e.needsNegotiation(req) {
		return e.miss(req, q, negotiation)
	}
	if q.Now.IsZero() {
		q.Now = time.Now()
	}
	o, ok := e.live.Lookup(&q.Target)
	switch {
	case !ok:
		return e.miss(req, q, awaitFetch)
	case mayBlock(req, o) || q.needsRewrite(o):
		return progress{next: delivery, o: o}
	}
	resp, _ := e.answer(context.Background(), req, q, o, request.LookupOutcome(o), request.FromNone)
	return progress{resp: resp}
}

// miss goes on with a step that may reach an origin.
func (e *Edge) miss(req *web.Request, q *parsedRequest, next step) progress {
	if err := e.access.LimitImageMisses(req, &q.Request); err != nil {
		return progress{resp: e.reply.refuse(req, q.Class, err)}
	}
	return progress{next: next}
}

// needsNegotiation reports whether a fresh cached response may not be the answer to a GET or HEAD: the
// request has a condition that only the origin can check, or, with HonourRequests, directives for
// caches. It is called for each hit, and reads the field names once.
func (e *Edge) needsNegotiation(req *web.Request) bool {
	if !e.opts.QueryAll && !e.opts.HonourRequests {
		return false
	}
	for f := range req.Header.All() {
		switch len(f.Name) {
		case len("If-Match"), len("If-Unmodified-Since"):
			if e.opts.QueryAll && isOriginCondition(f.Name) {
				return true
			}
		case len("Cache-Control"), len("Pragma"):
			if e.opts.HonourRequests && (strings.EqualFold(f.Name, "Cache-Control") || strings.EqualFold(f.Name, "Pragma")) {
				return true
			}
		}
	}
	return false
}

// isOriginCondition reports whether a header field is a condition that is "not applicable to a cache"
// (RFC 9111 section 4.3.2).
func isOriginCondition(name string) bool {
	return strings.EqualFold(name, "If-Match") || strings.EqualFold(name, "If-Unmodified-Since")
}

// complete does what begin has left to do. It may block.
func (e *Edge) complete(ctx context.Context, req *web.Request, q *parsedRequest, s progress) (*web.Response, error) {
	q.Now = time.Time{}
	if s.next == admission {
		if err := e.access.AdmitAfterWait(ctx, req, &q.Request, s.err); err != nil {
			return e.reply.refuse(req, q.Class, err), nil
		}
		s = e.lookUp(req, q)
		q.Now = time.Time{}
	}
	switch s.next {
	case done:
		return s.resp, nil
	case passThrough:
		return e.servePassed(ctx, req, q)
	case eventReport:
		return e.takeReport(req), nil
	case profileCall:
		return e.serveProfiles(ctx, req)
	case keyDelivery:
		return e.serveContentKey(ctx, req)
	case browsing:
		return e.serveBrowsing(ctx, req, q)
	case muxing:
		return e.serveProgressive(ctx, req, q)
	case negotiation:
		return e.negotiate(ctx, req, *q, q.Grant)
	case delivery:
		return e.answer(ctx, req, q, s.o, request.LookupOutcome(s.o), request.FromNone)
	}
	return e.fetch(ctx, req, *q, q.Grant)
}

// servePassed passes a request through whose method a cache does not handle.
func (e *Edge) servePassed(ctx context.Context, req *web.Request, q *parsedRequest) (*web.Response, error) {
	if err := e.admit(ctx, req, q); err != nil {
		return e.reply.refuse(req, q.Class, err), nil
	}
	if err := e.access.CheckWithoutOffer(ctx, &q.Request); err != nil {
		return e.reply.refuse(req, q.Class, err), nil
	}
	q.fwd = fwdMethod
	return e.proxy.pass(ctx, req, q)
}

// admit reads a request, and returns why its viewer is refused. It may block.
func (e *Edge) admit(ctx context.Context, req *web.Request, q *parsedRequest) error {
	if err := e.access.Parse(req, &q.Request); err != nil {
		return err
	}
	err := e.access.Enter(req, &q.Request)
	if err != nil {
		err = e.access.AdmitAfterWait(ctx, req, &q.Request, err)
	}
	return err
}

// noteForwardReason records why the cache cannot answer. If a stale object may be served while it is
// revalidated, it returns that, for the caller to release.
func noteForwardReason(c request.Cache, q *parsedRequest) *cache.Object {
	o, others := c.Peek(q.CacheQuery())
	behind := o != nil && !q.Validate && o.StaleWhileRevalidate(time.Now())
	if q.fwd == fwdMiss {
		switch {
		case behind:
			q.fwd = fwdBehind
		case o != nil:
			q.fwd = fwdStale
		case others:
			q.fwd = fwdVary
		default:
			q.fwd = fwdURI
		}
	}
	if o != nil && !behind {
		o.Release()
		o = nil
	}
	return o
}
