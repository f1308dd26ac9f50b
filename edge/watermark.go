package edge

import (
	"context"
	"errors"
	"net/http"

	"weir/cache"
	"weir/edge/internal/picking"
	"weir/edge/internal/request"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
)

// namesVariant reports whether a request is a CDN's pull, or has a URL that another edge has signed. It gets what is at its path.
func (q *parsedRequest) namesVariant() bool { return q.IsPull() || q.IsGuest() }

// needsPick reports whether an object is a watermarked segment whose variant is yet to be picked.
func (q *parsedRequest) needsPick(o *cache.Object) bool {
	return o.Watermarked() && !q.Picked && !q.namesVariant()
}

// pick reports whether a request that needsPick is for variant B, and then changes its target.
func (d *deliverer) pick(q *parsedRequest, o *cache.Object) (isSecond bool, _ error) {
	variant, err := d.picker.Pick(&q.Grant, q.Path, o.Field(watermark.Field))
	if err != nil {
		return false, err
	}
	q.Picked = true
	if variant == watermark.B {
		q.UseSecond()
	}
	return q.Second, nil
}

// pickCached replaces the listed object with the viewer's variant, without blocking. If it reports false, it has left o, and
// q is of no further use.
func (d *deliverer) pickCached(req *web.Request, q *parsedRequest, o *cache.Object) (*cache.Object, bool) {
	isSecond, err := d.pick(q, o)
	if !isSecond {
		return o, err == nil
	}
	second, ok := d.live.Lookup(&q.Target)
	if !ok {
		return o, false
	}
	if mayBlock(req, second) {
		second.Release()
		return o, false
	}
	o.Release()
	return second, true
}

// answerPicked is answer for a request that needsPick. It may wait for variant B, and never sends A in its place.
func (d *deliverer) answerPicked(
	ctx context.Context, req *web.Request, q *parsedRequest, o *cache.Object, how cache.Outcome, from request.Source,
) (*web.Response, error) {
	isSecond, err := d.pick(q, o)
	if err == nil && !isSecond {
		return d.answer(ctx, req, q, o, how, from)
	}
	o.Release()
	if errors.Is(err, picking.ErrUnlisted) {
		return d.reply.Refuse(req, q.Class, err), nil
	}
	if err != nil {
		return d.reply.Fail(req, q.Class, q.Path, err), nil
	}
	f := d.live.Get(ctx, &q.Target)
	if f.Err != nil {
		return d.reply.failUnlessGone(ctx, req, q, f.Err)
	}
	return d.answer(ctx, req, q, f.Object, f.Outcome, f.Trace.Source())
}

// finishPicked counts the response with a viewer's variant, and keeps it from other viewers.
func (d *deliverer) finishPicked(q *parsedRequest, resp *web.Response) {
	if resp.Status < http.StatusBadRequest {
		d.picker.Count()
	}
	d.sharing.keepForViewer(q, resp)
}
