package recording

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/storage/seglog"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/pushed"
)

// A Live is a live channel as its recorder sees it. The recorder holds its lock for the other methods.
type Live interface {
	sync.Locker
	// Renditions returns its renditions. They are valid until it is unlocked.
	Renditions() []Rendition
	// Depth returns how far back its DVR goes. A removed channel has none.
	Depth() (dvr time.Duration, removed bool)
	// Reserved reports that more media sequence numbers may be used now.
	Reserved(now time.Time)
}

// A Rendition is a rendition of a [Live] channel.
type Rendition struct {
	Name    string
	Log     []*live.Segment // those in memory, by number
	View    *live.Rendition // with the index of the others
	Numbers *Numbers
	Longest time.Duration // of its playlist, so far
}

// RecordLive is [Store.Record] for a live channel, whose lock the caller holds.
func (s *Store) RecordLive(c Channel, channel Live, from *Restored) *Recorder {
	l := &ledger{Live: channel}
	l.recorder = s.Record(c, l, from)
	return l.recorder
}

// A ledger notes in a live channel which of its segments and reservations the disk has. It implements [Publisher].
type ledger struct {
	Live
	recorder *Recorder
	deleted  uint64 // number of the newest log file whose segments were deleted
}

func named(all []Rendition, name string) *Rendition {
	return &all[slices.IndexFunc(all, func(r Rendition) bool { return r.Name == name })]
}

func (l *ledger) BeginWrite(take func() []Reserved) {
	l.Lock()
	defer l.Unlock()
	all := l.Renditions()
	for _, x := range take() {
		named(all, x.Rendition).Numbers.writing = new(x.Reservation)
	}
}

func (l *ledger) EndWrite(segments []Written, reserved []Reserved) {
	now := time.Now()
	l.Lock()
	defer l.Unlock()
	all := l.Renditions()
	for _, x := range l.recorder.Current(segments) {
		r := named(all, x.Rendition)
		onDisk := !x.Media.IsZero() && x.Media.File > l.deleted // its file may have been removed already, to make room
		i, inMemory := slices.BinarySearchFunc(r.Log, x.Number, func(s *live.Segment, n uint64) int { return cmp.Compare(s.Number, n) })
		if inMemory && r.Log[i].Epoch == x.Epoch {
			r.Log[i].Recorded = true
			if onDisk {
				r.Log[i].Disk.Store(&x.Media)
			}
		} else if onDisk {
			r.View.Index.SetBody(x.Number, x.Epoch, x.Media)
		}
	}
	for _, x := range reserved {
		*named(all, x.Rendition).Numbers = Numbers{Durable: x.Reservation}
	}
	l.Reserved(now)
}

// depth is [Live.Depth] with what is held for a recording.
func (l *ledger) depth() (_ time.Duration, removed bool) {
	dvr, removed := l.Depth()
	if removed {
		return dvr, true
	}
	return l.recorder.Depth(dvr), false
}

func (l *ledger) Expire(now time.Time) (needed, available uint64) {
	l.Lock()
	defer l.Unlock()
	lower := func(least *uint64, file uint64) {
		if file != 0 && (*least == 0 || file < *least) {
			*least = file
		}
	}
	depth, removed := l.depth()
	for _, r := range l.Renditions() {
		index := r.View.Index
		if removed {
			index.Unhold()
		}
		index.Expire(now, depth, l.deleted)
		lower(&needed, index.OldestFile())
		lower(&available, index.OldestAvailable(now, r.View.Retention, r.Longest))
		for _, s := range r.Log { // all of them: segments written again after a failure are in files out of order
			if ref := s.Disk.Load(); ref != nil {
				lower(&needed, ref.File)
				lower(&available, ref.File) // its media may leave memory at any time
			}
		}
	}
	return needed, available
}

func (l *ledger) Forget(file uint64) {
	l.Lock()
	defer l.Unlock()
	l.deleted = max(l.deleted, file)
	depth, _ := l.depth()
	for _, r := range l.Renditions() {
		for _, s := range r.Log {
			if ref := s.Disk.Load(); ref != nil && ref.File <= file {
				s.Disk.Store(nil)
			}
		}
		r.View.Index.Expire(time.Now(), depth, l.deleted)
	}
}

// verifyRate is how many bytes a second [Recorder.Verify] reads at most.
const verifyRate = 64 << 20

// Verified counts what [Recorder.Verify] has read.
type Verified struct{ Segments, Bytes, Damaged int64 }

// Verify reads the media that only the disk has, newest first, and marks damaged segments as gaps before most viewers
// request them. Opening a log finds writes that a crash cut short, but not media that the disk corrupted later.
func (r *Recorder) Verify(ctx context.Context, view *live.Channel, renditions []*live.Rendition, sum *Verified) {
	for _, x := range renditions {
		for _, s := range x.Index.Stored() {
			err := r.ReadBody(s.Body, io.Discard)
			r.m.verified.WithLabelValues(resultOf(err)).Inc()
			if errors.Is(err, seglog.ErrDamaged) {
				sum.Damaged++
				view.MarkDamaged(x, s.Number, err)
			}
			sum.Segments, sum.Bytes = sum.Segments+1, sum.Bytes+s.Body.Size
			if !backoff.Sleep(ctx, time.Duration(float64(s.Body.Size)/verifyRate*float64(time.Second))) {
				return
			}
		}
	}
}

// SegmentOf returns a segment as it is recorded, with a reference on its media.
func SegmentOf(rendition string, seg *live.Segment, format pushed.Format) Segment {
	x := Segment{Rendition: rendition, Number: seg.Number, Date: seg.Date, Duration: seg.Duration, Published: seg.Listed, State: SegmentState{
		Timeline: seg.Timeline, Epoch: seg.Epoch, Ext: path.Ext(seg.Name), Slew: seg.Slew, Start: seg.Start, Timed: seg.Timed, Format: uint8(format), Listed: seg.Listed.UnixMilli(), Tags: seg.Tags,
	}}
	if seg.Init != nil && len(seg.Init.Raw) > 0 {
		x.InitName, x.Init = seg.Init.Name, seg.Init.Raw
	}
	if seg.Upload != nil && seg.Upload.Buffer.TryRef() {
		x.Media = seg.Upload.Buffer
	}
	return x
}
