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

	"weir/internal/storage/blob"
)

const (
	// A change is one small object. Beyond maxObjects the writer merges the small ones into a snapshot, and deletes them
	// after that. Snapshots sort after changes and after earlier snapshots, so a listing that misses an object because it
	// was deleted meanwhile finds the one that has its records.
	changePrefix   = indexPrefix + "change-"
	snapshotPrefix = indexPrefix + "snapshot-"
	maxObjects     = 32

	listTimeout   = 5 * time.Second
	objectTimeout = time.Minute // for an object of the index, or a lease
	rereadDamaged = time.Minute
)

// An index says which version of each video a store has whole. Origins that share a bucket learn of each other's
// changes by it. The store has its records in immutable objects. Their order does not matter and no record is lost by
// merging, so origins write without a lock.
type index struct {
	store blob.Store

	turn    chan struct{}        // held by one refresh or compaction at a time; guards what follows
	merged  map[string][]string  // by the key of an object whose records are in entries: their names
	damaged map[string]time.Time // keys of those that cannot be decoded, and when that was tried

	mu      sync.Mutex // guards what follows
	entries map[string]*record
	is      indexState
}

type indexState struct {
	loaded  bool
	err     error // of the last refresh
	damaged []string
	changes uint64
}

func newIndex(store blob.Store) *index {
	return &index{store: store, turn: make(chan struct{}, 1), merged: map[string][]string{}, damaged: map[string]time.Time{}, entries: map[string]*record{}}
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
	return x.entries[name]
}

func (x *index) all() map[string]*record {
	x.mu.Lock()
	defer x.mu.Unlock()
	return maps.Clone(x.entries)
}

func (x *index) isEmpty() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return len(x.entries) == 0
}

func (x *index) merge(records []*record) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, r := range records {
		if r.beats(x.entries[r.Name]) {
			x.is.changes++
			x.entries[r.Name] = r
		}
	}
}

// refresh reads the objects that it has not read yet, and passes their records to use before it counts as loaded.
func (x *index) refresh(ctx context.Context, use func(read []*record) error) error {
	return inTurn(ctx, x.turn, func() error {
		read, err := x.read(ctx)
		for try := 0; errors.Is(err, blob.ErrNotFound) && try < 3; try++ { // another origin has compacted them
			read, err = x.read(ctx)
		}
		if err != nil && ctx.Err() != nil {
			return err // that says nothing about the store
		}
		var useErr error
		if err == nil {
			useErr = use(read)
		}
		x.mu.Lock()
		defer x.mu.Unlock()
		x.is.loaded, x.is.err, x.is.damaged = x.is.loaded || err == nil, err, slices.Collect(maps.Keys(x.damaged))
		return cmp.Or(err, useErr)
	})
}

func (x *index) read(ctx context.Context) (all []*record, _ error) {
	listed, err := x.list(ctx)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(x.merged, func(key string, _ []string) bool { return !listed[key] })
	maps.DeleteFunc(x.damaged, func(key string, at time.Time) bool { return !listed[key] || time.Since(at) > rereadDamaged })
	read := map[string][]string{}
	for key := range listed {
		if _, bad := x.damaged[key]; bad || x.merged[key] != nil {
			continue
		}
		p, err := readObject(ctx, x.store, key, maxRecordsBytes)
		if err != nil {
			return nil, err
		}
		records, err := decodeRecords(p)
		if err != nil {
			x.damaged[key] = time.Now()
			continue
		}
		all, read[key] = append(all, records...), namesOf(records)
	}
	x.merge(all) // at once: a snapshot alone may name versions that a change has replaced
	maps.Copy(x.merged, read)
	return all, nil
}

func namesOf(records []*record) []string {
	names := make([]string, len(records))
	for i, r := range records {
		names[i] = r.Name
	}
	return names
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

// compact replaces objects that it has read by one, if they are many. An object that has more records than all smaller
// ones together stays, so a record is rewritten only each time the index doubles.
func (x *index) compact(ctx context.Context) error {
	return inTurn(ctx, x.turn, func() error {
		if len(x.merged) < maxObjects {
			return nil
		}
		keys := slices.SortedFunc(maps.Keys(x.merged), func(a, b string) int { return cmp.Compare(len(x.merged[b]), len(x.merged[a])) })
		var generation uint64
		rest := 0
		for _, key := range keys {
			var n uint64
			if _, err := fmt.Sscanf(key, snapshotPrefix+"%d-", &n); err == nil {
				generation = max(generation, n)
			}
			rest += len(x.merged[key])
		}
		for ; len(keys) > maxObjects/2 && 2*len(x.merged[keys[0]]) > rest; keys = keys[1:] {
			rest -= len(x.merged[keys[0]])
		}
		newest := map[string]*record{}
		for _, key := range keys {
			for _, name := range x.merged[key] {
				newest[name] = x.get(name)
			}
		}
		records := slices.Collect(maps.Values(newest))
		key, err := x.write(ctx, fmt.Sprintf("%s%012d-", snapshotPrefix, generation+1), records)
		if err != nil {
			return err
		}
		x.merged[key] = namesOf(records)
		return x.delete(ctx, keys)
	})
}

// delete deletes objects that were read. The caller holds turn.
func (x *index) delete(ctx context.Context, keys []string) error {
	for _, key := range slices.Sorted(slices.Values(keys)) {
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
		if err := x.delete(ctx, slices.Collect(maps.Keys(x.merged))); err != nil {
			return err
		}
		x.mu.Lock()
		defer x.mu.Unlock()
		clear(x.entries)
		return nil
	})
}
