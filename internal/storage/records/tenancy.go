package records

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"weir/internal/storage/blob"
	"weir/internal/transport/web"
)

// MemberKind is the kind of the records that name, by their keys, the stores whose buckets a shared store may use:
// those that were moved into it, and itself once it has used a bucket.
const MemberKind = "member"

var errForeignBucket = &web.Error{Status: http.StatusConflict, Reason: "not_adopted", Err: fmt.Errorf(
	"%w: the database has videos of its own, and has never used this bucket and prefix (store.s3): correct database or store.s3 if one is wrong, "+
		"else run weir store adopt against this origin, which changes nothing in the bucket until then", ErrNotAdopted)}

// A Tenancy decides whether a store that several machines share belongs to this machine's bucket. The store has one
// cursor there for all of them. The cursor has no position: a restored store takes in the bucket's later records.
type Tenancy struct {
	Store  Store
	ID     func() string // of the Store
	Bucket blob.Store    // nil: there is none

	deciding          sync.Mutex
	admitted, foreign atomic.Bool
}

// MayWrite returns why the origin must not change anything in its bucket now; nil: it may.
func (t *Tenancy) MayWrite() error {
	switch {
	case t.foreign.Load():
		return errForeignBucket
	case t.Bucket != nil && !t.admitted.Load():
		return errNotAdmitted
	}
	return nil
}

// Admit is [DB.Admit] for a shared store.
func (t *Tenancy) Admit(ctx context.Context, kind string, merge func(yield bool) error) error {
	t.deciding.Lock()
	defer t.deciding.Unlock()
	switch {
	case t.foreign.Load():
		return errForeignBucket
	case t.Bucket == nil || t.admitted.Load():
		return merge(false)
	}
	// This comes before the cursors are read: another machine writes the cursor first, and then merges the bucket's records.
	used, err := t.Store.Changes(ctx, kind, 0)
	if err != nil {
		return err
	}
	var members []string
	for r, err := range All(ctx, t.Store, MemberKind) {
		if err != nil {
			return err
		}
		members = append(members, r.Key)
	}
	ids, own, err := readCursors(ctx, t.Bucket, t.ID())
	if err != nil {
		return fmt.Errorf("read which stores use the bucket: %w", err)
	}
	known := own != nil || slices.ContainsFunc(ids, func(id string) bool { return slices.Contains(members, id) })
	if !known && len(used) > 0 && (len(ids) > 0 || slices.Contains(members, t.ID())) {
		t.foreign.Store(true)
		return errForeignBucket
	}
	if own == nil {
		if err := t.ensureCursor(ctx); err != nil {
			return err
		}
	}
	t.admitted.Store(true)
	return merge(!known)
}

func (t *Tenancy) ensureCursor(ctx context.Context) error {
	if err := putCursor(ctx, t.Bucket, t.ID(), cursor{}); err != nil {
		return err
	}
	return t.Store.Merge(ctx, false, Member(t.ID()))
}

// Member returns the record that makes a store a member. It is the same wherever it is made.
func Member(id string) Record {
	return Record{Kind: MemberKind, Key: id, Value: json.RawMessage("{}"), Version: 1}
}

// Adopt is [DB.Adopt] for a shared store that is foreign to its bucket.
func (t *Tenancy) Adopt(ctx context.Context, merge func(yield bool) error) (adopted bool, err error) {
	t.deciding.Lock()
	defer t.deciding.Unlock()
	if !t.foreign.Load() {
		return false, nil
	}
	if err := merge(true); err != nil {
		return false, err
	}
	if err := t.ensureCursor(ctx); err != nil {
		return false, err
	}
	t.admitted.Store(true)
	t.foreign.Store(false)
	return true, nil
}
