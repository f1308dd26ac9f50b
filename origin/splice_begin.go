package origin

import (
	"cmp"
	"slices"
	"time"

	"weir/origin/internal/failover"
	"weir/origin/internal/live"
	"weir/origin/internal/pair"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/timeline"
	"weir/origin/internal/uploads"
)

// begin decides where the source continues the channel. It reports false if the source has nothing new yet.
func (sw *switcher) begin(sp *splice, now time.Time) bool {
	pub, in := sw.pub, sp.from.in.pub
	if pub.rule == nil {
		pub.target.learn(in.rule.target)
	}
	sp.former = pub.rule.epoch
	if sw.floor == nil && (sp.findTwin(pub) || sp.again && sp.resumes(pub)) {
		pub.mirror.renewEpoch(now)
		return true
	}
	first, began := sp.firstSegment(pub, sw.air.Ahead)
	// If the encoder freezes between two renditions, one gets a gap with a discontinuity, which stops hls.js. So where
	// another encoder could go on, the splice waits for all. A failover takes less than two target durations.
	backs := func(e failover.Encoder) bool { return e.Health == failover.Healthy && e.Name != sp.from.name }
	if first == nil || pub.lines.Opened && now.Sub(began) < 2*sw.pub.target.duration() && !reached(in.renditions, first) && slices.ContainsFunc(sw.encoders(now), backs) {
		return false
	}
	pub.mirror.renewEpoch(now)
	sp.line = first.Timeline
	if pub.lines.Opened || sw.floor != nil {
		sp.cut(pub, &sw.air, cmp.Or(sw.floor, &pair.Floor{}), first, began, now)
	}
	sp.openTimeline(pub, first)
	return true
}

// findTwin reports whether the source has one of the newest segments of each rendition, byte for byte: its encoder
// is the one that was on air, and it continues without a discontinuity. One rendition proves nothing, since two
// encoders can make the same silence. Audio that has not begun the newest timeline yet follows its video.
func (sp *splice) findTwin(pub *publication) bool {
	var ours, theirs *live.Segment
	for _, r := range pub.renditions {
		trails := r.timeline < pub.lines.Latest.Number && !r.hasVideo() && pub.renditions.lead().hasVideo()
		if r.gone || len(r.log) == r.from || r.format == pushed.WebVTT || trails {
			continue
		}
		from := sp.from.in.pub.renditions.named(r.name)
		if from == nil || r.newWindow || r.skippedNumbers > 0 {
			return false
		}
		other := theirs // of the rendition before
		if ours, theirs = sameSegment(r, from); ours == nil || ours.Timeline != pub.lines.Latest.Number || other != nil && other.Timeline != theirs.Timeline {
			return false
		}
	}
	if ours != nil {
		sp.line, sp.lines, sp.shift = theirs.Timeline, ours.Timeline-theirs.Timeline, ours.Date.Sub(theirs.Date)
		sp.base, sp.twin = sp.line, true
	}
	return ours != nil
}

// sameSegment returns the newest segment that the rendition shares with a source's, as [live.Tail.Match] does.
func sameSegment(r *rendition, from *rendition) (ours, theirs *live.Segment) {
	listed := live.Tail{Whole: r.log[max(r.from, len(r.log)-maxOutOfStep):], Open: r.open, Parts: r.parts}
	return listed.Match(live.Tail{Whole: from.log, Open: from.open, Parts: from.parts}, r.targetDuration())
}

// resumes reports whether the source's encoder has gone on while the origin restarted, by the rules that hold for one
// without a name. Its segments then continue the timeline, after gaps for what the origin has missed.
func (sp *splice) resumes(pub *publication) (found bool) {
	for _, r := range pub.renditions {
		if r.gone || len(r.log) == r.from || r.format == pushed.WebVTT {
			continue
		}
		from := sp.from.in.pub.renditions.named(r.name)
		if from == nil || !r.restored || r.timeline != pub.lines.Latest.Number || len(from.log) == 0 || from.log[0].Upload == nil {
			return false
		}
		s := from.log[0]
		lost, continues := r.lossBefore(s, from.tracks)
		if !continues || r.skippedNumbers > 0 && lost <= pushed.Continuity || found && s.Timeline != sp.line {
			return false
		}
		if !found || s.Timed {
			sp.line, sp.lines, sp.shift = s.Timeline, r.timeline-s.Timeline, r.date.Add(lost).Sub(s.Date)
		}
		found = true
	}
	return found
}

// firstSegment returns the source's segment that was being encoded when the channel's last media came, and when it
// began. So viewers miss nothing, and see less than a segment twice. Each repetition leaves them further
// behind, until a later segment can be chosen to make up for it. Only this origin's clock is used.
func (sp *splice) firstSegment(pub *publication, ahead time.Duration) (first *live.Segment, began time.Time) {
	lead, target := sp.from.in.pub.renditions.lead(), pub.rule.targetDuration()
	seen := pub.renditions.latest().Add(failover.Settle) // an encoder that stops sends its last media early
	since := seen.Add(max(0, min(ahead-target/2, target-2*failover.Settle)))
	// An encoder that catches up delivers old segments late: each ended before the next one began.
	at := sp.from.in.input(lead).openedAt()
	if len(lead.parts) > 0 && seen.Sub(at) < target { // the splice cannot wait for the next: hls.js times out after 0.8 target durations
		first, began = lead.open, at
	}
	for _, s := range slices.Backward(lead.log[lead.from:]) {
		if s.Listed.Before(at) {
			at = s.Listed
		}
		if !at.After(since) {
			break
		}
		if at = at.Add(-s.Duration); s.Upload != nil && since.Sub(at) < target+target/4 {
			first, began = s, at
		}
	}
	return first, began
}

// reached reports whether all that deliver video or audio have begun their segment beside s, by media time.
func reached(all renditions, s *live.Segment) bool {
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

// cut ends the channel's timeline, so that all renditions begin the next one with the source's segment first.
func (sp *splice) cut(pub *publication, air *recording.Air, f *pair.Floor, first *live.Segment, began, now time.Time) {
	elapsed := began.Sub(pub.renditions.latest().Add(air.Ahead))
	restarted := pub.renditions.stopped() || slices.ContainsFunc(pub.renditions, func(r *rendition) bool { return r.restored })
	pub.cut(f, now)
	date := timeline.Seam{Ends: pub.renditions.ends(), Elapsed: elapsed, Own: first.Date, Began: began}.Date()
	if off := first.Date.Sub(date); off.Abs() > timeline.ClocksAgree {
		pub.env.faults.Of("clocks", pub.name).Warn(sp.from.in.pub.log, "the encoder's dates differ from the channel's, which continue: run NTP on encoders and origins", "by", off.Round(time.Second))
	}
	if f.Date.After(date) && f.Date.Sub(date) < timeline.ClocksAgree {
		date = f.Date
	}
	lead := sp.from.in.pub.renditions.lead()
	sp.first, sp.begins, sp.shift, sp.run = first, date, date.Sub(first.Date), live.AfterFormerRuns(first, lead.log[lead.from:], lead.format)
	for _, r := range sp.from.in.pub.renditions {
		if s, _ := live.Beside(sp.first, sp.run, r.log[r.from:], r.format, r.targetDuration()); s != nil {
			sp.line = max(sp.line, s.Timeline)
		}
	}
	if sp.base, sp.lines = sp.line, pub.lines.Latest.Number+1-sp.line; f.NewWindow {
		sp.lines = max(pub.lines.Latest.Number, f.Timeline) + 1 - sp.line
	}
	air.Ahead = max(0, -elapsed)
	if f.Next == nil && !restarted { // with a floor the origins only agree on numbers
		air.Failovers++
		pub.env.metrics.Failovers.WithLabelValues(pub.name).Inc()
	}
}

// openTimeline notes that a segment of the source begins the channel's newest timeline.
func (sp *splice) openTimeline(pub *publication, s *live.Segment) {
	pub.openTimeline(timeline.Line{Number: sp.line + sp.lines, At: s.Start, Timed: s.Timed, Date: s.Date.Add(sp.shift)})
}

// route connects each rendition of the source to the channel's of the same name. With substitutes, a rendition
// that the source lacks gets the most similar one instead, so that its viewers go on at another quality.
func (sp *splice) route(pub *publication, substitutes bool) {
	in := sp.from.in.pub
	routed := func(r *rendition) bool {
		return slices.ContainsFunc(sp.tracks, func(t *track) bool { return t.to == r })
	}
	for _, from := range in.renditions {
		to := pub.renditions.named(from.name)
		if to == nil && len(from.log) > 0 && len(pub.renditions) < uploads.MaxRenditions {
			to = pub.add(from.name, from.path)
		}
		if to != nil && !routed(to) {
			pub.writer(to).setPath(from.path) // by it the encoder's multivariant playlist describes the rendition
			sp.connect(from, to)
		}
	}
	if !substitutes {
		sp.tracks = slices.DeleteFunc(sp.tracks, func(t *track) bool { return t.from.name != t.to.name && !t.owns })
		return
	}
	for _, to := range pub.renditions {
		if to.gone || routed(to) || in.view.Multivariant() == nil { // the source may still be about to begin it
			continue
		}
		if from := mostLike(in.renditions, to); from != nil {
			sp.connect(from, to)
		}
	}
}

// mostLike returns the rendition that players of r can continue with, and whose video is nearest in size; nil:
// there is none.
func mostLike(all renditions, r *rendition) (best *rendition) {
	distance := func(x *rendition) int {
		d := pushed.Height(x.tracks) - pushed.Height(r.tracks)
		return max(d, -d)
	}
	for _, x := range all {
		if !x.gone && len(x.log) > 0 && x.format == r.format && r.format != pushed.WebVTT && slices.Equal(pushed.BareCodecs(x.tracks), pushed.BareCodecs(r.tracks)) && (best == nil || distance(x) < distance(best)) {
			best = x
		}
	}
	return best
}

// connect adds a track.
func (sp *splice) connect(from, to *rendition) {
	t := &track{from: from, to: to, shift: sp.shift}
	s, off := live.Beside(sp.first, sp.run, from.log[from.from:], from.format, from.targetDuration())
	if s != nil && sp.line == sp.base && (off.Abs() > pushed.Continuity || s.Timeline != sp.base) {
		t.adrift, t.line, t.shift = true, s.Timeline, sp.shift-off
	}
	if sp.twin && sp.line == sp.base {
		if ours, theirs := sameSegment(to, from); ours != nil && ours.Timeline == sp.base+sp.lines {
			t.line, t.shift = theirs.Timeline, ours.Date.Sub(theirs.Date)
			t.adrift = (t.shift - sp.shift).Abs() > pushed.Continuity
		}
	}
	sp.tracks = append(sp.tracks, t)
}
