package admin

import (
	"context"
	"net/http"
	"strings"

	"weir/internal/format/timedtext"
	"weir/internal/protocol/api"
	"weir/origin/catalog"
	"weir/origin/film"
)

// detailsAPI changes the subtitles and posters of videos, and shows and changes series.
type detailsAPI struct {
	library  *film.Library
	catalog  *catalog.Catalog
	addImage AddImage
}

// AddImage stores an image that an operator has uploaded, and returns its path.
type AddImage func(ctx context.Context, file []byte) (string, error)

// DetailRoutes returns the API about the subtitles, posters and series of an origin's videos.
func DetailRoutes(l *film.Library, c *catalog.Catalog, add AddImage) []Route {
	a := detailsAPI{l, c, add}
	return []Route{
		{"listSubtitles", a.subtitles},
		{"setSubtitles", a.setSubtitles},
		{"shiftSubtitles", a.shiftSubtitles},
		{"removeSubtitles", a.removeSubtitles},
		{"setPoster", a.poster},
		{"resetPoster", a.poster},
		{"listSeries", a.listSeries},
		{"getSeries", a.series},
		{"editSeries", a.editSeries},
		{"setSeriesPoster", a.seriesPoster},
		{"resetSeriesPoster", a.seriesPoster},
	}
}

// fileOf returns the body of a PUT, and nil for a DELETE.
func fileOf(r *http.Request, most int64) ([]byte, error) {
	if r.Method == http.MethodDelete {
		return nil, nil
	}
	if !isFile(r) {
		return nil, api.BadRequest("the body must be the file itself, as curl -T FILE sends it")
	}
	return readUpTo(r, most)
}

func subtitlesOf(all []api.SubtitleTrack, err error) (int, any, error) {
	return http.StatusOK, api.Subtitles{Subtitles: all}, err
}

func (a detailsAPI) subtitles(r *http.Request) (int, any, error) {
	return subtitlesOf(a.library.Subtitles(r.Context(), r.PathValue("name")))
}

func (a detailsAPI) setSubtitles(r *http.Request) (int, any, error) {
	file, err := fileOf(r, timedtext.MaxBytes)
	if err != nil {
		return 0, nil, err
	}
	return subtitlesOf(a.library.SetSubtitles(r.Context(), r.PathValue("name"), r.PathValue("id"), file, r.URL.Query().Get("encoding")))
}

func (a detailsAPI) shiftSubtitles(r *http.Request) (int, any, error) {
	var shift api.SubtitleShift
	if err := api.ReadBody(r, &shift); err != nil {
		return 0, nil, err
	}
	return subtitlesOf(a.library.ShiftSubtitles(r.Context(), r.PathValue("name"), r.PathValue("id"), shift))
}

func (a detailsAPI) removeSubtitles(r *http.Request) (int, any, error) {
	return subtitlesOf(a.library.RemoveSubtitles(r.Context(), r.PathValue("name"), r.PathValue("id")))
}

func (a detailsAPI) poster(r *http.Request) (int, any, error) {
	name := r.PathValue("name")
	image, err := fileOf(r, film.MaxPoster)
	if err == nil {
		err = a.setPoster(r.Context(), name, image)
	}
	if err != nil {
		return 0, nil, err
	}
	return catalogAPI{catalog: a.catalog, kind: catalog.KindFilm}.show(r)
}

// setPoster makes an image the one that viewers see, whichever a listing has named. nil brings back the original.
func (a detailsAPI) setPoster(ctx context.Context, name string, image []byte) error {
	path := "/vod/" + name + "/poster.jpg"
	_, isUpload := a.library.Get(name)
	_, unlisted := a.catalog.Listing(catalog.KindFilm, name)
	var err error
	if isUpload || unlisted != nil {
		err = a.library.SetPoster(ctx, name, false, image)
	} else if image != nil { // a recording stores no files of its own
		path, err = a.addImage(ctx, image)
	}
	if err == nil {
		err = a.catalog.SetPoster(name, nil)
	}
	if err != nil || image == nil {
		return err
	}
	if l, err := a.catalog.Listing(catalog.KindFilm, name); err != nil || l.Image == path {
		return err
	}
	return a.catalog.SetPoster(name, &path) // it is a recording, or the config file names another
}

func (a detailsAPI) listSeries(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	if err != nil {
		return 0, nil, err
	}
	page, total := pageOf(p, a.catalog.AllSeries(), func(s api.Series) string { return s.Name + " " + strings.ToLower(s.Title) })
	return http.StatusOK, api.SeriesList{Series: append([]api.Series{}, page...), Total: total}, nil
}

func (a detailsAPI) series(r *http.Request) (int, any, error) {
	s, err := a.catalog.Series(r.PathValue("name"))
	return http.StatusOK, s, err
}

func (a detailsAPI) editSeries(r *http.Request) (int, any, error) {
	var change api.SeriesChange
	if err := api.ReadBody(r, &change); err != nil {
		return 0, nil, err
	}
	s, err := a.catalog.EditSeries(r.PathValue("name"), change)
	return http.StatusOK, s, err
}

func (a detailsAPI) seriesPoster(r *http.Request) (int, any, error) {
	s, err := a.catalog.Series(r.PathValue("name"))
	if err != nil {
		return 0, nil, err
	}
	image, err := fileOf(r, film.MaxPoster)
	if err == nil {
		err = a.setSeriesPoster(r.Context(), s, image)
	}
	if err != nil {
		return 0, nil, err
	}
	return a.series(r)
}

// setSeriesPoster stores the poster apart from the episodes, so that it stays when they come and go. nil takes it back.
func (a detailsAPI) setSeriesPoster(ctx context.Context, s api.Series, image []byte) (err error) {
	var path string
	if image != nil {
		if path, err = a.addImage(ctx, image); err != nil {
			return err
		}
	}
	if err := a.catalog.SetSeriesPoster(s.Title, path); err != nil {
		return err
	}
	for _, e := range s.Episodes {
		if i, _ := a.library.Get(e.Film); i.ChosenSeriesPoster { // a migration: earlier releases stored it with the episode
			if err := a.library.SetPoster(ctx, e.Film, true, nil); err != nil {
				return err
			}
		}
	}
	return nil
}
