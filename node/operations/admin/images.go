package admin

import (
	"encoding/base64"
	"net/http"
	"strings"

	"weir/internal/format/imagefile"
	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
	"weir/origin/images"
)

type imagesAPI struct{ store *images.Store }

// ImageRoutes returns the API about logos and posters.
func ImageRoutes(s *images.Store) []Route {
	a := imagesAPI{s}
	return []Route{
		{"getImage", a.get},
		{"addImage", a.add},
		{"fetchImage", a.fetch},
		{"removeImage", a.remove},
	}
}

func (a imagesAPI) get(r *http.Request) (int, any, error) {
	path := r.URL.Query().Get("image")
	if !strings.HasPrefix(path, "/") {
		path = lineup.ImagePath(path)
	}
	file, err := a.store.Get(r.Context(), path)
	if err != nil {
		return 0, nil, err
	}
	return http.StatusOK, api.ImageFile{Type: http.DetectContentType(file), Data: base64.StdEncoding.EncodeToString(file)}, nil
}

func (a imagesAPI) add(r *http.Request) (int, any, error) {
	file, err := fileOf(r, imagefile.MaxBytes)
	if err != nil {
		return 0, nil, err
	}
	path, err := a.store.Add(r.Context(), file)
	return http.StatusOK, api.Image{Path: path}, err
}

func (a imagesAPI) fetch(r *http.Request) (int, any, error) {
	var asked api.ImageRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	path, err := a.store.AddFrom(r.Context(), asked.URL)
	return http.StatusOK, api.Image{Path: path}, err
}

func (a imagesAPI) remove(r *http.Request) (int, any, error) {
	id := r.PathValue("id")
	return http.StatusOK, api.Image{Path: lineup.ImageDir + id}, a.store.Remove(r.Context(), id)
}
