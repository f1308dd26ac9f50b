package origin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"weir/internal/backoff"
	"weir/internal/cmaf"
	"weir/internal/seglog"
	"weir/internal/spool"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/pair"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/vod"
)

// retainEvery is how often expired files are removed from disk.
const retainEvery = 2 * time.Second

// StoreStatus returns the state of the disk that channels are recorded to.
func (o *Origin) StoreStatus() recording.Status {
	if o.store == nil {
		return recording.Status{State: recording.StateOff, Free: -1}
	}
	return o.store.Status()
}

// ClockWarnings tells operators that the machine's clock has jumped lately.
func (o *Origin) ClockWarnings() []string { return o.clock.Warnings() }

// ClockJumped returns how far the machine's clock has jumped, in sum, during the last d that origins have run on the
// Store. A downtime of more than five minutes counts as a jump ahead. What is erased at an age of d has to be older by that much.
func (o *Origin) ClockJumped(d time.Duration) time.Duration { return o.clock.Jumped(d) }

// record writes all channels to disk until stop is called. stop ends publishing, and waits for the disk for
// [recording.CloseTimeout] at most.
func (o *Origin) record(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	recorded, retained := make(chan struct{}), make(chan struct{})
	go func() { defer close(recorded); o.store.Run(ctx) }()
	go func() { defer close(retained); o.retain(ctx) }()
	return func() {
		now := time.Now()
		for _, c := range *o.channels.Load() {
			c.seal(now)
		}
		cancel()
		timeout := time.After(recording.CloseTimeout)
		<-recorded // Run returns within CloseTimeout
		wait(retained, timeout)
	}
}

// wait waits until a goroutine ends that uses the disk, which may hang.
func wait(ended <-chan struct{}, timeout <-chan time.Time) {
	select {
	case <-ended:
	case <-timeout:
	}
}

// retain removes expired files until ctx is done. It has a goroutine of its own because the disk may hang:
// publishing does not wait for it.
func (o *Origin) retain(ctx context.Context) {
	t := time.NewTicker(retainEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			o.clock.Save(true)
			return
		case now := <-t.C:
			files := o.store.Expire(now)
			o.assets.Expire(now, &files)
			o.store.MakeRoom(files)
			o.clock.Save(false)
		}
	}
}

// What a channel hands to its recorder, and how it implements [recording.Publisher], which the recorder calls.

// recordChannel records the channel's state.
func (pub *publication) recordChannel() {
	pub.revision++
	if pub.gate.Touch(); pub.recorder != nil {
		pub.recorder.PutChannel(pub.channelState())
	}
}

func (pub *publication) channelState() recording.ChannelState {
	s := recording.ChannelState{
		Epoch: pub.epoch, First: secondsSince2025(pub.since), Since: pub.since, Opened: pub.lines.Opened,
		CueDelay: pub.cues.Delay, CueKnown: pub.cues.Known,
		Timeline: pub.lines.Latest.Number, At: pub.lines.Latest.At, Timed: pub.lines.Latest.Timed, Date: pub.lines.Latest.Date,
	}
	if pub.rule != nil {
		s.Target, s.TargetChosen, s.TargetConfigured, s.Part = pub.rule.target, pub.rule.chosen, pub.rule.configured, pub.rule.part
	}
	if s.StateAt, s.Withdrawn = pub.stateAt, pub.view.Withdrawn(); pub.State() != StateLive {
		s.State = pub.State().String()
	}
	if x := pub.expected; x != nil {
		s.Expected = &recording.Expected{Paths: x.Paths, Media: x.Renditions, Captions: x.Captions, Variants: x.Variants}
	}
	if at := pub.holeAt.Load(); at != nil {
		s.HoleAt = *at
	}
	if s.Preambles = pub.preambles; pub.spliced {
		s.Air = new(pub.air)
	}
	return s
}

// maxRecordedConfig is the size of the largest decoder configuration that is recorded. A larger one is not
// compared after a restart.
const maxRecordedConfig = 4 << 10

// recordedTracks returns tracks as they are recorded.
func recordedTracks(tracks []cmaf.Track) []cmaf.Track {
	out := slices.Clone(tracks)
	for i := range out {
		if len(out[i].Config) > maxRecordedConfig {
			out[i].Config = nil
		}
	}
	return out
}

// recordRanges records the channel's date ranges.
func (pub *publication) recordRanges() {
	if pub.recorder != nil {
		pub.recorder.PutRanges(pub.ranges.State())
	}
}

// recordRendition records the segments published in this change, and the rendition's state with a reservation of
// its next media sequence numbers. need: how many of these are needed at once.
func (pub *publication) recordRendition(r *rendition, need int, now time.Time) {
	if r.revision++; pub.recorder == nil {
		r.fresh = nil
		return
	}
	list := make([]recording.Segment, 0, len(r.fresh))
	for _, seg := range r.fresh {
		x := r.recordedSegment(seg)
		if x.State.Lag = pub.env.clock.Lag(seg.Listed); pub.gate != nil {
			x.State.Skips = r.firstSkipped(seg.Number)
		}
		list = append(list, x)
	}
	r.fresh = nil
	// The next process has to know each rendition by its first reservation, and whether it has ended.
	urgent := need > 0 || r.numbers.Durable.Wait == 0 || r.ended || r.gone
	need = max(0, need-int(r.skippedNumbers)) // which it includes
	pub.recorder.Put(list, r.recordedState(recording.Reserve(r.next+r.skippedNumbers, need, r.averageDuration(), now)), urgent)
}

// recordedState returns the rendition's state as it is recorded, with a reservation.
func (r *rendition) recordedState(numbers recording.Reservation) recording.RenditionState {
	s := recording.RenditionState{
		Order: r.order, Path: r.path, Name: r.name, From: r.listedFrom(), Reservation: numbers,
		Tracks: recordedTracks(r.tracks), Sets: r.parameterSets, Map: r.mapPath, Init: r.initName(), Rate: r.rate, Solo: r.independent,
		Gaps: r.gapCount, Longest: r.longest, Gone: r.gone, Ended: r.ended,
	}
	if next := r.behindLast(); next < r.voidUntil {
		s.Void = max(1, next)
	}
	if r.rule.archived {
		s.Archived = min(r.index.Held(), r.next)
	}
	s.Peak, s.Average = r.bw.Stated()
	s.FramePeak, s.FrameAverage = r.iframeBandwidth.Stated()
	if r.feed != nil {
		s.Stem = r.feed.stem
	}
	return s
}

// listedFrom is the number of the first segment listed.
func (r *rendition) listedFrom() uint64 {
	if r.from < len(r.log) {
		return r.log[r.from].Number
	}
	return r.next
}

// initName is the name of the newest init segment that a segment uses; "": none does.
func (r *rendition) initName() string {
	for i := len(r.log) - 1; i >= 0; i-- {
		if r.log[i].Init != nil {
			return r.log[i].Init.Name
		}
	}
	return ""
}

// recordedSegment returns a segment as it is recorded, with a reference on its media.
func (r *rendition) recordedSegment(seg *live.Segment) recording.Segment {
	x := recording.Segment{Rendition: r.name, Number: seg.Number, Date: seg.Date, Duration: seg.Duration, Published: seg.Listed, State: recording.SegmentState{
		Timeline: seg.Timeline, Epoch: seg.Epoch, Ext: extOf(seg.Name), Start: seg.Start, Timed: seg.Timed, Format: uint8(r.format), Listed: seg.Listed.UnixMilli(), Tags: seg.Tags,
	}}
	if seg.Init != nil && len(seg.Init.Raw) > 0 {
		x.InitName, x.Init = seg.Init.Name, seg.Init.Raw
	}
	if seg.Upload != nil && seg.Upload.Buffer.TryRef() {
		x.Media = seg.Upload.Buffer
	}
	return x
}

// firstSkipped returns the first of the numbers that were left out before a segment in memory; 0: none were.
func (r *rendition) firstSkipped(number uint64) (first uint64) {
	if i := r.position(number); i > 0 {
		first = r.log[i-1].Number + 1
	} else if last, ok := r.index.Last(); ok {
		first = last + 1
	} else if r.voidUntil > 0 { // all that it had were taken back
		first = 1
	}
	if first >= number {
		return 0
	}
	return first
}

// BeginWrite implements [recording.Publisher].
func (c *channel) BeginWrite(take func() []recording.Reserved) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range take() {
		c.pub.renditions.named(x.Rendition).numbers.BeginWrite(x.Reservation)
	}
}

// EndWrite implements [recording.Publisher].
func (c *channel) EndWrite(segments []recording.Written, reserved []recording.Reserved) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range c.pub.recorder.Current(segments) {
		r := c.pub.renditions.named(x.Rendition)
		onDisk := !x.Media.IsZero() && x.Media.File > c.pub.lastDeletedFile // its file may have been removed already, to make room
		if seg := r.segmentInMemory(x.Number); seg != nil && seg.Epoch == x.Epoch {
			if seg.Recorded = true; onDisk {
				seg.Disk.Store(&x.Media)
			}
		} else if onDisk {
			r.index.SetBody(x.Number, x.Epoch, x.Media)
		}
	}
	for _, x := range reserved {
		c.pub.renditions.named(x.Rendition).numbers.EndWrite(x.Reservation)
	}
	if c.pub.closed {
		return
	}
	for _, r := range c.pub.renditions {
		if len(r.held) > 0 || r.feed != nil {
			c.pub.advance(r, nil, now)
		}
	}
	c.settle(now)
}

// Expire implements [recording.Publisher].
func (c *channel) Expire(now time.Time) (needed, available uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	lower := func(least *uint64, file uint64) {
		if file != 0 && (*least == 0 || file < *least) {
			*least = file
		}
	}
	for _, r := range c.pub.renditions {
		if c.pub.State() == StateRemoved {
			r.index.Unhold()
		}
		r.index.Expire(now, c.pub.depth(), c.pub.lastDeletedFile)
		lower(&needed, r.index.OldestFile())
		lower(&available, r.index.OldestAvailable(now, r.rule.retention, r.longest))
		for _, s := range r.log { // all of them: segments written again after a failure are in files out of order
			if ref := s.Disk.Load(); ref != nil {
				lower(&needed, ref.File)
			}
		}
	}
	return needed, available
}

// Forget implements [recording.Publisher].
func (c *channel) Forget(file uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pub.lastDeletedFile = max(c.pub.lastDeletedFile, file)
	for _, r := range c.pub.renditions {
		for _, s := range r.log {
			if ref := s.Disk.Load(); ref != nil && ref.File <= file {
				s.Disk.Store(nil)
			}
		}
		r.index.Expire(time.Now(), c.pub.depth(), c.pub.lastDeletedFile)
	}
}

// depth is how far back the channel's DVR goes. A removed channel has none.
func (pub *publication) depth() time.Duration {
	if pub.State() == StateRemoved {
		return 0
	}
	return pub.config.DVR
}

// segmentInMemory returns the segment of that number; nil: memory no longer has it.
func (r *rendition) segmentInMemory(number uint64) *live.Segment {
	if i := r.position(number); i < len(r.log) && r.log[i].Number == number {
		return r.log[i]
	}
	return nil
}

// seal publishes what is left, ends publishing, and records that no higher media sequence numbers were
// used: the next process continues right behind them.
func (c *channel) seal(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pub.recorder == nil || c.pub.sealed {
		return
	}
	c.pub.leaving = true
	for _, r := range c.pub.renditions {
		if !c.pub.spliced {
			c.pub.apply(r, nil, now)
		}
		if c.role != nil && r.open != nil {
			r.skippedNumbers++ // the other origin completes it
			continue
		}
		c.pub.closeFeed(r, now)
	}
	c.pub.sealed = true
	for _, r := range c.pub.renditions {
		x := r.recordedState(recording.LastReservation(r.next+r.skippedNumbers, r.averageDuration(), now))
		x.Clean = true
		c.pub.recorder.Put(nil, x, false)
	}
}

// cutFor returns the segments that an asset is made of, once all of them are on disk. Those that the disk
// did not take are gaps.
func (c *channel) cutFor(ctx context.Context, r AssetRequest) (vod.Cut, error) {
	switch {
	case c == nil:
		return vod.Cut{}, noChannel(r.Channel)
	case c.pub.recorder == nil:
		return vod.Cut{}, noStore(r.Asset)
	}
	end := r.End
	if end.IsZero() {
		end = time.Now()
	}
	for !c.durable(end) {
		if !backoff.Sleep(ctx, 100*time.Millisecond) {
			return vod.Cut{}, context.Cause(ctx)
		}
	}
	multi := c.pub.view.Past()
	if multi == nil || c.pub.rule == nil {
		return vod.Cut{}, vod.NothingKept(r.Asset, r.Channel)
	}
	cut := vod.Cut{Channel: c.name, Epoch: c.pub.epoch, Multivariant: *multi}
	for _, r2 := range c.renditionList() {
		past := r2.view.Past()
		list, target := past.Between(r.Start, end)
		slices.SortFunc(list, func(a, b dvr.Segment) int { return cmp.Compare(a.Number, b.Number) }) // a clock may have been set back
		cut.Renditions = append(cut.Renditions, vod.Rendition{Name: r2.name, Target: target, Independent: past.Independent, Segments: r2.storedSegments(list)})
	}
	return cut, nil
}

// durable reports whether the recorder is done with all segments that begin before end: they are on disk, or
// never will be.
func (c *channel) durable(end time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.pub.renditions {
		for _, s := range r.log {
			if s.Date.Before(end) && !s.Recorded {
				return false
			}
		}
	}
	return true
}

// storedSegments returns where the media of segments are on disk. Segments that only memory has, because the
// disk failed to take them or had to make room, are gaps.
func (r *rendition) storedSegments(list []dvr.Segment) []dvr.Stored {
	out := make([]dvr.Stored, len(list))
	for i := range list {
		out[i].Segment = list[i]
		if !list[i].Gap {
			out[i].Body = r.diskRef(list[i].Number)
			out[i].Gap = out[i].Body.IsZero()
		}
	}
	return out
}

// diskRef returns where a segment's media are on disk; zero: they are not.
func (r *rendition) diskRef(number uint64) seglog.Ref {
	for _, s := range r.live.Latest().Log {
		if s.Number == number {
			if ref := s.Disk.Load(); ref != nil {
				return *ref
			}
		}
	}
	s, _ := r.index.Find(number)
	return s.Body
}

// renditionList returns a copy of the list of renditions, which needs no lock.
func (c *channel) renditionList() []*rendition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.pub.renditions)
}

// behindLast returns the number behind the last complete segment, in memory or on disk; 0: there is none.
func (r *rendition) behindLast() uint64 {
	if n := len(r.log); n > 0 {
		return r.log[n-1].Number + 1
	}
	if last, ok := r.index.Last(); ok {
		return last + 1
	}
	return 0
}

// load reads a segment from the disk; nil: that fails, and the follower gets a gap.
func (s *session) load(at seglog.Ref) *spool.Buffer {
	buf, err := recording.Load(s.c.env.slab, s.c.pub.recorder, at)
	if err != nil && !errors.Is(err, seglog.ErrGone) {
		s.c.env.faults.Of("unreadable segment", s.c.name).Warn(s.c.log, "cannot read a segment's media from disk (store.dir): the other origin gets a gap", "error", err)
	}
	return buf
}

// whole returns all segments of the rendition.
func (r *rendition) whole() pair.Log {
	return pair.Log{Live: r.newest, Memory: r.log, Index: r.index, Settled: r.settled}
}

// position returns the index in the log of the first segment at or above a number.
func (r *rendition) position(number uint64) int {
	i, _ := slices.BinarySearchFunc(r.log, number, func(s *live.Segment, n uint64) int { return cmp.Compare(s.Number, n) })
	return i
}

// behindAll returns the number behind all segments, open ones too; 0: there are none.
func (all renditions) behindAll() (next uint64) {
	for _, r := range all {
		if next = max(next, r.behindLast()); r.open != nil {
			next = max(next, r.open.Number+1)
		}
	}
	return next
}

// timeline returns the newest timeline that any of them has reached; 0: none has a segment.
func (all renditions) timeline() (number uint64) {
	for _, r := range all {
		number = max(number, r.timeline)
	}
	return number
}

// reached reports whether all that deliver pictures or sound have begun their segment beside s, by media time.
func (all renditions) reached(s *live.Segment) bool {
	return !s.Timed || !slices.ContainsFunc(all, func(r *rendition) bool {
		if r.gone || r.ended || len(r.log) == 0 || r.format == pushed.WebVTT {
			return false
		}
		last := r.log[len(r.log)-1]
		if r.open != nil && len(r.parts) > 0 {
			last = r.open
		}
		return last.Timed && pushed.TimeDifference(last.Start, s.Start, r.format.Wraps()) <= -cmp.Or(last.Duration, r.averageDuration())/2
	})
}

// ends returns the latest date at which the whole segments of a live rendition end; zero: none has any.
func (all renditions) ends() (date time.Time) {
	for _, r := range all {
		if r.placed && !r.gone && r.date.After(date) {
			date = r.date
		}
	}
	return date
}
