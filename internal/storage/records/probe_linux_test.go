package records

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"weir/bench/tier"
)

func TestAProbeLeavesNoPageOfASmallTableToAFault(t *testing.T) {
	const size = 1 << 20
	f, err := os.Create(filepath.Join(t.TempDir(), ProfilesFile))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	_, err = f.Write(make([]byte, size))
	if err := errors.Join(err, f.Sync()); err != nil {
		t.Fatal(err)
	}
	cached := func() int {
		var stat unix.Cachestat_t
		if err := unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{}, &stat, 0); err != nil {
			tier.Unsupported(t, "the kernel does not say what it has cached:", err)
		}
		return int(stat.Cache) * os.Getpagesize()
	}
	written := cached()
	err = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	if err != nil || written == 0 || cached() > 0 {
		tier.Unsupported(t, "the file system does not use the page cache as a disk's does:", err)
	}
	if err := NewTableFile(f.Name()).probe.await(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := cached(); got != size {
		t.Errorf("%d of %d bytes are in memory", got, size)
	}
}
