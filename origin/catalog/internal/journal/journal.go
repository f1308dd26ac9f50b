// Package journal keeps values by key, in a file and on both origins of a pair.
//
// It promises that a change is on disk before it is in force, and that the origins end up with the same values. Of
// two changes to a key the one that knew of the other wins, whatever the clocks say; else the later one by the clocks.
package journal

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/disk"
	"weir/internal/web"
)

const (
	// maxBytes bounds the entries, as text. A pair that was split may have twice as much.
	maxBytes = 64 << 20
	// keepRemoved is for how long a removal is remembered: an origin that was away longer brings the value back.
	keepRemoved = 90 * 24 * time.Hour
)

// A Change sets or removes the value of a key.
type Change[V any] struct {
	Key     string    `json:"key"`
	Value   *V        `json:"value,omitempty"`  // nil: removed; never changed afterwards
	Expires time.Time `json:"expires,omitzero"` // when it is forgotten; zero: never
}

// An entry is the last change of a key.
type entry[V any] struct {
	Change[V]
	Time int64 `json:"time"` // in Unix microseconds, and after that of all entries that its origin had

	text []byte // as it is stored and sent
}

func (e *entry[V]) isExpired(now time.Time) bool { return !e.Expires.IsZero() && e.Expires.Before(now) }

// A Journal is a map in memory, and a file with a line of JSON for each batch of changes.
type Journal[V any] struct {
	fs   disk.FS
	file string // "": in memory only

	writing sync.Mutex // held from the planning of a change until it is in force; guards what follows
	size    int        // of the file; -1: it must be written anew
	bytes   int        // of the entries
	latest  int64

	mu      sync.Mutex // guards entries against readers; writers hold both locks
	entries map[string]*entry[V]

	digest atomic.Uint64
}

// Open reads a journal. It writes nothing. A missing file is an empty journal.
func Open[V any](files disk.FS, file string) (*Journal[V], error) {
	j := &Journal[V]{fs: files, file: file, size: -1, entries: map[string]*entry[V]{}}
	if file == "" {
		return j, nil
	}
	f, err := files.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return j, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.NewSectionReader(f, 0, 8*maxBytes))
	if err != nil {
		return nil, err
	}
	lines := slices.Collect(bytes.Lines(text))
	for i, line := range lines {
		batch, err := decode[V](line)
		// A crash may tear the last line, which was never confirmed. The first was written with its file.
		if err != nil && (i == 0 || i < len(lines)-1) {
			return nil, fmt.Errorf("%s: line %d: %w: mend or delete that line", file, i+1, err)
		}
		j.apply(j.newer(batch))
	}
	return j, nil
}

func decode[V any](line []byte) ([]*entry[V], error) {
	var texts []json.RawMessage
	if err := json.Unmarshal(line, &texts); err != nil {
		return nil, err
	}
	batch := make([]*entry[V], len(texts))
	for i, text := range texts {
		batch[i] = &entry[V]{text: text} // with the fields that a later release has added
		if err := json.Unmarshal(text, batch[i]); err != nil {
			return nil, err
		}
	}
	return batch, nil
}

func encode[V any](batch []*entry[V]) []byte {
	texts := make([][]byte, len(batch))
	for i, e := range batch {
		texts[i] = e.text
	}
	return slices.Concat([]byte("["), bytes.Join(texts, []byte(",")), []byte("]\n"))
}

// Get returns a key's value, or nil.
func (j *Journal[V]) Get(key string) *V {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.entries[key]; e != nil {
		return e.Value
	}
	return nil
}

// Values returns a copy of the map.
func (j *Journal[V]) Values() map[string]*V {
	j.mu.Lock()
	defer j.mu.Unlock()
	values := make(map[string]*V, len(j.entries))
	for key, e := range j.entries {
		if e.Value != nil {
			values[key] = e.Value
		}
	}
	return values
}

// Update makes all the changes that plan returns, or none. Nothing else changes the journal while plan runs.
func (j *Journal[V]) Update(plan func() ([]Change[V], error)) error {
	j.writing.Lock()
	defer j.writing.Unlock()
	changes, err := plan()
	if err != nil {
		return err
	}
	now, total := time.Now(), j.bytes
	var batch []*entry[V]
	for i, c := range changes {
		e := &entry[V]{Change: c, Time: max(now.UnixMicro(), j.latest+1) + int64(i)}
		if c.Value == nil {
			e.Expires = now.Add(keepRemoved).UTC().Truncate(time.Second)
		}
		if e.text, err = json.Marshal(e); err != nil {
			return err
		}
		if total += len(e.text); c.Value != nil && total > maxBytes {
			return &web.Error{Status: http.StatusInsufficientStorage, Reason: "catalog_full",
				Err: fmt.Errorf("the catalogue holds %d MiB of what the API was told: give programmes by catalog.guide", maxBytes>>20)}
		}
		batch = append(batch, e)
	}
	return j.commit(batch)
}

// commit writes entries and puts them in force. The caller holds j.writing.
func (j *Journal[V]) commit(batch []*entry[V]) error {
	if len(batch) == 0 {
		return nil
	}
	if err := j.write(encode(batch)); err != nil {
		j.size = -1
		return &web.Error{Status: http.StatusServiceUnavailable, Reason: "disk", Err: fmt.Errorf("write the catalogue's changes (store.dir): %w", err)}
	}
	j.apply(batch)
	return nil
}

// write appends a line. It writes the file anew instead if its end may be torn, or if most of it is outdated.
func (j *Journal[V]) write(line []byte) error {
	if j.file == "" {
		return nil
	}
	if j.size >= 0 && j.size < 2*j.bytes+1<<20 {
		j.size += len(line)
		if err := put(j.fs.Append, j.file, line); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	dir, next := filepath.Dir(j.file), j.file+".new"
	text := append(encode(slices.Collect(maps.Values(j.entries))), line...)
	if err := j.fs.MkdirAll(dir); err != nil {
		return err
	}
	if err := j.fs.Remove(next); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := put(j.fs.Create, next, text); err != nil {
		return err
	}
	if err := j.fs.Rename(next, j.file); err != nil {
		return err
	}
	j.size = len(text)
	return j.fs.SyncDir(dir)
}

func put(open func(string) (disk.File, error), name string, text []byte) error {
	f, err := open(name)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Sync(), f.Close())
}

// newer returns the entries of batch that win over those of the journal.
func (j *Journal[V]) newer(batch []*entry[V]) []*entry[V] {
	now := time.Now()
	return slices.DeleteFunc(batch, func(e *entry[V]) bool {
		have := j.entries[e.Key]
		if have == nil {
			return e.isExpired(now)
		}
		return e.Time < have.Time || e.Time == have.Time && bytes.Compare(e.text, have.text) <= 0
	})
}

func (j *Journal[V]) apply(batch []*entry[V]) {
	j.mu.Lock()
	defer j.mu.Unlock()
	digest := j.digest.Load()
	for _, e := range batch {
		if have := j.entries[e.Key]; have != nil {
			digest, j.bytes = digest^hash(have.text), j.bytes-len(have.text)
		}
		digest, j.bytes, j.latest = digest^hash(e.text), j.bytes+len(e.text), max(j.latest, e.Time)
		j.entries[e.Key] = e
	}
	j.digest.Store(digest)
}

func hash(text []byte) uint64 {
	h := fnv.New64a()
	h.Write(text)
	return h.Sum64()
}

// Expire forgets the entries whose time is over.
func (j *Journal[V]) Expire() {
	j.writing.Lock()
	defer j.writing.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	now := time.Now()
	for key, e := range j.entries {
		if e.isExpired(now) {
			delete(j.entries, key)
			j.bytes -= len(e.text)
			j.digest.Store(j.digest.Load() ^ hash(e.text))
		}
	}
}

// Name implements origin.Shared.
func (*Journal[V]) Name() string { return "catalogue entries" }

// Digest implements origin.Shared. It changes whenever the values do.
func (j *Journal[V]) Digest() string { return strconv.FormatUint(j.digest.Load(), 16) }

// Serve implements origin.Shared: it answers with all entries.
func (j *Journal[V]) Serve(context.Context, *web.Request) (*web.Response, error) {
	j.mu.Lock()
	all := slices.Collect(maps.Values(j.entries))
	j.mu.Unlock()
	return web.NewResponse(http.StatusOK, web.Bytes(encode(all)), "Content-Type", "application/json"), nil
}

// Pull implements origin.Shared.
func (j *Journal[V]) Pull(ctx context.Context, peer web.Handler) error {
	resp, err := peer.Serve(ctx, &web.Request{Method: http.MethodGet, Path: "/all"})
	if err != nil {
		return err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return fmt.Errorf("the other origin answers with status %d", resp.Status)
	}
	var theirs []*entry[V]
	text, err := web.ReadAll(ctx, resp.Body, 3*maxBytes)
	if err == nil {
		theirs, err = decode[V](text)
	}
	if err != nil {
		return fmt.Errorf("read the other origin's response: %w", err)
	}
	j.writing.Lock()
	defer j.writing.Unlock()
	return j.commit(j.newer(theirs))
}
