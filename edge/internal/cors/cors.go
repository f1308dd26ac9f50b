// Package cors decides which web pages may read an edge's responses (Fetch, 3.2).
//
// It promises that no page of another site reads what a viewer's cookie opens, unless the operator has listed it.
package cors

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"weir/edge/internal/access"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A Policy lets web pages read responses (Fetch, 3.2). Its header fields are added after the cache, so that
// cached responses are the same for all web origins.
type Policy struct {
	origins         []string // may read with credentials; nil: all may read without, and pages of this edge's site with credentials
	forwardsCookies bool     // cookies are forwarded to upstream, whose response may differ by viewer
	log             *slog.Logger
	told            sync.Once
}

// New returns the policy for a list of web origins, which may be empty.
func New(origins []string, forwardsCookies bool, log *slog.Logger) (*Policy, error) {
	for _, o := range origins {
		u, err := url.Parse(o)
		if err != nil || u.Scheme == "" || u.Host == "" || o != u.Scheme+"://"+u.Host {
			return nil, fmt.Errorf("edge: CORS origin %q is not of the form https://host or https://host:port", o)
		}
	}
	return &Policy{origins: slices.Clone(origins), forwardsCookies: forwardsCookies, log: log}, nil
}

// Add adds the CORS fields to a response, in place of upstream's.
func (c *Policy) Add(req *web.Request, resp *web.Response) {
	if resp.Get("Access-Control-Allow-Credentials") != "" {
		resp.Header.Set("Access-Control-Allow-Credentials", "")
	}
	origin := ""
	if len(c.origins) > 0 {
		if o := req.Header.Get("Origin"); c.Lists(o) {
			origin = o
		} else if o != "" {
			c.told.Do(func() {
				c.log.Info("browser denies a page the response: add its origin to cors.origins", "url", o)
			})
		}
	} else {
		origin = c.sameSite(req, resp.Status)
		if origin == "" {
			request.PutField(resp, web.AllowOrigin, "*")
			request.PutField(resp, web.ExposeHeaders, web.ExposedHeaders)
			return
		}
	}
	AllowOrigin(resp, origin)
}

// AllowOrigin lets a web origin read a response with credentials; "": none may.
func AllowOrigin(resp *web.Response, origin string) {
	// "If Access-Control-Allow-Origin is set to … a particular origin … `Vary`"
	// must say so, also to those who get none (Fetch, 3.2.5).
	switch vary := resp.Joined("Vary"); {
	case vary == "":
		resp.Header.Set("Vary", "Origin")
	case vary == "Accept-Encoding":
		resp.Header.Set("Vary", "Accept-Encoding, Origin") // the usual case, without concatenation
	case !web.HasToken(vary, "Origin"):
		resp.Header.Set("Vary", vary+", Origin")
	}
	request.PutField(resp, web.AllowOrigin, origin)
	if origin != "" {
		resp.Header.Set("Access-Control-Allow-Credentials", "true")
		request.PutField(resp, web.ExposeHeaders, web.ExposedHeaders)
	}
}

// HonoursMark reports whether [access.CORSMark] has an effect. A listed page needs none, and a path that is forwarded to
// upstream has none.
func (c *Policy) HonoursMark() bool { return len(c.origins) == 0 && !c.forwardsCookies }

// IsMarked is false behind a proxy. That may admit viewers by its own cookie, and other pages must not read what it opens.
func (c *Policy) IsMarked(req *web.Request) bool {
	return access.HasCORSMark(req.Path) && c.HonoursMark() && !access.ShowsProxy(req)
}

// Lists reports whether a web origin is configured, by its name or by a pattern such as
// "https://*.example.com".
func (c *Policy) Lists(origin string) bool {
	return slices.ContainsFunc(c.origins, func(o string) bool {
		scheme, host, wild := strings.Cut(o, "*.")
		return o == origin || wild && strings.HasPrefix(origin, scheme) && strings.HasSuffix(origin, "."+host) && len(origin) >= len(o)
	})
}

// sameSite returns the web origin of a page that may read the response to a request with cookies
// although it is not configured: a page of this edge's own site, which alone can set a cookie for it.
// "*" only allows requests without cookies (Fetch, 3.2.5), and any other page could read whatever the
// viewer's cookie opens.
//
// Browsers send the site of a page (Fetch Metadata, 2.3), but not to hosts without TLS. There, cookies
// are not sent for pages of other sites: that takes SameSite=None, which requires Secure.
func (c *Policy) sameSite(req *web.Request, status int) string {
	if c.forwardsCookies {
		return ""
	}
	cookies := req.Header.Has("Cookie")
	if !cookies && status != http.StatusForbidden && req.Method != http.MethodOptions {
		return ""
	}
	origin := req.Header.Get("Origin")
	if origin == "" || origin == "null" {
		return ""
	}
	switch site := req.Header.Get("Sec-Fetch-Site"); {
	case site == "cross-site":
		if cookies {
			c.told.Do(func() {
				c.log.Warn("browser denies a page of another site the response to a request with cookies: add its origin to cors.origins", "url", origin)
			})
		}
		return ""
	case site == "" && status == http.StatusForbidden && !cookies:
		return "" // probably a request without cookies
	}
	return origin
}

// HasList reports whether only the configured web origins may read responses.
func (c *Policy) HasList() bool { return len(c.origins) > 0 }

// IsCrossSite reports whether a browser says that a request is from a page of another site.
func IsCrossSite(req *web.Request) bool { return req.Header.Get("Sec-Fetch-Site") == "cross-site" }

// IsSameSiteScript reports whether a request with cookies and an Origin is from the edge's own site: see [Policy.sameSite].
func IsSameSiteScript(req *web.Request) bool {
	return req.Header.Get("Origin") != "null" && !IsCrossSite(req)
}
