package film

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/storage/records"
)

const maxDamaged = 1000 // names of videos that are kept for the warning

// An inventory knows which videos there should be, and which stores have them. The reader, the copier and the sweeper
// of a Library share it.
type inventory struct {
	opts    Options
	run     string // tells this process from others
	main    *depot // nil: there is no store
	former  *depot // nil: none
	peer    peer
	listing listing

	feed, conflicts *records.Feed
	losers          map[string]func() // by the ID of a conflict: releases its version; of holdLosers alone
	mirror          *records.Mirror   // nil: the records are the caller's
	foreign         atomic.Bool       // the records do not belong to the bucket

	look       chan struct{} // requests an early look
	copy, move chan struct{} // say that there may be videos to copy, or to move
	looked     atomic.Pointer[time.Time]
	faults     faultlog.Log

	mu       sync.Mutex // guards what follows
	problems map[problem.Code]problem.Problem
	damaged  map[string]string // versions by the name of their video
}

// catchUp looks for the changes of other origins now, if the last look is older than maxAge. It waits only briefly.
func (l *inventory) catchUp(ctx context.Context, maxAge time.Duration) {
	last := l.looked.Load()
	if l.opts.Exclusive || last == nil || time.Since(*last) < maxAge || !l.knowsAll() || !l.looked.CompareAndSwap(last, new(time.Now())) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, shortReadTimeout)
	defer cancel()
	if l.Refresh(ctx) != nil {
		loop.Wake(l.look) // Run waits longer, and reports
	}
}

// Loaded reports whether the store has been read since the start. Until then List lacks videos.
func (l *inventory) Loaded() bool { return l.main == nil || l.main.index.state().loaded }

// IsInFormer reports whether [Options.Former] lists a video.
func (l *inventory) IsInFormer(name string) bool {
	return l.former != nil && l.former.index.get(name) != nil
}

// Hold keeps a version from being erased, by any origin of the bucket, until release is called and for the usual time
// after that. This origin serves its playlists also when the video is removed.
func (l *inventory) Hold(name, version string) (release func()) {
	if l.main == nil {
		return func() {}
	}
	id := versionID{name, version}
	l.main.leases.hold(id, 1)
	return sync.OnceFunc(func() { l.main.leases.hold(id, -1) })
}

// addToIndex writes records into the index of the store, which has their versions whole.
func (l *inventory) addToIndex(ctx context.Context, all ...*record) error {
	if err := l.main.index.add(ctx, all); err != nil {
		return err
	}
	for _, r := range all {
		l.listing.mu.Lock()
		delete(l.listing.substitutes, r.id())
		delete(l.listing.failures, r.id())
		l.listing.mu.Unlock()
		l.show(r.Name)
	}
	loop.Wake(l.move) // the former store may be done with
	if err := l.main.index.compact(ctx); err != nil {
		l.faults.Any("compact").Warn(l.opts.Log, "cannot compact the list of videos: the next change tries again", "error", err)
	}
	return nil
}

// report logs a failure and keeps it as a warning; nil ends the warning.
func (l *inventory) report(code problem.Code, failure string, err error) {
	if err != nil {
		l.faults.Of("report", string(code)).Warn(l.opts.Log, failure, "error", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.problems, code)
	if err != nil {
		l.problems[code] = problem.New(code, "", failure).Because(err)
	}
}

// depots returns the local stores in the order in which files are looked for.
func (l *inventory) depots() []*depot {
	if l.former != nil {
		return []*depot{l.former, l.main}
	}
	return []*depot{l.main}
}

// knowsAll reports whether a video that the library does not list does not exist.
func (l *inventory) knowsAll() bool {
	for _, d := range l.depots() {
		if s := d.index.state(); s.err != nil || len(s.damaged) > 0 {
			return false
		}
	}
	return l.Loaded()
}

func (l *inventory) isWanted(id versionID) bool {
	_, wanted := l.listing.get(id.name)
	return wanted.names(id)
}

// wakeCopying says that there may be something to copy or to move.
func (l *inventory) wakeCopying() {
	loop.Wake(l.copy)
	loop.Wake(l.move)
}

func (l *inventory) localSources() (all []source) {
	for _, d := range l.depots() {
		all = append(all, d)
	}
	return all
}

// sources returns all that may have a file, in the order in which they are tried.
func (l *inventory) sources() []source {
	if l.peer.handler.Load() != nil {
		return append(l.localSources(), &l.peer)
	}
	return l.localSources()
}

// markDamaged has the warnings name a video, while viewers get that version.
func (l *inventory) markDamaged(id versionID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if shown, _ := l.listing.get(id.name); len(l.damaged) < maxDamaged && shown.names(id) {
		l.damaged[id.name] = id.version
	}
}
