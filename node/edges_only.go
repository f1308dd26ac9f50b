package node

import (
	"context"
	"net/http"

	"weir/internal/protocol/contentkey"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
	"weir/node/control/reports"
)

// forEdges returns a handler that keeps the directory, which names hidden titles, and content keys from all but edges.
// The access check also admits CDNs, and with them every stranger.
func (d *delivery) forEdges(next web.Handler) web.Handler {
	withDirectory := d.directory.Before(next)
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		switch {
		case req.Path == directory.Path && reports.IsEdge(req, d.config()):
			return withDirectory.Serve(ctx, req)
		case contentkey.Is(req.Path) && !d.config().DRM.Public && reports.SendsKeyOfCDN(req, d.config()):
			return nil, contentkey.Refusal(http.StatusForbidden, "this origin delivers no content keys for a pull key that has cdn in its name (drm.public)")
		}
		return next.Serve(ctx, req)
	})
}
