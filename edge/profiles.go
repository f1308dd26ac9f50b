package edge

import (
	"context"
	"errors"
	"strings"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/profiles"
	"weir/edge/subscribers"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
	"weir/token"
)

// cutPrefix returns the code of a path's link, and what follows its link or token.
func cutPrefix(path string) (code, rest string) {
	code, rest = access.CutLink(path, true)
	_, _, rest, _, _ = token.Extract(rest, "", "", "")
	return code, rest
}

// isAboutProfiles reports whether a request is for the edge's service of profiles.
func (e *Edge) isAboutProfiles(req *web.Request) bool {
	if e.opts.Profiles == nil || e.opts.Subscribers == nil || !strings.Contains(req.Path, viewerapi.Root) {
		return false
	}
	_, path := cutPrefix(req.Path)
	return e.opts.Profiles.Serves(req.Method, path)
}

func (e *Edge) serveProfiles(ctx context.Context, req *web.Request) (*web.Response, error) {
	code, path := cutPrefix(req.Path)
	r := profiles.Request{Method: req.Method, Path: path, Body: req.Body, Client: e.access.Client(req)}
	if code != "" {
		r.Account = func() (*subscribers.Account, error) { return e.access.Link(req, code) }
	} else if err := e.access.LimitAddress(req); err != nil {
		return e.reply.refuse(req, cache.Other, err), nil
	}
	resp, err := e.opts.Profiles.Respond(ctx, r)
	if errors.Is(err, profiles.ErrUnavailable) { // the service has logged why
		return e.reply.refuse(req, cache.Other, err), nil
	}
	return e.apps.finish(ctx, req, resp, err)
}
