package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/storage/disk"
	"weir/internal/transport/web"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/recording"
)

// removals are the removals of channels that the bucket has not taken yet. Each is an empty file {channel}.{time}, so
// that it outlives an outage and the process.
type removals struct {
	fs   disk.FS // nil: memory only
	dir  string
	done chan struct{} // wakes retention

	mu      sync.Mutex // guards waiting
	waiting map[removal]bool
}

// A removal is of all packs of a channel that end by a time, in Unix milliseconds.
type removal struct {
	channel string
	at      int64
}

func readRemovals(s *recording.Store) (*removals, error) {
	r := &removals{waiting: map[removal]bool{}, done: make(chan struct{}, 1)}
	if s == nil {
		return r, nil
	}
	r.fs, r.dir = s.Removals()
	infos, err := r.fs.ReadDir(r.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("store.dir: %w", err)
	}
	for _, i := range infos {
		channel, digits, _ := strings.Cut(i.Name, ".")
		if at, err := strconv.ParseInt(digits, 10, 64); err == nil && paths.ValidChannel(channel) {
			r.waiting[removal{channel, at}] = true
		}
	}
	return r, nil
}

func (r *removals) file(x removal) string {
	return path.Join(r.dir, x.channel+"."+strconv.FormatInt(x.at, 10))
}

// add notes a removal. After an error only memory has it.
func (r *removals) add(x removal) error {
	r.mu.Lock()
	r.waiting[x] = true
	r.mu.Unlock()
	if r.fs == nil {
		return nil
	}
	if err := r.fs.MkdirAll(r.dir); err != nil {
		return err
	}
	f, err := r.fs.Create(r.file(x))
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), r.fs.SyncDir(r.dir))
}

// settle forgets a removal that the bucket has. If its file stays, the next process tells the bucket again.
func (r *removals) settle(x removal) error {
	r.mu.Lock()
	delete(r.waiting, x)
	r.mu.Unlock()
	loop.Wake(r.done)
	if r.fs == nil {
		return nil
	}
	if err := r.fs.Remove(r.file(x)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (r *removals) all() map[removal]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.waiting)
}

func (r *removals) any() bool { return len(r.all()) > 0 }

// of returns the time of a channel's latest removal; zero: none waits.
func (r *removals) of(channel string) (at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for x := range r.waiting {
		if x.channel == channel {
			at = later(at, time.UnixMilli(x.at))
		}
	}
	return at
}

// MayRemove returns why this origin must not remove a channel's archive. known: it has the channel, or its name. If it
// has neither, the archive must not be claimed by others alone. Earlier releases made no claims.
func (a *Archive) MayRemove(channel string, known bool) error {
	if !known && a.Lacks(channel) {
		return nil
	}
	if err := a.bucket.mayWrite(); err != nil && web.StatusOf(err) != http.StatusServiceUnavailable { // else the removal waits for the bucket
		return err
	}
	if known {
		return nil
	}
	own, others, err := a.claims(a.ctx, channel)
	if err == nil && len(own) == 0 && len(others) > 0 {
		return response.Errorf(http.StatusConflict, "foreign_archive", "channel %s: this origin does not have it, and its archive (store.s3) may be another origin's: weir channel remove --force deletes it anyway", channel)
	}
	return explained(err)
}

// claims returns the claims to a channel that this origin may withdraw, and those of other origins. It may withdraw
// its pair's, and those whose packs are past the depth. Each upload renews a claim, so the bucket's dates tell that.
func (a *Archive) claims(ctx context.Context, channel string) (own, others []string, err error) {
	list, err := a.bucket.list(ctx, ownersPrefix(channel), "", maxListed)
	if err != nil {
		return nil, nil, err
	}
	m, err := a.marker(ctx, channel, fresh)
	depth := max(m.depth, a.opts.Depth(channel))
	var newest time.Time
	for _, info := range list {
		newest = later(newest, info.Modified)
	}
	for _, info := range list {
		if a.opts.Owners.Has(path.Base(info.Key)) || newest.Sub(info.Modified) > depth+grace(depth) {
			own = append(own, info.Key)
		} else {
			others = append(others, info.Key)
		}
	}
	return own, others, err
}

// Seize withdraws the claims of other origins to a channel, so that a removal deletes their packs too.
func (a *Archive) Seize(channel string) error {
	_, others, err := a.claims(a.ctx, channel)
	if err == nil {
		err = a.bucket.delete(a.ctx, others...)
	}
	return explained(err)
}

// Remove removes what a channel has published until a time, and what this origin has of it beyond that. This origin
// stops serving it at once, and tells the bucket when that responds. A later channel of that name loses nothing.
func (a *Archive) Remove(c *Channel, at time.Time) {
	for _, r := range c.renditions() {
		at = later(at, r.Live.Latest().Edge)
	}
	if err := a.removals.add(removal{c.Name, at.UnixMilli() + 1}); err != nil {
		a.opts.Log.Warn("cannot note on disk (store.dir) that a channel's archive is removed: it stays if the origin stops before the bucket responds", "channel", c.Name, "error", err)
	}
}

// Lacks reports whether the bucket responds, and has no archive of that name.
func (a *Archive) Lacks(channel string) bool {
	m, err := a.marker(a.ctx, channel, fresh)
	return err == nil && m.depth == 0
}

// writeRemoval withdraws this origin's claims, and has the packs deleted if that leaves none. Of two origins that do so
// at once, the later finds none.
func (a *Archive) writeRemoval(ctx context.Context, x removal) error {
	own, others, err := a.claims(ctx, x.channel)
	if err == nil {
		err = a.bucket.delete(ctx, own...)
	}
	if err == nil && len(others) > 0 {
		_, others, err = a.claims(ctx, x.channel)
	}
	if err != nil {
		return err
	}
	if len(others) > 0 {
		a.faults.Of("shared", x.channel).Warn(a.opts.Log, "the archive (store.s3) of a removed channel stays, because another origin has uploaded to it: remove the channel there too, or run weir channel remove --force", "channel", x.channel)
		return nil
	}
	return a.bucket.touch(ctx, removedKey(x.channel, time.UnixMilli(x.at)))
}

// writeRemovals tells the bucket of the removals that wait.
func (a *Archive) writeRemovals(ctx context.Context) {
	for x := range a.removals.all() {
		err := a.writeRemoval(ctx, x)
		if err == nil {
			a.cache.Forget(markerPrefix(x.channel))
			err = a.removals.settle(x)
		}
		if err != nil {
			a.failedToRemove(ctx, x.channel, err)
			backoff.Sleep(ctx, retryEvery)
			return
		}
	}
}
