package archive

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"weir/internal/storage/blob"
	"weir/origin/internal/input/paths"
)

// How an Archive deletes. Every origin does so for all channels in the bucket, also for those that no origin has any
// more. It goes by the longest depth that the bucket says, so one that is configured otherwise destroys nothing.

const (
	sweepEvery = 5 * time.Minute
	// removalKept is how long the bucket remembers a removal, for uploads that were under way elsewhere.
	removalKept = 24 * time.Hour
	// objections is how long a shorter depth waits for an origin that has the longer one, or for the operator.
	objections = 24 * time.Hour
	// warnAhead is by how much this machine's clock may be ahead of the bucket's before the log says so.
	warnAhead = 15 * time.Minute
)

// retain deletes what is too old or was removed, until ctx is done.
func (a *Archive) retain(ctx context.Context) {
	t := time.NewTicker(sweepEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		case <-a.removals.done:
		}
		if a.bucket.writable() {
			a.sweepAll(ctx)
		}
	}
}

func (a *Archive) sweepAll(ctx context.Context) {
	a.clock.compared = false
	var channel string
	var m marker
	sweep := func() {
		if len(m.keys) == 0 {
			return
		}
		if err := a.sweep(ctx, channel, &m); err != nil {
			a.failedToRemove(ctx, channel, err)
		}
	}
	err := a.bucket.eachInfo(ctx, channelsPrefix, func(info blob.Info) (bool, error) {
		if name := path.Dir(strings.TrimPrefix(info.Key, channelsPrefix)); name != channel {
			sweep()
			channel, m = name, marker{}
		}
		if paths.ValidChannel(channel) {
			m.add(info)
		}
		return true, ctx.Err()
	})
	if err == nil { // else it may have more keys; the breaker has logged why
		sweep()
	}
}

func (a *Archive) failedToRemove(ctx context.Context, channel string, err error) {
	if ctx.Err() == nil {
		a.opts.Metrics.failures.WithLabelValues(failedRemove).Inc()
		a.faults.Any("remove").Among(channel).Warn(a.opts.Log, "cannot delete from the archive (store.s3), retrying", "channel", channel, "error", explained(err))
	}
}

// sweep deletes the packs of a channel that are too old or were removed, and with the last one all its other keys.
func (a *Archive) sweep(ctx context.Context, channel string, m *marker) error {
	depth := max(m.depth, a.opts.Depth(channel))
	oldest := func(now time.Time) time.Time {
		if m.depth == 0 {
			return m.removed
		}
		kept := depth + grace(depth)
		return later(m.removed, slices.MinFunc([]time.Time{now.Add(-kept), a.opts.Clock.Ago(kept)}, time.Time.Compare))
	}
	until, left := oldest(time.Now()), false
	err := a.bucket.each(ctx, packsPrefix(channel), func(key string) (more bool, err error) {
		r, ok := parseReference(key)
		if !ok || r.key(channel) != key {
			return true, nil
		}
		if r.endsBy(until) && !r.endsBy(m.removed) {
			until = oldest(a.safeNow(ctx, channel, m))
		}
		if r.endsBy(until) || r.endsBy(m.misdated) && time.UnixMilli(r.start).Sub(a.safeNow(ctx, channel, m)) > overhang {
			return true, a.deletePack(ctx, channel, r.packID)
		}
		left = true
		return r.start < later(until, m.misdated).UnixMilli(), nil
	})
	if err == nil && left {
		err = a.settleDepth(ctx, channel, m)
	} else if err == nil {
		err = a.forget(ctx, channel, m, until)
	}
	if err != nil || time.Since(m.removed) < removalKept {
		return err
	}
	return a.bucket.delete(ctx, slices.DeleteFunc(m.keys, isDepthKey)...)
}

// A clock is what retention knows of the bucket's time. Not every S3 server refuses a machine whose clock is wrong.
type clock struct {
	ahead    time.Duration // of this machine's over the bucket's, when they were last compared; 0: it is not
	compared bool          // in this sweep
}

// safeNow returns the earlier of this machine's time and the bucket's, which it learns once in a sweep by writing a
// channel's depth again. If that fails the last comparison holds, because a full bucket needs retention most.
func (a *Archive) safeNow(ctx context.Context, channel string, m *marker) time.Time {
	if c := &a.clock; !c.compared && m.depth > 0 {
		c.compared = true
		key, now := depthKey(channel, m.depth), time.Now()
		var there time.Time
		err := a.bucket.touch(ctx, key)
		if err == nil {
			there, err = a.bucket.modified(ctx, key)
		}
		if err == nil {
			c.ahead = max(0, now.Sub(there))
		} else if ctx.Err() == nil && !errors.Is(err, blob.ErrNotFound) { // else another origin has just deleted it
			a.faults.Any("compare").Warn(a.opts.Log, "cannot compare this machine's clock with the bucket's (store.s3): retention goes on without", "error", explained(err))
		}
		if c.ahead > warnAhead {
			a.faults.Any("clock").Warn(a.opts.Log, "this machine's clock is ahead of the bucket's (store.s3), by which retention goes: set both by NTP", "value", c.ahead.Round(time.Second))
		}
	}
	return time.Now().Add(-a.clock.ahead)
}

// settleDepth deletes the depths that the bucket says beside this origin's: shorter ones at once, and longer ones when
// its own has stood for long enough.
func (a *Archive) settleDepth(ctx context.Context, channel string, m *marker) error {
	depth := a.opts.Depth(channel)
	own := depthKey(channel, depth)
	others := slices.DeleteFunc(slices.Clone(m.keys), func(key string) bool { return key == own || !isDepthKey(key) })
	if len(others) == 0 || !slices.Contains(m.keys, own) {
		return nil
	}
	since, err := a.bucket.modified(ctx, own)
	if errors.Is(err, blob.ErrNotFound) { // another origin has objected
		return nil
	}
	if err != nil {
		return err
	}
	if time.Since(since) < objections || a.safeNow(ctx, channel, m).Sub(since) < objections {
		others = slices.DeleteFunc(others, func(key string) bool { return depthIn(key) > depth })
	}
	if len(others) == 0 {
		return nil
	}
	// Two origins may delete each other's depth at once. The one that finishes later leaves its own.
	return errors.Join(a.bucket.delete(ctx, others...), a.bucket.touch(ctx, own))
}

// forget deletes the depth and the claims of a channel that has no packs, and the keys that a crash has left, which lead nowhere.
func (a *Archive) forget(ctx context.Context, channel string, m *marker, until time.Time) error {
	err := a.bucket.each(ctx, namesPrefix(channel), func(key string) (bool, error) {
		if r, ok := parseReference(key); ok && r.endsBy(until) {
			return true, a.bucket.delete(ctx, key)
		}
		return true, nil
	})
	if err != nil || m.depth == 0 {
		return err
	}
	own, others, err := a.claims(ctx, channel)
	if err != nil {
		return err
	}
	claims := slices.Concat(own, others)
	if err := a.bucket.delete(ctx, slices.Concat(claims, slices.DeleteFunc(slices.Clone(m.keys), func(key string) bool { return !isDepthKey(key) }))...); err != nil {
		return err
	}
	// A first pack may have come meanwhile. Its origin looks for the depth after the upload, and this one for packs
	// after the deletion, so one of them restores it.
	return a.bucket.each(ctx, packsPrefix(channel), func(key string) (bool, error) {
		if r, ok := parseReference(key); !ok || r.key(channel) != key {
			return true, nil
		}
		_, err := inParallel(append(claims, depthKey(channel, m.depth)), func(key string) (any, error) { return nil, a.bucket.touch(ctx, key) })
		return false, err
	})
}

func (a *Archive) deletePack(ctx context.Context, channel string, id packID) error {
	x, err := a.readIndex(ctx, channel, id)
	if errors.Is(err, blob.ErrNotFound) { // another origin was first
		return nil
	}
	if x != nil {
		_, err = inParallel(x.references(channel, id), func(key string) (any, error) { return nil, a.bucket.delete(ctx, key) })
	}
	if err != nil {
		return err
	}
	a.cache.Forget(id.key(channel))
	return a.bucket.delete(ctx, id.key(channel))
}
