package admin

import (
	"context"
	"net/http"

	"weir/internal/protocol/api"
)

// A ViewerService counts the viewers of all edges. An empty channel means all channels.
type ViewerService interface {
	Viewers(ctx context.Context, channel string) (api.Viewers, error)
	History(ctx context.Context, channel string) api.ViewerHistory
	Days(ctx context.Context, channel, from, to string) (api.ViewerDays, error)
}

// ViewerRoutes returns the API about viewers.
func ViewerRoutes(s ViewerService) []Route {
	return []Route{
		{"getViewers", func(r *http.Request) (int, any, error) {
			out, err := s.Viewers(r.Context(), r.URL.Query().Get("channel"))
			return http.StatusOK, out, err
		}},
		{"getViewerHistory", func(r *http.Request) (int, any, error) {
			return http.StatusOK, s.History(r.Context(), r.URL.Query().Get("channel")), nil
		}},
		{"listViewerDays", func(r *http.Request) (int, any, error) {
			q := r.URL.Query()
			out, err := s.Days(r.Context(), q.Get("channel"), q.Get("from"), q.Get("to"))
			return http.StatusOK, out, err
		}},
	}
}
