package admin

import (
	"context"
	"net/http"
	"net/url"

	"weir/internal/protocol/api"
)

// A SessionService lists the sessions through all edges.
type SessionService interface {
	// Sessions returns at most [api.MaxSessions] of those that the query's subject, session, channel and q select.
	Sessions(ctx context.Context, query url.Values) (api.Sessions, error)
}

// SessionRoutes returns the API about viewers' sessions.
func SessionRoutes(s SessionService) []Route {
	list := func(r *http.Request) (int, any, error) { return okWith(s.Sessions(r.Context(), r.URL.Query())) }
	return []Route{{"listSessions", list}}
}
