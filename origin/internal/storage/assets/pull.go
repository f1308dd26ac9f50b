package assets

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/backoff"
	"weir/internal/loop"
	"weir/internal/web"
	"weir/origin/internal/storage/recording"
)

// Pull tells the Library that the other origin may have what is lacking. Copying goes on in the background.
func (s *Shared) Pull(_ context.Context, peer web.Handler) error {
	s.peer.Store(&remote{peer})
	s.kick()
	return nil
}

func (s *Shared) kick() {
	loop.Wake(s.wake)
}

// Lacks reports whether records name assets that are not here, and why copying those fails.
func (s *Shared) Lacks() (bool, error) {
	behind := s.l.behind() // first: lacking is up to date before this turns false
	s.l.mu.Lock()
	defer s.l.mu.Unlock()
	if err := s.failing.Load(); err != nil && len(s.l.lacking) > 0 {
		return true, *err
	}
	return behind || len(s.l.lacking) > 0, nil
}

// run copies what is lacking, until ctx is done. The pause grows with each failure that has copied nothing. Only
// failures that repeat are reported.
func (s *Shared) run(ctx context.Context) {
	var last error
	for pause := time.Hour; backoff.SleepOrWake(ctx, pause, s.wake); {
		from, copied := s.peer.Load(), s.l.copying.Load()
		if from == nil {
			continue
		}
		err := s.copyLacking(ctx, *from)
		if err == nil {
			s.failing.Store(nil)
		} else if last != nil && ctx.Err() == nil {
			s.failing.Store(&err)
			s.l.faults.Any("pull").Warn(s.l.opts.Log, "cannot copy the assets of the other origin, retrying", "error", err)
		}
		if last == nil || s.l.copying.Load() > copied {
			pause = 0
		}
		last, pause = err, backoff.Next(pause, time.Second, time.Minute)
		if err == nil {
			pause = time.Hour
		}
	}
}

// copyLacking copies the programmes that this origin lacks. One that cannot be copied does not hold up the others: the
// error names it, and a later call tries it again.
func (s *Shared) copyLacking(ctx context.Context, from remote) error {
	s.l.mu.Lock()
	lacking := maps.Clone(s.l.lacking)
	s.l.mu.Unlock()
	for _, t := range s.l.takePaused(func(t *transfer) bool { return lacking[t.of.Name] != t.of.ID }) {
		t.abandon()
	}
	var first error
	failed, noRoom := 0, false
	defer func() { s.lacksRoom.Store(noRoom) }()
	for _, name := range slices.Sorted(maps.Keys(lacking)) {
		c := ref{name, lacking[name]}
		err := s.l.copy(ctx, from, c)
		if s.l.opts.Fleet && errors.Is(err, errGone) {
			done := s.l.takeTurn()
			s.l.elsewhere[name], s.l.changed[name] = c.ID, true
			s.l.sync()
			done()
		}
		if err == nil || !s.l.lacks(c) {
			continue
		}
		err, noRoom = fmt.Errorf("asset %s: %w", name, err), noRoom || errors.Is(err, recording.ErrNoRoom)
		if _, away := errors.AsType[unreachable](err); away || ctx.Err() != nil {
			return errors.Join(first, err)
		}
		failed++
		if first == nil {
			first = err
		}
	}
	if failed > 1 {
		return fmt.Errorf("%w (and %d more assets)", first, failed-1)
	}
	return first
}

// lacks reports whether a record names an asset that is not here.
func (l *Library) lacks(c ref) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lacking[c.Name] == c.ID
}

// copy copies a programme of the other origin.
func (l *Library) copy(ctx context.Context, from remote, c ref) error {
	l.mu.Lock()
	busy, full := l.making[c.Name], l.dirs[c.Name] == nil && len(l.dirs) >= maxProgrammes
	l.making[c.Name] = true
	l.mu.Unlock()
	if busy {
		return errors.New("this origin is making one of that name")
	}
	defer l.release(c.Name)
	if full {
		return fmt.Errorf("there are %d assets already: remove some", maxProgrammes)
	}
	t, err := l.transferOf(ctx, from, c)
	if err != nil {
		return err
	}
	return t.run(ctx, from)
}

// install publishes a copy, if its record still names it.
func (l *Library) install(p *programme) error {
	defer l.takeTurn()()
	l.add(p, true)
	l.sync()
	info := &p.is.Info
	l.opts.Log.Info("asset copied from the other origin", "asset", info.Asset, "channel", info.Channel, "start", info.Start, "duration", info.Duration, "bytes", info.Bytes)
	return nil
}
