package admin

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"runtime/debug"

	"weir/internal/protocol/api"
)

// AlertRoutes returns the API about alerts.
func AlertRoutes(test func(context.Context) (api.AlertTest, error)) []Route {
	return []Route{
		{"testAlerts", func(r *http.Request) (int, any, error) {
			result, err := test(r.Context())
			return http.StatusOK, result, err
		}},
	}
}

// RoundTrip serves a GET from within the node. It sees no secret and no personal data. It returns
// when the request's context is done, even if the handler hangs on a disk.
func (a *Server) RoundTrip(r *http.Request) (*http.Response, error) {
	return within{a, a.http.Handler}.RoundTrip(r)
}

// within has a handler serve the requests of a node to itself.
type within struct {
	server  *Server
	handler http.Handler
}

// withinKey marks the context of such a request.
type withinKey struct{}

func isFromWithin(r *http.Request) bool { return r.Context().Value(withinKey{}) != nil }

// RoundTrip implements [http.RoundTripper].
func (t within) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(context.WithValue(r.Context(), withinKey{}, true))
	r.RemoteAddr, r.Body = "127.0.0.1:0", http.NoBody
	w := &recorder{header: http.Header{}}
	done := make(chan error, 1)
	go func() { done <- t.serve(w, r) }()
	select {
	case <-r.Context().Done():
		return nil, r.Context().Err()
	case err := <-done:
		if err != nil {
			return nil, err
		}
		return &http.Response{StatusCode: cmp.Or(w.status, http.StatusOK), Header: w.header, Body: io.NopCloser(&w.Buffer)}, nil
	}
}

// serve keeps a handler's panic from ending the node, as net/http does.
func (t within) serve(w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		if p := recover(); p != nil {
			t.server.log.Error("a request of the node to itself has panicked", "panic", p, "stack", string(debug.Stack()))
			err = fmt.Errorf("the handler of %s has failed: see the log", r.URL.Path)
		}
	}()
	t.handler.ServeHTTP(w, r)
	return nil
}

// A recorder keeps a response in memory.
type recorder struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *recorder) Header() http.Header    { return w.header }
func (w *recorder) WriteHeader(status int) { w.status = cmp.Or(w.status, status) }
