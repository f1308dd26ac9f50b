package records

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	bolt "go.etcd.io/bbolt"

	"weir/internal/storage/blob"
	"weir/internal/transport/web"
)

const (
	identityKey = "identity"

	// cursorsPrefix begins the keys of a bucket's identity: each store that uses the bucket has its cursor there.
	cursorsPrefix = "stores/"
	maxCursors    = 10_000
	bucketTimeout = 30 * time.Second

	adoptRemedy = "correct store.dir or store.s3 if one is wrong, else run weir store adopt against this origin, which changes nothing until then"
)

var errNotAdmitted = &web.Error{Status: http.StatusServiceUnavailable, Reason: "storage",
	Err: errors.New("the bucket (store.s3) has not admitted this store since the start: the log says why")}

// An identity says whose a DB is.
type identity struct {
	ID        string `json:"id"`
	First     string `json:"first,omitempty"`      // the ID before its first adoption
	Used      bool   `json:"used,omitempty"`       // it has had a record that could replace another
	WasPaired bool   `json:"was_paired,omitempty"` // [Options.WasPaired], until it meets a peer
	Marked    bool   `json:"marked,omitempty"`     // a bucket has had its cursor

	Born      int64  `json:"born,omitempty"`      // in Unix seconds; see [Birth]
	Founder   string `json:"founder,omitempty"`   // likewise
	Accepted  bool   `json:"accepted,omitempty"`  // likewise
	Recovered string `json:"recovered,omitempty"` // the [Fallback] that it has started from last
	Former    string `json:"former,omitempty"`    // the ID that it had in that
}

// A cursor is a position of a DB, and the process that wrote it. A DB that was restored from a copy lacks later cursors,
// also after it has passed their positions again.
type cursor struct {
	Run      string `json:"run,omitempty"`
	Position uint64 `json:"position,omitempty"`
}

// A standing is what the DB has found since it was opened.
type standing struct {
	admitted bool   // the bucket has its cursor
	inBucket cursor // that cursor
	bucket   string // why the bucket does not take its changes
	restored string // why the peer does not
	peer     string // why it does not take the peer's changes
	foreign  bool   // the reason is that neither store knows the other
}

// readIdentity reads the identity, and gives a new file one.
func (db *DB) readIdentity() error {
	err := db.view(func(t *txn) error {
		err := t.readState()
		db.is, db.at = t.is, t.at
		db.isMigrated.Store(t.isMigrated())
		return err
	})
	if err != nil || db.is.ID != "" {
		return err
	}
	return db.update(func(t *txn) error {
		t.is = identity{ID: newID(), WasPaired: db.opts.WasPaired, Born: db.opts.Now().Unix()}
		for _, name := range []string{recordsBucket, feedsBucket, runsBucket, membersBucket, metaBucket} {
			if _, err := t.CreateBucket([]byte(name)); err != nil {
				return err
			}
		}
		return nil
	})
}

// readState gives t the identity and the cursor of its file, unless that is new.
func (t *txn) readState() error {
	if t.bucket(metaBucket) == nil {
		return nil
	}
	last := t.bucket(feedsBucket).Sequence()
	t.at = cursor{t.runAt(last), last}
	return json.Unmarshal(t.bucket(metaBucket).Get([]byte(identityKey)), &t.is)
}

func (db *DB) state() (identity, cursor, standing) {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.is, db.at, db.standing
}

// ID returns the identity of the DB. An adoption changes it.
func (db *DB) ID() string {
	is, _, _ := db.state()
	return is.ID
}

// find changes the standing, and logs what is new in it.
func (db *DB) find(change func(*standing)) {
	db.mu.Lock()
	was := db.standing
	change(&db.standing)
	is := db.standing
	db.mu.Unlock()
	for _, found := range []string{is.bucket, is.restored, is.peer} {
		if !slices.Contains([]string{"", was.bucket, was.restored, was.peer}, found) {
			db.opts.Log.Error("a store is not adopted", "file", db.opts.File, "error", found)
		}
	}
}

// runAt returns the process that wrote a position.
func (t *txn) runAt(n uint64) string {
	c := t.bucket(runsBucket).Cursor()
	at, run := c.Seek(position(n))
	if at == nil {
		_, run = c.Last()
	} else if !bytes.Equal(at, position(n)) {
		_, run = c.Prev()
	}
	return string(run)
}

// has reports whether the DB has passed a cursor.
func (t *txn) has(m cursor) bool {
	return m.Position == 0 || m.Position <= t.bucket(feedsBucket).Sequence() && t.runAt(m.Position) == m.Run
}

// member returns up to where the changes of another store were merged, and whether it belongs to this one.
func (t *txn) member(id string) (read cursor, is bool, err error) {
	if text := t.bucket(membersBucket).Get([]byte(id)); text != nil {
		return read, true, json.Unmarshal(text, &read)
	}
	return read, false, nil
}

// admit makes stores members, unless they are.
func (t *txn) admit(ids ...string) error {
	for _, id := range ids {
		if t.bucket(membersBucket).Get([]byte(id)) == nil {
			if err := t.putJSON(membersBucket, id, cursor{}); err != nil {
				return err
			}
		}
	}
	return nil
}

// refusal returns [ErrNotAdopted] while the DB is known to be restored, or foreign to its bucket.
func (db *DB) refusal() error {
	if _, _, s := db.state(); s.bucket != "" || s.restored != "" {
		return &web.Error{Status: http.StatusConflict, Reason: "not_adopted", Err: fmt.Errorf("%w: %s", ErrNotAdopted, cmp.Or(s.bucket, s.restored))}
	}
	return nil
}

// MayWrite returns why the origin must not change anything in its bucket now; nil: it may.
func (db *DB) MayWrite() error {
	err := db.refusal()
	if _, _, s := db.state(); err == nil && db.opts.Bucket != nil && !s.admitted {
		return errNotAdmitted
	}
	return err
}

// Admit decides whether the DB belongs to its bucket, which has the records of one kind. If so, it calls merge to take
// those in, with yield when the two meet for the first time. The error is [ErrNotAdopted] if it does not.
func (db *DB) Admit(ctx context.Context, kind string, merge func(yield bool) error) error {
	db.admitting.Lock()
	defer db.admitting.Unlock()
	is, _, s := db.state()
	if s.bucket != "" {
		return db.refusal()
	}
	if s.admitted || db.opts.Bucket == nil {
		return merge(db.refusal() != nil)
	}
	ids, own, err := readCursors(ctx, db.opts.Bucket, is.ID)
	if err != nil {
		return fmt.Errorf("read which stores use the bucket: %w", err)
	}
	var found string
	err = db.view(func(t *txn) error {
		known := slices.ContainsFunc(ids, func(id string) bool { return t.bucket(membersBucket).Get([]byte(id)) != nil })
		switch {
		case own != nil && !t.has(*own):
			found = "store.dir was restored from a copy, and the bucket (store.s3) has seen later changes of it: "
		case own == nil && is.Marked && !known && hasKeys(t.bucket(recordsBucket).Bucket([]byte(kind))):
			found = "store.dir has used another bucket or prefix (store.s3): "
		case own == nil && len(ids) > 0 && !known && db.opts.File != "" && hasKeys(t.bucket(recordsBucket).Bucket([]byte(kind))):
			found = "store.dir has a history of " + kind + "s of its own, and the bucket (store.s3) belongs to other stores: "
		}
		return nil
	})
	if found != "" {
		db.find(func(s *standing) { s.bucket = found + adoptRemedy })
		return db.refusal()
	}
	if err == nil && !is.Used { // its peer may be one of them, and must not take the bucket's records for a foreign history
		err = db.update(func(t *txn) error { return t.admit(ids...) })
	}
	if err == nil {
		err = merge(own == nil || db.refusal() != nil)
	}
	if err == nil {
		err = db.writeCursor(ctx)
	}
	if err == nil && !is.Used { // a peer that started at the same time has its cursor there now, or will see this one
		ids, _, err = readCursors(ctx, db.opts.Bucket, is.ID)
	}
	if err == nil && !is.Marked {
		err = db.update(func(t *txn) error {
			t.is.Marked = true
			if is.Used {
				return nil
			}
			return t.admit(ids...)
		})
	}
	return err
}

func hasKeys(b *bolt.Bucket) bool {
	if b == nil {
		return false
	}
	key, _ := b.Cursor().First()
	return key != nil
}

// readCursors returns the stores that use the bucket, and the cursor of one of them; nil: it has none.
func readCursors(ctx context.Context, bucket blob.Store, id string) (ids []string, own *cursor, _ error) {
	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	for object, err := range bucket.List(ctx, cursorsPrefix, "") {
		if err != nil {
			return nil, nil, err
		}
		if other := strings.TrimPrefix(object.Key, cursorsPrefix); other != "" && (len(ids) < maxCursors || other == id) {
			ids = append(ids, other)
		}
	}
	if !slices.Contains(ids, id) {
		return ids, nil, nil
	}
	text, err := blob.ReadAll(ctx, bucket, cursorsPrefix+id, 1<<10)
	own = new(cursor)
	if err == nil && json.Unmarshal(text, own) != nil {
		own.Position = 1<<64 - 1 // no DB has passed it, so the operator decides
	}
	return ids, own, err
}

// writeCursor tells the bucket how far the DB is. The caller holds db.admitting.
func (db *DB) writeCursor(ctx context.Context) error {
	is, at, s := db.state()
	if db.opts.File != "" && (!s.admitted || s.inBucket != at) {
		if err := putCursor(ctx, db.opts.Bucket, is.ID, at); err != nil {
			return err
		}
	}
	db.find(func(s *standing) { s.admitted, s.inBucket = true, at })
	return nil
}

func putCursor(ctx context.Context, bucket blob.Store, id string, at cursor) error {
	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	text, _ := json.Marshal(at) // a string and a number cannot fail
	if err := bucket.Put(ctx, cursorsPrefix+id, bytes.NewReader(text), int64(len(text))); err != nil {
		return fmt.Errorf("note this store in the bucket: %w", err)
	}
	return nil
}

// Adopt makes a foreign or restored DB belong to its peer and its bucket. Where they differ the DB yields, and keeps its
// own record as a conflict. merge takes in the bucket's records. adopted is false if there was nothing to adopt.
func (db *DB) Adopt(ctx context.Context, merge func(yield bool) error) (adopted bool, err error) {
	db.mirror.pulling.Lock()
	defer db.mirror.pulling.Unlock()
	db.admitting.Lock()
	defer db.admitting.Unlock()
	_, _, s := db.state()
	if s.bucket == "" && s.restored == "" && !s.foreign {
		return false, nil
	}
	var peer string
	if s.foreign { // a restored one has followed its peer
		if peer, err = db.mirror.yield(ctx); err != nil {
			return false, err
		}
	}
	if db.opts.Bucket != nil {
		if err := merge(true); err != nil {
			return false, err
		}
	}
	// Under a new ID no cursor of the store's lost history counts, and a second restore of the same copy is found again.
	err = db.update(func(t *txn) error {
		former := t.is.ID
		t.is.ID, t.is.First, t.is.WasPaired = newID(), cmp.Or(t.is.First, former), false
		return t.admit(former, cmp.Or(peer, former))
	})
	if err != nil {
		return false, err
	}
	db.find(func(s *standing) { *s = standing{} })
	if db.opts.Bucket != nil {
		if err := db.writeCursor(ctx); err != nil {
			return false, err
		}
	}
	db.opts.Log.Info("the store is adopted", "file", db.opts.File)
	return true, nil
}
