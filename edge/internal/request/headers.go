package request

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"weir/internal/format/dash"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
	"weir/playlist"
	"weir/token"
)

// HeaderPolicy decides which fields of a viewer's request go upstream.
type HeaderPolicy struct {
	Tokens      *token.Source // with tokens, cookies and credentials of viewers are not sent upstream
	Subscribers bool          // viewers need a subscription, if not a token
	DropCookies bool
	Guarded     func() bool // whether any route of the edge admits by a token or a subscription; nil: none does
	Loop        Loop
	Via         string // value to add; "": none
}

// notForwarded are the request fields that are not sent upstream with a shared request under
// Options.QueryAll: hop-by-hop fields, those that identify the viewer, those that the edge itself
// handles, those by which a request could reach another object than its cache key says (also all of
// X-Forwarded-), and those between weir's nodes.
var notForwarded = map[string]bool{
	"connection": true, "keep-alive": true, "proxy-connection": true, "te": true, "trailer": true,
	"transfer-encoding": true, "upgrade": true, "proxy-authorization": true, "proxy-authenticate": true, "expect": true, "host": true, "content-length": true,
	"authorization": true, "cookie": true, "referer": true, "origin": true, "forwarded": true, "via": true,
	"x-real-ip": true, "x-client-ip": true, "x-cluster-client-ip": true, "true-client-ip": true, "cf-connecting-ip": true, "fastly-client-ip": true,
	"x-forwarded": true, "x-playback-session-id": true, "x-host": true, "x-original-host": true, "x-http-host-override": true, "x-original-url": true, "x-rewrite-url": true,
	"x-http-method": true, "x-http-method-override": true, "x-method-override": true, "max-forwards": true,
	"accept-encoding": true, "range": true, "if-range": true, "if-match": true, "if-none-match": true, "if-modified-since": true,
	"if-unmodified-since": true, "cache-control": true, "pragma": true, "cdn-loop": true, "priority": true,
}

// NoTokens reports whether viewers need no token.
func (p *HeaderPolicy) NoTokens() bool { return p.Tokens.Load() == nil && !p.Subscribers }

// sharedHeader returns the fields that go upstream, under QueryAll, with a request whose response
// many viewers may share. Credentials are among them only if this edge does not itself authorize
// viewers: then upstream's response says whether others may have it (RFC 9111 section 3.5, and
// web.WhyCookie).
func (p *HeaderPolicy) sharedHeader(h *web.Header, gzip bool) web.Header {
	var out web.Header
	out.Grow(h.Len() + 3)
	if gzip {
		out.Add("Accept-Encoding", "gzip")
	} else {
		out.Add("Accept-Encoding", "identity")
	}
	open := p.NoTokens()
	hop := h.Joined("Connection")
	for field := range h.All() {
		if name := strings.ToLower(field.Name); p.Forwards(name, open) && !web.HasToken(hop, name) {
			p.add(&out, field.Name, field.Value)
		}
	}
	if p.Via != "" {
		out.Add("Via", p.Via)
	}
	return out
}

// add adds a viewer's field, without the cookies that open another route. Browsers send those to all paths of a host.
func (p *HeaderPolicy) add(out *web.Header, name, value string) {
	if strings.EqualFold(name, "cookie") && p.Guarded != nil && p.Guarded() {
		value = strings.TrimSpace(strings.Join(slices.DeleteFunc(strings.Split(value, ";"), isOwnCookie), ";"))
		if value == "" {
			return
		}
	}
	out.Add(name, value)
}

// isOwnCookie reports whether a cookie-pair has a token, or the login of the viewers' app.
func isOwnCookie(pair string) bool {
	name, _, _ := strings.Cut(pair, "=")
	name = strings.TrimSpace(name)
	return name == token.CookieName || name == token.SignedName || strings.HasPrefix(name, "weir-login")
}

// Forwards reports whether a request field of that name, in lower case, goes upstream with a shared
// request. Open says that viewers need no token.
func (p *HeaderPolicy) Forwards(name string, open bool) bool {
	if open && (name == "authorization" || name == "cookie" && !p.DropCookies) {
		return true
	}
	return !notForwarded[name] && !strings.HasPrefix(name, "weir-") && !strings.HasPrefix(name, "x-forwarded-") &&
		!strings.HasPrefix(name, "cmcd-") && !strings.HasPrefix(name, "sec-") && !strings.HasPrefix(name, "access-control-")
}

// ProxyHeader returns the fields that go upstream with a request that is proxied for one viewer:
// all except hop-by-hop fields, those that the edge writes itself, and those by which the request
// could reach another object than its path says.
func (p *HeaderPolicy) ProxyHeader(req *web.Request, q *Target) web.Header {
	var out web.Header
	out.Grow(req.Header.Len() + 6)
	open := p.NoTokens()
	hop := req.Header.Joined("Connection")
	for field := range req.Header.All() {
		switch name := strings.ToLower(field.Name); name {
		case "connection", "keep-alive", "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade",
			"proxy-authorization", "proxy-authenticate", "expect", "host", "via", "cdn-loop", "max-forwards",
			"forwarded", "x-real-ip", "x-host", "x-original-url", "x-rewrite-url":
		case "authorization", "cookie", "referer": // they may contain a token
			if open && (name != "cookie" || !p.DropCookies) && (name != "referer" || !strings.Contains(field.Value, subscriber.LinkPrefix)) && !web.HasToken(hop, name) {
				p.add(&out, field.Name, field.Value)
			}
		default:
			if !strings.HasPrefix(name, "weir-") && !strings.HasPrefix(name, "x-forwarded-") && !strings.HasPrefix(name, "cmcd-") && !web.HasToken(hop, name) {
				out.Add(field.Name, field.Value)
			}
		}
	}
	if req.Method == http.MethodOptions {
		if n, ok := MaxForwards(req); ok { // n > 0: the edge itself answers a request with 0
			out.Add("Max-Forwards", strconv.Itoa(n-1))
		}
	}
	out.Add("CDN-Loop", p.Loop.Add(q.CDNLoop))
	if p.Via != "" {
		out.Add("Via", joined(req.Header.Joined("Via"), p.Via))
	}
	if req.Remote.IsValid() {
		out.Add("X-Forwarded-For", req.Remote.Addr().String())
	}
	out.Add("X-Forwarded-Proto", Scheme(req))
	if req.Host != "" {
		out.Add("X-Forwarded-Host", req.Host)
	}
	return out
}

func joined(list, member string) string {
	if list == "" {
		return member
	}
	return list + ", " + member
}

// Scheme returns the URL scheme by which a request came.
func Scheme(req *web.Request) string {
	if req.TLS {
		return "https"
	}
	return "http"
}

// IsSafe reports whether a method is known to change nothing (RFC 9110 section
// 9.2.1, and the registry of methods).
func IsSafe(method string) bool {
	switch method {
	case "GET", "HEAD", "OPTIONS", "TRACE", "PROPFIND", "REPORT", "SEARCH", "QUERY":
		return true
	}
	return false
}

// IsIdempotent reports whether a request with this method may be sent again
// (RFC 9110 section 9.2.2).
func IsIdempotent(method string) bool {
	return IsSafe(method) || method == "PUT" || method == "DELETE"
}

// MaxForwards reads Max-Forwards. A malformed one is none.
func MaxForwards(req *web.Request) (int, bool) {
	n, err := strconv.ParseUint(req.Header.Get("Max-Forwards"), 10, 31)
	return int(n), err == nil
}

// IsPlaylist reports whether a Content-Type is that of a playlist or an MPD.
func IsPlaylist(contentType string) bool {
	kind, _, _ := strings.Cut(contentType, ";")
	switch strings.ToLower(strings.Trim(kind, " \t")) {
	case playlist.MIMEType, "application/x-mpegurl", "application/mpegurl", "audio/mpegurl", "audio/x-mpegurl", dash.MIMEType:
		return true
	}
	return false
}
