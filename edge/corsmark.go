package edge

import (
	"context"

	"weir/edge/internal/cors"
	"weir/internal/transport/web"
)

// serveMarked serves a request that has [access.CORSMark], and names its page where the response would allow any.
func (d *dispatcher) serveMarked(ctx context.Context, req *web.Request) (*web.Response, error) {
	origin := req.Header.Get("Origin")
	// A page that may not read what the cookies open reads what the token in its URL opens. That is so after each redirect,
	// when its Origin is "null" (Fetch, 2.2.5).
	if origin != "" && !cors.IsSameSiteScript(req) {
		req.Header.Del("Cookie")
	}
	resp, err := d.Serve(ctx, req)
	if err == nil && origin != "" && !req.Header.Has("Cookie") && resp.Get(web.AllowOrigin) == "*" {
		cors.AllowOrigin(resp, origin)
	}
	return resp, err
}
