package packager

import (
	"slices"
	"time"

	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/timeline"
	"weir/origin/internal/uploads"
)

// Restore fills a new publication from its log on disk, whose media a loader reads from source. alone: the origin has
// no peer, so a newly configured target duration applies now, and not when it takes the lead.
func (pub *Publication) Restore(from *recording.Restored, source recording.Source, alone bool, now time.Time) {
	s, env := &from.Channel, pub.Env
	pub.Epoch, pub.Since = s.Epoch, s.Since
	pub.Lines = timeline.Lines{First: FirstTimeline(s.Since), Opened: s.Opened, Latest: timeline.Line{Number: s.Timeline, At: s.At, Timed: s.Timed, Date: s.Date}}
	pub.target.setRule(s.Target, s.First)
	pub.Rule.Part, pub.Rule.Chosen, pub.Rule.configured = max(0, s.Part), s.TargetChosen, s.TargetConfigured
	if s.Withdrawn {
		pub.View.Withdraw()
	}
	if from.Ranges != nil {
		pub.Ranges.Restore(*from.Ranges)
		pub.distributeRanges()
	}
	// Its renditions are known: the multivariant playlist need not wait for them.
	pub.Resumed, pub.First = now, now.Add(-IdleFor)

	load := recording.Loader{Channel: pub.Name, Source: source, Store: pub.Store, Slab: env.Slab, Seed: env.Seed, Clock: env.Clock, Faults: env.Faults, Log: pub.Log}
	load.Open(from)
	defer load.Close()
	for _, rs := range from.Renditions[:min(len(from.Renditions), uploads.MaxRenditions)] {
		r := pub.newRendition(rs.Name, rs.Path)
		pub.Writer(r).restore(from, &rs, &load, now)
		pub.View.Add(r.View)
		if l := &pub.Lines.Latest; r.Placed && r.Timeline > l.Number { // its segments are later than the recorded state of the channel
			*l, pub.Lines.Opened = timeline.Line{Number: r.Timeline, At: r.expectedStart, Timed: r.timed, Date: r.Date}, true
		}
	}
	pub.firstUnused, pub.logIncomplete = from.Floors(), from.Missing
	if last := pub.Renditions.Latest(); !last.IsZero() {
		env.Metrics.PublishedAt(pub.Name, last)
	}
	if alone {
		pub.target.applyConfigured(now)
	}
}

// restore continues a rendition behind the segments and numbers that the log has.
func (r Writer) restore(log *recording.Restored, s *recording.RenditionState, load *recording.Loader, now time.Time) {
	r.Tracks, r.ParameterSets, r.MapPath, r.Rate, r.independent, r.GapCount = s.Tracks, s.Sets, s.Map, s.Rate, s.Solo, s.Gaps
	r.Bw.Restore(s.Peak, s.Average, now)
	r.iframeBandwidth.Restore(s.FramePeak, s.FrameAverage, now)
	r.Longest, r.Gone, r.Ended = s.Longest, s.Gone, s.Ended
	if r.Rule.archived {
		r.Index.Hold(s.Archived)
	}
	r.NewWindow = s.Gone || s.Ended
	segments := log.Segments(s.Name)
	if i := slices.IndexFunc(segments, func(x recording.RestoredSegment) bool { return x.Number >= s.Void }); s.Void > 0 && i >= 0 {
		segments, r.voidUntil = segments[:i], segments[len(segments)-1].Number+1
	}
	r.Log, r.LastTags = load.Load(s, segments, r.windowStart(segments, s.From), r.View)
	for _, seg := range r.Log {
		if seg.Upload != nil {
			seg.KeyFrame = leadingKeyFrame(seg.Upload)
			r.measure(seg.Upload.Buffer.Size(), seg.KeyFrame.Length, seg.Duration, now)
		}
		if seg.Init != nil {
			r.useInit(seg.Init, r.Pub.Store.Retain)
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
	r.Next = max(r.Next, r.Rule.first)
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
