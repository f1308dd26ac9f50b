package edge

import (
	"fmt"

	"weir/edge/internal/access"
	"weir/edge/internal/apps"
	"weir/internal/transport/web"
	"weir/token"
)

// appViewer describes an admitted viewer to package apps.
func appViewer(c *access.Control, req *web.Request, q *parsedRequest, view access.View) (v *apps.Viewer, err error) {
	v = &apps.Viewer{Opens: view.Opens, Reach: view.Reach, Guest: view.Guest, Free: view.Free, Barred: view.Barred, AgeLimit: view.AgeLimit}
	v.Prefix, v.Query = tokenInList(req, q)
	if q.Grant.Claims != nil {
		v.Streams = q.Grant.Claims.Streams
	}
	if account := q.Grant.Account; account != nil && !account.Claims.Most.Any() {
		v.Most = account.Claims.Most
		v.Reach += fmt.Sprint(" up to ", v.Most)
	}
	v.PublicSite = c.IsPublicSite(req)
	v.Site, err = c.Site(req, &q.Request)
	return v, err
}

// tokenInList returns how the URLs of a list carry the viewer's token. Apps send the header fields of the list's
// request with no other, so a token from there goes into the path.
func tokenInList(req *web.Request, q *parsedRequest) (prefix, query string) {
	switch {
	case q.Grant.Claims == nil:
		return "", ""
	case q.Carrier == token.Query, q.Carrier == token.SignedQuery:
		return "", "?" + q.Parameter() + "=" + q.Token
	case q.Carrier == token.Cookie && mayBeScript(req):
		return "", "" // a page's script asks: it must not learn an HttpOnly cookie, which the browser sends anyway
	}
	return q.Prefix(), ""
}

// mayBeScript reports whether a page's script may have sent a request. Browsers send Sec-Fetch-Dest only to secure
// origins.
func mayBeScript(req *web.Request) bool {
	dest := req.Header.Get("Sec-Fetch-Dest")
	return req.Header.Has("Origin") || dest == "empty" || dest == "" && req.Header.Has("Referer")
}
