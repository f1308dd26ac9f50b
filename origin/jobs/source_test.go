package jobs

import (
	"archive/tar"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

// An upload may go on at any byte of a file or folder, and never ends with a mixture of two versions.
func TestASourceIsSentFromAnyOffset(t *testing.T) {
	dir, long := t.TempDir(), "720p/"+strings.Repeat("ü", 90)+".ts"
	for name, text := range map[string]string{"index.m3u8": "#EXTM3U", long: strings.Repeat("x", 513), "empty": "", ".git/x": "hidden"} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range []string{dir, filepath.Join(dir, long)} {
		s, err := NewSource(path)
		if err != nil {
			t.Fatal(err)
		}
		var whole bytes.Buffer
		if err := s.Send(&whole, 0); err != nil || int64(whole.Len()) != s.Size || isArchive(bytes.NewReader(whole.Bytes())) != s.Folder {
			t.Fatalf("%d of %d bytes: %v", whole.Len(), s.Size, err)
		}
		for offset := s.Size - 1; offset > 0; offset -= 127 {
			var rest bytes.Buffer
			if err := s.Send(&rest, offset); err != nil || !bytes.Equal(rest.Bytes(), whole.Bytes()[offset:]) {
				t.Fatalf("from %d on: %v", offset, err)
			}
		}
		if s.Folder {
			a, err := openArchive(bytes.NewReader(whole.Bytes()))
			if err == nil {
				err = fstest.TestFS(a, "index.m3u8", long, "empty")
			}
			if err != nil || bytes.Contains(whole.Bytes(), []byte("hidden")) {
				t.Fatal(err)
			}
		}
		if err := os.Truncate(filepath.Join(dir, long), s.Size+1); err != nil {
			t.Fatal(err)
		}
		whole.Reset()
		if err := s.Send(&whole, 0); !errors.Is(err, errChanged) || int64(whole.Len()) >= s.Size {
			t.Errorf("%d of %d bytes of a changed source: %v", whole.Len(), s.Size, err)
		}
	}
}

// Links within a folder work. A file outside it is never sent: the library gets the link, and refuses it.
func TestNothingOutsideAFolderIsSent(t *testing.T) {
	top := t.TempDir()
	dir, private := filepath.Join(top, "film"), filepath.Join(top, "private")
	err := errors.Join(os.MkdirAll(dir+"/.store", 0o700), os.Mkdir(dir+"/hd", 0o700), os.Symlink(dir, top+"/alias"),
		os.WriteFile(private, []byte("SECRET"), 0o600), os.WriteFile(dir+"/.store/a", []byte("media"), 0o600), os.WriteFile(dir+"/hd/1.ts", []byte("media"), 0o600))
	for name, target := range map[string]string{"relative": ".store/a", "absolute": dir + "/hd/1.ts", "best": dir + "/hd",
		"out": private, "up": "../private", "chain": "up", "above": "..", "loop": "loop"} {
		err = errors.Join(err, os.Symlink(target, filepath.Join(dir, name)))
	}
	if err != nil {
		t.Fatal(err)
	}
	s, err := NewSource(top + "/alias")
	if err != nil {
		t.Fatal(err)
	}
	var sent bytes.Buffer
	if err := s.Send(&sent, 0); err != nil || int64(sent.Len()) != s.Size || strings.Contains(sent.String(), "SECRET") {
		t.Fatalf("%d of %d bytes, or the private file: %v", sent.Len(), s.Size, err)
	}
	a, err := openArchive(bytes.NewReader(sent.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"relative", "absolute"} {
		if text, err := fs.ReadFile(a, name); string(text) != "media" {
			t.Errorf("%s: %q %v", name, text, err)
		}
	}
	for name, want := range map[string]string{"best": "hd", "out": private, "up": "../private", "chain": "up", "above": ".."} {
		info, _ := fs.Lstat(a, name)
		if got, err := fs.ReadLink(a, name); got != want || info.Mode()&fs.ModeSymlink == 0 {
			t.Errorf("%s leads to %q: %v", name, got, err)
		}
	}
	if err := errors.Join(os.Remove(dir+"/.store/a"), os.Symlink(private, dir+"/.store/a")); err != nil {
		t.Fatal(err)
	}
	sent.Reset()
	if err := s.Send(&sent, 0); err == nil || strings.Contains(sent.String(), "SECRE") {
		t.Errorf("a file that has become a link is sent: %v", err)
	}
}

func archives() (good, bad [][]byte) {
	file := func(name string) *tar.Header { return &tar.Header{Name: name, Size: 1} }
	good = [][]byte{
		tarOf(&tar.Header{Name: "./", Typeflag: tar.TypeDir}, file("./index.m3u8")),
		tarOf(file("._film"), file("film/index.m3u8"), file("film/hd/1.ts")),
		tarOf(&tar.Header{Name: "a", Size: 1, Format: tar.FormatGNU}, &tar.Header{Name: "index.m3u8", Typeflag: tar.TypeLink, Linkname: "a"}),
	}
	return good, [][]byte{
		tarOf(file("../index.m3u8")), tarOf(file("/index.m3u8")), tarOf(file("a"), file("a")), tarOf(file("a"), file("a/b")),
		tarOf(&tar.Header{Name: "index.m3u8", Typeflag: tar.TypeFifo}), tarOf(&tar.Header{Name: "a", Size: 2000})[:1500],
	}
}

// Archives work as people make them, and none names a file of the server.
func TestArchivesAreCheckedWhenOpened(t *testing.T) {
	good, bad := archives()
	for i, b := range good {
		a, err := openArchive(bytes.NewReader(b))
		if err != nil {
			t.Fatal(i, err)
		}
		if text, err := fs.ReadFile(a, "index.m3u8"); string(text) != "x" || !isArchive(bytes.NewReader(b)) {
			t.Errorf("%d: %q %v", i, text, err)
		}
	}
	for i, b := range bad {
		if _, err := openArchive(bytes.NewReader(b)); !isBadFile(err) {
			t.Error(i, err)
		}
	}
}

func FuzzArchive(f *testing.F) {
	good, bad := archives()
	for _, b := range append(good, bad...) {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		a, err := openArchive(bytes.NewReader(b))
		if err != nil {
			return
		}
		if err := fs.WalkDir(a, ".", func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				_, err = fs.ReadFile(a, name)
			}
			return err
		}); err != nil {
			t.Error(err)
		}
	})
}

// Any file has a name that fits into a URL, and different titles have different ones.
func TestAFilmIsNamedAfterItsFile(t *testing.T) {
	f := func(path string, folder bool, want string) {
		t.Helper()
		if got := NameOf(path, folder); !regexp.MustCompile("^"+want+"$").MatchString(got) || len(got) > maxName {
			t.Errorf("%q is called %s, want %s", path, got, want)
		}
	}
	f("/media/film.mkv", false, "film")
	f("Amélie (2001).MKV", false, "amelie-2001")
	f("Ame\u0301lie (2001).mp4", false, "amelie-2001")
	f("_Die Straße - S01_E02.final.ts", false, "die-strasse-s01_e02-final")
	f("Ocean’s 11", false, "oceans-11")
	f("news.2026/", true, "news-2026")
	f("七人の侍.mkv", false, "film-[0-9a-f]{8}")
	f("Брат 2.mkv", false, "2-[0-9a-f]{8}")
	f("---.mkv", false, "film-[0-9a-f]{8}")
	f(strings.Repeat("a", 70)+".mkv", false, "a{55}-[0-9a-f]{8}")
	if NameOf("Брат 2.mkv", false) == NameOf("Бумер 2.mkv", false) {
		t.Error("two titles have one name")
	}
}
