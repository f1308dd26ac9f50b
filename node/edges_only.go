package node

import (
	"context"
	"net/http"
	"slices"

	"weir/internal/protocol/contentkey"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/node/control/secrets"
)

// forEdges returns a handler that keeps the directory, which names hidden titles, and content keys from all but edges.
// The access check also admits CDNs, and with them every stranger.
func (d *delivery) forEdges(next web.Handler) web.Handler {
	withDirectory := d.directory.Before(next)
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		switch {
		case req.Path == directory.Path && isEdge(req, d.config()):
			return withDirectory.Serve(ctx, req)
		case contentkey.Is(req.Path) && !d.config().DRM.Public && sendsKeyOfCDN(req, d.config()):
			return nil, contentkey.Refusal(http.StatusForbidden, "this origin delivers no content keys for a pull key that has cdn in its name (drm.public)")
		}
		return next.Serve(ctx, req)
	})
}

// isEdge reports whether an edge has sent a request. Where the origin has no secret for it to prove, it has to come without a
// proxy, and to an open origin from that origin's machine.
func isEdge(req *web.Request, cfg *config.Origin) bool {
	switch {
	case reports.TrustOfEdge(req, cfg.Subscribers.Secrets(), cfg.Access.Keys) >= reports.Doubtful:
		return true
	case cfg.Access.Mode == config.AccessPullKey, cfg.Subscribers.On(), !contentkey.IsDirect(&req.Header):
		return false
	}
	return cfg.Access.Mode != config.AccessOpen || req.Remote.Addr().IsLoopback()
}

// sendsKeyOfCDN reports whether a request has a pull key that the config gives to a CDN.
func sendsKeyOfCDN(req *web.Request, cfg *config.Origin) bool {
	return slices.ContainsFunc(cfg.Access.Keys, func(k config.Secret) bool { return reports.IsOfCDN(k.Name) && secrets.SendsPullKey(req, k.Secret) })
}

// secretsOfEdges returns those for which an origin seals what only edges may have. A CDN may have the edges' pull key, so that
// counts only where there is nothing better.
func secretsOfEdges(cfg *config.Origin) (all []string) {
	if cfg.Subscribers.On() {
		return cfg.Subscribers.Secrets()
	}
	for _, k := range cfg.Access.Keys {
		if !reports.IsOfCDN(k.Name) {
			all = append(all, k.Secret)
		}
	}
	return all
}

// asEdge returns a handler whose requests for the directory pass [isEdge] by some secrets.
func asEdge(origin web.Handler, proven ...string) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Path == directory.Path {
			req = req.Clone()
			req.Header.Set(contentkey.RequestField, "1")
			reports.Prove(&req.Header, proven...)
		}
		return origin.Serve(ctx, req)
	})
}
