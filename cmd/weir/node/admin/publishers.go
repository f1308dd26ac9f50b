package admin

import (
	"context"
	"net/http"

	"weir/internal/api"
)

// Publishers are the keys with which encoders push.
type Publishers interface {
	List() []api.Publisher
	Add(context.Context, api.PublisherRequest) (api.Publisher, error)
	Withdraw(ctx context.Context, name string) (api.Publisher, error)
}

// PublisherRoutes returns the API about publishers' keys.
func PublisherRoutes(p Publishers) []Route {
	list := func(*http.Request) (int, any, error) { return http.StatusOK, api.Publishers{Publishers: p.List()}, nil }
	add := func(r *http.Request) (int, any, error) {
		var wanted api.PublisherRequest
		if err := api.ReadBody(r, &wanted); err != nil {
			return 0, nil, err
		}
		made, err := p.Add(r.Context(), wanted)
		return http.StatusCreated, made, err
	}
	withdraw := func(r *http.Request) (int, any, error) {
		was, err := p.Withdraw(r.Context(), r.PathValue("name"))
		return http.StatusOK, was, err
	}
	return []Route{
		{api.PublishersPath, map[string]Call{http.MethodGet: list, http.MethodPost: add}},
		{api.PublishersPath + "/{name}", map[string]Call{http.MethodDelete: withdraw}},
	}
}
