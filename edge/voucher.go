package edge

import (
	"context"
	"strings"
	"time"

	"weir/edge/reach"
	"weir/internal/transport/web"
)

// voucherPrefix begins the query of a listed page that another edge has sent here. After a redirect between two other
// sites, a browser sends "Origin: null" (Fetch, 2.2.5). The voucher says which origin the first edge has seen.
const voucherPrefix = "weir_page="

func hasVoucher(req *web.Request) bool { return strings.HasPrefix(req.Query, voucherPrefix) }

// serveVouched serves a request as one of the origin in its voucher, so this edge's own rules for CORS apply.
func (d *dispatcher) serveVouched(ctx context.Context, req *web.Request) (*web.Response, error) {
	table := d.redirector.table()
	if table == nil {
		return d.Serve(ctx, req)
	}
	voucher, query, _ := strings.Cut(req.Query[len(voucherPrefix):], "&")
	req.Query = query
	origin := d.redirector.redeem(req, table.Secrets, voucher)
	resp, err := d.Serve(ctx, req)
	if err == nil && origin != "" && resp.Get(web.AllowOrigin) == origin {
		resp.Header.Set(web.AllowOrigin, "null")
		resp.Header.Set("Cache-Control", "private, no-store")
		resp.MakePrivate()
	}
	return resp, err
}

// redeem restores and returns the origin of a request; "": there is none to restore.
func (r *redirector) redeem(req *web.Request, secrets reach.Secrets, voucher string) string {
	if req.Header.Get("Origin") != "null" { // the player reloads the URL that it was sent to
		return ""
	}
	origin := secrets.Redeem(voucher, reach.Page{Client: r.access.Client(req), Path: req.Path}, time.Now())
	if origin == "" {
		return ""
	}
	req.Header.Del("Cookie") // else a hostile page could use the voucher of another client with the viewer's IP address
	if r.queryAll {
		req.Header.Del("Authorization")
	}
	req.Header.Set("Origin", origin)
	return origin
}
