package edge

import (
	"context"
	"errors"
	"net/http"
	"time"

	"weir/edge/internal/apps"
	"weir/edge/internal/overload"
	"weir/edge/internal/personal"
	"weir/edge/internal/placement"
	"weir/internal/transport/web"
)

// An appServer responds to the URLs of IPTV apps.
type appServer struct {
	api     *apps.Server
	lineups *apps.Follower
	backend *appBackend
	sharing *sharingPolicy
	reply   *responder
}

func newAppServer(
	o *Options, backend *appBackend, writer *personal.Writer, sharing *sharingPolicy, reply *responder,
) *appServer {
	xtream := o.Xtream
	if xtream == nil || o.Subscribers == nil {
		xtream = func() *time.Location { return nil }
	}
	lineups := apps.NewFollower(backend, o.LineupFile, o.Log)
	api := apps.New(apps.Options{Edge: backend, Lineups: lineups, Writer: writer, Links: o.Subscribers != nil,
		ForeignRights: !backend.isDefault, Xtream: xtream, Refused: reply.refusals.ofRequest, LoginFailed: reply.refusals.ofLogin, Registerer: o.Registerer})
	return &appServer{api: api, lineups: lineups, backend: backend, sharing: sharing, reply: reply}
}

// kindOf returns what an app requests, or [apps.None] for one of weir's own paths.
func (a *appServer) kindOf(req *web.Request) apps.Kind { return a.api.KindOf(req) }

// serve responds to a request of a kind.
func (a *appServer) serve(ctx context.Context, kind apps.Kind, req *web.Request) (*web.Response, error) {
	resp, err := a.api.Respond(ctx, kind, req)
	if errors.Is(err, apps.ErrForeign) {
		return a.backend.Serve(ctx, req)
	}
	a.reply.metrics.apps.WithLabelValues(string(kind)).Inc()
	if err == nil && (kind == apps.CatchUp || kind == apps.Form) {
		resp.Header.Set("Location", a.backend.access.SubPath(req)+resp.Get("Location"))
	}
	if err == nil && kind == apps.Media && (resp.Status != http.StatusFound || placement.LeadsToAnotherEdge(resp)) { // it is one of the edge's own
		return resp, nil
	}
	if kind == apps.Media { // an app may have put the password anywhere in it
		req = req.Clone()
		req.Path = "/***"
	}
	resp, err = a.reply.finish(ctx, req, resp, err)
	switch {
	case kind == apps.API && apps.IsGuide(req):
		a.backend.access.GiveWay(req, resp, overload.Extra)
	case kind == apps.API, kind == apps.HDHomeRun:
		a.backend.access.GiveWay(req, resp, overload.List)
	}
	return a.sharing.restrictCaching(&parsedRequest{}, resp), err
}
