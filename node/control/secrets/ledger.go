// Package secrets replaces the secrets of a service while it runs.
//
// Files hold secrets, and a [Ledger] says which secret has replaced which, from when, and until when the former one counts.
// A node applies its ledger to its config, and a [Keeper] exchanges it with the other nodes.
//
// It promises that no node uses a new secret before all nodes accept it, unless an operator forces that; that a former
// secret stops counting at its time, also if a file still has it; and that a secret which is not in the ledger holds as
// its file has it. A message gives all later secrets to whoever has a former one, so only members get it. A ledger's
// file gives none without the key beside it.
package secrets

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// FileName is the name of a ledger in a node's directory.
const FileName = "secrets.json"

const (
	maxReplacements = 10_000
	// offerLife is how long a new secret is accepted whose replacement was not decided.
	offerLife = 5 * time.Minute
)

// A replacement says that one secret follows another. It is first an offer, which makes nodes accept the new secret. Once
// all do, it is decided, and gets its times. These can only become earlier.
type replacement struct {
	Kind string    `json:"kind"`
	Old  string    `json:"old"` // the IDs of the secrets
	New  string    `json:"new"`
	Made time.Time `json:"made"` // orders the replacements of one secret

	From  time.Time `json:"from,omitzero"`  // when the new secret takes over
	Until time.Time `json:"until,omitzero"` // when the old one stops counting

	Forward  *envelope `json:"forward"`            // the new secret, encrypted with the old one; it stays, since a read-only file may keep the old one
	Backward *envelope `json:"backward,omitempty"` // has the old one, while it counts, for nodes that start with the new one
}

func (r *replacement) name() string  { return r.Kind + " " + r.Old + " " + r.New }
func (r *replacement) decided() bool { return !r.From.IsZero() }

// over reports whether nothing is left to happen.
func (r *replacement) over(now time.Time) bool {
	if r.decided() {
		return !now.Before(r.Until)
	}
	return now.Sub(r.Made) > offerLife
}

// joined returns what two nodes know of one replacement.
func (r replacement) joined(other replacement) replacement {
	if !other.decided() {
		return r
	}
	if !r.decided() || other.From.Before(r.From) {
		r.From = other.From
	}
	if r.Until.IsZero() || other.Until.Before(r.Until) {
		r.Until = other.Until
	}
	return r
}

// A Ledger has the replacements that a node knows of. It is safe for concurrent use.
type Ledger struct {
	files    []string
	writing  sync.Mutex                    // guards unlocked
	unlocked bool                          // a file has envelopes that a former secret opens
	all      atomic.Pointer[[]replacement] // in the order in which they were made
}

// Open reads a ledger that is kept in each of the files; "" stands for none. It changes nothing.
func Open(files ...string) (*Ledger, error) {
	l := &Ledger{files: slices.DeleteFunc(slices.Clone(files), func(name string) bool { return name == "" })}
	var all []replacement
	for _, name := range l.files {
		saved, unlocked, err := readLedger(name)
		l.unlocked = l.unlocked || unlocked
		if err != nil && !errors.Is(err, syscall.ENOTDIR) { // going on could bring a secret back that has leaked
			return nil, fmt.Errorf("%s says which secrets were replaced, and cannot be read: copy it and %s from another node or a backup, "+
				"or delete it if this node's files have the current secrets: %w", name, KeyFileName, err)
		}
		all = merged(all, saved, time.Now())
	}
	l.all.Store(&all)
	return l, nil
}

func (l *Ledger) list() []replacement { return *l.all.Load() }

// merged returns the replacements of both lists, without what is no longer needed.
func merged(ours, theirs []replacement, now time.Time) []replacement {
	byName := map[string]replacement{}
	for _, r := range slices.Concat(ours, theirs) {
		if r.Forward == nil || r.Until.Before(r.From) {
			continue
		}
		if known, ok := byName[r.name()]; ok {
			r = known.joined(r)
		}
		byName[r.name()] = r
	}
	var all []replacement
	for _, r := range byName {
		if r.over(now) {
			r.Backward = nil
		}
		if r.decided() || !r.over(now) {
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b replacement) int { return cmp.Or(a.Made.Compare(b.Made), cmp.Compare(a.name(), b.name())) })
	return all
}

// merge takes replacements in. They hold only once they are on the disk, since a restart must not undo them.
func (l *Ledger) merge(theirs []replacement) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	was := l.list()
	all := merged(was, theirs, time.Now())
	if slices.EqualFunc(was, all, same) && !l.unlocked {
		return nil
	}
	if len(all) > maxReplacements {
		return fmt.Errorf("%s may have %d replacements", FileName, maxReplacements)
	}
	for _, name := range l.files {
		if err := writeLedger(name, all); err != nil {
			return fmt.Errorf("store which secrets are replaced: %w", err)
		}
	}
	l.unlocked = false
	l.all.Store(&all)
	return nil
}

func same(a, b replacement) bool {
	return a.name() == b.name() && a.From.Equal(b.From) && a.Until.Equal(b.Until) && (a.Backward == nil) == (b.Backward == nil)
}

// digest is the same on two nodes that have nothing to tell each other.
func (l *Ledger) digest() string {
	h := sha256.New()
	for _, r := range l.list() {
		fmt.Fprintln(h, r.name(), r.From.UnixMilli(), r.Until.UnixMilli())
	}
	return fmt.Sprintf("%.8x", h.Sum(nil))
}

// phase returns a text that changes whenever the ledger makes something else of a config.
func (l *Ledger) phase(now time.Time) string {
	var text []byte
	for _, r := range l.list() {
		text = fmt.Appendln(text, r.name(), r.decided(), now.Before(r.From), r.over(now))
	}
	return string(text)
}

// running returns the replacements that are not over.
func (l *Ledger) running(now time.Time) []replacement {
	return slices.DeleteFunc(slices.Clone(l.list()), func(r replacement) bool { return r.over(now) })
}
