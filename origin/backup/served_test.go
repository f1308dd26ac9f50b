package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/internal/storage/records"
)

// A change comes with each piece that is copied, as from a billing system and from viewers. A backup that read again after
// a change would never end, nor would one that held changes back.
func TestABackupBesideChangesReadsTheStoreOnce(t *testing.T) {
	s, dir := newStore(t), t.TempDir()
	file, profiles := filepath.Join(s.Dir, recordsFile), filepath.Join(s.Dir, records.ProfilesFile)
	db, table := must(records.Open(records.Options{File: file})), records.NewTableFile(profiles)
	defer db.Close()
	defer table.Close()
	check(setProfiles(t.Context(), table, 0))
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	var origin sync.WaitGroup
	defer origin.Wait()
	defer stop()
	origin.Go(func() { check(db.ServeCopies(ctx)) })
	origin.Go(func() { check(table.ServeCopies(ctx, slog.New(slog.DiscardHandler))) })
	for _, name := range []string{file, profiles} {
		for _, err := records.ServedID(ctx, name); err != nil && ctx.Err() == nil; _, err = records.ServedID(ctx, name) {
			time.Sleep(time.Millisecond)
		}
	}
	changes := 0
	for range 2 { // the second replaces the first
		var read int64
		made := must(Make(ctx, s, dir, func(done, _ int64) {
			read = done
			changes++
			check(db.Write(ctx, records.Change{Kind: "k", Key: fmt.Sprint(changes), Value: json.RawMessage("1")}))
			check(setProfiles(ctx, table, changes%10))
		}))
		if read != made.Copied || made.Copied != made.Bytes {
			t.Errorf("it has read %d bytes, and copied %d of %d", read, made.Copied, made.Bytes)
		}
		checkProfiles(t, dir)
		if len(must(records.ReadKinds(filepath.Join(restored(t, dir), recordsFile), "k"))) == 0 {
			t.Error("the backup lacks the changes from before it")
		}
	}
}

// The origin opens them for a backup in another container.
func TestABackupLeavesOutTheSocketsOfCopies(t *testing.T) {
	s := newStore(t)
	for _, name := range []string{recordsFile, fleetFile, records.ProfilesFile} {
		check(syscall.Mknod(filepath.Join(s.Dir, name+records.SocketSuffix), syscall.S_IFSOCK|0o600, 0))
	}
	if made, err := Make(t.Context(), s, t.TempDir(), func(int64, int64) {}); err != nil || made.Files != 1 {
		t.Errorf("%d files: %v", made.Files, err)
	}
}
