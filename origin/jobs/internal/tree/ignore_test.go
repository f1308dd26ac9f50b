package tree

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/internal/format/textfile"
)

// What an operator has excluded is not published.
func TestIgnoreExcludesWhatGitOrAPlainPatternDoes(t *testing.T) {
	top := t.TempDir()
	files := []string{"!x", "#y", "Film [2020].mkv", "a/b/x.mp4", "a/b/y.mkv", "a/x.mp4", "b/x.mp4", "e\u0301 {1}.mkv", "s1/b", "x.mp4"}
	write := func(name, text string) {
		name = filepath.Join(top, name)
		if os.MkdirAll(filepath.Dir(name), 0o700) != nil || os.WriteFile(name, []byte(text), 0o600) != nil {
			t.Fatal(name)
		}
	}
	for _, name := range files {
		write(name, "x")
	}
	f := func(outer, inner, plex, want string) {
		t.Helper()
		write(".ignore", "#y\n"+outer)
		write("a/.ignore", "#\n"+inner)
		write(".plexignore", plex)
		found, err := Walk{Dir: top}.List(t.Context())
		missing := slices.DeleteFunc(slices.Clone(files), func(name string) bool {
			return slices.ContainsFunc(found.Files, func(f File) bool { return f.Path == name })
		})
		if got := strings.Join(missing, " "); err != nil || got != want {
			t.Errorf("%q, %q and %q exclude %q, %v", outer, inner, plex, got, err)
		}
	}
	f("**/b/*.mp4", "", "", "a/b/x.mp4 b/x.mp4")
	f("a/**/x.mp4", "", "", "a/b/x.mp4 a/x.mp4")
	f("/x.mp4  \r\n", "", "", "a/b/x.mp4 a/x.mp4 b/x.mp4 x.mp4")
	f("", "/x.mp4", "", "a/b/x.mp4 a/x.mp4")
	f("b/", "", "", "a/b/x.mp4 a/b/y.mkv b/x.mp4 s1/b")
	f("*.mp4\n!/x.mp4", "!b/x.mp4", "", "a/x.mp4 b/x.mp4")
	f("!/x.mp4\n/*.mp4", "", "", "a/b/x.mp4 a/x.mp4 b/x.mp4 x.mp4")
	f("/*\n!/a\n!/*.mkv", "", "", "!x #y b/x.mp4 s1/b x.mp4")
	f("!x", "", "", "!x")
	f("s1\n!*", "", "", "!x s1/b")
	f("**/Film [2020].mkv\ne*", "", "", "Film [2020].mkv e\u0301 {1}.mkv")
	f("a/\n!a/x.mp4", "!x.mp4", "", "a/b/x.mp4 a/b/y.mkv a/x.mp4")
	f("a/**\n!a/x.mp4", "", "", "a/b/x.mp4 a/b/y.mkv")
	f("*\n!*/\n!*.m??", "", "", "!x #y s1/b")
	f("\\!x\n\\#y", "", "", "!x #y")
	f("Film [2020].mkv\n\u00e9 {1}.*", "", "", "Film [2020].mkv e\u0301 {1}.mkv")
	f("s[[:digit:]]\n[!x].mkv", "", "", "a/b/y.mkv s1/b")
	f("", "!y.mkv", "!x\ny.mkv", "!x a/b/y.mkv")
}

// Rules in UTF-16 without a byte order mark would match nothing, and publish what the operator has excluded.
func TestUTF16WithoutAByteOrderMarkIsRefusedByName(t *testing.T) {
	top := t.TempDir()
	for name, text := range map[string]string{".ignore": "x\x00*\x00\n\x00", "x.mp4": "x"} {
		if err := os.WriteFile(filepath.Join(top, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	found, err := Walk{Dir: top}.List(t.Context())
	if said := fmt.Sprint(found, err); len(found.Files) > 0 || !strings.Contains(said, ".ignore: it has zero bytes") {
		t.Error(said)
	}
	if _, err := ParseNFO([]byte(strings.Join(strings.Split("<movie></movie>", ""), "\x00"))); !errors.Is(err, textfile.ErrZeros) {
		t.Error(err)
	}
}
