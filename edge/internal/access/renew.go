package access

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"weir/internal/transport/web"
	"weir/token"
)

// applySignedToken sets what a token of RFC 9246 implies for the response: whether it renews the token,
// and how.
func (a *Control) applySignedToken(q *Request, c *token.Claims) {
	q.ThisHostOnly = true
	if c.Signed.Transport == 0 || a.opts.RenewWith == nil || !a.opts.RenewWith().CanSign() {
		return
	}
	if c.Signed.Transport == 2 {
		q.Renewable = c // only if the response is a redirect
		return
	}
	if _, ok := cookiePath(q.Path, c.Signed.Depth); !ok {
		return
	}
	q.HandsDownToken = false // the cookie is sent for all URIs of the playlist
	if c.Due(q.Carrier, time.Now()) {
		q.Renewable = c
	}
}

// Renew adds the renewed token to the response, in a cookie or in the query of a redirect (RFC 9246
// section 3.1), and makes the response private.
func (a *Control) Renew(req *web.Request, resp *web.Response, q *Request, now time.Time) {
	inQuery, location := q.Renewable.Signed.Transport == 2, resp.Get("Location")
	path, ok := cookiePath(q.Path, q.Renewable.Signed.Depth)
	if resp.Status >= http.StatusBadRequest || !inQuery && !ok || inQuery && (location == "" || resp.Status/100 != 3) {
		return
	}
	if inQuery {
		if u, err := url.Parse(location); err != nil || u.Host != "" && !q.Renewable.Signed.Opens(u) {
			return // the token is not valid there, and must not be leaked to another host
		}
	}
	next, err := token.RenewSigned(a.opts.RenewWith(), q.Token, q.Renewable, now)
	if err != nil {
		if ok, before := a.quiet.Allow("renew", time.Second); ok {
			a.opts.Log.Warn("viewer token not renewed", "error", err, "suppressed", before)
		}
		return
	}
	if inQuery {
		to, fragment, more := strings.Cut(location, "#")
		sign := "?"
		if strings.Contains(to, "?") {
			sign = "&"
		}
		if more {
			fragment = "#" + fragment
		}
		resp.Header.Set("Location", to+sign+token.SignedName+"="+next+fragment)
		makePrivate(resp)
		return
	}
	cookie := http.Cookie{Name: token.SignedName, Value: next, Path: a.SubPath(req) + path, HttpOnly: true, MaxAge: int(q.Renewable.Signed.Renew / time.Second)}
	if q.tls {
		// Pages of other sites play, too. Each has a partitioned cookie: browsers send others to this
		// host no more.
		cookie.Secure, cookie.SameSite, cookie.Partitioned = true, http.SameSiteNoneMode, true
	}
	resp.Header.Set("Set-Cookie", cookie.String())
	makePrivate(resp)
}

// makePrivate keeps a response out of all caches. Its body and validators stay as they are.
func makePrivate(resp *web.Response) {
	resp.Header.Set("Cache-Control", "private, no-store")
	resp.Header.Set("Expires", "")
	resp.MakePrivate()
}

// cookiePath returns the first segments of a path for the Path attribute of a cookie. False: the path
// has fewer segments (cdnistd), or a cookie cannot express it.
func cookiePath(path string, segments int) (string, bool) {
	if strings.Contains(path, ";") {
		return "", false
	}
	end := 1
	for range segments {
		next := strings.IndexByte(path[end:], '/')
		if next < 0 {
			if end == len(path) || strings.Count(path, "/") != segments {
				return "", false
			}
			return web.EscapePath(path), true
		}
		end += next + 1
	}
	return web.EscapePath(path[:end]), true
}
