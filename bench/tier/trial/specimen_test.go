package trial

import (
	"archive/zip"
	"encoding/json"
	"errors"
	"flag"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"testing"
	"testing/fstest"
)

var writeSpecimens = flag.Bool("specimen", false, "keep what the older weir has stored in testdata, for make test")

// A specimen is a zip file of what a release has stored. These directories have them.
const (
	mediaSpecimens   = "../../../origin/internal/storage/archive/testdata"
	serviceSpecimens = "testdata"
)

// keepSpecimen writes a specimen into dir, under the name of the subtest. Its comment is notes as JSON. It never
// replaces a specimen.
func keepSpecimen(t testing.TB, dir string, files fs.FS, notes any) {
	t.Helper()
	comment, err := json.Marshal(notes)
	if err != nil {
		t.Fatal(err)
	}
	out, err := os.OpenFile(filepath.Join(dir, path.Base(t.Name())+".zip"), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	stored := storedFiles(t, files)
	z := zip.NewWriter(out)
	if err := errors.Join(z.SetComment(string(comment)), z.AddFS(stored), z.Close(), out.Close()); err != nil {
		t.Fatal(err)
	}
}

// storedFiles returns the contents of all files by their paths. It leaves out those that only reserve room on the
// disk, each of which is a megabyte of random bytes.
func storedFiles(t testing.TB, dir fs.FS) fstest.MapFS {
	t.Helper()
	files := fstest.MapFS{}
	err := fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || path.Ext(name) == ".reserve" {
			return err
		}
		content, err := fs.ReadFile(dir, name)
		files[name] = &fstest.MapFile{Data: content, Mode: 0o600}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
