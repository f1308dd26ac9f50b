package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// An operator mistypes store.dir. Before viewers miss the films, weir check names the directory that has them.
func TestAnEmptyStoreNearAFullOneIsReported(t *testing.T) {
	f := func(typed, want string, paths ...string) {
		t.Helper()
		root := filepath.Join(t.TempDir(), "var", "lib")
		for _, p := range paths {
			if err := os.MkdirAll(filepath.Join(root, p), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		file := filepath.Join(t.TempDir(), "origin.yaml")
		if err := os.WriteFile(file, []byte("public: true\nstore: {dir: "+filepath.Join(root, typed)+"}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		code, _, errs := weir(t, "", "check", "-q", file)
		_, named, _ := strings.Cut(errs, " is empty, but "+root+"/")
		named, _, _ = strings.Cut(named, " holds")
		if code != 0 || named != want {
			t.Errorf("%s among %q: exit code %d, want %q in\n%s", typed, paths, code, want, errs)
		}
	}
	f("weir", "weir/store", "weir/store/live/news", "weir/store/vod")
	f("weir", "weir/a/store", "weir/a/store/live", "weir/a/store/objects/films/intro")
	f("weir/store", "weir", "weir/live", "weir/vod/final")
	f("weir/stroe", "weir/store", "weir/store/live/news", "weir/store/vod")
	f("weir", "weir/store", "weir/store/live/news", "weir/store/vod", "weir/live", "weir/vod", "weir/records.db") // at the second start
	f("weir", "weir/store", "weir/store/live", "weir/store/records.db", "weir/store/clean")
	f("weir/b", "", "weir/a/live", "weir/a/records.db")
	f("weir/b", "", "weir/a/live/news", "weir/a/vod", "weir/b/live/sport")
	f("weir", "", "letsencrypt/live/tv.example")
}
