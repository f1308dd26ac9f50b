package origin

import (
	"maps"
	"slices"
	"time"

	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/multivariant"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/response"
	"weir/origin/internal/timeline"
	"weir/origin/internal/uploads"
	"weir/playlist"
)

// restore fills a new publication from its log on disk, whose media it reads from source.
func (pub *publication) restore(from *recording.Restored, source recording.Source, now time.Time) {
	s := &from.Channel
	pub.epoch, pub.since = s.Epoch, s.Since
	pub.lines = timeline.Lines{First: firstTimeline(s.Since), Opened: s.Opened, Latest: timeline.Line{Number: s.Timeline, At: s.At, Timed: s.Timed, Date: s.Date}}
	pub.cues = pushed.CueClock{Seen: s.CueKnown, Known: s.CueKnown, Delay: s.CueDelay}
	pub.target.setRule(s.Target, s.First)
	pub.rule.part, pub.rule.chosen, pub.rule.configured = max(0, s.Part), s.TargetChosen, s.TargetConfigured
	pub.expected = announced(s.Expected)
	for encoder, p := range s.Preambles {
		pub.disk.preambles = pub.env.preambles.Put(pub.name, encoder, p)
	}
	pub.state.Store(uint32(parseState(s.State)))
	pub.stateAt, pub.stored = s.StateAt, true
	if s.Withdrawn {
		pub.view.Withdraw()
	}
	if pub.State() == StateRemoved {
		pub.view.Remove()
	}
	pub.env.metrics.SetState(pub.name, pub.State().String())
	if from.Ranges != nil {
		pub.ranges.set.Restore(*from.Ranges)
		pub.ranges.distribute()
	}
	// Its renditions are known: the multivariant playlist need not wait for them.
	pub.resumed, pub.first, pub.disk.restored = now, now.Add(-idleFor), true

	re := restorer{pub: pub, from: from, source: source, now: now, moment: pub.env.clock.Moments()}
	re.readInits()
	for _, rs := range from.Renditions[:min(len(from.Renditions), uploads.MaxRenditions)] {
		r := newRendition(rs.Name, rs.Path, pub.rule, &pub.group, pub.env.metrics)
		r.order, r.ranges = len(pub.renditions), pub.ranges.set.List()
		re.rendition(r, &rs)
		if i := re.inits[rs.Init]; i != nil && rs.Map != "" && pub.store.ByPath[rs.Map] == nil && i.Upload.Buffer.TryRef() {
			// An encoder that did not restart does not push its init segment again.
			pub.store.Generation++
			pub.store.Charge(i.Upload.Cost)
			pub.store.Put(&pushed.Upload{Path: rs.Map, Generation: pub.store.Generation, Buffer: i.Upload.Buffer, Cost: i.Upload.Cost, Digest: i.Upload.Digest, Begun: now, Done: now, Probe: i.Upload.Probe, Holders: 1})
		}
		pub.byPath[r.path] = r
		pub.view.Add(r.view)
		pub.renditions = append(pub.renditions, r)
	}
	for _, r := range pub.renditions { // the segments may be on a later timeline than the recorded state of the channel
		if l := &pub.lines.Latest; r.placed && r.timeline > l.Number {
			*l, pub.lines.Opened = timeline.Line{Number: r.timeline, At: r.expectedStart, Timed: r.timed, Date: r.date}, true
		}
	}
	pub.disk.firstUnused, pub.disk.logIncomplete = from.Floors(), from.Missing
	maps.DeleteFunc(pub.disk.firstUnused, func(name string, _ uint64) bool { return pub.renditions.named(name) != nil }) // the rest lost their state: only their numbers are known
	if last := pub.renditions.latest(); !last.IsZero() {
		pub.lastPush = last // the latest push that is known
		pub.env.metrics.PublishedAt(pub.name, last)
	}
	for _, i := range re.inits { // the renditions that use one have references of their own
		pub.store.Release(i.Upload)
	}
	if !s.HoleAt.IsZero() {
		pub.mirror.holeAt.Store(&s.HoleAt)
	}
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

// A restorer restores the renditions of a channel from its log.
type restorer struct {
	pub    *publication
	from   *recording.Restored
	source recording.Source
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

// loadMedia reads the media of a listed segment into memory. A damaged segment becomes a gap.
func (re *restorer) loadMedia(r *rendition, seg *live.Segment, x *recording.RestoredSegment) {
	pub := re.pub
	if x.Body.IsZero() {
		return
	}
	buf, err := recording.Load(pub.env.slab, re.source, x.Body)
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
	seg.Header = response.MediaHeader(response.ContentType(x.Ext, r.hasVideo()), seg.Name)
}
