package backup

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/storage/records"
)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func quiet(int64, int64) {}

// strictly fails a test at each damaged file.
func strictly(t *testing.T) ReadOptions {
	return ReadOptions{Progress: quiet, Damaged: func(err error) { t.Error(err) }}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

// write replaces files below dir, as an origin does. It takes pairs of a name and a content.
func write(dir string, files ...string) {
	for i := 0; i < len(files); i += 2 {
		name := filepath.Join(dir, files[i])
		check(os.MkdirAll(filepath.Dir(name), 0o750))
		check(os.RemoveAll(name))
		check(os.WriteFile(name, []byte(files[i+1]), 0o640))
	}
}

// newStore returns the store of a stopped origin with further files.
func newStore(t *testing.T, files ...string) Store {
	dir := t.TempDir()
	check(must(records.Open(records.Options{File: filepath.Join(dir, recordsFile)})).Close())
	write(dir, append(files, lockFile, "", "clean", "")...)
	return Store{Dir: dir}
}

// contents returns the files below dir, except the records.
func contents(dir string) map[string]string {
	all := map[string]string{}
	check(filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && d.Name() != recordsFile {
			all[must(filepath.Rel(dir, name))] = string(must(os.ReadFile(name)))
		}
		return err
	}))
	return all
}

// restored restores a backup into a new directory, and returns that.
func restored(t *testing.T, dir string) string {
	t.Helper()
	to := filepath.Join(t.TempDir(), "lib", "origin")
	if _, err := Restore(t.Context(), dir, Store{Dir: to}, strictly(t)); err != nil {
		t.Fatal(err)
	}
	check(CheckWhole(to))
	return to
}

// copyOf returns where a backup has a file of the store.
func copyOf(dir string, s Store, name string) string {
	return filepath.Join(dir, entryOf(storePrefix+name, must(os.Stat(filepath.Join(s.Dir, name)))).id().name())
}
