package origin

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/backoff"
	"weir/internal/seglog"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/multivariant"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
	"weir/origin/internal/timeline"
	"weir/origin/internal/uploads"
	"weir/origin/internal/vod"
	"weir/playlist"
)

// openStore opens the store, and restores the channels and assets that it has.
func (o *Origin) openStore() (err error) {
	o.store, err = recording.Open(recording.Options{Config: *o.opts.Store, Pending: o.opts.Memory / 4, Turns: &o.turns, Clock: o.clock, Metrics: o.recorded, Log: o.opts.Log})
	if err != nil {
		return err
	}
	if o.owners, err = o.store.Owners(); err != nil {
		o.opts.Log.Warn("cannot keep the ID of the store on disk (store.dir): after a restart its archives count as another origin's", "error", err)
	}
	err = o.restoreAll()
	if err == nil {
		o.assets, err = vod.Open(vod.Options{Store: o.store, Reader: o.reader, Playlists: o.pasts, Renderings: o.metrics.Live.Renderings, Log: o.opts.Log,
			Paired: o.opts.Peer != nil, Records: o.opts.Records})
	}
	if err != nil {
		return errors.Join(err, o.Close())
	}
	return nil
}

// restoreAll restores the channels that have a log on disk. A log that cannot be read is reported and left
// where it is; the other channels are restored all the same.
func (reg *registry) restoreAll() error {
	names, err := reg.store.Channels()
	if err != nil {
		return err
	}
	start := time.Now()
	found := make([]*channel, len(names))
	var wg sync.WaitGroup
	next := make(chan int)
	for range min(4, len(names)) {
		wg.Go(func() {
			for i := range next {
				found[i] = reg.restore(names[i])
			}
		})
	}
	for i := range names {
		next <- i
	}
	close(next)
	wg.Wait()
	n := 0
	for _, c := range found {
		if c != nil {
			reg.replaceChannels(func(m map[string]*channel) { m[c.name] = c })
			n++
		}
	}
	if len(names) > 0 {
		reg.opts.Log.Info("channels restored from disk", "channels", n, "took", time.Since(start).Round(time.Millisecond))
	}
	return nil
}

// restore restores one channel; nil: there is nothing to restore, or it cannot be read, which is logged.
func (reg *registry) restore(name string) *channel {
	from, err := reg.store.Restore(reg.recording(name, ""))
	if err != nil {
		if _, ok := errors.AsType[recording.Unreadable](err); ok {
			reg.mu.Lock()
			reg.lost[name] = true
			reg.mu.Unlock()
		}
		return nil
	}
	if from.Channel.Target > sequence.MaxRaised {
		_ = from.Close() // no origin writes such a target duration
		return nil
	}
	c := reg.restoreFrom(name, from, time.Now())
	c.log.Info("channel restored from disk", "epoch", c.pub.epoch, "segments", from.Entries(), "renditions", len(c.pub.renditions))
	return c
}

// recording says how the channel of that name is recorded.
func (reg *registry) recording(name, epoch string) recording.Channel {
	c := reg.channelConfig(name)
	return recording.Channel{Name: name, Epoch: epoch, MaxBytes: c.DVRMax, Kept: max(c.DVR, c.Retention)}
}

// restoreFrom creates a channel from its log on disk.
func (reg *registry) restoreFrom(name string, from *recording.Restored, now time.Time) *channel {
	s := &from.Channel
	c := reg.newChannel(name, "", now, true)
	c.pub.epoch, c.pub.since = s.Epoch, s.Since
	c.pub.lines = timeline.Lines{First: firstTimeline(s.Since), Opened: s.Opened, Latest: timeline.Line{Number: s.Timeline, At: s.At, Timed: s.Timed, Date: s.Date}}
	c.pub.cues = pushed.CueClock{Seen: s.CueKnown, Known: s.CueKnown, Delay: s.CueDelay}
	c.pub.setRule(s.Target, s.First)
	c.pub.rule.part, c.pub.rule.chosen, c.pub.rule.configured = max(0, s.Part), s.TargetChosen, s.TargetConfigured
	c.pub.expected = announced(s.Expected)
	for encoder, p := range s.Preambles {
		c.pub.preambles = reg.preambles.Put(name, encoder, p)
	}
	c.pub.recorder = reg.store.Record(reg.recording(name, c.pub.epoch), c, from)
	c.pub.state.Store(uint32(parseState(s.State)))
	c.pub.stateAt, c.pub.stored = s.StateAt, true
	if s.Withdrawn {
		c.pub.view.Withdraw()
	}
	if c.pub.State() == StateRemoved {
		c.pub.view.Remove()
	}
	reg.metrics.SetState(c.name, c.pub.State().String())
	if from.Ranges != nil {
		c.pub.ranges.Restore(*from.Ranges)
		c.pub.setRanges()
	}
	// Its renditions are known: the multivariant playlist need not wait for them.
	c.pub.resumed, c.pub.first, c.pub.restored = now, now.Add(-idleFor), true

	re := restorer{pub: c.pub, from: from, now: now, moment: reg.clock.Moments()}
	re.readInits()
	for _, rs := range from.Renditions[:min(len(from.Renditions), uploads.MaxRenditions)] {
		r := newRendition(rs.Name, rs.Path, c.pub.rule, &c.pub.group, reg.metrics)
		r.order, r.ranges = len(c.pub.renditions), c.pub.ranges.List()
		re.rendition(r, &rs)
		if i := re.inits[rs.Init]; i != nil && rs.Map != "" && c.pub.store.ByPath[rs.Map] == nil && i.Upload.Buffer.TryRef() {
			// An encoder that did not restart does not push its init segment again.
			c.pub.store.Generation++
			c.pub.store.Charge(i.Upload.Cost)
			c.pub.store.Put(&pushed.Upload{Path: rs.Map, Generation: c.pub.store.Generation, Buffer: i.Upload.Buffer, Cost: i.Upload.Cost, Digest: i.Upload.Digest, Begun: now, Done: now, Probe: i.Upload.Probe, Holders: 1})
		}
		c.pub.byPath[r.path] = r
		c.pub.view.Add(r.view)
		c.pub.renditions = append(c.pub.renditions, r)
		if rs.Stem != "" && c.pub.rule.part > 0 {
			c.pub.startFeed(r, rs.Stem, rs.Map, c.pub.store.Generation)
		}
	}
	for _, r := range c.pub.renditions { // the segments may be on a later timeline than the recorded state of the channel
		if l := &c.pub.lines.Latest; r.placed && r.timeline > l.Number {
			*l, c.pub.lines.Opened = timeline.Line{Number: r.timeline, At: r.expectedStart, Timed: r.timed, Date: r.date}, true
		}
	}
	c.pub.firstUnused, c.pub.logIncomplete = from.Floors(), from.Missing
	maps.DeleteFunc(c.pub.firstUnused, func(name string, _ uint64) bool { return c.pub.renditions.named(name) != nil }) // the rest lost their state: only their numbers are known
	if last := c.pub.renditions.latest(); !last.IsZero() {
		c.pub.lastPush = last // the latest push that is known
		reg.metrics.PublishedAt(c.name, last)
	}
	if reg.opts.Peer == nil { // in a pair the origin does so when it takes the lead
		c.pub.applyConfiguredTarget(now)
	}
	for _, i := range re.inits { // the renditions that use one have references of their own
		c.pub.store.Release(i.Upload)
	}
	if !s.HoleAt.IsZero() {
		c.pub.holeAt.Store(&s.HoleAt)
	}
	if s.Air != nil {
		c.pub.air, c.pub.spliced = *s.Air, true
		c.beginSwitching(false, now)
	}
	c.settle(now)
	return c
}

// announced returns the encoder's multivariant playlist as a log has it; nil: it has none.
func announced(x *recording.Expected) *multivariant.Announced {
	if x == nil {
		return nil
	}
	a := &multivariant.Announced{Paths: x.Paths, Renditions: x.Media, Captions: x.Captions, Variants: x.Variants}
	if a.Renditions == nil {
		a.Renditions = map[string]playlist.Rendition{}
	}
	return a
}

// parseState returns the state that a log names; "" is that of a live channel.
func parseState(text string) (s State) {
	if text != "" {
		_ = s.UnmarshalText([]byte(text)) // it accepts any text
	}
	return s
}

// A restorer restores the renditions of a channel from its log.
type restorer struct {
	pub    *publication
	from   *recording.Restored
	inits  map[string]*live.Init // by name, each with one reference, which the restorer has
	now    time.Time
	moment func(date time.Time, lag int64) time.Time
}

// readInits creates the init segments that the log has.
func (re *restorer) readInits() {
	pub := re.pub
	re.inits = map[string]*live.Init{}
	for _, name := range slices.Sorted(maps.Keys(re.from.Inits)) {
		raw := re.from.Inits[name]
		re.inits[name] = live.NewInit(name, pub.uploadOf(raw), raw)
	}
}

// rendition restores a rendition. It reads the segments that the playlist lists into memory, which checks
// them, and adds the older ones to the index.
func (re *restorer) rendition(r *rendition, s *recording.RenditionState) {
	pub, log, now := re.pub, re.from, re.now
	r.tracks, r.parameterSets, r.mapPath, r.rate, r.independent, r.gapCount = s.Tracks, s.Sets, s.Map, s.Rate, s.Solo, s.Gaps
	r.bw.Restore(s.Peak, s.Average, now)
	r.iframeBandwidth.Restore(s.FramePeak, s.FrameAverage, now)
	r.longest, r.gone, r.ended = s.Longest, s.Gone, s.Ended
	if r.rule.archived {
		r.index.Hold(s.Archived)
	}
	r.newWindow = s.Gone || s.Ended
	segments := log.Segments(s.Name)
	if i := slices.IndexFunc(segments, func(x recording.RestoredSegment) bool { return x.Number >= s.Void }); s.Void > 0 && i >= 0 {
		segments, r.voidUntil = segments[:i], segments[len(segments)-1].Number+1
	}
	from := r.windowStart(segments, s.From)
	for i := range segments {
		x := &segments[i]
		if x.Err != nil {
			pub.env.faults.Of("unreadable entry", pub.name).Warn(pub.log, "cannot read a segment's entry in the channel's log (store.dir): the segment becomes a gap", "rendition", r.name, "segment", x.Number, "error", x.Err)
		}
		listed := re.moment(time.UnixMilli(x.Listed), x.Lag)
		if i < from {
			is := dvr.Segment{Number: x.Number, Timeline: x.Timeline, Epoch: x.Epoch, Ext: x.Ext, Date: x.Date, Duration: x.Duration, Gap: x.Body.IsZero(), Init: re.inits[x.Init].Indexed(), Tags: r.sharedTags(x.Tags)}
			r.index.Keep(&is, x.Body, listed, listed.Add(r.longest+max(r.rule.retention, r.longest+x.Duration)))
			continue
		}
		seg := &live.Segment{
			Number: x.Number, Timeline: x.Timeline, Epoch: x.Epoch, Name: dvr.SegmentName(x.Epoch, x.Number, x.Ext), Duration: x.Duration, Date: x.Date,
			Init: re.inits[x.Init], Listed: listed, Recorded: true, Start: x.Start, Timed: x.Timed, Tags: r.sharedTags(x.Tags),
		}
		if !x.Body.IsZero() {
			body := x.Body // a pointer to x.Body would keep the whole list in memory
			seg.Disk.Store(&body)
		}
		re.loadMedia(r, seg, x)
		if seg.Upload != nil {
			r.measure(seg.Upload.Buffer.Size(), seg.KeyFrame.Length, seg.Duration, now)
		}
		r.log = append(r.log, seg)
		if seg.Init != nil {
			r.useInit(seg.Init, pub.store.Retain)
		}
	}
	if n := len(segments); n > 0 {
		x := &segments[n-1]
		r.next, r.timeline, r.placed, r.unproven, r.restored = x.Number+1, x.Timeline, true, true, true
		r.date = x.Date.Add(x.Duration)
		r.expectedStart, r.timed, r.format = x.Start+x.Duration, x.Timed, pushed.Format(x.Format)
		r.last = now.Add(-max(0, now.Sub(time.UnixMilli(x.Listed)))) // monotonic, and not in the future
	}
	// Until a new reservation is on disk the old one is valid: the next process would find it.
	r.numbers.Durable = s.Reservation
	r.next = max(r.next, pub.rule.first)
	clean := s.Clean && log.Clean
	r.outrun = !r.ended && (log.Missing || !clean || s.Until > r.next)
	switch {
	case log.Missing, now.Before(s.At): // the reservation may be missing too, or the clock was set back
		r.leap(now)
	case clean:
		r.skipNumbers(s.Until) // the previous process used none beyond, even if entries were lost
	default:
		r.skipNumbers(s.Ceiling(now))
	}
	// Numbers are reserved when there is something to publish: an origin that is killed again and
	// again before that uses none up.
	r.publishVersion()
}

// leap is how many media sequence numbers are skipped where the disk does not tell how many were used.
const leap = 1 << 20

// leap continues at numbers that no process can have used. If the disk does not take a new reservation,
// the next process leaps from the old one too: this one may use only numbers that the next will skip.
func (r *rendition) leap(now time.Time) {
	r.next, r.newWindow = max(r.next, r.numbers.Durable.Ceiling(now))+leap, true
	r.numbers.Durable.Until = r.next
	if now.After(r.numbers.Durable.At) {
		r.numbers.Durable.At = now
	}
}

// skipNumbers leaves out the numbers below end, which the previous process may have used without recording
// them: gaps take them or, where those would be too many, a new window begins at end.
func (r *rendition) skipNumbers(end uint64) {
	if end <= r.next {
		return
	}
	if r.skippedNumbers = end - r.next; r.skippedNumbers > maxSkipped || r.newWindow || len(r.log) == 0 {
		r.next, r.skippedNumbers, r.newWindow = end, 0, true
	}
}

// windowStart returns the index of the first segment that the playlist lists: none before first, the
// number that it began with before the restart.
func (r *rendition) windowStart(list []recording.RestoredSegment, first uint64) int {
	least := r.rule.least()
	from := len(list)
	var total time.Duration
	for from > 0 && (total < least || len(list)-from < minWindow) && len(list)-from < maxWindow {
		if from < len(list) && list[from-1].Number+1 != list[from].Number {
			break // a new window began there
		}
		if list[from-1].Number < first {
			break
		}
		from--
		total += list[from].Duration
	}
	// Segments that the last version was the first to list stay for one version, as in slide: the process
	// may have been killed before any player loaded it.
	if from == len(list) {
		return from
	}
	last := list[len(list)-1].Listed
	for from > 0 && list[from-1].Number+1 == list[from].Number && list[from-1].Number >= first && list[from-1].Listed == last {
		from--
	}
	return from
}

// loadMedia reads the media of a listed segment into memory. A damaged segment becomes a gap.
func (re *restorer) loadMedia(r *rendition, seg *live.Segment, x *recording.RestoredSegment) {
	pub := re.pub
	if x.Body.IsZero() {
		return
	}
	buf, err := recording.Load(pub.env.slab, pub.recorder, x.Body)
	if err != nil {
		pub.env.faults.Of("unreadable segment", pub.name).Warn(pub.log, "cannot read a segment's media from disk (store.dir): the segment becomes a gap", "rendition", r.name, "segment", seg.Number, "error", err)
		seg.Disk.Store(nil)
		return
	}
	seg.Upload = &pushed.Upload{Buffer: buf, Cost: buf.Cost(), Done: seg.Listed, Probe: pushed.Inspect(buf), Holders: 1}
	pub.store.Charge(seg.Upload.Cost)
	if seg.Init != nil {
		seg.Upload.Complete(seg.Init.Upload.Init)
	}
	seg.KeyFrame = leadingKeyFrame(seg.Upload)
	seg.Header = response.MediaHeader(response.ContentType(x.Ext, r.hasPictures()), seg.Name)
}

// verifyRate is how many bytes a second verify reads at most, of all channels together.
const verifyRate = 64 << 20

// verify reads all media that were on disk when the origin started, newest first, and marks damaged segments
// as gaps before most viewers request them. Opening a log finds writes that a crash cut short, but not
// media that the disk corrupted later.
func (o *Origin) verify(ctx context.Context) {
	begun, segments, bytes, damaged := time.Now(), 0, int64(0), 0
	for _, c := range *o.channels.Load() {
		if c.pub.recorder == nil || !c.pub.recorder.Durable() {
			continue
		}
		for _, r := range c.renditionList() {
			for _, s := range r.index.Stored() {
				if err := o.recorded.Verify(c.pub.recorder, s.Body); errors.Is(err, seglog.ErrDamaged) {
					damaged++
					c.pub.view.MarkDamaged(r.view, s.Number, err)
				}
				segments, bytes = segments+1, bytes+s.Body.Size
				if !backoff.Sleep(ctx, time.Duration(float64(s.Body.Size)/verifyRate*float64(time.Second))) {
					return
				}
			}
		}
	}
	if segments > 0 {
		o.opts.Log.Info("media on disk verified", "segments", segments, "bytes", bytes, "gaps", damaged, "took", time.Since(begun).Round(time.Second))
	}
}
