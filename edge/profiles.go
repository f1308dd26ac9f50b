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

// A profileServer passes requests about subscribers' profiles, and logins by code, to their service.
type profileServer struct {
	service *profiles.Service // nil: the route has no profiles
	access  *access.Control
	reply   *responder
}

func newProfileServer(o *Options, control *access.Control, reply *responder) *profileServer {
	s := &profileServer{access: control, reply: reply}
	if o.Subscribers != nil {
		s.service = o.Profiles
	}
	return s
}

// serves reports whether a request is for the edge's service of profiles.
func (s *profileServer) serves(req *web.Request) bool {
	if s.service == nil || !strings.Contains(req.Path, viewerapi.Root) {
		return false
	}
	_, path := cutPrefix(req.Path)
	return s.service.Serves(req.Method, path)
}

func (s *profileServer) serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	code, path := cutPrefix(req.Path)
	r := profiles.Request{Method: req.Method, Path: path, Body: req.Body, Client: s.access.Client(req), Player: req.Header.Get("User-Agent")}
	if code != "" {
		r.Account = func() (*subscribers.Account, error) { return s.access.Link(req, code) }
	} else if err := s.access.LimitAddress(req); err != nil {
		return s.reply.Refuse(req, cache.Other, err), nil
	}
	resp, err := s.service.Respond(ctx, r)
	if errors.Is(err, profiles.ErrUnavailable) || errors.Is(err, profiles.ErrUnconfirmed) { // the service has logged why
		return s.reply.Refuse(req, cache.Other, err), nil
	}
	return s.reply.finish(ctx, req, resp, err)
}
