package records

import (
	"cmp"
	"encoding/json"
	"errors"
	"iter"
)

// ReplicaSuffix makes the name of a node's local copy from that of its embedded store.
const ReplicaSuffix = ".fleet"

const sourceKey = "source"

// A Source says which shared store a [Replica] copies, and how far.
type Source struct {
	Fleet    string `json:"fleet"` // "": the Replica has copied nothing yet
	Secret   []byte `json:"secret"`
	Position int64  `json:"position"` // of the last change that was copied, in the shared store
	Writer   string `json:"writer"`   // the process that made that change
}

// An Edit gives a key a record. A nil Record forgets the key.
type Edit struct {
	Kind, Key string
	Record    *Record
}

// A Draft is what a write or a merge would change. It is valid while the shared store has no change of those keys
// after Base.
type Draft struct {
	Base  Source
	Edits []Edit
	// Hashed forgets the hashed keys of those Edits that replace a record. So a tombstone that the shared store has moved there
	// after Base counts as a change, and an older one goes.
	Hashed []Edit
}

// add notes that a record is replaced. The Draft may be nil.
func (d *Draft) add(old Record, r *Record) {
	if d == nil {
		return
	}
	d.Edits = append(d.Edits, Edit{old.Kind, old.Key, r})
	if isPersonal(old.Kind) && old.Position != 0 && !isHashed(old.Key) {
		d.Hashed = append(d.Hashed, Edit{Kind: old.Kind, Key: HashedKey(old.Key)})
	}
}

// A Replica is a DB as the local copy of a store that several machines share. Only Apply may change such a DB.
type Replica struct{ db *DB }

// Replica returns the DB as a local copy.
func (db *DB) Replica() Replica { return Replica{db} }

func (t *txn) source() (s Source, err error) {
	if text := t.bucket(metaBucket).Get([]byte(sourceKey)); text != nil {
		err = json.Unmarshal(text, &s)
	}
	return s, err
}

// Source returns what the last Apply was given.
func (r Replica) Source() (s Source, err error) {
	err = r.db.view(func(t *txn) (err error) {
		s, err = t.source()
		return err
	})
	return s, err
}

// Apply stores edits of the shared store, and how far they go. nil leaves the Source as it is. Feeds skip an edit that
// changes nothing.
func (r Replica) Apply(upTo *Source, edits []Edit) error {
	return r.db.update(func(t *txn) error {
		for _, e := range edits {
			old, found, err := t.get(e.Kind, e.Key)
			isOutlived := old.Key != e.Key && e.Record != nil && old.Version > e.Record.Version // they were added again
			if err == nil && !isOutlived && (!found || e.Record == nil || !e.Record.equals(&old)) {
				err = t.put(old, e.Record)
			}
			if err != nil {
				return err
			}
		}
		if upTo == nil {
			return nil
		}
		return t.putJSON(metaBucket, sourceKey, upTo)
	})
}

// DraftWrite returns what [Store.Write] would change, or its error.
func (r Replica) DraftWrite(changes []Change) (Draft, error) {
	return r.draft(func(t *txn) error { return t.write(changes, r.db.opts.Now().UnixMilli()) })
}

// DraftMerge returns what [Store.Merge] would change, or its error.
func (r Replica) DraftMerge(yield bool, all []Record) (Draft, error) {
	return r.draft(func(t *txn) error { return t.merge(all, yield) })
}

// DraftJoin is DraftMerge for the records of a store with another history. Where the two have different values the
// Replica's stays in force, and the other becomes a [Conflict]. A removal never removes what it did not know of.
func (r Replica) DraftJoin(all []Record) (Draft, error) {
	return r.draft(func(t *txn) error {
		for _, theirs := range all {
			if err := t.join(theirs); err != nil {
				return err
			}
		}
		return nil
	})
}

func (t *txn) join(theirs Record) error {
	ours, found, err := t.get(theirs.Kind, theirs.Key)
	if err != nil {
		return err
	}
	theirs.Key = ours.Key
	if !found || ours.Value == nil || !mayConflict(ours.Kind) {
		return t.merge([]Record{theirs}, false)
	}
	result, lost := merge(theirs, ours, true)
	if !result.equals(&ours) {
		err = t.put(ours, &result)
	}
	if err != nil || lost == nil {
		return err
	}
	kept, err := conflictOf(*lost)
	return cmp.Or(err, t.merge([]Record{kept}, false))
}

func (r Replica) draft(change func(*txn) error) (d Draft, _ error) {
	err := r.db.update(func(t *txn) (err error) {
		t.draft = &d
		if d.Base, err = t.source(); err != nil {
			return err
		}
		if err := change(t); err != nil {
			return err
		}
		return errRolledBack
	})
	if errors.Is(err, errRolledBack) {
		err = nil
	}
	return d, err
}

// Pages yields the records of all kinds, removals too, in the order of their changes.
func (db *DB) Pages() iter.Seq2[[]Record, error] {
	return func(yield func([]Record, error) bool) {
		for after := uint64(0); ; {
			var page []Record
			err := db.view(func(t *txn) (err error) {
				page, err = t.changes(t.allKinds(), after)
				return err
			})
			if err == nil && len(page) == 0 || !yield(page, err) || err != nil {
				return
			}
			after = page[len(page)-1].Position
		}
	}
}
