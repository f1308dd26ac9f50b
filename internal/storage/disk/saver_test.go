package disk_test

import (
	"errors"
	"io/fs"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/internal/base/synctest"
	"weir/internal/storage/disk"
	"weir/internal/storage/disk/disktest"
)

// An operator hears at once that a change is not stored, and the file has the last change once the disk is back.
func TestASaverCatchesUpAfterADiskHasFailedOrHung(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := disktest.NewFake()
		var content atomic.Pointer[[]byte]
		s := disk.NewSaver(fake.FS(), "state/note", func() []byte { return *content.Load() })
		go func() { _ = s.Run(t.Context()) }()
		save := func(data []byte, want string) {
			t.Helper()
			content.Store(&data)
			if err := s.Save(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) || !errors.Is(s.Err(), err) {
				t.Fatalf("save %q: %v, then %v, want %q", data, err, s.Err(), want)
			}
		}
		catchesUp := func(size int64) {
			t.Helper()
			time.Sleep(10 * time.Second)
			if all, err := fake.FS().ReadDir("state"); err != nil || s.Err() != nil || len(all) != 1 || all[0].Size != size {
				t.Fatalf("the directory has %+v (%v), and the saver says %v", all, err, s.Err())
			}
		}
		fake.Fail(disktest.Create, syscall.EROFS)
		save([]byte("1"), "read-only")
		fake.Fail(disktest.Create, nil)
		catchesUp(1)

		fake.Stall(disktest.Sync)
		save([]byte("22"), "does not respond")
		save([]byte("333"), "does not respond")
		fake.Resume()
		catchesUp(3)

		save(nil, "")
		save(nil, "")
		if _, err := fake.FS().Open("state/note"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the file is still there: %v", err)
		}
	})
}
