package records

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/redact"
)

// A removal stays for good, so that it wins over any older copy. Where its key has a person's name, it is stored under a
// hash of that key. A [DB] finds such a tombstone by either key, and a tombstone that arrives with the hash finds its record.

// SubscriberKind is the kind of the records of subscribers. The key is their folded name.
const SubscriberKind = "subscriber"

// SettledOffer is the value of a record of [OfferKind] that is over.
const SettledOffer = `"settled"`

// hashPrefix begins a hashed key. No subscriber has a slash in their name, and the key of an offer begins with a kind.
const hashPrefix = "/"

// PersonalKinds returns the kinds whose keys have the names of persons.
func PersonalKinds() []string { return []string{SubscriberKind, OfferKind} }

func isPersonal(kind string) bool { return kind == SubscriberKind || kind == OfferKind }

// Label returns how errors and the log name a record. It leaves a person's name out, since no erasure reaches the log.
func Label(kind, key string) string {
	if isPersonal(kind) {
		key = redact.Hidden
	}
	return kind + " " + key
}

func isHashed(key string) bool { return strings.HasPrefix(key, hashPrefix) }

// HashedKey returns the key under which the tombstone of a key is stored. A key that is hashed already stays as it is.
func HashedKey(key string) string {
	if isHashed(key) {
		return key
	}
	sum := sha256.Sum256([]byte("weir tombstone " + key))
	return hashPrefix + hex.EncodeToString(sum[:12])
}

// IsTombstone reports whether a record, which may be nil, is of a personal kind and says only that something has ended.
func (r *Record) IsTombstone() bool {
	return r != nil && (r.Kind == SubscriberKind && r.Value == nil || r.Kind == OfferKind && string(r.Value) == SettledOffer)
}

// A keyCache has, in memory alone, the keys of the tombstones that were stored lately. [Store.Changes] and the peer get those
// under their keys: a feed has to know whom to remove. It may be nil.
//
// COMPAT(1.2): such a peer also needs the keys, since it knows no hashes.
type keyCache struct {
	mu            sync.Mutex
	recent, older map[string]string // by their hashes
}

// keyCacheLife is the least time for which a key stays.
const keyCacheLife = 24 * time.Hour

func (c *keyCache) add(hash, key string) {
	if c == nil || hash == key {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.recent == nil {
		c.recent = map[string]string{}
	}
	c.recent[hash] = key
}

// keyOf returns the key behind a hash if it knows that, and else what it was given.
func (c *keyCache) keyOf(stored string) string {
	if c == nil || !isHashed(stored) {
		return stored
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, keys := range [...]map[string]string{c.recent, c.older} {
		if key, found := keys[stored]; found {
			return key
		}
	}
	return stored
}

func (c *keyCache) age() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recent, c.older = nil, c.recent
}

// A hashIndex has the keys of each personal kind by their hashes, and may have former ones too. Only a store that catches up
// on old removals needs one, so it is made then, and dropped soon after.
type hashIndex map[string]map[string]string

// hashIndexLife is how often it is dropped.
const hashIndexLife = time.Minute

// keyBehind returns the stored key that has a hash, or else that hash.
func (t *txn) keyBehind(kind, hash string) string {
	if t.index[kind] == nil {
		keys := map[string]string{}
		if all := t.recordsOf(kind); all != nil {
			c := all.Cursor()
			for key, _ := c.First(); key != nil; key, _ = c.Next() {
				if key := string(key); !isHashed(key) {
					keys[HashedKey(key)] = key
				}
			}
		}
		t.index[kind] = keys
	}
	if key, found := t.index[kind][hash]; found && t.textOf(kind, key) != nil {
		return key
	}
	return hash
}

// locate returns the text of a record that is not stored under the key that it is asked by, or nil, and its best key.
func (t *txn) locate(kind, key string) (text []byte, _ string) {
	switch {
	case !isPersonal(kind):
		return nil, key
	case !isHashed(key):
		return t.textOf(kind, HashedKey(key)), key
	case !t.Writable():
		return nil, key
	}
	key = t.keyBehind(kind, key)
	return t.textOf(kind, key), key
}

// stored returns the record under exactly this key. Its position is 0 if there is none.
func (t *txn) stored(kind, key string) (r Record, err error) {
	if text := t.textOf(kind, key); text != nil {
		r, err = t.decoder.decode(text)
	}
	r.Kind, r.Key = kind, key
	return r, err
}

// drop deletes what is stored under exactly this key, if anything is.
func (t *txn) drop(kind, key string) error {
	r, err := t.stored(kind, key)
	if err != nil || r.Position == 0 {
		return err
	}
	return errors.Join(t.bucket(feedsBucket).Bucket([]byte(kind)).Delete(position(r.Position)), t.recordsOf(kind).Delete([]byte(key)))
}

// store writes a record at its position, into buckets that exist. Whatever its key had is dropped already.
func (t *txn) store(r Record) error {
	if r.IsTombstone() {
		hash := HashedKey(r.Key)
		t.keys.add(hash, r.Key)
		r.Key = hash
	} else if keys := t.index[r.Kind]; keys != nil {
		keys[HashedKey(r.Key)] = r.Key
	}
	text, err := json.Marshal(&r)
	if err != nil {
		return err
	}
	key := []byte(r.Key)
	return errors.Join(t.recordsOf(r.Kind).Put(key, text), t.bucket(feedsBucket).Bucket([]byte(r.Kind)).Put(position(r.Position), key))
}

// bury puts a tombstone in the place of a record, and at its position. So no reader takes that for a change.
func (t *txn) bury(old, tombstone Record) error {
	tombstone.Key, tombstone.Position = old.Key, old.Position
	if err := errors.Join(t.drop(old.Kind, old.Key), t.drop(old.Kind, HashedKey(old.Key))); err != nil {
		return err
	}
	return t.store(tombstone)
}

// conflictsOver returns the records of the open conflicts over some subscribers.
func (t *txn) conflictsOver(keys []string) (all []Record, _ error) {
	for after := uint64(0); len(keys) > 0; {
		page, err := t.changes([]string{ConflictKind}, after)
		if len(page) == 0 {
			return all, err
		}
		for _, r := range page {
			var lost Record
			if Decode(r.Value, &lost) == nil && lost.Kind == SubscriberKind && slices.Contains(keys, lost.Key) {
				all = append(all, r)
			}
			after = r.Position
		}
	}
	return nil, nil
}

// Release 1.2 has stored tombstones under their keys. Beside a later release it has also stored hashed ones, and has not
// applied them. So each commit notes its position under hashedUpToKey, and a file that has gone on without that is migrated.
const (
	hashedUpToKey = "hashed" // in metaBucket
	migrationStep = 500      // records
)

func (t *txn) isMigrated() bool {
	return t.at.Position == 0 || slices.Equal(t.bucket(metaBucket).Get([]byte(hashedUpToKey)), position(t.at.Position))
}

// migrateTombstones hashes the keys of tombstones, and applies those that are hashed already. Changes go on meanwhile.
func (db *DB) migrateTombstones(ctx context.Context) error {
	if db.isMigrated.Load() {
		return nil
	}
	for _, kind := range PersonalKinds() {
		for from := []byte{}; from != nil; {
			var keys []string
			err := db.view(func(t *txn) error {
				keys, from = t.unmigrated(kind, from)
				return nil
			})
			if err == nil && len(keys) > 0 {
				err = db.update(func(t *txn) error { return t.migrate(kind, keys) })
			}
			if err = errors.Join(err, ctx.Err()); err != nil {
				return err
			}
		}
	}
	db.isMigrated.Store(true)
	return db.update(func(*txn) error { return nil })
}

// unmigrated returns some keys that need the migration, and the key with which to go on; nil: there is none.
func (t *txn) unmigrated(kind string, from []byte) (keys []string, next []byte) {
	all := t.recordsOf(kind)
	if all == nil {
		return nil, nil
	}
	c := all.Cursor()
	key, text := c.Seek(from)
	for n := 0; key != nil && n < pageKeys && len(keys) < migrationStep; key, text = c.Next() {
		n++
		if isHashed(string(key)) {
			continue
		}
		_, value, hasValue := bytes.Cut(text, []byte(`"value":`)) // the kind and the key have their quotes escaped
		if !hasValue || bytes.HasPrefix(value, []byte(SettledOffer)) || t.textOf(kind, HashedKey(string(key))) != nil {
			keys = append(keys, string(key))
		}
	}
	return keys, slices.Clone(key)
}

func (t *txn) migrate(kind string, keys []string) error {
	for _, key := range keys {
		named, err := t.stored(kind, key)
		hashed, unread := t.stored(kind, HashedKey(key))
		switch {
		case err != nil || unread != nil:
			return errors.Join(err, unread)
		case named.Position == 0: // it was removed meanwhile
		case hashed.Version > named.Version:
			err = t.put(named, &hashed)
		case named.IsTombstone():
			err = t.bury(named, named)
		default: // they were added again
			err = t.drop(kind, hashed.Key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
