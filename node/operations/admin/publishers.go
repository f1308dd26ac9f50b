package admin

import (
	"context"
	"net/http"
	"path"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

// Publishers are the keys with which encoders push.
type Publishers interface {
	List() []api.Publisher
	IsOpen() bool // ingest needs no key
	Add(context.Context, api.PublisherRequest) (api.Publisher, error)
	Withdraw(ctx context.Context, name string) (api.Publisher, error)
}

// PublisherRoutes returns the API about publishers' keys.
func PublisherRoutes(p Publishers) []Route {
	list := func(r *http.Request) (int, any, error) {
		paging, err := pagingOf(r)
		channel := r.URL.Query().Get("channel")
		allows := func(pattern string) bool { ok, _ := path.Match(pattern, channel); return ok } // it has only * as a wildcard
		all := slices.DeleteFunc(p.List(), func(who api.Publisher) bool {
			return channel != "" && len(who.Channels) > 0 && !slices.ContainsFunc(who.Channels, allows)
		})
		page, total := pageOf(paging, all, func(who api.Publisher) string {
			return strings.ToLower(who.Name) + " " + strings.Join(who.Channels, " ")
		})
		return http.StatusOK, api.Publishers{Publishers: append([]api.Publisher{}, page...), Total: total, Open: p.IsOpen()}, err
	}
	add := func(r *http.Request) (int, any, error) {
		var wanted api.PublisherRequest
		if err := api.ReadBody(r, &wanted); err != nil {
			return 0, nil, err
		}
		wanted.By = callerOf(r).label()
		made, err := p.Add(r.Context(), wanted)
		return http.StatusCreated, made, err
	}
	withdraw := func(r *http.Request) (int, any, error) {
		was, err := p.Withdraw(r.Context(), r.PathValue("name"))
		return http.StatusOK, was, err
	}
	return []Route{
		{"listPublishers", list},
		{"addPublisher", add},
		{"withdrawPublisher", withdraw},
	}
}
