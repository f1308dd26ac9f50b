package edge

import (
	"context"
	"net/netip"
	"strings"
	"time"

	"weir/edge/reach"
	"weir/internal/transport/web"
	"weir/token"
)

// voucherPrefix begins the query of a page that another edge has sent here. After a redirect between two other sites, a
// browser sends "Origin: null" (Fetch, 2.2.5). The voucher says which origin the first edge has seen.
const voucherPrefix = "weir_page="

func hasVoucher(req *web.Request) bool { return strings.HasPrefix(req.Query, voucherPrefix) }

func pageOf(req *web.Request, client netip.Addr) reach.Page {
	cookie, _, _, _, _ := token.Extract("/", "", req.Header.Joined("Cookie"), "")
	return reach.Page{Client: client, Path: req.Path, Origin: req.Header.Get("Origin"), Cookie: cookie}
}

// serveVouched serves a request as one of the origin in its voucher, so this edge's own rules for CORS apply.
func (d *dispatcher) serveVouched(ctx context.Context, req *web.Request) (*web.Response, error) {
	origin := d.redirector.redeem(req)
	resp, err := d.Serve(ctx, req)
	if err == nil && origin != "" && resp.Get(web.AllowOrigin) == origin {
		resp.Header.Set(web.AllowOrigin, "null")
		resp.Header.Set("Cache-Control", "private, no-store")
		resp.MakePrivate()
	}
	return resp, err
}

// redeem removes the voucher from a request, and restores and returns its origin; "": there is none to restore.
func (r *redirector) redeem(req *web.Request) string {
	table := r.table()
	if table == nil {
		return ""
	}
	voucher, query, _ := strings.Cut(req.Query[len(voucherPrefix):], "&")
	req.Query = query
	if req.Header.Get("Origin") != "null" { // the player reloads the URL that it was sent to
		return ""
	}
	origin, withCookie := table.Secrets.Redeem(voucher, pageOf(req, r.access.Client(req)), time.Now())
	if origin == "" {
		return ""
	}
	if !withCookie { // or somebody at the viewer's address could lend their own voucher to a hostile page
		req.Header.Del("Cookie")
		if r.queryAll {
			req.Header.Del("Authorization")
		}
	}
	req.Header.Set("Origin", origin)
	return origin
}
