package edge

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"weir/cache"
	"weir/edge/cdn"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// This file has what CDNs request: segments by their pull key, and the objects of checks.

// timingField lets a page measure its downloads from another host.
const timingField = "Timing-Allow-Origin"

// reasonPull is the reason code for requests of CDNs that an edge refuses.
const reasonPull = "cdn_pull"

var (
	errPullKey = &web.Error{Status: http.StatusForbidden, Reason: reasonPull,
		Err: errors.New(cdn.KeyField + " is not the pull_key of a CDN that may have media: see weir cdn")}
	errNotMedia = &web.Error{Status: http.StatusForbidden, Reason: reasonPull,
		Err: errors.New("a CDN's pull key opens only the segments of channels and videos")}
)

// isFromCDN reports whether a request is a CDN's own, or a check's. The default route serves those at any host.
func (e *Edge) isFromCDN(req *web.Request) bool {
	cdns := e.opts.CDNs
	return cdns != nil && (strings.HasPrefix(req.Path, cdn.TestPath) || cdns.InUse() && req.Header.Has(cdn.KeyField))
}

// servePull responds to such a request.
func (d *dispatcher) servePull(ctx context.Context, req *web.Request) (*web.Response, error) {
	var q parsedRequest
	return d.complete(ctx, req, &q, d.beginPull(req, &q))
}

// beginPull is begin for such a request. No load is shed, since each pull stands for many viewers.
func (d *dispatcher) beginPull(req *web.Request, q *parsedRequest) progress {
	cdns := d.offloader.cdns
	if req.Method == http.MethodOptions {
		resp := d.reply.preflight(req)
		request.PutField(resp, web.AllowOrigin, "*")
		web.Preflight(req, resp)
		return progress{resp: resp}
	}
	if strings.HasPrefix(req.Path, cdn.TestPath) {
		return progress{resp: d.testObject(req)}
	}
	q.pulled = cdns.AdmitPull(req.Header.Get(cdn.KeyField), q.Time())
	err := d.access.ParsePull(req, &q.Request)
	switch {
	case q.pulled == nil:
		err = cmp.Or(d.access.LimitAddress(req), error(errPullKey))
	case !isRead(req.Method) || !web.IsPlain(req.Path) || !cdn.IsMedia(req.Path):
		err = errNotMedia
	}
	if err != nil {
		return progress{resp: d.reply.refuse(req, cache.Other, err)}
	}
	if o, ok := d.live.Lookup(&q.Target); ok {
		return progress{next: delivery, o: o}
	}
	return progress{next: awaitFetch}
}

func (d *dispatcher) testObject(req *web.Request) *web.Response {
	resp, err := d.offloader.cdns.TestObject(req, req.Header.Has(request.CacheField))
	if err != nil {
		return d.reply.refuse(req, cache.Other, err)
	}
	return resp
}

// answerPull is answer for a CDN, which may keep the segment for all pages.
func (d *deliverer) answerPull(
	ctx context.Context, req *web.Request, q *parsedRequest, o *cache.Object, how cache.Outcome,
) (*web.Response, error) {
	now := q.Time()
	d.live.RecordRequest(&q.Target, now)
	resp := o.Response(now)
	o.Release()
	untag(resp)
	resp, err := d.reply.present(ctx, withoutOriginConditions(req), &q.Target, resp, recipient{})
	if err != nil {
		return d.reply.failUnlessGone(ctx, req, q, err)
	}
	request.HideFields(resp, "Access-Control-Allow-Credentials")
	request.PutField(resp, web.AllowOrigin, "*")
	request.PutField(resp, web.ExposeHeaders, web.ExposedHeaders)
	request.PutField(resp, timingField, "*")
	request.PutField(resp, "Vary", strings.TrimPrefix(resp.Joined("Vary")+", "+cdn.KeyField, ", ")) // for any other cache on the way
	resp.Sent = q.pulled
	d.counter.NoteFailure(q.Path, resp)
	d.reply.count(q.Class, outcome(how), resp.Status)
	return resp, nil
}
