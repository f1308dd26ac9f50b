package backup

import (
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"weir/bench/tier"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/origin/film"
)

// A tightDisk has the library erase a removed film at once.
type tightDisk struct{ blob.Store }

func (tightDisk) ShortOfRoom() bool { return true }

// openFilms opens the films of a store.dir as an origin does.
func openFilms(t *testing.T, dir string) (*film.Library, *records.DB) {
	db := must(records.Open(records.Options{File: filepath.Join(dir, recordsFile)}))
	t.Cleanup(func() { _ = db.Close() })
	objects := must(blob.NewDisk(blob.DiskOptions{Dir: filepath.Join(dir, "objects")}))
	l := must(film.New(film.Options{Store: tightDisk{objects}, Records: db, Exclusive: true, Paused: func() bool { return disk.Held(dir) }}))
	check(l.Refresh(t.Context()))
	return l, db
}

// folderOf returns a film whose segments, under a remote key, say which edition it is.
func folderOf(edition int) fstest.MapFS {
	folder, list := fstest.MapFS{}, "#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n"
	for _, name := range []string{"a.ts", "b.ts"} {
		folder[name], list = &fstest.MapFile{Data: fmt.Appendf(nil, "%11d %s", edition, name)}, list+"#EXTINF:4,\n"+name+"\n"
	}
	folder["index.m3u8"] = &fstest.MapFile{Data: []byte(list + "#EXT-X-ENDLIST\n")}
	return folder
}

// editionOf plays a film, and returns its edition.
func editionOf(t *testing.T, l *film.Library, info film.Info) (edition int) {
	t.Helper()
	get := func(path string) string {
		resp, err := l.Viewers(nil).Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: path})
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		defer resp.Close()
		return string(must(io.ReadAll(web.NewReader(t.Context(), resp.Body, 0))))
	}
	if list := get("/vod/" + info.Name + "/index.m3u8"); !strings.Contains(list, info.Version) {
		t.Fatalf("film %s lists %s", info.Name, list)
	}
	must(fmt.Sscan(get(info.Path()+"a.ts"), &edition))
	if got := get(info.Path() + "b.ts"); got != string(folderOf(edition)["b.ts"].Data) {
		t.Fatalf("film %s of edition %d has the segment %q", info.Name, edition, got)
	}
	return edition
}

// Films are added, replaced and removed between the steps of each backup. A restored origin plays the films of one
// moment of its backup, all of them, and has nothing to warn of.
func TestARestoredOriginPlaysAllFilmsThatChangedDuringTheBackup(t *testing.T) {
	tier.Long(t)
	s, dir := newStore(t), t.TempDir()
	l, _ := openFilms(t, s.Dir)
	random, now, edition := rand.New(rand.NewPCG(1, 2)), map[string]int{}, 0
	var moments []map[string]int
	counts := map[string]int{}
	change := func() {
		name, kind := fmt.Sprint("film-", random.IntN(5)), "added"
		if now[name] != 0 {
			kind = []string{"replaced", "removed"}[random.IntN(2)]
		}
		counts[kind]++
		if kind == "removed" {
			check(l.Remove(t.Context(), name))
			delete(now, name)
		} else {
			edition++
			must(l.Add(t.Context(), name, folderOf(edition), nil))
			now[name] = edition
		}
		moments = append(moments, maps.Clone(now))
	}
	for range 5 {
		change()
	}
	clear(counts)
	for round := range 5 {
		moments = []map[string]int{maps.Clone(now)}
		must(Make(t.Context(), s, dir, func(_, total int64) {
			if total > 0 && len(moments) <= 6+4*round {
				change()
			}
		}))
		back, db := openFilms(t, restored(t, dir))
		got := map[string]int{}
		for _, info := range back.List() {
			got[info.Name] = editionOf(t, back, info)
		}
		if !slices.ContainsFunc(moments, func(m map[string]int) bool { return maps.Equal(m, got) }) {
			t.Errorf("backup %d has the films %v, and the origin had %v", round, got, moments)
		}
		if warnings, conflicts := back.Warnings(), must(records.Conflicts(t.Context(), db)); len(warnings)+len(conflicts) > 0 {
			t.Errorf("backup %d: %q, %v", round, warnings, conflicts)
		}
	}
	if min(counts["added"], counts["replaced"], counts["removed"]) < 10 {
		t.Errorf("too little changed during the backups: %v", counts)
	}

	must(l.Add(t.Context(), "last", folderOf(0), nil))
	check(l.Remove(t.Context(), "last"))
	if _, err := os.Stat(filepath.Join(s.Dir, "objects/films/last")); err == nil {
		t.Error("after the backup the origin still erases nothing")
	}
}
