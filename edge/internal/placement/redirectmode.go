package placement

import (
	"net/url"

	"weir/edge/internal/cors"
	"weir/internal/transport/web"
	"weir/token"
)

// A redirectMode says when a request may be redirected to another host, and what it needs there.
type redirectMode uint8

const (
	plainRedirect redirectMode = iota
	neverRedirect              // it would fail there, or a page could read a token that it must not

	// The others expose a cookie's token or can fail, so they only avoid a refusal.
	withQueryToken   // the cookie's token moves into the query
	withSignedOrigin // likewise, and the page needs a signed origin
	withCORSMark     // any token moves into the path, behind [access.CORSMark]
)

// modeOf returns the mode for a request that was made at a site.
func (r *redirector) modeOf(req *web.Request, q *Decision, site string) redirectMode {
	h := &req.Header
	switch origin := h.Get("Origin"); {
	case r.queryAll && q.Grant.Claims == nil && (h.Has("Cookie") || h.Has("Authorization")): // they are for the origin
		return neverRedirect
	case !isFromPage(req):
		return plainRedirect
	case q.Grant.Claims != nil && q.Grant.Claims.Signed.Transport == 1: // a browser may refuse the other host's cookie
		return neverRedirect
	case origin != "" && origin != site:
		return r.crossOriginMode(req, q, origin)
	}
	mode := h.Get("Sec-Fetch-Mode")
	needsCORS := mode != "no-cors" && mode != "navigate" // a video element does not
	switch {
	case needsCORS && r.cors.HasList() && !r.cors.Lists(site):
		return neverRedirect
	case q.Carrier != token.Cookie:
		return plainRedirect
	case cors.IsCrossSite(req) && !r.cors.Lists(refererOrigin(req)): // a page can learn the URLs of segments, as from reports of its CSP
		return neverRedirect
	case needsCORS && r.cors.HonoursMark(): // the request does not show whether the script asks with credentials
		return withCORSMark
	}
	return withQueryToken
}

// crossOriginMode is the mode for a script on another host. Its cookie's token moves only if it may read responses to
// requests with cookies (docs/internals/decisions/access-and-encryption.md), since it can read the URL of the redirect
// too.
func (r *redirector) crossOriginMode(req *web.Request, q *Decision, origin string) redirectMode {
	switch {
	case r.cors.Lists(origin):
		return withSignedOrigin
	case r.cors.HasList():
		return neverRedirect
	case !req.Header.Has("Cookie"):
		return plainRedirect
	case r.cors.HonoursMark() && cors.IsSameSiteScript(req) && !q.ThisHostOnly:
		return withCORSMark
	}
	return neverRedirect
}

func isFromPage(req *web.Request) bool {
	return req.Header.Has("Origin") || req.Header.Has("Sec-Fetch-Mode") || req.Header.Has("Referer")
}

// refererOrigin returns the web origin of the page that has a video element; "": not known.
func refererOrigin(req *web.Request) string {
	u, err := url.Parse(req.Header.Get("Referer"))
	if err != nil || u.Host == "" {
		return ""
	}
	return u.Scheme + "://" + u.Host
}
