package film

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/origin/film/internal/manifest"
)

const (
	copyAgainAfter = time.Second // a failure; it doubles up to maxCopyPause
	maxCopyPause   = time.Minute
	// maxFailures end a round. The next one starts with the videos that have failed least often.
	maxFailures = 64
)

// A copier stores the versions that the records name and the store lacks.
type copier struct {
	*inventory
	sweeper  *sweeper
	progress progress // of copyLacking
}

// copyLacking brings the store up to the records, but for the videos that are still to be moved.
func (c *copier) copyLacking(ctx context.Context) error {
	c.progress.move()
	err := c.copyAll(ctx, toCopy, c.progress.move, c.progress.copied)
	c.progress.endRound(err)
	return err
}

// moveFormer copies the former store's videos, and then deletes its index. The sweep erases their files.
func (c *copier) moveFormer(ctx context.Context) error {
	if err := c.copyAll(ctx, toMove, func() {}, func() {}); err != nil {
		return err
	}
	_, _, tasks := c.listing.totals()
	if c.former.index.isEmpty() || !c.former.merged.Load() || !c.main.merged.Load() || c.mayWrite() != nil || tasks[toMove]+tasks[toCopy]+tasks[toRemove] > 0 {
		return nil // a video there may stand in for one that is lacking
	}
	if err := c.former.index.clear(ctx); err != nil {
		return err
	}
	c.opts.Log.Info("all videos have moved from store.dir into the bucket: their files on disk go when their viewers have finished")
	return nil
}

// copyAll stores the versions for which a task is pending, the smallest first. A video that fails does not keep the
// others waiting.
func (c *copier) copyAll(ctx context.Context, t task, stored, copied func()) (failed error) {
	if _, _, tasks := c.listing.totals(); tasks[t]+tasks[toRemove] == 0 {
		return nil
	}
	if err := c.Refresh(ctx); err != nil || c.mayWrite() != nil { // with a shared bucket there is nothing to copy
		return err
	}
	if t == toCopy {
		failed = c.indexRemovals(ctx, c.listing.waitingFor(toRemove)...)
	}
	v := &c.listing
	var lost []string
	failures := 0
	for _, r := range v.inOrder(t) {
		if _, now := v.get(r.Name); now != r || c.main.leases.isWritten(r.edition()) {
			continue // it has been replaced meanwhile, or Add is about to index it
		}
		err := c.copyFilm(ctx, r, stored)
		if err == nil {
			copied()
			continue
		}
		isLost := errors.Is(err, blob.ErrNotFound)
		v.mu.Lock()
		v.failures[r.id()] = failure{v.failures[r.id()].times + 1, isLost}
		v.mu.Unlock()
		c.show(r.Name)
		if isLost {
			lost, err = append(lost, r.Name), c.copyOlder(ctx, r, stored)
		}
		if err != nil {
			failed = fmt.Errorf("video %s: %w", r.Name, err)
		}
		_, away := errors.AsType[peerAway](err)
		failures++
		if away || failures == maxFailures || !isLost && c.Refresh(ctx) != nil {
			break // all others would fail too
		}
	}
	if len(lost) > 0 {
		failed = errors.Join(failed, fmt.Errorf("the newest version is missing of the videos %s, so a former version plays where there is one: unless store.s3 is wrong or missing, add each again, or remove it", some(lost)))
	}
	return failed
}

// indexRemovals writes removals into the index. A disk that is short of room loses those videos at once.
func (c *copier) indexRemovals(ctx context.Context, removals ...*record) (err error) {
	if len(removals) == 0 {
		return nil
	}
	for _, d := range c.depots() {
		if disk, ok := d.store.(interface{ ShortOfRoom() bool }); ok && disk.ShortOfRoom() {
			err = errors.Join(err, c.sweeper.eraseNow(ctx, d, removals))
		}
	}
	return errors.Join(err, c.addToIndex(ctx, removals...))
}

// copyFilm stores the media of a record and their supplement, and writes it into the index.
func (c *copier) copyFilm(ctx context.Context, r *record, stored func()) error {
	index := func() error {
		if err := c.Refresh(ctx); err != nil { // so that the index is compacted
			return err
		}
		return c.addToIndex(ctx, r)
	}
	if r.Supplement == "" {
		return c.copyVersion(ctx, r.id(), stored, index)
	}
	return c.copyVersion(ctx, r.id(), stored, func() error { return c.copyVersion(ctx, r.edition(), stored, index) })
}

// copyVersion stores a version unless the store has it whole, and calls then while no origin erases it.
func (c *copier) copyVersion(ctx context.Context, id versionID, stored func(), then func() error) error {
	return c.main.leases.toWrite(ctx, id, func() error {
		whole, err := c.main.whole(ctx, id)
		if err == nil && whole == nil {
			err = c.fetch(ctx, id, stored)
		}
		if err != nil {
			return err
		}
		return then()
	})
}

// copyOlder copies the version that the peer has in place of a lost one, unless the store has one too.
func (c *copier) copyOlder(ctx context.Context, lost *record, stored func()) error {
	if c.main.index.get(lost.Name) != nil || c.peer.handler.Load() == nil {
		return nil
	}
	p, err := c.peer.request(ctx, "/stored", url.Values{"film": {lost.Name}}, records.MaxValue)
	if err != nil {
		return nil // it has none, or the next round tries again
	}
	theirs, err := decodeRecords(p)
	if err != nil || len(theirs) != 1 || theirs[0].Name != lost.Name || theirs[0].Removed || theirs[0].names(lost.id()) || theirs[0].Order >= lost.Order {
		return err
	}
	return c.copyFilm(ctx, theirs[0], stored)
}

// fetch stores a version from the former store or the peer.
func (c *copier) fetch(ctx context.Context, id versionID, stored func()) error {
	from := anyOf(slices.DeleteFunc(c.sources(), func(s source) bool { return s == source(c.main) }))
	u := &upload{id: id, stored: func(int64) { stored() }, open: func(ctx context.Context, f manifest.File) (io.ReadCloser, error) {
		return openWatched(ctx, from, id.key(f.Path), 0, f.Size, objectTimeout)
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
	if err := c.main.write(ctx, u); err != nil {
		return err
	}
	var bytes int64
	for _, f := range u.files {
		bytes += f.Size
	}
	c.opts.Log.Info("video copied into this origin's store", "film", id.name, "version", id.version, "bytes", bytes)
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

// findSubstitutes compares the index with the versions that are stored. A copy of a directory that was made while a
// film was replaced may lack the version that its index names, and have the former one.
func (c *copier) findSubstitutes(ctx context.Context) error {
	films := c.main.index.all()
	others := map[string][]blob.Info{} // by name: the manifests of versions that the index does not name
	stored := map[string]bool{}
	for object, err := range c.main.store.List(ctx, manifestPrefix, "") {
		if err != nil {
			return err
		}
		if id, ok := parseID(strings.TrimPrefix(object.Key, manifestPrefix)); ok && films[id.name].names(id) {
			stored[id.name] = stored[id.name] || films[id.name].id() == id
		} else if ok {
			others[id.name] = append(others[id.name], object)
		}
	}
	for name, r := range films {
		if r.Removed || stored[name] && others[name] == nil {
			continue
		}
		slices.SortFunc(others[name], func(a, b blob.Info) int { return b.Modified.Compare(a.Modified) })
		candidates := others[name]
		if stored[name] {
			candidates = slices.Insert(candidates, 0, blob.Info{Key: r.id().manifestKey()})
		}
		var whole *Info
		for _, object := range candidates {
			id, _ := parseID(strings.TrimPrefix(object.Key, manifestPrefix))
			var err error
			if whole, err = c.main.whole(ctx, id); err != nil {
				return err
			} else if whole != nil && whole.Supplement == "" {
				break
			}
			whole = nil
		}
		switch {
		case whole == nil:
			c.markDamaged(r.id())
		case whole.Version != r.Version:
			whole.Made = r.Made
			whole.setDetails(r.Details())
			c.listing.mu.Lock()
			c.listing.substitutes[r.id()] = &record{Info: *whole}
			c.listing.mu.Unlock()
			c.show(name)
		}
	}
	c.wakeCopying() // which warns if the peer lacks them too
	return nil
}
