package film

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"weir/origin/film/internal/manifest"
)

const (
	copyAgainAfter = time.Second // a failure; it doubles up to maxCopyPause
	maxCopyPause   = time.Minute
)

// copyFilms copies the films of the former store and of the peer into the store, whenever there are any.
func (l *Library) copyFilms(ctx context.Context) {
	for pause := copyAgainAfter; ctx.Err() == nil; {
		l.progress.move()
		formerErr, peerErr := l.moveFormer(ctx), l.copyPeer(ctx)
		if ctx.Err() != nil {
			return
		}
		l.progress.endRound(peerErr)
		err := formerErr
		if err == nil && peerErr != nil {
			err = fmt.Errorf("from the other origin: %w", peerErr)
		}
		l.report("copy", "films cannot be copied into this origin's store, retrying", err)
		if err != nil {
			sleep(ctx, copyAgainAfter, nil) // failing viewers signal at each request
			sleep(ctx, pause-copyAgainAfter, l.copy)
			pause = min(2*pause, maxCopyPause)
			continue
		}
		pause = copyAgainAfter
		select {
		case <-l.copy:
		case <-ctx.Done():
		}
	}
}

// moveFormer copies the former store's films, and then deletes its index. The sweep erases their files.
func (l *Library) moveFormer(ctx context.Context) error {
	if l.former == nil || len(l.former.index.all()) == 0 {
		return nil
	}
	if err := l.Refresh(ctx); err != nil { // formerRecords depends on what the bucket has
		return fmt.Errorf("from store.dir: %w", err)
	}
	records := l.formerRecords()
	l.logContested(records)
	signal(l.copy) // for copyUrgent: the pause after a failure may have taken the last signal
	if err := l.copyAll(ctx, l.former.store, records); err != nil {
		return fmt.Errorf("from store.dir: %w", err)
	}
	if err := l.former.index.clear(ctx); err != nil {
		return fmt.Errorf("from store.dir: %w", err)
	}
	l.opts.Log.Info("all films have moved from store.dir into the bucket: their files on disk go when their viewers have finished")
	return nil
}

// logContested warns of the former store's films that replace another film, or are replaced or removed, as they move.
func (l *Library) logContested(records map[string]*record) {
	var names []string
	for name, r := range records {
		if other := l.main.index.get(name); !r.Removed && other != nil && !other.names(r.id()) && (!other.Removed || other.beats(r)) {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		l.faults.Any("contested").Warn(l.opts.Log, "store.dir and the bucket disagree about films: the later change wins, and the other film is erased after its duration and an hour", "film", some(names))
	}
}

func (l *Library) copyPeer(ctx context.Context) error {
	records, _ := l.peer.records()
	if len(records) == 0 {
		return nil
	}
	err := l.copyAll(ctx, &l.peer, records)
	l.peer.drop(func(r *record) bool { return !l.isNews(r) })
	return err
}

// copyUrgent interrupts the move of the former store for what only the peer has, since readiness waits for that.
func (l *Library) copyUrgent(ctx context.Context) {
	select {
	case <-l.copy:
	default:
		return
	}
	offered, _ := l.peer.records()
	urgent := maps.Clone(offered)
	if maps.DeleteFunc(urgent, func(_ string, r *record) bool { return !l.lacks(r) }); len(urgent) == 0 {
		return
	}
	err := l.copyAll(ctx, &l.peer, urgent)
	if l.progress.endRound(err); err != nil {
		signal(l.copy) // again after the next film
	}
	l.progress.move()
}

// lacks reports whether a record is newer than those of the store and of the former store.
func (l *Library) lacks(r *record) bool {
	return l.isNews(r) && (l.former == nil || r.beats(l.former.index.get(r.Name)))
}

func (l *Library) isNews(r *record) bool { return r.beats(l.main.index.get(r.Name)) }

// copyAll takes over the records that are newer than the store's, each after its files, the smallest film first. A film
// that fails does not keep the others waiting.
func (l *Library) copyAll(ctx context.Context, from source, records map[string]*record) (failed error) {
	if err := l.Refresh(ctx); err != nil { // with a shared bucket there is nothing to copy
		return err
	}
	news := slices.SortedFunc(maps.Values(records), func(a, b *record) int { return cmp.Compare(a.Bytes, b.Bytes) })
	if removals := slices.DeleteFunc(slices.Clone(news), func(r *record) bool { return !r.Removed || !l.isNews(r) }); len(removals) > 0 {
		if err := l.commit(ctx, removals...); err != nil {
			return err
		}
	}
	fromPeer := from == source(&l.peer)
	for _, r := range news {
		if !fromPeer {
			l.copyUrgent(ctx)
		}
		if offered, _ := l.peer.records(); !l.isNews(r) || fromPeer && offered[r.Name] != r {
			continue // it has been replaced meanwhile
		}
		u, err := uploadOf(ctx, from, r.id())
		if err == nil {
			l.heardFrom(from, nil)
			u.stored = func(int64) { l.progress.move() }
			err = l.copyFilm(ctx, u, r)
		}
		if err == nil {
			if fromPeer {
				l.progress.copied()
			}
			continue
		}
		failed = fmt.Errorf("film %s: %w", r.Name, err)
		if !l.heardFrom(from, err) || l.Refresh(ctx) != nil {
			break // all others would fail too
		}
	}
	return failed
}

// heardFrom reports whether a source has answered. The peer's films are only listed while it does.
func (l *Library) heardFrom(from source, err error) bool {
	_, away := errors.AsType[peerAway](err)
	if from == source(&l.peer) && l.peer.setReachable(!away) {
		l.publish()
	}
	return !away
}

// uploadOf reads the manifest of a version that is to be copied.
func uploadOf(ctx context.Context, from source, id versionID) (*upload, error) {
	in, err := openWatched(ctx, from, id.manifestKey(), 0, -1, objectTimeout)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	u := &upload{id: id, open: func(ctx context.Context, f manifest.File) (io.ReadCloser, error) {
		return openWatched(ctx, from, id.key(f.Path), 0, f.Size, objectTimeout)
	}}
	if u.manifest, err = io.ReadAll(io.LimitReader(in, manifest.MaxBytes)); err != nil {
		return nil, err
	}
	if _, u.files, err = manifest.Decode(u.manifest); err != nil {
		return nil, fmt.Errorf("%s: %w", id.manifestKey(), err)
	}
	return u, nil
}

func (l *Library) copyFilm(ctx context.Context, u *upload, r *record) error {
	return l.main.claims.toWrite(ctx, u.id, func() error {
		if err := l.main.write(ctx, u); err != nil {
			return err
		}
		if err := l.Refresh(ctx); err != nil { // so that the index is compacted
			return err
		}
		if err := l.commit(ctx, r); err != nil {
			return err
		}
		l.opts.Log.Info("film copied into this origin's store", "film", r.Name, "version", r.Version, "bytes", r.Bytes)
		return nil
	})
}
