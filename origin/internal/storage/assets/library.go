// Package assets keeps finished programmes that were cut out of live channels, and serves them.
//
// A programme has hard links to the log files of its channel: making one copies no media, and they
// are deleted when the last who has them does so. Its playlists and media never change.
//
// A record says which asset has a name, and the directories say what this origin has. The Library makes them
// agree: it retires what was removed or replaced, and [Shared] copies what is lacking from the other origin of a
// pair. A copy has log files of its own, with its segments alone.
//
// In a fleet each origin copies from any other that has the asset. Such a copy never displaces its DVR.
//
// An asset's description is written last and removed first. A directory that no record has known is never erased.
package assets

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/lru"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

const (
	maxProgrammes = 100_000
	maxLoaded     = 256 // programmes of which segments are known and files open
	readsAtOnce   = 16  // of their logs
)

// Why a programme cannot be made, or is not there.
var (
	ErrNotFound    = errors.New("there is no such asset")
	ErrExists      = errors.New("there is an asset of that name already")
	ErrNothingKept = errors.New("nothing of that time is kept")
)

// Options configures a [Library].
type Options struct {
	Store     *recording.Store
	Reader    *recording.Reader
	Playlists *dvr.Cache
	Log       *slog.Logger
	Paired    bool // the origin is one of a pair
	Fleet     bool // Records also names the assets of origins other than the peer
	// Others returns clients of [Shared] at those origins, by their names. nil: their assets stay with them.
	Others func() map[string]web.Handler
	// Records says which asset has each name. nil: the Library keeps records of its own; see [Library.Mirror].
	Records records.Store
}

// Info describes a finished programme, to be played at /vod/{asset}/index.m3u8.
type Info struct {
	Asset, Channel string
	Start, End     time.Time     // of its first segment, and the end of its last
	Duration       time.Duration // of its segments, gaps among them
	Bytes          int64         // of its media, on disk
	Gaps           int           // segments without media, of all renditions
	Renditions     []string
	Made           time.Time
	ID             string `json:"-"` // tells it from others that had or will have its name
	Subtitled      bool   `json:"-"` // it has subtitles; only [Library.List] and [Library.Info] tell
}

// A Library has all finished programmes of an origin. It has many methods because making, copying, reconciling and
// expiring programmes all change the same maps of names under one lock.
type Library struct {
	opts    Options
	faults  faultlog.Log
	slots   chan struct{} // reads of logs at once
	copying atomic.Int64  // bytes on disk of copies that are not finished

	copies sync.WaitGroup  // from the archive
	ctx    context.Context // of those
	stop   context.CancelFunc

	paired atomic.Bool // Options.Paired, as SetPaired has changed it
	own    *ownRecords // nil: it was given records
	shared Shared
	folder
	follower

	mu        sync.Mutex                      // guards what follows
	all       map[string]*programme           // by name: those that play
	dirs      map[string][]*directory         // by name: all that are on disk, the newest last
	lacking   map[string]string               // by name: the ID in a record that no directory has
	wanted    map[string]string               // likewise, with those that no origin offered when they were last requested
	making    map[string]bool                 // names that are being made or copied
	recent    *lru.List[*programme, struct{}] // those that are loaded
	paused    map[string]*transfer            // by name: copies that go on when the other origin answers again
	abandoned []*transfer                     // copies whose files are still to be removed
	revision  uint64                          // rises with each change of all or dirs
}

// A directory is a programme on disk. The Library's turn guards it; retired and expired change under its lock too.
type directory struct {
	*programme
	known   bool      // the record of its name has named it, now or earlier
	stray   bool      // Open found it, and it has neither played nor been in a conflict since
	lost    bool      // a conflict keeps it
	bare    bool      // its description is removed
	retired time.Time // zero: it is needed
	expired bool      // its media are not served any more
}

// Open returns the programmes that there are on disk, and removes what was left unfinished.
func Open(o Options) (*Library, error) {
	if o.Store == nil || o.Reader == nil || o.Playlists == nil || o.Log == nil {
		return nil, errors.New("assets.Options: Store, Reader, Playlists and Log must be given")
	}
	l := &Library{opts: o, recent: lru.New[*programme, struct{}](),
		slots: make(chan struct{}, readsAtOnce), all: map[string]*programme{}, dirs: map[string][]*directory{},
		lacking: map[string]string{}, wanted: map[string]string{}, making: map[string]bool{}, paused: map[string]*transfer{}}
	l.paired.Store(o.Paired)
	l.shared = Shared{l: l, wake: make(chan struct{}, 1)}
	l.ctx, l.stop = context.WithCancel(context.Background())
	var tombstones string
	l.fs, l.root, tombstones = o.Store.Programmes()
	infos, err := l.fs.ReadDir(l.root)
	if err == nil && o.Paired {
		err = l.readTombstones(tombstones)
	}
	if err == nil && o.Records == nil {
		err = l.openOwnRecords()
	}
	if err != nil {
		return nil, fmt.Errorf("store.dir: %w", err)
	}
	l.follow()
	for _, i := range infos {
		if i.Dir {
			l.restore(i.Name)
		}
	}
	l.sync()
	if l.isAlone() {
		l.takeBackStrays()
	}
	for name := range l.lacking {
		if o.Fleet {
			break
		}
		l.faults.Any("lacking").Warn(o.Log, "the files of an asset are not in store.dir: its former version plays, if that is there, until they are copied or restored", "asset", name, "assets", len(l.lacking))
	}
	if n := len(l.all); n > 0 {
		o.Log.Info("assets restored from disk", "assets", n)
	}
	return l, nil
}

// SetPaired notes that the origin has become one of a pair, or is alone again.
func (l *Library) SetPaired(paired bool) { l.paired.Store(paired) }

// isAlone reports whether no other origin changes the records.
func (l *Library) isAlone() bool { return !l.paired.Load() && !l.opts.Fleet }

// restore takes in a directory that Open has found.
func (l *Library) restore(base string) {
	is, err := l.readDescription(base)
	switch {
	case err != nil && !errors.Is(err, errUnfinished):
		l.opts.Log.Error("cannot read an asset: its files stay as they are", "asset", base, "error", err)
		return
	case err != nil:
	case l.tombstones[is.ID] != "":
		l.opts.Log.Warn("an asset on disk was removed from the pair, and is erased; to undo the removal, delete this tombstone and the other origin's with the same ending, "+
			"restart the other origin, and "+undoRemedy, "asset", is.Info.Asset, "file", l.tombstones[is.ID])
	default:
		l.add(l.newProgramme(l.dir(base), *is), false).stray = true
		return
	}
	l.opts.Log.Info("removing an asset that was never finished, or was removed", "asset", base)
	if err := l.removeDir(l.dir(base)); err != nil {
		l.opts.Log.Warn("cannot remove an unfinished asset", "asset", base, "error", err)
	}
}

// List returns all programmes, by name.
func (l *Library) List() (out []Info) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(l.all)) {
		out = append(out, l.all[name].info())
	}
	return out
}

// Revision rises whenever List, Removed or CutFrom may have another result. That of a nil Library is 0.
func (l *Library) Revision() uint64 {
	if l == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.revision
}

// Remove removes a programme: its playlists are 410 from now on, and its media go when those who
// have a playlist may have played it ("segments remain available for at least the playlist
// duration", HLSbis 6.2.2), or when the disk is short of room; until then its name is taken.
// [ErrNotFound] (404) where there is none, and [records.ErrChanged] (409) if it has another ID. An empty id means any.
func (l *Library) Remove(name, id string) error {
	defer l.takeTurn()()
	l.sync()
	r, err := l.opts.Records.Get(l.ctx, Kind, name)
	has := IDIn(r)
	if p := l.get(name); has == "" && p != nil { // the records have not taken it in
		has = p.is.ID
	}
	switch {
	case err != nil:
	case r.Value == nil && has == "":
		return response.Errorf(http.StatusNotFound, "no_such_asset", "asset %s: %w", name, ErrNotFound)
	case id != "" && id != has:
		return response.Errorf(http.StatusConflict, "changed", "asset %s: %w", name, records.ErrChanged)
	default:
		err = l.remove(r, l.find(name, has))
	}
	if err != nil {
		return fmt.Errorf("asset %s: %w", name, err)
	}
	return nil
}

// remove removes a record, and retires its directory; d is nil if that is not here. The caller has the turn.
func (l *Library) remove(r records.Record, d *directory) error {
	if err := l.opts.Records.Write(l.ctx); err != nil { // a store that refuses changes says so before any file is touched
		return err
	}
	var unsynced error
	if d != nil {
		unsynced = l.removeDescription(d)
		if !d.bare {
			return unsynced
		}
	}
	changes := append(l.own.discards(r.Key), records.Change{Kind: Kind, Key: r.Key, Replaces: r.Version})
	err := l.opts.Records.Write(l.ctx, changes...)
	if web.StatusOf(err) == http.StatusInsufficientStorage && d != nil && l.erase(d) {
		err = l.opts.Records.Write(l.ctx, changes...)
	}
	if err == nil && d != nil {
		d.known = true
	}
	l.changed[r.Key] = true // after an error, the description is written again
	l.sync()
	if err != nil {
		return err
	}
	l.eraseDue(time.Now(), l.dirs[r.Key])
	if err := errors.Join(unsynced, l.own.save()); err != nil {
		return fmt.Errorf("it is removed, and may be back after a power cut: %w", err)
	}
	return nil
}

// add notes a directory, which plays after the next sync if the records say so. The caller has the turn.
func (l *Library) add(p *programme, known bool) *directory {
	name, d := p.is.Info.Asset, &directory{programme: p, known: known}
	p.is.Info.ID, l.changed[name] = p.is.ID, true
	for _, f := range p.is.Files {
		if p.is.Copied {
			l.copied += f.Bytes
		} else {
			l.links.Add(recording.FileID{Epoch: p.is.Epoch, File: f.ID}, f.Bytes)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dirs[name] = append(l.dirs[name], d)
	l.revision++
	l.shared.added.Add(1)
	return d
}

// forget undoes add. The caller has the turn.
func (l *Library) forget(d *directory) {
	name, is := d.is.Info.Asset, func(x *directory) bool { return x == d }
	delete(l.leaving, d)
	if !slices.ContainsFunc(l.dirs[name], is) {
		return
	}
	for _, f := range d.is.Files {
		if d.is.Copied {
			l.copied -= f.Bytes
		} else {
			l.links.Remove(recording.FileID{Epoch: d.is.Epoch, File: f.ID})
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dirs[name] = slices.DeleteFunc(slices.Clone(l.dirs[name]), is)
	l.revision++
	if len(l.dirs[name]) == 0 {
		delete(l.dirs, name)
	}
}

// Expire removes the media of removed programmes when their time is over, and what is left of copies that
// came to nothing. It adds the files of all others to files.
func (l *Library) Expire(now time.Time, files *recording.Files) {
	defer l.takeTurn()()
	l.sync() // repeats what has failed
	l.eraseDue(now, slices.Collect(maps.Keys(l.leaving)))
	l.expireTransfers(now)
	files.Bytes += l.copying.Load() + l.copied
	files.Hold(&l.links)
}

// directories returns all that are on disk.
func (l *Library) directories() (all []*directory) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, list := range l.dirs {
		all = append(all, list...)
	}
	return all
}

// eraseDue erases those that are retired and no longer needed by players. Their time passes by the monotonic clock. The
// caller has the turn.
func (l *Library) eraseDue(now time.Time, list []*directory) {
	short := sync.OnceValue(func() bool {
		ctx, cancel := context.WithCancel(l.ctx)
		cancel() // TakeIfFree then does not wait for the first count of the files
		return errors.Is(l.opts.Store.TakeIfFree(ctx, 0, 0), recording.ErrNoRoom) || l.opts.Store.Status().State == recording.StateFull || l.shared.lacksRoom.Load()
	})
	for _, d := range list {
		if d.expired || !d.retired.IsZero() && (now.Sub(d.retired) > d.is.Info.Duration || short()) {
			l.erase(d)
		}
	}
}

// erase removes a directory and forgets it. It reports false if the disk failed. The caller has the turn.
func (l *Library) erase(d *directory) bool {
	l.leaving[d] = true
	l.mu.Lock()
	again := d.expired
	d.expired = true
	l.revision++
	l.mu.Unlock()
	d.unload()
	err := l.removeDir(d.dir)
	if err == nil {
		l.forget(d)
	} else if !again {
		l.opts.Log.Warn("cannot remove the files of a removed asset, retrying", "asset", d.is.Info.Asset, "error", err)
	}
	return err == nil
}

// Close ends the copies from the archive, and closes the files that are open.
func (l *Library) Close() {
	l.stop()
	l.copies.Wait()
	for _, d := range l.directories() {
		d.unload()
	}
	if l.own != nil {
		_ = l.own.db.Close() // it is in memory
	}
}

// find returns the directory of an asset whose media are served; nil: there is none.
func (l *Library) find(name, id string) *directory {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, d := range l.dirs[name] {
		if d.is.ID == id && !d.expired {
			return d
		}
	}
	return nil
}

// get returns the programme of that name; nil: there is none.
func (l *Library) get(name string) *programme {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all[name]
}

// named returns the programmes whose media are served under a name, the newest first; removed: media are all that is
// left of them.
func (l *Library) named(name string) (list []*programme, removed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.all[name]; p != nil {
		list = append(list, p)
	}
	removed = len(list) == 0
	for _, d := range slices.Backward(l.dirs[name]) {
		if !d.expired && d.programme != l.all[name] {
			list = append(list, d.programme)
		}
	}
	return list, removed
}

// release ends the making or copying of a programme.
func (l *Library) release(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.making, name)
}

// touch notes that a loaded programme was used, and returns one to unload; nil: there is room.
func (l *Library) touch(p *programme) (idle *programme) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recent.Add(p, struct{}{})
	if l.recent.Len() > maxLoaded {
		idle, _, _ = l.recent.RemoveOldest()
	}
	return idle
}

// CheckName returns an error (400) for a name that no programme can have.
func CheckName(name string) error {
	if paths.ValidChannel(name) {
		return nil
	}
	return response.Errorf(http.StatusBadRequest, "bad_name", "asset %s: a name is a-z, 0-9, - and _, at most %d of them, and begins with a letter or digit", response.Quote(name), paths.MaxName)
}
