package edge

import (
	"context"
	"net/http"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/placement"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A parsedRequest is a request of a viewer or of another edge, with what Cache-Status says about it.
type parsedRequest struct {
	placement.Decision
	fwd      forwardReason // why it was forwarded, for Cache-Status
	guarded  bool          // the response has to break off when the right to it ends
	upstream int16         // status of the upstream response; 0: not known
	fileRate int32         // bytes a second of the video, if the response is guarded; 0: not known
}

// admit reads a request, and returns why its viewer is refused. It may block.
func admit(ctx context.Context, control *access.Control, req *web.Request, q *parsedRequest) error {
	if err := control.Parse(req, &q.Request); err != nil {
		return err
	}
	err := control.Enter(req, &q.Request)
	if err != nil {
		err = control.AdmitAfterWait(ctx, req, &q.Request, err)
	}
	return err
}

func isRead(method string) bool { return method == http.MethodGet || method == http.MethodHead }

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
