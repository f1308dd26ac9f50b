package records

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"weir/bench/tier"
)

func TestATableIsLeftAloneWhileItsDiskHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := NewTableFile(filepath.Join(t.TempDir(), ProfilesFile))
		defer table.Close()
		keys := []string{"ann"}
		if err := table.Update(t.Context(), keys, func(v [][]byte) { v[0] = []byte("sintel") }); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		disk, reads := make(chan error), 0
		table.probe.read = func() error {
			reads++
			return <-disk
		}
		briefly := func() context.Context {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			t.Cleanup(cancel)
			return ctx
		}
		_, readErr := table.Get(briefly(), keys)
		writeErr := table.Update(briefly(), keys, func(v [][]byte) { clear(v) })
		if strings.Count(fmt.Sprint(readErr, writeErr), "profiles.db: its disk does not respond") != 2 {
			t.Error(readErr, writeErr)
		}
		close(disk)
		values, err := table.Get(t.Context(), keys)
		if err != nil || string(values[0]) != "sintel" || reads != 1 {
			t.Errorf("%q, %v after %d reads", values, err, reads)
		}
	})
}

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
