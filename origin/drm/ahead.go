package drm

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"weir/internal/base/problem"
	"weir/internal/media"
	"weir/internal/storage/records"
)

const (
	// maxLookAhead is how long before their period keys are fetched, unless two periods are shorter.
	maxLookAhead = time.Hour
	// watchedFor is how long after its last request keys are fetched for a channel that is not running, such as a schedule.
	watchedFor = time.Hour
	// doubtFor is how long operators are warned of a key that the server has changed, or has sent for two schemes.
	doubtFor = 24 * time.Hour
	// dropEvery is how often old keys are dropped, and how much longer than their media they are kept.
	dropEvery = time.Hour
	// maxWarnings bounds the titles that the warnings name.
	maxWarnings = 5
)

// each calls f for the channels that need a vendor's keys, some at a time, and reports whether all calls succeeded.
func (v *vendor) each(ctx context.Context, s *secret, channels map[string]media.Scheme, f func(stream) error) bool {
	streams := map[stream]bool{}
	for title, setting := range channels {
		for _, scheme := range setting.Each() {
			streams[stream{s.id, title, scheme}] = true
		}
	}
	v.mu.Lock()
	maps.DeleteFunc(v.watched, func(t stream, at time.Time) bool { return time.Since(at) > watchedFor || t.secret != s.id })
	maps.DeleteFunc(v.faults, func(_ stream, f fault) bool { return time.Since(f.at) > faultLife })
	maps.DeleteFunc(v.doubts, func(_ stream, f fault) bool { return time.Since(f.at) > doubtFor })
	for t := range v.watched {
		streams[t] = true
	}
	v.mu.Unlock()
	var g errgroup.Group
	g.SetLimit(maxFetches / 2) // the rest is for viewers who wait for a first key
	for t := range streams {
		if t.scheme != media.AES128 && ctx.Err() == nil {
			g.Go(func() error { return f(t) })
		}
	}
	return g.Wait() == nil && ctx.Err() == nil
}

// fetchFirst reports whether all channels have keys with which they can enter an era.
func (v *vendor) fetchFirst(ctx context.Context, s *secret, e era, channels map[string]media.Scheme) bool {
	return v.each(ctx, s, channels, func(t stream) error {
		if len(v.setsOf(t)) > 0 {
			return nil
		}
		return v.await(ctx, t, v.fetch(s, t, e, e.periodStart(time.Now().Unix()), true))
	})
}

// fetchAhead fetches the keys of channels whose next period is near. fetch reports the failures.
func (v *vendor) fetchAhead(ctx context.Context, p *plan, s *secret, channels map[string]media.Scheme) {
	v.each(ctx, s, channels, func(t stream) error {
		all, now := v.setsOf(t), time.Now().Unix()
		// Later sets than these were fetched while the clock was ahead. The first one also has the dates before it.
		near, _ := search(all, now+int64(3*maxLookAhead/time.Second))
		all = all[:min(max(near, 1), len(all))]
		e, _ := p.at(now)
		start := e.periodStart(now)
		if len(all) > 0 {
			// A change that was missed is made up for, with time for the server to respond.
			start = p.next(all[len(all)-1].start)
			if start < v.k.soonest() {
				soon := v.k.soonest() + int64(lead/time.Second)
				start = min(wholeMinute(soon), p.next(soon))
			}
			e, _ = p.at(start)
		}
		ahead := int64(maxLookAhead / time.Second)
		if e.Rotate > 0 {
			ahead = min(ahead, 2*e.Rotate)
		}
		if e.Server == "" || start > v.k.soonest()+ahead {
			return nil
		}
		if err := v.await(ctx, t, v.fetch(s, t, e, start, true)); err != nil || len(all) == 0 {
			return err
		}
		return v.verify(ctx, s, t, all[len(all)-1], e)
	})
}

// verify requests a set again. If the server has changed a key, its licences no longer fit the media.
func (v *vendor) verify(ctx context.Context, s *secret, t stream, at stored, e era) error {
	set, err := v.open(ctx, s, t, at)
	if err != nil || set.Server != e.Server {
		return err
	}
	again, err := v.request(ctx, s, t, set, at.start) // it counts a failure, and the next fetch reports one that lasts
	for i, key := range again {
		v.compare(t, set.Keys[i], key)
	}
	return err
}

// compare warns if the server has sent another key than it did first.
func (v *vendor) compare(t stream, first, again *media.Key) {
	switch {
	case again.KeyID != first.KeyID:
		v.doubt(t, fmt.Errorf("the server has chosen another ID than %s for the same request, so origins may get different keys", first.KeyID.UUID()))
	case again.Secret != first.Secret:
		v.doubt(t, fmt.Errorf("the server has changed key %s, so its licences may not fit: weir keeps the key that it received first", first.KeyID.UUID()))
	}
}

// doubt tells operators what is wrong with a key that weir goes on using.
func (v *vendor) doubt(t stream, err error) {
	v.k.logOf(t.title).Error("the key server has sent a doubtful key (drm.key_server)", "error", err)
	v.mu.Lock()
	defer v.mu.Unlock()
	v.doubts[t] = fault{err, time.Now()}
}

// dropOld deletes the sets that no media need. Each origin does so by itself.
func (v *vendor) dropOld(ctx context.Context, s *secret) error {
	if time.Since(v.dropped) < dropEvery {
		return nil
	}
	v.dropped = time.Now()
	counting := s.counting(v.dropped.Unix())
	v.mu.Lock()
	sets := maps.Clone(v.sets)
	v.mu.Unlock()
	for t, all := range sets {
		keep := formerFor
		if strings.HasPrefix(t.title, "/live/") {
			keep = v.k.o.Keeps(t.title)
		}
		needed, _ := search(all, time.Now().Add(-keep-dropEvery).Unix())
		if !slices.ContainsFunc(counting, func(s *secret) bool { return s.id == t.secret }) {
			needed = len(all) + 1
		}
		for _, old := range all[:max(0, needed-1)] {
			err := v.k.o.Records.Write(ctx, records.Change{Kind: setKind, Key: t.recordKey(old.start), Replaces: old.version, Forget: true})
			if err != nil && !errors.Is(err, records.ErrChanged) {
				return err
			}
			v.index(t, old, false)
		}
	}
	return nil
}

// failing returns how many titles have trouble with the key server.
func (v *vendor) failing() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return len(v.faults) + len(v.doubts)
}

func (v *vendor) warnings() (all problem.List) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for t, f := range v.faults {
		effect := "keeps its last key"
		if len(v.sets[t]) == 0 {
			effect = "has no key from the vendor yet"
		}
		all = append(all, problem.Newf(problem.KeyServerFailing, t.title,
			"%s %s, because the key server (drm.key_server) fails: %v", describe(t.title), effect, f.err))
	}
	for t, f := range v.doubts {
		all = append(all, problem.Newf(problem.KeyDoubtful, t.title, "%s has a doubtful key from drm.key_server: %v", describe(t.title), f.err))
	}
	slices.SortFunc(all, problem.Compare)
	if len(all) > maxWarnings {
		all = append(all[:maxWarnings], problem.Newf(problem.MoreKeysFailing, "", "the key server fails for %d more titles", len(all)-maxWarnings))
	}
	return all
}
