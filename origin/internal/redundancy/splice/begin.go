package splice

import (
	"cmp"
	"slices"
	"time"

	"weir/internal/protocol/seam"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/channel/timeline"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/uploads"
	"weir/origin/internal/redundancy/failover"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/storage/recording"
)

// begin decides where the source continues the channel. It reports false if the source has nothing new yet.
func (sw *Switcher) begin(sp *Splice, now time.Time) bool {
	pub, in := sw.Pub, sp.from.In.Pub
	if pub.Rule().Target == 0 || pub.Rests() {
		pub.Start(in.Rule().Target, now)
	}
	sp.former = pub.Rule().Epoch
	if t := sw.In.Tenure(); t != nil && t.Floor != nil { // the first encoder of a tenure
		next, floor, goesOn := pub.Succeed(t, formatOf(in), now)
		sw.arrival = arrival{t.Floor.Edge, goesOn && sw.Floor == nil}
		sw.Floor = sw.Floor.Raised(floor)
		sw.In.SetTenure(recording.Tenure{Generation: t.Generation, Since: now, First: next, Stores: t.Stores})
	}
	if sw.Floor == nil && (sp.findTwin(pub) || sp.again && sp.resumes(pub)) {
		pub.RenewEpoch(now)
		return true
	}
	first, began := sp.firstSegment(pub, sw.Air.Ahead)
	// If the encoder freezes between two renditions, one gets a gap with a discontinuity, which stops hls.js. So where
	// another encoder could go on, the splice waits for all. A failover takes less than two target durations.
	backs := func(e failover.Encoder) bool { return e.Health == failover.Healthy && e.Name != sp.from.name }
	if first == nil || pub.Status().Lines.Opened && now.Sub(began) < 2*pub.TargetDuration() && !reached(in.Renditions(), first) && slices.ContainsFunc(sw.encoders(now), backs) {
		return false
	}
	f, elapsed := cmp.Or(sw.Floor, &pair.Floor{}), began.Sub(pub.Renditions().Latest().Add(sw.Air.Ahead))
	continues := pub.Status().Lines.Opened || sw.Floor != nil
	restarted := pub.Renditions().Stopped() || slices.ContainsFunc(pub.Renditions(), func(r *packager.Rendition) bool { return r.Status().Restored })
	pub.Cut(f, func() timeline.Line {
		sp.line = first.Timeline
		if continues {
			sp.align(pub, f, first, elapsed, began)
			sw.Air.Ahead = max(0, -elapsed) + sp.follow(pub, sw.edge(), sw.Floor == nil || sw.arrival.goesOn)
		}
		if sp.joins && sw.Floor == nil {
			return pub.Status().Lines.Latest
		}
		return timeline.Line{Number: sp.line + sp.lines, At: first.Start + sp.later, Timed: first.Timed, Date: first.Date.Add(sp.shift)}
	}, now)
	sw.arrival = arrival{}
	if sp.joins {
		sw.Floor = nil
	}
	if continues && f.Next == nil && !restarted { // with a floor the origins only agree on numbers
		sw.Air.Failovers++
		pub.Env.Metrics.Failovers.WithLabelValues(pub.Name).Inc()
	}
	return true
}

// formatOf returns the format of a source's newest media; "": they are not from weir's encoder.
func formatOf(in *packager.Publication) string {
	for _, s := range slices.Backward(in.Renditions().Lead().Status().Window) {
		if s.Upload != nil {
			return s.Upload.Seam.Format
		}
	}
	return ""
}

// edge returns where the channel's media end, here or at its former origin.
func (sw *Switcher) edge() seam.Edge {
	if !sw.arrival.edge.Date.IsZero() {
		return sw.arrival.edge
	}
	return sw.Pub.Edge()
}

// findTwin reports whether the source has one of the newest segments of each rendition, byte for byte: its encoder
// is the one that was on air, and it continues without a discontinuity. One rendition proves nothing, since two
// encoders can make the same silence. Audio that has not begun the newest timeline yet follows its video.
func (sp *Splice) findTwin(pub *packager.Publication) bool {
	var ours, theirs *live.Segment
	for _, r := range pub.Renditions() {
		r := r.Status()
		trails := r.Timeline < pub.Status().Lines.Latest.Number && !r.HasVideo() && pub.Renditions().Lead().HasVideo()
		if r.Gone || len(r.Window) == 0 || r.Format == pushed.WebVTT || trails {
			continue
		}
		from := sp.from.In.Pub.Renditions().Named(r.Name)
		if from == nil || r.NewWindow || r.SkippedNumbers > 0 {
			return false
		}
		other := theirs // of the rendition before
		ours, theirs = sameSegment(r, from.Status())
		if ours == nil || ours.Timeline != pub.Status().Lines.Latest.Number || other != nil && other.Timeline != theirs.Timeline {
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
func sameSegment(r, from packager.RenditionStatus) (ours, theirs *live.Segment) {
	listed := live.Tail{Whole: r.Window[max(0, len(r.Window)-packager.MaxOutOfStep):], Open: r.Open, Parts: r.Parts}
	return listed.Match(live.Tail{Whole: from.Log, Open: from.Open, Parts: from.Parts}, r.TargetDuration())
}

// resumes reports whether the source's encoder has gone on while the origin restarted, by the rules that hold for one
// without a name. Its segments then continue the timeline, after gaps for what the origin has missed.
func (sp *Splice) resumes(pub *packager.Publication) (found bool) {
	for _, r := range pub.Renditions() {
		r := r.Status()
		if r.Gone || len(r.Window) == 0 || r.Format == pushed.WebVTT {
			continue
		}
		from := sp.from.In.Pub.Renditions().Named(r.Name)
		if from == nil || !r.Restored || r.Timeline != pub.Status().Lines.Latest.Number {
			return false
		}
		theirs := from.Status()
		if len(theirs.Log) == 0 || theirs.Log[0].Upload == nil {
			return false
		}
		s := theirs.Log[0]
		lost, continues := r.LossBefore(s, theirs.Tracks)
		if !continues || r.SkippedNumbers > 0 && lost <= pushed.Continuity || found && s.Timeline != sp.line {
			return false
		}
		if !found || s.Timed {
			sp.line, sp.lines, sp.shift = s.Timeline, r.Timeline-s.Timeline, r.Date.Add(lost).Sub(s.Date)
		}
		found = true
	}
	return found
}

// firstSegment returns the source's segment that was being encoded when the channel's last media came, and when it
// began. So viewers miss nothing, and see less than a segment twice. Each repetition leaves them further
// behind, until a later segment can be chosen to make up for it. Only this origin's clock is used.
func (sp *Splice) firstSegment(pub *packager.Publication, ahead time.Duration) (first *live.Segment, began time.Time) {
	lead, target := sp.from.In.Pub.Renditions().Lead().Status(), pub.TargetDuration()
	seen := pub.Renditions().Latest().Add(failover.Settle) // an encoder that stops sends its last media early
	since := seen.Add(max(0, min(ahead-target/2, target-2*failover.Settle)))
	// An encoder that catches up delivers old segments late: each ended before the next one began.
	at := sp.from.In.Input(lead.Rendition).OpenedAt()
	if len(lead.Parts) > 0 && seen.Sub(at) < target { // the splice cannot wait for the next: hls.js times out after 0.8 target durations
		first, began = lead.Open, at
	}
	for _, s := range slices.Backward(lead.Window) {
		if s.Listed.Before(at) {
			at = s.Listed
		}
		if !at.After(since) {
			break
		}
		at = at.Add(-s.Duration)
		if s.Upload != nil && since.Sub(at) < target+target/4 {
			first, began = s, at
		}
	}
	return first, began
}

// reached reports whether all that deliver video or audio have begun their segment beside s, by media time.
func reached(all packager.Renditions, s *live.Segment) bool {
	return !s.Timed || !slices.ContainsFunc(all, func(x *packager.Rendition) bool {
		r := x.Status()
		if r.Gone || r.Ended || len(r.Log) == 0 || r.Format == pushed.WebVTT {
			return false
		}
		last := r.Log[len(r.Log)-1]
		if r.Open != nil && len(r.Parts) > 0 {
			last = r.Open
		}
		return last.Timed && pushed.TimeDifference(last.Start, s.Start, r.Format.Wraps()) <= -cmp.Or(last.Duration, r.AverageDuration())/2
	})
}

// align chooses the timeline and the date with which all renditions go on at the source's segment first, which began
// elapsed after the channel's last media.
func (sp *Splice) align(pub *packager.Publication, f *pair.Floor, first *live.Segment, elapsed time.Duration, began time.Time) {
	date := timeline.Seam{Ends: latestEnd(pub.Renditions()), Elapsed: elapsed, Own: first.Date, Began: began}.Date()
	if off := first.Date.Sub(date); off.Abs() > timeline.ClocksAgree {
		pub.Env.Faults.Of("clocks", pub.Name).Warn(sp.from.In.Pub.Log, "the encoder's dates differ from the channel's, which continue: run NTP on encoders and origins", "by", off.Round(time.Second))
	}
	if f.Date.After(date) && f.Date.Sub(date) < timeline.ClocksAgree {
		date = f.Date
	}
	lead := sp.from.In.Pub.Renditions().Lead().Status()
	sp.first, sp.begins, sp.shift, sp.run = first, date, date.Sub(first.Date), live.AfterFormerRuns(first, lead.Window, lead.Format)
	for _, r := range sp.from.In.Pub.Renditions() {
		if s, _ := live.Beside(sp.first, sp.run, r.Status().Window, r.Status().Format, r.TargetDuration()); s != nil {
			sp.line = max(sp.line, s.Timeline)
		}
	}
	sp.base, sp.lines = sp.line, pub.Status().Lines.Latest.Number+1-sp.line
	if f.NewWindow {
		sp.lines = max(pub.Status().Lines.Latest.Number, f.Timeline) + 1 - sp.line
	}
}

// follow gives the media of weir's encoder times behind the channel's edge. If it may, and their format is the channel's,
// the splice continues the timeline. It returns by how much that delays the encoder beyond what align has chosen.
func (sp *Splice) follow(pub *packager.Publication, edge seam.Edge, may bool) (delay time.Duration) {
	first := sp.first
	if edge.Date.IsZero() || !first.Timed || first.Upload.Seam == (seam.SegmentInfo{}) {
		return 0
	}
	sp.later = (edge.At + edge.Hole(sp.begins) - first.Start).Round(time.Millisecond) // subtitles have no finer times
	sp.joins = may && sp.line == first.Timeline && edge.Takes(first.Upload.Seam.Format, sp.begins)
	if !sp.joins {
		return 0
	}
	delay = edge.Date.Add(first.Start + sp.later - edge.At).Sub(sp.begins)
	sp.begins, sp.shift, sp.lines = sp.begins.Add(delay), sp.shift+delay, pub.Status().Lines.Latest.Number-sp.line
	return max(0, delay)
}

// route connects each rendition of the source to the channel's of the same name. With substitutes, a rendition
// that the source lacks gets the most similar one instead, so that its viewers go on at another quality.
func (sp *Splice) route(pub *packager.Publication, substitutes bool) {
	in := sp.from.In.Pub
	routed := func(r *packager.Rendition) bool {
		return slices.ContainsFunc(sp.tracks, func(t *track) bool { return t.to == r })
	}
	for _, from := range in.Renditions() {
		to := pub.Renditions().Named(from.Name)
		if to == nil && len(from.Status().Log) > 0 && len(pub.Renditions()) < uploads.MaxRenditions {
			to = pub.Add(from.Name, from.Path)
		}
		if to != nil && !routed(to) {
			to.Path = from.Path // by it the encoder's multivariant playlist describes the rendition
			sp.connect(from, to)
		}
	}
	if !substitutes {
		sp.tracks = slices.DeleteFunc(sp.tracks, func(t *track) bool { return t.from.Name != t.to.Name && !t.owns })
		return
	}
	for _, to := range pub.Renditions() {
		if to.Status().Gone || routed(to) || in.View.Multivariant() == nil { // the source may still be about to begin it
			continue
		}
		if from := mostLike(in.Renditions(), to.Status()); from != nil {
			sp.connect(from, to)
		}
	}
}

// mostLike returns the rendition that players of r can continue with, and whose video is nearest in size; nil:
// there is none.
func mostLike(all packager.Renditions, r packager.RenditionStatus) (best *packager.Rendition) {
	distance := func(x *packager.Rendition) int {
		d := pushed.Height(x.Status().Tracks) - pushed.Height(r.Tracks)
		return max(d, -d)
	}
	for _, x := range all {
		if its := x.Status(); !its.Gone && len(its.Log) > 0 && its.Format == r.Format && r.Format != pushed.WebVTT && slices.Equal(pushed.BareCodecs(its.Tracks), pushed.BareCodecs(r.Tracks)) && (best == nil || distance(x) < distance(best)) {
			best = x
		}
	}
	return best
}

// connect adds a track.
func (sp *Splice) connect(from, to *packager.Rendition) {
	t := &track{from: from, to: to, shift: sp.shift}
	s, off := live.Beside(sp.first, sp.run, from.Status().Window, from.Status().Format, from.TargetDuration())
	if s != nil && sp.line == sp.base && (off.Abs() > pushed.Continuity || s.Timeline != sp.base) {
		t.adrift, t.line, t.shift = true, s.Timeline, sp.shift-off
	}
	if sp.twin && sp.line == sp.base {
		if ours, theirs := sameSegment(to.Status(), from.Status()); ours != nil && ours.Timeline == sp.base+sp.lines {
			t.line, t.shift = theirs.Timeline, ours.Date.Sub(theirs.Date)
			t.adrift = (t.shift - sp.shift).Abs() > pushed.Continuity
		}
	}
	sp.tracks = append(sp.tracks, t)
}

// latestEnd returns the latest date at which the whole segments of a live rendition end; zero: none has any.
func latestEnd(all packager.Renditions) (date time.Time) {
	for _, r := range all {
		if r := r.Status(); r.Placed && !r.Gone && r.Date.After(date) {
			date = r.Date
		}
	}
	return date
}
