package backup

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/disk"
)

func TestABackupThatKeepsVideosFromBeingErasedForLongGetsAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Hold{Dir: t.TempDir()}
		after := func(d time.Duration, want string) {
			t.Helper()
			time.Sleep(d)
			if got := strings.Join(h.Warnings().Texts(), ""); !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		for range 2 { // each backup has its own hour
			unlock, err := disk.LockDir(h.Dir, false)
			if err != nil {
				t.Fatal(err)
			}
			after(2*time.Hour, "") // no film was due
			if !h.IsOn() {
				t.Error("the lock is not seen")
			}
			after(59*time.Minute, "")
			after(2*time.Minute, "erased for 1h1m")
			if err := unlock(); err != nil {
				t.Fatal(err)
			}
			after(0, "")
		}
	})
}
