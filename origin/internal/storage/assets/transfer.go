package assets

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"syscall"
	"time"

	"weir/internal/storage/seglog"
	"weir/origin/internal/storage/recording"
)

const (
	// pausedFor is how long an unfinished copy waits for the other origin.
	pausedFor = time.Hour
	// maxPaused is how many unfinished copies are kept on disk.
	maxPaused = 16
	// entryBytes is about what a log takes for a segment beside its media.
	entryBytes = 512
)

// A transfer copies a programme of the other origin, one segment after the other, into a log of its own. Its
// directory gets a programme's name when all is durable; the next process removes one that has not.
type transfer struct {
	l   *Library
	of  ref
	is  manifest // Segments and Bytes count down
	dir string

	rendition int    // index of the one that is being copied
	next      uint64 // the least number of it that is not copied
	inits     map[string]bool
	bytes     int64     // that Library.copying counts for it
	pausedAt  time.Time // guarded by Library.mu
}

// fromPeer is an error that leaves what was copied intact.
type fromPeer struct{ error }

func (e fromPeer) Unwrap() error { return e.error }

// transferOf returns the transfer of a programme that was paused, or a new one.
func (l *Library) transferOf(ctx context.Context, from remote, c ref) (*transfer, error) {
	if paused := l.takePaused(func(t *transfer) bool { return t.of == c }); paused != nil {
		return paused[0], nil
	}
	t := &transfer{l: l, of: c, dir: l.dir(c.Name + copyMark + newID() + partSuffix), inits: map[string]bool{}}
	if err := from.json(ctx, t.path(), &t.is); err != nil {
		return nil, err
	}
	if err := t.is.check(c); err != nil {
		return nil, invalid(err)
	}
	if from.name != "" {
		return t, l.opts.Store.TakeIfFree(ctx, 0, t.rest())
	}
	return t, l.opts.Store.Fits(ctx, t.rest())
}

func (t *transfer) path() string { return "/asset/" + t.of.Name + "/" + t.of.ID }

// rest returns about how many bytes are still to be written.
func (t *transfer) rest() int64 { return t.is.Bytes + t.is.Segments*entryBytes }

func (t *transfer) count(n int64) {
	t.bytes += n
	t.l.copying.Add(n)
}

// run copies what is left and publishes the programme, or else pauses or abandons the transfer.
func (t *transfer) run(ctx context.Context, from remote) error {
	log, _, err := seglog.Open(seglog.Options{FS: t.l.fs, Dir: t.dir, VerifyBytes: -1})
	if err == nil {
		err = t.copyAll(ctx, from, log)
		if closed := log.Close(); closed != nil && (err == nil || errors.As(err, new(fromPeer))) {
			err = closed
		}
		t.count(-t.bytes)
		for _, f := range log.Files() {
			t.count(f.Bytes)
		}
	}
	if err == nil {
		err = t.publish(log.Files(), t.l.install)
	}
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(fromPeer)) && !errors.Is(err, errGone):
		t.pause()
		return err
	}
	t.abandon()
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("the disk is full; free some room, or raise store.keep_free so that old media make room: %w", err)
	}
	if _, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("store.dir: %w", err)
	}
	return err
}

func (t *transfer) copyAll(ctx context.Context, from remote, log *seglog.Log) error {
	for t.rendition < len(t.is.Renditions) {
		r := t.is.Renditions[t.rendition]
		t.next = max(t.next, r.First)
		var list []listedSegment
		if t.next <= r.Last {
			if err := from.json(ctx, fmt.Sprintf("%s/%s/list/%d", t.path(), r.Name, t.next), &list); err != nil {
				return fromPeer{err}
			}
		}
		if len(list) == 0 {
			t.rendition, t.next = t.rendition+1, 0
		}
		for i := range list {
			s := &list[i]
			if err := s.check(t.next, r.Last); err != nil {
				return invalid(err)
			}
			if t.is.Segments == 0 || s.Size > t.is.Bytes {
				return invalid(errors.New("it lists more segments or bytes than it announced"))
			}
			if !t.l.lacks(t.of) {
				return errors.New("it was removed or replaced meanwhile")
			}
			if err := t.copySegment(ctx, from, log, r.Name, s); err != nil {
				return fmt.Errorf("segment %d of %s: %w", s.Number, r.Name, err)
			}
			t.next, t.is.Segments, t.is.Bytes = s.Number+1, t.is.Segments-1, t.is.Bytes-s.Size
		}
	}
	if t.is.Segments > 0 {
		return invalid(fmt.Errorf("%d segments that it announced are missing", t.is.Segments))
	}
	return nil
}

// copySegment writes a segment to the log. A transfer that was paused at it announces it again, and the log keeps
// one of the two.
func (t *transfer) copySegment(ctx context.Context, from remote, log *seglog.Log, rendition string, s *listedSegment) error {
	meta, err := json.Marshal(recording.SegmentState{Timeline: s.Timeline, Epoch: s.Epoch, Ext: s.Ext, Slew: s.Slew, Tags: s.Tags})
	if err != nil {
		return err
	}
	at := t.path() + "/" + rendition
	var inits map[string][]byte
	if s.Init != "" && !t.inits[s.Init] {
		raw, err := from.bytes(ctx, at+"/init/"+s.Init, seglog.MaxBlob)
		if err != nil {
			return fromPeer{err}
		}
		inits = map[string][]byte{s.Init: raw}
	}
	size := s.Size + int64(2*len(meta)+len(inits[s.Init])) + entryBytes
	take := t.l.opts.Store.Take
	if from.name != "" {
		take = t.l.opts.Store.TakeIfFree
	}
	if err := take(ctx, size, t.rest()); err != nil && ctx.Err() != nil {
		return fromPeer{err}
	} else if err != nil {
		return err
	}
	t.count(size)
	announce := func(promised bool) error {
		e := seglog.Entry{Stream: rendition, Number: s.Number, Date: time.Unix(0, s.Date), Duration: s.Duration, Blob: s.Init, Meta: meta, Promised: promised}
		t.inits[s.Init] = true // if the log fails, the transfer is abandoned
		return log.Announce(nil, []seglog.Entry{e}, inits)
	}
	if s.Gap {
		return announce(false)
	}
	fetched := from.media(ctx, fmt.Sprintf("%s/media/%d", at, s.Number), s, func(bytes iter.Seq[[]byte]) {
		if err = announce(true); err == nil {
			_, err = log.Body(rendition, s.Number, s.Size, bytes)
		}
	})
	switch {
	case errors.Is(fetched, errDamaged):
		t.l.faults.Of("damaged asset", t.of.Name).Warn(t.l.opts.Log, "a segment of an asset is damaged on the other origin's disk: it is a gap in the copy", "asset", t.of.Name, "rendition", rendition, "segment", s.Number)
		return announce(false)
	case fetched != nil:
		return fromPeer{fetched}
	}
	return err
}

// publish makes a programme of the log, whose files are durable, and hands it to install.
func (t *transfer) publish(files []seglog.FileInfo, install func(*programme) error) error {
	l, is := t.l, t.is.description
	is.Copied, is.Files = true, nil
	for _, f := range files {
		is.Files = append(is.Files, fileDescription{f.ID, f.Bytes})
	}
	if err := l.writeDescription(t.dir, &is); err != nil {
		return err
	}
	dir := l.newDir(t.of.Name)
	if _, err := l.fs.ReadDir(dir); !errors.Is(err, fs.ErrNotExist) { // it has something that could not be read
		dir = l.dir(t.of.Name + copyMark + newID())
	}
	if err := l.fs.Rename(t.dir, dir); err != nil {
		return err
	}
	t.dir = dir
	if err := l.fs.SyncDir(l.root); err != nil { // it is whole under either name
		l.faults.Any("copy").Warn(l.opts.Log, "the copy of an asset may have to be made again after a power cut (store.dir)", "asset", t.of.Name, "error", err)
	}
	if err := install(l.newProgramme(dir, is)); err != nil {
		return err
	}
	t.count(-t.bytes)
	return nil
}

// pause keeps the transfer for a later try. If too many wait, it gives way to them: they have more to lose.
func (t *transfer) pause() {
	l := t.l
	l.mu.Lock()
	was := l.paused[t.of.Name] // of a programme that had the name before
	if was == nil && len(l.paused) >= maxPaused {
		was = t
	} else {
		l.paused[t.of.Name], t.pausedAt = t, time.Now()
	}
	l.mu.Unlock()
	if was != nil {
		was.abandon()
	}
}

// takePaused returns the paused transfers that match, which are the caller's from now on.
func (l *Library) takePaused(match func(*transfer) bool) (list []*transfer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, t := range l.paused {
		if match(t) {
			list = append(list, t)
			delete(l.paused, name)
		}
	}
	return list
}

// abandon removes the files, or leaves that to expireTransfers.
func (t *transfer) abandon() {
	l := t.l
	err := l.removeDir(t.dir)
	if err == nil {
		t.count(-t.bytes)
		return
	}
	l.faults.Of("abandon", t.of.Name).Warn(l.opts.Log, "cannot remove the unfinished copy of an asset, retrying", "asset", t.of.Name, "error", err)
	l.mu.Lock()
	l.abandoned = append(l.abandoned, t)
	l.mu.Unlock()
}

// expireTransfers removes the files of transfers that will not go on.
func (l *Library) expireTransfers(now time.Time) {
	list := l.takePaused(func(t *transfer) bool { return now.Sub(t.pausedAt) > pausedFor })
	l.mu.Lock()
	list, l.abandoned = append(list, l.abandoned...), nil
	l.mu.Unlock()
	for _, t := range list {
		t.abandon()
	}
}
