package recording

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
	"weir/origin/internal/channel/daterange"
)

const (
	retryEvery = 2 * time.Second
	// SlowAfter is how old the oldest segment that waits may be before the disk counts as slow.
	SlowAfter = 10 * time.Second
)

// ErrEnded is the error where a Recorder has ended, as its channel is gone.
var ErrEnded = errors.New("the channel is no longer recorded")

// A Channel is a channel to be recorded.
type Channel struct {
	Name     string
	Epoch    string        // names its publishing, and so its log files for those who link to them
	MaxBytes int64         // that it may have on disk; 0: what the Store may
	Kept     time.Duration // how long its segments are kept
}

// A Publisher publishes what a [Recorder] records. The Recorder calls it from goroutines of its own.
type Publisher interface {
	// BeginWrite calls take while nothing is published. take returns the reservations of numbers
	// that are written next: from now on a successor may find them, or those before.
	BeginWrite(take func() []Reserved)
	// EndWrite takes in which segments and reservations are durable now. See [Recorder.Current].
	EndWrite(segments []Written, reserved []Reserved)
	// Expire forgets segments that no viewer may request any more. It returns the oldest log file that
	// has media of the others, and the oldest that has such as are listed or within their
	// Availability Duration (HLSbis 6.2.2); 0: none has.
	Expire(now time.Time) (needed, available uint64)
	// Forget forgets where media are that are in log files up to that one: they are removed.
	Forget(file uint64)
}

// A Segment is a published segment to be recorded.
type Segment struct {
	Rendition string
	Number    uint64
	Date      time.Time
	Duration  time.Duration
	State     SegmentState
	InitName  string // of the init segment that it needs; "": none
	Init      []byte
	Media     *spool.Buffer // nil: it is a gap. The Recorder takes the caller's reference over
	Published time.Time
}

// Written is a segment that is durable.
type Written struct {
	Rendition string
	Number    uint64
	Epoch     string     // of its name
	Media     seglog.Ref // zero: it is a gap on disk
}

// A Recorder writes what one channel publishes to its log on disk. Nobody who publishes waits for it:
// where the disk is slow, full or broken, only DVR and restarts lose media.
type Recorder struct {
	channel   Channel
	publisher Publisher
	dir       *directory
	turns     *Turns // of all channels
	faults    *faultlog.Log
	log       *slog.Logger
	m         *Metrics
	before    *Recorder // of the same channel, which may still remove its files; nil: there is none
	backlog   backlog
	disk      atomic.Pointer[seglog.Log] // written by run alone; nil: not yet open
	pin       atomic.Pointer[Pin]        // as of the last [Store.Expire]
	wake      chan struct{}
	ended     chan struct{} // closed when it has ended
	clean     bool          // it ended with everything on disk; read after ended
	batch     []pending     // that the log has, and that waits to be synced; of run alone
	marked    bool          // its log has the mark of [Restored.Behind]; of run alone

	mu        sync.Mutex // guards what follows
	discarded bool       // the channel is gone: its files are to be removed
	foreign   bool       // they are to be moved aside instead
	reopens   bool       // it is to end, and another Recorder continues its log
	tasks     []func(*seglog.Log)
	health    health
	rounds    map[string]rounds // by rendition
	removing  uint64            // log files up to this one are being removed
	removed   uint64            // and up to this one the publisher has forgotten
}

// Put records segments of a rendition, and its state. urgent: the state is not to wait for the channel's
// turn to be synced. A segment whose number was recorded before replaces the earlier one whole.
func (r *Recorder) Put(segments []Segment, s RenditionState, urgent bool) {
	list := make([]pending, len(segments))
	for i := range segments {
		s := &segments[i]
		is := s.State
		if is.Epoch == r.channel.Epoch {
			is.Epoch = ""
		}
		list[i] = pending{epoch: cmp.Or(is.Epoch, r.channel.Epoch), init: s.Init, media: s.Media, published: s.Published, entry: seglog.Entry{
			Stream: r.streamFor(s.Rendition, s.Number), Number: s.Number, Date: s.Date, Duration: s.Duration, Blob: s.InitName, Promised: s.Media != nil, Meta: encode(is),
		}}
	}
	r.backlog.put(list, state{key: renditionKey + s.Name, value: encode(s), reserved: Reserved{s.Name, s.Reservation}, urgent: urgent})
	r.stir()
}

// PutChannel records the state of the channel.
func (r *Recorder) PutChannel(s ChannelState) { r.putState(channelKey, encode(s)) }

// PutRanges records the date ranges of the channel.
func (r *Recorder) PutRanges(s daterange.State) { r.putState(rangesKey, encode(s)) }

// PutDepth records how long the channel keeps its media.
func (r *Recorder) PutDepth(s DepthState) { r.putState(depthKey, encode(s)) }

func (r *Recorder) putState(key string, value []byte) {
	r.backlog.put(nil, state{key: key, value: value, urgent: true})
	r.stir()
}

// Yield releases media that wait for a disk that is behind: memory is short.
func (r *Recorder) Yield() { r.backlog.yield(SlowAfter) }

// DropQueued is Yield however little the disk is behind.
func (r *Recorder) DropQueued() { r.backlog.yield(0) }

// KeepsUp reports whether the disk takes the channel's segments in time. r may be nil.
func (r *Recorder) KeepsUp() bool {
	if r == nil {
		return false
	}
	h, _, _ := r.status()
	return h.state <= StateOK
}

// Queued returns how many bytes of media wait for the disk.
func (r *Recorder) Queued() int64 {
	_, bytes := r.backlog.behind()
	return bytes
}

// Discard ends the Recorder of a channel that is gone, and has its files removed.
func (r *Recorder) Discard() {
	r.backlog.clear()
	r.mu.Lock()
	r.discarded = true
	r.mu.Unlock()
	r.stir()
}

// SetAside is Discard for a recording of another installation, whose files stay under another name.
func (r *Recorder) SetAside() {
	r.mu.Lock()
	r.foreign = true
	r.mu.Unlock()
	r.Discard()
}

// Reopen ends a Recorder when it has written all that it got, and restores its channel as [Store.Restore] does. It waits
// for the disk. The error is [ErrEnded] if the Store has stopped meanwhile.
func (s *Store) Reopen(r *Recorder, c Channel) (*Restored, error) {
	r.mu.Lock()
	r.reopens = true
	r.mu.Unlock()
	r.stir()
	<-r.ended
	s.mu.Lock()
	stopped := s.ctx == nil || s.ctx.Err() != nil
	s.mu.Unlock()
	if stopped {
		return nil, ErrEnded
	}
	from, err := s.Restore(c)
	if err == nil {
		from.Clean = r.clean
	}
	return from, err
}

// Durable reports whether there is a log to read from.
func (r *Recorder) Durable() bool { return r.disk.Load() != nil }

// ReadBody implements [Source].
func (r *Recorder) ReadBody(ref seglog.Ref, w io.Writer) error {
	if l := r.disk.Load(); l != nil {
		return l.ReadBody(ref, w)
	}
	return seglog.ErrGone
}

// Link makes hard links to the log files that are wanted in a new directory, and returns which there
// were. It waits for the disk.
func (r *Recorder) Link(dir string, wanted func(seglog.FileInfo) bool) (files []seglog.FileInfo, err error) {
	done := make(chan error, 1)
	r.do(func(l *seglog.Log) {
		var ids []uint64
		for _, f := range l.Files() {
			if wanted(f) {
				ids = append(ids, f.ID)
			}
		}
		err := l.LinkTo(dir, ids)
		// Only now are the sizes final: the file that was being written has got its seal.
		files = slices.DeleteFunc(l.Files(), func(f seglog.FileInfo) bool { return !slices.Contains(ids, f.ID) })
		done <- err
	})
	select {
	case err = <-done:
	case <-r.ended:
		select {
		case err = <-done:
		default:
			return nil, ErrEnded
		}
	}
	return files, err
}

// do has a task done, soon, by the goroutine that writes to the log.
func (r *Recorder) do(task func(*seglog.Log)) {
	r.mu.Lock()
	r.tasks = append(r.tasks, task)
	r.mu.Unlock()
	r.stir()
}

// doTasks does the tasks there are. Those that are left when the log is closed get its error.
func (r *Recorder) doTasks(l *seglog.Log) {
	r.mu.Lock()
	tasks := r.tasks
	r.tasks = nil
	r.mu.Unlock()
	for _, task := range tasks {
		task(l)
	}
}

func (r *Recorder) stir() {
	loop.Wake(r.wake)
}

// run writes until ctx is done, and then what is left.
func (r *Recorder) run(ctx context.Context) {
	if r.before != nil {
		<-r.before.ended
		r.before = nil
	}
	again := time.NewTimer(0)
	defer again.Stop()
	var turn *Turn // nil: it asked for none
	endTurn := func() {
		if turn != nil {
			r.turns.End(turn)
			turn = nil
		}
	}
	defer endTurn()
	for {
		var begins <-chan struct{}
		if turn != nil {
			begins = turn.Begins
		}
		last, now := false, false
		select {
		case <-ctx.Done():
			last = true
		case <-r.wake:
		case <-again.C:
		case <-begins:
			now = true
		}
		r.mu.Lock()
		discarded, foreign, reopens := r.discarded, r.foreign, r.reopens
		r.mu.Unlock()
		if discarded {
			r.removeAll(foreign)
			return
		}
		if last || reopens {
			endTurn()
			r.finish(r.writeAll())
			return
		}
		if turn == nil && r.waits() {
			turn = r.turns.Ask()
			select {
			case <-turn.Begins:
				now = true
			default:
			}
		}
		// Also where its turn has come: what a round begins with waits for the channel's lock,
		// and so until viewers see what is to be written.
		if turn != nil && r.writeAhead() && !now {
			continue
		}
		more, ok := r.writeBatch()
		if now {
			endTurn()
		}
		switch {
		case !ok:
			again.Reset(retryEvery)
		case more && r.waits():
			r.stir()
		}
	}
}

// waits reports whether there is anything that has to be synced.
func (r *Recorder) waits() bool { return len(r.batch) > 0 || r.backlog.waits() }

// finish closes the log. ok: everything that was published is in it.
func (r *Recorder) finish(ok bool) {
	defer r.backlog.clear()
	l := r.disk.Load()
	if l == nil {
		r.clean = ok
		return
	}
	if err := l.Close(); err != nil {
		r.log.Warn("cannot close the channel's log on disk", "error", err)
		ok = false
	}
	r.clean = ok
	r.doTasks(l)
}

// removeAll closes the log of a channel that is gone, and removes its files. Foreign ones it moves aside.
func (r *Recorder) removeAll(foreign bool) {
	r.backlog.putBack(r.batch, nil)
	r.batch = nil
	defer r.backlog.clear()
	r.clean = true
	if l := r.disk.Load(); l != nil {
		_ = l.Close() // it is deleted
		r.doTasks(l)
	}
	r.markBehind(false)
	if foreign {
		r.moveAside()
		return
	}
	if err := r.dir.removeLog(r.channel.Name); err != nil {
		r.log.Warn("cannot remove the files of a channel that is gone", "error", err)
	}
}

func (r *Recorder) moveAside() {
	dir, err := r.dir.moveAside(r.channel.Name, "foreign")
	if err != nil { // the next log of that name tries again
		r.log.Warn("cannot move another installation's recording aside", "error", err)
		return
	}
	r.log.Warn("store.dir has another installation's recording of this channel: it is moved aside, and stays until you delete it", "dir", dir)
}

// writeAll puts everything that waits on disk. false: the disk did not take it.
func (r *Recorder) writeAll() bool {
	for {
		if more, ok := r.writeBatch(); !more || !ok {
			return ok
		}
	}
}

// writeBatch makes one batch durable, and reports whether there may be more. ok: the disk took it.
func (r *Recorder) writeBatch() (more, ok bool) {
	l := r.disk.Load()
	if l == nil {
		var err error
		if l, err = r.dir.newLog(r.channel); err != nil {
			r.note(err)
			return false, false
		}
		r.disk.Store(l)
	}
	r.doTasks(l)
	var batch []pending
	var states []state
	var reserved []Reserved
	r.publisher.BeginWrite(func() []Reserved {
		batch, states = r.backlog.take(r.batch)
		r.batch = nil
		for i := range states {
			if states[i].reserved.Rendition != "" {
				reserved = append(reserved, states[i].reserved)
			}
		}
		return reserved
	})
	if len(batch) == 0 && len(states) == 0 {
		return false, true
	}
	held, err := r.sync(l, batch, states)
	if err != nil {
		r.backlog.putBack(batch, states)
		r.note(err)
		return true, false
	}
	written := make([]Written, len(batch))
	for i := range batch {
		p := &batch[i]
		p.release()
		written[i] = Written{Number: p.entry.Number, Epoch: p.epoch, Media: p.entry.Body}
		written[i].Rendition, _ = parseStream(p.entry.Stream)
		r.m.delay.Observe(time.Since(p.published).Seconds())
	}
	r.publisher.EndWrite(written, reserved)
	r.backlog.done(held)
	r.note(nil)
	if since, _ := r.backlog.behind(); len(batch) > 0 && since.IsZero() {
		r.markBehind(false)
	}
	return true, true
}

// markBehind tells the next process whether the log lacks segments. A disk that is broken or read-only takes no mark
// either, which its health reports.
func (r *Recorder) markBehind(behind bool) {
	if r.marked != behind && r.dir.markBehind(r.channel.Name, behind) == nil {
		r.marked = behind
	}
}

// remove removes the oldest log file. The publisher forgets what is in it first, so that nothing refers to
// it when it goes.
func (r *Recorder) remove(f seglog.FileInfo, reason string) {
	r.mu.Lock()
	if f.ID <= r.removing {
		r.mu.Unlock()
		return // it is on its way
	}
	again := f.ID <= r.removed // it could not be removed
	r.removing, r.removed = f.ID, max(r.removed, f.ID)
	r.mu.Unlock()
	r.publisher.Forget(f.ID)
	if reason != removedByTime && !again {
		r.faults.Of("early removal", r.channel.Name).Info(r.log, "removing media before their time for want of room (store.max, store.keep_free, channels.*.dvr_max)", "reason", reason, "age", time.Since(f.Last).Round(time.Second), "bytes", f.Bytes)
	}
	r.do(func(l *seglog.Log) {
		files := l.Files()
		if len(files) == 0 || files[0].ID > f.ID {
			return // it was removed already
		}
		switch err := l.Remove(f.ID); {
		case errors.Is(err, seglog.ErrClosed):
			return // the end: another time
		case err != nil:
			r.mu.Lock()
			r.removing = min(r.removing, files[0].ID-1) // the oldest is the next to go
			r.mu.Unlock()
			if !again {
				r.faults.Of("stuck file", r.channel.Name).Warn(r.log, "cannot remove a file of the channel's log, retrying", "file", f.ID, "error", err)
			}
			return
		}
		r.m.removed.WithLabelValues(reason).Add(float64(f.Bytes))
	})
}

// Files returns the files of the log, the oldest first.
func (r *Recorder) Files() []seglog.FileInfo {
	r.mu.Lock()
	discarded := r.discarded
	r.mu.Unlock()
	if l := r.disk.Load(); l != nil && !discarded {
		return slices.Clone(l.Files())
	}
	return nil
}

// note notes how the last batch ended, and logs where that is news.
func (r *Recorder) note(err error) {
	r.mu.Lock()
	was := r.health
	r.health.note(err)
	now := r.health
	r.mu.Unlock()
	now.tell(was, r.log)
	if since, _ := r.backlog.behind(); err != nil && !since.IsZero() && r.Durable() {
		r.markBehind(true)
	}
}

// status returns how the channel's disk does. One that has been at the same batch for long is slow.
func (r *Recorder) status() (h health, behind time.Duration, bytes int64) {
	since, bytes := r.backlog.behind()
	r.mu.Lock()
	h = r.health
	r.mu.Unlock()
	if !since.IsZero() {
		behind = time.Since(since)
	}
	if h.state <= StateOK && behind > SlowAfter && behind > SlowAfter+r.turns.lap() { // many channels are no slow disk
		h.state, h.since = StateSlow, since.Add(SlowAfter)
	}
	return h, behind, bytes
}
