package backup

import (
	"encoding/json"
	"fmt"
	"path"
	"path/filepath"
	"slices"

	"weir/internal/base/abridge"
	"weir/internal/storage/records"
	"weir/origin/film"
	"weir/origin/internal/storage/assets"
)

// manifestsDir has a file NAME.VERSION for each video in store.dir.
const manifestsDir = "objects/film-manifests"

// titles compares the assets and videos that a backup's records name with those whose files it has. The others are on
// other origins, or are lost.
type titles struct {
	named     []records.Record
	assets    map[[2]string]bool // by name and ID
	manifests map[string]bool
}

// readNamed reads the titles in newRecords.
func (m *maker) readNamed() {
	all, err := records.ReadKinds(filepath.Join(m.scratch.Name(), newRecords), assets.Kind, film.Kind)
	if err != nil {
		m.Notes = append(m.Notes, "cannot tell whether the backup has all assets and videos: "+err.Error())
		return
	}
	m.titles.named = slices.DeleteFunc(all, func(r records.Record) bool { return r.Value == nil })
}

// noteTitle notes the title that a file of the backup describes, if any.
func (m *maker) noteTitle(name string) {
	if path.Dir(name) == manifestsDir {
		m.titles.manifests[path.Base(name)] = true
	}
	if ok, _ := path.Match(assetsDir+"/*/"+assetFile, name); !ok {
		return
	}
	var is struct {
		ID   string
		Info struct{ Asset string }
	}
	if text, err := m.store.ReadFile(name); err == nil && json.Unmarshal(text, &is) == nil { // else it counts as missing
		m.titles.assets[[2]string{is.Info.Asset, is.ID}] = true
	}
}

// notes names the titles that the backup lacks. With a bucket it is not meant to have videos.
func (t *titles) notes(hasBucket bool) (notes []string) {
	var lackedAssets, lackedFilms []string
	for _, r := range t.named {
		var info film.Info
		switch {
		case r.Kind == assets.Kind:
			if !t.assets[[2]string{r.Key, assets.IDIn(r)}] && !t.assets[[2]string{r.Key, ""}] { // early releases wrote no ID
				lackedAssets = append(lackedAssets, r.Key)
			}
		case !hasBucket && json.Unmarshal(r.Value, &info) == nil && !t.manifests[r.Key+"."+info.Version]:
			lackedFilms = append(lackedFilms, r.Key)
		}
	}
	return slices.Concat(lackNote("recordings and other assets", lackedAssets), lackNote("videos", lackedFilms))
}

func lackNote(what string, names []string) []string {
	const most = 20
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return []string{fmt.Sprintf("these %s are not in the backup, because this origin has no copy of them: %s; back up an origin that has them",
		what, abridge.List(names, most))}
}
