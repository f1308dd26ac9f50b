package disk_test

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/disk"
	"weir/internal/storage/disk/disktest"
)

// The operator is told what is wrong with a disk, and is not told to replace one for a wrong permission.
func TestAProbeTellsTheFaultsOfADiskApart(t *testing.T) {
	f := func(dir string, want disk.Condition, breaks func(*disktest.Fake)) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			d := disktest.NewFake()
			if err := d.FS().MkdirAll("/state"); err != nil {
				t.Fatal(err)
			}
			breaks(d)
			_, err := disk.Within(t.Context(), nil, time.Second, func() (any, error) { return nil, disk.Probe(d.FS(), dir, disk.File.Sync) })
			if got := disk.ConditionOf(err); got != want {
				t.Errorf("%s is %v (%v), want %v", dir, got, err, want)
			}
			d.Resume()
			synctest.Wait()
			if left, _ := d.FS().ReadDir("/state"); len(left) > 0 || d.Handles() > 0 {
				t.Errorf("a %v disk is left with %v and %d open files", want, left, d.Handles())
			}
		})
	}
	fail := func(op disktest.Op, err error) func(*disktest.Fake) {
		return func(d *disktest.Fake) { d.Fail(op, err) }
	}
	for _, dir := range []string{"/state", "/state/not/yet"} {
		f(dir, disk.Sound, func(*disktest.Fake) {})
		f(dir, disk.Sound, fail(disktest.Create, syscall.EACCES))
		f(dir, disk.Sound, fail(disktest.Create, syscall.EMFILE))
		f(dir, disk.Full, func(d *disktest.Fake) { d.Full(100) })
		f(dir, disk.Full, fail(disktest.Create, syscall.EDQUOT))
		f(dir, disk.Broken, fail(disktest.Sync, syscall.EIO))
		f(dir, disk.Broken, fail(disktest.Read, syscall.EIO))
		f(dir, disk.Broken, fail(disktest.Create, syscall.ESTALE))
		f(dir, disk.Hanging, func(d *disktest.Fake) { d.Stall() })
		f(dir, disk.Hanging, func(d *disktest.Fake) { d.Stall(disktest.Sync) })
	}
	f("/state", disk.ReadOnly, fail(disktest.Write, syscall.EROFS))
	f("/state/not/yet", disk.Sound, fail(disktest.Write, syscall.EROFS))
}

func TestAProbeLeavesNothingOnARealDisk(t *testing.T) {
	dir := t.TempDir()
	err := errors.Join(disk.Probe(disk.OS(), dir, disk.File.Sync), disk.Probe(disk.OS(), filepath.Join(dir, "not", "yet"), disk.File.Sync))
	if left, _ := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Error(err, left)
	}
}

// A write that was abandoned must not land after a later one, and a disk that hangs for a day must not use up the threads.
func TestCallsThatShareATurnWaitForAnAbandonedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turn, recovered, began := disk.NewTurn(), make(chan struct{}), time.Now()
		calls := 0
		call := func() (int, error) {
			return disk.Within(t.Context(), turn, time.Second, func() (int, error) {
				calls++
				<-recovered
				return calls, nil
			})
		}
		for range 3 {
			if n, err := call(); n != 0 || err != disk.ErrHangs {
				t.Fatal(n, err)
			}
		}
		if took := time.Since(began); took != 3*time.Second || !turn.Taken() {
			t.Errorf("three calls took %v, and the turn is taken: %v", took, turn.Taken())
		}
		close(recovered)
		if n, err := call(); n != 2 || err != nil || turn.Taken() {
			t.Errorf("after the recovery: call %d, %v", n, err)
		}
	})
}
