package admin

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/origin"
	"weir/origin/catalog"
)

// Assets is what the API needs of an origin.
type Assets interface {
	MakeAsset(ctx context.Context, r origin.AssetRequest) (origin.AssetInfo, error)
	Assets() []origin.AssetInfo // by name
	// RemoveAssetByID fails if the asset has another ID; "": any.
	RemoveAssetByID(name, id string) error
}

// Films is what the API needs of the library of videos.
type Films interface {
	// Films reports false while their store has not been read.
	Films() (all []api.Film, known bool)
	Film(name string) (_ api.Film, found bool)
	// Listed is [catalog.Catalog.Films], which has the assets too.
	Listed(byName bool) (all []catalog.Item, known bool)
	// RemoveFilm reports false if there is no video of that name. It fails if the title has another version; "": any.
	RemoveFilm(ctx context.Context, name, version string) (bool, error)
}

// assetAPI lists, makes and removes finished programmes: assets and videos, which share their names.
type assetAPI struct {
	assets Assets
	films  Films
}

// AssetRoutes returns the API about the finished programmes of an origin.
func AssetRoutes(assets Assets, films Films, jobs Jobs) []Route {
	a := assetAPI{assets, films}
	return append(jobAPI{jobs}.routes(), []Route{
		{"listVOD", a.list},
		{"cutAsset", a.cut},
		{"getVOD", a.get},
		{"removeVOD", a.remove},
	}...)
}

func (a assetAPI) list(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	order := r.URL.Query().Get("order")
	switch {
	case err != nil:
		return 0, nil, err
	case order != "" && order != "name" && order != "newest":
		return 0, nil, api.Invalid("order", "must be name or newest")
	case p.given || order != "":
		return http.StatusOK, a.page(p, order != "newest"), nil
	}
	films, known := a.films.Films()
	out := api.Assets{Assets: []api.Asset{}, Films: films, FilmsUnknown: !known}
	for _, i := range a.assets.Assets() {
		out.Assets = append(out.Assets, assetOf(i))
	}
	out.Total = len(out.Assets) + len(films)
	out.AllAssets = len(out.Assets)
	return http.StatusOK, out, nil
}

// page returns one page of the videos and assets together.
func (a assetAPI) page(p paging, byName bool) api.Assets {
	all, known := a.films.Listed(byName)
	page, total := pageOf(p, all, textOfItem)
	out, assets := api.Assets{Assets: []api.Asset{}, FilmsUnknown: !known, Total: total}, a.assets.Assets()
	out.AllAssets = len(assets)
	for _, item := range page {
		if f, found := a.films.Film(item.Name); found {
			f.CatalogTitle, f.Hidden, f.Series, f.SeriesName = item.Title, item.Hidden, item.Series, item.SeriesName
			f.Image = item.Poster
			out.Films = append(out.Films, f)
		} else if i, found := slices.BinarySearchFunc(assets, item.Name, func(i origin.AssetInfo, name string) int { return strings.Compare(i.Asset, name) }); found {
			x := assetOf(assets[i])
			x.CatalogTitle, x.Hidden, x.Image = item.Title, item.Hidden, item.Poster
			out.Assets = append(out.Assets, x)
		}
	}
	return out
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
	return 0, nil, api.Errorf(http.StatusNotFound, "no_such_asset", "there is no video or asset %.80q", name)
}

func (a assetAPI) cut(r *http.Request) (int, any, error) {
	var asked api.AssetRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	if !asked.Start.IsZero() && !asked.End.IsZero() && !asked.Start.Before(asked.End) {
		return 0, nil, api.BadRequest("end: must be after start")
	}
	made, err := a.assets.MakeAsset(r.Context(), origin.AssetRequest{Asset: asked.Asset, Channel: asked.Channel, Start: asked.Start, End: asked.End})
	return http.StatusCreated, assetOf(made), err
}

func (a assetAPI) remove(r *http.Request) (int, any, error) {
	q, err := strictQuery(r, "version")
	if err != nil {
		return 0, nil, err
	}
	name, version := r.PathValue("name"), q.Get("version")
	if q.Has("version") && version == "" {
		return 0, nil, api.BadRequest("version: must be that of the video or asset, or be left out")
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
