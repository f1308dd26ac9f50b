// Package film keeps films, which are checked HLS folders, on a disk or in a bucket, and serves them below /vod/.
//
// A film is published whole or not at all: its files are stored under a version that is a hash of their bytes, and a
// record in the index names that version last. Files of a version never change, and stay for its duration and an hour
// after it was replaced or removed. No byte is served before its checksum was verified. Origins that share a bucket,
// or are a pair, end with the same films whatever they changed meanwhile, and no clock decides what is erased.
//
// The store holds:
//
//	films/NAME/VERSION/...        the folder
//	film-manifests/NAME.VERSION   its files and checksums; written first and erased last
//	film-index/...                the records of all films
//	film-claims/...               which versions each origin is writing, holding or erasing
//	film-idle.json                for how long old versions have been unused
package film

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/blob"
	"weir/internal/faultlog"
	"weir/origin/internal/paths"
	"weir/origin/internal/response"
)

const (
	maxFilms = 100_000

	lookEvery = 3 * time.Second // for the changes of other origins
	lookPause = time.Second     // at least, between two looks
)

// Errors of a [Library], for errors.Is.
var (
	ErrNotFound  = errors.New("there is no such film")
	ErrBadFolder = errors.New("the folder is refused")
)

// Options configures a [Library].
type Options struct {
	// Store holds the films. nil: there are none, and none can be added.
	Store blob.Store
	// Exclusive says that no other origin uses Store, as with a disk.
	Exclusive bool
	// Former is the disk that held the films before Store did. They move to Store, and play meanwhile. nil: none.
	Former blob.Store
	// Assets returns the names that films cannot have. nil: none.
	Assets     func() []string
	Log        *slog.Logger          // nil: nothing is logged
	Registerer prometheus.Registerer // nil: no metrics
}

// A Library has all films of an origin. Its methods are safe for concurrent use.
type Library struct {
	opts     Options
	run      string // tells this process from others
	main     *depot // nil: there is no store
	former   *depot // nil: none
	peer     peer
	progress progress // of copyFilms
	cache    cache
	streams  streams       // of the files that are being read for viewers
	look     chan struct{} // asks for an early look
	copy     chan struct{} // says that there may be films to copy
	faults   faultlog.Log
	metrics  *metrics

	publishing sync.Mutex // orders the making of views
	view       atomic.Pointer[view]

	mu       sync.Mutex        // guards what follows
	problems map[string]string // warnings by their subject
	damaged  map[string]string // versions by the name of their film
	unlisted []string          // names of whole films in the store that have no record
}

// A view is the films at one moment. It never changes.
type view struct {
	records  map[string]*record // by name, removals too
	list     []Info
	bytes    int64
	revision uint64
	uncopied int // films of the former store and the peer that the store lacks
	loaded   bool
	changes  uint64 // of the store's index, that it has at least
}

// New returns a Library that has read nothing yet: [Library.Refresh] and [Library.Run] do.
func New(o Options) (*Library, error) {
	if o.Store == nil && o.Former != nil {
		return nil, errors.New("film.Options: Former needs Store")
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Assets == nil {
		o.Assets = func() []string { return nil }
	}
	l := &Library{opts: o, run: strings.ToLower(rand.Text()), streams: newStreams(), look: make(chan struct{}, 1),
		copy: make(chan struct{}, 1), problems: map[string]string{}, damaged: map[string]string{}}
	l.peer.slots = make(chan struct{}, peerReads)
	if o.Store != nil {
		l.main = newDepot(o.Store, l.run, o.Exclusive)
	}
	if o.Former != nil {
		l.former = newDepot(o.Former, l.run, true)
	}
	l.view.Store(&view{loaded: l.main == nil})
	l.metrics = newMetrics(o.Registerer, l)
	return l, nil
}

// Run follows the changes of other origins, copies films that the store lacks, and erases versions that are out of use.
// It returns when ctx is done.
func (l *Library) Run(ctx context.Context) error {
	if l.main == nil {
		<-ctx.Done()
		return nil
	}
	defer l.main.claims.leave(ctx)
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { l.copyFilms(ctx) })
	tasks.Go(func() { l.every(ctx, sweepEvery, "erase", "old versions of films cannot be erased", l.sweep) })
	tasks.Go(func() {
		l.every(ctx, renewEvery, "claim", "other origins cannot be told which versions of films are in use", l.renewClaims)
	})
	for {
		if err := l.Refresh(ctx); err != nil && ctx.Err() == nil {
			l.faults.Any("look").Warn(l.opts.Log, "cannot read the list of films, retrying", "error", err)
			signal(l.look)
		}
		if !sleep(ctx, lookPause, nil) || !sleep(ctx, lookEvery-lookPause, l.look) {
			return nil
		}
	}
}

// every calls task at an interval, and warns while it fails.
func (l *Library) every(ctx context.Context, interval time.Duration, subject, failure string, task func(context.Context) error) {
	for sleep(ctx, interval, nil) {
		err := task(ctx)
		if ctx.Err() == nil {
			l.report(subject, failure, err)
		}
	}
}

// sleep waits for d or a signal, and reports whether ctx still lasts.
func sleep(ctx context.Context, d time.Duration, early <-chan struct{}) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-early:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Refresh reads what has changed in the store. When nothing has, that takes one request.
func (l *Library) Refresh(ctx context.Context) error {
	if l.main == nil {
		return nil
	}
	var formerErr error
	if l.former != nil && !l.former.index.state().loaded { // it is only read
		formerErr = l.former.index.refresh(ctx)
		l.publish() // before the bucket is waited for
		signal(l.copy)
	}
	err := l.main.index.refresh(ctx)
	// A concurrent call may have read the change, and not published it yet.
	if s, v := l.main.index.state(), l.view.Load(); s.changes != v.changes || s.loaded != v.loaded {
		l.publish()
	}
	return cmp.Or(err, formerErr)
}

// publish makes a new view of the store's records and of those that are still to be copied into it.
func (l *Library) publish() {
	l.publishing.Lock()
	defer l.publishing.Unlock()
	s := l.main.index.state()
	v := &view{loaded: s.loaded, changes: s.changes, revision: l.view.Load().revision + 1}
	v.records = l.main.index.all()
	offered, reachable := l.peer.records()
	for i, others := range []map[string]*record{l.formerRecords(), offered} {
		for name, r := range others {
			if !r.beats(v.records[name]) {
				continue
			}
			if !r.Removed {
				v.uncopied++
			}
			if r.Removed || i == 0 || reachable { // else the film that is here stays, whole
				v.records[name] = r
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(v.records)) {
		if r := v.records[name]; !r.Removed {
			v.list, v.bytes = append(v.list, r.Info), v.bytes+r.Bytes
		}
	}
	l.view.Store(v)
}

// formerRecords leaves out removals of names that the store has films for: those may be another origin's films.
func (l *Library) formerRecords() map[string]*record {
	if l.former == nil {
		return nil
	}
	records := l.former.index.all()
	maps.DeleteFunc(records, func(name string, r *record) bool {
		other := l.main.index.get(name)
		return r.Removed && other != nil && !other.Removed
	})
	return records
}

// List returns all films, sorted by name. The caller must not change the list.
func (l *Library) List() []Info { return slices.Clip(l.view.Load().list) }

// Get returns the film of that name.
func (l *Library) Get(name string) (Info, bool) {
	if r := l.view.Load().records[name]; r != nil && !r.Removed {
		return r.Info, true
	}
	return Info{}, false
}

// Revision rises whenever List changes. It means nothing to another process.
func (l *Library) Revision() uint64 { return l.view.Load().revision }

// Loaded reports whether the store has been read since the start. Until then List lacks films.
func (l *Library) Loaded() bool { return l.view.Load().loaded }

// Hold keeps a version from being erased, by any origin of the bucket, until release is called and for the usual time
// after that. This origin serves its playlists also when the film is removed.
func (l *Library) Hold(name, version string) (release func()) {
	if l.main == nil {
		return func() {}
	}
	id := versionID{name, version}
	l.main.claims.hold(id, 1)
	return sync.OnceFunc(func() { l.main.claims.hold(id, -1) })
}

// CheckName returns the error that [Library.Add] has for a name, whatever the folder.
func (l *Library) CheckName(name string) error {
	_, known := l.Get(name)
	switch {
	case !paths.ValidChannel(name):
		return response.Errorf(http.StatusBadRequest, "bad_name", "film %s: a name is a-z, 0-9, - and _, at most %d of them, and begins with a letter or digit", response.Quote(name), paths.MaxName)
	case l.main == nil:
		return response.Errorf(http.StatusConflict, "no_store", "film %s: films need store.dir or store.s3", name)
	case slices.Contains(l.opts.Assets(), name):
		return response.Errorf(http.StatusConflict, "asset_exists", "film %s: a programme that was cut from a channel has that name: remove it, or take another name", name)
	case !known && len(l.List()) >= maxFilms:
		return response.Errorf(http.StatusConflict, "too_many_films", "film %s: there are %d films, which is the most", name, maxFilms)
	}
	return nil
}

// Remove removes a film: its playlists are 410 from now on, and its media go when players that have a playlist may have
// played it ("segments remain available for at least the playlist duration", HLSbis 6.2.2). The name is free at once.
// [ErrNotFound] (404) where there is none.
func (l *Library) Remove(ctx context.Context, name string) error {
	if err := l.Refresh(ctx); err != nil {
		return storeError(name, "read the list of films", err)
	}
	if _, ok := l.Get(name); !ok && !l.isUnlisted(name) {
		return response.Errorf(http.StatusNotFound, "no_such_asset", "film %s: %w", response.Quote(name), ErrNotFound)
	}
	if err := l.commit(ctx, l.next(record{Info: Info{Name: name}, Removed: true})); err != nil {
		return storeError(name, "record the removal", err)
	}
	l.opts.Log.Info("film removed: its playlists are gone, its media follow", "film", name)
	return nil
}

// next dates a record, and orders it after all that this origin knows of the name, whatever its clock says.
func (l *Library) next(r record) *record {
	now := time.Now()
	r.Made, r.Order = now.UTC().Truncate(time.Second), now.UnixMilli()
	offered, _ := l.peer.records()
	for _, known := range []*record{l.view.Load().records[r.Name], offered[r.Name]} {
		if known != nil {
			r.Order = max(r.Order, known.Order+1)
		}
	}
	return &r
}

// commit makes records durable, and then visible.
func (l *Library) commit(ctx context.Context, records ...*record) error {
	if err := l.main.index.add(ctx, records); err != nil {
		return err
	}
	l.publish()
	if err := l.main.index.compact(ctx); err != nil {
		l.faults.Any("compact").Warn(l.opts.Log, "cannot compact the list of films: the next change tries again", "error", err)
	}
	return nil
}

// storeError is the error of a step that the store has failed.
func storeError(name, step string, err error) error {
	if errors.Is(err, blob.ErrNoSpace) {
		return response.Errorf(http.StatusInsufficientStorage, "no_space", "film %s: %s: %w", name, step, err)
	}
	e := response.Errorf(http.StatusServiceUnavailable, "storage", "film %s: %s: %w", name, step, err)
	e.RetryAfter = retryAfter
	return e
}

// report logs a failure and keeps it as a warning; nil ends the warning.
func (l *Library) report(subject, failure string, err error) {
	if err != nil {
		l.faults.Of("report", subject).Warn(l.opts.Log, failure, "error", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if delete(l.problems, subject); err != nil {
		l.problems[subject] = failure + ": " + err.Error()
	}
}

// Warnings returns what operators have to know or settle.
func (l *Library) Warnings() []string {
	if l.main == nil {
		return nil
	}
	l.mu.Lock()
	maps.DeleteFunc(l.damaged, func(name, version string) bool { return !l.view.Load().records[name].names(versionID{name, version}) })
	all, damaged := slices.Sorted(maps.Values(l.problems)), slices.Collect(maps.Keys(l.damaged))
	l.mu.Unlock()
	if len(damaged) > 0 {
		all = append(all, "stored files are damaged or missing in the films "+some(damaged)+": add each again to repair it")
	}
	for _, d := range l.depots() {
		s := d.index.state()
		if s.err != nil {
			all = append(all, "the list of films cannot be read: "+s.err.Error())
		}
		if len(s.damaged) > 0 {
			all = append(all, "a part of the list of films is damaged, so films may be missing and nothing is erased: restore "+some(s.damaged)+
				" from a backup, or delete it and add the missing films again")
		}
	}
	return all
}

// depots returns the local stores in the order in which files are looked for.
func (l *Library) depots() []*depot {
	if l.former != nil {
		return []*depot{l.former, l.main}
	}
	return []*depot{l.main}
}

// some lists a few names.
func some(names []string) string {
	const most = 5
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
