package edge

import (
	"context"
	"time"

	"weir/edge/internal/access"
	"weir/edge/internal/apps"
	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// An appBackend is what package apps needs of a route: it admits viewers, and gets what the origins have.
type appBackend struct {
	subscribers *subscribers.Copy // nil: there are none
	access      *access.Control
	objects     *sharedObjects
	routes      appRouter
	isDefault   bool // it is that of the default route
}

// An appRouter leads from the route of an app's URL to the route that has what the app wants.
type appRouter interface {
	// serveOwnPath responds to a request that was rewritten to one of weir's own paths, as an internal redirect.
	serveOwnPath(ctx context.Context, req *web.Request) (*web.Response, error)
	// fetchCatalog returns a path of the catalogue for the apps of the default route, which may have no origins.
	fetchCatalog(ctx context.Context, path string) (*web.Response, error)
	// isGuarded reports whether any route admits by a token or a subscription.
	isGuarded() bool
}

// Subscribers implements [apps.Edge].
func (a *appBackend) Subscribers() bool {
	return a.subscribers != nil && a.subscribers.HasAny()
}

// Login implements [apps.Edge].
func (a *appBackend) Login(req *web.Request, name, password string) (*apps.Account, error) {
	account, err := a.access.Login(req, name, password)
	if err != nil {
		return nil, err
	}
	own, q := req.Clone(), &parsedRequest{}
	own.Path, own.Sent, own.Query = subscriber.LinkPrefix+account.Code+request.ListPath, "", ""
	if err := a.access.Parse(own, &q.Request); err != nil {
		return nil, err
	}
	q.Grant.Account, q.Grant.Claims = account, &account.Claims
	a.access.NoteLogin(req, &q.Request)
	v, err := appViewer(a.access, req, q, a.access.View(req, &q.Request, false))
	return &apps.Account{Viewer: *v, Subscriber: account.Subscriber, Refusal: account.Active(time.Now()),
		Playing: func() int { return a.access.Streams(account) }}, err
}

// Admit implements [apps.Edge].
func (a *appBackend) Admit(ctx context.Context, req *web.Request) (*apps.Viewer, error) {
	q := &parsedRequest{}
	if err := a.access.Parse(req, &q.Request); err != nil {
		return nil, err
	}
	err := a.access.Enter(req, &q.Request)
	if a.access.MayAdmitLater(err) {
		err = a.access.AdmitAfterWait(ctx, req, &q.Request, err)
	}
	if err != nil {
		return nil, err
	}
	return appViewer(a.access, req, q, a.access.View(req, &q.Request, false))
}

// AdmitGuide implements [apps.Edge].
func (a *appBackend) AdmitGuide() error { return a.access.AdmitExtra() }

// Fetch implements [apps.Edge].
func (a *appBackend) Fetch(ctx context.Context, path string) (*web.Response, error) {
	if a.isDefault {
		return a.routes.fetchCatalog(ctx, path)
	}
	return a.objects.FetchWhole(ctx, path)
}

// Serve implements [apps.Edge]. The path may belong to another route than the app's URL did.
func (a *appBackend) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	return a.routes.serveOwnPath(ctx, req)
}
