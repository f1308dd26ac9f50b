package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"weir/internal/storage/records"
)

var profileKeys = []string{"ann", "bob"}

// setProfiles gives both keys the same value.
func setProfiles(ctx context.Context, table records.Table, n int) error {
	return table.Update(ctx, profileKeys, func(values [][]byte) {
		values[0] = bytes.Repeat(fmt.Append(nil, n), 100_000)
		values[1] = values[0]
	})
}

func checkProfiles(t *testing.T, backup string) {
	t.Helper()
	table := records.NewTableFile(filepath.Join(restored(t, backup), records.ProfilesFile))
	defer table.Close()
	if values := must(table.Get(t.Context(), profileKeys)); values[0] == nil || !bytes.Equal(values[0], values[1]) {
		t.Errorf("restored %.9s", values)
	}
}

func TestABackupHasProfilesThatAreWrittenWithoutAPause(t *testing.T) {
	s, dir := newStore(t), t.TempDir()
	table := records.NewTableFile(filepath.Join(s.Dir, records.ProfilesFile))
	defer table.Close()
	check(setProfiles(t.Context(), table, 0))
	ctx, stop := context.WithCancel(t.Context())
	var origin sync.WaitGroup
	origin.Go(func() {
		for n := 1; setProfiles(ctx, table, n) == nil; n++ {
		}
	})
	must(Make(t.Context(), s, dir, quiet))
	stop()
	origin.Wait()
	checkProfiles(t, dir)
}

func TestABackupWithoutTheDatabaseKeepsTheFormerProfiles(t *testing.T) {
	s, dir := newStore(t), t.TempDir()
	check(os.Rename(filepath.Join(s.Dir, recordsFile), filepath.Join(s.Dir, fleetFile)))
	for _, fault := range []error{nil, errors.New("the database is away")} {
		s.Refresh = func(context.Context, string) error { return fault }
		s.DumpProfiles = func(ctx context.Context, to records.Table) error { return errors.Join(fault, setProfiles(ctx, to, 1)) }
		must(Make(t.Context(), s, dir, quiet))
		checkProfiles(t, dir)
	}
}
