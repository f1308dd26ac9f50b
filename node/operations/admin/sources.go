package admin

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

// Sources keeps the partners' lists of an origin.
type Sources interface {
	List(context.Context) ([]api.Source, error)
	Get(ctx context.Context, name string) (api.Source, error)
	Channels(ctx context.Context, name string, choose func([]api.SourceChannel) []api.SourceChannel) ([]api.SourceChannel, error)
	Change(ctx context.Context, name string, to api.SourceSettings) (*api.Source, error)
	Refresh(ctx context.Context, name string, r api.RefreshRequest) (api.Import, error)
	Restore(ctx context.Context, name string, channels []string) (api.Import, error)
	Remove(ctx context.Context, name string) (*api.Source, error)
}

// SourceRoutes returns the API about sources.
func SourceRoutes(s Sources) []Route {
	a := sourceAPI{s}
	return []Route{{"listSources", a.list}, {"getSource", a.get}, {"listSourceChannels", a.channels}, {"changeSource", a.change},
		{"refreshSource", a.refresh}, {"restoreSourceChannels", a.restore}, {"removeSource", a.remove}}
}

type sourceAPI struct{ sources Sources }

func (a sourceAPI) list(r *http.Request) (int, any, error) {
	all, err := a.sources.List(r.Context())
	return http.StatusOK, api.Sources{Sources: all}, err
}

func (a sourceAPI) get(r *http.Request) (int, any, error) {
	source, err := a.sources.Get(r.Context(), r.PathValue("name"))
	return http.StatusOK, source, err
}

func (a sourceAPI) channels(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	if err != nil {
		return 0, nil, err
	}
	var out api.SourceChannels
	out.Channels, err = a.sources.Channels(r.Context(), r.PathValue("name"), func(all []api.SourceChannel) (page []api.SourceChannel) {
		page, out.Total = pageOf(p, all, func(c api.SourceChannel) string { return strings.ToLower(c.Channel + " " + c.Title + " " + c.State) })
		return page
	})
	return http.StatusOK, out, err
}

func (a sourceAPI) change(r *http.Request) (int, any, error) {
	var to api.SourceSettings
	if err := api.ReadBody(r, &to); err != nil {
		return 0, nil, err
	}
	source, err := a.sources.Change(r.Context(), r.PathValue("name"), to)
	return http.StatusOK, source, err
}

func (a sourceAPI) refresh(r *http.Request) (int, any, error) {
	var asked api.RefreshRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	result, err := a.sources.Refresh(r.Context(), r.PathValue("name"), asked)
	return http.StatusOK, markDry(asked.DryRun, result), err
}

func (a sourceAPI) restore(r *http.Request) (int, any, error) {
	var asked api.RestoreRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	result, err := a.sources.Restore(r.Context(), r.PathValue("name"), asked.Channels)
	if slices.ContainsFunc(result.Entries, func(e api.Imported) bool { return e.Result == api.Added }) {
		result.Warnings = append(result.Warnings, api.LinksStayRevoked)
	}
	return http.StatusOK, result, err
}

func (a sourceAPI) remove(r *http.Request) (int, any, error) {
	source, err := a.sources.Remove(r.Context(), r.PathValue("name"))
	return http.StatusOK, source, err
}
