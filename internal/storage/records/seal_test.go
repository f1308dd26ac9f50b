package records

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	bolt "go.etcd.io/bbolt"

	"weir/internal/base/problem"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func reopen(t *testing.T, file string) *DB {
	t.Helper()
	db, err := Open(Options{File: file})
	check(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// untilSealed repeats a commit that was too slow for its seal, as any may be on a busy machine.
func untilSealed(t *testing.T, db *DB, commit func()) {
	t.Helper()
	db.bolt.NoSync = true
	for range 100 {
		commit()
		var sealed bool
		check(t, db.view(func(t *txn) error { sealed = isSealed(t.Tx); return nil }))
		if sealed {
			return
		}
	}
	t.Fatal("no commit seals the file")
}

// sealedFile returns a closed file that is large enough for a seal. With rot, one value is damaged as by the disk, which
// leaves the file's times as they are.
func sealedFile(t *testing.T, rot bool) string {
	file := filepath.Join(t.TempDir(), "records.db")
	db := reopen(t, file)
	db.bolt.NoSync = true
	value := json.RawMessage(`"` + strings.Repeat("x", 1<<20) + `"`)
	for i := range sealFrom>>20 + 1 {
		check(t, db.Write(t.Context(), Change{Kind: "film", Key: fmt.Sprint(i), Value: value}))
	}
	if rot {
		check(t, db.update(func(t *txn) error {
			return t.bucket(recordsBucket).Bucket([]byte("film")).Put([]byte("0"), []byte("{rot"))
		}))
	}
	untilSealed(t, db, db.sealIfLarge)
	check(t, db.Close())
	return file
}

// A restart with a million subscribers does not read them all before it serves.
func TestAStartTrustsOnlyTheFileThatItsLastCommitWrote(t *testing.T) {
	f := func(name string, wantSealed bool, meanwhile func(file string)) {
		t.Run(name, func(t *testing.T) {
			file := sealedFile(t, true)
			meanwhile(file)
			if db := reopen(t, file); db.wasSealed != wantSealed || db.WasDamaged() == wantSealed {
				t.Errorf("sealed %v, set aside %v", db.wasSealed, db.WasDamaged())
			}
		})
	}
	f("untouched", true, func(string) {})
	f("a copy", false, func(file string) {
		content, err := os.ReadFile(file)
		check(t, err)
		check(t, os.WriteFile(file+".copy", content, 0o600))
		check(t, os.Rename(file+".copy", file))
	})
	f("written later", false, func(file string) { check(t, os.Chtimes(file, time.Time{}, time.Now().Add(time.Minute))) })
	f("cut", false, func(file string) { check(t, os.Truncate(file, sealFrom/2)) })
	f("a read has failed", false, func(file string) {
		db := reopen(t, file)
		if _, err := db.Get(t.Context(), "film", "0"); err == nil {
			t.Error("the damaged record is read")
		}
		check(t, db.Write(t.Context(), Change{Kind: "film", Key: "later", Value: json.RawMessage("1")}))
		check(t, db.Close())
	})
}

// The operator learns of damage that the start did not look for, and a restart repairs it.
func TestASealedFileIsVerifiedAfterTheStart(t *testing.T) {
	for _, rot := range []bool{false, true} {
		file := sealedFile(t, rot)
		synctest.Test(t, func(t *testing.T) {
			db := reopen(t, file)
			ctx, stop := context.WithCancel(t.Context())
			go func() { _ = db.Run(ctx) }()
			time.Sleep(verifyAfter + time.Second)
			stop()
			synctest.Wait()
			if w := db.Warnings(); w.Has(problem.RecordsDamaged) != rot {
				t.Errorf("with rot %v: %q", rot, w)
			}
			check(t, db.Close())
		})
		if reopen(t, file).WasDamaged() != rot {
			t.Errorf("with rot %v, the restart does the wrong thing", rot)
		}
	}
}

// Channels whose records cannot be read are off air, so the operator does not wait two minutes to learn why.
func TestAFailedReadHasTheFileVerifiedAtOnce(t *testing.T) {
	file := sealedFile(t, true)
	synctest.Test(t, func(t *testing.T) {
		db := reopen(t, file)
		go db.keepSound(t.Context())
		if _, err := db.Get(t.Context(), "film", "0"); err == nil {
			t.Error("the damaged record is read")
		}
		synctest.Wait()
		if w := db.Warnings(); !w.Has(problem.RecordsDamaged) {
			t.Errorf("the warnings are %q", w)
		}
	})
}

// A command that only reads a backup leaves it as it is, also if it is damaged or lies on a disk that takes no changes.
func TestAFailedReadOfACopyDoesNotTouchIt(t *testing.T) {
	file := sealedFile(t, true)
	before, err := os.Stat(file)
	check(t, err)
	if _, err := ReadKinds(file, "film"); err == nil {
		t.Error("the damaged record is read")
	}
	after, err := os.Stat(file)
	check(t, err)
	if !after.ModTime().Equal(before.ModTime()) {
		t.Errorf("its time has changed from %v to %v", before.ModTime(), after.ModTime())
	}
}

// Damage where the start itself reads does not keep the origin down.
func TestASealedFileThatCannotBeOpenedIsReplaced(t *testing.T) {
	file := sealedFile(t, true)
	db := reopen(t, file)
	untilSealed(t, db, func() {
		check(t, db.update(func(t *txn) error { return t.bucket(metaBucket).Put([]byte(identityKey), []byte("{rot")) }))
	})
	check(t, db.Close())
	if !reopen(t, file).WasDamaged() {
		t.Error("the file is not set aside")
	}
}

// Only the first start after an upgrade or a restore verifies the file, also if no record changes.
func TestAVerifiedFileIsSealed(t *testing.T) {
	file := sealedFile(t, false)
	b, err := bolt.Open(file, 0o600, nil)
	check(t, err)
	check(t, b.Update(func(tx *bolt.Tx) error { return tx.Bucket([]byte(metaBucket)).Delete([]byte(sealKey)) }))
	check(t, b.Close())
	db := reopen(t, file)
	untilSealed(t, db, func() { db.keepSound(t.Context()) })
	check(t, db.Close())
	if again := reopen(t, file); db.wasSealed || !again.wasSealed {
		t.Errorf("sealed at first %v, and then %v", db.wasSealed, again.wasSealed)
	}
}

// A disk that was busy at the last change does not slow the next start.
func TestASlowCommitIsSealedAgain(t *testing.T) {
	file := sealedFile(t, false)
	synctest.Test(t, func(t *testing.T) {
		db := reopen(t, file)
		db.bolt.NoSync = true
		db.wasSealed = true                            // else Run seals it anyway
		db.bolt.wiper.last = time.Now().Add(time.Hour) // a wipe commits too
		commits := func() (n int) {
			check(t, db.view(func(t *txn) error { n = t.ID(); return nil }))
			return n
		}
		f := func(takes time.Duration, want int) {
			t.Helper()
			check(t, db.update(func(*txn) error { time.Sleep(takes); return nil }))
			before := commits()
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			defer stop()
			check(t, db.Run(ctx))
			if got := commits() - before; got != want {
				t.Errorf("%d commits follow one of %v, want %d", got, takes, want)
			}
		}
		f(0, 0)
		f(2*sealWithin, 1)
	})
}
