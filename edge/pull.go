package edge

import (
	"context"
	"net/http"

	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// servePull responds to a request of a CDN or of a check of one, or for a segment that another edge has signed.
func (d *dispatcher) servePull(ctx context.Context, req *web.Request) (*web.Response, error) {
	var q parsedRequest
	resp, err := d.complete(ctx, req, &q, d.beginPull(req, &q))
	return d.restrictGuest(&q, resp), err
}

// startPull is servePull for an event loop.
func (d *dispatcher) startPull(req *web.Request, wake func()) (*web.Response, web.PendingRequest) {
	var q parsedRequest
	s := d.beginPull(req, &q)
	if s.next == done {
		return d.restrictGuest(&q, s.resp), nil
	}
	return nil, d.pend(req, &q, s, wake)
}

// beginPull does everything that does not block.
func (d *dispatcher) beginPull(req *web.Request, q *parsedRequest) progress {
	if req.Method == http.MethodOptions {
		resp := d.reply.preflight(req)
		request.PutField(resp, web.AllowOrigin, "*")
		web.Preflight(req, resp)
		return progress{resp: resp}
	}
	if resp := d.placer.AdmitPull(req, &q.Decision); resp != nil {
		return progress{resp: resp}
	}
	o, ok := d.live.Lookup(&q.Target)
	switch {
	case !ok:
		return progress{next: awaitFetch}
	case mayBlock(req, o):
		return progress{next: delivery, o: o}
	}
	resp, _ := d.deliverer.answer(context.Background(), req, q, o, request.LookupOutcome(o), request.FromNone)
	return progress{resp: resp}
}

// restrictGuest keeps shared caches from storing a signed segment. The objects of a check have their own caching.
func (d *dispatcher) restrictGuest(q *parsedRequest, resp *web.Response) *web.Response {
	if !q.IsGuest() {
		return resp
	}
	return d.sharing.restrictCaching(q, resp)
}
