package film

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"time"

	"weir/internal/backoff"
	"weir/internal/blob"
	"weir/internal/records"
	"weir/origin/film/internal/manifest"
)

const (
	copyAgainAfter = time.Second // a failure; it doubles up to maxCopyPause
	maxCopyPause   = time.Minute
	// maxFailures end a round. The next one starts with the films that have failed least often.
	maxFailures = 64
)

// wakeCopying says that there may be something to copy or to move.
func (l *Library) wakeCopying() {
	signal(l.copy)
	signal(l.move)
}

// repeat calls a task at each signal, and after a pause while it fails.
func (l *Library) repeat(ctx context.Context, wake chan struct{}, subject, failure string, task func(context.Context) error) {
	for pause := time.Duration(0); ctx.Err() == nil; {
		err := task(ctx)
		if ctx.Err() != nil {
			return
		}
		l.report(subject, failure, err)
		if err != nil {
			pause = backoff.Next(pause, copyAgainAfter, maxCopyPause)
			backoff.Sleep(ctx, copyAgainAfter) // failing viewers signal at each request
			backoff.SleepOrWake(ctx, pause-copyAgainAfter, wake)
			continue
		}
		pause = 0
		select {
		case <-wake:
		case <-ctx.Done():
		}
	}
}

// copyLacking brings the store up to the records, but for the films that are still to be moved.
func (l *Library) copyLacking(ctx context.Context) error {
	l.progress.move()
	err := l.copyAll(ctx, toCopy, l.progress.move, l.progress.copied)
	l.progress.endRound(err)
	return err
}

// moveFormer copies the former store's films, and then deletes its index. The sweep erases their files.
func (l *Library) moveFormer(ctx context.Context) error {
	if err := l.copyAll(ctx, toMove, func() {}, func() {}); err != nil {
		return err
	}
	_, _, tasks := l.listing.totals()
	if l.former.index.isEmpty() || !l.former.takenIn.Load() || !l.main.takenIn.Load() || l.mayWrite() != nil || tasks[toMove]+tasks[toCopy]+tasks[toRemove] > 0 {
		return nil // a film there may stand in for one that is lacking
	}
	if err := l.former.index.clear(ctx); err != nil {
		return err
	}
	l.opts.Log.Info("all films have moved from store.dir into the bucket: their files on disk go when their viewers have finished")
	return nil
}

// copyAll stores the versions for which a task is pending, the smallest first. A film that fails does not keep the
// others waiting.
func (l *Library) copyAll(ctx context.Context, t task, stored, copied func()) (failed error) {
	if _, _, tasks := l.listing.totals(); tasks[t]+tasks[toRemove] == 0 {
		return nil
	}
	if err := l.Refresh(ctx); err != nil || l.mayWrite() != nil { // with a shared bucket there is nothing to copy
		return err
	}
	if t == toCopy {
		failed = l.noteRemovals(ctx, l.listing.waitingFor(toRemove)...)
	}
	v, all := &l.listing, l.listing.waitingFor(t)
	v.mu.RLock()
	slices.SortFunc(all, func(a, b *record) int {
		return cmp.Or(cmp.Compare(v.failures[a.id()].times, v.failures[b.id()].times), cmp.Compare(a.Bytes, b.Bytes))
	})
	v.mu.RUnlock()
	var lost []string
	failures := 0
	for _, r := range all {
		if _, now := v.get(r.Name); now != r || l.main.claims.isWritten(r.id()) {
			continue // it has been replaced meanwhile, or Add is about to note it
		}
		err := l.copyFilm(ctx, r, stored)
		if err == nil {
			copied()
			continue
		}
		isLost := errors.Is(err, blob.ErrNotFound)
		v.mu.Lock()
		v.failures[r.id()] = failure{v.failures[r.id()].times + 1, isLost}
		v.mu.Unlock()
		if l.show(r.Name); isLost {
			lost, err = append(lost, r.Name), l.copyOlder(ctx, r, stored)
		}
		if err != nil {
			failed = fmt.Errorf("film %s: %w", r.Name, err)
		}
		_, away := errors.AsType[peerAway](err)
		if failures++; away || failures == maxFailures || !isLost && l.Refresh(ctx) != nil {
			break // all others would fail too
		}
	}
	if len(lost) > 0 {
		failed = errors.Join(failed, fmt.Errorf("the newest version is missing of the films %s, so a former version plays where there is one: unless store.s3 is wrong or missing, add each again, or remove it", some(lost)))
	}
	return failed
}

// noteRemovals writes removals into the index. A disk that is short of room loses those films at once.
func (l *Library) noteRemovals(ctx context.Context, removals ...*record) (err error) {
	if len(removals) == 0 {
		return nil
	}
	for _, d := range l.depots() {
		if disk, ok := d.store.(interface{ ShortOfRoom() bool }); ok && disk.ShortOfRoom() {
			err = errors.Join(err, l.eraseNow(ctx, d, removals))
		}
	}
	return errors.Join(err, l.note(ctx, removals...))
}

// copyFilm stores a version unless the store has it whole, and notes it in the index.
func (l *Library) copyFilm(ctx context.Context, r *record, stored func()) error {
	return l.main.claims.toWrite(ctx, r.id(), func() error {
		whole, err := l.main.whole(ctx, r.id())
		if err == nil && whole == nil {
			err = l.fetch(ctx, r, stored)
		}
		if err == nil {
			err = l.Refresh(ctx) // so that the index is compacted
		}
		if err == nil {
			err = l.note(ctx, r)
		}
		return err
	})
}

// copyOlder copies the version that the peer has in place of a lost one, unless the store has one too.
func (l *Library) copyOlder(ctx context.Context, lost *record, stored func()) error {
	if l.main.index.get(lost.Name) != nil || l.peer.handler.Load() == nil {
		return nil
	}
	p, err := l.peer.request(ctx, "/stored", url.Values{"film": {lost.Name}}, records.MaxValue)
	if err != nil {
		return nil // it has none, or the next round asks again
	}
	theirs, err := decodeRecords(p)
	if err != nil || len(theirs) != 1 || theirs[0].Name != lost.Name || theirs[0].Removed || theirs[0].names(lost.id()) || theirs[0].Order >= lost.Order {
		return err
	}
	return l.copyFilm(ctx, theirs[0], stored)
}

// fetch stores a version from the former store or the peer.
func (l *Library) fetch(ctx context.Context, r *record, stored func()) error {
	from := anyOf(slices.DeleteFunc(l.sources(), func(s source) bool { return s == source(l.main) }))
	u := &upload{id: r.id(), stored: func(int64) { stored() }, open: func(ctx context.Context, f manifest.File) (io.ReadCloser, error) {
		return openWatched(ctx, from, r.id().key(f.Path), 0, f.Size, objectTimeout)
	}}
	in, err := openWatched(ctx, from, u.id.manifestKey(), 0, -1, objectTimeout)
	if err != nil {
		return err
	}
	defer in.Close()
	if u.manifest, err = io.ReadAll(io.LimitReader(in, manifest.MaxBytes)); err != nil {
		return err
	}
	if _, u.files, err = manifest.Decode(u.manifest); err != nil {
		return fmt.Errorf("%s: %w", u.id.manifestKey(), err)
	}
	if err := l.main.write(ctx, u); err != nil {
		return err
	}
	l.opts.Log.Info("film copied into this origin's store", "film", r.Name, "version", r.Version, "bytes", r.Bytes)
	return nil
}

// anyOf is the first of some sources that has an object.
type anyOf []source

// Get implements source.
func (all anyOf) Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error) {
	for _, from := range all {
		if in, err := from.Get(ctx, key, off, n); !errors.Is(err, blob.ErrNotFound) {
			return in, err
		}
	}
	return nil, blob.ErrNotFound
}
