// Package film keeps videos, which are checked HLS folders, on a disk or in a bucket, and serves them below /vod/.
//
// A video is published whole or not at all: its files are stored under a version that is a hash of their bytes, and a
// record names that version last. Files of a version never change, and stay for its duration and an hour after it was
// replaced or removed. No byte is served before its checksum was verified, and no clock decides what is erased.
//
// The store of records says which videos there should be, and the index of a disk or bucket which versions that has
// whole. The Library copies what the index lacks, and merges into the records what others have written to the index.
//
// Subtitles and posters that are added to a video are a second, small version: its supplement. So its media are never copied.
//
// The store holds:
//
//	films/NAME/VERSION/...        the folder
//	film-manifests/NAME.VERSION   its files and checksums; written first and erased last
//	film-index/...                the newest whole version of each film
//	film-claims/...               which versions each origin is writing, holding or erasing
//	film-idle.json                for how long old versions have been unused
package film

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/abridge"
	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/origin/encrypt"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/response"
)

const (
	maxFilms = 100_000

	// The Library looks for the changes of other origins. Listings cost money, so the pause grows while there are none.
	lookEvery    = 3 * time.Second
	maxLookEvery = 30 * time.Second
	lookPause    = time.Second // at least, between two looks
)

// Errors of a [Library], for errors.Is.
var (
	ErrNotFound  = errors.New("there is no such video")
	ErrBadFolder = errors.New("the folder is refused")
	ErrChanged   = records.ErrChanged
)

// Options configures a [Library].
type Options struct {
	// Store holds the videos. nil: there are none, and none can be added.
	Store blob.Store
	// Records has the videos' records, and its owner mirrors it. nil: the Library keeps its own, in memory.
	Records records.Owned
	// Exclusive says that no other origin uses Store, as with a disk.
	Exclusive bool
	// Former is the disk that held the videos before Store did. They move to Store, and play meanwhile. nil: none.
	Former blob.Store
	// Paused reports whether versions that records have named must stay for now, as during a backup. nil: never.
	Paused func() bool
	// Assets returns the names that videos cannot have. nil: none.
	Assets     func() []string
	Encrypter  *encrypt.Encrypter    // nil: no title is encrypted
	Log        *slog.Logger          // nil: nothing is logged
	Registerer prometheus.Registerer // nil: no metrics
}

// A Library has all videos of an origin. Its methods are safe for concurrent use.
type Library struct {
	*inventory
	reader  *reader
	copier  *copier
	sweeper *sweeper

	converting chan struct{} // the turn to convert subtitles and posters, of which the largest take 400 MB
}

// New returns a Library that has read nothing yet: [Library.Refresh] and [Library.Run] do.
func New(o Options) (*Library, error) {
	if o.Store == nil && o.Former != nil {
		return nil, errors.New("film.Options: Former needs Store")
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Paused == nil {
		o.Paused = func() bool { return false }
	}
	if o.Assets == nil {
		o.Assets = func() []string { return nil }
	}
	l := &inventory{opts: o, run: strings.ToLower(rand.Text()), losers: map[string]func(){},
		look: make(chan struct{}, 1), copy: make(chan struct{}, 1), move: make(chan struct{}, 1), problems: map[problem.Code]problem.Problem{}, damaged: map[string]string{},
		listing: listing{wanted: map[string]*record{}, shown: map[string]*record{}, pending: map[string]task{}, substitutes: map[versionID]*record{}, failures: map[versionID]failure{}}}
	if o.Records == nil {
		db, err := records.Open(records.Options{Log: o.Log})
		if err != nil {
			return nil, err
		}
		l.opts.Records, l.mirror = db, db.Mirror()
	}
	l.feed, l.conflicts = records.NewFeed(l.opts.Records, Kind, l.follow), records.NewFeed(l.opts.Records, records.ConflictKind, l.holdLosers)
	l.peer.slots, l.peer.changed = make(chan struct{}, peerReads), l.showPending
	if o.Store != nil {
		l.main = newDepot(o.Store, l.run, o.Exclusive)
	}
	if o.Former != nil {
		l.former = newDepot(o.Former, l.run, true)
	}
	s := &sweeper{inventory: l}
	return &Library{inventory: l, converting: make(chan struct{}, 1), sweeper: s, copier: &copier{inventory: l, sweeper: s},
		reader: &reader{inventory: l, cache: newCache(), streams: newStreams(), metrics: newMetrics(o.Registerer, &l.listing)}}, nil
}

// Run follows the records and the changes of other origins, copies videos that the store lacks, and erases versions that
// are out of use. It returns when ctx is done.
func (l *Library) Run(ctx context.Context) error {
	if l.main == nil {
		<-ctx.Done()
		return nil
	}
	defer l.main.leases.leave(ctx)
	var tasks sync.WaitGroup
	defer tasks.Wait()
	for _, feed := range []*records.Feed{l.feed, l.conflicts} {
		tasks.Go(func() {
			feed.Run(ctx, func(err error) { l.report(problem.VideoRecordsUnreadable, "the records of videos cannot be read", err) })
		})
	}
	tasks.Go(func() {
		l.repeat(ctx, l.copy, problem.VideosNotCopied, "videos cannot be copied into this origin's store, retrying", l.copier.copyLacking)
	})
	if l.former != nil {
		tasks.Go(func() {
			l.repeat(ctx, l.move, problem.VideosNotMoved, "videos cannot be moved into the bucket from store.dir", l.copier.moveFormer)
		})
	}
	tasks.Go(func() {
		l.every(ctx, sweepEvery, problem.VideosNotErased, "old versions of videos cannot be erased", l.sweeper.sweep)
	})
	tasks.Go(func() {
		l.every(ctx, renewEvery, problem.VideosNotClaimed, "other origins cannot be informed which versions of videos are in use", l.main.leases.renew)
	})
	var changes uint64
	for pause, checked := time.Duration(0), !l.opts.Exclusive; ; pause = backoff.Next(pause, lookEvery, maxLookEvery) {
		err := l.Refresh(ctx)
		if err == nil && !checked {
			err = l.copier.findSubstitutes(ctx)
			checked = err == nil
		}
		if err != nil && ctx.Err() == nil {
			l.faults.Any("look").Warn(l.opts.Log, "cannot read the list of videos, retrying", "error", err)
			loop.Wake(l.look)
		}
		if now := l.main.index.state().changes; now != changes || pause == 0 {
			changes, pause = now, lookEvery
		}
		if !backoff.Sleep(ctx, lookPause) || !backoff.SleepOrWake(ctx, pause-lookPause, l.look) {
			return nil
		}
	}
}

// every calls task at an interval, and warns while it fails.
func (l *Library) every(ctx context.Context, interval time.Duration, code problem.Code, failure string, task func(context.Context) error) {
	for backoff.Sleep(ctx, interval) {
		err := task(ctx)
		if ctx.Err() == nil {
			l.report(code, failure, err)
		}
	}
}

// CheckName returns the error that [Library.Add] has for a name, whatever the folder.
func (l *Library) CheckName(name string) error {
	_, known := l.Get(name)
	films, _, _ := l.listing.totals()
	switch {
	case !paths.ValidChannel(name):
		return response.Errorf(http.StatusBadRequest, "bad_name", "video %s: a name is a-z, 0-9, - and _, at most %d of them, and begins with a letter or digit", response.Quote(name), paths.MaxName)
	case l.main == nil:
		return response.Errorf(http.StatusConflict, "no_store", "video %s: videos need store.dir or store.s3", name)
	case slices.Contains(l.opts.Assets(), name):
		return response.Errorf(http.StatusConflict, "asset_exists", "video %s: a programme that was cut from a channel has that name: remove it, or take another name", name)
	case !known && films >= maxFilms:
		return response.Errorf(http.StatusConflict, "too_many_films", "video %s: there are %d videos, which is the most", name, maxFilms)
	}
	if err := l.opts.Records.MayWrite(); errors.Is(err, records.ErrNotAdopted) {
		return err
	}
	return nil
}

// Remove removes a video: its playlists are 410 from now on, and its media go when players that have a playlist may have
// played it ("segments remain available for at least the playlist duration", HLSbis 6.2.2), or at once if the disk is
// short of room. The name is free at once. [ErrNotFound] (404) where there is none.
func (l *Library) Remove(ctx context.Context, name string) error {
	return l.RemoveVersion(ctx, name, "")
}

// RemoveVersion is [Library.Remove] for a video that must have that [Info.Version], unless it is "". Else the error is
// [ErrChanged] (409).
func (l *Library) RemoveVersion(ctx context.Context, name, version string) error {
	if err := l.Refresh(ctx); err != nil {
		return storeError("video "+name+": read the list of videos", err)
	}
	shown, wanted := l.listing.get(name)
	if !shown.isFilm() && !wanted.isFilm() && !l.sweeper.isUnlisted(name) {
		return notFound(name)
	}
	generation := int64(anyGeneration)
	if id := (versionID{name, version}); version != "" {
		if wanted == nil || !wanted.names(id) && !shown.names(id) {
			return changed(name)
		}
		generation = wanted.Order
	}
	r, err := l.write(ctx, record{Info: Info{Name: name}, Removed: true}, generation)
	if err != nil {
		return err
	}
	l.opts.Log.Info("video removed: its playlists are gone, its media follow", "film", name)
	if !r.Removed {
		return nil // a later change has come already
	}
	if err := l.copier.indexRemovals(ctx, r); err != nil {
		l.wakeCopying() // which tries again, and reports
		if !l.opts.Exclusive {
			return storeError("video "+name+" is removed on this origin, which goes on trying to note that in the bucket", err)
		}
	}
	return nil
}

func changed(name string) error {
	return response.Errorf(http.StatusConflict, "changed", "video %s: %w", name, ErrChanged)
}

// storeError is the error of a step that the store has failed.
func storeError(step string, err error) error {
	if errors.Is(err, blob.ErrNoSpace) {
		return response.Errorf(http.StatusInsufficientStorage, "no_space", "%s: %w", step, err)
	}
	e := response.Errorf(http.StatusServiceUnavailable, "storage", "%s: %w", step, err)
	e.RetryAfter = retryAfter
	return e
}

// Warnings returns what operators have to know or settle.
func (l *Library) Warnings() problem.List {
	if l.main == nil {
		return nil
	}
	l.mu.Lock()
	maps.DeleteFunc(l.damaged, func(name, version string) bool {
		shown, _ := l.listing.get(name)
		return !shown.names(versionID{name, version})
	})
	all, damaged := slices.SortedFunc(maps.Values(l.problems), problem.Compare), slices.Collect(maps.Keys(l.damaged))
	l.mu.Unlock()
	if len(damaged) > 0 {
		all = append(all, problem.New(problem.VideosDamaged, "",
			"stored files are damaged or missing in the videos "+some(damaged)+": add each again to repair it"))
	}
	for _, d := range l.depots() {
		s := d.index.state()
		if s.err != nil {
			all = append(all, problem.New(problem.VideoListUnreadable, "", "the list of videos cannot be read: "+s.err.Error()))
		}
		if len(s.damaged) > 0 {
			all = append(all, problem.New(problem.VideoListDamaged, "",
				"a part of the list of videos is damaged, so videos may be missing and nothing is erased: restore "+some(s.damaged)+
					" from a backup, or delete it and add the missing videos again"))
		}
	}
	return all
}

// some lists a few names.
func some(names []string) string {
	const most = 5
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	return abridge.List(names, most)
}

// repeat calls a task at each signal, and after a pause while it fails.
func (l *Library) repeat(ctx context.Context, wake chan struct{}, code problem.Code, failure string, task func(context.Context) error) {
	for pause := time.Duration(0); ctx.Err() == nil; {
		err := task(ctx)
		if ctx.Err() != nil {
			return
		}
		l.report(code, failure, err)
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
