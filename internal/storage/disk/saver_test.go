package disk_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/disk"
	"weir/internal/storage/disk/disktest"
)

// An operator hears at once that a change is not stored, and the file has the last change once the disk is back.
func TestASaverCatchesUpAfterADiskHasFailedOrHung(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := diskWithFile(t)
		file := disk.StateFile[int64]{FS: fake.FS(), Name: "/d/f"}
		var value atomic.Int64
		s := disk.NewSaver(file.Name, func() error { return file.Save(value.Load()) })
		go func() { _ = s.Run(t.Context()) }()
		fails := func(n int64, want string) {
			t.Helper()
			value.Store(n)
			if err := s.Save(); err == nil || !strings.Contains(err.Error(), want) || !errors.Is(s.Err(), err) {
				t.Fatalf("save %d: %v, then %v, want %q", n, err, s.Err(), want)
			}
		}
		catchesUp := func(want string) {
			t.Helper()
			time.Sleep(10 * time.Second)
			if got := contentOf(t, fake); got != want || s.Err() != nil {
				t.Fatalf("the file has %s, want %s; the saver says %v", got, want, s.Err())
			}
		}
		fake.Fail(disktest.Create, syscall.EROFS)
		fails(1, "read-only")
		fake.Fail(disktest.Create, nil)
		catchesUp("1")

		fake.Stall(disktest.Sync)
		fails(2, "write /d/f: the disk does not respond")
		fails(3, "does not respond")
		fake.Resume()
		catchesUp("3")

		value.Store(4)
		s.Wake()
		catchesUp("4")

		fake.Stall(disktest.Sync)
		value.Store(5)
		s.Wake()
		time.Sleep(10 * time.Second)
		if err := s.Err(); err != nil {
			t.Errorf("a busy disk counts as a fault: %v", err)
		}
		fails(6, "does not respond")
		fake.Resume() // the write of 5 succeeds last
		catchesUp("6")
	})
}
