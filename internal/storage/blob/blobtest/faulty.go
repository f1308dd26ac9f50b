// Package blobtest has a store that fails on demand, and the conformance suite for all stores.
package blobtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"sync"

	"weir/internal/storage/blob"
)

// ErrOutage is what calls return during an outage.
var ErrOutage = errors.New("the store is unreachable")

// An Op is a kind of call.
type Op string

// The calls.
const (
	Put    Op = "put"
	Get    Op = "get"
	Stat   Op = "stat"
	List   Op = "list"
	Delete Op = "delete"
)

// Faulty is a store that fails on demand and counts its calls. It blocks on channels only, so it works
// under a fake clock.
type Faulty struct {
	store blob.Store

	mu      sync.Mutex // guards all below
	down    bool
	stall   chan struct{} // closed by Resume; nil: not stalled
	faults  map[Op]*fault
	cut     int64 // negative: bodies are whole
	lost    int   // Puts whose answer is still to be lost
	calls   map[Op]int
	bytes   map[Op]int64
	blocked int
	open    int
}

type fault struct {
	match string
	left  int
	err   error
}

// NewFaulty wraps a store; nil: a new one in memory.
func NewFaulty(s blob.Store) *Faulty {
	if s == nil {
		s = blob.NewMemory()
	}
	return &Faulty{store: s, cut: -1, faults: map[Op]*fault{}, calls: map[Op]int{}, bytes: map[Op]int64{}}
}

func (f *Faulty) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// Outage begins or ends an outage: all calls and all open bodies fail with ErrOutage.
func (f *Faulty) Outage(on bool) { f.locked(func() { f.down = on }) }

// Stall makes calls block until Resume, or until their context ends.
func (f *Faulty) Stall() {
	f.locked(func() {
		if f.stall == nil {
			f.stall = make(chan struct{})
		}
	})
}

// Resume lets blocked calls go on.
func (f *Faulty) Resume() {
	f.locked(func() {
		if f.stall != nil {
			close(f.stall)
			f.stall = nil
		}
	})
}

// Fail makes the next n calls of a kind fail with err if their key contains match. A negative n means
// all calls, and 0 ends the fault.
func (f *Faulty) Fail(op Op, match string, n int, err error) {
	f.locked(func() { f.faults[op] = &fault{match, n, err} })
}

// LoseAnswers makes the next n Puts store their object and return ErrOutage.
func (f *Faulty) LoseAnswers(n int) { f.locked(func() { f.lost = n }) }

// CutBodies makes the bodies of later Gets break off after n bytes; negative: no longer.
func (f *Faulty) CutBodies(n int64) { f.locked(func() { f.cut = n }) }

// Calls returns how many calls of a kind there were, failed ones too.
func (f *Faulty) Calls(op Op) (n int) {
	f.locked(func() { n = f.calls[op] })
	return n
}

// Bytes returns how many bytes Put has stored, or the bodies of Get have delivered.
func (f *Faulty) Bytes(op Op) (n int64) {
	f.locked(func() { n = f.bytes[op] })
	return n
}

// Blocked returns how many calls are stalled now.
func (f *Faulty) Blocked() (n int) {
	f.locked(func() { n = f.blocked })
	return n
}

// Open returns how many bodies are not closed yet.
func (f *Faulty) Open() (n int) {
	f.locked(func() { n = f.open })
	return n
}

// enter counts a call, waits while the store is stalled, and returns the error that the call is to fail with.
func (f *Faulty) enter(ctx context.Context, op Op, key string) (err error) {
	var stall chan struct{}
	f.locked(func() { f.calls[op]++; stall = f.stall })
	if stall != nil {
		f.locked(func() { f.blocked++ })
		select {
		case <-stall:
		case <-ctx.Done():
			err = ctx.Err()
		}
		f.locked(func() { f.blocked-- })
	}
	f.locked(func() {
		switch fault := f.faults[op]; {
		case err != nil:
		case f.down:
			err = ErrOutage
		case fault != nil && fault.left != 0 && strings.Contains(key, fault.match):
			fault.left--
			err = fault.err
		}
	})
	if err != nil {
		return fmt.Errorf("%s %s: %w", op, key, err)
	}
	return nil
}

// Put implements [blob.Store].
func (f *Faulty) Put(ctx context.Context, key string, r io.Reader, size int64) (err error) {
	if err := f.enter(ctx, Put, key); err != nil {
		return err
	}
	if err := f.store.Put(ctx, key, r, size); err != nil {
		return err
	}
	f.locked(func() {
		f.bytes[Put] += size
		if f.lost > 0 {
			f.lost--
			err = fmt.Errorf("put %s: %w", key, ErrOutage)
		}
	})
	return err
}

// Get implements [blob.Store].
func (f *Faulty) Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error) {
	if err := f.enter(ctx, Get, key); err != nil {
		return nil, err
	}
	r, err := f.store.Get(ctx, key, off, n)
	if err != nil {
		return nil, err
	}
	b := &faultyBody{f: f, r: r}
	f.locked(func() { f.open++; b.left = f.cut })
	return b, nil
}

// Stat implements [blob.Store].
func (f *Faulty) Stat(ctx context.Context, key string) (blob.Info, error) {
	if err := f.enter(ctx, Stat, key); err != nil {
		return blob.Info{}, err
	}
	return f.store.Stat(ctx, key)
}

// List implements [blob.Store].
func (f *Faulty) List(ctx context.Context, prefix, after string) iter.Seq2[blob.Info, error] {
	return func(yield func(blob.Info, error) bool) {
		if err := f.enter(ctx, List, prefix); err != nil {
			yield(blob.Info{}, err)
			return
		}
		f.store.List(ctx, prefix, after)(yield)
	}
}

// Delete implements [blob.Store].
func (f *Faulty) Delete(ctx context.Context, key string) error {
	if err := f.enter(ctx, Delete, key); err != nil {
		return err
	}
	return f.store.Delete(ctx, key)
}

type faultyBody struct {
	f      *Faulty
	r      io.ReadCloser
	left   int64 // bytes until it breaks off; negative: it does not
	closed sync.Once
}

func (b *faultyBody) Read(p []byte) (n int, err error) {
	var down bool
	b.f.locked(func() { down = b.f.down })
	if down {
		return 0, ErrOutage
	}
	n, err = b.r.Read(p)
	if b.left >= 0 {
		if int64(n) > b.left {
			n, err = int(b.left), io.ErrUnexpectedEOF
		}
		b.left -= int64(n)
	}
	b.f.locked(func() { b.f.bytes[Get] += int64(n) })
	return n, err
}

func (b *faultyBody) Close() error {
	b.closed.Do(func() { b.f.locked(func() { b.f.open-- }) })
	return b.r.Close()
}
