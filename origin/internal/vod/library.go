// Package vod keeps finished programmes that were cut out of live channels, and serves them.
//
// A programme has hard links to the log files of its channel: making one copies no media, and they
// are deleted when the last who has them does so. Its playlists and media never change.
//
// The origins of a pair keep their libraries the same through [Shared]. Each programme has a random ID, and its
// removal leaves a tombstone of that ID, so a name can be used again and no clock decides what is removed. A copy
// has log files of its own, with its segments alone.
//
// An asset's description is written last and removed first. A pair copies assets whole, with checksums. A
// tombstone is an empty file in removed/; the newest 100,000 are kept. Of two assets that a pair made under
// one name, the later wins.
package vod

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/disk"
	"weir/internal/faultlog"
	"weir/origin/internal/dvr"
	"weir/origin/internal/paths"
	"weir/origin/internal/recording"
	"weir/origin/internal/response"
)

const (
	maxProgrammes = 100_000
	maxLoaded     = 64 // programmes of which segments are known and files open
	readsAtOnce   = 16 // of their logs
)

// Why a programme cannot be made, or is not there.
var (
	ErrNotFound    = errors.New("there is no such asset")
	ErrExists      = errors.New("there is an asset of that name already")
	ErrNothingKept = errors.New("nothing of that time is kept")
)

// Options configures a [Library].
type Options struct {
	Store      *recording.Store
	Reader     *recording.Reader
	Playlists  *dvr.Cache
	Renderings dvr.Counter // of playlists
	Log        *slog.Logger
	Paired     bool // the origin is one of a pair; a lone one neither writes nor heeds tombstones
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
}

// A Library has all finished programmes of an origin.
type Library struct {
	opts    Options
	fs      disk.FS
	root    string // has a directory for each programme
	faults  faultlog.Log
	slots   chan struct{} // reads of logs at once
	copying atomic.Int64  // bytes on disk of copies that are not finished

	copies sync.WaitGroup  // from the archive
	ctx    context.Context // of those
	stop   context.CancelFunc

	mu         sync.Mutex // guards what follows
	all        map[string]*programme
	former     map[string][]*programme // that were removed or replaced and still have files, the newest last
	making     map[string]bool         // names that are being made or copied
	recent     []*programme            // those that are loaded, least recently used first
	clashes    map[string]string       // by name: the ID of the other origin's programme, where each origin keeps its own
	tombstones tombstones
	journal    journal
	paused     map[string]*transfer // by name: copies that go on when the other origin answers again
	abandoned  []*transfer          // copies whose files are still to be removed
}

// Open returns the programmes that there are on disk, and removes what was left unfinished.
func Open(o Options) (*Library, error) {
	if o.Store == nil || o.Reader == nil || o.Playlists == nil || o.Renderings == nil || o.Log == nil {
		return nil, errors.New("vod.Options: all fields must be given")
	}
	l := &Library{opts: o, slots: make(chan struct{}, readsAtOnce), all: map[string]*programme{}, former: map[string][]*programme{}, making: map[string]bool{}, clashes: map[string]string{}, paused: map[string]*transfer{}}
	l.fs, l.root, l.tombstones.dir = o.Store.Programmes()
	l.journal.run = newID()
	l.ctx, l.stop = context.WithCancel(context.Background())
	infos, err := l.fs.ReadDir(l.root)
	if err == nil && o.Paired {
		err = l.readTombstones()
	}
	if err != nil {
		return nil, fmt.Errorf("store.dir: %w", err)
	}
	for _, i := range infos {
		if i.Dir {
			l.restore(i.Name)
		}
	}
	l.writeTombstonesOrWarn()
	if n := len(l.all); n > 0 {
		o.Log.Info("assets restored from disk", "assets", n)
	}
	return l, nil
}

// restore takes in a directory that Open has found.
func (l *Library) restore(base string) {
	dir := l.dir(base)
	is, err := l.readDescription(base)
	switch {
	case err != nil && !errors.Is(err, errUnfinished):
		l.opts.Log.Error("cannot read an asset: its files stay as they are", "asset", base, "error", err)
		return
	case err != nil:
	case l.tombstones.byID[is.ID]:
		l.opts.Log.Warn("an asset on disk was removed from the pair, and is erased; to undo the removal, delete this tombstone and the other origin's with the same ending, "+
			"restart the other origin, restore the asset from a backup, and restart this one", "asset", is.Info.Asset, "file", l.tombstones.fileOf(is.ID))
	case l.all[is.Info.Asset] == nil:
		if len(l.all) < maxProgrammes {
			l.add(l.newProgramme(dir, *is))
		}
		return
	case !l.opts.Paired || !is.Paired || !l.all[is.Info.Asset].is.Paired: // one may be from a backup
		if rival := l.all[is.Info.Asset]; is.change().beats(rival.is.change()) {
			l.add(l.newProgramme(dir, *is))
			dir = rival.dir
		}
		l.opts.Log.Warn("two directories have an asset of this name: the later is served, and this one stays as it is; move the unwanted one away and restart", "asset", is.Info.Asset, "file", dir)
		return
	default: // the process ended while a copy took the name of another
		if rival := l.all[is.Info.Asset]; is.change().beats(rival.is.change()) {
			l.addTombstone(rival.is.Info.Asset, rival.is.ID)
			l.add(l.newProgramme(dir, *is))
			dir = rival.dir
		} else if is.ID != rival.is.ID {
			l.addTombstone(is.Info.Asset, is.ID)
		}
	}
	l.opts.Log.Info("removing an asset that was never finished, or was removed", "asset", path.Base(dir))
	if err := l.removeDir(dir); err != nil {
		l.opts.Log.Warn("cannot remove an unfinished asset", "asset", path.Base(dir), "error", err)
	}
}

func (l *Library) dir(base string) string { return path.Join(l.root, base) }

// List returns all programmes, by name.
func (l *Library) List() (out []Info) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(l.all)) {
		out = append(out, l.all[name].is.Info)
	}
	return out
}

// Remove removes a programme: its playlists are 410 from now on, and its media go when those who
// have a playlist may have played it ("segments remain available for at least the playlist
// duration", HLSbis 6.2.2); until then its name is taken. [ErrNotFound] (404) where there is none.
func (l *Library) Remove(name string) error {
	p := l.get(name)
	if p == nil {
		return response.Errorf(http.StatusNotFound, "no_such_asset", "asset %s: %w", name, ErrNotFound)
	}
	// A restart must not bring it back.
	if err := l.fs.Remove(path.Join(p.dir, descriptionFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("asset %s: %w", name, err)
	}
	err := l.fs.SyncDir(p.dir)
	l.mu.Lock()
	l.retire(p)
	l.mu.Unlock()
	err = errors.Join(err, l.writeTombstones()) // nor must the other origin
	if err != nil {
		return fmt.Errorf("asset %s is removed, and may be back after a power cut: %w", name, err)
	}
	l.opts.Log.Info("asset removed: its playlists are gone, its media follow", "asset", name, "duration", p.is.Info.Duration)
	return nil
}

// add publishes a programme. The caller holds l.mu.
func (l *Library) add(p *programme) {
	l.all[p.is.Info.Asset] = p
	l.announce(p)
}

// retire takes a programme's playlists away, unless that is done, and leaves a tombstone for writeTombstones. The
// caller holds l.mu.
func (l *Library) retire(p *programme) {
	name := p.is.Info.Asset
	if l.all[name] != p {
		return
	}
	delete(l.all, name)
	delete(l.clashes, name)
	p.removed, l.former[name] = time.Now(), append(l.former[name], p)
	l.addTombstone(name, p.is.ID)
}

// Expire removes the media of removed programmes when their time is over, and what is left of copies that
// came to nothing. It adds the files of all others to files.
func (l *Library) Expire(now time.Time, files *recording.Files) {
	l.mu.Lock()
	var over []*programme
	rest := slices.Collect(maps.Values(l.all))
	for _, list := range l.former {
		for _, p := range list {
			if p.expired = now.Sub(p.removed) > p.is.Info.Duration; p.expired {
				over = append(over, p)
			} else {
				rest = append(rest, p)
			}
		}
	}
	l.mu.Unlock()
	for _, p := range over {
		if !l.erase(p) {
			rest = append(rest, p)
		}
	}
	l.expireTransfers(now)
	l.writeTombstonesOrWarn()
	files.Bytes += l.copying.Load()
	for _, p := range rest {
		for _, f := range p.is.Files {
			if p.is.Copied {
				files.Bytes += f.Bytes
			} else {
				files.Hold(recording.FileID{Epoch: p.is.Epoch, File: f.ID}, f.Bytes)
			}
		}
	}
}

// erase removes the files of a former programme and forgets it. It reports false if the disk failed.
func (l *Library) erase(p *programme) bool {
	name := p.is.Info.Asset
	p.unload()
	if err := l.removeDir(p.dir); err != nil {
		if !p.stuck {
			l.opts.Log.Warn("cannot remove the files of a removed asset, retrying", "asset", name, "error", err)
		}
		p.stuck = true
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.former[name] = slices.DeleteFunc(l.former[name], func(x *programme) bool { return x == p }); len(l.former[name]) == 0 {
		delete(l.former, name)
	}
	return true
}

// Close ends the copies from the archive, and closes the files that are open.
func (l *Library) Close() {
	l.stop()
	l.copies.Wait()
	l.mu.Lock()
	all := slices.Collect(maps.Values(l.all))
	for _, list := range l.former {
		all = append(all, list...)
	}
	l.mu.Unlock()
	for _, p := range all {
		p.unload()
	}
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
	for _, p := range slices.Backward(l.former[name]) {
		if !p.expired {
			list = append(list, p)
		}
	}
	return list, removed
}

// settle ends the making or copying of a programme; p is nil where there is none.
func (l *Library) settle(name string, p *programme) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.making, name)
	if p != nil {
		l.add(p)
	}
}

// touch notes that a loaded programme was used, and returns one to unload; nil: there is room.
func (l *Library) touch(p *programme) (idle *programme) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.recent, p); i >= 0 {
		l.recent = slices.Delete(l.recent, i, i+1)
	}
	l.recent = append(l.recent, p)
	if len(l.recent) > maxLoaded {
		idle, l.recent = l.recent[0], slices.Delete(l.recent, 0, 1)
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
