package records

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	bolt "go.etcd.io/bbolt"

	"weir/internal/base/faultlog"
)

const zoltana = "zoltana"

func newDB(t *testing.T) *DB {
	db := reopen(t, filepath.Join(t.TempDir(), "records.db"))
	db.bolt.NoSync = true
	return db
}

func restart(t *testing.T, db *DB) *DB {
	check(t, db.Close())
	return reopen(t, db.opts.File)
}

func pullBoth(t *testing.T, a, b *DB) {
	for range 2 {
		check(t, errors.Join(a.Mirror().Pull(t.Context(), b.Mirror()), b.Mirror().Pull(t.Context(), a.Mirror())))
	}
}

// hasErased checks that some stores know of her removal, and that their files do not have her name.
func hasErased(t *testing.T, all ...*DB) {
	t.Helper()
	for i, db := range all {
		eraseNow(t, db)
		r, err := db.Get(t.Context(), SubscriberKind, zoltana)
		if err != nil || r.Value != nil || r.Version == 0 {
			t.Errorf("store %d has %+v, %v", i, r, err)
		}
		if bytes.Contains(contentOf(t, db.opts.File), []byte(zoltana)) {
			t.Errorf("the file of store %d has her name", i)
		}
	}
}

// follow returns a function that says which subscribers a feed has now.
func follow(t *testing.T, db *DB) func() string {
	has := map[string]bool{}
	feed := NewFeed(db, SubscriberKind, func(page []Record) {
		for _, r := range page {
			has[r.Key] = true
			if r.Value == nil {
				delete(has, r.Key)
			}
		}
	})
	check(t, feed.Sync(t.Context()))
	return func() string {
		check(t, feed.Sync(t.Context()))
		return fmt.Sprint(has)
	}
}

// The origin that was away learns of a removal of which the other has only the hash left, and its edges learn whose it is.
func TestAHashedRemovalReachesAPeerThatWasAway(t *testing.T) {
	a, b := newDB(t), newDB(t)
	set(t, a, SubscriberKind, zoltana, `{"note":1}`)
	set(t, a, SubscriberKind, "bob", `{}`)
	pullBoth(t, a, b)
	inMemory := follow(t, b)
	set(t, a, SubscriberKind, zoltana, "")
	a = restart(t, a)
	pullBoth(t, a, b)
	hasErased(t, a, b)
	if got := inMemory(); got != "map[bob:true]" {
		t.Error("the feed has", got)
	}

	set(t, b, SubscriberKind, zoltana, `{"note":2}`)
	pullBoth(t, a, b)
	conflicts, err := Conflicts(t.Context(), a)
	if got := follow(t, a)(); got != "map[bob:true zoltana:true]" || len(conflicts) > 0 || err != nil {
		t.Error("after she was added again:", got, conflicts, err)
	}
}

func TestAHashedRemovalWinsOverAnOlderCopy(t *testing.T) {
	db := newDB(t)
	set(t, db, SubscriberKind, zoltana, `{}`)
	older, err := db.Get(t.Context(), SubscriberKind, zoltana)
	check(t, err)
	set(t, db, SubscriberKind, zoltana, "")
	db = restart(t, db)
	check(t, errors.Join(db.Merge(t.Context(), false, older), db.Merge(t.Context(), true, older)))
	hasErased(t, db)
}

// Release 1.2 knows no hashes, so the peer gets the key. After two days nothing has it any more.
func TestTheKeyOfARemovalStaysInMemoryForADay(t *testing.T) {
	db := newDB(t)
	set(t, db, SubscriberKind, zoltana, `{}`)
	set(t, db, SubscriberKind, zoltana, "")
	for _, want := range []string{zoltana, zoltana, HashedKey(zoltana)} {
		p, err := db.Mirror().changes(db.ID(), cursor{})
		if err != nil || len(p.Records) != 1 || p.Records[0].Key != want {
			t.Errorf("the peer gets %+v, %v; want the key %s", p.Records, err, want)
		}
		db.keys.age()
	}
}

func TestARemovalErasesConflictsAndSettledOffers(t *testing.T) {
	a, b := newDB(t), newDB(t)
	set(t, a, SubscriberKind, zoltana, `{"note":1}`)
	pullBoth(t, a, b)
	set(t, a, SubscriberKind, zoltana, `{"note":2}`)
	set(t, b, SubscriberKind, zoltana, `{"note":3}`)
	offer := Record{Kind: OfferKind, Key: "subscriber/" + zoltana, Value: json.RawMessage(`{}`), Version: 2}
	settled := Record{Kind: OfferKind, Key: offer.Key, Value: json.RawMessage(SettledOffer), Version: 3}
	check(t, a.Merge(t.Context(), false, offer))
	pullBoth(t, a, b)
	if conflicts, _ := Conflicts(t.Context(), a); len(conflicts) != 1 {
		t.Fatal(conflicts)
	}
	set(t, a, SubscriberKind, zoltana, "")
	check(t, a.Merge(t.Context(), false, settled, offer))
	pullBoth(t, restart(t, a), b)
	hasErased(t, b)
}

// storeAsRelease12 appends records to a closed file under the keys that they have.
func storeAsRelease12(t *testing.T, file string, all ...Record) {
	b, err := bolt.Open(file, 0o600, nil)
	check(t, err)
	defer b.Close()
	check(t, b.Update(func(tx *bolt.Tx) error {
		feeds := tx.Bucket([]byte(feedsBucket))
		for _, r := range all {
			r.Kind = SubscriberKind
			r.Position, _ = feeds.NextSequence()
			text, err := json.Marshal(r)
			check(t, errors.Join(err, tx.Bucket([]byte(recordsBucket)).Bucket([]byte(r.Kind)).Put([]byte(r.Key), text),
				feeds.Bucket([]byte(r.Kind)).Put(position(r.Position), []byte(r.Key))))
		}
		return nil
	}))
}

func TestTheTombstonesOfRelease12AreMigrated(t *testing.T) {
	f := func(name string, wantMoves uint64, stored ...Record) {
		t.Run(name, func(t *testing.T) {
			db := newDB(t)
			set(t, db, SubscriberKind, "bob", `{}`)
			check(t, db.Close())
			var many []Record
			for i := range migrationStep + 1 {
				many = append(many, Record{Key: fmt.Sprint("former", i), Version: 5})
			}
			again := []Record{{Key: HashedKey("again"), Version: 5}, {Key: "again", Value: json.RawMessage(`{}`), Version: 6}}
			storeAsRelease12(t, db.opts.File, append(append(many, again...), stored...)...)
			db = reopen(t, db.opts.File)
			inMemory, before := follow(t, db), db.at.Position
			hasErased(t, db)
			if got := inMemory(); got != "map[again:true bob:true]" || db.at.Position != before+wantMoves {
				t.Errorf("the feed has %s, after %d changes", got, db.at.Position-before)
			}
			if bytes.Contains(contentOf(t, db.opts.File), []byte("former")) || !restart(t, db).isMigrated.Load() {
				t.Error("the migration has not ended")
			}
		})
	}
	f("under her name", 0, Record{Key: zoltana, Version: 5})
	f("hashed, and not applied", 1, Record{Key: zoltana, Value: json.RawMessage(`{}`), Version: 4}, Record{Key: HashedKey(zoltana), Version: 5})
}

func TestTheFileFromBeforeAMoveLosesRemovedSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		former, shared := newDB(t), newDB(t)
		set(t, former, SubscriberKind, zoltana, `{}`)
		set(t, former, SubscriberKind, "bob", `{}`)
		set(t, former, ChangeKind, "1", `"added zoltana"`)
		pullBoth(t, former, shared)
		moved := former.at
		check(t, former.Close())
		set(t, shared, SubscriberKind, zoltana, "")
		ctx, stop := context.WithTimeout(t.Context(), 5*time.Second)
		defer stop()
		if err := EraseAlong(ctx, former.opts.File, restart(t, shared), slog.New(slog.DiscardHandler)); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		content := contentOf(t, former.opts.File)
		former = reopen(t, former.opts.File)
		if got := follow(t, former)(); bytes.Contains(content, []byte(zoltana)) || got != "map[bob:true]" || former.at != moved {
			t.Error("it has her name, or has changed otherwise:", got, former.at)
		}
	})
}

func TestNoErrorAndNoConflictNamesASubscriberInTheLog(t *testing.T) {
	a, b := newDB(t), newDB(t)
	var log bytes.Buffer
	a.opts.Log = slog.New(slog.NewTextHandler(&log, nil))
	set(t, a, SubscriberKind, zoltana, `{}`)
	pullBoth(t, a, b)
	set(t, a, SubscriberKind, zoltana, `{"note":1}`)
	set(t, b, SubscriberKind, zoltana, `{"note":2}`)
	pullBoth(t, a, b)
	check(t, a.readConflicts(t.Context(), new(faultlog.Log)))
	fmt.Fprintln(&log, a.Write(t.Context(), Change{Kind: SubscriberKind, Key: zoltana}))
	fmt.Fprintln(&log, a.Write(t.Context(), Change{Kind: SubscriberKind, Key: zoltana, Value: json.RawMessage("{")}))
	fmt.Fprintln(&log, a.Merge(t.Context(), false, Record{Kind: SubscriberKind, Key: zoltana, Version: -1}))
	if bytes.Count(log.Bytes(), []byte("subscriber ***")) != 4 || bytes.Contains(log.Bytes(), []byte(zoltana)) {
		t.Error(log.String())
	}
}
