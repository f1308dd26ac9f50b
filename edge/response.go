package edge

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/internal/access"
	"weir/edge/internal/exchange"
	"weir/edge/internal/holding"
	"weir/edge/internal/live"
	"weir/edge/internal/personal"
	"weir/edge/internal/request"
	"weir/edge/internal/slicing"
	"weir/internal/base/faultlog"
	"weir/internal/base/redact"
	"weir/internal/protocol/utc"
	"weir/internal/transport/web"
	"weir/token"
)

// answer makes the response for a viewer from a cached object, which it releases.
func (e *Edge) answer(ctx context.Context, req *web.Request, q *parsedRequest, o *cache.Object, how cache.Outcome, from request.Source) (*web.Response, error) {
	now := q.Time()
	var viewer audience.Request
	if e.opts.Audience != nil {
		e.expectViewer(&viewer, req, q, now)
	}
	s := statusParams{how: how, fwd: q.fwd, upstream: q.upstream, ttl: o.TTL(now), from: from}
	s.stored = how == cache.Hit || o.Stored(now)
	e.live.RecordRequest(&q.Target, now)
	e.presence.Served(q.Path, q.CDNLoop, now)
	resp := o.Response(now)
	if o.Tagged() {
		untag(resp)
	}
	if o.Ended() {
		live.CapLifetime(resp, 0, now)
	}
	cached, size := !o.Passed(), int64(0)
	if resp.Body != nil {
		size = resp.Body.Len()
	}
	o.Release()
	if q.MaxAge > 0 {
		live.CapLifetime(resp, q.MaxAge, now)
	}
	if q.Browses {
		if instead, err := e.browse(ctx, req, q, resp); instead != nil || err != nil {
			return instead, err
		}
	} else if q.FiltersList(q.Grant) {
		if instead, err := e.listBelowPrefix(ctx, req, q, resp); instead != nil || err != nil {
			return instead, err
		}
	}
	// The field may also be that of a playlist on disk from before steering was switched off.
	made := resp.Get(request.SteerableField) != "" && e.writer.Steer(ctx, resp, q.ThisHostOnly || e.opts.steering() == nil)
	if q.HandsDownToken || q.LimitsRenditions() || q.isMPD() {
		own, err := e.writer.Personalise(ctx, resp, e.viewer(req, q))
		made = made || own
		if err != nil {
			resp.Close()
			switch {
			case ctx.Err() != nil:
				return nil, context.Cause(ctx)
			case errors.Is(err, token.ErrRendition):
				return e.reply.refuse(req, q.Class, access.Forbidden(err)), nil
			}
			return e.reply.fail(req, q, err), nil
		}
	}
	if made {
		if err := e.writer.Gzip(resp, q.Path, q.Gzip); err != nil {
			resp.Close()
			return e.reply.fail(req, q, err), nil
		}
	}
	sliced := size == 0 && resp.Get(request.SlicesField) != ""
	var to recipient
	if sliced {
		to = e.recipient(req, q)
	} else if q.Class != cache.Playlist && cached && s.stored && !made {
		resp = e.delegate(req, q, resp, &viewer)
	}
	resp, err := e.reply.present(ctx, withoutOriginConditions(req), &q.Target, resp, to)
	if err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return e.reply.fail(req, q, err), nil
	}
	if q.Renewable != nil && !q.Browses { // only watching prolongs a token
		e.access.Renew(req, resp, &q.Request, now)
	}
	e.setMinRate(q, resp)
	hideLengthFromVLC(req, q, resp)
	recorded := q.Class != cache.Playlist && e.live.Recorded(q.Path)
	if sliced || recorded && q.Class == cache.Segment {
		e.access.MarkReplay(&q.Request, now)
	}
	if recorded && cached { // what passes through holds a connection to upstream
		resp.MayPause = (&pause{edge: e, key: q.Key, size: size}).permit
	}
	resp.Header.Grow(4)
	e.reply.status.add(resp, s)
	e.reply.cors.add(req, resp)
	if e.opts.Audience != nil {
		e.countViewer(&viewer, resp)
	}
	e.reply.count(q.Class, outcome(how), resp.Status)
	if q.Blocking {
		countEncoderStall(resp, e.reply.metrics.stalled)
	}
	return resp, nil
}

// viewer returns how a playlist has to be rewritten for the viewer.
func (e *Edge) viewer(req *web.Request, q *parsedRequest) *personal.Viewer {
	v := &personal.Viewer{Request: req, Path: q.Path, Gzip: q.Gzip, Playlist: q.Class == cache.Playlist, Media: e.live.Media(&q.Target)}
	if q.HandsDownToken {
		v.Token, v.Parameter = q.Token, q.Parameter()
		v.Variables = q.Carrier == token.Query && !q.NotFirst && e.opts.QueryVariables != nil && e.opts.QueryVariables()
	}
	if q.LimitsRenditions() {
		v.MaxQuality = q.MaxQuality
	}
	if q.isMPD() {
		v.Site, _ = e.access.Site(req, &q.Request) // with a Host that is no host name, URLs stay relative
		v.Forwarded = req.Header.Has("X-Forwarded-Host")
		v.Clock = e.clockSite(req, v)
		if prefix, ok := strings.CutSuffix(req.Path, q.Path); ok && prefix != "" {
			v.Prefix = web.EscapePath(prefix)
		}
		// With another scheme, a proxy may have ended TLS, and pages could not load the absolute URLs.
		if s := e.opts.steering(); s != nil && !q.ThisHostOnly && q.Query == "" && strings.HasPrefix(v.Site, s.Scheme+":") {
			v.Steered, v.Pathways = true, e.steerer.pathways(req)
		}
	}
	return v
}

// clockSite returns the site at which a viewer can read the time; "": none is known. Caches in front of the edge may keep
// a live MPD, so it is no host that only X-Forwarded-Host names.
func (e *Edge) clockSite(req *web.Request, v *personal.Viewer) string {
	switch {
	case !v.Forwarded:
		return v.Site
	case e.opts.PublicURL != nil && e.opts.PublicURL() != "":
		return strings.TrimSuffix(e.opts.PublicURL(), "/")
	case strings.HasSuffix(v.Site, "://"+req.Host):
		return v.Site
	}
	return ""
}

func (q *parsedRequest) isMPD() bool { return q.Class == cache.Playlist && request.IsMPD(q.Path) }

// needsRewrite reports whether the response may be a playlist that has to be rewritten for the viewer
// and is long or still arriving, or needs the like for the catalogue or a time bar: that takes too much
// time for an event loop.
func (q *parsedRequest) needsRewrite(o *cache.Object) bool {
	if q.isMPD() { // timelines compress to a hundredth
		n := o.Len()
		return o.Filling() || o.Passed() || n > personal.ShortBody || n > personal.ShortBody/16 && o.Header().Has("Content-Encoding")
	}
	if q.FiltersList(q.Grant) {
		return true
	}
	if !q.HandsDownToken && !q.LimitsRenditions() && !q.Browses {
		return false
	}
	if q.Browses && (!q.Gzip || q.Path == request.ListPath || !o.Header().Has(request.CatalogField)) || strings.HasSuffix(q.Path, request.ThumbnailsName) {
		return true
	}
	n := o.Len()
	return o.Filling() || o.Passed() || n > personal.ShortBody || n > personal.ShortBody/4 && o.Header().Has("Content-Encoding")
}

// setMinRate sets how fast a client has to read a segment: at a share of the rendition's bitrate, below
// which it cannot play it.
func (e *Edge) setMinRate(q *parsedRequest, resp *web.Response) {
	if q.Class == cache.Segment && e.opts.MinRate != nil {
		resp.MinRate = e.opts.MinRate(q.Path)
	}
}

// mayBlock reports whether making the response from o may have to wait for upstream.
func mayBlock(req *web.Request, o *cache.Object) bool {
	if o.Filling() && o.Header().Has(request.SteerableField) {
		return true // it is read as a whole first
	}
	switch o.Len() {
	case -1:
		return req.Method == http.MethodGet && req.Header.Has("Range")
	case 0:
		return o.Header().Has(request.SlicesField)
	}
	return false
}

// withoutOriginConditions returns the request without the conditions that only an origin can check.
func withoutOriginConditions(req *web.Request) *web.Request {
	if !req.Header.Has("If-Match") && !req.Header.Has("If-Unmodified-Since") {
		return req
	}
	req = req.Clone()
	req.Header.Del("If-Match")
	req.Header.Del("If-Unmodified-Since")
	return req
}

// A responder makes the responses for viewers, and counts them.
type responder struct {
	slices   *slicing.Stage
	live     *live.Stage
	patience time.Duration // how long to wait for a range that is still arriving
	cors     *cors
	status   cacheStatus
	metrics  *metrics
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
		sliced := resp.Body != nil && resp.Body.Len() == 0 && r.slices.Open(of, resp)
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

// refuse answers a request that the viewer may not make, and logs why.
func (r *responder) refuse(req *web.Request, class cache.Class, err error) *web.Response {
	resp := web.ErrorResponse(err)
	reason := web.ReasonOf(err)
	if ok, before := r.quiet.Allow(reason, time.Second); ok {
		_, _, path, _, _ := token.Extract(req.Path, "", "", "")
		r.log.Info("viewer refused", "reason", reason, "status", resp.Status, "method", req.Method, "path", redact.Path(path),
			"remote", req.Remote, "suppressed", before)
	}
	r.cors.add(req, resp)
	r.metrics.refused.WithLabelValues(reason).Inc()
	r.count(class, refused, resp.Status)
	return resp
}

// fail answers a request that failed, and logs why.
func (r *responder) fail(req *web.Request, q *parsedRequest, err error) *web.Response {
	if errors.Is(err, holding.ErrFull) {
		return r.refuse(req, q.Class, err)
	}
	resp := web.ErrorResponse(request.StatusError(err))
	if ok, before := r.quiet.Allow("fail", time.Second); ok {
		r.log.Warn("request failed", "path", redact.Path(q.Path), "status", resp.Status, "error", err, "suppressed", before)
	}
	r.cors.add(req, resp)
	r.count(q.Class, failed, resp.Status)
	return resp
}

// preflight answers OPTIONS, as sent by browsers before a cross-origin request. It needs no token
// ("credentials … never included", Fetch 3.2.2) and is not forwarded.
func (r *responder) preflight(req *web.Request) *web.Response {
	resp := web.NewResponse(http.StatusNoContent, nil, "Allow", web.ReadMethods)
	r.cors.add(req, resp)
	if resp.Get(web.AllowOrigin) != "" {
		web.Preflight(req, resp)
	}
	r.count(cache.Other, preflight, resp.Status)
	return resp
}

// tellTime answers a DASH player's request for the time. It needs no token, and is not forwarded.
func (r *responder) tellTime(req *web.Request) *web.Response {
	resp := utc.Response(req)
	r.cors.add(req, resp)
	r.count(cache.Other, directed, resp.Status)
	return resp
}

// untag removes the header fields with cache tags, which are for caches only.
func untag(resp *web.Response) {
	for _, name := range [...]string{"Cache-Tag", "Surrogate-Key"} {
		if resp.Get(name) != "" {
			resp.Header.Set(name, "")
		}
	}
}
