package exchange

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"weir/edge/internal/request"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
)

// A Route is what a route changes in requests and responses. The zero Route, the default one, changes nothing.
type Route struct {
	ID       string        // names the route's objects between edges
	Strip    string        // prefix of paths that origins do not get, without a slash at its end
	TTL      time.Duration // lifetime of origins' objects that state none; 0: they get none
	Override bool          // TTL, also 0, replaces the lifetime that they state
}

// routeField has the ID of the route in a request to a peer, and in the response of a peer that has this route.
const routeField = "Weir-Route"

// ReasonNoRoute is the reason code for requests that match no route.
const ReasonNoRoute = "no_route"

// errPeerLacksRoute counts as not asked: the peer is well, and serves other routes.
var errPeerLacksRoute = &web.Error{Status: http.StatusServiceUnavailable, Reason: request.ReasonPool,
	Err: errors.New("the peer does not have this route")}

// serve sends req, which it may change, to an origin or a peer.
func (r *Route) serve(ctx context.Context, h web.Handler, who string, req *web.Request) (*web.Response, error) {
	if who == "origin" {
		return r.serveOrigin(ctx, h, req)
	}
	if r.ID != "" {
		req.Header.Set(routeField, r.ID)
	}
	resp, err := h.Serve(ctx, req)
	if err != nil || resp.Get(request.NodeField) == "" { // the caller refuses what no edge has sent
		return resp, err
	}
	if resp.Get(routeField) != r.ID || resp.Get(request.RefusedField) == ReasonNoRoute {
		resp.Close()
		return nil, errPeerLacksRoute
	}
	hide(resp, routeField)
	return resp, nil
}

// ServePeer answers a peer's request by the handler that find returns for the ID of its route, which is "" for the
// default route. It reports false if there is none.
func ServePeer(ctx context.Context, req *web.Request, find func(id string) web.Handler) (*web.Response, bool, error) {
	id := req.Header.Get(routeField)
	h := find(id)
	if h == nil {
		return nil, false, nil
	}
	resp, err := h.Serve(ctx, req)
	if err == nil && id != "" {
		resp.Header.Set(routeField, id)
	}
	return resp, true, err
}

func (r *Route) serveOrigin(ctx context.Context, h web.Handler, req *web.Request) (*web.Response, error) {
	if rest, ok := strings.CutPrefix(req.Path, r.Strip); ok && r.Strip != "" && (rest == "" || rest[0] == '/') {
		req.Path = max(rest, "/")
		if req.Path == directory.Path { // it is for edges only
			return web.Text(http.StatusNotFound, "not found\n"), nil
		}
		if req.Sent != "" {
			segments := strings.Split(req.Sent, "/")
			req.Sent = "/" + strings.Join(segments[min(len(segments), 1+strings.Count(r.Strip, "/")):], "/")
		}
	}
	resp, err := h.Serve(ctx, req)
	if err == nil && (r.TTL > 0 || r.Override) && (req.Method == http.MethodGet || req.Method == http.MethodHead) {
		r.setLifetime(req, resp)
	}
	return resp, err
}

// setLifetime writes the lifetime into the response, so that peers, the disk and viewers all go by it.
func (r *Route) setLifetime(req *web.Request, resp *web.Response) {
	if resp.Status != http.StatusOK && resp.Status != http.StatusPartialContent && resp.Status != http.StatusNotModified {
		return
	}
	h := resp.Flatten()
	cc := web.ParseCacheControl(&h)
	stated := cc.MaxAge >= 0 || cc.SMaxAge >= 0 || cc.NoCache || h.Has("Expires")
	// With a lifetime, a response for one viewer would be shared with all.
	personal := cc.Private || cc.NoStore || len(cc.PrivateFields)+len(cc.NoCacheFields) > 0 ||
		req.Header.Has("Cookie") || req.Header.Has("Authorization") || h.Has("Set-Cookie")
	if personal || stated && !r.Override {
		return
	}
	control := fmt.Sprintf("max-age=%d", r.TTL/time.Second)
	if before := h.Joined("Cache-Control"); before != "" && !r.Override {
		control = before + ", " + control
	}
	resp.Header.Set("Cache-Control", control)
	hide(resp, "Expires")
}

// hide removes a field from a response.
func hide(resp *web.Response, name string) {
	resp.Header.Del(name)
	if resp.Get(name) != "" {
		resp.Header.Set(name, "")
	}
}
