package drm

import (
	"context"
	"crypto/subtle"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/contentkey"
	"weir/internal/transport/web"
	"weir/origin/internal/output/access"
	"weir/origin/internal/response"
)

// maxAhead is how long before its period a key is delivered. It leaves room for wrong clocks.
const maxAhead = time.Hour

// ToEdges returns a handler that delivers weir's own keys to edges, and passes all other requests on to next. It belongs
// behind the access check of the viewer listener.
func (k *Keys) ToEdges(next web.Handler) web.Handler { return k.deliver(next, k.admit) }

// ToOperators is [Keys.ToEdges] for the operator's page, whose listener has admitted the request.
func (k *Keys) ToOperators(next web.Handler) web.Handler {
	return k.deliver(next, func(*web.Request) error { return nil })
}

// admit refuses every request for a key but that of an edge, which checks what its viewers may watch.
func (k *Keys) admit(req *web.Request) error {
	s, h := k.o.Settings(), &req.Header
	loop := h.Joined("CDN-Loop") // an edge's own request names that edge alone
	switch {
	case s.Public:
		return nil
	case !contentkey.IsDirect(h) || !strings.Contains(loop, "; node=") || strings.Contains(loop, ","):
		return contentkey.Refusal(http.StatusForbidden, "this origin delivers content keys only to edges that support them and connect without a proxy (drm.public)")
	case !s.Guarded && !req.Remote.Addr().IsLoopback():
		return contentkey.Refusal(http.StatusForbidden, "this origin admits every client, so it delivers content keys only to edges on its machine: set access.mode")
	}
	return nil
}

func (k *Keys) deliver(next web.Handler, admit func(*web.Request) error) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if !contentkey.Is(req.Path) {
			return next.Serve(ctx, req)
		}
		if req.Method == http.MethodOptions {
			return response.Preflight(req, access.PullKeyHeader), nil
		}
		if err := admit(req); err != nil {
			k.quiet.Any("refused").Warn(k.o.Log, "request for a content key refused", "remote", req.Remote.Addr().String(), "error", err)
			return nil, response.ErrorForPages(err)
		}
		elements := strings.SplitN(req.Path, "/", 4)
		title := strings.Join(elements[:len(elements)-1], "/")
		var found contentkey.Found
		resp, err := contentkey.Respond(ctx, req, func(ctx context.Context, id contentkey.ID) (_ contentkey.Found, err error) {
			found, err = k.byID(ctx, title, id)
			return found, err
		})
		if err == nil && req.Method == http.MethodGet && req.Header.Has(contentkey.RequestField) {
			found.AnnounceNext(resp)
		}
		return response.ForPages(resp), response.ErrorForPages(err)
	})
}

// byID returns one of weir's own keys of a title. The ID of a vendor's key has another signature.
func (k *Keys) byID(ctx context.Context, title string, id contentkey.ID) (none contentkey.Found, _ error) {
	if k.plan.Load() == nil && !k.o.HasMetPeer() { // after a 404 the edge would not try the other origin
		return none, contentkey.Refusal(http.StatusServiceUnavailable, "this origin has not received the keys of the other one of its pair yet")
	}
	if k.plan.Load() != nil {
		p, newest, err := k.ready(ctx, title)
		if err != nil {
			return none, err
		}
		now := time.Now()
		for _, s := range newest.counting(now.Unix()) {
			want := s.keyID(title, "", id[:idHead])
			if subtle.ConstantTimeCompare(want[:], id[:]) == 1 && contentkey.StartOf(id) <= now.Add(maxAhead).Unix() {
				return contentkey.Found{Key: s.key(id), Next: nextID(p, newest, title, id)}, nil
			}
		}
	}
	return none, contentkey.Refusal(http.StatusNotFound, "this title has no such key")
}

// nextID returns the ID of the key that follows one of weir's own; zero: none does for the same tracks.
func nextID(p *plan, s *secret, title string, id contentkey.ID) contentkey.ID {
	start := p.next(contentkey.StartOf(id))
	e, _ := p.at(start)
	if !strings.HasPrefix(title, "/live/") || start == never || e.Server != "" || !slices.Contains(e.Layout.all(), contentkey.TracksOf(id)) {
		return contentkey.ID{}
	}
	s, _ = s.at(start, time.Now().Unix())
	return s.keyID(title, "", headOf(id[0], start))
}
