package edge

import (
	"context"
	"net/http"
	"strings"

	"weir/edge/internal/access"
	"weir/edge/internal/apps"
	"weir/edge/internal/browse"
	"weir/edge/internal/overload"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// A browseServer responds to the operations of the viewers' API that list and find titles.
type browseServer struct {
	api    *browse.Server
	access *access.Control
	reply  *responder
}

func newBrowseServer(s *routeSpec, source *apps.Server, backend *appBackend, reply *responder) *browseServer {
	service := func() (about viewerapi.Service) {
		if s.opts.Service != nil {
			about = s.opts.Service()
		}
		about.Login = backend.Subscribers()
		return about
	}
	o := browse.Options{Source: source, Service: service, Watched: s.watched,
		Admit: backend.Admit, Limit: backend.access.LimitAddress, Log: s.opts.Log, HasMemory: s.opts.HasMemory}
	if s.opts.Subscribers != nil && s.opts.Profiles != nil {
		o.Neighbours = s.opts.Profiles.Neighbours
	}
	return &browseServer{api: browse.New(o), access: backend.access, reply: reply}
}

// serves reports whether a path is that of such an operation.
func (s *browseServer) serves(path string) bool { return s.api.Has(path) }

// serve responds to an app that browses the catalogue by the viewers' API.
func (s *browseServer) serve(ctx context.Context, req *web.Request, q *parsedRequest) (*web.Response, error) {
	s.reply.metrics.apps.WithLabelValues(browsingKind).Inc()
	resp, err := s.api.Respond(ctx, req, q.Path)
	resp, err = s.reply.finish(ctx, req, resp, err)
	s.access.GiveWay(req, resp, overload.List)
	return resp, err
}

// takesForm reports whether a request is a POST with the parameters of such an operation.
func (s *browseServer) takesForm(req *web.Request) bool {
	if req.Method != http.MethodPost || !strings.Contains(req.Path, viewerapi.Root) {
		return false
	}
	_, path := cutPrefix(req.Path)
	return s.api.TakesForm(path)
}

// serveForm responds to such a POST. It only reads, so it is admitted and limited as a GET is.
func (s *browseServer) serveForm(ctx context.Context, req *web.Request) (*web.Response, error) {
	read := *req
	read.Method, read.Body = http.MethodGet, nil
	_, path := cutPrefix(req.Path)
	s.reply.metrics.apps.WithLabelValues(browsingKind).Inc()
	resp, err := s.api.RespondToForm(ctx, &read, path, req.Body)
	resp, err = s.reply.finish(ctx, req, resp, err)
	s.access.GiveWay(req, resp, overload.List)
	return resp, err
}
