package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/storage/seglog"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/storage/dvr"
)

const (
	// stragglers is how long a pack waits for a rendition that has not finished its period. What comes later
	// makes a pack of its own.
	stragglers = 30 * time.Second
	retryEvery = 5 * time.Second
	// perRendition bounds the segments of a rendition in one pack.
	perRendition = 2000
	// diskAttempts is how often the disk may fail to read a segment before that becomes a gap.
	diskAttempts = 3
)

// An uploader brings the segments of one channel into the bucket, period by period. Its place in each rendition is
// the hold of that rendition's index, which the channel records on disk.
type uploader struct {
	a       *Archive
	c       Channel
	period  time.Duration
	removed bool // its archive was; of review alone

	busy atomic.Bool // run is under way, and has what follows for itself

	notBefore time.Time
	missing   time.Time // since when a follower has found nothing of its leader's; zero: it has
	marked    bool      // the bucket knows the channel's depth
	most      int       // segments of a rendition in a pack
	failures  map[seglog.Ref]int
}

func newUploader(a *Archive, c Channel) *uploader {
	return &uploader{a: a, c: c, period: period(c.Depth), most: perRendition, failures: map[seglog.Ref]int{}}
}

// review does what needs no bucket, and returns for how long the oldest upload has been due.
func (u *uploader) review(now time.Time) (behind time.Duration) {
	if u.c.removed() {
		if !u.removed {
			_, at := u.c.Standing()
			u.removed = true
			u.a.Remove(&u.c, at)
		}
		return 0
	}
	for _, r := range u.c.renditions() {
		if n := r.Index.TakeForfeited(); n > 0 {
			u.lose(r.Name, n, errors.New("it had no room or failed (store.max, store.keep_free, channels.*.dvr_max)"))
		}
		for {
			from := r.Index.Held()
			s, _, ok := r.From(from)
			if !ok || now.Sub(s.Published) <= u.c.Depth {
				break
			}
			r.Index.Release(from, s.Number+1) // retention would delete it
		}
	}
	if start, ok := u.nextPeriod(); ok {
		return max(0, now.Sub(start.Add(u.period)))
	}
	return 0
}

func (u *uploader) lose(rendition string, segments int, why error) {
	u.a.opts.Metrics.lost.Add(float64(segments))
	u.a.faults.Of("lost", u.c.Name).Error(u.a.opts.Log, "the disk lost segments before they were uploaded: the archive has a hole",
		"channel", u.c.Name, "rendition", rendition, "segments", segments, "error", why)
}

// nextPeriod returns the start of the first period that has segments to upload. Those that a fast clock has dated come
// first, or their renditions would wait for ever behind the others.
func (u *uploader) nextPeriod() (start time.Time, ok bool) {
	ahead := func(t time.Time) bool { return time.Until(t) > overhang }
	for _, r := range u.c.renditions() {
		s, _, has := r.From(r.Index.Held())
		if has && (!ok || ahead(s.Date) && !ahead(start) || ahead(s.Date) == ahead(start) && s.Date.Before(start)) {
			start, ok = s.Date, true
		}
	}
	return start.Truncate(u.period), ok
}

// due reports whether run may have something to do.
func (u *uploader) due(now time.Time) bool {
	if u.busy.Load() || u.c.Disk == nil || u.c.removed() {
		return false
	}
	if !u.a.bucket.writable() {
		u.missing = time.Time{} // the leader gets its time anew
		return false
	}
	_, ok := u.overPeriod(now)
	return ok && !now.Before(u.notBefore)
}

// overPeriod is nextPeriod unless that is the present one. A period far in the future has the dates of a clock that
// was set back since, and must not hold up the rest. Nor does a channel wait that moves: its next origin needs all of it.
func (u *uploader) overPeriod(now time.Time) (start time.Time, ok bool) {
	start, ok = u.nextPeriod()
	return start, ok && (now.Sub(start).Abs() >= u.period || u.c.FirstOwn() == NoneOwn)
}

// A batch is what this origin has of one period.
type batch struct {
	start time.Time
	runs  []run // by name
}

// A run is what a batch has of one rendition.
type run struct {
	r        *live.Rendition
	from, to uint64 // its hold before and after the upload
	segments []dvr.Stored
}

// collect returns the next batch; nil: none is complete.
func (u *uploader) collect(now time.Time) *batch {
	start, ok := u.overPeriod(now)
	if !ok {
		return nil
	}
	b, until, all := &batch{start: start}, start.Add(u.period), u.c.renditions()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		r := all[name]
		x, latest := run{r: r, from: r.Index.Held()}, r.Live.Latest()
		complete := true
		for x.to = x.from; len(x.segments) < u.most; {
			s, written, ok := r.From(x.to)
			if ok && (s.Date.Before(start) || !s.Date.Before(until)) {
				break
			}
			if !ok || !written {
				complete = !ok && (latest.Over || latest.Gone || !latest.Edge.Before(until))
				break
			}
			x.segments, x.to = append(x.segments, s), s.Number+1
		}
		if !complete && now.Sub(until) < stragglers {
			return nil
		}
		if len(x.segments) > 0 {
			b.runs = append(b.runs, x)
		}
	}
	if len(b.runs) == 0 {
		return nil
	}
	return b
}

// run uploads batches while there are any. Channels take turns, batch by batch.
func (u *uploader) run(ctx context.Context) {
	for !u.c.removed() && u.collect(time.Now()) != nil {
		select {
		case u.a.slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		var pause time.Duration
		var err error
		if b := u.collect(time.Now()); b != nil && !u.c.removed() { // anew: the turn may have been long in coming
			pause, err = u.store(ctx, b)
		}
		<-u.a.slots
		if err != nil && ctx.Err() == nil {
			u.a.opts.Metrics.failures.WithLabelValues(failedUpload).Inc()
			u.a.faults.Any("upload").Among(u.c.Name).Warn(u.a.opts.Log, "cannot upload to the archive (store.s3), retrying", "channel", u.c.Name, "error", explained(err))
		}
		if err != nil {
			pause, u.missing = retryEvery, time.Time{}
		}
		if pause > 0 {
			u.notBefore = time.Now().Add(pause)
			return
		}
	}
}

// store uploads what the bucket lacks of a batch, and lets the disk forget it. A follower may return a pause
// instead, after which it looks again.
func (u *uploader) store(ctx context.Context, b *batch) (pause time.Duration, err error) {
	there, err := u.uploaded(ctx, b)
	if err != nil {
		return 0, err
	}
	x, bodies := u.indexOf(b, there)
	if len(x.Renditions) == 0 {
		u.missing = time.Time{}
	} else if u.leavesToLeader(b) {
		return max(2*time.Second, u.period/10), nil
	} else if err := u.upload(ctx, x, bodies); err != nil {
		return 0, err
	}
	if err := u.confirm(ctx, b); err != nil {
		return 0, err
	}
	for _, x := range b.runs {
		for i := range x.segments {
			if s := &x.segments[i]; !s.Gap && u.unreadable(s) {
				u.lose(x.r.Name, 1, fmt.Errorf("segment %d or its init segment cannot be read (store.dir)", s.Number))
			}
		}
		x.r.Index.Release(x.from, x.to)
	}
	clear(u.failures)
	u.most = perRendition
	return 0, nil
}

// uploaded returns the packs that may have segments of a batch.
func (u *uploader) uploaded(ctx context.Context, b *batch) ([]*pack, error) {
	list, err := u.a.listing(ctx, hourPrefix(u.c.Name, b.start), fresh)
	if err != nil {
		return nil, err
	}
	return u.a.packs(ctx, u.c.Name, slices.DeleteFunc(slices.Clone(list), func(p reference) bool {
		return !slices.ContainsFunc(b.runs, func(x run) bool {
			first, last := &x.segments[0], &x.segments[len(x.segments)-1]
			return p.start <= last.Date.UnixMilli() && p.end > first.End().UnixMilli()
		})
	}))
}

// leavesToLeader reports whether this origin follows, and its leader may still upload the batch. A leader that keeps
// up with its channels gives each a turn within a period.
func (u *uploader) leavesToLeader(b *batch) bool {
	if leads, _ := u.c.Standing(); leads {
		return false
	}
	if u.missing.IsZero() {
		u.missing = time.Now()
	}
	return time.Since(later(u.missing, b.start.Add(u.period))) < u.period+2*stragglers
}

func (u *uploader) unreadable(s *dvr.Stored) bool {
	return u.failures[s.Body] >= diskAttempts || lacksInit(s)
}

// indexOf returns the index of those segments that no pack has, and where their media are on disk.
func (u *uploader) indexOf(b *batch, there []*pack) (x *index, bodies []seglog.Ref) {
	x = newIndex(u.c.View)
	for _, run := range b.runs {
		r := newIndexRendition(run.r)
		for i := range run.segments {
			s := &run.segments[i]
			gap := s.Gap || u.unreadable(s)
			if slices.ContainsFunc(there, func(p *pack) bool {
				e := p.find(r.Name, s.Epoch, s.Number)
				return e != nil && (gap || e.hasMedia())
			}) {
				continue
			}
			if !gap {
				bodies = append(bodies, s.Body)
			}
			r.Segments = append(r.Segments, x.segment(s, gap))
		}
		if len(r.Segments) > 0 {
			x.Renditions = append(x.Renditions, r)
		}
	}
	return x, bodies
}

// upload writes a pack, after the keys that lead to it.
func (u *uploader) upload(ctx context.Context, x *index, bodies []seglog.Ref) error {
	text, id, err := x.encode()
	if err != nil {
		return err
	}
	if len(text) > maxIndex {
		u.most = max(1, u.most/4)
		return fmt.Errorf("an index would have %d bytes, and at most %d are read: the next has fewer segments", len(text), maxIndex)
	}
	if !u.marked { // retention finds the channel by it
		if err := u.mark(ctx); err != nil {
			return err
		}
	}
	if _, err := inParallel(append(x.references(u.c.Name, id), ownersPrefix(u.c.Name)+u.a.opts.Owners.ID), func(key string) (any, error) { return nil, u.a.bucket.touch(ctx, key) }); err != nil {
		return err
	}
	size := int64(len(text)) + 1
	for _, at := range bodies {
		size += at.Size
	}
	r, w := io.Pipe()
	read := make(chan error, 1)
	go func() {
		err := u.write(w, text, bodies)
		w.CloseWithError(err)
		read <- err
	}()
	defer context.AfterFunc(ctx, func() { r.Close() })()
	err = u.a.bucket.put(ctx, id.key(u.c.Name), r, size)
	r.Close()
	if diskErr := <-read; diskErr != nil && !errors.Is(diskErr, io.ErrClosedPipe) {
		return fmt.Errorf("store.dir: %w", diskErr)
	}
	if err != nil {
		return err
	}
	u.a.cache.Forget(id.key(u.c.Name)) // it may have replaced a damaged one
	u.a.opts.Metrics.uploaded.Add(float64(size))
	return u.mark(ctx) // retention may have found the channel without packs meanwhile
}

// write writes the bytes of a pack. The disk knows that media are intact only after it has delivered them, so one
// more byte follows the last: without it the bucket does not take the pack.
func (u *uploader) write(w io.Writer, index []byte, bodies []seglog.Ref) error {
	if _, err := w.Write(index); err != nil {
		return err
	}
	for _, at := range bodies {
		err := u.c.Disk.ReadBody(at, w)
		switch {
		case err == nil:
			continue
		case errors.Is(err, seglog.ErrDamaged):
			u.failures[at] = diskAttempts
		case !errors.Is(err, io.ErrClosedPipe):
			u.failures[at]++
		}
		return err
	}
	_, err := w.Write([]byte{'\n'})
	return err
}

// mark has the bucket say the channel's depth. Where it says another too, [Archive.settleDepth] decides.
func (u *uploader) mark(ctx context.Context) error {
	m, err := u.a.marker(ctx, u.c.Name, fresh)
	key := depthKey(u.c.Name, u.c.Depth)
	if err == nil && !slices.Contains(m.keys, key) {
		err = u.a.bucket.touch(ctx, key)
		u.a.cache.Forget(markerPrefix(u.c.Name))
	}
	u.marked = err == nil
	return err
}

// confirm has viewers of this origin find a batch in the bucket from now on, before the disk forgets it.
func (u *uploader) confirm(ctx context.Context, b *batch) error {
	if m, err := u.a.marker(ctx, u.c.Name, listingAge); err != nil || m.depth == 0 {
		if err := u.mark(ctx); err != nil {
			return err
		}
	}
	if _, err := u.a.listing(ctx, hourPrefix(u.c.Name, b.start), fresh); err != nil {
		return err
	}
	for _, x := range b.runs {
		for i := range x.segments {
			u.a.cache.Forget(numberPrefix(u.c.Name, x.r.Name, x.segments[i].Epoch, x.segments[i].Number))
		}
	}
	return nil
}
