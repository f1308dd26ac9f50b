package admin

import (
	"context"
	"net/http"
	"net/url"

	"weir/internal/protocol/api"
)

// A SessionService lists the sessions through all edges.
type SessionService interface {
	// Sessions returns those whose subject, session and channel are as the query says, if it says any.
	Sessions(ctx context.Context, query url.Values) (api.Sessions, error)
}

// SessionRoutes returns the API about viewers' sessions.
func SessionRoutes(s SessionService) []Route {
	list := func(r *http.Request) (int, any, error) { return okWith(s.Sessions(r.Context(), r.URL.Query())) }
	return []Route{{"listSessions", list}}
}
