package jobs

import (
	"context"
	"encoding/base64"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/origin/film"
	"weir/origin/jobs/internal/tree"
)

// ReadTree says which of a client's files are videos, as the library and the drop folder decide that.
func ReadTree(req api.TreeRequest) (api.Tree, error) {
	if len(req.Files) > tree.MaxFiles {
		return api.Tree{}, api.Invalid("files", "has more than %d", tree.MaxFiles)
	} else if len(req.Root) > 1024 {
		return api.Tree{}, api.Invalid("root", "has more than 1024 bytes")
	}
	files := make([]tree.File, len(req.Files))
	for i, f := range req.Files {
		if !fs.ValidPath(f.Path) || f.Path == "." || len(f.Path) > 4096 || strings.Count(f.Path, "/") > 64 {
			return api.Tree{}, api.Invalid("files", "%.200q is no path within a folder", f.Path)
		}
		files[i] = tree.File{Path: f.Path, Size: f.Size}
	}
	return describeTree(tree.Listing{Files: files}, tree.Layout{Root: req.Root, Loose: req.Loose}), nil
}

// IsTree reports whether a path is that of a folder without a playlist, which cannot be ready-made HLS.
func IsTree(path string) bool {
	entries, err := os.ReadDir(path)
	return err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.EqualFold(filepath.Ext(e.Name()), ".m3u8") })
}

// ReadDir is [ReadTree] for a directory of this machine. It follows no link that leads out of it.
func ReadDir(ctx context.Context, dir string) (api.Tree, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return api.Tree{}, err
	}
	found, err := tree.Walk{Dir: dir, Confined: true}.List(ctx)
	return describeTree(found, tree.Layout{Root: tree.RootOf(dir)}), err
}

// ReadBeside returns a file as a video, with the sidecars that lie beside it. Their paths are within its folder.
func ReadBeside(ctx context.Context, file string) (api.TreeVideo, error) {
	found, err := tree.Walk{Dir: filepath.Dir(file), Flat: true, Confined: true}.List(ctx)
	own := tree.File{Path: filepath.Base(file)}
	if !slices.ContainsFunc(found.Files, func(f tree.File) bool { return f.Path == own.Path }) { // a link may lead anywhere
		found.Files = append(found.Files, own)
	}
	for _, v := range describeTree(found, tree.Layout{Loose: true}).Videos {
		if v.Path == own.Path {
			return v, err
		}
	}
	return api.TreeVideo{Path: own.Path}, err
}

// ReadSidecars returns the sidecars of a video in dir with their data, and notes about those that cannot be read.
// Those are empty, so that a title keeps what it has of them.
func ReadSidecars(dir string, v api.TreeVideo) (s api.Sidecars, notes []string) {
	s.Details, s.Sidecars = v.Details, []api.Sidecar{}
	for _, x := range v.Sidecars {
		data, err := tree.ReadFile(filepath.Join(dir, x.Path), tree.MaxSize(x.Kind))
		if err != nil {
			data, notes = nil, append(notes, film.Omission{File: printable(x.Path, 1024), Why: tree.Unreadable(err)}.Note())
		}
		x.Data = base64.StdEncoding.EncodeToString(data)
		s.Sidecars = append(s.Sidecars, x)
	}
	return s, notes
}

func describeTree(found tree.Listing, l tree.Layout) api.Tree {
	videos, ignored := tree.Read(found.Files, l)
	t, taken := api.Tree{Videos: []api.TreeVideo{}, Ignored: []api.IgnoredFile{}}, map[string]bool{}
	for _, v := range videos {
		x := api.TreeVideo{Path: v.Path, Film: nameInTree(v), Details: v.Details, Sidecars: []api.Sidecar{}, Doubt: printable(v.Doubt, 4096)}
		if l.Loose {
			x.Film = NameOf(v.Path, v.Folder)
		} else if taken[x.Film] {
			x.Film = secondName(x.Film, v)
		}
		for _, s := range v.Sidecars {
			x.Sidecars = append(x.Sidecars, api.Sidecar{Path: s.Path, Kind: s.Kind, Label: s.Label})
		}
		taken[x.Film], t.Videos = true, append(t.Videos, x)
	}
	for _, i := range slices.Concat(found.Ignored, ignored) {
		t.Ignored = append(t.Ignored, ignoredFile("", i))
	}
	slices.SortFunc(t.Ignored, func(a, b api.IgnoredFile) int { return strings.Compare(a.Path, b.Path) })
	return t
}

func ignoredFile(folder string, i tree.Ignored) api.IgnoredFile {
	return api.IgnoredFile{Folder: folder, Path: printable(i.Path, 4096), Reason: printable(i.Reason, 4096), Problem: i.Problem}
}

// nameInTree returns the name of a video in a tree, such as heat-1995 or sintel-s01e02.
func nameInTree(v tree.Video) string {
	kind := "film"
	if v.Details.Series != "" {
		kind = "series"
	}
	name := Slug(v.Name, kind)
	if v.Number != "" {
		name += "-" + Slug(v.Number, "version")
	}
	if len(name) > maxName {
		return Slug(v.Name+" "+v.Number, kind)
	}
	return name
}

// secondName returns the name of a video whose first one another video of its tree has.
func secondName(first string, v tree.Video) string {
	return fmt.Sprintf("%.*s-%.8s", maxName-9, first, digest(v.Key))
}
