package edge

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/reach"
	"weir/internal/transport/web"
	"weir/token"
)

// voucherPrefix begins the query of a page that another edge has sent here. After a redirect between two other sites, a
// browser sends "Origin: null" (Fetch, 2.2.5). The voucher says which origin the first edge has seen, and whether the
// token was a cookie.
const voucherPrefix = "weir_page="

const reasonCookie = access.ReasonOverload + "_cookie"

var errCookieNotSent = errors.New("the first edge is full, and this one has not received the cookie: try again there")

func hasVoucher(req *web.Request) bool { return strings.HasPrefix(req.Query, voucherPrefix) }

// pageOf returns what the first edge vouches for.
func pageOf(req *web.Request, q *parsedRequest) reach.Page {
	page := reach.Page{Client: q.Grant.Client(), Path: req.Path, Origin: req.Header.Get("Origin")}
	needsToken := q.Grant.Claims != nil && !q.Grant.IsFree() // else a video element also plays without its cookie
	if q.Carrier == token.Cookie && (needsToken || page.Origin != "") {
		page.Cookie = tokenInCookie(req)
	}
	return page
}

func tokenInCookie(req *web.Request) string {
	cookie, _, _, _, _ := token.Extract("/", "", req.Header.Joined("Cookie"), "")
	return cookie
}

// serveVouched serves a request as one of the origin in its voucher, so this edge's own rules for CORS apply.
func (d *dispatcher) serveVouched(ctx context.Context, req *web.Request) (*web.Response, error) {
	table := d.redirector.table()
	if table == nil {
		return d.Serve(ctx, req)
	}
	voucher, query, _ := strings.Cut(req.Query[len(voucherPrefix):], "&")
	req.Query = query
	origin := d.redirector.redeem(req, table.Secrets, voucher)
	if req.Method != http.MethodOptions && tokenInCookie(req) == "" && reach.ExpectsCookie(voucher, time.Now()) {
		return d.redirector.refuseAsBusy(req, origin != ""), nil
	}
	resp, err := d.Serve(ctx, req)
	if err == nil && origin != "" && resp.Get(web.AllowOrigin) == origin {
		resp.Header.Set(web.AllowOrigin, "null")
		resp.Header.Set("Cache-Control", "private, no-store")
		resp.MakePrivate()
	}
	return resp, err
}

// refuseAsBusy responds as the first edge would have, to a page whose cookie is for that host only. A player gives up at a 403.
func (r *redirector) refuseAsBusy(req *web.Request, isVouched bool) *web.Response {
	resp := r.reply.refuse(req, cache.Other, &web.Error{Status: http.StatusServiceUnavailable, Reason: reasonCookie,
		RetryAfter: time.Duration(1+rand.IntN(5)) * time.Second, Err: errCookieNotSent})
	resp.Header.Set("Cache-Control", "private, no-store")
	if isVouched && resp.Get(web.AllowOrigin) != "" { // the page asks with credentials, so "*" would hide Retry-After from it
		resp.Header.Set(web.AllowOrigin, "null")
		resp.Header.Set("Access-Control-Allow-Credentials", "true")
	}
	return resp
}

// redeem restores and returns the origin of a request; "": there is none to restore.
func (r *redirector) redeem(req *web.Request, secrets reach.Secrets, voucher string) string {
	if req.Header.Get("Origin") != "null" { // the player reloads the URL that it was sent to
		return ""
	}
	page := reach.Page{Client: r.access.Client(req), Path: req.Path, Cookie: tokenInCookie(req)}
	origin, withCookie := secrets.Redeem(voucher, page, time.Now())
	if origin == "" {
		return ""
	}
	if !withCookie { // else a hostile page could use the voucher of another client with the viewer's IP address
		req.Header.Del("Cookie")
		if r.queryAll {
			req.Header.Del("Authorization")
		}
	}
	req.Header.Set("Origin", origin)
	return origin
}
