package disk_test

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/internal/storage/disk"
	"weir/internal/storage/disk/disktest"
)

type note struct {
	Text string `json:"text"`
}

// storesAs checks the bytes and the modes that a value gets, and returns what a restart loads.
func storesAs[T any](t *testing.T, f disk.StateFile[T], v T, want string, mode fs.FileMode) (loaded T) {
	t.Helper()
	f.Name = filepath.Join(t.TempDir(), "state", "file")
	restarted := f
	if err := f.Save(v); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(f.Name); err != nil || string(got) != want {
		t.Errorf("the file has %q (%v), want %q", got, err, want)
	}
	for name, want := range map[string]fs.FileMode{f.Name: mode, filepath.Dir(f.Name): f.DirMode} {
		if info, err := os.Stat(name); err != nil {
			t.Error(err)
		} else if info.Mode().Perm() != want {
			t.Errorf("%s has the mode %v, want %v", name, info.Mode(), want)
		}
	}
	if found, err := restarted.Load(&loaded); !found || err != nil {
		t.Errorf("load: %v, %v", found, err)
	}
	return loaded
}

func TestAStateFileHasItsEncodingAndItsModes(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	n := note{"a"}
	if storesAs(t, disk.StateFile[note]{DirMode: 0o750, Shared: true}, n, `{"text":"a"}`, 0o600) != n ||
		storesAs(t, disk.StateFile[note]{DirMode: 0o700, Indent: true, FS: disk.OS()}, n, "{\n  \"text\": \"a\"\n}", 0o640) != n ||
		string(storesAs(t, disk.StateFile[[]byte]{DirMode: 0o755, MaxSize: 2}, []byte("a\n"), "a\n", 0o600)) != "a\n" {
		t.Error("a restart loads another value")
	}
}

// Each part decides by itself what a loss means, so it has to tell these cases apart.
func TestAStateFileIsMissingUnreadableOrDamaged(t *testing.T) {
	fake := diskWithFile(t) // which is no JSON
	load := func(f disk.StateFile[note], wantFound bool, wantErr string) {
		t.Helper()
		f.FS = fake.FS()
		n := note{"default"}
		found, err := f.Load(&n)
		if found != wantFound || (err == nil) != (wantErr == "") || err != nil && !strings.Contains(err.Error(), wantErr) || n.Text != "default" {
			t.Errorf("%q: %v, %v, %+v, want %v, %q", f.Name, found, err, n, wantFound, wantErr)
		}
	}
	load(disk.StateFile[note]{}, false, "")
	load(disk.StateFile[note]{Name: "/d/missing"}, false, "")
	load(disk.StateFile[note]{Name: "/d/f"}, true, "decode /d/f: invalid character")
	load(disk.StateFile[note]{Name: "/d/f", MaxSize: 2}, true, "decode /d/f: larger than 2 bytes")
	fake.Fail(disktest.Open, syscall.EIO)
	load(disk.StateFile[note]{Name: "/d/f"}, false, "/d/f: input/output error")
}

func TestAStateFileIsWrittenUntilItHasTheValue(t *testing.T) {
	fake := diskWithFile(t)
	f := disk.StateFile[int]{FS: fake.FS(), Name: "/d/f", MaxSize: 3}
	save := func(n, writes int, fails bool, want string) {
		t.Helper()
		before := fake.Calls(disktest.Create)
		err := f.Save(n)
		if got, did := contentOf(t, fake), fake.Calls(disktest.Create)-before; got != want || did != writes || (err != nil) != fails {
			t.Errorf("save %d: the file has %s after %d writes (%v), want %s after %d", n, got, did, err, want, writes)
		}
	}
	f.Assume(0)
	save(0, 0, false, "old")
	save(1, 1, false, "1")
	save(1, 0, false, "1")
	save(1000, 0, true, "1") // a restart would refuse it

	fake.Fail(disktest.SyncDir, syscall.EIO)
	save(2, 1, true, "2")
	save(2, 1, true, "2")
	fake.Fail(disktest.SyncDir, nil)
	save(1, 1, false, "1")

	if err := errors.Join(disk.Replace(fake.FS(), f.Name, []byte("3")), errorOf(f.Load(new(int)))); err != nil { // by another process
		t.Fatal(err)
	}
	save(3, 0, false, "3")
	if err := errors.Join(f.Remove(), f.Remove()); err != nil {
		t.Fatal(err)
	}
	save(3, 1, false, "3")
}

func errorOf(_ bool, err error) error { return err }

func TestARemovedStateFileStaysAwayAfterAPowerCut(t *testing.T) {
	for seed := range uint64(20) {
		fake := diskWithFile(t)
		f := disk.StateFile[[]byte]{FS: fake.FS(), Name: "/d/f"}
		if err := f.Remove(); err != nil {
			t.Fatal(err)
		}
		fake.PowerCut(rand.New(rand.NewPCG(seed, 1)))
		if _, err := fake.FS().Open(f.Name); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// The directory of a job that was removed meanwhile, or one on a disk that is not mounted, must not come back.
func TestAStateFileMakesNoDirectoryUnlessItMay(t *testing.T) {
	f := disk.StateFile[int]{Name: filepath.Join(t.TempDir(), "gone", "file")}
	if err := f.Save(1); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("save: %v", err)
	}
	var none disk.StateFile[int]
	if err := errors.Join(none.Save(1), none.Remove()); err != nil {
		t.Errorf("without a name: %v", err)
	}
}
