package film

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/blob"
	"weir/origin/film/internal/manifest"
)

const (
	sweepEvery = 5 * time.Minute
	// linger is for how long beyond its duration a version stays: caches may have a playlist that leads to it, and
	// viewers pause.
	linger = time.Hour
	// resumeWithin is for how long an interrupted upload can go on where it was.
	resumeWithin = 24 * time.Hour
)

// sweep erases the versions whose time is over. It takes one request for each thousand versions in the store.
func (l *Library) sweep(ctx context.Context) error {
	if l.Refresh(ctx) != nil || l.mayWrite() != nil {
		return nil // others report it
	}
	var clashes []string
	for _, name := range l.opts.Assets() {
		if _, ok := l.Get(name); ok {
			clashes = append(clashes, name)
		}
	}
	l.report("clash", "films hide programmes that were cut from a channel and have their names; remove one of each", namesError(clashes))
	used := l.main.claims.takeUsed()
	others, err := l.main.claims.others(ctx)
	if err != nil {
		return err
	}
	for _, text := range others.Using {
		id, _ := parseID(text)
		used[id] = true
	}
	var unlisted []string
	for _, d := range l.depots() {
		names, failed := l.sweepDepot(ctx, d, used)
		unlisted, err = append(unlisted, names...), errors.Join(err, failed)
	}
	l.mu.Lock()
	l.unlisted = unlisted
	l.mu.Unlock()
	l.report("unlisted", "the store has whole films that its list of films lacks; add each again, or remove it", namesError(unlisted))
	return err
}

func namesError(names []string) error {
	if len(names) == 0 {
		return nil
	}
	return errors.New(some(names))
}

func (l *Library) isUnlisted(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.unlisted, name) && l.Generation(name) == 0
}

// sweepDepot also returns the names of complete films that stay because their record may have been lost.
func (l *Library) sweepDepot(ctx context.Context, d *depot, used map[versionID]bool) (unlisted []string, failed error) {
	if err := d.loadIdle(ctx); err != nil {
		return nil, err
	}
	idle, stored := map[versionID]*idleVersion{}, map[versionID]bool{}
	for object, err := range d.store.List(ctx, manifestPrefix, "") {
		if err != nil {
			return nil, err
		}
		id, ok := parseID(strings.TrimPrefix(object.Key, manifestPrefix))
		if stored[id] = true; !ok || used[id] || l.needs(d, id) {
			continue
		}
		if idle[id] = d.idle[id]; idle[id] == nil || !idle[id].written.Equal(object.Modified) {
			idle[id] = &idleVersion{since: time.Now(), written: object.Modified}
		}
	}
	d.idle = idle
	for id, v := range idle {
		if v.keep == 0 && time.Since(v.since) >= linger {
			if err := d.judge(ctx, id, v); err != nil {
				failed = err
			}
		}
		switch {
		case v.keep == 0 || time.Since(v.since) < v.keep:
		case v.complete && l.lacksRecord(d, id.name, stored):
			unlisted = append(unlisted, id.name)
		case l.opts.Paused():
		default:
			if err := l.erase(ctx, d, id); err == nil {
				delete(idle, id)
			} else if !errors.Is(err, errClaimed) {
				failed = fmt.Errorf("film %s: %w", id.name, err)
			}
		}
	}
	if err := d.saveIdle(ctx); err != nil && ctx.Err() == nil {
		l.faults.Any("idle").Warn(l.opts.Log, "cannot note since when old versions of films are unused: after a restart they stay longer", "error", err)
	}
	return unlisted, failed
}

// lacksRecord reports whether the index has no record of a name, or only one whose version has been erased since.
func (l *Library) lacksRecord(d *depot, name string, stored map[versionID]bool) bool {
	if r := d.index.get(name); d == l.main && r != nil && !r.Removed {
		return !stored[r.id()]
	}
	shown, wanted := l.listing.get(name)
	return shown == nil && wanted == nil
}

// judge finds out for how long an idle version stays.
func (d *depot) judge(ctx context.Context, id versionID, v *idleVersion) error {
	text, err := readObject(ctx, d.store, id.manifestKey(), manifest.MaxBytes)
	if errors.Is(err, blob.ErrNotFound) {
		return nil // another origin has erased it
	} else if err != nil {
		return err
	}
	duration, files, err := manifest.Decode(text)
	if errors.Is(err, manifest.ErrDamaged) {
		v.keep = resumeWithin
		return nil
	} else if err != nil {
		return fmt.Errorf("%s: %w", id.manifestKey(), err)
	}
	missing, err := d.missing(ctx, id, files)
	if err != nil {
		return err
	}
	if v.keep, v.complete = duration+linger, len(missing) == 0; !v.complete {
		v.keep = max(v.keep, resumeWithin)
	}
	return nil
}

// needs reports whether a version has to stay in a store because a record names it, or may do so.
func (l *Library) needs(d *depot, id versionID) bool {
	shown, _ := l.listing.get(id.name)
	switch {
	case len(d.index.state().damaged)+len(l.main.index.state().damaged) > 0 || l.main.claims.isHeld(id):
		return true
	case d == l.former && l.main.index.get(id.name).names(id):
		return false
	}
	return shown.names(id) || l.isWanted(id) || d == l.main && d.index.get(id.name).names(id)
}

func (l *Library) isWanted(id versionID) bool {
	_, wanted := l.listing.get(id.name)
	return wanted.names(id)
}

// eraseNow erases all versions of removed films, although players may still ask for their media.
func (l *Library) eraseNow(ctx context.Context, d *depot, removals []*record) error {
	removed := map[string]*record{}
	for _, r := range removals {
		removed[r.Name] = r
	}
	for object, err := range d.store.List(ctx, manifestPrefix, "") {
		if err != nil {
			return err
		}
		id, ok := parseID(strings.TrimPrefix(object.Key, manifestPrefix))
		if !ok || removed[id.name] == nil {
			continue
		}
		err := l.main.claims.toErase(ctx, id, func() error {
			if _, now := l.listing.get(id.name); !now.equals(removed[id.name]) || l.opts.Paused() {
				return errClaimed
			}
			l.opts.Log.Warn("the disk is short of room, so a removed film is erased at once", "film", id.name, "version", id.version)
			return d.erase(ctx, id)
		})
		if err != nil && !errors.Is(err, errClaimed) {
			return fmt.Errorf("film %s: %w", id.name, err)
		}
	}
	return nil
}

// erase erases a version, unless an origin has begun to use it.
func (l *Library) erase(ctx context.Context, d *depot, id versionID) error {
	return d.claims.toErase(ctx, id, func() error {
		// A writer withdraws its claim after it has stored the record.
		if err := l.Refresh(ctx); err != nil {
			return err
		}
		if l.needs(d, id) {
			return errClaimed
		}
		if err := d.erase(ctx, id); err != nil {
			return err
		}
		l.opts.Log.Info("a version of a film that is not needed any more is erased", "film", id.name, "version", id.version)
		return nil
	})
}
