package film

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/storage/blob"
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

// A sweeper erases the versions that are out of use.
type sweeper struct {
	*inventory
	unlisted atomic.Pointer[[]string] // names of whole videos in the store that have no record
}

// sweep erases the versions whose time is over. It takes one request for each thousand versions in the store.
func (s *sweeper) sweep(ctx context.Context) error {
	if s.Refresh(ctx) != nil || s.mayWrite() != nil {
		return nil // others report it
	}
	var clashes []string
	for _, name := range s.opts.Assets() {
		if _, ok := s.Get(name); ok {
			clashes = append(clashes, name)
		}
	}
	s.report("clash", "videos hide programmes that were cut from a channel and have their names; remove one of each", namesError(clashes))
	used := s.main.leases.takeUsed()
	others, err := s.main.leases.others(ctx)
	if err != nil {
		return err
	}
	for _, text := range others.Using {
		id, _ := parseID(text)
		used[id] = true
	}
	var unlisted []string
	for _, d := range s.depots() {
		names, failed := s.sweepDepot(ctx, d, used)
		unlisted, err = append(unlisted, names...), errors.Join(err, failed)
	}
	s.unlisted.Store(&unlisted)
	s.report("unlisted", "the store has whole videos that its list of videos lacks; add each again, or remove it", namesError(unlisted))
	return err
}

func namesError(names []string) error {
	if len(names) == 0 {
		return nil
	}
	return errors.New(some(names))
}

func (s *sweeper) isUnlisted(name string) bool {
	unlisted := s.unlisted.Load()
	return unlisted != nil && slices.Contains(*unlisted, name) && s.Generation(name) == 0
}

// sweepDepot also returns the names of complete videos that stay because their record may have been lost.
func (s *sweeper) sweepDepot(ctx context.Context, d *depot, used map[versionID]bool) (unlisted []string, failed error) {
	if err := d.loadIdle(ctx); err != nil {
		return nil, err
	}
	idle, stored := map[versionID]*idleVersion{}, map[versionID]bool{}
	for object, err := range d.store.List(ctx, manifestPrefix, "") {
		if err != nil {
			return nil, err
		}
		id, ok := parseID(strings.TrimPrefix(object.Key, manifestPrefix))
		stored[id] = true
		if !ok || used[id] || s.needs(d, id) {
			continue
		}
		idle[id] = d.idle[id]
		if idle[id] == nil || !idle[id].written.Equal(object.Modified) {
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
		case v.complete && s.lacksRecord(d, id.name, stored):
			unlisted = append(unlisted, id.name)
		case s.opts.Paused():
		default:
			if err := s.erase(ctx, d, id); err == nil {
				delete(idle, id)
			} else if !errors.Is(err, errLeased) {
				failed = fmt.Errorf("video %s: %w", id.name, err)
			}
		}
	}
	if err := d.saveIdle(ctx); err != nil && ctx.Err() == nil {
		s.faults.Any("idle").Warn(s.opts.Log, "cannot note since when old versions of videos are unused: after a restart they stay longer", "error", err)
	}
	return unlisted, failed
}

// lacksRecord reports whether the index has no record of a name, or only one whose version has been erased since.
func (s *sweeper) lacksRecord(d *depot, name string, stored map[versionID]bool) bool {
	if r := d.index.get(name); d == s.main && r != nil && !r.Removed {
		return !stored[r.id()]
	}
	shown, wanted := s.listing.get(name)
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
	v.keep, v.complete = duration+linger, len(missing) == 0
	if !v.complete {
		v.keep = max(v.keep, resumeWithin)
	}
	return nil
}

// needs reports whether a version has to stay in a store because a record names it, or may do so.
func (s *sweeper) needs(d *depot, id versionID) bool {
	shown, _ := s.listing.get(id.name)
	switch {
	case len(d.index.state().damaged)+len(s.main.index.state().damaged) > 0 || s.main.leases.isHeld(id):
		return true
	case d == s.former && s.main.index.get(id.name).names(id):
		return false
	}
	return shown.names(id) || s.isWanted(id) || d == s.main && d.index.get(id.name).names(id)
}

// eraseNow erases all versions of removed videos, although players may still request their media.
func (s *sweeper) eraseNow(ctx context.Context, d *depot, removals []*record) error {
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
		err := s.main.leases.toErase(ctx, id, func() error {
			if _, now := s.listing.get(id.name); !now.equals(removed[id.name]) || s.opts.Paused() {
				return errLeased
			}
			s.opts.Log.Warn("the disk is short of room, so a removed video is erased at once", "film", id.name, "version", id.version)
			return d.erase(ctx, id)
		})
		if err != nil && !errors.Is(err, errLeased) {
			return fmt.Errorf("video %s: %w", id.name, err)
		}
	}
	return nil
}

// erase erases a version, unless an origin has begun to use it.
func (s *sweeper) erase(ctx context.Context, d *depot, id versionID) error {
	return d.leases.toErase(ctx, id, func() error {
		// A writer withdraws its lease after it has stored the record.
		if err := s.Refresh(ctx); err != nil {
			return err
		}
		if s.needs(d, id) {
			return errLeased
		}
		if is, err := d.isSupplemented(ctx, id); is || err != nil { // a schedule may hold the supplement
			return cmp.Or(err, errLeased)
		}
		if err := d.erase(ctx, id); err != nil {
			return err
		}
		s.opts.Log.Info("a version of a video that is not needed any more is erased", "film", id.name, "version", id.version)
		return nil
	})
}
