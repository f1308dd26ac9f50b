package placement

import (
	"context"
	"strings"
	"time"

	"weir/edge/reach"
	"weir/internal/transport/web"
)

// signedOriginPrefix begins the query of a listed page that another edge has sent here. After a redirect between two other
// sites, a browser sends "Origin: null" (Fetch, 2.2.5). So the first edge signs the origin that it has seen.
const signedOriginPrefix = "weir_page="

// HasSignedOrigin reports whether a request is for [Placer.ServeSignedOrigin].
func HasSignedOrigin(req *web.Request) bool { return strings.HasPrefix(req.Query, signedOriginPrefix) }

// ServeSignedOrigin has next serve a request as one of its signed origin, so this edge's own rules for CORS apply.
func (p *Placer) ServeSignedOrigin(ctx context.Context, req *web.Request, next web.Handler) (*web.Response, error) {
	table := p.redirector.table()
	if table == nil {
		return next.Serve(ctx, req)
	}
	signed, query, _ := strings.Cut(req.Query[len(signedOriginPrefix):], "&")
	req.Query = query
	origin := p.redirector.restoreOrigin(req, table.Secrets, signed)
	resp, err := next.Serve(ctx, req)
	if err == nil && origin != "" && resp.Get(web.AllowOrigin) == origin {
		resp.Header.Set(web.AllowOrigin, "null")
		resp.Header.Set("Cache-Control", "private, no-store")
		resp.MakePrivate()
	}
	return resp, err
}

// restoreOrigin restores and returns the origin of a request; "": there is none to restore.
func (r *redirector) restoreOrigin(req *web.Request, secrets reach.Secrets, signed string) string {
	if req.Header.Get("Origin") != "null" { // the player reloads the URL that it was sent to
		return ""
	}
	origin := secrets.VerifyOrigin(signed, reach.Page{Client: r.access.Client(req), Path: req.Path}, time.Now())
	if origin == "" {
		return ""
	}
	req.Header.Del("Cookie") // else a hostile page could use the signed origin of another client with the viewer's IP address
	if r.queryAll {
		req.Header.Del("Authorization")
	}
	req.Header.Set("Origin", origin)
	return origin
}
