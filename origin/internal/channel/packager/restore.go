package packager

import (
	"slices"
	"time"

	"weir/origin/internal/channel/timeline"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/uploads"
	"weir/origin/internal/storage/recording"
)

// Restore fills a new publication from its log on disk, whose media a loader reads from source. alone: the origin has
// no peer, so a newly configured target duration applies now, and not when it takes the lead.
func (pub *Publication) Restore(from *recording.Restored, source recording.Source, alone bool, now time.Time) {
	s, env := &from.Channel, pub.Env
	pub.status.Epoch, pub.status.Since = s.Epoch, s.Since
	pub.status.Lines = timeline.Lines{First: FirstTimeline(s.Since), Opened: s.Opened, Latest: timeline.Line{Number: s.Timeline, At: s.At, Timed: s.Timed, Date: s.Date, Slew: s.Slew}}
	pub.target.setRule(s.Target, s.First)
	pub.rule.Part, pub.rule.Chosen, pub.rule.configured = max(0, s.Part), s.TargetChosen, s.TargetConfigured
	if s.Withdrawn {
		pub.View.Withdraw()
	}
	if from.Ranges != nil {
		pub.status.Ranges.Restore(*from.Ranges)
		pub.distributeRanges()
	}
	// Its renditions are known: the multivariant playlist need not wait for them.
	pub.status.Resumed, pub.status.First = now, now.Add(-IdleFor)

	load := recording.Loader{Channel: pub.Name, Source: source, Store: pub.Store, Slab: env.Slab, Seed: env.Seed, Clock: env.Clock, Faults: env.Faults, Log: pub.Log}
	load.Open(from)
	defer load.Close()
	for _, rs := range from.Renditions[:min(len(from.Renditions), uploads.MaxRenditions)] {
		r := pub.newRendition(rs.Name, rs.Path)
		pub.Writer(r).restore(from, &rs, &load, now)
		pub.View.Add(r.View)
		if l := &pub.status.Lines.Latest; r.placed && r.timeline > l.Number { // its segments are later than the recorded state of the channel
			*l, pub.status.Lines.Opened = timeline.Line{Number: r.timeline, At: r.expectedStart, Timed: r.timed, Date: r.date, Slew: r.slew}, true
		}
	}
	pub.firstUnused, pub.logIncomplete = from.Floors(), from.Missing
	if last := pub.renditions.Latest(); !last.IsZero() {
		env.Metrics.PublishedAt(pub.Name, last)
	}
	if alone {
		pub.target.applyConfigured(now)
	}
}

// restore continues a rendition behind the segments and numbers that the log has.
func (r Writer) restore(log *recording.Restored, s *recording.RenditionState, load *recording.Loader, now time.Time) {
	r.tracks, r.ParameterSets, r.MapPath, r.rate, r.independent, r.gapCount = s.Tracks, s.Sets, s.Map, s.Rate, s.Solo, s.Gaps
	r.bandwidth.Restore(s.Peak, s.Average, now)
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
	first := r.windowStart(segments, s.From)
	r.log, r.lastTags = load.Load(s, segments, first, r.View)
	r.began = restoredRun(s.Began, segments[:min(first+1, len(segments))], r.HasVideo(), r.rule.rotation)
	for _, seg := range r.log {
		if seg.Upload != nil {
			seg.KeyFrame = leadingKeyFrame(seg.Upload)
			r.measure(seg, now)
		}
		if seg.Init != nil {
			r.useInit(seg.Init, r.pub.Store.Retain)
		}
	}
	r.unload(now, true) // the windows of all channels may not fit together
	if n := len(segments); n > 0 {
		x := &segments[n-1]
		r.next, r.timeline, r.placed, r.unproven, r.restored = x.Number+1, x.Timeline, true, true, true
		r.date, r.slew = x.Date.Add(x.Duration), x.Slew
		r.expectedStart, r.timed, r.format = x.Start+x.Duration, x.Timed, pushed.Format(x.Format)
		r.last = now.Add(-max(0, now.Sub(time.UnixMilli(x.Listed)))) // monotonic, and not in the future
	}
	// Until a new reservation is on disk the old one is valid: the next process would find it.
	r.numbers.Durable = s.Reservation
	r.next = max(r.next, r.rule.first)
	clean := s.Clean && log.Clean
	isOutrun := r.restored && (log.Missing || log.Behind || !clean || s.Until > r.next)
	switch {
	case log.Missing, now.Before(s.At): // the reservation may be missing too, or the clock was set back
		r.leap(now)
	case clean:
		r.skipNumbers(s.Until) // the previous process used none beyond, even if entries were lost
	case log.Behind && now.Sub(r.last) < r.rule.dvr: // players count their place in a growing span by its segments
		r.skipNumbersUpTo(s.Ceiling(now), recording.MaxLost)
	default:
		r.skipNumbers(s.Ceiling(now))
	}
	if isOutrun {
		r.outrun = r.newOutrun(log, clean && !log.Missing, now)
	}
	// Numbers are reserved when there is something to publish: an origin that is killed again and
	// again before that uses none up.
	r.publishVersion()
}
