package records

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/internal/base/synctest"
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
