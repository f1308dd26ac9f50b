// Package recording writes published segments to disk and restores channels from there.
//
// A [Store] is the directory of an origin. Each channel has a [Recorder], which is handed segments
// as they are published and writes them behind the publisher's back. After a restart, whatever ended
// the process before, a channel is [Restored] from its log: what was durable is there, and no media
// sequence number is used twice (see [Reservation]).
//
// A recorder whose queue exceeds a quarter of the origin's memory drops its oldest segments. A slow,
// full or broken disk is reported by one log line and in the store's state, and is tried again every
// 2 s. When the store exceeds its size, the oldest files are removed until it is at 97 %, and those
// of a [Pin] last. A clean end
// is marked by a file that is removed before anything is published again, because a name can be removed
// even where nothing can be written.
//
// Publishing never waits for the disk: each channel appends to its log from a bounded queue, and channels
// take turns to sync (docs/internals/decisions/videos-and-storage.md). A segment that was not durable at a crash
// returns as a gap with its number and name. The clock bounds the numbers while the disk hangs
// (docs/internals/decisions/live-channels.md). Memory holds only the newest segments, unwritten ones and an index.
package recording

import (
	"context"
	"errors"
	"log/slog"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/storage/disk"
	"weir/internal/storage/seglog"
)

// Watermarks: what is removed for want of room is removed until there is this much again.
const (
	lowMax  = 97 // percent of Config.Max
	moreOut = 10 // percent above Config.KeepFree
)

// CloseTimeout is how long the end of a Store waits for the disk.
const CloseTimeout = 3 * time.Second

// Options configures a [Store].
type Options struct {
	Config
	Pending int64  // bytes of media that may wait for the disk, over all channels
	Turns   *Turns // nil: its own
	Clock   *Clock // continues from the directory's; may be nil
	// Pins returns the pin on each of some channels. It is called without a lock. nil: there are none.
	Pins    func(channels []string) map[string]Pin
	Metrics *Metrics
	Log     *slog.Logger
}

// A Store keeps the logs of an origin's channels on disk.
type Store struct {
	opts    Options
	dir     *directory
	faults  faultlog.Log
	pending atomic.Int64              // bytes that wait for the disk
	bytes   atomic.Int64              // of all files, as last counted
	assets  atomic.Int64              // of these, the bytes that assets hold
	spare   atomic.Int64              // of these, the bytes that MakeRoom may still remove
	counted atomic.Bool               // MakeRoom has set all three
	wanted  atomic.Int64              // bytes for which Take waits
	lacked  atomic.Pointer[time.Time] // when MakeRoom last found a bound broken
	cut     atomic.Pointer[cut]       // when it last removed media early
	broken  atomic.Pointer[brokenPin] // when it last removed pinned ones

	mu     sync.Mutex             // guards what follows
	ctx    context.Context        // of Run; nil: it does not run
	all    map[*Recorder]struct{} // that have not ended
	newest map[string]*Recorder   // of each channel
	clean  bool                   // all that ended so far did so in order
}

// Open opens the directory of an origin, which no other may use meanwhile.
func Open(o Options) (*Store, error) {
	if o.Metrics == nil || o.Log == nil {
		return nil, errors.New("recording.Options: Metrics and Log must be given")
	}
	if o.Turns == nil {
		o.Turns = &Turns{}
	}
	d, err := openDirectory(o.Config)
	if err != nil {
		return nil, err
	}
	if o.Clock != nil {
		o.Clock.load(d)
	}
	if free := d.free.Load(); free >= 0 && free < d.KeepFree {
		o.Log.Warn("the disk has less room than store.keep_free leaves alone: media are removed as soon as they may, whatever dvr says; free some room, or lower store.keep_free",
			"dir", d.Dir, "bytes", free, "limit", d.KeepFree)
	}
	return &Store{opts: o, dir: d, all: map[*Recorder]struct{}{}, newest: map[string]*Recorder{}, clean: true}, nil
}

// Limit puts the Max, AssetsApart, Headroom and Assured of c in force.
func (s *Store) Limit(c Config) { s.dir.limits.Store(&c) }

// Close unlocks the directory.
func (s *Store) Close() error { return s.dir.close() }

// Programmes returns the file system, the directory for finished programmes, and the one in which earlier releases
// noted those that were removed.
func (s *Store) Programmes() (fs disk.FS, dir, tombstones string) {
	return s.dir.FS, path.Join(s.dir.Dir, "vod"), path.Join(s.dir.Dir, "removed")
}

// Removals returns the file system, and the directory for removals of channels that the archive has not taken yet.
func (s *Store) Removals() (fs disk.FS, dir string) {
	return s.dir.FS, path.Join(s.dir.Dir, "unarchive")
}

// Record returns a Recorder for a channel that begins, or that goes on from what was restored; from is
// nil where nothing was. It writes while the Store runs.
func (s *Store) Record(c Channel, p Publisher, from *Restored) *Recorder {
	r := &Recorder{
		channel: c, publisher: p, dir: s.dir, turns: s.opts.Turns, faults: &s.faults, log: s.opts.Log.With("channel", c.Name), m: s.opts.Metrics,
		backlog: backlog{limit: s.opts.Pending, total: &s.pending, m: s.opts.Metrics, states: map[string]state{}},
		wake:    make(chan struct{}, 1), ended: make(chan struct{}), rounds: map[string]rounds{},
	}
	if from != nil {
		r.disk.Store(from.log)
		r.rounds, r.marked = from.rounds(), from.Behind
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r.before = s.newest[c.Name] // it may still remove its files
	s.newest[c.Name] = r
	s.all[r] = struct{}{}
	if s.ctx != nil {
		s.start(r)
	}
	return r
}

// start has a Recorder write. The caller holds s.mu.
func (s *Store) start(r *Recorder) {
	ctx := s.ctx
	go func() {
		r.run(ctx)
		s.mu.Lock()
		delete(s.all, r)
		if s.newest[r.channel.Name] == r {
			delete(s.newest, r.channel.Name)
		}
		s.clean = s.clean && r.clean
		s.mu.Unlock()
		close(r.ended)
	}()
}

// Run has all Recorders write until ctx is done, and then what is left. It waits for the disk no longer
// than [CloseTimeout]. Only where everything was written does the next origin find an orderly end.
func (s *Store) Run(ctx context.Context) {
	s.mu.Lock()
	s.ctx, s.clean = ctx, true
	for r := range s.all {
		s.start(r)
	}
	s.mu.Unlock()
	<-ctx.Done()
	s.mu.Lock()
	s.ctx = nil
	var left []*Recorder
	for r := range s.all {
		left = append(left, r)
	}
	s.mu.Unlock()
	timeout := time.NewTimer(CloseTimeout)
	defer timeout.Stop()
	for _, r := range left {
		select {
		case <-r.ended:
		case <-timeout.C:
			s.opts.Log.Error("the disk did not take in time what was published before the end: the next start will list gaps", "dir", s.dir.Dir, "took", CloseTimeout)
			return
		}
	}
	s.mu.Lock()
	clean := s.clean
	s.mu.Unlock()
	if !clean {
		return
	}
	if err := s.dir.setMark(); err != nil {
		s.opts.Log.Warn("cannot mark an orderly end: the next start will take it for a crash", "dir", s.dir.Dir, "error", err)
	}
}

// recorders returns those whose channels are there, by name.
func (s *Store) recorders() (list []*Recorder) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.newest {
		list = append(list, r)
	}
	return list
}

// A FileID identifies a log file: finished programmes have hard links to them.
type FileID struct {
	Epoch string
	File  uint64
}

// Files are the files of a Store at one time.
type Files struct {
	Bytes  int64
	dvr    int64           // of Bytes, those that only channels hold
	held   map[FileID]bool // the log files of channels; true: a finished programme has a link to it
	old    []oldFile       // that may be removed, the oldest first in each channel
	pinned []oldFile       // likewise, once nothing else can make room
	young  []oldFile       // that are not pinned, and may be removed soon
}

// Links are the log files to which finished programmes have hard links. The zero Links has none.
type Links struct {
	files map[FileID]link
	bytes int64 // of all, each counted once
}

type link struct {
	programmes int
	bytes      int64
}

// Add notes that one more programme has a link to a file.
func (l *Links) Add(id FileID, bytes int64) {
	if l.files == nil {
		l.files = map[FileID]link{}
	}
	x := l.files[id]
	if x.programmes == 0 {
		x.bytes = bytes
		l.bytes += bytes
	}
	x.programmes++
	l.files[id] = x
}

// Remove undoes one Add.
func (l *Links) Remove(id FileID) {
	x := l.files[id]
	x.programmes--
	l.files[id] = x
	if x.programmes == 0 {
		l.bytes -= x.bytes
		delete(l.files, id)
	}
}

// Hold counts the files of finished programmes, but for those that a channel has too. It is called once.
func (f *Files) Hold(l *Links) {
	f.Bytes += l.bytes
	for id := range f.held {
		if x, linked := l.files[id]; linked {
			f.held[id] = true
			f.Bytes -= x.bytes
			f.dvr = max(0, f.dvr-x.bytes)
		}
	}
}

// assets returns how many of the bytes finished programmes hold.
func (f *Files) assets() int64 { return f.Bytes - f.dvr }

// frees returns how many bytes the removal of a file from its channel frees.
func (f *Files) frees(x oldFile) int64 {
	if f.held[FileID{x.r.channel.Epoch, x.info.ID}] {
		return 0
	}
	return x.info.Bytes
}

// freeAll is frees for some files.
func (f *Files) freeAll(some []oldFile) (bytes int64) {
	for _, x := range some {
		bytes += f.frees(x)
	}
	return bytes
}

type oldFile struct {
	r    *Recorder
	info seglog.FileInfo
}

// Why files are removed; a metric label.
const (
	removedByTime    = "time"
	removedByChannel = "channel"
	removedByTotal   = "total"
	removedByFree    = "free"
)

// Expire removes the files with media that no viewer may request any more, and the oldest of each channel that has
// more than its bound. It returns what is left. What a live playlist lists or just listed stays, whatever the
// bounds (HLSbis 6.2.2): memory may have released it.
func (s *Store) Expire(now time.Time) Files {
	left := Files{held: map[FileID]bool{}}
	recorders := s.recorders()
	pins := s.pinsOn(recorders)
	for _, r := range recorders {
		pin := pins[r.channel.Name]
		r.pin.Store(&pin)
		files := r.Files()
		if len(files) == 0 {
			continue
		}
		needed, available := r.publisher.Expire(now)
		var bytes int64
		for _, f := range files {
			bytes += f.Bytes
			left.held[FileID{r.channel.Epoch, f.ID}] = false
		}
		for len(files) > 0 && files[0].Sealed && (needed == 0 || files[0].ID < needed) {
			r.remove(files[0], removedByTime)
			bytes -= files[0].Bytes
			files = files[1:]
		}
		mayGo := func(f seglog.FileInfo) bool { return f.Sealed && (available == 0 || f.ID < available) }
		for most := r.channel.MaxBytes; most > 0 && bytes > most && len(files) > 0 && mayGo(files[0]); files = files[1:] {
			if pin.first(files) == 0 {
				s.broken.Store(&brokenPin{time.Now(), r.channel.Name, removedByChannel})
			}
			r.remove(files[0], removedByChannel)
			bytes -= files[0].Bytes
		}
		left.Bytes += bytes
		var last time.Time
		firstPinned := pin.first(files)
		for i, f := range files {
			// A channel's files go in their order, also where it has recorded older segments after newer ones.
			if f.Last.Before(last) {
				f.Last = last
			}
			last = f.Last
			switch x := (oldFile{r, f}); {
			case i < firstPinned && mayGo(f):
				left.old = append(left.old, x)
			case i < firstPinned:
				left.young = append(left.young, x)
			case mayGo(f):
				left.pinned = append(left.pinned, x)
			}
		}
	}
	left.dvr = left.Bytes
	return left
}

func (s *Store) pinsOn(recorders []*Recorder) map[string]Pin {
	if s.opts.Pins == nil {
		return nil
	}
	names := make([]string, len(recorders))
	for i, r := range recorders {
		names[i] = r.channel.Name
	}
	return s.opts.Pins(names)
}

// MakeRoom removes the oldest files of all channels while there are more bytes than may be, or less room on
// the file system. The bytes for which [Store.Take] waits count as written. Pinned files go only if they themselves break a
// bound: not for a margin, a copy, a default limit, or catch-up that is about to go.
func (s *Store) MakeRoom(f Files) {
	s.dir.lookForRoom()
	byAge := func(a, b oldFile) int { return a.info.Last.Compare(b.info.Last) }
	slices.SortStableFunc(f.old, byAge)
	slices.SortStableFunc(f.pinned, byAge)
	old, total, wanted := f.old, f.Bytes, s.wanted.Load()
	free, limits := s.dir.free.Load(), s.dir.limits.Load()
	knowsFree := free >= 0
	remove := func(x oldFile, reason string) {
		x.r.remove(x.info, reason)
		total -= f.frees(x)
		free += f.frees(x)
		s.cut.Store(&cut{time.Now(), reason})
	}
	beside := wanted // what counts towards Max beside the total
	if limits.AssetsApart {
		beside = -f.assets()
	}
	most, reason := limits.Max, removedByTotal
	if left := max(1, limits.Assured, total+beside+free-limits.Headroom); limits.Headroom > 0 && knowsFree && left < most {
		most, reason = left, removedByFree
	}
	if most > 0 && total+beside > most {
		s.lacked.Store(new(time.Now()))
		for ; len(old) > 0 && total+beside > most/100*lowMax; old = old[1:] {
			remove(old[0], reason)
		}
	}
	least := s.dir.KeepFree
	if knowsFree && free-wanted < least {
		s.lacked.Store(new(time.Now()))
		for ; len(old) > 0 && free-wanted < least/100*(100+moreOut); old = old[1:] {
			remove(old[0], removedByFree)
		}
	}
	soon := f.freeAll(f.young)
	for _, x := range f.pinned {
		if knowsFree && free+min(soon, least/2) < least { // the other half keeps the disk writable
			reason = removedByFree
		} else if !limits.AssetsApart && limits.Max > 0 && total-soon > limits.Max {
			reason = removedByTotal
		} else {
			break
		}
		remove(x, reason)
		s.broken.Store(&brokenPin{time.Now(), x.r.channel.Name, reason})
	}
	s.bytes.Store(total)
	s.assets.Store(f.assets())
	s.spare.Store(f.freeAll(old))
	s.counted.Store(true)
}

// LackedRoom returns how long ago the Store last had to remove media early, or had no more to remove; 0: it never had.
func (s *Store) LackedRoom() time.Duration {
	if at := s.lacked.Load(); at != nil {
		return max(1, time.Since(*at))
	}
	return 0
}

// Status returns how the disk does now.
func (s *Store) Status() Status {
	st := Status{State: StateOK, Free: s.dir.free.Load(), Bytes: s.bytes.Load(), Assets: s.assets.Load()}
	for _, r := range s.recorders() {
		h, behind, bytes := r.status()
		st.Queue += bytes
		st.Behind = max(st.Behind, behind)
		if h.state > st.State || h.state == st.State && h.state > StateOK && h.since.Before(st.Since) {
			st.State, st.Since, st.Err, st.Worst = h.state, h.since, h.err, r.channel.Name
		}
	}
	if err := s.dir.failure(); err != nil && st.State < StateFailing {
		st.State, st.Err = StateFailing, err
	}
	return st
}
