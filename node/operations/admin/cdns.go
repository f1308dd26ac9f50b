package admin

import (
	"context"
	"net/http"

	"weir/internal/protocol/api"
)

// A CDNService knows the CDNs of an edge.
type CDNService interface {
	List(ctx context.Context, from, to string) (api.CDNs, error)
	Check(ctx context.Context, r api.CDNCheckRequest) (api.CDNCheck, error)
}

// CDNRoutes returns the API about CDNs.
func CDNRoutes(s CDNService) []Route {
	return []Route{
		{"listCDNs", func(r *http.Request) (int, any, error) {
			q, err := strictQuery(r, "from", "to")
			if err != nil {
				return 0, nil, err
			}
			out, err := s.List(r.Context(), q.Get("from"), q.Get("to"))
			return http.StatusOK, out, err
		}},
		{"checkCDN", func(r *http.Request) (int, any, error) {
			var asked api.CDNCheckRequest
			if err := api.ReadBody(r, &asked); err != nil {
				return 0, nil, err
			}
			out, err := s.Check(r.Context(), asked)
			return http.StatusOK, out, err
		}},
	}
}
