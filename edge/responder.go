package edge

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/cors"
	"weir/edge/internal/exchange"
	"weir/edge/internal/holding"
	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/edge/internal/slicing"
	"weir/edge/subscribers"
	"weir/internal/base/faultlog"
	"weir/internal/base/redact"
	"weir/internal/protocol/utc"
	"weir/internal/transport/web"
	"weir/token"
)

// A responder makes the responses for viewers, and counts them.
type responder struct {
	slices   *slicing.Stage
	live     *live.Stage
	patience time.Duration // how long to wait for a range that is still arriving
	cors     *cors.Policy
	status   cacheStatus
	metrics  *metrics
	refusals refusalNoter
	log      *slog.Logger
	quiet    faultlog.Log
}

// A recipient is whom a response is for. The zero value is a viewer who is watching already.
type recipient struct{ peer, newcomer bool }

// rank returns how much of the budget of videos the response may fill.
func (r recipient) rank() holding.Rank {
	if r.newcomer {
		return holding.Newcomer
	}
	return holding.Watching
}

// present applies the conditions and ranges of req to a cached response, and gives an object in slices
// its body. It waits for a range that is still arriving, and for the
// head of the first slice: if the object turns out to have changed, it starts again with the new
// version, since the viewer has not received anything yet.
func (r *responder) present(ctx context.Context, req *web.Request, of *request.Target, resp *web.Response, to recipient) (*web.Response, error) {
	for try := 0; ; try++ {
		sliced := resp.Body != nil && resp.Body.Len() == 0 && r.slices.Open(new(of.ForUpstream()), resp)
		resp = web.Growing{Patience: r.patience, Follow: to.peer}.Select(ctx, req, resp)
		if !sliced || req.Method == http.MethodHead {
			return resp, nil
		}
		changed, err := r.slices.Begin(ctx, resp, to.rank())
		if err == nil {
			return resp, nil
		}
		resp.Close()
		if !changed || try == 2 {
			return nil, err
		}
		anew := *of
		anew.NoPeer = anew.NoPeer || to.peer
		found := r.live.Get(ctx, &anew)
		if found.Err != nil {
			return nil, found.Err
		}
		resp = found.Object.Response(time.Now())
		found.Object.Release()
	}
}

// count counts a response.
func (r *responder) count(class cache.Class, o outcome, status int) {
	r.metrics.requests[class][o][min(max(status/100, 1), len(exchange.CodeClasses))-1].Inc()
	if (status == http.StatusBadGateway || status == http.StatusGatewayTimeout) && o != refused {
		r.metrics.gateway.Inc()
	}
}

// Refuse answers a request that the viewer may not make, and logs why.
func (r *responder) Refuse(req *web.Request, class cache.Class, err error) *web.Response {
	resp := web.ErrorResponse(err)
	reason := web.ReasonOf(err)
	if ok, before := r.quiet.Allow(reason, time.Second); ok {
		_, _, path, _, _ := token.Extract(req.Path, "", "", "")
		r.log.Info("viewer refused", "reason", reason, "status", resp.Status, "method", req.Method, "path", redact.Path(path),
			"remote", req.Remote, "suppressed", before)
	}
	r.cors.Add(req, resp)
	r.refusals.ofRequest(req, req.Path, err)
	r.metrics.refused.WithLabelValues(reason).Inc()
	r.count(class, refused, resp.Status)
	return resp
}

// Fail answers a request for a path that failed, and logs why.
func (r *responder) Fail(req *web.Request, class cache.Class, path string, err error) *web.Response {
	if errors.Is(err, holding.ErrFull) {
		return r.Refuse(req, class, err)
	}
	failure := request.StatusError(err)
	resp := web.ErrorResponse(failure)
	r.refusals.ofLink(req, req.Path, failure)
	if ok, before := r.quiet.Allow("fail", time.Second); ok {
		r.log.Warn("request failed", "path", redact.Path(path), "status", resp.Status, "error", err, "suppressed", before)
	}
	r.cors.Add(req, resp)
	r.count(class, failed, resp.Status)
	return resp
}

// failUnlessGone is Fail, but returns the error of ctx if the viewer has left.
func (r *responder) failUnlessGone(
	ctx context.Context, req *web.Request, q *parsedRequest, err error,
) (*web.Response, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return r.Fail(req, q.Class, q.Path, err), nil
}

// finish does for the result of package apps, browse or profiles what the edge does for all its responses.
func (r *responder) finish(
	ctx context.Context, req *web.Request, resp *web.Response, err error,
) (*web.Response, error) {
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case web.StatusOf(err) < http.StatusInternalServerError, subscribers.IsEarly(err), access.IsOverload(err):
		return r.Refuse(req, cache.Other, err), nil
	default:
		return r.Fail(req, cache.Other, req.Path, err), nil
	}
	if req.Method != http.MethodPost {
		resp = web.Select(req, resp)
	}
	r.cors.Add(req, resp)
	r.count(cache.Other, outcome(cache.Hit), resp.Status)
	return resp, nil
}

// preflight answers OPTIONS, as sent by browsers before a cross-origin request. It needs no token
// ("credentials … never included", Fetch 3.2.2) and is not forwarded.
func (r *responder) preflight(req *web.Request) *web.Response {
	resp := web.NewResponse(http.StatusNoContent, nil, "Allow", web.ReadMethods)
	r.cors.Add(req, resp)
	if resp.Get(web.AllowOrigin) != "" {
		web.Preflight(req, resp)
	}
	r.count(cache.Other, preflight, resp.Status)
	return resp
}

// tellTime answers a DASH player's request for the time. It needs no token, and is not forwarded.
func (r *responder) tellTime(req *web.Request) *web.Response {
	return r.Direct(req, cache.Other, utc.Response(req))
}

// Direct implements [placement.Responder].
func (r *responder) Direct(req *web.Request, class cache.Class, resp *web.Response) *web.Response {
	r.cors.Add(req, resp)
	r.count(class, directed, resp.Status)
	return resp
}

// Substitute implements [placement.Responder].
func (r *responder) Substitute(req *web.Request, class cache.Class, resp *web.Response) *web.Response {
	r.cors.Add(req, resp)
	r.count(class, outcome(cache.Joined), resp.Status)
	return resp
}

// untag removes the header fields with cache tags, which are for caches only.
func untag(resp *web.Response) {
	request.HideFields(resp, "Cache-Tag", "Surrogate-Key")
}
