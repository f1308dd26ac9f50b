package admin

import (
	"context"
	"net/http"
	"strings"

	"weir/internal/protocol/api"
	"weir/origin/jobs"
)

// Folders is what the API needs to take trees of files.
type Folders interface {
	Folders() api.Folders
	SetSidecars(ctx context.Context, film string, s api.Sidecars) (notes []string, _ error)
}

// FolderRoutes returns the API about trees of files: those of clients, the library and the drop folder.
func FolderRoutes(f Folders) []Route {
	list := func(r *http.Request) (int, any, error) {
		p, err := pagingOf(r)
		all := f.Folders()
		page, total := pageOf(p, all.Ignored, func(i api.IgnoredFile) string { return strings.ToLower(i.Path + " " + i.Reason) })
		all.Ignored, all.Total = append([]api.IgnoredFile{}, page...), total
		return http.StatusOK, all, err
	}
	setSidecars := func(r *http.Request) (int, any, error) {
		var asked api.Sidecars
		if err := readLargeBody(r, &asked); err != nil {
			return 0, nil, err
		}
		notes, err := f.SetSidecars(r.Context(), r.PathValue("film"), asked)
		return http.StatusOK, api.SidecarNotes{Notes: append([]string{}, notes...)}, err
	}
	return []Route{
		{"listFolders", list},
		{"readTree", readTree},
		{"setSidecars", setSidecars},
	}
}

func readTree(r *http.Request) (int, any, error) {
	var asked api.TreeRequest
	if err := readLargeBody(r, &asked); err != nil {
		return 0, nil, err
	}
	t, err := jobs.ReadTree(asked)
	return http.StatusOK, t, err
}

// readLargeBody is [api.ReadBody] for up to [api.MaxTreeBody] bytes.
func readLargeBody(r *http.Request, v any) error {
	text, err := readUpTo(r, api.MaxTreeBody)
	if err != nil {
		return err
	}
	return api.Decode(text, v)
}
