package packager

import (
	"maps"
	"slices"
	"time"

	"weir/internal/media"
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

// Restore fills a new publication from its log on disk, whose media it reads from source.
func (pub *Publication) Restore(from *recording.Restored, source recording.Source, now time.Time) {
	s := &from.Channel
	pub.Epoch, pub.Since = s.Epoch, s.Since
	pub.Lines = timeline.Lines{First: FirstTimeline(s.Since), Opened: s.Opened, Latest: timeline.Line{Number: s.Timeline, At: s.At, Timed: s.Timed, Date: s.Date}}
	pub.cues = pushed.CueClock{Seen: s.CueKnown, Known: s.CueKnown, Delay: s.CueDelay}
	pub.Target.setRule(s.Target, s.First)
	pub.Rule.Part, pub.Rule.Chosen, pub.Rule.configured = max(0, s.Part), s.TargetChosen, s.TargetConfigured
	pub.Expected = announced(s.Expected)
	pub.adoptTenure(s.Tenure)
	for encoder, p := range s.Preambles {
		pub.Disk.preambles = pub.Env.Preambles.Put(pub.Name, encoder, p)
	}
	pub.state.Store(uint32(ParseState(s.State)))
	pub.StateAt, pub.Stored = s.StateAt, true
	if s.Withdrawn {
		pub.View.Withdraw()
	}
	if pub.State() == StateRemoved {
		pub.View.Remove()
	}
	pub.Env.Metrics.SetState(pub.Name, pub.State().String())
	if from.Ranges != nil {
		pub.Ranges.Set.Restore(*from.Ranges)
		pub.Ranges.distribute()
	}
	// Its renditions are known: the multivariant playlist need not wait for them.
	pub.Resumed, pub.First, pub.Disk.restored = now, now.Add(-IdleFor), true

	re := restorer{pub: pub, from: from, source: source, now: now, moment: pub.Env.Clock.Moments()}
	re.readInits()
	for _, rs := range from.Renditions[:min(len(from.Renditions), uploads.MaxRenditions)] {
		r := newRendition(rs.Name, rs.Path, pub.Rule, &pub.group, pub.Env.Metrics)
		r.Order, r.ranges = len(pub.Renditions), pub.Ranges.Set.List()
		re.rendition(r, &rs)
		if i := re.inits[rs.Init]; i != nil && rs.Map != "" && pub.Store.ByPath[rs.Map] == nil && i.Upload.Buffer.TryRef() {
			// An encoder that did not restart does not push its init segment again.
			pub.Store.Generation++
			pub.Store.Charge(i.Upload.Cost)
			pub.Store.Put(&pushed.Upload{Path: rs.Map, Generation: pub.Store.Generation, Buffer: i.Upload.Buffer, Cost: i.Upload.Cost, Digest: i.Upload.Digest, Begun: now, Done: now, Probe: i.Upload.Probe, Holders: 1})
		}
		pub.ByPath[r.Path] = r
		pub.View.Add(r.View)
		pub.Renditions = append(pub.Renditions, r)
	}
	for _, r := range pub.Renditions { // the segments may be on a later timeline than the recorded state of the channel
		if l := &pub.Lines.Latest; r.Placed && r.Timeline > l.Number {
			*l, pub.Lines.Opened = timeline.Line{Number: r.Timeline, At: r.expectedStart, Timed: r.timed, Date: r.Date}, true
		}
	}
	pub.Disk.firstUnused, pub.Disk.logIncomplete = from.Floors(), from.Missing
	maps.DeleteFunc(pub.Disk.firstUnused, func(name string, _ uint64) bool { return pub.Renditions.Named(name) != nil }) // the rest lost their state: only their numbers are known
	if last := pub.Renditions.Latest(); !last.IsZero() {
		pub.LastPush = last // the latest push that is known
		pub.Env.Metrics.PublishedAt(pub.Name, last)
	}
	for _, i := range re.inits { // the renditions that use one have references of their own
		pub.Store.Release(i.Upload)
	}
	if !s.HoleAt.IsZero() {
		pub.Mirror.HoleAt.Store(&s.HoleAt)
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
	pub    *Publication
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
		re.inits[name] = live.NewInit(name, pub.UploadOf(raw), raw)
	}
}

// rendition restores a rendition. It reads the segments that the playlist lists into memory, which checks
// them, and adds the older ones to the index.
func (re *restorer) rendition(r *Rendition, s *recording.RenditionState) {
	pub, log, now := re.pub, re.from, re.now
	r.Tracks, r.parameterSets, r.MapPath, r.Rate, r.independent, r.GapCount = s.Tracks, s.Sets, s.Map, s.Rate, s.Solo, s.Gaps
	r.Bw.Restore(s.Peak, s.Average, now)
	r.iframeBandwidth.Restore(s.FramePeak, s.FrameAverage, now)
	r.longest, r.Gone, r.Ended = s.Longest, s.Gone, s.Ended
	if r.Rule.archived {
		r.Index.Hold(s.Archived)
	}
	r.NewWindow = s.Gone || s.Ended
	segments := log.Segments(s.Name)
	if i := slices.IndexFunc(segments, func(x recording.RestoredSegment) bool { return x.Number >= s.Void }); s.Void > 0 && i >= 0 {
		segments, r.voidUntil = segments[:i], segments[len(segments)-1].Number+1
	}
	from := r.windowStart(segments, s.From)
	for i := range segments {
		x := &segments[i]
		if x.Err != nil {
			pub.Env.Faults.Of("unreadable entry", pub.Name).Warn(pub.Log, "cannot read a segment's entry in the channel's log (store.dir): the segment becomes a gap", "rendition", r.Name, "segment", x.Number, "error", x.Err)
		}
		listed := re.moment(time.UnixMilli(x.Listed), x.Lag)
		if i < from {
			is := media.Segment{Number: x.Number, Timeline: x.Timeline, Epoch: x.Epoch, Ext: x.Ext, Date: x.Date, Duration: x.Duration, Gap: x.Body.IsZero(), Init: re.inits[x.Init].Indexed(), Tags: r.sharedTags(x.Tags)}
			r.Index.Keep(&is, x.Body, listed, listed.Add(r.longest+max(r.Rule.retention, r.longest+x.Duration)))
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
		r.Log = append(r.Log, seg)
		if seg.Init != nil {
			r.useInit(seg.Init, pub.Store.Retain)
		}
	}
	if n := len(segments); n > 0 {
		x := &segments[n-1]
		r.Next, r.Timeline, r.Placed, r.unproven, r.Restored = x.Number+1, x.Timeline, true, true, true
		r.Date = x.Date.Add(x.Duration)
		r.expectedStart, r.timed, r.Format = x.Start+x.Duration, x.Timed, pushed.Format(x.Format)
		r.Last = now.Add(-max(0, now.Sub(time.UnixMilli(x.Listed)))) // monotonic, and not in the future
	}
	// Until a new reservation is on disk the old one is valid: the next process would find it.
	r.Numbers.Durable = s.Reservation
	r.Next = max(r.Next, pub.Rule.first)
	clean := s.Clean && log.Clean
	r.outrun = !r.Ended && (log.Missing || !clean || s.Until > r.Next)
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
func (re *restorer) loadMedia(r *Rendition, seg *live.Segment, x *recording.RestoredSegment) {
	pub := re.pub
	if x.Body.IsZero() {
		return
	}
	buf, err := recording.Load(pub.Env.Slab, re.source, x.Body)
	if err != nil {
		pub.Env.Faults.Of("unreadable segment", pub.Name).Warn(pub.Log, "cannot read a segment's media from disk (store.dir): the segment becomes a gap", "rendition", r.Name, "segment", seg.Number, "error", err)
		seg.Disk.Store(nil)
		return
	}
	seg.Upload = &pushed.Upload{Buffer: buf, Cost: buf.Cost(), Done: seg.Listed, Probe: pushed.Inspect(buf), Holders: 1}
	pub.Store.Charge(seg.Upload.Cost)
	if seg.Init != nil {
		seg.Upload.Complete(seg.Init.Upload.Init)
	}
	seg.KeyFrame = leadingKeyFrame(seg.Upload)
	seg.Header = response.MediaHeader(response.ContentType(x.Ext, r.HasVideo()), seg.Name)
}
