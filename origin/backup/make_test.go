package backup

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"weir/internal/storage/blob"
	"weir/internal/storage/records"
)

func wantContents(t *testing.T, dir string, files ...string) {
	t.Helper()
	want := map[string]string{}
	for i := 0; i < len(files); i += 2 {
		want[files[i]] = files[i+1]
	}
	if d := cmp.Diff(want, contents(dir)); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
}

func TestARestoredStoreHasTheFilesAndLinksButNoWorkInProgress(t *testing.T) {
	kept := []string{"live/news/1.weirlog", "media", "jobs/a.1.json", "{}", "jobs/a.1/source", "upload", "catalog/odd \"name\"\n\xfc", "", "channels", "inside"}
	s := newStore(t, append([]string{"jobs/a.1/piece-0/half.m4s", "x", "objects/.incoming/1", "x", "lost+found/1", "x", "live/lost+found/1", "x",
		"catalog/epg/index", "x", "activity.db", "x", "activity.db.lock/write/1", "x"}, kept...)...)
	write(s.Dir, "vod/final/asset.json", "{}")
	check(os.Link(filepath.Join(s.Dir, "live/news/1.weirlog"), filepath.Join(s.Dir, "vod/final/1.weirlog")))
	outside := t.TempDir()
	write(outside, "channels.json", "secret")
	s.ChannelsFile = filepath.Join(outside, "channels.json")
	dir := filepath.Join(t.TempDir(), "new", "backup")
	made := must(Make(t.Context(), s, dir, quiet))
	if media := made.Bytes - must(os.Stat(filepath.Join(s.Dir, recordsFile))).Size(); made.Files != 9 || media != 27 || made.Copied != made.Bytes {
		t.Errorf("%+v, %d bytes beside the records", made, media)
	}
	check(filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", name, info.Mode())
		}
		return err
	}))

	to := Store{Dir: t.TempDir(), ChannelsFile: filepath.Join(t.TempDir(), "new", "added.json")}
	check(os.Mkdir(filepath.Join(to.Dir, lostAndFound), 0o700))
	must(Restore(t.Context(), dir, to, strictly(t)))
	wantContents(t, to.Dir, append(kept, "vod/final/asset.json", "{}", "vod/final/1.weirlog", "media")...)
	wantContents(t, filepath.Dir(to.ChannelsFile), "added.json", "secret")
	stat := func(name string) fs.FileInfo { return must(os.Stat(filepath.Join(to.Dir, name))) }
	if !os.SameFile(stat("live/news/1.weirlog"), stat("vod/final/1.weirlog")) || stat(recordsFile).Mode() != 0o600 {
		t.Error("the asset has no link into the DVR, or the records have mode", stat(recordsFile).Mode())
	}
	if again := must(Make(t.Context(), Store{Dir: to.Dir}, dir, quiet)); again.Copied != stat(recordsFile).Size() {
		t.Errorf("a backup of the restored store copies %d bytes", again.Copied)
	}
}

// Wherever a backup is interrupted, the former one can be restored, and the next goes on where it stopped.
func TestTheFormerBackupStaysWholeUntilTheNewOneIs(t *testing.T) {
	former := []string{"objects/same", "same", "objects/changed", "old", "objects/deleted", "deleted"}
	for stop := 1; ; stop++ {
		s, dir := newStore(t, former...), t.TempDir()
		recordBytes := must(Make(t.Context(), s, dir, quiet)).Bytes - 14
		check(os.Remove(filepath.Join(s.Dir, "objects/deleted")))
		write(s.Dir, "objects/changed", "newer", "objects/fresh", "fresh", "objects/later", "later")
		ctx, cancel := context.WithCancel(t.Context())
		steps := 0
		_, err := Make(ctx, s, dir, func(_, total int64) {
			steps += int(min(total, 1))
			if steps == stop {
				cancel()
			}
		})
		cancel()
		if err == nil {
			if stop != 5 { // the records and three files
				t.Errorf("the backup has %d steps", stop-1)
			}
			return
		}
		wantContents(t, restored(t, dir), former...)

		left := int64(5 * min(3, 5-stop))
		if made := must(Make(t.Context(), s, dir, quiet)); made.Copied != recordBytes+left {
			t.Errorf("after %d steps %d bytes are copied, want %d", stop, made.Copied-recordBytes, left)
		}
		wantContents(t, restored(t, dir), "objects/same", "same", "objects/changed", "newer", "objects/fresh", "fresh", "objects/later", "later")
		if files := contents(dir); len(files) != 5+2 { // the copies, the mark and the manifest
			t.Errorf("the backup has %d files", len(files))
		}
	}
}

func TestAnInterruptedFirstBackupIsNotRestored(t *testing.T) {
	s, dir, to := newStore(t, "a", "a"), t.TempDir(), filepath.Join(t.TempDir(), "store")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := Make(ctx, s, dir, func(done, total int64) {
		if done > 0 && done == total {
			cancel()
		}
	})
	wantError(t, err, "canceled")
	_, err = Restore(t.Context(), dir, Store{Dir: to}, strictly(t))
	wantError(t, err, "has no whole backup")
	if _, err := os.Stat(to); err == nil {
		t.Error("store.dir was made")
	}
}

// during backs a store up, and calls change once, when so many bytes beside the records have been copied.
func during(t *testing.T, s Store, bytes int64, change func()) (back string) {
	dir, records := t.TempDir(), must(os.Stat(filepath.Join(s.Dir, recordsFile))).Size()
	must(Make(t.Context(), s, dir, func(done, _ int64) {
		if change != nil && done%records >= bytes {
			change()
			change = nil
		}
	}))
	return restored(t, dir)
}

func TestABackupTakesTheSuccessorOfAFileThatIsDeletedMeanwhile(t *testing.T) {
	s := newStore(t, "objects/film-index/change-1", "1", "objects/film-index/change-2", "2")
	back := during(t, s, 1, func() {
		write(s.Dir, "objects/film-index/snapshot", "12")
		check(os.Remove(filepath.Join(s.Dir, "objects/film-index/change-2")))
	})
	wantContents(t, back, "objects/film-index/change-1", "1", "objects/film-index/snapshot", "12")
}

func TestAnUploadHasAtLeastWhatItsJobSays(t *testing.T) {
	s := newStore(t, "jobs/a.1.json", "1", "jobs/a.1/source", "x")
	back := during(t, s, 1, func() { write(s.Dir, "jobs/a.1/source", "xx", "jobs/a.1.json", "2") })
	wantContents(t, back, "jobs/a.1.json", "1", "jobs/a.1/source", "xx")
}

// Copying the assets may take hours. One that is removed meanwhile is in neither the records nor the files.
func TestAssetsAreCopiedBeforeTheRecordsAndListedAfterThem(t *testing.T) {
	s := newStore(t, "vod/a/asset.json", "a", "vod/b/asset.json", "b")
	back := during(t, s, 2, func() {
		check(os.RemoveAll(filepath.Join(s.Dir, "vod/a")))
		write(s.Dir, "vod/c/asset.json", "c")
	})
	wantContents(t, back, "vod/b/asset.json", "b", "vod/c/asset.json", "c")
}

func TestAnAssetThatIsRemovedJustAfterTheRecordsWereCopiedHasItsFiles(t *testing.T) {
	s, dir := newStore(t, "vod/a/asset.json", "a", "vod/a/media", "m", "vod/unfinished/media", ""), t.TempDir()
	must(Make(t.Context(), s, dir, func(done, _ int64) {
		if done > 2 { // the records come after the two bytes of the asset
			check(os.RemoveAll(filepath.Join(s.Dir, "vod/a")))
			write(s.Dir, "vod/b/asset.json", "b")
		}
	}))
	wantContents(t, restored(t, dir), "vod/a/asset.json", "a", "vod/a/media", "m", "vod/b/asset.json", "b")
}

// An empty store belongs to the bucket of the one that was lost with its disk. It still is another store.
func TestANewStoreOfTheSameBucketDoesNotReplaceTheBackup(t *testing.T) {
	ctx, bucket, merge := t.Context(), blob.NewMemory(), func(bool) error { return nil }
	run := func(s Store, key string) {
		db := must(records.Open(records.Options{File: filepath.Join(s.Dir, recordsFile), Bucket: bucket}))
		defer db.Close()
		check(db.Write(ctx, records.Change{Kind: "channel", Key: key, Value: json.RawMessage("1")}))
		if db.Admit(ctx, "film", merge) != nil && !must(db.Adopt(ctx, merge)) {
			t.Fatal("the store is not adopted")
		}
	}
	s, dir := newStore(t, "live/a", "a"), t.TempDir()
	run(s, "first")
	must(Make(ctx, s, dir, quiet))
	run(s, "later")

	empty := newStore(t)
	db := must(records.Open(records.Options{File: filepath.Join(empty.Dir, recordsFile), Bucket: bucket}))
	check(errors.Join(db.Admit(ctx, "film", merge), db.Close()))
	_, err := Make(ctx, empty, dir, quiet)
	wantError(t, err, "backup of another store")

	back := Store{Dir: restored(t, dir)}
	wantContents(t, back.Dir, "live/a", "a")
	run(back, "adopted") // which gives it a new ID
	must(Make(ctx, back, dir, quiet))
}

func TestWhatABackupRefuses(t *testing.T) {
	s, taken := newStore(t, "live/a", "a"), t.TempDir()
	must(Make(t.Context(), s, taken, quiet))
	refuses := func(s Store, dir, text string) error {
		t.Helper()
		_, err := Make(t.Context(), s, dir, quiet)
		wantError(t, err, text)
		return err
	}
	link, others := filepath.Join(t.TempDir(), "link"), t.TempDir()
	check(os.Symlink(filepath.Join(s.Dir, "live"), link))
	write(others, "files/00/"+strings.Repeat("0", 32), "mine")
	refuses(s, filepath.Join(s.Dir, "new/backup"), "within each other")
	refuses(s, filepath.Join(link, "backup"), "within each other")
	refuses(s, filepath.Dir(s.Dir), "within each other")
	refuses(s, others, "neither empty nor a backup")
	refuses(Store{Dir: t.TempDir()}, taken, "not the store of an origin")
	refuses(newStore(t), taken, "backup of another store")
	refuses(newStore(t, restoringFile, ""), t.TempDir(), "has not finished")
	if err := refuses(Store{Dir: s.Dir, KeepFree: 1 << 60}, taken, "beside store.keep_free"); !errors.Is(err, syscall.ENOSPC) {
		t.Error(err)
	}
	other := must(openDirectory(t.Context(), taken, false))
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so that it does not wait for the lock
	_, err := Make(ctx, s, taken, quiet)
	wantError(t, err, "in use by another")
	other.close()
	check(os.Symlink(others, filepath.Join(s.Dir, "objects")))
	refuses(s, taken, "objects is a symbolic link")

	wantContents(t, restored(t, taken), "live/a", "a")
	wantContents(t, others, "files/00/"+strings.Repeat("0", 32), "mine")
}

// An operator backs up before an upgrade, and again after it.
func TestAStoreWithoutRecordsIsBackedUp(t *testing.T) {
	old, dir := Store{Dir: t.TempDir()}, t.TempDir()
	write(old.Dir, lockFile, "", "live/a", "a")
	must(Make(t.Context(), old, dir, quiet))
	wantContents(t, restored(t, dir), "live/a", "a")
	must(Make(t.Context(), newStore(t), dir, quiet))
	_, err := Make(t.Context(), old, dir, quiet)
	wantError(t, err, "backup of another store")
}

// Snapshots stay small, although the edge of a weir serve saves a large EPG among its state. A restored machine is in service.
func TestTheEdgesEPGAndDrainAreLeftOut(t *testing.T) {
	s := Store{State: t.TempDir(), StateDirs: []string{"edge"}}
	write(s.State, "edge/revoked.json", "x")
	write(s.State, "edge/epg/utc/index", "x")
	write(s.State, "edge/drained", "x")
	if files := must(s.stateFiles()); len(files) != 1 || files["state/edge/revoked.json"] == "" {
		t.Errorf("a backup takes %v", files)
	}
}
