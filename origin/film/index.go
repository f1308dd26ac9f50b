package film

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/blob"
)

const (
	// A change is one small object. Beyond maxObjects the writer merges all into a snapshot, and deletes them after
	// that. Snapshots sort after changes and after earlier snapshots, so a listing that misses an object because it was
	// deleted meanwhile finds the one that has its records.
	changePrefix   = indexPrefix + "change-"
	snapshotPrefix = indexPrefix + "snapshot-"
	maxObjects     = 32

	// maxRemovals are remembered. An origin that has been away for more than these brings a removed film back.
	maxRemovals = maxFilms

	listTimeout   = 5 * time.Second
	objectTimeout = time.Minute // for an object of the index, or a claim
	rereadDamaged = time.Minute
)

// An index is the newest record of each name in a store. The store has records in immutable objects. Their order does
// not matter and no record is lost by merging, so origins write without a lock.
type index struct {
	store blob.Store

	turn    chan struct{}        // held by one refresh or compaction at a time; guards what follows
	merged  map[string]bool      // keys of the objects whose records are in entries
	damaged map[string]time.Time // keys of those that cannot be decoded, and when that was tried

	mu      sync.Mutex // guards what follows
	entries map[string]entry
	is      indexState
}

// An entry is a record, and the count of changes at which it came.
type entry struct {
	*record
	change uint64
}

type indexState struct {
	loaded  bool
	err     error // of the last refresh
	damaged []string
	changes uint64
}

func newIndex(store blob.Store) *index {
	return &index{store: store, turn: make(chan struct{}, 1), merged: map[string]bool{}, damaged: map[string]time.Time{}, entries: map[string]entry{}}
}

// inTurn calls f while it holds turn.
func inTurn(ctx context.Context, turn chan struct{}, f func() error) error {
	select {
	case turn <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-turn }()
	return f()
}

func (x *index) state() indexState {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.is
}

// get returns the record of a name, or nil.
func (x *index) get(name string) *record {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.entries[name].record
}

func (x *index) all() map[string]*record {
	records, _ := x.since(0)
	return records
}

// since returns the records that came after a count of changes, and the count now.
func (x *index) since(change uint64) (map[string]*record, uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	records := map[string]*record{}
	for name, e := range x.entries {
		if e.change > change {
			records[name] = e.record
		}
	}
	return records, x.is.changes
}

func (x *index) merge(records []*record) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, r := range records {
		if r.beats(x.entries[r.Name].record) {
			x.is.changes++
			x.entries[r.Name] = entry{r, x.is.changes}
		}
	}
}

// refresh reads the objects that it has not read yet.
func (x *index) refresh(ctx context.Context) error {
	return inTurn(ctx, x.turn, func() error {
		err := x.read(ctx)
		for try := 0; errors.Is(err, blob.ErrNotFound) && try < 3; try++ { // another origin has compacted them
			err = x.read(ctx)
		}
		if err != nil && ctx.Err() != nil {
			return err // that says nothing about the store
		}
		x.mu.Lock()
		defer x.mu.Unlock()
		x.is.loaded, x.is.err, x.is.damaged = x.is.loaded || err == nil, err, slices.Collect(maps.Keys(x.damaged))
		return err
	})
}

func (x *index) read(ctx context.Context) error {
	listed, err := x.list(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(x.merged, func(key string, _ bool) bool { return !listed[key] })
	maps.DeleteFunc(x.damaged, func(key string, at time.Time) bool { return !listed[key] || time.Since(at) > rereadDamaged })
	var all []*record // merged at once: a snapshot alone may name versions that a change has replaced
	var read []string
	for key := range listed {
		if _, bad := x.damaged[key]; bad || x.merged[key] {
			continue
		}
		p, err := readObject(ctx, x.store, key, maxRecordsBytes)
		if err != nil {
			return err
		}
		records, err := decodeRecords(p)
		if err != nil {
			x.damaged[key] = time.Now()
			continue
		}
		all, read = append(all, records...), append(read, key)
	}
	x.merge(all)
	for _, key := range read {
		x.merged[key] = true
	}
	return nil
}

func (x *index) list(ctx context.Context) (map[string]bool, error) {
	timeout := listTimeout
	if blob.IsPatient(ctx) {
		timeout = objectTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	keys := map[string]bool{}
	for object, err := range x.store.List(ctx, indexPrefix, "") {
		if err != nil {
			return nil, err
		}
		if strings.HasPrefix(object.Key, changePrefix) || strings.HasPrefix(object.Key, snapshotPrefix) {
			keys[object.Key] = true
		}
	}
	return keys, nil
}

func readObject(ctx context.Context, store blob.Store, key string, limit int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, objectTimeout)
	defer cancel()
	return blob.ReadAll(ctx, store, key, limit)
}

func writeObject(ctx context.Context, store blob.Store, key string, p []byte) error {
	ctx, cancel := context.WithTimeout(ctx, objectTimeout)
	defer cancel()
	return store.Put(blob.Bookkeeping(ctx), key, bytes.NewReader(p), int64(len(p)))
}

func deleteObject(ctx context.Context, store blob.Store, key string) error {
	ctx, cancel := context.WithTimeout(ctx, objectTimeout)
	defer cancel()
	return store.Delete(ctx, key)
}

// write stores records as a new object whose key begins with prefix.
func (x *index) write(ctx context.Context, prefix string, records []*record) (key string, err error) {
	p, err := encodeRecords(records)
	if err != nil {
		return "", err
	}
	key = prefix + strings.ToLower(rand.Text()) + ".jsonl.gz"
	return key, writeObject(ctx, x.store, key, p)
}

// add stores records, and merges them. The next refresh reads them once more.
func (x *index) add(ctx context.Context, records []*record) error {
	if _, err := x.write(ctx, changePrefix, records); err != nil {
		return err
	}
	x.merge(records)
	return nil
}

// compact replaces the objects that it has read by one, if they are many.
func (x *index) compact(ctx context.Context) error {
	return inTurn(ctx, x.turn, func() error {
		if len(x.merged) < maxObjects {
			return nil
		}
		var generation uint64
		for key := range x.merged {
			var n uint64
			if _, err := fmt.Sscanf(key, snapshotPrefix+"%d-", &n); err == nil {
				generation = max(generation, n)
			}
		}
		key, err := x.write(ctx, fmt.Sprintf("%s%012d-", snapshotPrefix, generation+1), x.toKeep())
		if err != nil {
			return err
		}
		err = x.deleteMerged(ctx)
		x.merged[key] = true
		return err
	})
}

// toKeep returns all records but the oldest removals beyond maxRemovals.
func (x *index) toKeep() []*record {
	records := slices.SortedFunc(maps.Values(x.all()), func(a, b *record) int { return cmp.Compare(b.Order, a.Order) })
	removals := 0
	return slices.DeleteFunc(records, func(r *record) bool {
		if r.Removed {
			removals++
		}
		return r.Removed && removals > maxRemovals
	})
}

// deleteMerged deletes the objects that were read. The caller holds turn.
func (x *index) deleteMerged(ctx context.Context) error {
	for _, key := range slices.Sorted(maps.Keys(x.merged)) {
		if err := deleteObject(ctx, x.store, key); err != nil {
			return err
		}
		delete(x.merged, key)
	}
	return nil
}

// clear deletes all records: another store has them.
func (x *index) clear(ctx context.Context) error {
	return inTurn(ctx, x.turn, func() error {
		if err := x.deleteMerged(ctx); err != nil {
			return err
		}
		x.mu.Lock()
		defer x.mu.Unlock()
		clear(x.entries)
		return nil
	})
}
