package snapshots

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"

	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin/backup"
)

// storeKey does what an operator does with a key that is shown.
func (r *rig) storeKey(req api.RecoveryKeyRequest) backup.RecoveryKey {
	r.t.Helper()
	shown, err := r.ShowKey(r.t.Context(), req)
	must(r.t, err)
	name := filepath.Join(r.t.TempDir(), "recovery.key")
	must(r.t, os.WriteFile(name, []byte(shown.File), 0o600))
	key, err := backup.ReadRecoveryKey(name)
	must(r.t, err)
	return key
}

func (r *rig) confirm(key backup.RecoveryKey) backup.RecoveryKey {
	r.t.Helper()
	_, err := r.ConfirmKey(r.t.Context(), api.RecoveryConfirmation{Public: string(key.Public())})
	must(r.t, err)
	return key
}

func (r *rig) confirmNewKey() backup.RecoveryKey {
	return r.confirm(r.storeKey(api.RecoveryKeyRequest{New: true}))
}

// opens checks that the bucket has so many copies, and that age opens each as a whole snapshot with the key's file.
func (r *rig) opens(n int, key backup.RecoveryKey) {
	r.t.Helper()
	identities, err := age.ParseIdentities(strings.NewReader(key.File()))
	must(r.t, err)
	if len(r.copies()) != n {
		r.t.Fatalf("the bucket has %v, want %d copies", r.copies(), n)
	}
	for _, name := range r.copies() {
		encrypted, err := blob.ReadAll(r.t.Context(), r.bucket, name, 1<<30)
		must(r.t, err)
		plain, err := age.Decrypt(bytes.NewReader(encrypted), identities...)
		must(r.t, err)
		content, err := io.ReadAll(plain)
		must(r.t, err)
		file := filepath.Join(r.t.TempDir(), "snapshot.zip")
		must(r.t, os.WriteFile(file, content, 0o600))
		must(r.t, backup.Unpack(r.t.Context(), file, io.Discard, io.Discard))
	}
}

// noted returns the key that commands find.
func (r *rig) noted() backup.PublicKey {
	public, err := StoredKey(r.cfg.Store.Dir)
	must(r.t, err)
	return public
}

func (r *rig) loseLocalSnapshots() {
	names, err := filepath.Glob(r.dir + "/*.zip")
	must(r.t, err)
	for _, name := range names {
		must(r.t, os.Remove(name))
	}
}

func TestCopiesAreEncryptedAndTheirKeyIsAProblemUntilItIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBareRig(t)
		defer r.start()()
		if all := r.after(2 * time.Minute); !warns(all, "weir snapshots key confirm") || r.noted() != "" {
			t.Errorf("%+v", all)
		}
		key := r.storeKey(api.RecoveryKeyRequest{})
		r.opens(1, key)
		r.confirm(key)
		if all := r.after(time.Hour); len(all.Warnings) > 0 || all.Recovery.ID != key.Public().ID() || r.noted() != key.Public() {
			t.Errorf("%+v", all)
		}
		r.opens(2, key)
		_, kept := os.Stat(r.provisionalPath())
		if _, err := r.ShowKey(t.Context(), api.RecoveryKeyRequest{}); kept == nil || web.ReasonOf(err) != "key_stored" {
			t.Errorf("the origin still has the secret key: %v", err)
		}

		next := r.storeKey(api.RecoveryKeyRequest{New: true})
		r.after(time.Hour)
		r.opens(3, key)
		r.confirm(next)
		r.after(time.Second)
		r.opens(3, next)
	})
}

// The key is confirmed at another origin, and this one has only the copies, as after a restore.
func TestClearCopiesAreEncryptedAndFollowTheConfirmedKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBareRig(t)
		r.cfg.Backups.Encrypt = false
		stop := r.start()
		if all := r.after(62 * time.Minute); len(all.Warnings) > 0 || len(r.copies()) != 2 || !strings.HasSuffix(r.copies()[0], "00.zip") {
			t.Fatalf("without encryption: %+v, %v", all, r.copies())
		}
		stop()
		r.loseLocalSnapshots()
		r.cfg.Backups.Encrypt = true
		defer r.start()()
		all := r.after(2 * time.Minute)
		if names := fmt.Sprint(r.copies()); !warns(all, "earlier ones are not encrypted yet") || strings.Count(names, "00.zip") != 2 {
			t.Fatalf("the copies that the operator can open must wait for the key: %+v, %v", all, names)
		}
		r.loseLocalSnapshots()
		key := r.confirmNewKey()
		r.after(time.Second)
		r.opens(3, key)
		if _, err := os.Stat(r.provisionalPath()); err == nil {
			t.Error("the provisional key stays")
		}
	})
}

func TestACopyNeverGoesFromAStoredKeyToAProvisionalOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer r.start()()
		r.after(2 * time.Minute)
		_, version, err := r.storedKey(t.Context())
		must(t, err)
		must(t, r.db.Write(t.Context(), records.Change{Kind: recoveryKind, Key: recoveryRecord, Replaces: version}))
		r.after(time.Minute)
		r.opens(1, r.key)
	})
}

// The first key was lost, so the operator has replaced it. The records in an earlier snapshot still name it.
func TestARestoredOriginEncryptsToTheKeyThatHasOpenedItsCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		stop := r.start()
		r.after(2 * time.Minute)
		key := r.confirmNewKey()
		r.after(time.Second)
		stop()
		encrypted, err := blob.ReadAll(t.Context(), r.bucket, r.copies()[0], 1<<30)
		must(t, err)
		name, state := filepath.Join(t.TempDir(), "copy"), t.TempDir()
		must(t, os.WriteFile(name, encrypted, 0o600))
		store := backup.Store{Dir: filepath.Join(state, config.OriginDir), State: state}
		_, err = backup.Restore(t.Context(), name, store, backup.ReadOptions{Key: &key, Progress: func(int64, int64) {}})
		must(t, err)

		next := newRigIn(t, state)
		if next.noted() != key.Public() {
			t.Error("weir backup would not use the key before the first start")
		}
		defer next.start()()
		all := next.after(2 * time.Minute)
		next.opens(1, key)
		if recorded, _, err := next.recordedKey(t.Context()); recorded != key.Public() || err != nil || len(all.Warnings) > 0 {
			t.Errorf("the other origins get the key %s: %v, %v", recorded.ID(), err, all.Warnings)
		}
		must(t, os.RemoveAll(next.dir))
		next.after(time.Minute)
		if next.noted() != key.Public() {
			t.Error("weir backup would not use the key after the snapshots were deleted")
		}
	})
}

func TestALaterConfirmationOutweighsTheKeyOfARestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		former, made := r.key.Public(), time.Now()
		time.Sleep(time.Hour)
		key := r.confirmNewKey() // as the database of a fleet has it
		must(t, os.WriteFile(r.restoredPath(), []byte(former), 0o600))
		must(t, os.Chtimes(r.restoredPath(), made, made))
		defer r.start()()
		r.after(2 * time.Minute)
		r.opens(1, key)
	})
}

func TestTheSizeOfACopyIsKnownBeforehand(t *testing.T) {
	key, err := backup.NewRecoveryKey()
	must(t, err)
	for _, size := range []int64{0, 1, 64<<10 - 1, 64 << 10, 64<<10 + 1, 128 << 10, 200_000} {
		encrypted, err := key.Public().Encrypt(bytes.NewReader(make([]byte, size)))
		must(t, err)
		whole, err := io.ReadAll(encrypted)
		must(t, err)
		_, back, err := key.Decrypt(bytes.NewReader(whole), int64(len(whole)))
		if key.Public().SizeOf(size) != int64(len(whole)) || back != size || err != nil {
			t.Errorf("%d bytes become %d, and then %d: %v", size, len(whole), back, err)
		}
	}
}

// successor returns an origin that starts empty on the same machine, with the same bucket.
func (r *rig) successor() *rig {
	next := newBareRig(r.t)
	next.bucket, next.o.Bucket = r.bucket, r.bucket
	next.o.MachineID, next.o.Alerts = r.o.MachineID, func() []string { return nil }
	return next
}

func TestAnEmptyStateBesideFormerSnapshotsIsAProblemForTheFormerRecipients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hook = "https://hooks.example/secret"
		r := newRig(t)
		r.cfg.Backups.Encrypt = false
		r.o.MachineID, r.o.Alerts = "0123456789abcdef0123456789abcdef", func() []string { return []string{hook} }
		stop := r.start()
		newest := r.after(62 * time.Minute).Snapshots[0].ID
		stop()
		former := r.copies()

		next := r.successor()
		defer next.start()()
		all := next.after(3 * time.Hour)
		if !warns(all, r.db.FirstID()+"/"+newest+".zip") || !slices.Equal(next.copies(), former) || !slices.Equal(next.FormerAlerts(), []string{hook}) {
			t.Fatalf("%+v, with the copies %v and the recipients %v", all, next.copies(), next.FormerAlerts())
		}
		if saved, err := blob.ReadAll(t.Context(), r.bucket, r.db.FirstID()+"/"+alertsFile, 1<<20); err != nil || bytes.Contains(saved, []byte("hooks")) {
			t.Errorf("the recipients are %q: %v", saved, err)
		}
		if adopted, err := next.Adopt(); !adopted || err != nil {
			t.Fatal(adopted, err)
		}
		key := next.confirmNewKey()
		if all := next.after(time.Second); len(all.Warnings) > 0 || len(next.FormerAlerts()) > 0 {
			t.Errorf("after the adoption: %+v", all)
		}
		must(t, r.bucket.Delete(t.Context(), r.db.FirstID()+"/"+alertsFile))
		next.opens(2+len(all.Snapshots), key)
	})
}

func TestAnOriginThatStillRunsIsNoFormerOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		made, err := r.Make(t.Context())
		must(t, err)
		// Release 1.2 could date a snapshot in the second of the store's birth.
		must(t, os.Rename(r.pathOf(file{made: made.Made}), r.pathOf(file{made: r.db.Birth().At.UTC()})))
		defer r.start()()
		r.after(2 * time.Second)
		peer, other := r.successor(), r.successor()
		must(t, peer.db.Mirror().Pull(t.Context(), r.db.Mirror()))
		other.confirmNewKey()
		defer peer.start()()
		defer other.start()()
		if all := peer.after(2 * time.Minute); len(all.Warnings) > 0 {
			t.Errorf("the peer: %+v", all)
		}
		if all := other.after(time.Hour + time.Minute); len(all.Warnings) > 0 {
			t.Errorf("another service: %+v", all)
		}
	})
}

// Dates have whole seconds, yet an origin tells the store that it has replaced from one that has started just after it.
func TestOnlyAnOlderStoreIsAFormerOneWithinASecond(t *testing.T) {
	const step = 100 * time.Millisecond
	copies := func(r *rig) {
		time.Sleep(step)
		_, err := r.Make(r.t.Context())
		must(r.t, err)
		must(r.t, r.copiers[1].round(r.t.Context()))
	}
	findsFormer := func(r *rig) bool {
		must(r.t, r.copiers[1].round(r.t.Context()))
		return r.formerStock() != nil
	}
	for _, paired := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			first := newBareRig(t)
			time.Sleep(step)
			second := first.successor()
			if paired {
				must(t, second.db.Mirror().Pull(t.Context(), first.db.Mirror()))
				must(t, first.db.Mirror().Pull(t.Context(), second.db.Mirror()))
			}
			copies(second)
			if len(first.copies()) != 1 || findsFormer(first) {
				t.Errorf("paired: %v: the younger store passes for a former one, with the copies %v", paired, first.copies())
			}
		})
	}
	synctest.Test(t, func(t *testing.T) {
		lost := newBareRig(t)
		time.Sleep(time.Minute)
		copies(lost)
		time.Sleep(step)
		if !findsFormer(lost.successor()) {
			t.Error("a store that was lost in the second of its first copy is not found")
		}
	})
}

func TestADirectoryThatIsNotMountedIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.o.Bucket, r.o.FS = nil, disk.Private()
		r.cfg.Store.KeepFree = 16 * config.MiB
		r.cfg.Backups.Dir = filepath.Join(t.TempDir(), "weir")
		stop := r.start()
		all := r.after(2 * time.Minute)
		if _, made := os.Stat(r.cfg.Backups.Dir); made == nil || !warns(all, "backups.same_disk") {
			t.Errorf("without the directory: %+v", all)
		}
		must(t, os.Mkdir(r.cfg.Backups.Dir, 0o700))
		if all := r.after(2 * time.Minute); !warns(all, "backups.same_disk") {
			t.Errorf("with an empty mount point: %+v", all)
		}
		stop()
		r.cfg.Backups.SameDisk = true
		if all := r.Warnings(); len(all) > 0 {
			t.Errorf("with the key: %v", all)
		}
	})
}

func set(t *testing.T, db *records.DB, kind, key, value string) {
	t.Helper()
	was, err := db.Get(t.Context(), kind, key)
	must(t, err)
	c := records.Change{Kind: kind, Key: key, Replaces: was.Version}
	if value != "" {
		c.Value = []byte(value)
	}
	must(t, db.Write(t.Context(), c))
}

func TestLostRecordsStartFromTheNewestSoundSnapshotAndKeepLaterLimits(t *testing.T) {
	for how, lose := range map[string]func(string) error{
		"overwritten": func(name string) error { return os.WriteFile(name, make([]byte, 64<<10), 0o600) },
		"emptied":     func(name string) error { return os.Truncate(name, 0) },
		"deleted":     os.Remove,
	} {
		synctest.Test(t, func(t *testing.T) {
			r, peer := newRig(t), newBareRig(t)
			set(t, r.db, "subscriber", "ann", `"active"`)
			set(t, r.db, "operator", "bob", `{}`)
			set(t, r.db, "source", "partner", `{}`)
			stop := r.start()
			sound := r.after(2 * time.Minute).Snapshots[0].ID
			set(t, r.db, "subscriber", "ann", `"suspended"`)
			set(t, r.db, "operator", "bob", "")
			set(t, r.db, "rights", "movie", `"DE"`)
			set(t, r.db, "source", "partner", "")
			stop()
			must(t, peer.db.Mirror().Pull(t.Context(), r.db.Mirror()))
			must(t, r.db.Mirror().Pull(t.Context(), peer.db.Mirror()))
			must(t, r.db.Close())
			name := filepath.Join(r.cfg.Store.Dir, "records.db")
			must(t, lose(name))
			must(t, os.WriteFile(filepath.Join(r.dir, "2000-01-01-000200.zip"), []byte("damaged"), 0o600))

			db, err := records.Open(records.Options{File: name, Fallbacks: func() []records.Fallback { return Fallbacks(r.cfg.Store.Dir, r.o.Log) }})
			must(t, err)
			defer db.Close()
			has := func(kind, key, want string) {
				t.Helper()
				if got, err := db.Get(t.Context(), kind, key); string(got.Value) != want || err != nil {
					t.Errorf("%s: %s %s is %s, want %s: %v", how, kind, key, got.Value, want, err)
				}
			}
			has("subscriber", "ann", `"active"`)
			has("operator", "bob", "")
			has("source", "partner", "")
			has("rights", "movie", `"DE"`)
			if all := db.Warnings().Texts(); len(all) != 1 || !strings.Contains(all[0], "snapshot "+sound) || db.FirstID() != r.db.FirstID() {
				t.Errorf("%s: %q", how, all)
			}
			must(t, db.Mirror().Pull(t.Context(), peer.db.Mirror()))
			must(t, peer.db.Mirror().Pull(t.Context(), db.Mirror()))
			has("subscriber", "ann", `"suspended"`)
			conflicts, err := records.Conflicts(t.Context(), db)
			if lacks, why := peer.db.Mirror().Lacks(); lacks || db.MayWrite() != nil || len(conflicts) > 0 || err != nil {
				t.Errorf("%s: the pair needs an operator: %v, %v, %v, %v", how, why, db.MayWrite(), conflicts, err)
			}
		})
	}
}
