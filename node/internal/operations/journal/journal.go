// Package journal keeps lists that only grow at one end: the changes that operators made, and viewers' links.
//
// It promises that no caller waits longer than two seconds for a disk or a database, that an entry which cannot be saved
// is listed all the same and saved later, and that the store loses only the entries that are no longer wanted.
package journal

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/storage/disk"
)

const (
	patience   = 2 * time.Second
	syncEvery  = time.Minute
	forgetFrom = 256 // unwanted entries: to forget them rewrites a file
)

var errSlow = errors.New("a long list is still being read, or the disk or the database does not respond")

// Options configures a [Journal]. Time and Unwanted must be given.
type Options[T any] struct {
	Store    Store                      // nil: the entries are only in memory
	Time     func(*T) time.Time         // orders the entries
	Unwanted func(newer int, v *T) bool // reports whether an entry can go, given how many are newer
	Log      *slog.Logger               // nil: discard
}

// A Journal is a list of values in a [Store], and its copy in memory.
type Journal[T any] struct {
	o      Options[T]
	turn   disk.Turn // for the store
	faults faultlog.Log

	mu      sync.Mutex // guards what follows
	entries []entry[T] // the oldest first; only appended to or replaced, since readers share it
	known   map[string]bool
	unsaved []Line
	revised map[string]json.RawMessage // the values that the store has yet to replace
}

type entry[T any] struct {
	key   string
	value *T
}

// New returns a journal that has not read its store yet.
func New[T any](o Options[T]) *Journal[T] {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return &Journal[T]{o: o, turn: disk.NewTurn(), known: map[string]bool{}, revised: map[string]json.RawMessage{}}
}

// Lasting reports whether the entries survive a restart.
func (j *Journal[T]) Lasting() bool { return j.o.Store != nil }

// Add appends v. The error says why it may not be saved yet.
func (j *Journal[T]) Add(v T) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	key := rand.Text()
	j.mu.Lock()
	j.insert([]entry[T]{{key, &v}})
	if j.Lasting() {
		j.unsaved = append(j.unsaved, Line{key, text})
	}
	j.mu.Unlock()
	return j.sync()
}

// Revise replaces the entries for which revise returns true, also in the store. It may do that once for an entry. Each
// process that shares the store does it for itself, with the same result.
func (j *Journal[T]) Revise(revise func(T) (T, bool)) {
	j.mu.Lock()
	all := j.entries
	j.mu.Unlock()
	values := map[string]*T{}
	for _, e := range all {
		if v, differs := revise(*e.value); differs {
			values[e.key] = new(v)
		}
	}
	if len(values) == 0 {
		return
	}
	if err := j.replace(values); err != nil {
		j.faults.Any("revise").Warn(j.o.Log, "an entry of the list of changes or links cannot be replaced", "error", err)
	}
	_ = j.sync() // it logs its error, and Run tries again
}

// replace gives some entries other values in memory, and has the next sync store them.
func (j *Journal[T]) replace(values map[string]*T) error {
	texts := map[string]json.RawMessage{}
	for key, v := range values {
		text, err := json.Marshal(v)
		if err != nil {
			return err
		}
		texts[key] = text
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = slices.Clone(j.entries)
	for i, e := range j.entries {
		if v := values[e.key]; v != nil {
			j.entries[i].value, j.revised[e.key] = v, texts[e.key]
		}
	}
	for i, l := range j.unsaved {
		if text := texts[l.Key]; text != nil {
			j.unsaved[i].Value = text
		}
	}
	return nil
}

// Newest returns the entries, the newest first. The error says why some may be missing.
func (j *Journal[T]) Newest() (iter.Seq[*T], error) {
	err := j.sync()
	j.mu.Lock()
	all := j.entries
	j.mu.Unlock()
	return func(yield func(*T) bool) {
		for i, e := range slices.Backward(all) {
			if !j.o.Unwanted(len(all)-1-i, e.value) && !yield(e.value) {
				return
			}
		}
	}, err
}

// Run reads the store before the first caller needs it. Until ctx is done, it then saves what could not be saved, and
// forgets unwanted entries that other nodes added.
func (j *Journal[T]) Run(ctx context.Context) error {
	go j.sync() // it logs its error, and must not delay a stop
	for range loop.OnBeat(ctx, syncEvery) {
		_ = j.sync()
	}
	if len(j.pending()) > 0 {
		_ = j.sync()
	}
	return nil
}

// insert adds entries that are not known yet. The caller holds j.mu.
func (j *Journal[T]) insert(added []entry[T]) {
	before := len(j.entries)
	for _, e := range added {
		if !j.known[e.key] {
			j.known[e.key], j.entries = true, append(j.entries, e)
		}
	}
	byTime := func(a, b entry[T]) int { return j.o.Time(a.value).Compare(j.o.Time(b.value)) }
	if !slices.IsSortedFunc(j.entries[max(before-1, 0):], byTime) {
		j.entries = slices.SortedStableFunc(slices.Values(j.entries), byTime)
	}
}

func (j *Journal[T]) pending() []Line {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.unsaved)
}

// sync makes the store and the memory the same. A store that hangs holds up one goroutine, and no caller.
func (j *Journal[T]) sync() error {
	gone := j.prune()
	if !j.Lasting() {
		return nil
	}
	_, err := disk.Within(context.Background(), j.turn, patience, func() (any, error) { return nil, j.exchange(gone) })
	if errors.Is(err, disk.ErrHangs) {
		err = errSlow
	}
	if err != nil {
		j.faults.Any("store").Warn(j.o.Log, "the list of changes or links cannot be saved or read: what is not saved is lost at a restart", "error", err)
	}
	return err
}

// prune removes the unwanted entries from memory once there are many, and returns their keys. If the store then fails to
// forget them, they are read and removed again after a restart.
func (j *Journal[T]) prune() map[string]bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	gone := map[string]bool{}
	for i, e := range j.entries {
		if j.o.Unwanted(len(j.entries)-1-i, e.value) {
			gone[e.key] = true
		}
	}
	if len(gone) < forgetFrom {
		return nil
	}
	j.entries = slices.DeleteFunc(slices.Clone(j.entries), func(e entry[T]) bool { return gone[e.key] })
	j.unsaved = slices.DeleteFunc(j.unsaved, func(l Line) bool { return gone[l.Key] })
	for key := range gone {
		delete(j.known, key)
		delete(j.revised, key)
	}
	return gone
}

func (j *Journal[T]) exchange(gone map[string]bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), syncEvery)
	defer cancel()
	var failures []error
	if lines := j.pending(); len(lines) > 0 {
		saved, err := map[string]bool{}, j.o.Store.Append(ctx, lines)
		for _, l := range lines {
			saved[l.Key] = err == nil
		}
		j.mu.Lock()
		j.unsaved = slices.DeleteFunc(j.unsaved, func(l Line) bool { return saved[l.Key] })
		j.mu.Unlock()
		failures = append(failures, err)
	}
	failures = append(failures, j.saveRevised(ctx))
	if len(gone) > 0 {
		failures = append(failures, j.o.Store.Forget(ctx, gone))
	}
	lines, err := j.o.Store.Next(ctx)
	if errors.Is(err, errDamaged) {
		j.faults.Any("damage").Warn(j.o.Log, "the list of changes or links lacks an entry", "error", err)
		err = nil
	}
	var added []entry[T]
	for _, l := range lines {
		e := entry[T]{l.Key, new(T)}
		if err := json.Unmarshal(l.Value, e.value); err != nil {
			failures = append(failures, fmt.Errorf("entry %.40q is left out: %w", l.Key, err))
		} else if !gone[l.Key] {
			added = append(added, e)
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.insert(added)
	return cmp.Or(append(failures, err)...)
}

func (j *Journal[T]) saveRevised(ctx context.Context) error {
	j.mu.Lock()
	values := maps.Clone(j.revised)
	j.mu.Unlock()
	if len(values) == 0 {
		return nil
	}
	if err := j.o.Store.Replace(ctx, values); err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	maps.DeleteFunc(j.revised, func(key string, _ json.RawMessage) bool { return values[key] != nil })
	return nil
}
