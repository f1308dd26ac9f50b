package records

import (
	"errors"
	"io"
	"syscall"
	"testing"
)

// A fullDisk takes all writes, and fails at its third sync.
type fullDisk struct {
	io.Writer
	syncs int
}

func (d *fullDisk) Sync() error {
	d.syncs++
	if d.syncs == 3 {
		return syscall.ENOSPC
	}
	return nil
}

// A renewal would wait for seconds while the whole copy goes to the same disk.
func TestACopyReachesTheDiskInPieces(t *testing.T) {
	f, piece := &steadyFile{file: &fullDisk{Writer: io.Discard}}, make([]byte, syncEvery/4)
	for i := 1; i <= 12; i++ {
		if _, err := f.Write(piece); errors.Is(err, syscall.ENOSPC) != (i == 12) {
			t.Fatalf("write %d: %v", i, err)
		}
	}
}
