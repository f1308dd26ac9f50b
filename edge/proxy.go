package edge

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/origins"
	"weir/edge/internal/picking"
	"weir/edge/internal/request"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
)

// A proxy forwards requests that a cache does not handle to an origin.
type proxy struct {
	access   *access.Control
	queryAll bool // all methods are forwarded; else none
	headers  *request.HeaderPolicy
	origins  *origins.Stage
	cache    request.Cache
	picker   *picking.Picker
	sharing  *sharingPolicy
	reply    *responder
}

// forwardedMethods lists the common methods among those that Options.QueryAll forwards, for Allow.
const forwardedMethods = "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS"

// refusedMethod returns the error that lists the allowed methods.
func (p *proxy) refusedMethod() error {
	if p.queryAll {
		return errForwardMethod
	}
	return request.ErrMethod
}

var errForwardMethod = &web.Error{Status: http.StatusMethodNotAllowed, Reason: request.ReasonMethod,
	Header: web.NewHeader("Allow", forwardedMethods), Err: errors.New("this method is not passed through to the origin")}

// maxMethod is the longest method that is forwarded, in bytes.
const maxMethod = 32

// forwardsMethod reports whether a method is forwarded: all but TRACE, which is about the proxy
// itself, and CONNECT, which opens a tunnel.
func (p *proxy) forwardsMethod(method string) bool {
	if !p.queryAll || method == "" || len(method) > maxMethod {
		return false
	}
	for i := 0; i < len(method); i++ {
		if c := method[i]; c <= ' ' || c >= 0x7f || strings.IndexByte(`"(),/:;<=>?@[\]{}`, c) >= 0 {
			return false // not a token (RFC 9110 section 5.6.2)
		}
	}
	return method != http.MethodTrace && method != http.MethodConnect
}

// forwardsOptions reports whether OPTIONS is forwarded to the origin. A CORS preflight for reading is
// answered here; for writing, the origin has to agree. "If the Max-Forwards value is 0 the recipient
// MUST NOT forward the message" (RFC 9110 section 7.6.2).
func (p *proxy) forwardsOptions(req *web.Request) bool {
	if n, ok := request.MaxForwards(req); !p.queryAll || ok && n == 0 {
		return false
	}
	switch req.Header.Get("Access-Control-Request-Method") {
	case http.MethodGet, http.MethodHead:
		return false
	}
	return true
}

// serve forwards a request whose method a cache does not handle.
func (p *proxy) serve(ctx context.Context, req *web.Request, q *parsedRequest) (*web.Response, error) {
	if err := admit(ctx, p.access, req, q); err != nil {
		return p.reply.Refuse(req, q.Class, err), nil
	}
	if err := p.access.CheckWithoutOffer(ctx, &q.Request); err != nil {
		return p.reply.Refuse(req, q.Class, err), nil
	}
	q.fwd = fwdMethod
	return p.forward(ctx, req, q)
}

// forward sends one viewer's request to an origin and returns the response. Neither is stored. What the
// request may have changed is invalidated in the cache before the response is sent: a write is "written
// through" (RFC 9111 section 4).
func (p *proxy) forward(ctx context.Context, req *web.Request, q *parsedRequest) (*web.Response, error) {
	if err := p.access.EndBrowsing(ctx, req, &q.Request); err != nil {
		return p.reply.Refuse(req, q.Class, err), nil
	}
	out := &web.Request{Method: req.Method, Path: q.Path, Sent: q.RawPath, Query: q.Query, Header: p.headers.ProxyHeader(req, &q.Target), Inform: req.Inform}
	body, err := origins.WholeBody(req.Body)
	var resp *web.Response
	marked := false
	asked := time.Now()
	if err == nil {
		resp, marked, err = p.forwardPicked(ctx, q, out, body)
	}
	if err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		resp := p.reply.Fail(req, q.Class, q.Path, err)
		p.hideCORS(req, resp)
		return resp, nil
	}
	for _, name := range [...]string{request.NodeField, request.RefusedField, request.SlicesField} {
		if resp.Get(name) != "" {
			resp.Header.Set(name, "")
		}
	}
	switch {
	case marked: // it may be another variant than the one under q.Key
		p.sharing.keepForViewer(q, resp)
	case !request.IsSafe(req.Method) && resp.Status < http.StatusBadRequest:
		p.invalidateAfterWrite(req, q, resp)
	case req.Method == http.MethodHead && resp.Status == http.StatusOK:
		p.refreshFromHead(q, resp, asked)
	}
	untag(resp)
	p.reply.status.add(resp, statusParams{how: cache.Bypass, fwd: q.fwd, from: request.FromOrigin})
	if isRead(req.Method) {
		p.reply.cors.Add(req, resp)
	}
	p.reply.count(q.Class, outcome(cache.Bypass), resp.Status)
	return resp, nil
}

// forwardPicked sends a request to an origin, and again for variant B if the response is watermarked and the viewer has that.
func (p *proxy) forwardPicked(
	ctx context.Context, q *parsedRequest, out *web.Request, body []byte,
) (resp *web.Response, marked bool, err error) {
	fetch := func(ctx context.Context, path string) (*web.Response, error) {
		sent := *out
		if path != out.Path {
			sent.Path, sent.Sent = path, ""
		}
		resp, err := p.origins.Forward(ctx, &sent, body)
		marked = marked || err == nil && resp.Get(watermark.Field) != ""
		if marked && p.origins.MayLearnRights() { // the key comes with them, and no fetch for the cache has had them read yet
			p.origins.LearnRights(ctx)
		}
		return resp, err
	}
	if !q.namesVariant() {
		resp, err = p.picker.Fetch(ctx, &q.Grant, out.Path, fetch)
		return resp, marked, err
	}
	resp, err = fetch(ctx, out.Path)
	if marked {
		picking.Hide(resp)
	}
	return resp, marked, err
}

// hideCORS removes the CORS fields that responder.Fail has added: which pages may write is for the
// origin to say.
func (p *proxy) hideCORS(req *web.Request, resp *web.Response) {
	if !isRead(req.Method) {
		for _, name := range [...]string{"Access-Control-Allow-Origin", "Access-Control-Allow-Credentials", "Access-Control-Expose-Headers"} {
			resp.Header.Del(name)
		}
	}
}

// invalidateAfterWrite invalidates what a successful unsafe request may have changed: "A cache MUST
// invalidate the target URI [...] when it receives a non-error status code in response to an unsafe
// request method (including methods whose safety is unknown)" (RFC 9111 section 4.4). It MAY do the same
// for the URIs in Location and Content-Location, if they have the same origin.
func (p *proxy) invalidateAfterWrite(req *web.Request, q *parsedRequest, resp *web.Response) {
	p.invalidate(q.Path, q.Query)
	for _, name := range [...]string{"Location", "Content-Location"} {
		if path, query, ok := sameOrigin(req, q, resp.Get(name)); ok {
			p.invalidate(path, request.WithoutParameter(query, request.CMCD))
		}
	}
	p.reply.metrics.invalidated.Inc()
}

// invalidate drops all cached responses of a URI.
func (p *proxy) invalidate(path, query string) { p.cache.Invalidate(request.Key(path, query)) }

// sameOrigin resolves a URI reference in a response against the URI of the request. False: it leads to
// another origin, or cannot be resolved.
func sameOrigin(req *web.Request, q *parsedRequest, ref string) (path, query string, ok bool) {
	if ref == "" {
		return "", "", false
	}
	ref, _, _ = strings.Cut(ref, "#")
	if strings.HasPrefix(ref, "//") {
		ref = request.Scheme(req) + ":" + ref
	}
	end := strings.IndexAny(ref, "/?")
	if end < 0 {
		end = len(ref)
	}
	switch {
	case ref == "":
		return "", "", false // the requested URI itself
	case strings.IndexByte(ref[:end], ':') >= 0: // the reference has a scheme
		rest, found := cutFold(ref, request.Scheme(req)+"://")
		host, after := rest, "/"
		if i := strings.IndexAny(rest, "/?"); i >= 0 {
			host, after = rest[:i], rest[i:]
		}
		if !found || req.Host == "" || !strings.EqualFold(host, req.Host) {
			return "", "", false
		}
		ref = after
		if ref[0] == '?' {
			ref = "/" + ref
		}
	case ref[0] == '?':
		return q.Path, ref[1:], true
	case ref[0] != '/':
		ref = web.EscapePath(q.Path[:strings.LastIndexByte(q.Path, '/')+1]) + ref
	}
	raw, query, _ := strings.Cut(ref, "?")
	path, _, err := web.ParsePath(raw)
	return path, query, err == nil
}

func cutFold(s, prefix string) (rest string, ok bool) {
	if len(s) < len(prefix) || !strings.EqualFold(s[:len(prefix)], prefix) {
		return s, false
	}
	return s[len(prefix):], true
}

// refreshFromHead compares the cached response of a URI with the response to a HEAD request that was
// sent at the time asked. If they agree the cached response is fresh again, else it is invalidated (RFC
// 9111 section 4.3.5).
func (p *proxy) refreshFromHead(q *parsedRequest, resp *web.Response, asked time.Time) {
	o, _ := p.cache.Peek(q.CacheQuery())
	if o == nil {
		return
	}
	status, sliced := o.Status(), o.Len() == 0 && o.Header().Has(request.SlicesField)
	kept := o.Header()
	o.Release()
	if status != http.StatusOK {
		p.cache.Invalidate(q.Key)
		return
	}
	if resp.Get("Content-Encoding") != kept.Get("Content-Encoding") {
		return // of another representation, which this client prefers
	}
	length := int64(-1)
	if resp.Body != nil {
		length = resp.Body.Len()
	}
	if sliced { // only the header is cached under this key
		if said := resp.Get("ETag"); said != kept.Get("ETag") || length >= 0 && strconv.FormatInt(length, 10) != kept.Get(request.SlicesField) {
			p.cache.Invalidate(q.Key)
		}
		return
	}
	p.cache.Refresh(q.CacheQuery(), resp, length, asked)
}
