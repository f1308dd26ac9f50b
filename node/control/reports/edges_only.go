package reports

import (
	"context"
	"slices"

	"weir/internal/protocol/contentkey"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/secrets"
)

// IsEdge reports whether an edge has sent a request. Where the origin has no secret for it to prove, it has to come without a
// proxy, and to an open origin from that origin's machine.
func IsEdge(req *web.Request, cfg *config.Origin) bool {
	switch {
	case TrustOfEdge(req, cfg.Subscribers.Secrets(), cfg.Access.Keys) >= Doubtful:
		return true
	case cfg.Access.Mode == config.AccessPullKey, cfg.Subscribers.On(), !contentkey.IsDirect(&req.Header):
		return false
	}
	return cfg.Access.Mode != config.AccessOpen || req.Remote.Addr().IsLoopback()
}

// SendsKeyOfCDN reports whether a request has a pull key that the config gives to a CDN.
func SendsKeyOfCDN(req *web.Request, cfg *config.Origin) bool {
	return slices.ContainsFunc(cfg.Access.Keys, func(k config.Secret) bool { return IsOfCDN(k.Name) && secrets.SendsPullKey(req, k.Secret) })
}

// SecretsOfEdges returns those for which an origin seals what only edges may have. A CDN may have the edges' pull key, so that
// counts only where there is nothing better.
func SecretsOfEdges(cfg *config.Origin) (all []string) {
	if cfg.Subscribers.On() {
		return cfg.Subscribers.Secrets()
	}
	for _, k := range cfg.Access.Keys {
		if !IsOfCDN(k.Name) {
			all = append(all, k.Secret)
		}
	}
	return all
}

// AsEdge returns a handler whose requests for the directory pass [IsEdge] by some secrets.
func AsEdge(origin web.Handler, proven ...string) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Path == directory.Path {
			req = req.Clone()
			req.Header.Set(contentkey.RequestField, "1")
			Prove(&req.Header, proven...)
		}
		return origin.Serve(ctx, req)
	})
}
