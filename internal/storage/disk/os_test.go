package disk

import (
	"math"
	"testing"

	"golang.org/x/sys/unix"
)

// A store on a file system without a limit must not refuse uploads for lack of room.
func TestAFileSystemWithoutALimitIsNotFull(t *testing.T) {
	if got := freeBytes(unix.Statfs_t{Bavail: 3, Bsize: 4096}); got != 3*4096 {
		t.Errorf("three blocks have %d bytes", got)
	}
	if got := freeBytes(unix.Statfs_t{Bavail: math.MaxUint64 >> 24, Bsize: 1 << 24}); got != mostFree {
		t.Errorf("16 EiB count as %d bytes", got)
	}
}
