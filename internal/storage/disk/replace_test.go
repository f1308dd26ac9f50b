package disk_test

import (
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"weir/internal/storage/disk"
	"weir/internal/storage/disk/disktest"
)

// diskWithFile returns a disk on which /d/f holds "old".
func diskWithFile(t *testing.T) *disktest.Fake {
	d := disktest.NewFake()
	if err := errors.Join(d.FS().MkdirAll("/d"), disk.Replace(d.FS(), "/d/f", []byte("old"))); err != nil {
		t.Fatal(err)
	}
	return d
}

func contentOf(t *testing.T, d *disktest.Fake) string {
	f, err := d.FS().Open("/d/f")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	data, err := io.ReadAll(io.NewSectionReader(f, 0, 100))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestAReplacedFileSurvivesAPowerCut(t *testing.T) {
	for seed := range uint64(50) {
		d := diskWithFile(t)
		if err := disk.Replace(d.FS(), "/d/f", []byte("new content")); err != nil {
			t.Fatal(err)
		}
		d.PowerCut(rand.New(rand.NewPCG(seed, 1)))
		if got := contentOf(t, d); got != "new content" {
			t.Fatalf("seed %d: the file holds %q", seed, got)
		}
	}
}

func TestAFailedReplacementLeavesOnlyTheOldFile(t *testing.T) {
	for _, op := range []disktest.Op{disktest.Create, disktest.Write, disktest.Sync, disktest.Rename} {
		d := diskWithFile(t)
		d.Fail(op, syscall.EIO)
		if err := disk.Replace(d.FS(), "/d/f", []byte("new")); !errors.Is(err, syscall.EIO) {
			t.Errorf("%v: %v", op, err)
		}
		if files, _ := d.FS().ReadDir("/d"); len(files) != 1 || contentOf(t, d) != "old" {
			t.Errorf("%v: the directory holds %v, and the file %q", op, files, contentOf(t, d))
		}
	}
}

// A file that a crash left must neither block the next replacement nor lend it its mode.
func TestAReplacedSecretIsPrivateWhateverACrashLeft(t *testing.T) {
	name := filepath.Join(t.TempDir(), "key")
	if err := errors.Join(os.WriteFile(name+".new", nil, 0o644), disk.Replace(disk.Private(), name, []byte("secret"))); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(name); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
}
