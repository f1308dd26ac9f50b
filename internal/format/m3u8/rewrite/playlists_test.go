package rewrite_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// playlists returns the playlists of all cases that package playlist is tested with.
func playlists(t testing.TB) (all [][]byte) {
	t.Helper()
	files, err := filepath.Glob("../../../../playlist/testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no cases in ../testdata: %v", err)
	}
	for _, name := range files {
		p, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		_, p, _ = bytes.Cut(p, []byte("\n---- ")) // the comment
		_, p, _ = bytes.Cut(p, []byte("\n"))      // the kind
		p, _, _ = bytes.Cut(p, []byte("\n---- ")) // what is expected
		all = append(all, append(p, '\n'))
	}
	return all
}
