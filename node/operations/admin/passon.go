package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"path"
	"sync/atomic"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// How long an origin may take for a request that an edge passes on.
const (
	passedReadTimeout = 30 * time.Second
	passedIdleTimeout = 6 * time.Minute // since the last byte of a change: to cut an asset can take five
)

// passesOn reports whether an origin of admin.origins serves the origin's part of a request.
func (a *Server) passesOn(r *http.Request) bool {
	return a.origins != nil && a.o.Origin == nil && len(a.origins.config().URLs) > 0 && !isPassedOn(r)
}

// passOnOr returns a handler that passes the operations of origins on to one, or gives requests to otherwise where there is none.
func (a *Server) passOnOr(otherwise http.Handler) http.HandlerFunc {
	var routes []Route
	for _, op := range api.Operations() {
		if op.On&api.OnOrigin != 0 && op.On&api.OnEdge == 0 {
			routes = append(routes, Route{op.ID, a.passOn})
		}
	}
	ofOrigins := apiHandler(appliedOnce(a.outcomes, a.withKnownSubjects(a.withLinksEnded(a.withIssued(routes)))), a.guard, a.log)
	return func(w http.ResponseWriter, r *http.Request) {
		if a.passesOn(r) && path.Clean(r.URL.Path) == r.URL.Path {
			ofOrigins.ServeHTTP(w, r)
		} else {
			otherwise.ServeHTTP(w, r)
		}
	}
}

// passOn sends a request to one origin, once. The origin notes the change, unless it fails to respond.
func (a *Server) passOn(r *http.Request) (int, any, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	by := a.guard.caller(r)
	f := api.Forwarded{Method: methodOf(r), Target: r.URL.RequestURI(), Header: by.header()}
	changes, limit := f.Method != http.MethodGet, passedReadTimeout
	if changes {
		limit = passedIdleTimeout
	}
	if key := r.Header.Get(api.RepeatField); key != "" {
		f.Header.Set(api.RepeatField, key)
	}
	idle := time.AfterFunc(limit, func() { cancel(errors.New("no response within " + limit.String())) })
	defer idle.Stop()
	if changes && r.ContentLength != 0 {
		body := &passedBody{source: uploadOf(r), idle: idle}
		defer body.ended.Store(true)
		f.Body, f.Size, f.Header["Content-Type"] = body, r.ContentLength, r.Header["Content-Type"]
	}
	var response json.RawMessage
	o := a.origins.config()
	origin, err := a.origins.pick(ctx, o)
	status := 0
	if err == nil {
		status, err = o.send(ctx, origin, f, &response)
	}
	if changes && web.ReasonOf(err) == reasonOrigins {
		a.note(&a.o.Part, by, actionPassOn, r.Method+" "+r.URL.Path, 0, err)
	}
	return status, response, err
}

// A passedBody streams a request's body to an origin. The transport reads on after its end and after the handler has
// returned, which must not move the deadline of the client's connection.
type passedBody struct {
	source io.Reader
	idle   *time.Timer
	ended  atomic.Bool
	err    error
}

// Read implements [io.Reader].
func (b *passedBody) Read(p []byte) (n int, err error) {
	if b.err != nil || b.ended.Load() {
		return 0, cmp.Or(b.err, io.ErrClosedPipe)
	}
	b.idle.Reset(passedIdleTimeout)
	n, b.err = b.source.Read(p)
	return n, b.err
}
