package assets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/transport/web"
	"weir/origin/internal/storage/recording"
)

// Pull tells the Library that the other origin may have what is lacking. Copying goes on in the background.
func (s *Shared) Pull(_ context.Context, peer web.Handler) error {
	first := s.peer.Swap(&remote{peer: peer}) == nil
	if first {
		s.again.Store(true)
	}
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
		from, copied := s.remotes(), s.l.copying.Load()
		if len(from) == 0 {
			continue
		}
		err := s.copyLacking(ctx, from)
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

// remotes returns the origins to copy from, the other one of a pair first.
func (s *Shared) remotes() (all []remote) {
	if peer := s.peer.Load(); peer != nil && s.l.paired.Load() {
		all = append(all, *peer)
	}
	if s.l.opts.Others == nil {
		return all
	}
	others := s.l.opts.Others()
	for _, name := range slices.Sorted(maps.Keys(others)) {
		all = append(all, remote{others[name], name})
	}
	return all
}

const (
	watchFleetEvery = time.Second
	// askAgainEvery is how often an asset that no origin has offered is requested, unless an origin comes or goes.
	askAgainEvery = time.Minute
)

// watchFleet has the assets that no origin has offered requested again, until ctx is done.
func (s *Shared) watchFleet(ctx context.Context) {
	var asked []string
	var at time.Time
	for now := range loop.Every(ctx, watchFleetEvery) {
		origins := slices.Sorted(maps.Keys(s.l.opts.Others()))
		if !slices.Equal(origins, asked) || now.Sub(at) >= askAgainEvery {
			asked, at = origins, now
			s.again.Store(true)
			s.kick()
		}
	}
}

// copyLacking copies the programmes that this origin lacks. One that cannot be copied does not hold up the others: the
// error names it, and a later call tries it again.
func (s *Shared) copyLacking(ctx context.Context, from []remote) error {
	again := s.again.Swap(false)
	s.l.mu.Lock()
	lacking, wanted := maps.Clone(s.l.lacking), maps.Clone(s.l.wanted)
	s.l.mu.Unlock()
	if again {
		lacking = wanted
	}
	for _, t := range s.l.takePaused(func(t *transfer) bool { return wanted[t.of.Name] != t.of.ID }) {
		t.abandon()
	}
	var first error
	away := map[string]error{}
	failed, noRoom := 0, false
	defer func() { s.lacksRoom.Store(noRoom) }()
	for _, name := range slices.Sorted(maps.Keys(lacking)) {
		c := ref{name, lacking[name]}
		err := s.l.copyFromAny(ctx, from, c, away)
		elsewhere := s.l.opts.Fleet && errors.Is(err, errGone)
		s.l.setElsewhere(c, elsewhere)
		if err == nil || elsewhere || !s.l.lacks(c) {
			continue
		}
		err, noRoom = fmt.Errorf("asset %s: %w", name, err), noRoom || errors.Is(err, recording.ErrNoRoom)
		if len(away) == len(from) || ctx.Err() != nil {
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

// copyFromAny copies a programme from the first origin that sends it. The error is errGone only if none has it. away has the
// errors of the origins that have not responded, which get no further request.
func (l *Library) copyFromAny(ctx context.Context, all []remote, c ref, away map[string]error) (failure error) {
	for _, from := range all {
		err := away[from.name]
		if err == nil {
			err = l.copy(ctx, from, c)
		}
		if err == nil || errors.Is(err, recording.ErrNoRoom) {
			return err
		}
		if _, ok := errors.AsType[unreachable](err); ok {
			away[from.name] = err
		}
		if !errors.Is(err, errGone) {
			failure = cmp.Or(failure, err)
		}
	}
	return cmp.Or(failure, errGone)
}

// setElsewhere notes whether all origins have responded that they do not have an asset of the fleet.
func (l *Library) setElsewhere(c ref, is bool) {
	if !l.opts.Fleet {
		return
	}
	defer l.takeTurn()()
	if is == (l.elsewhere[c.Name] == c.ID) {
		return
	}
	delete(l.elsewhere, c.Name)
	if is {
		l.elsewhere[c.Name] = c.ID
	}
	l.changed[c.Name] = true
	l.sync()
}

// lacks reports whether a record names an asset that is not here.
func (l *Library) lacks(c ref) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.wanted[c.Name] == c.ID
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
