package edge

import (
	"context"
	"net/http"

	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// servePull responds to a request of a CDN, or of a check of one.
func (d *dispatcher) servePull(ctx context.Context, req *web.Request) (*web.Response, error) {
	if req.Method == http.MethodOptions {
		resp := d.reply.preflight(req)
		request.PutField(resp, web.AllowOrigin, "*")
		web.Preflight(req, resp)
		return resp, nil
	}
	var q parsedRequest
	if resp := d.placer.AdmitPull(req, &q.Decision); resp != nil {
		return resp, nil
	}
	if o, ok := d.live.Lookup(&q.Target); ok {
		return d.complete(ctx, req, &q, progress{next: delivery, o: o})
	}
	return d.complete(ctx, req, &q, progress{next: awaitFetch})
}
