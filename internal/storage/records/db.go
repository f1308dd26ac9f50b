package records

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	bolt "go.etcd.io/bbolt"

	"weir/internal/storage/blob"
	"weir/internal/transport/web"
)

// A page of changes ends at either.
const (
	pageRecords = 2000
	pageBytes   = 2 << 20
)

// A transaction with more than bulkPuts records counts as part of an import.
const bulkPuts = 100

// Options configures a [DB].
type Options struct {
	// File holds the records. "": they are in memory, and the DB fits any peer and any bucket.
	File string
	// WasPaired is for a migration: an earlier release ran this origin in a pair. If File is new, the DB belongs to the first peer
	// that says the same.
	WasPaired bool
	// Fallbacks returns what the DB may start from if File is damaged, empty or missing, the best first. It may be nil.
	Fallbacks func() []Fallback
	// Bucket is where the origin keeps films and archive. nil: it has none.
	Bucket blob.Store
	// Foreign reports, for the metric, whether the store that a [Replica] copies is foreign to its bucket. It may be nil.
	Foreign    func() bool
	Now        func() time.Time      // nil: time.Now
	Log        *slog.Logger          // nil: nothing is logged
	Registerer prometheus.Registerer // nil: no metrics
}

// A DB is the embedded [Store].
type DB struct {
	opts    Options
	bolt    *boltFile
	run     string // tells this process from others
	opened  time.Time
	damaged []string // files that were set aside
	full    error    // why the records are in memory, and not in their file
	mirror  Mirror

	keys            keyCache
	index           hashIndex   // writing guards it
	isMigrated      atomic.Bool // no tombstone is stored under its key
	erasureFailures prometheus.Counter

	wasSealed  bool                  // so the start has not verified the file
	wasSlow    atomic.Bool           // the last commit may have reached the file too late for its seal
	isSuspect  atomic.Bool           // something could not be read, so the next start has to
	suspected  chan struct{}         // is closed with isSuspect; nil: the file is another's, and is only read
	lateDamage atomic.Pointer[error] // what was found after the start

	writing   sync.Mutex // is held through a transaction, until what follows shows it
	admitting sync.Mutex // is held while the DB's cursor in the bucket is read or written

	lastBatch atomic.Pointer[batch] // nil: the last transaction was none

	mu        sync.Mutex // guards what follows
	is        identity
	at        cursor
	changed   map[string]chan struct{} // by kind; "" for any
	standing  standing
	conflicts []Conflict
}

// Open opens a DB, which no other process may have open.
func Open(o Options) (*DB, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	db := &DB{opts: o, run: newID(), opened: time.Now(), index: hashIndex{}, changed: map[string]chan struct{}{}, suspected: make(chan struct{})}
	db.mirror.db = db
	_, missing := os.Stat(o.File)
	err := db.open()
	if isFull(err) && missing != nil { // live channels must not wait for room
		db.full = &web.Error{Status: http.StatusInsufficientStorage, Reason: "no_space",
			Err: fmt.Errorf("records cannot be changed until you make room on the disk and restart: %w", err)}
		_ = os.Remove(o.File) // else the next start sets it aside
		db.opts.File, db.is = "", identity{}
		err = db.open()
	}
	if err != nil {
		return nil, err
	}
	runtime.AddCleanup(db, func(b *boltFile) { _ = b.Close() }, db.bolt) // for owners that have no Close
	db.register(o.Registerer)
	return db, nil
}

func (db *DB) open() (err error) {
	if db.opts.File == "" {
		err = db.openVolatile()
	} else {
		err = db.openOrReplace()
	}
	if err == nil {
		if err = db.readIdentity(); err != nil {
			err = errors.Join(err, db.Close())
		}
	}
	if err != nil {
		return fmt.Errorf("open %s: %w", db.name(), err)
	}
	return nil
}

func (db *DB) name() string { return cmp.Or(db.opts.File, "the records in memory") }

// Close frees the file.
func (db *DB) Close() error { return db.bolt.Close() }

// A txn is a transaction, and the DB's state as it leaves it.
type txn struct {
	*bolt.Tx
	run   string
	is    identity
	at    cursor
	kinds map[string]bool // that it has changed
	draft *Draft          // collects what it changes; nil: it is to be committed
	puts  int
	keys  *keyCache
	index hashIndex // only a transaction that writes has one

	decoder decoder
	written []Record // by write, in the order of their positions
	last    struct { // bolt looks a bucket up anew each time, unless the transaction writes
		kind    string
		records *bolt.Bucket
		cursor  *bolt.Cursor // at the last key that was read; nil: none was
	}
}

// A batch has the records of a write that is a step of an import. Feeds read those next, and need not decode them.
type batch struct {
	tx      int // its ID
	records []Record
}

// batch returns nil unless the transaction has only written about a page of records, of one kind.
func (t *txn) batch() *batch {
	size := 0
	for _, r := range t.written {
		size += len(r.Value)
	}
	if t.puts <= bulkPuts || t.puts > pageRecords || t.puts != len(t.written) || size > pageBytes || len(t.kinds) > 1 {
		return nil
	}
	return &batch{t.ID(), t.written}
}

// has reports whether a batch, which may be nil, is all that a transaction sees of a kind after a position.
func (b *batch) has(t *txn, kind string, after uint64) bool {
	if b == nil || b.tx != t.ID() || b.records[0].Kind != kind {
		return false
	}
	next, _ := t.bucket(feedsBucket).Bucket([]byte(kind)).Cursor().Seek(position(after + 1))
	return bytes.Equal(next, position(b.records[0].Position))
}

// view calls f with a transaction that only reads.
func (db *DB) view(f func(*txn) error) error {
	if err := guarded(db.bolt.View, func(tx *bolt.Tx) error { return f(&txn{Tx: tx, keys: &db.keys}) }); err != nil {
		if _, isRefusal := errors.AsType[*web.Error](err); !isRefusal {
			db.breakSeal()
		}
		return db.failure("read", err)
	}
	return nil
}

// errRolledBack ends a transaction that is not meant to be committed.
var errRolledBack = &web.Error{Err: errors.New("the transaction is rolled back")}

// update commits what f does, unless it fails.
func (db *DB) update(f func(*txn) error) error {
	db.writing.Lock()
	defer db.writing.Unlock()
	db.mu.Lock()
	was := txn{run: db.run, is: db.is, at: db.at, keys: &db.keys, index: db.index}
	db.mu.Unlock()
	var t txn
	var written *batch
	do := func(tx *bolt.Tx) error {
		t = was
		t.Tx, t.kinds = tx, map[string]bool{}
		err := f(&t)
		if err == nil && t.is != was.is {
			err = t.putJSON(metaBucket, identityKey, t.is)
		}
		if err == nil && db.isMigrated.Load() {
			err = t.bucket(metaBucket).Put([]byte(hashedUpToKey), position(t.at.Position))
		}
		if err != nil {
			return err
		}
		written = t.batch()
		return db.renewSeal(&t)
	}
	began := time.Now()
	err := guarded(db.bolt.Update, do)
	if isFull(err) && os.Remove(db.opts.File+ReserveSuffix) == nil {
		err = guarded(db.bolt.Update, do)
	}
	if err != nil {
		return db.failure("write", err)
	}
	db.lastBatch.Store(written)
	db.wasSlow.Store(time.Since(began) >= sealWithin)
	db.mu.Lock()
	defer db.mu.Unlock()
	db.is, db.at = t.is, t.at
	for kind, c := range db.changed {
		if t.kinds[kind] || kind == "" && len(t.kinds) > 0 {
			close(c)
			delete(db.changed, kind)
		}
	}
	return nil
}

// failure gives an error of the file a status.
func (db *DB) failure(verb string, err error) error {
	if _, ok := errors.AsType[*web.Error](err); ok {
		return err
	}
	e := &web.Error{Status: http.StatusServiceUnavailable, Reason: "disk", Err: fmt.Errorf("%s %s: %w", verb, db.name(), err)}
	if isFull(err) {
		e.Status, e.Reason = http.StatusInsufficientStorage, "no_space"
	}
	return e
}

func position(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func (t *txn) bucket(name string) *bolt.Bucket { return t.Bucket([]byte(name)) }

func (t *txn) putJSON(bucket, key string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return t.bucket(bucket).Put([]byte(key), text)
}

// recordsOf returns the bucket of a kind, or nil.
func (t *txn) recordsOf(kind string) *bolt.Bucket {
	if t.last.records == nil || t.last.kind != kind {
		t.last.kind, t.last.records, t.last.cursor = kind, t.bucket(recordsBucket).Bucket([]byte(kind)), nil
	}
	return t.last.records
}

// textOf returns a record as it is stored, or nil.
func (t *txn) textOf(kind, key string) []byte {
	b := t.recordsOf(kind)
	if b == nil {
		return nil
	}
	var found, text []byte
	if t.last.cursor == nil {
		t.last.cursor = b.Cursor()
	} else if !t.Writable() { // a feed reads the keys of an import in order; a change would displace the cursor
		found, text = t.last.cursor.Next()
	}
	if string(found) != key {
		found, text = t.last.cursor.Seek([]byte(key))
	}
	if string(found) != key {
		return nil
	}
	return text
}

// get returns a record, and whether it is stored. In a transaction that writes, a hashed key leads to the record that it
// stands for, and the result has the key of that.
func (t *txn) get(kind, key string) (r Record, found bool, err error) {
	text := t.textOf(kind, key)
	if text == nil {
		text, key = t.locate(kind, key)
	}
	if text != nil {
		found = true
		r, err = t.decoder.decode(text)
	}
	r.Kind, r.Key = kind, key
	return r, found, err
}

// put replaces the record that get has returned. nil deletes it.
func (t *txn) put(old Record, r *Record) error {
	if r != nil {
		r.Kind, r.Key = old.Kind, old.Key
	}
	t.draft.add(old, r)
	all, err := t.bucket(recordsBucket).CreateBucketIfNotExists([]byte(old.Kind))
	if err != nil {
		return err
	}
	feed, err := t.bucket(feedsBucket).CreateBucketIfNotExists([]byte(old.Kind))
	if err != nil {
		return err
	}
	t.puts++
	if t.puts > bulkPuts { // bolt leaves pages half empty, which doubles the memory and the file of an import
		all.FillPercent, feed.FillPercent = 0.9, 0.9
	}
	switch {
	case r.IsTombstone() || old.Position != 0 && old.IsTombstone():
		err = errors.Join(t.drop(old.Kind, old.Key), t.drop(old.Kind, HashedKey(old.Key)))
	case old.Position != 0:
		err = feed.Delete(position(old.Position))
	}
	if err != nil || r == nil {
		return cmp.Or(err, all.Delete([]byte(old.Key)))
	}
	if r.Position, err = t.bucket(feedsBucket).NextSequence(); err == nil && t.at.Run != t.run {
		err = t.bucket(runsBucket).Put(position(r.Position), []byte(t.run))
	}
	if err != nil {
		return err
	}
	t.at, t.kinds[old.Kind], t.is.Used = cursor{t.run, r.Position}, true, t.is.Used || r.Version > 0
	return t.store(*r)
}

// checked returns a value in the one spelling that all stores give it.
func checked(kind, key string, value json.RawMessage) (text json.RawMessage, err error) {
	if value != nil {
		text, err = json.Marshal(value)
	}
	switch {
	case err != nil:
	case kind == "" || key == "" || len(kind)+len(key) > MaxKey:
		err = fmt.Errorf("a kind and a key have 1 to %d bytes together", MaxKey)
	case len(text) > MaxValue && kind != ConflictKind:
		err = fmt.Errorf("it has more than %d MiB", MaxValue>>20)
	default:
		return text, nil
	}
	return nil, &web.Error{Status: http.StatusBadRequest, Reason: "bad_record", Err: fmt.Errorf("%.120q: %w", Label(kind, key), err)}
}

// Get implements [Store].
func (db *DB) Get(_ context.Context, kind, key string) (r Record, err error) {
	err = db.view(func(t *txn) (err error) {
		r, _, err = t.get(kind, key)
		return err
	})
	return r, err
}

// Write implements [Store]. The error is [ErrNotAdopted] while the DB is known to be restored, or foreign to its bucket.
func (db *DB) Write(_ context.Context, changes ...Change) error {
	if err := cmp.Or(db.refusal(), db.full); err != nil || len(changes) == 0 {
		return err
	}
	now := db.opts.Now().UnixMilli()
	return db.update(func(t *txn) error { return t.write(changes, now) })
}

func (t *txn) write(changes []Change, now int64) error {
	first := t.bucket(feedsBucket).Sequence() + 1 // a key that has a later position is written twice
	var removed []string
	for _, c := range changes {
		value, err := checked(c.Kind, c.Key, c.Value)
		if err != nil {
			return err
		}
		old, _, err := t.get(c.Kind, c.Key)
		if err != nil {
			return err
		}
		if old.Version != c.Replaces {
			return &web.Error{Status: http.StatusConflict, Reason: "changed", Err: fmt.Errorf("%s: %w", Label(c.Kind, c.Key), ErrChanged)}
		}
		r := &Record{Kind: c.Kind, Key: c.Key, Value: value, By: t.run, Version: max(old.Version+1, now, 2)}
		r.Seen = join(old.writers(), map[string]int64{t.run: r.Version})
		if c.ByField {
			r.Fields = fieldsAfter(&old, r)
		}
		if c.Forget {
			r = nil
		}
		if err := t.put(old, r); err != nil {
			return err
		}
		if r != nil && len(changes) > bulkPuts && old.Position < first {
			t.written = append(t.written, *r)
		}
		if r.IsTombstone() {
			removed = append(removed, r.Key)
		}
	}
	return t.discardConflicts(removed, now)
}

// discardConflicts ends those over subscribers who are removed, since each has a copy of them.
func (t *txn) discardConflicts(removed []string, now int64) error {
	conflicts, err := t.conflictsOver(removed)
	if err != nil || len(conflicts) == 0 {
		return err
	}
	changes := make([]Change, len(conflicts))
	for i, c := range conflicts {
		changes[i] = Change{Kind: ConflictKind, Key: c.Key, Replaces: c.Version}
	}
	return t.write(changes, now)
}

// Merge implements [Store].
func (db *DB) Merge(_ context.Context, yield bool, records ...Record) error {
	for page := range slices.Chunk(records, pageRecords) {
		if err := db.update(func(t *txn) error { return t.merge(page, yield) }); err != nil {
			return err
		}
	}
	return nil
}

func (t *txn) merge(records []Record, yield bool) error {
	for _, r := range records {
		var err error
		if r.Value, err = checked(r.Kind, r.Key, r.Value); err != nil {
			return err
		}
		if r.Version < 0 || r.Version > 1<<62 || len(r.Seen) > maxWriters {
			return fmt.Errorf("%q has an invalid version", Label(r.Kind, r.Key))
		}
		old, found, err := t.get(r.Kind, r.Key)
		if err != nil {
			return err
		}
		var lost *Record
		r.Key = old.Key
		if found {
			r, lost = merge(old, r, yield && mayConflict(r.Kind))
			if r.equals(&old) {
				continue
			}
		}
		if err := t.put(old, &r); err != nil {
			return err
		}
		if lost != nil && mayConflict(r.Kind) {
			kept, err := conflictOf(*lost)
			if err = cmp.Or(err, t.merge([]Record{kept}, false)); err != nil {
				return err
			}
		}
	}
	return nil
}

// Changes implements [Store].
func (db *DB) Changes(_ context.Context, kind string, after uint64) (page []Record, err error) {
	err = db.view(func(t *txn) (err error) {
		if b := db.lastBatch.Load(); b.has(t, kind, after) {
			page = slices.Clone(b.records)
			return nil
		}
		page, err = t.changes([]string{kind}, after)
		return err
	})
	return page, err
}

// allKinds returns the kinds that have had a record.
func (t *txn) allKinds() (kinds []string) {
	_ = t.bucket(feedsBucket).ForEachBucket(func(kind []byte) error { kinds = append(kinds, string(kind)); return nil })
	return kinds
}

// changes returns a page of the changes of some kinds.
func (t *txn) changes(kinds []string, after uint64) (page []Record, _ error) {
	type entry struct {
		position  uint64
		kind, key string
	}
	var next []entry
	for _, kind := range kinds {
		if feed := t.bucket(feedsBucket).Bucket([]byte(kind)); feed != nil {
			c, n := feed.Cursor(), 0
			for at, key := c.Seek(position(after + 1)); at != nil && n < pageRecords; at, key = c.Next() {
				next, n = append(next, entry{binary.BigEndian.Uint64(at), kind, string(key)}), n+1
			}
		}
	}
	slices.SortFunc(next, func(a, b entry) int { return cmp.Compare(a.position, b.position) })
	page = slices.Grow(page, min(len(next), pageRecords))
	for size := 0; len(page) < min(len(next), pageRecords) && size < pageBytes; {
		e := next[len(page)]
		r, _, err := t.get(e.kind, e.key)
		if err != nil {
			return nil, err
		}
		r.Key, r.Position = t.keys.keyOf(e.key), e.position
		page, size = append(page, r), size+len(r.Value)
	}
	return page, nil
}

// Changed implements [Store].
func (db *DB) Changed(kind string) <-chan struct{} {
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.changed[kind] == nil {
		db.changed[kind] = make(chan struct{})
	}
	return db.changed[kind]
}
