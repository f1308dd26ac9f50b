package admin

import (
	"context"
	"net/http"

	"weir/internal/api"
	"weir/origin"
)

// Assets is what the API needs of an origin.
type Assets interface {
	MakeAsset(ctx context.Context, r origin.AssetRequest) (origin.AssetInfo, error)
	Assets() []origin.AssetInfo
	// RemoveAssetByID fails if the asset has another ID; "": any.
	RemoveAssetByID(name, id string) error
}

// Films is what the API needs of the library of VOD titles.
type Films interface {
	// Films reports false while their store has not been read.
	Films() (all []api.Film, known bool)
	Film(name string) (_ api.Film, found bool)
	// RemoveFilm reports false if there is no VOD title of that name. It fails if the title has another version; "": any.
	RemoveFilm(ctx context.Context, name, version string) (bool, error)
}

// assetAPI lists, makes and removes finished programmes: assets and VOD titles, which share their names.
type assetAPI struct {
	assets Assets
	films  Films
}

// AssetRoutes returns the API about the finished programmes of an origin.
func AssetRoutes(assets Assets, films Films, jobs Jobs) []Route {
	a, j := assetAPI{assets, films}, jobAPI{jobs}
	return append([]Route{
		{api.AssetsPath, map[string]Call{http.MethodGet: a.list, http.MethodPost: a.cut}},
		{api.AssetsPath + "/{name}", map[string]Call{http.MethodGet: a.get, http.MethodPut: j.add, http.MethodDelete: a.remove}},
	}, j.routes()...)
}

func (a assetAPI) list(*http.Request) (int, any, error) {
	films, known := a.films.Films()
	out := api.Assets{Assets: []api.Asset{}, Films: films, FilmsUnknown: !known}
	for _, i := range a.assets.Assets() {
		out.Assets = append(out.Assets, assetOf(i))
	}
	return http.StatusOK, out, nil
}

func (a assetAPI) get(r *http.Request) (int, any, error) {
	name := r.PathValue("name")
	if f, found := a.films.Film(name); found {
		return http.StatusOK, f, nil
	}
	for _, i := range a.assets.Assets() {
		if i.Asset == name {
			return http.StatusOK, assetOf(i), nil
		}
	}
	return 0, nil, api.Errorf(http.StatusNotFound, "no_such_asset", "there is no VOD title or asset %.80q", name)
}

func (a assetAPI) cut(r *http.Request) (int, any, error) {
	var asked api.AssetRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	if !asked.Start.IsZero() && !asked.End.IsZero() && !asked.Start.Before(asked.End) {
		return 0, nil, api.BadRequest("end: must be after start")
	}
	made, err := a.assets.MakeAsset(r.Context(), origin.AssetRequest(asked))
	return http.StatusCreated, assetOf(made), err
}

func (a assetAPI) remove(r *http.Request) (int, any, error) {
	q, err := strictQuery(r, "version")
	if err != nil {
		return 0, nil, err
	}
	name, version := r.PathValue("name"), q.Get("version")
	if q.Has("version") && version == "" {
		return 0, nil, api.BadRequest("version: must be that of the VOD title or asset, or be left out")
	}
	found, err := a.films.RemoveFilm(r.Context(), name, version)
	if !found && err == nil {
		err = a.assets.RemoveAssetByID(name, version)
	}
	return http.StatusOK, map[string]string{"removed": name}, err
}

func assetOf(i origin.AssetInfo) api.Asset {
	return api.Asset{
		Name: i.Asset, Path: "/vod/" + i.Asset + "/index.m3u8", Version: i.ID, Channel: i.Channel, Start: i.Start, End: i.End,
		Duration: api.Seconds(i.Duration), Bytes: i.Bytes, Gaps: i.Gaps, Renditions: append([]string{}, i.Renditions...), Made: i.Made,
	}
}
