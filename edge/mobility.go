package edge

import (
	"strings"

	"weir/edge/reach"
	"weir/internal/transport/web"
	"weir/token"
)

// A mobility says whether a request would work at another host.
type mobility uint8

const (
	mobile    mobility = iota
	uncertain          // only if a page has the same address and cookie there, so it moves only to avoid a refusal
	immobile
)

// mobilityOf returns the mobility of a request that was made at a site.
func (r *redirector) mobilityOf(req *web.Request, q *parsedRequest, site string) mobility {
	h := &req.Header
	switch origin := h.Get("Origin"); {
	case r.queryAll && q.Grant.Claims == nil && (h.Has("Cookie") || h.Has("Authorization")): // they are for the origin
		return immobile
	case !isFromPage(req):
		return mobile
	case q.Grant.Claims != nil && q.Grant.Claims.Signed.Transport == 1: // a browser may refuse the other host's cookie
		return immobile
	case origin != "" && origin != site:
		return r.mobilityAcrossOrigins(req, q, origin)
	}
	mode, cors := h.Get("Sec-Fetch-Mode"), r.reply.cors
	needsCORS := mode != "no-cors" && mode != "navigate" // a video element does not, and sends cookies to any host
	switch {
	case needsCORS && (q.Carrier == token.Cookie || len(cors.origins) > 0 && !cors.lists(site)):
		return immobile
	case q.Carrier == token.Cookie:
		return uncertain
	}
	return mobile
}

// mobilityAcrossOrigins is that of a page on another host, which needs a voucher unless "*" lets it read.
func (r *redirector) mobilityAcrossOrigins(req *web.Request, q *parsedRequest, origin string) mobility {
	cors := r.reply.cors
	switch {
	case cors.lists(origin):
		return uncertain
	case len(cors.origins) > 0:
		return immobile
	case q.Carrier == token.Cookie && origin != "null":
		return uncertain
	case req.Header.Has("Cookie"): // it asks with credentials, and would get "*" where it has no cookie
		return immobile
	}
	return mobile
}

func isFromPage(req *web.Request) bool {
	return req.Header.Has("Origin") || req.Header.Has("Sec-Fetch-Mode") || req.Header.Has("Referer")
}

// sharesDomain reports whether a cookie for the domain of a site, such as example.com for tv.example.com, reaches another.
func sharesDomain(site, other string) bool {
	domain := strings.ToLower(reach.HostOf(site))
	if _, parent, _ := strings.Cut(domain, "."); strings.Contains(parent, ".") {
		domain = parent
	}
	return strings.HasSuffix("."+strings.ToLower(reach.HostOf(other)), "."+domain)
}
