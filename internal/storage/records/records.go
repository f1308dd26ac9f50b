// Package records stores what operators tell an origin: films, assets, added channels and the catalogue's entries.
//
// A record is a JSON value under a kind and a key. A write names the version that it replaces, is durable when it
// returns, and costs the same however many records there are. A removal stays as a record without a value. Readers
// follow a [Feed] of changes.
//
// What is deleted or replaced is overwritten in the file within seconds, and is in no later image of it. The removal of a
// subscriber keeps only a hash of their name ([HashedKey]).
//
// [DB] keeps records in one file, and a [Mirror] keeps the files of a pair the same. A change that knew of another
// replaces it, whatever the clocks say. Of two that did not know of each other one wins, and the other stays as a
// [Conflict], unless they are of different fields ([Change.ByField]). A DB has an identity: one that is foreign, or was restored from a copy, changes nothing of its peer or
// its bucket until an operator adopts it.
//
// Package postgres has the store of a fleet, for which a DB is the local copy: a [Replica].
package records

import (
	"context"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
)

// Errors of a [Store], for errors.Is. Each comes in a web.Error with status 409.
var (
	ErrChanged    = errors.New("it was changed meanwhile")
	ErrNotAdopted = errors.New("this origin's store is not adopted")
)

// Limits of a record.
const (
	MaxKey   = 1024
	MaxValue = 4 << 20
)

// A Record is the last change of a key.
type Record struct {
	Kind  string          `json:"kind"`
	Key   string          `json:"key"`
	Value json.RawMessage `json:"value,omitempty"` // nil: removed, or never written
	// Version is 0 for a key that was never written. It is above that of the record that it replaces, and at least its
	// writer's time in milliseconds.
	Version int64 `json:"version"`
	// Seen has the last version of this key from each process that wrote it, as far as the record's writer knew.
	// It is nil for a record that was migrated from an earlier release.
	Seen map[string]int64 `json:"seen,omitempty"`
	By   string           `json:"by,omitempty"` // the one of them that wrote the value
	// Fields has the last change of each field that was changed by itself. It is nil if the value was written as a whole.
	Fields map[string]Stamp `json:"fields,omitempty"`
	// Position is the record's place among the changes of the store that it was read from.
	Position uint64 `json:"position,omitempty"`
}

// Decode is [json.Unmarshal] for stored texts. It reads a text once, and not twice, so after an error the value may be
// partly set.
func Decode(text []byte, value any) error { return jsonv2.Unmarshal(text, value, inOnePass) }

var inOnePass = jsonv2.JoinOptions(json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))

// A Change sets or removes a record.
type Change struct {
	Kind, Key string
	Value     json.RawMessage // nil: remove it
	Replaces  int64           // the version that the key must have
	// ByField says that the value is an object whose fields do not depend on each other. If two such changes do not know
	// of each other, each keeps the fields that only it has changed, and a removal prevails.
	ByField bool
	// Forget deletes the record from this store without a trace: feeds and the peer do not learn of it.
	Forget bool
}

// A Store holds records. All stores pass the suite in package recordstest, and are safe for concurrent use.
type Store interface {
	// Get returns the record of a key.
	Get(ctx context.Context, kind, key string) (Record, error)
	// Write makes all changes or none. The error is [ErrChanged] if a key has another version than its change replaces.
	// Thousands of new keys should come in order: a [DB] moves all that follow a key to insert it.
	Write(ctx context.Context, changes ...Change) error
	// Merge takes in records that were written elsewhere, or by an earlier release. It is idempotent. With yield, such
	// a record wins unless the store's own knew of it.
	//
	// A record without Seen is ordered by its version alone. Version 0 loses to all others, and leaves a new store blank.
	Merge(ctx context.Context, yield bool, records ...Record) error
	// Changes returns the next records of a kind whose position is above after, in that order; none: there are no more.
	// Callers may share their values and maps, and must not change those. A tombstone that this process has not stored
	// within the last day may have its [HashedKey].
	Changes(ctx context.Context, kind string, after uint64) ([]Record, error)
	// Changed returns a channel that is closed at the next change of a kind.
	Changed(kind string) <-chan struct{}
}

// An Owned is a [Store] that knows whose it is. [DB] describes the methods.
type Owned interface {
	Store
	Admit(ctx context.Context, kind string, merge func(yield bool) error) error
	Adopt(ctx context.Context, merge func(yield bool) error) (adopted bool, err error)
	MayWrite() error
}

// All yields the records of a kind that have a value, the one that was changed last at the end.
func All(ctx context.Context, s Store, kind string) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for after := uint64(0); ; {
			page, err := s.Changes(ctx, kind, after)
			if err != nil {
				yield(Record{}, err)
			}
			if len(page) == 0 {
				return
			}
			for _, r := range page {
				after = r.Position
				if r.Value != nil && !yield(r, nil) {
					return
				}
			}
		}
	}
}

// A Feed passes all records of a kind to a function, and then each change, removals too. Its calls do not overlap.
type Feed struct {
	store Store
	kind  string
	apply func([]Record)

	mu    sync.Mutex // is held while apply runs; guards after
	after uint64
	next  atomic.Pointer[<-chan struct{}] // closed by the first change that was not passed on; nil: nothing was
}

// NewFeed returns a Feed that has read nothing yet.
func NewFeed(s Store, kind string, apply func([]Record)) *Feed {
	return &Feed{store: s, kind: kind, apply: apply}
}

// Sync returns when all that was written before the call has been passed on.
func (f *Feed) Sync(ctx context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.Behind() { // an idle origin does not touch the disk
		return nil
	}
	return f.read(ctx)
}

// Read is Sync that also passes on a write which has not returned yet, if another reader may have seen it.
func (f *Feed) Read(ctx context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.read(ctx)
}

// read passes on all changes. The caller holds f.mu.
func (f *Feed) read(ctx context.Context) error {
	next := f.store.Changed(f.kind)
	for {
		page, err := f.store.Changes(ctx, f.kind, f.after)
		if err != nil {
			return err
		}
		if len(page) == 0 {
			f.next.Store(&next)
			return nil
		}
		f.after = page[len(page)-1].Position
		f.apply(page)
	}
}

// Behind reports whether there are records that were not passed on yet. It does not block.
func (f *Feed) Behind() bool {
	next := f.next.Load()
	if next == nil {
		return true
	}
	select {
	case <-*next:
		return true
	default:
		return false
	}
}

// Run calls Sync after each change, until ctx is done. It passes each outcome to report, and retries after an error.
func (f *Feed) Run(ctx context.Context, report func(error)) {
	for ctx.Err() == nil {
		err := f.Sync(ctx)
		if ctx.Err() != nil {
			return
		}
		report(err)
		if err != nil {
			backoff.Sleep(ctx, time.Second)
			continue
		}
		select {
		case <-*f.next.Load():
		case <-ctx.Done():
		}
	}
}
