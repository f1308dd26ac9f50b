package assets

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/storage/records"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/storage/recording"
)

// Kind is the kind of the records that say which asset has a name. The name is their key.
const Kind = "asset"

// undoRemedy says how a pair gets a removed asset back.
const undoRemedy = "restore the asset from a backup, and start this origin once without peer.origins"

// A value is what a record says of an asset. All but the ID is for operators who settle a conflict.
type value struct {
	ID      string    `json:"id"`
	Channel string    `json:"channel"`
	Made    time.Time `json:"made"`
}

// record returns what a directory says of itself, which is the same on both origins. The asset counts as the writer, so
// every record that follows has its ID in Seen. That tells a removed or replaced directory from one that the records
// never knew, whatever the clocks say.
func (d *description) record() records.Record {
	text, _ := json.Marshal(value{d.ID, d.Info.Channel, d.Info.Made.UTC()}) // the description has the same fields
	made := max(d.Info.Made.UnixMilli(), 1)
	return records.Record{Kind: Kind, Key: d.Info.Asset, Value: text, Version: made, By: d.ID, Seen: map[string]int64{d.ID: made}}
}

// IDIn returns the ID of the asset that a record names; "": it names none.
func IDIn(r records.Record) string {
	var v value
	if json.Unmarshal(r.Value, &v) != nil || !validID(v.ID) || !paths.ValidChannel(r.Key) {
		return ""
	}
	return v.ID
}

// A follower is the part of a Library that follows the records.
type follower struct {
	synced atomic.Pointer[<-chan struct{}] // closed by the first change of an asset's record since the last sync began

	// turn guards what follows, and the directories. It is held across writes to disk, which viewers never wait for.
	turn       chan struct{}
	assets     *records.Feed
	conflicts  *records.Feed
	changed    map[string]bool              // names that have to be reconciled
	losers     map[string]map[string]string // by name and conflict: the ID that lost; "": a removal
	contested  map[string]string            // by conflict: the name
	elsewhere  map[string]string            // by name: the ID of a fleet's asset that no origin has offered
	leaving    map[*directory]bool          // those that are retired or expired
	links      recording.Links              // the files of all directories that were cut here
	copied     int64                        // the bytes of the others
	tombstones map[string]string            // by ID: the file with which an earlier release removed it
}

func (f *follower) takeTurn() (done func()) {
	f.turn <- struct{}{}
	return func() { <-f.turn }
}

// behind reports whether records have changed since the last sync. It does not block.
func (f *follower) behind() bool {
	select {
	case <-*f.synced.Load():
		return true
	default:
		return false
	}
}

// follow makes the feeds.
func (l *Library) follow() {
	l.turn, l.changed, l.losers, l.contested = make(chan struct{}, 1), map[string]bool{}, map[string]map[string]string{}, map[string]string{}
	l.elsewhere, l.leaving = map[string]string{}, map[*directory]bool{}
	l.assets = records.NewFeed(l.opts.Records, Kind, func(page []records.Record) {
		for _, r := range page {
			l.changed[r.Key] = true
		}
	})
	l.conflicts = records.NewFeed(l.opts.Records, records.ConflictKind, func(page []records.Record) {
		for _, r := range page {
			var lost records.Record
			if json.Unmarshal(r.Value, &lost) == nil && lost.Kind == Kind {
				if l.losers[lost.Key] == nil {
					l.losers[lost.Key] = map[string]string{}
				}
				l.losers[lost.Key][r.Key], l.contested[r.Key], l.changed[lost.Key] = IDIn(lost), lost.Key, true
			} else if name, ok := l.contested[r.Key]; ok {
				delete(l.losers[name], r.Key)
				delete(l.contested, r.Key)
				l.changed[name] = true
			}
		}
	})
}

// Run applies the changes that others make to the records, and copies what is lacking. It returns when ctx is done.
func (l *Library) Run(ctx context.Context) {
	var copying sync.WaitGroup
	defer copying.Wait()
	copying.Go(func() { l.shared.run(ctx) })
	if l.opts.Others != nil {
		copying.Go(func() { l.shared.watchFleet(ctx) })
	}
	for ctx.Err() == nil {
		assets, conflicts := l.opts.Records.Changed(Kind), l.opts.Records.Changed(records.ConflictKind)
		done := l.takeTurn()
		l.sync()
		done()
		select {
		case <-assets:
		case <-conflicts:
		case <-ctx.Done():
		}
	}
}

// sync makes the records and the directories agree. It logs what fails, and the next call tries that again. The caller
// has the turn.
func (l *Library) sync() {
	unknown := l.takeIn()
	next := l.opts.Records.Changed(Kind)
	err := cmp.Or(unknown, l.assets.Sync(l.ctx), l.conflicts.Sync(l.ctx))
	for _, name := range slices.Collect(maps.Keys(l.changed)) {
		if failed := l.reconcile(name); failed != nil {
			err = cmp.Or(err, fmt.Errorf("asset %s: %w", name, failed))
		} else if unknown == nil {
			delete(l.changed, name)
		}
	}
	l.synced.Store(&next)
	if err = cmp.Or(err, l.own.save()); err != nil && l.ctx.Err() == nil {
		l.faults.Any("records").Warn(l.opts.Log, "cannot bring the assets and their records up to date, retrying", "error", err)
	}
}

// takeIn merges the directories that the records have not known. One that has a rival wins or loses a conflict.
func (l *Library) takeIn() error {
	var unknown []*directory
	var news []records.Record
	for name := range l.changed {
		for _, d := range l.dirs[name] {
			r, err := l.opts.Records.Get(l.ctx, Kind, name)
			if err != nil {
				return err
			}
			d.known = d.known || r.Seen[d.is.ID] > 0
			if !d.known {
				unknown, news = append(unknown, d), append(news, d.is.record())
			}
		}
	}
	err := l.opts.Records.Merge(l.ctx, false, news...)
	for _, d := range unknown {
		d.known = err == nil
	}
	return err
}

// reconcile decides which directory of a name plays, which are kept and which are retired, and whether one is lacking.
func (l *Library) reconcile(name string) error {
	// A conflict starts and ends together with a change of the record. The two fit if the record stays the same meanwhile.
	r, err := l.opts.Records.Get(l.ctx, Kind, name)
	err = cmp.Or(err, l.conflicts.Sync(l.ctx))
	again, failed := l.opts.Records.Get(l.ctx, Kind, name)
	if err = cmp.Or(err, failed); err != nil || again.Version != r.Version { // the feed brings it again
		return err
	}
	id := IDIn(r)
	err = l.heedTombstones(r)
	if l.tombstones[id] != "" {
		id = ""
	}
	plays := l.find(name, id)
	lacks := id != "" && plays == nil && !l.isElsewhere(name, id)
	stays := func(d *directory) bool { return lacks || !d.known || r.Version == 0 || r.Value != nil && id == "" }
	if plays == nil {
		plays = l.standIn(name, stays)
	}

	l.mu.Lock()
	l.revision++
	delete(l.all, name)
	if plays != nil {
		l.all[name] = plays.programme
	}
	if _, lacked := l.lacking[name]; lacked || lacks {
		l.shared.kick()
	}
	delete(l.lacking, name)
	if lacks {
		l.lacking[name] = id
	}
	delete(l.wanted, name)
	if lacks || id != "" && plays == nil && l.opts.Others != nil {
		l.wanted[name] = id
	}
	l.mu.Unlock()

	for _, d := range l.dirs[name] {
		lost := d.is.ID != id && slices.Contains(slices.Collect(maps.Values(l.losers[name])), d.is.ID)
		if lost && !d.lost {
			l.opts.Log.Warn("both origins made an asset of this name: this one lost, and its files are kept until the conflict is settled; purge the name on the edges",
				"asset", name, "channel", d.is.Info.Channel, "start", d.is.Info.Start, "file", d.dir)
		}
		d.lost, d.stray = lost, d.stray && !lost && d != plays
		switch {
		case d.expired:
		case d == plays || lost:
			err = errors.Join(err, l.keep(d))
		case !d.retired.IsZero() || !stays(d) && (!l.isAlone() || !d.stray):
			err = errors.Join(err, l.retire(d))
		}
	}
	return err
}

// isElsewhere reports whether an asset that is not here is on an origin from which it cannot be copied. The caller has the turn.
func (l *Library) isElsewhere(name, id string) bool {
	return l.opts.Fleet && (!l.paired.Load() && l.opts.Others == nil || l.elsewhere[name] == id)
}

// standIn returns the directory that plays where no record names one that is here: the one that plays now, or else the
// newest; nil: there is none.
func (l *Library) standIn(name string, may func(*directory) bool) (newest *directory) {
	for _, d := range l.dirs[name] {
		switch {
		case d.expired || !d.retired.IsZero() || !may(d):
		case d.programme == l.get(name):
			return d
		case newest == nil || d.is.Info.Made.After(newest.is.Info.Made):
			newest = d
		}
	}
	return newest
}

// keep undoes retire, or a removal that failed.
func (l *Library) keep(d *directory) (err error) {
	delete(l.leaving, d)
	l.mu.Lock()
	d.retired = time.Time{}
	l.mu.Unlock()
	if d.bare {
		err = l.writeDescription(d.dir, &d.is)
		d.bare = err != nil
	}
	return err
}

// retire starts the time after which a directory is erased.
func (l *Library) retire(d *directory) error {
	if d.retired.IsZero() {
		l.leaving[d] = true
		l.mu.Lock()
		d.retired = time.Now()
		l.mu.Unlock()
		if d.stray {
			l.opts.Log.Warn("an asset on disk was removed or replaced in the pair, and is erased; to undo a removal, "+undoRemedy, "asset", d.is.Info.Asset, "file", d.dir)
		} else {
			l.opts.Log.Info("asset removed: its playlists are gone, its media follow", "asset", d.is.Info.Asset, "duration", d.is.Info.Duration)
		}
	}
	if d.bare {
		return nil
	}
	return l.removeDescription(d)
}

// takeBackStrays lets a lone origin serve removed assets again whose directories an operator has put back.
func (l *Library) takeBackStrays() {
	for _, d := range l.directories() {
		if !d.stray {
			continue
		}
		r, err := l.opts.Records.Get(l.ctx, Kind, d.is.Info.Asset)
		if err == nil && r.Value != nil {
			l.opts.Log.Warn("two directories have an asset of this name: the other is served, and this one stays as it is; move it away and restart", "asset", r.Key, "file", d.dir)
		} else if err = cmp.Or(err, l.opts.Records.Write(l.ctx, records.Change{Kind: Kind, Key: r.Key, Value: d.is.record().Value, Replaces: r.Version})); err != nil {
			l.opts.Log.Warn("cannot take a removed asset back: its files stay as they are", "asset", d.is.Info.Asset, "error", err)
		}
	}
	l.sync()
}
