package subscribers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
	"unique"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// RestoreOptions says how subscribers and packages return from a snapshot.
type RestoreOptions struct {
	// Saved returns a record of the snapshot.
	Saved func(ctx context.Context, kind, key string) (records.Record, error)
	// Chosen reports whether the subscriber of a key is to be restored, if the snapshot has them.
	Chosen  func(key string) bool
	Missing bool // those that exist now stay as they are
	// ReplacedLinks brings back passwords and links that were replaced after the snapshot. That is the only way in which
	// such a link works again.
	ReplacedLinks bool
	DryRun        bool
}

// An Outcome is what a restore has made of a subscriber or a package.
type Outcome struct {
	Kind, Name    string
	Before, After json.RawMessage // Before is nil for one that was missing; both are nil if nothing changes
	ID            subscriber.ID   // of a subscriber who is now the one of the snapshot
	Notes         []string
}

// A Restorer restores from one snapshot. It is not safe for concurrent use.
type Restorer struct {
	r        *Registry
	o        RestoreOptions
	packages map[string]bool // those that earlier pages have restored, which a dry run does not find in the registry
}

// NewRestorer returns a Restorer.
func (r *Registry) NewRestorer(o RestoreOptions) *Restorer {
	return &Restorer{r: r, o: o, packages: map[string]bool{}}
}

// A restoration is one write of a Restorer.
type restoration struct {
	*Restorer
	changes  []records.Change
	outcomes []Outcome
	planned  map[string]bool // packages
}

// Restore stores a page of the snapshot's subscribers or packages in one write. A subscriber brings those of their
// packages that are missing.
func (x *Restorer) Restore(ctx context.Context, page []records.Record) ([]Outcome, error) {
	var w *restoration
	err := records.ErrChanged
	for try := 0; try < maxOvertaken && errors.Is(err, records.ErrChanged); try++ {
		w = &restoration{Restorer: x, planned: map[string]bool{}}
		err = x.r.change(ctx, func() ([]records.Change, error) { return w.plan(ctx, page) })
	}
	if err != nil {
		return nil, err
	}
	for name := range w.planned {
		x.packages[name] = true
	}
	return w.outcomes, nil
}

func (w *restoration) plan(ctx context.Context, page []records.Record) ([]records.Change, error) {
	for _, rec := range page {
		add := w.addSubscriber
		if rec.Kind == packageKind {
			add = w.addPackage
		}
		if err := add(ctx, rec); err != nil {
			return nil, err
		}
	}
	if w.o.DryRun {
		return nil, nil
	}
	return w.changes, nil
}

const unreadableNote = "the snapshot's record cannot be read, and is left out"

func (w *restoration) addPackage(ctx context.Context, rec records.Record) error {
	w.planned[rec.Key] = true
	out := Outcome{Kind: packageKind, Name: rec.Key}
	defer func() { w.outcomes = append(w.outcomes, out) }()
	saved, unreadable := decodePackage(rec)
	if unreadable != nil {
		out.Notes = []string{unreadableNote}
		return nil
	}
	now, version, missing := w.r.findPackage(rec.Key)
	if missing == nil && (w.o.Missing || packageChange(&now).Package.Equal(&packageChange(saved).Package)) {
		return nil
	}
	saved.Version = ""
	c, err := w.r.record(ctx, packageKind, rec.Key, version, saved.PackageRequest)
	if err == nil && missing == nil {
		now.Version = ""
		out.Before, err = json.Marshal(now.PackageRequest)
	}
	out.After = c.Value
	w.changes = append(w.changes, c)
	return err
}

func (w *restoration) addSubscriber(ctx context.Context, rec records.Record) (err error) {
	out := Outcome{Kind: subscriberKind, Name: rec.Key}
	defer func() { w.outcomes = append(w.outcomes, out) }()
	e, unreadable := decodeEntry(rec)
	if unreadable != nil {
		out.Notes = []string{unreadableNote}
		return nil
	}
	old, _ := w.r.find(rec.Key) // nil says as much as the error
	out.Name = e.name
	if old != nil && w.o.Missing {
		if old.created == e.created {
			out.ID = subscriber.NewID(e.key, e.created)
		} else {
			out.Notes = []string{"one of this name was added after the snapshot, and stays: restore them by name to get the former one back"}
		}
		return nil
	}
	out.ID = subscriber.NewID(e.key, e.created)
	e.version = 0
	if old != nil {
		e.version, e.stamp = old.version, old.stamp // so that only their values are compared
	}
	isEdit := old != nil && old.created == e.created
	if isEdit {
		e.own = old.own // their own changes have happened
	}
	if old != nil && !isEdit {
		out.Notes = append(out.Notes, "one of this name was added after the snapshot, and is replaced: that one's link and profiles end")
	}
	if err := errors.Join(w.settleLink(ctx, old, e, &out), w.settleExternalID(ctx, old, e, &out), w.addPackagesOf(ctx, e)); err != nil {
		return err
	}
	if old != nil && *old == *e { // one whom only edges had is not equal, and is stored
		return nil
	}
	if old != nil {
		if out.Before, err = json.Marshal(old.stored()); err != nil {
			return err
		}
	}
	c, err := w.r.record(ctx, subscriberKind, e.key, e.version, e.stored())
	// A return is no edit. It must neither lose to a removal that so far only edges have told of, nor mix with a namesake.
	c.ByField = isEdit
	out.After = c.Value
	w.changes = append(w.changes, c)
	return err
}

// settleLink keeps a link dead that was replaced after the snapshot, since it may have leaked.
func (w *restoration) settleLink(ctx context.Context, old, e *entry, out *Outcome) error {
	if old != nil && old.hash == e.hash {
		return nil
	}
	dead, err := w.r.isDead(ctx, e.hash)
	switch {
	case err != nil:
		return err
	case !dead:
	case w.o.ReplacedLinks:
		err = w.markLink(ctx, e.hash, nil)
	case old == nil || old.created != e.created:
		e.hash = e.hash.WithNewLink()
		out.Notes = append(out.Notes, "their link was replaced after the snapshot, so they get its password and a new link, unless you restore replaced links")
	default:
		t := e.terms.Value()
		t.secret = old.terms.Value().secret
		e.hash = old.hash
		e.terms = unique.Make(t)
		out.Notes = append(out.Notes, "their password or link was replaced after the snapshot, and stays as it is now, unless you restore replaced links")
	}
	if err != nil || old == nil || old.hash == e.hash {
		return err
	}
	return w.markLink(ctx, old.hash, json.RawMessage("{}"))
}

// markLink sets the record that says that a link is dead; nil removes it.
func (w *restoration) markLink(ctx context.Context, h subscriber.Hash, value json.RawMessage) error {
	mark, err := w.r.o.Records.Get(ctx, deadLinkKind, deadLinkKey(h))
	w.changes = append(w.changes, records.Change{Kind: deadLinkKind, Key: deadLinkKey(h), Value: value, Replaces: mark.Version})
	return err
}

// settleExternalID does not restore an external ID that another subscriber has now, so that a billing system finds only one.
func (w *restoration) settleExternalID(ctx context.Context, old, e *entry, out *Outcome) error {
	w.r.mu.Lock()
	other := w.r.byExternalID[e.externalID]
	w.r.mu.Unlock()
	if other == nil || other.key == e.key || old != nil && old.externalID == e.externalID {
		return nil
	}
	if !w.o.Missing && w.o.Chosen(other.key) { // they get back the ID that they had then
		if saved, err := w.o.Saved(ctx, subscriberKind, other.key); err != nil || saved.Value != nil {
			return err
		}
	}
	e.externalID = ""
	if old != nil {
		e.externalID = old.externalID
	}
	out.Notes = append(out.Notes, fmt.Sprintf("subscriber %s has their external_id now, and keeps it", other.name))
	return nil
}

func (w *restoration) addPackagesOf(ctx context.Context, e *entry) error {
	now := time.Now()
	w.r.mu.Lock()
	missing := slices.DeleteFunc(e.holdings(now).held(now), func(name string) bool {
		return w.r.packages[name] != nil || w.packages[name] || w.planned[name]
	})
	w.r.mu.Unlock()
	for _, name := range missing {
		saved, err := w.o.Saved(ctx, packageKind, name)
		if err == nil && saved.Value != nil {
			err = w.addPackage(ctx, saved)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
