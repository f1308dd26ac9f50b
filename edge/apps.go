package edge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/apps"
	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// An appServer responds to IPTV apps and to subscribers' requests for the catalogue. It is the [apps.Edge] of an Edge.
type appServer struct {
	*apps.Server
	e       *Edge
	parser  *request.Parser
	lineups *apps.Follower
}

func newAppServer(e *Edge, parser *request.Parser) *appServer {
	a, file := &appServer{e: e, parser: parser}, e.opts.LineupFile
	if e.route.parent != nil {
		file = ""
	}
	a.lineups = apps.NewFollower(a, file, e.opts.Log)
	a.Server = apps.New(apps.Options{Edge: a, Lineups: a.lineups, Writer: e.writer, Links: e.opts.Subscribers != nil, Xtream: func() *time.Location {
		if e.opts.Xtream == nil || e.opts.Subscribers == nil {
			return nil
		}
		return e.opts.Xtream()
	}})
	return a
}

// Lineup returns the last good lineup of the origins, or nil. It is for cmd/weir.
func (e *Edge) Lineup() *lineup.Lineup { return e.apps.lineups.Load() }

// RunLineup keeps that lineup current while there are subscribers, until ctx is done.
func (e *Edge) RunLineup(ctx context.Context) error {
	e.apps.lineups.Run(ctx)
	return nil
}

// respond responds to a request of a kind.
func (a *appServer) respond(ctx context.Context, kind apps.Kind, req *web.Request) (*web.Response, error) {
	resp, err := a.Respond(ctx, kind, req)
	if errors.Is(err, apps.ErrForeign) {
		return a.Serve(ctx, req)
	}
	a.e.reply.metrics.apps.WithLabelValues(string(kind)).Inc()
	if err == nil && kind == apps.CatchUp {
		resp.Header.Set("Location", a.e.SubPath(req)+resp.Get("Location"))
	}
	if err == nil && kind == apps.Media && resp.Status != http.StatusFound { // it is one of the edge's own
		return resp, nil
	}
	if kind == apps.Media { // an app may have put the password anywhere in it
		req = req.Clone()
		req.Path = "/***"
	}
	resp, err = a.finish(ctx, req, resp, err)
	return a.e.restrictCaching(&parsedRequest{}, resp), err
}

// finish does for the result of package apps what the edge does for all its responses.
func (a *appServer) finish(ctx context.Context, req *web.Request, resp *web.Response, err error) (*web.Response, error) {
	reply := a.e.reply
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case web.StatusOf(err) < http.StatusInternalServerError, errors.Is(err, subscribers.ErrLoading):
		return reply.refuse(req, cache.Other, err), nil
	default:
		return reply.fail(req, &parsedRequest{Request: access.Request{Target: request.Target{Class: cache.Other, Path: req.Path}}}, err), nil
	}
	if req.Method != http.MethodPost {
		resp = web.Select(req, resp)
	}
	reply.cors.add(req, resp)
	reply.count(cache.Other, outcome(cache.Hit), resp.Status)
	return resp, nil
}

// Subscribers implements [apps.Edge].
func (a *appServer) Subscribers() bool {
	return a.e.opts.Subscribers != nil && a.e.opts.Subscribers.Len() > 0
}

// Login implements [apps.Edge].
func (a *appServer) Login(req *web.Request, name, password string) (*apps.Account, error) {
	account, err := a.e.access.Login(req, name, password)
	if err != nil {
		return nil, err
	}
	own, q := req.Clone(), &parsedRequest{}
	own.Path, own.Sent, own.Query = subscriber.LinkPrefix+account.Code+request.ListPath, "", ""
	if err := a.e.access.Parse(own, &q.Request); err != nil {
		return nil, err
	}
	q.Grant.Account, q.Grant.Claims = account, &account.Claims
	v, err := a.viewer(req, q, a.e.access.View(req, &q.Request, false))
	return &apps.Account{Viewer: *v, Subscriber: account.Subscriber, Refusal: account.Active(time.Now()),
		Playing: func() int { return a.e.access.Streams(account) }}, err
}

// Admit implements [apps.Edge].
func (a *appServer) Admit(ctx context.Context, req *web.Request) (*apps.Viewer, error) {
	q := &parsedRequest{}
	if err := a.e.access.Parse(req, &q.Request); err != nil {
		return nil, err
	}
	err := a.e.access.Enter(req, &q.Request)
	if a.e.access.MayAdmitLater(err) {
		err = a.e.access.AdmitAfterWait(ctx, req, &q.Request, err)
	}
	if err != nil {
		return nil, err
	}
	return a.viewer(req, q, a.e.access.View(req, &q.Request, false))
}

func (a *appServer) viewer(req *web.Request, q *parsedRequest, view access.View) (v *apps.Viewer, err error) {
	v = &apps.Viewer{Opens: view.Opens, Reach: view.Reach, Guest: view.Guest, Free: view.Free, Barred: view.Barred}
	v.Prefix, v.Query = tokenInList(req, q)
	if q.Grant.Claims != nil {
		v.Streams = q.Grant.Claims.Streams
	}
	if account := q.Grant.Account; account != nil && !account.Claims.Most.Any() {
		v.Most = account.Claims.Most
		v.Reach += fmt.Sprint(" up to ", v.Most)
	}
	v.PublicSite = a.e.access.IsPublicSite(req)
	v.Site, err = a.e.access.Site(req, &q.Request)
	return v, err
}

// Fetch implements [apps.Edge].
func (a *appServer) Fetch(ctx context.Context, path string) (*web.Response, error) {
	if a.e.onlyRoutes() { // the lineup comes from the first route that admits subscribers
		for _, r := range a.e.routes.all() {
			if r.settings.Subscribers {
				return r.edge.apps.Fetch(ctx, path)
			}
		}
		return nil, errNoRoute
	}
	target := a.parser.Own(path)
	o, ok := a.e.live.Lookup(&target)
	if !ok {
		found := a.e.live.Get(ctx, &target)
		o = found.Object
		if found.Err != nil {
			return nil, request.StatusError(found.Err)
		}
	}
	resp := o.Response(time.Now())
	o.Release()
	return a.e.reply.present(ctx, &web.Request{Method: http.MethodGet, Path: path}, &target, resp, recipient{})
}

// Serve implements [apps.Edge]. The path may belong to another route than the app's URL did.
func (a *appServer) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	e, err := cmp.Or(a.e.route.parent, a.e).routeOf(req.Host, req.Path)
	if err != nil {
		return e.reply.refuse(req, cache.Other, err), nil
	}
	return e.serve(ctx, req)
}
