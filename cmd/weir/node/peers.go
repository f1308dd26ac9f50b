package node

import (
	"context"
	"net/http"

	"weir/cmd/weir/node/acme"
	"weir/cmd/weir/node/admin"
	"weir/cmd/weir/node/census"
	"weir/cmd/weir/node/keys"
	"weir/cmd/weir/node/members"
	"weir/internal/web"
)

// peerHandler answers other edges on the peer listener.
type peerHandler struct {
	verify  func(*web.Request) error // that the request comes from a member of the cluster
	objects web.Handler              // what viewers of other edges ask for, and the cluster's records

	drain, revocations, sessions, streams, census, acme web.Handler
}

// Serve implements [web.Handler].
func (h *peerHandler) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	own := h.route(req)
	if own == nil {
		return h.objects.Serve(ctx, req) // which verifies it
	}
	if err := h.verify(req); err != nil {
		return web.ErrorResponse(err), nil
	}
	resp, err := own.Serve(ctx, req)
	if err != nil {
		return web.ErrorResponse(err), nil
	}
	return resp, nil
}

// route returns what answers requests of the edges themselves; nil: it is one for an object. Viewers
// may ask for any path: a request on behalf of one has CDN-Loop.
func (h *peerHandler) route(req *web.Request) web.Handler {
	switch {
	case req.Path == streamsPath && req.Method == http.MethodPost:
		return h.streams
	case req.Path == census.Path && req.Method == http.MethodPost:
		return h.census
	case req.Path == acme.Path && req.Method == http.MethodPost:
		return h.acme
	case req.Path == admin.PeerDrainPath && req.Method == http.MethodPost && !req.Header.Has("CDN-Loop"):
		return h.drain
	case req.Method != http.MethodGet || req.Header.Has("CDN-Loop"):
		return nil
	case req.Path == keys.RevocationsPath:
		return h.revocations
	case req.Path == members.SessionsPath:
		return h.sessions
	}
	return nil
}
