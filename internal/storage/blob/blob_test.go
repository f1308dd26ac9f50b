package blob_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"weir/internal/storage/blob"
	"weir/internal/storage/blob/blobtest"
	"weir/internal/storage/disk"
	"weir/internal/storage/disk/disktest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newDisk(t *testing.T, fs disk.FS, dir string, keepFree int64) *blob.Disk {
	d, err := blob.NewDisk(blob.DiskOptions{FS: fs, Dir: dir, KeepFree: keepFree})
	must(t, err)
	return d
}

func put(s blob.Store, key string, data []byte) error {
	return s.Put(context.Background(), key, bytes.NewReader(data), int64(len(data)))
}

func TestMemoryConforms(t *testing.T) {
	blobtest.Conform(t, func(*testing.T) blob.Store { return blob.NewMemory() })
}

func TestDiskConforms(t *testing.T) {
	blobtest.Conform(t, func(t *testing.T) blob.Store { return newDisk(t, nil, t.TempDir()+"/objects", 0) })
}

func TestDiskConformsOnTheFakeDisk(t *testing.T) {
	blobtest.Conform(t, func(t *testing.T) blob.Store { return newDisk(t, disktest.NewFake().FS(), "/objects", 0) })
}

func TestFaultyConformsWithoutFaults(t *testing.T) {
	blobtest.Conform(t, func(*testing.T) blob.Store { return blobtest.NewFaulty(nil) })
}

// Whenever the power fails, each object is what the last finished call left, or what the interrupted one would have.
func TestDiskSurvivesPowerCuts(t *testing.T) {
	keys := []string{"a", "films/x/1/a", "films/x/1/b", "films/x/2/a", "films/y/1/a"}
	for seed := range uint64(60) {
		rng, fake := rand.New(rand.NewPCG(seed, 0)), disktest.NewFake()
		stored := map[string][]byte{}
		for range 5 {
			d := newDisk(t, fake.FS(), "/store/objects", 0)
			must(t, d.Sweep())
			if left, _ := fake.FS().ReadDir("/store/objects/.incoming"); len(left) > 0 {
				t.Fatalf("seed %d: incomplete files stay: %v", seed, left)
			}
			fake.KillAfter(rng.Int64N(60_000))
			dying := []disktest.Op{disktest.Sync, disktest.Rename, disktest.SyncDir, disktest.Mkdir}[rng.IntN(4)]
			var key string
			var next []byte // nil: deleted
			for {
				if rng.IntN(6) == 0 {
					fake.Fail(dying, disktest.ErrDead)
				}
				var err error
				key, next = keys[rng.IntN(len(keys))], nil
				if rng.IntN(3) == 0 {
					err = d.Delete(t.Context(), key)
				} else {
					next = blobtest.Noise(byte(rng.Int()), 1+rng.IntN(12_000))
					err = put(d, key, next)
				}
				if err != nil {
					break
				}
				stored[key] = next
			}
			fake.Fail(dying, nil)
			fake.PowerCut(rng)
			d = newDisk(t, fake.FS(), "/store/objects", 0)
			for _, k := range keys {
				got, err := blob.ReadAll(t.Context(), d, k, 1<<20)
				if !errors.Is(err, blob.ErrNotFound) {
					must(t, err)
				}
				if !bytes.Equal(got, stored[k]) && (k != key || !bytes.Equal(got, next)) || err == nil && len(got) == 0 {
					t.Fatalf("seed %d: %s has %d bytes that nobody stored (%v); it had %d", seed, k, len(got), err, len(stored[k]))
				}
				stored[k] = got
			}
		}
	}
}

func TestDiskStoresWhileADeleteRemovesTheDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := disktest.NewFake()
		d := newDisk(t, fake.FS(), "/objects", 0)
		must(t, put(d, "dir/old", nil))
		fake.Stall(disktest.Rename)
		done := make(chan error)
		go func() { done <- put(d, "dir/new", nil) }()
		synctest.Wait()
		go func() { done <- d.Delete(t.Context(), "dir/old") }()
		synctest.Wait()
		fake.Resume()
		must(t, errors.Join(<-done, <-done))
	})
}

// Films must not make the origin delete DVR, which it does when less than store.keep_free is left.
func TestDiskKeepsRoomFree(t *testing.T) {
	const keep = 1_000_000
	synctest.Test(t, func(t *testing.T) {
		fake := disktest.NewFake()
		fake.Full(keep + 400_000)
		d := newDisk(t, fake.FS(), "/objects", keep)
		refused := func(size int) {
			t.Helper()
			if err := put(d, "refused", make([]byte, size)); !errors.Is(err, blob.ErrNoSpace) || !strings.Contains(err.Error(), "store.keep_free") {
				t.Errorf("%d bytes: %v", size, err)
			}
		}
		r, w := io.Pipe()
		done := make(chan error)
		go func() { done <- d.Put(t.Context(), "slow", r, 200_000) }()
		synctest.Wait()
		refused(200_000) // the first has written nothing yet
		must(t, d.Sweep())
		_, err := w.Write(make([]byte, 200_000))
		must(t, errors.Join(err, <-done))

		refused(100_001)
		short := func(want bool) {
			t.Helper()
			if d.ShortOfRoom() != want {
				t.Errorf("ShortOfRoom is %v", !want)
			}
		}
		short(false)
		must(t, put(d, "media", make([]byte, 100_000)))
		short(true)
		refused(1) // a film may consist of small files
		must(t, d.Put(blob.Bookkeeping(t.Context()), "record", strings.NewReader(strings.Repeat("x", 150_000)), 150_000))
		must(t, errors.Join(d.Delete(t.Context(), "slow"), d.Delete(t.Context(), "record")))
		short(false)
		must(t, put(d, "again", make([]byte, 100_000)))
	})
}

func TestAFailingDiskKeepsTheOldObjectAndNoRest(t *testing.T) {
	f := func(op disktest.Op, fault, want error) {
		t.Helper()
		fake := disktest.NewFake()
		d := newDisk(t, fake.FS(), "/objects", 0)
		must(t, put(d, "a/b", []byte("old")))
		fake.Fail(op, fault)
		if err := put(d, "a/b", []byte("new")); !errors.Is(err, want) || !strings.Contains(err.Error(), "a/b") {
			t.Errorf("%s: %v", op, err)
		}
		got, err := blob.ReadAll(t.Context(), d, "a/b", 3)
		left, errLeft := fake.FS().ReadDir("/objects/.incoming")
		if string(got) != "old" || err != nil || errLeft != nil || len(left) > 0 || fake.Handles() > 0 {
			t.Errorf("%s: %q, %v; left %v, %v; %d open files", op, got, err, left, errLeft, fake.Handles())
		}
	}
	f(disktest.Write, syscall.ENOSPC, blob.ErrNoSpace)
	f(disktest.Create, syscall.EROFS, syscall.EROFS)
	f(disktest.Sync, syscall.EIO, syscall.EIO)
	f(disktest.Rename, syscall.EIO, syscall.EIO)
}

// A caller deletes what a list lacks, and answers 404 for what is not found: an error must pass for neither.
func TestABrokenDiskDoesNotLookEmpty(t *testing.T) {
	fake := disktest.NewFake()
	d := newDisk(t, fake.FS(), "/objects", 0)
	must(t, put(d, "a/b", []byte("x")))
	for _, op := range []disktest.Op{disktest.Open, disktest.ReadDir, disktest.Remove} {
		fake.Fail(op, syscall.EIO)
	}
	_, errStat := d.Stat(t.Context(), "a/b")
	var errList error
	for _, errList = range d.List(t.Context(), "a/", "") {
	}
	for _, err := range []error{errStat, errList, d.Delete(t.Context(), "a/b")} {
		if !errors.Is(err, syscall.EIO) || errors.Is(err, blob.ErrNotFound) {
			t.Error(err)
		}
	}
}

func TestReadAllRefusesWhatIsTooLargeOrCut(t *testing.T) {
	s := blobtest.NewFaulty(nil)
	must(t, put(s, "a", []byte("12345")))
	if got, err := blob.ReadAll(t.Context(), s, "a", 4); err == nil {
		t.Errorf("got %q", got)
	}
	s.CutBodies(3)
	if got, err := blob.ReadAll(t.Context(), s, "a", 5); !errors.Is(err, io.ErrUnexpectedEOF) || s.Open() != 0 {
		t.Errorf("got %q, %v; %d bodies are open", got, err, s.Open())
	}
}
