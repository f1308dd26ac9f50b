package vod

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"time"

	"weir/internal/web"
)

const (
	// readEvery is how often a long Pull asks for changes: a removal does not wait for hours of copying.
	readEvery = time.Second
	// maxPages bounds one reading of the other origin's journal, which has at most twice as many entries as hold.
	maxPages = 4 * (maxProgrammes + maxTombstones) / changesAtOnce
	// maxRetryPause bounds the pause before a copy is tried again, which doubles with each failure.
	maxRetryPause = 5 * time.Minute
)

// A failure is why a programme was not copied, and when that is tried again.
type failure struct {
	of    change
	err   error
	left  int64 // segments that its paused transfer lacks; -1: it has none
	pause time.Duration
	retry time.Time
}

// Pull removes what the other origin has removed, and copies the programmes that this one lacks. One that cannot
// be copied does not hold up the others: the error names it, and a later call tries it again.
func (s *Shared) Pull(ctx context.Context, peer web.Handler) error {
	from := source{peer}
	if err := s.readChanges(ctx, from); err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(s.wanted))
	maps.DeleteFunc(s.failures, func(name string, f failure) bool { return s.wanted[name] != f.of })
	for _, t := range s.l.takePaused(func(t *transfer) bool { return s.wanted[t.of.Name] != t.of }) {
		t.abandon()
	}
	var first error
	failed := 0
	for _, name := range names {
		c, ok := s.wanted[name]
		if !ok {
			continue
		}
		err := s.copyIfDue(ctx, from, c)
		if err == nil || errors.Is(err, errGone) { // then its tombstone follows
			if s.wanted[name] == c {
				delete(s.wanted, name)
			}
			continue
		}
		err = fmt.Errorf("asset %s: %w", name, err)
		if _, away := errors.AsType[unreachable](err); away || ctx.Err() != nil {
			return errors.Join(first, err)
		}
		if failed++; first == nil {
			first = err
		}
	}
	if failed > 1 {
		return fmt.Errorf("%w (and %d more assets)", first, failed-1)
	}
	return first
}

// readChanges reads the other origin's journal to its end.
func (s *Shared) readChanges(ctx context.Context, from source) error {
	for range maxPages {
		var page changes
		if err := from.json(ctx, fmt.Sprintf("/changes/%s/%d", s.run, s.position), &page); err != nil {
			return fmt.Errorf("list assets: %w", err)
		}
		if err := page.check(); err != nil {
			return fmt.Errorf("list assets: %w", invalid(err))
		}
		if page.Run != s.run { // it tells everything again
			clear(s.wanted)
			s.l.mu.Lock()
			clear(s.l.clashes)
			s.l.mu.Unlock()
		}
		if len(s.wanted) > 2*maxProgrammes {
			s.run = "none"
			break
		}
		s.apply(page.List)
		if s.run, s.position, s.readAt = page.Run, page.Position, time.Now(); !page.More {
			return nil
		}
	}
	return fmt.Errorf("list assets: %w", invalid(errors.New("it lists more than an origin can have")))
}

// apply removes the programmes that the other origin has removed, and notes those that are to be copied.
func (s *Shared) apply(list []change) {
	l := s.l
	var removed []*programme
	l.mu.Lock()
	for _, c := range list {
		p := l.all[c.Name]
		same := p != nil && p.is.ID == c.ID
		switch {
		case !c.Removed && !same:
			s.wanted[c.Name] = c
		case !c.Removed:
		case same:
			l.retire(p)
			removed = append(removed, p)
		case p != nil: // the other origin may have passed over p, for one that it no longer has
			l.announce(p)
		}
		if c.Removed && l.clashes[c.Name] == c.ID {
			delete(l.clashes, c.Name)
		}
		if c.Removed && s.wanted[c.Name].ID == c.ID {
			delete(s.wanted, c.Name)
		}
	}
	l.mu.Unlock()
	for _, p := range removed {
		l.opts.Log.Info("asset removed on the other origin: its playlists are gone, its media follow", "asset", p.is.Info.Asset, "duration", p.is.Info.Duration)
	}
	l.persistRetired(removed...)
}

// persistRetired keeps a restart from bringing retired programmes back. Either step is enough, and Expire repeats both.
func (l *Library) persistRetired(list ...*programme) {
	if len(list) == 0 {
		return
	}
	l.writeTombstonesOrWarn()
	for _, p := range list {
		err := l.fs.Remove(path.Join(p.dir, descriptionFile))
		if err == nil { // or a power cut may bring it back without the media
			err = l.fs.SyncDir(p.dir)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			l.faults.Any("retire").Warn(l.opts.Log, "cannot remove the files of a removed asset, retrying", "asset", p.is.Info.Asset, "error", err)
		}
	}
}

// copyIfDue is copy, or repeats the last error while the programme's retry is not due. The first failure, and one
// after progress, cost no pause.
func (s *Shared) copyIfDue(ctx context.Context, from source, c change) error {
	last := s.failures[c.Name]
	if last.of == c && time.Now().Before(last.retry) {
		return last.err
	}
	err := s.copy(ctx, from, c)
	if err == nil {
		delete(s.failures, c.Name)
	} else if _, away := errors.AsType[unreachable](err); !away && ctx.Err() == nil {
		f := failure{of: c, err: err, left: s.l.segmentsLeft(c.Name)}
		if last.of == c && (f.left < 0 || f.left == last.left) {
			f.pause = min(max(2*last.pause, time.Second), maxRetryPause)
		}
		f.retry = time.Now().Add(f.pause)
		s.failures[c.Name] = f
	}
	return err
}

// copy copies a programme, unless this origin has it, has removed it, or has one that keeps the name.
func (s *Shared) copy(ctx context.Context, from source, c change) error {
	l := s.l
	if needed, err := l.claim(c); !needed {
		return err
	}
	defer l.settle(c.Name, nil)
	t, err := l.transferOf(ctx, from, c)
	if err != nil {
		return err
	}
	return t.run(ctx, from, func() error {
		if time.Since(s.readAt) < readEvery {
			return nil
		}
		return s.readChanges(ctx, from)
	})
}

// claim takes the name of a programme of the other origin, if that is to be copied.
func (l *Library) claim(c change) (needed bool, err error) {
	l.mu.Lock()
	p, beaten, clash := l.all[c.Name], false, false
	switch {
	case l.tombstones.byID[c.ID] || p != nil && p.is.ID == c.ID:
	case p != nil && !(p.is.Paired && c.Paired): // its operator stored it with no rival in sight, and chooses
		clash = l.clashes[c.Name] != c.ID
		l.clashes[c.Name] = c.ID
	case p != nil && !c.beats(p.is.change()):
		beaten = true
	case l.making[c.Name]:
		err = errors.New("this origin is making one of that name")
	case p == nil && len(l.all) >= maxProgrammes:
		err = fmt.Errorf("there are %d assets already: remove some", len(l.all))
	default:
		l.making[c.Name], needed = true, true
	}
	l.mu.Unlock()
	if clash {
		l.opts.Log.Warn("the origins have different assets of this name: "+clashRemedy, "asset", c.Name, "channel", p.is.Info.Channel, "start", p.is.Info.Start)
	}
	if beaten {
		l.opts.Log.Warn("both origins made an asset of this name: this origin's is dated later, and replaces the other's", "asset", c.Name, "channel", p.is.Info.Channel, "start", p.is.Info.Start)
	}
	return needed, err
}

// install publishes a copy, in the place of the programme that has its name.
func (l *Library) install(p *programme) {
	l.mu.Lock()
	rival := l.all[p.is.Info.Asset]
	if rival != nil {
		l.retire(rival)
	}
	l.add(p)
	l.mu.Unlock()
	info := &p.is.Info
	l.opts.Log.Info("asset copied from the other origin", "asset", info.Asset, "channel", info.Channel, "start", info.Start, "duration", info.Duration, "bytes", info.Bytes)
	if rival != nil {
		was := &rival.is.Info
		l.opts.Log.Warn("both origins made an asset of this name: the other's is dated later, and replaces this one; cut it again under another name, and purge the name on the edges",
			"asset", was.Asset, "channel", was.Channel, "start", was.Start, "duration", was.Duration)
		l.persistRetired(rival)
	}
}
