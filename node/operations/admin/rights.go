package admin

import (
	"net/http"
	"strings"

	"weir/internal/protocol/api"
	"weir/origin/catalog"
	"weir/origin/territories"
)

// Rights shows and sets where the titles of an origin may be watched, and which are free.
type Rights struct {
	Registry *territories.Registry
	Catalog  *catalog.Catalog
	// CheckName returns an error for a text that cannot be the name of a channel or a video.
	CheckName func(string) error
	// Packages returns those that have countries.
	Packages func() []api.LimitedPackage
	// CountryWarnings returns why a limit would not work as it should.
	CountryWarnings func() []string
}

// Routes returns the API about rights.
func (a Rights) Routes() []Route {
	ofChannel := func(r *http.Request) (int, any, error) { return a.serve(r, "/live/", catalog.KindChannel) }
	ofVideo := func(r *http.Request) (int, any, error) { return a.serve(r, "/vod/", catalog.KindFilm) }
	return []Route{
		{"listRights", a.list},
		{"getChannelRights", ofChannel}, {"setChannelRights", ofChannel}, {"resetChannelRights", ofChannel},
		{"getVideoRights", ofVideo}, {"setVideoRights", ofVideo}, {"resetVideoRights", ofVideo},
	}
}

func (a Rights) list(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	if err != nil {
		return 0, nil, err
	}
	state, err := a.Registry.Now(r.Context())
	if err != nil {
		return 0, nil, err
	}
	page, total := pageOf(p, state.Titles(), strings.ToLower)
	out := api.RightsList{Titles: make([]api.Rights, len(page)), Total: total, Packages: a.Packages()}
	for i, title := range page {
		out.Titles[i] = state.Describe(title)
	}
	return http.StatusOK, out, nil
}

// serve changes the setting of a title as the method says, and responds with what is in force. The title need not exist yet.
func (a Rights) serve(r *http.Request, area string, kind catalog.Kind) (int, any, error) {
	name := r.PathValue("name")
	if err := a.CheckName(name); err != nil {
		return 0, nil, api.About("name", api.BadRequest("%w", err))
	}
	before, err := a.Registry.Now(r.Context())
	switch {
	case err != nil:
	case r.Method == http.MethodPut:
		err = a.set(r, area+name)
	case r.Method == http.MethodDelete:
		err = a.reset(r, area+name)
	}
	if err != nil {
		return 0, nil, err
	}
	state, err := a.Registry.Now(r.Context())
	if err != nil {
		return 0, nil, err
	}
	out := state.Describe(area + name)
	_, missing := a.Catalog.Listing(kind, name)
	out.Absent = missing != nil
	if out.Limited {
		out.Warnings = a.CountryWarnings()
	}
	out.Warnings = append(out.Warnings, state.Warnings(area+name, before)...)
	return http.StatusOK, out, nil
}

func (a Rights) reset(r *http.Request, title string) error {
	q, err := strictQuery(r, "version")
	if err != nil {
		return err
	}
	return a.Registry.Set(r.Context(), title, q.Get("version"), nil)
}

func (a Rights) set(r *http.Request, title string) error {
	var asked api.RightsRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return err
	}
	setting, err := territories.ParseSetting(asked.Countries, asked.Free)
	if err != nil {
		return api.Invalid("countries", "%v", err)
	}
	return a.Registry.Set(r.Context(), title, asked.Version, &setting)
}
