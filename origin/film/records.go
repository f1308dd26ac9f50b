package film

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/base/loop"
	"weir/internal/storage/records"
)

// Kind is the kind of videos' records. The key is the video's name, and the value its [Info].
const Kind = "film"

// fromStore reads a record of the store of records.
func fromStore(s records.Record) (*record, error) {
	r := &record{Order: s.Version, Seen: s.Seen, By: s.By, Removed: s.Value == nil}
	if r.Removed {
		r.Name, r.Made = s.Key, time.UnixMilli(s.Version).UTC().Truncate(time.Second)
	} else if err := records.Decode(s.Value, &r.Info); err != nil {
		return nil, err
	}
	if r.Name != s.Key || !r.isValid() {
		return nil, errors.New("its name or version is invalid")
	}
	return r, nil
}

// toStore undoes fromStore.
func (r *record) toStore() (s records.Record, err error) {
	s = records.Record{Kind: Kind, Key: r.Name, Version: r.Order, Seen: r.Seen, By: r.By}
	if !r.Removed {
		s.Value, err = json.Marshal(r.Info)
	}
	return s, err
}

// follow takes in changes of the videos' records.
func (l *inventory) follow(page []records.Record) {
	for _, s := range page {
		r, err := fromStore(s)
		if err != nil {
			l.faults.Any("record").Warn(l.opts.Log, "the record of a video cannot be read, and is ignored", "film", s.Key, "error", err)
			continue
		}
		l.listing.mu.Lock()
		if was := l.listing.wanted[r.Name]; was != nil {
			delete(l.listing.failures, was.id())
		}
		l.listing.wanted[r.Name] = r
		l.listing.mu.Unlock()
		l.show(r.Name)
	}
	l.wakeCopying()
}

// holdLosers keeps the versions that have lost a conflict from being erased, until an operator settles it.
func (l *inventory) holdLosers(page []records.Record) {
	for _, s := range page {
		if release := l.losers[s.Key]; release != nil {
			delete(l.losers, s.Key)
			defer release() // after the new hold
		}
		var lost records.Record
		if json.Unmarshal(s.Value, &lost) != nil || lost.Kind != Kind {
			continue
		}
		if r, err := fromStore(lost); err == nil && !r.Removed {
			media, added := l.Hold(r.Name, r.Version), l.Hold(r.Name, r.Edition())
			l.losers[s.Key] = func() { media(); added() }
		}
	}
}

// sync returns when the Library knows all that the store of records has.
func (l *inventory) sync(ctx context.Context) error {
	return errors.Join(l.conflicts.Sync(ctx), l.feed.Sync(ctx))
}

// Refresh reads what has changed in the store. When nothing has, that takes one request.
func (l *inventory) Refresh(ctx context.Context) error {
	if l.main == nil {
		return nil
	}
	l.looked.Store(new(time.Now()))
	err := l.sync(ctx)
	if l.former != nil && !l.former.merged.Load() { // it is only read, and before the bucket is waited for
		err = cmp.Or(l.refresh(ctx, l.former), err)
	}
	return cmp.Or(l.refresh(ctx, l.main), err)
}

// refresh reads a store's index, and merges into the records what other origins wrote there. That also
// migrates the videos of releases without records.
func (l *inventory) refresh(ctx context.Context, d *depot) error {
	if (d != l.main || l.opts.Exclusive) && !d.index.state().loaded {
		ctx = context.WithoutCancel(ctx) // a store whose videos are not taken in yet would pass for a blank one
	}
	return d.index.refresh(ctx, func(read []*record) error {
		defer func() {
			for _, r := range read {
				l.show(r.Name)
			}
		}()
		if d.merged.Load() && len(read) == 0 || d == l.main && l.foreign.Load() {
			return nil
		}
		merge := func(yield bool) error { return l.mergeIndex(ctx, d, read, yield) }
		if d != l.main || l.opts.Exclusive {
			return merge(false)
		}
		err := l.opts.Records.Admit(ctx, Kind, merge)
		if err != nil {
			d.merged.Store(false)
		}
		if errors.Is(err, records.ErrNotAdopted) {
			l.foreign.Store(true)
			read, err = slices.Collect(maps.Values(d.index.all())), nil
		}
		return err
	})
}

// mergeIndex merges records of an index into the store of records: those that were read, or all unless that was done.
func (l *inventory) mergeIndex(ctx context.Context, d *depot, read []*record, yield bool) error {
	wasMerged := d.merged.Swap(false)
	if !wasMerged {
		read = slices.Collect(maps.Values(d.index.all()))
	}
	var news []records.Record
	for _, r := range read {
		if _, want := l.listing.get(r.Name); r.equals(want) || want.completes(r) || yield && r != d.index.get(r.Name) {
			continue
		}
		s, err := r.toStore()
		if err != nil {
			return fmt.Errorf("video %s: %w", r.Name, err)
		}
		news = append(news, s)
	}
	// A record that ends a conflict comes before the two that made it.
	slices.SortFunc(news, func(a, b records.Record) int {
		return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(b.Version, a.Version))
	})
	err := errors.Join(l.opts.Records.Merge(ctx, yield, news...), l.sync(ctx))
	d.merged.Store(err == nil)
	loop.Wake(l.move) // the former store may be done with
	return err
}

// write replaces the record of a name, which must have that generation or anyGeneration. It returns the record now.
func (l *inventory) write(ctx context.Context, r record, generation int64) (*record, error) {
	s, err := r.toStore()
	if err != nil {
		return nil, err
	}
	for {
		c := records.Change{Kind: Kind, Key: r.Name, Value: s.Value, Replaces: generation}
		if generation == anyGeneration {
			now, err := l.opts.Records.Get(ctx, Kind, r.Name)
			if err != nil {
				return nil, err
			}
			c.Replaces = now.Version
		}
		err := l.opts.Records.Write(ctx, c)
		if err == nil {
			err = l.sync(ctx)
		}
		if generation != anyGeneration || !errors.Is(err, ErrChanged) {
			_, now := l.listing.get(r.Name)
			return now, err
		}
	}
}

// Adopt makes a foreign or restored store of records belong to this origin's peer and bucket. Where they have other
// videos those win, and its own are kept as conflicts. adopted is false if there was nothing to adopt.
func (l *inventory) Adopt(ctx context.Context) (adopted bool, err error) {
	if err := l.Refresh(ctx); err != nil {
		return false, storeError("read the list of videos", err)
	}
	if l.main == nil {
		return l.opts.Records.Adopt(ctx, nil)
	}
	err = inTurn(ctx, l.main.index.turn, func() (err error) {
		adopted, err = l.opts.Records.Adopt(ctx, func(yield bool) error {
			l.main.merged.Store(false)
			return l.mergeIndex(ctx, l.main, nil, yield)
		})
		wasForeign := l.foreign.Swap(false)
		if wasForeign { // after a failure the next refresh decides again
			l.main.merged.Store(adopted)
			l.show(slices.Collect(maps.Keys(l.main.index.all()))...)
		}
		return err
	})
	l.wakeCopying()
	return adopted, err
}

// mayWrite returns why the store must not be changed now; nil: it may. A disk is always this origin's own.
func (l *inventory) mayWrite() error {
	if l.opts.Exclusive {
		return nil
	}
	return l.opts.Records.MayWrite()
}
