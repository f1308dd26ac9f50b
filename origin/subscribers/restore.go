package subscribers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unique"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// RestoreOptions says how subscribers and packages return from a snapshot.
type RestoreOptions struct {
	// Saved returns a record of the snapshot.
	Saved func(ctx context.Context, kind, key string) (records.Record, error)
	// Later returns the record that a later snapshot has, where [Restores.UnrecordedRemoval] has a time. It may be nil.
	Later func(kind, key string) records.Record
	// Chosen reports whether the subscriber of a key is to be restored, if the snapshot has them.
	Chosen func(key string) bool
	// Overwrite gives subscribers the snapshot's values. Without it they stay as they are, or as they were at their removal.
	Overwrite bool
	Reopen    bool // packages get back what they have lost, and Overwrite lifts a later suspension and an earlier expiry
	Missing   bool // subscribers who exist get no replaced link back either
	// OverwritePackages gives packages that exist the snapshot's content.
	OverwritePackages bool
	// ReplacedLinks brings back passwords and links that were replaced after the snapshot. That is the only way in which
	// such a link works again.
	ReplacedLinks bool
	DryRun        bool
}

// changesExisting reports whether subscribers who exist may change.
func (o *RestoreOptions) changesExisting() bool { return o.Overwrite || o.ReplacedLinks && !o.Missing }

// An Outcome is what a restore has made of a subscriber or a package.
type Outcome struct {
	Kind, Name    string
	Before, After json.RawMessage // Before is nil for one that was missing; both are nil if nothing changes
	ID            subscriber.ID   // of a subscriber who is now the one of the snapshot
	Notes         []string
}

// A Restorer restores from one snapshot. It is not safe for concurrent use.
type Restorer struct {
	replica    *replica
	writer     *writer
	departures *departures
	o          RestoreOptions
	packages   map[string]bool // those that earlier pages have restored, which a dry run does not find in the registry
}

// Restores brings subscribers and packages back from snapshots.
type Restores struct {
	replica    *replica
	writer     *writer
	departures *departures
	records    records.Store
	memory     memory
}

// NewRestorer returns a Restorer.
func (rs *Restores) NewRestorer(o RestoreOptions) *Restorer {
	return &Restorer{replica: rs.replica, writer: rs.writer, departures: rs.departures, o: o, packages: map[string]bool{}}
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
		err = x.writer.change(ctx, func() ([]records.Change, error) { return w.plan(ctx, page) })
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
	now, version, missing := w.replica.findPackage(rec.Key)
	if missing == nil && (!w.o.OverwritePackages || packageChange(&now).Package.Equal(&packageChange(saved).Package)) {
		return nil
	}
	last := &now
	if missing != nil {
		last, _ = decodePackage(w.later(packageKind, rec.Key)) // nil says as much as the error
	}
	if last != nil && !w.o.Reopen && opensMore(saved, last) {
		out.Notes = []string{"it has lost titles or countries since the snapshot, and stays as it was last, unless you allow more access (--reopen)"}
		if missing == nil {
			return nil
		}
		saved = last
	}
	saved.Version = ""
	c, err := w.writer.record(ctx, packageKind, rec.Key, version, saved.PackageRequest)
	if err == nil && missing == nil {
		now.Version = ""
		out.Before, err = json.Marshal(now.PackageRequest)
	}
	out.After = c.Value
	w.changes = append(w.changes, c)
	return err
}

// later returns the record of a later snapshot, which has no value if there is none.
func (w *restoration) later(kind, key string) records.Record {
	if w.o.Later == nil {
		return records.Record{}
	}
	return w.o.Later(kind, key)
}

// opensMore reports whether a package names a title, or allows a country, that another does not.
func opensMore(p, other *api.Package) bool {
	hasFurther := func(list, others []string) bool {
		return slices.ContainsFunc(list, func(item string) bool { return !slices.Contains(others, item) })
	}
	if len(other.Countries) > 0 && (len(p.Countries) == 0 || hasFurther(p.Countries, other.Countries)) {
		return true
	}
	return !other.All && (p.All || hasFurther(p.Channels, other.Channels) || hasFurther(p.Videos, other.Videos) ||
		hasFurther(p.Groups, other.Groups) || hasFurther(p.Series, other.Series))
}

func (w *restoration) addSubscriber(ctx context.Context, rec records.Record) (err error) {
	out := Outcome{Kind: subscriberKind, Name: rec.Key}
	defer func() { w.outcomes = append(w.outcomes, out) }()
	e, unreadable := decodeEntry(rec)
	if unreadable != nil {
		out.Notes = []string{unreadableNote}
		return nil
	}
	old, _ := w.replica.find(rec.Key) // nil says as much as the error
	out.Name = e.name
	isEdit := old != nil && old.created == e.created
	if old != nil && !isEdit && !w.o.Overwrite {
		out.Notes = []string{"one of this name was added after the snapshot, and stays, unless you overwrite them (--overwrite)"}
		return nil
	}
	out.ID = subscriber.NewID(e.key, e.created)
	if isEdit && !w.o.changesExisting() {
		return nil
	}
	last := old // how this subscriber was last; nil: that is not known
	if !isEdit {
		if last, err = w.takeDeparture(ctx, e); err != nil {
			return err
		}
	}
	isLatest := last != nil
	if !isLatest {
		last = w.lastSaved(e, &out)
	}
	if old != nil && !isEdit {
		out.Notes = append(out.Notes, "one of this name was added after the snapshot, and is replaced: that one's link and profiles end")
	}
	w.settleTerms(old, last, e, &out)
	if lifted := liftedLimits(last, e, time.Now()); lifted != nil {
		out.Notes = append(out.Notes, "they get more than they had last: "+strings.Join(lifted, ", "))
	}
	e.version = 0
	if old != nil {
		e.version, e.stamp, e.played = old.version, old.stamp, old.played // so that only their values are compared
	}
	if err := errors.Join(w.settleLink(ctx, old, last, e, isLatest, &out), w.settleExternalID(ctx, old, e, &out), w.addPackagesOf(ctx, e)); err != nil {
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
	c, err := w.writer.record(ctx, subscriberKind, e.key, e.version, e.stored())
	// A return is no edit. It must neither lose to a removal that so far only edges have told of, nor mix with a namesake.
	c.ByField = isEdit
	out.After = c.Value
	w.changes = append(w.changes, c)
	return err
}

// takeDeparture returns how a subscriber who returns was at their removal, or nil, and drops that record.
func (w *restoration) takeDeparture(ctx context.Context, e *entry) (*entry, error) {
	last, err := w.departures.asRemoved(ctx, e)
	if err == nil && last != nil {
		w.changes, err = w.writer.put(ctx, w.changes, departureKind, w.departures.departureKey(e), nil)
	}
	return last, err
}

// lastSaved returns a subscriber as the last snapshot before their removal has them, or nil if no later one does.
func (w *restoration) lastSaved(e *entry, out *Outcome) *entry {
	const note = "their removal has left no record, so check that they were not suspended after "
	last, unreadable := decodeEntry(w.later(subscriberKind, e.key))
	if unreadable != nil || last.created != e.created {
		out.Notes = append(out.Notes, note+"the snapshot")
		return nil
	}
	out.Notes = append(out.Notes, note+"the last snapshot that has them")
	return last
}

// settleTerms gives e, which has the snapshot's values, those later ones that stay. old and last may be nil.
func (w *restoration) settleTerms(old, last, e *entry, out *Outcome) {
	if last != nil && !w.o.Overwrite {
		saved := *e
		*e = *last
		e.isKept = false
		e.takeLogin(&saved) // settleLink decides on that
		return
	}
	if last != nil {
		e.own = last.own // their own changes have happened
	}
	if w.o.Reopen {
		return
	}
	t := e.terms.Value()
	if !t.suspended && (last != nil && last.terms.Value().suspended || old != nil && old.terms.Value().suspended) {
		t.suspended = true
		e.terms = unique.Make(t)
		out.Notes = append(out.Notes, "they were suspended after the snapshot, and stay so, unless you reopen accounts (--reopen)")
	}
	if last != nil && last.expires != 0 && (e.expires == 0 || last.expires < e.expires) {
		e.expires = last.expires
		out.Notes = append(out.Notes, "they got an earlier expiry after the snapshot, and keep it, unless you reopen accounts (--reopen)")
	}
}

// liftedLimits names all by which e allows more than last, which may be nil.
func liftedLimits(last, e *entry, now time.Time) (all []string) {
	if last == nil {
		return nil
	}
	was, is := last.terms.Value(), e.terms.Value()
	if was.suspended && !is.suspended {
		all = append(all, "no suspension")
	}
	limit := func(name string, was, is int64) {
		if was != 0 && (is == 0 || is > was) { // 0 is no limit
			all = append(all, name)
		}
	}
	limit("more time", last.expires, e.expires)
	limit("more streams", int64(was.streams), int64(is.streams))
	limit("a higher resolution", int64(was.maxHeight), int64(is.maxHeight))
	limit("a higher bit rate", was.maxBitrate, is.maxBitrate)
	had, has := last.holdings(now), e.holdings(now)
	for _, name := range has.held(now) {
		switch {
		case slices.Contains(had.packages, name):
		case slices.Contains(has.packages, name):
			all = append(all, "the package "+name)
		case has.endOf(name) > had.endOf(name):
			all = append(all, "a pass for "+name)
		}
	}
	return all
}

// takeLogin gives e the password and the link of another entry.
func (e *entry) takeLogin(from *entry) {
	t := e.terms.Value()
	t.secret = from.terms.Value().secret
	e.hash, e.terms = from.hash, unique.Make(t)
}

// settleLink keeps a link dead that was replaced after the snapshot, since it may have leaked. One that only a removal has
// ended returns. isLatest says that no change has come after last.
func (w *restoration) settleLink(ctx context.Context, old, last, e *entry, isLatest bool, out *Outcome) error {
	if last != nil && last.hash != e.hash && !w.o.ReplacedLinks {
		e.takeLogin(last)
		out.Notes = append(out.Notes, "their password or link was replaced after the snapshot, and stays replaced, unless you restore replaced links")
	}
	if old != nil && old.hash == e.hash {
		return nil
	}
	dead, err := w.writer.isDead(ctx, e.hash)
	switch {
	case err != nil:
		return err
	case !dead:
	case isLatest || w.o.ReplacedLinks:
		w.changes, err = w.writer.put(ctx, w.changes, deadLinkKind, deadLinkKey(e.hash), nil)
	default:
		e.hash = e.hash.WithNewLink()
		out.Notes = append(out.Notes, "their link was replaced after the snapshot, so they get its password and a new link, unless you restore replaced links")
	}
	if err == nil && old != nil {
		w.changes, err = w.writer.put(ctx, w.changes, deadLinkKind, deadLinkKey(old.hash), deadLinkValue())
	}
	return err
}

// settleExternalID does not restore an external ID that another subscriber has now, so that a billing system finds only one.
func (w *restoration) settleExternalID(ctx context.Context, old, e *entry, out *Outcome) error {
	w.replica.mu.Lock()
	other := w.replica.byExternalID[e.externalID]
	w.replica.mu.Unlock()
	if other == nil || other.key == e.key || old != nil && old.externalID == e.externalID {
		return nil
	}
	if w.o.Overwrite && w.o.Chosen(other.key) { // they get back the ID that they had then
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
	w.replica.mu.Lock()
	missing := slices.DeleteFunc(e.holdings(now).held(now), func(name string) bool {
		return w.replica.packages[name] != nil || w.packages[name] || w.planned[name]
	})
	w.replica.mu.Unlock()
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

// UnrecordedRemoval returns when a subscriber or a package of a snapshot was removed, if the store does not have their
// last state. Otherwise it returns the zero time.
func (rs *Restores) UnrecordedRemoval(ctx context.Context, saved records.Record) (at time.Time, _ error) {
	now, err := rs.records.Get(ctx, saved.Kind, saved.Key)
	if err != nil || now.Value != nil {
		return at, err
	}
	if e, unreadable := decodeEntry(saved); saved.Kind == subscriberKind && unreadable == nil {
		if last, err := rs.departures.asRemoved(ctx, e); err != nil || last != nil {
			return at, err
		}
	}
	if now.Version == 0 { // the store has lost the record
		return time.Now(), nil
	}
	return time.UnixMilli(now.Version), nil
}
