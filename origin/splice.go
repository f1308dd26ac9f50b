package origin

import (
	"cmp"
	"slices"
	"time"

	"weir/origin/internal/daterange"
	"weir/origin/internal/failover"
	"weir/origin/internal/live"
	"weir/origin/internal/pair"
	"weir/origin/internal/pushed"
	"weir/origin/internal/sequence"
	"weir/origin/internal/timeline"
	"weir/origin/internal/uploads"
)

// A splice publishes the segments and parts of one source, for as long as that is on air. The source has decided
// what follows what; the splice gives that the channel's numbers, timelines and dates. No media are copied.
type splice struct {
	from   *source
	again  bool // an encoder of that name was on air before
	begun  bool
	twin   bool          // its encoder has pushed the channel's last segments too
	first  *live.Segment // of the source, with which all renditions begin; nil: each goes on where it ends
	begins time.Time     // the channel's date of that
	run    uint64        // the source's lowest timeline that may be of the same run of its encoder
	base   uint64        // the source's newest timeline among the renditions at that moment
	lines  uint64        // added to the source's timelines; it may wrap around
	line   uint64        // the source's newest timeline so far
	shift  time.Duration // added to its dates on that one
	former string        // the epoch before the splice, which names gaps for numbers that may have been used
	tracks []*track
	backed bool              // another encoder is healthy, and will go on if this one stops
	ranges []daterange.Range // of the source, as they were passed on
	fork   *fork             // nil unless its origin has lost a split

	until    time.Time // the channel's date after which no segment is begun; zero: there is no end in sight
	deadline time.Time // for the segments before it
}

// A track connects a rendition of the source to one of the channel.
type track struct {
	from, to *rendition
	next     uint64 // the source's number of the next segment; 0: not found yet
	shift    time.Duration
	// A rendition that was cut off or sent in a burst may have other dates than the rest for the same media times, and
	// another timeline. Until all begin a new one it is aligned by its media times.
	adrift    bool
	line      uint64      // the source's timeline of its last segment
	begun     time.Time   // the channel's date of the last segment that was begun
	owns      bool        // the open segment of to is from's
	inherited []live.Part // parts of it that were listed before the splice began
	due       time.Time   // when its sound may begin the next timeline; zero: it does not wait
}

const (
	// maxOutOfStep is how many numbers a rendition that lags behind the others makes up for with gaps.
	maxOutOfStep = 3
	// soundTrails is by how much separate sound begins a timeline after the pictures. If hls.js finds the discontinuity
	// in the sound's playlist first, it can lose the first of several parts and stand for seconds.
	soundTrails = 100 * time.Millisecond
)

// flow publishes what the source on air has delivered.
func (c *channel) flow(now time.Time) {
	sw, pub, sp := c.switcher, c.pub, c.switcher.onAir
	if sp == nil || sp.from.in.pub.renditions.alive() == 0 {
		return
	}
	if !sp.begun {
		if sp.begun = c.begin(sp, now); !sp.begun {
			return
		}
		// Each discontinuity counts one, and gaps that carry them would stop hls.js: it takes one splice for each.
		if sw.floor != nil && sw.floor.Timeline < pub.lines.Latest.Number {
			sw.floor = nil
		}
	}
	in := sp.from.in.pub
	pub.followRule(in)
	sp.route(pub, sw.ladders != "")
	changed := false
	for again := true; again; changed = changed || again { // what one track publishes can decide about another's last segment
		again = false
		for _, t := range sp.tracks {
			again = sp.copyTrack(pub, t, now) || again
		}
	}
	if list := in.ranges.List(); changed && len(pub.ranges.List()) > 0 || len(list) > 0 && (len(list) != len(sp.ranges) || &list[0] != &sp.ranges[0]) {
		sp.ranges = list
		pub.pushRanges(pub.ranges.Adopt(list, sp.shift, pub.rule.targetDuration()), sp.shift, now)
	}
	if changed {
		c.role.published()
		if over := pub.renditions.stopped() && in.renditions.final(); over != pub.air.Over {
			pub.air.Over = over
			pub.recordChannel()
		}
	}
	if changed || pub.view.Multivariant() == nil && in.view.Multivariant() != nil {
		c.settle(now)
	}
}

// begin decides where the source continues the channel. It reports false if the source has nothing new yet.
func (c *channel) begin(sp *splice, now time.Time) bool {
	pub, in := c.pub, sp.from.in.pub
	if pub.rule == nil {
		pub.learn(&sequence.Playlist{TargetDuration: in.rule.target})
	}
	sp.former = pub.rule.epoch
	if c.switcher.floor == nil && (sp.findTwin(pub) || sp.again && sp.resumes(pub)) {
		pub.renewEpoch(now)
		return true
	}
	first, began := sp.firstSegment(pub)
	// If the encoder freezes between two renditions, one gets a gap with a discontinuity, which stops hls.js. So where
	// another encoder could go on, the splice waits for all. A failover takes less than two target durations.
	backs := func(e failover.Encoder) bool { return e.Health == failover.Healthy && e.Name != sp.from.name }
	if first == nil || pub.lines.Opened && now.Sub(began) < 2*c.targetDuration() && !in.renditions.reached(first) && slices.ContainsFunc(c.encoders(now), backs) {
		return false
	}
	pub.renewEpoch(now)
	sp.line = first.Timeline
	if pub.lines.Opened || c.switcher.floor != nil {
		sp.cut(pub, cmp.Or(c.switcher.floor, &pair.Floor{}), first, began, now)
	}
	pub.openTimeline(first, sp)
	return true
}

// firstSegment returns the source's segment that was being encoded when the channel's last media came, and when it
// began. So viewers miss nothing, and see less than a segment twice. Each repetition leaves them further
// behind, until a later segment can be chosen to make up for it. Only this origin's clock is used.
func (sp *splice) firstSegment(pub *publication) (first *live.Segment, began time.Time) {
	lead, target := sp.from.in.pub.renditions.lead(), pub.rule.targetDuration()
	seen := pub.renditions.latest().Add(failover.Settle) // an encoder that stops sends its last media early
	since := seen.Add(max(0, min(pub.air.Ahead-target/2, target-2*failover.Settle)))
	// An encoder that catches up delivers old segments late: each ended before the next one began.
	at := lead.openedAt()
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

// cut ends the channel's timeline, so that all renditions begin the next one with the source's segment first.
func (sp *splice) cut(pub *publication, f *pair.Floor, first *live.Segment, began, now time.Time) {
	elapsed := began.Sub(pub.renditions.latest().Add(pub.air.Ahead))
	restarted := pub.renditions.stopped() || slices.ContainsFunc(pub.renditions, func(r *rendition) bool { return r.restored })
	// Players switch by number among renditions of pictures, and among the others. A gap for a number that only the
	// other kind has used would stall hls.js.
	next := map[bool]uint64{}
	free := func(r *rendition) uint64 { return r.next + max(pub.lines.Latest.Number, r.timeline) - r.timeline } // each missed timeline takes a number
	for _, r := range pub.renditions {
		pub.closeOpen(r, now)
		if video := r.hasPictures(); r.placed && !r.gone {
			next[video] = max(next[video], free(r))
		}
	}
	for _, r := range pub.renditions {
		if lags := next[r.hasPictures()] - free(r); r.placed && !r.gone && lags <= maxOutOfStep {
			r.skippedNumbers = max(r.skippedNumbers, lags)
		}
		r.newWindow = r.newWindow || f.NewWindow
		r.skipNumbers(max(r.next+r.skippedNumbers, f.Next[r.name]))
	}
	date := timeline.Seam{Ends: pub.renditions.ends(), Elapsed: elapsed, Own: first.Date, Began: began}.Date()
	if off := first.Date.Sub(date); off.Abs() > timeline.ClocksAgree {
		pub.env.faults.Of("clocks", pub.name).Warn(sp.from.in.log, "the encoder's dates differ from the channel's, which continue: run NTP on encoders and origins", "by", off.Round(time.Second))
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
	pub.air.Ahead = max(0, -elapsed)
	if f.Next == nil && !restarted { // with a floor the origins only agree on numbers
		pub.air.Failovers++
		pub.env.metrics.Failovers.WithLabelValues(pub.name).Inc()
	}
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
			to = pub.addNamed(from.name, from.path)
		}
		if to != nil && !routed(to) {
			to.path = from.path // by it the encoder's multivariant playlist describes the rendition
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
		if from := in.renditions.mostLike(to); from != nil {
			sp.connect(from, to)
		}
	}
}

// connect adds a track.
func (sp *splice) connect(from, to *rendition) {
	t := &track{from: from, to: to, shift: sp.shift}
	s, off := live.Beside(sp.first, sp.run, from.log[from.from:], from.format, from.targetDuration())
	if s != nil && sp.line == sp.base && (off.Abs() > pushed.Continuity || s.Timeline != sp.base) {
		t.adrift, t.line, t.shift = true, s.Timeline, sp.shift-off
	}
	if sp.twin && sp.line == sp.base {
		if ours, theirs := to.sameSegment(from); ours != nil && ours.Timeline == sp.base+sp.lines {
			t.line, t.shift = theirs.Timeline, ours.Date.Sub(theirs.Date)
			t.adrift = (t.shift - sp.shift).Abs() > pushed.Continuity
		}
	}
	sp.tracks = append(sp.tracks, t)
}

// timeline returns the channel's timeline for a segment of a track.
func (sp *splice) timeline(t *track, s *live.Segment) uint64 {
	if t.adrift {
		return max(s.Timeline, sp.base) + sp.lines
	}
	return s.Timeline + sp.lines
}

// finishes reports whether the splice can end now. If its end is planned, all renditions first complete the segment
// that any of them has begun.
func (sp *splice) finishes(planned bool, now time.Time) bool {
	if !planned || len(sp.tracks) == 0 {
		sp.until = time.Time{}
		return true
	}
	if sp.until.IsZero() {
		for _, t := range sp.tracks {
			sp.until = sequence.Later(sp.until, t.begun.Add(t.from.averageDuration()/2))
		}
		sp.deadline = now.Add(sp.from.in.pub.rule.targetDuration() * 3 / 2)
	}
	return now.After(sp.deadline) || !slices.ContainsFunc(sp.tracks, func(t *track) bool {
		next, _, _ := sp.peek(t)
		done := t.to.date.After(sp.until) || next != nil && sp.endsBefore(t, next) // the encoder may have restarted
		return t.owns || !t.from.gone && t.from.format != pushed.WebVTT && !done
	})
}

// endsBefore reports whether the splice is planned to end before a segment of the source.
func (sp *splice) endsBefore(t *track, s *live.Segment) bool {
	return !sp.until.IsZero() && s.Date.Add(t.shift).After(sp.until)
}

// peek returns the source's next segment, and its parts so far; nil: it has none yet.
func (sp *splice) peek(t *track) (s *live.Segment, parts []live.Part, complete bool) {
	wanted := func(s *live.Segment, lasts time.Duration) bool {
		switch line := sp.timeline(t, s); {
		case t.next > 0:
			return s.Number >= t.next
		case t.to.placed && (line < t.to.timeline || sp.first != nil && line == t.to.timeline), t.adrift && s.Timeline < t.line:
			return false
		case t.to.placed && line == t.to.timeline: // media times must not go back
			return s.Date.Add(t.shift + min(lasts/4, pushed.Continuity)).After(t.to.date)
		case t.to.placed && sp.twin && line == sp.base+sp.lines: // subtitles begin a timeline later than the rest
			return s.Date.Add(t.shift + lasts/2).After(t.to.date)
		}
		return sp.first == nil || s.Date.Add(t.shift+lasts/2).After(sp.begins)
	}
	log := t.from.log
	i := len(log)
	for i > 0 && wanted(log[i-1], log[i-1].Duration) {
		i--
	}
	if i < len(log) {
		return log[i], log[i].Parts, true
	}
	if s := t.from.open; s != nil && len(t.from.parts) > 0 && wanted(s, t.from.averageDuration()) {
		return s, t.from.parts, false
	}
	return nil, nil, false
}

// copyTrack publishes a track's new segments and parts as one version, and reports whether a segment was completed.
func (sp *splice) copyTrack(pub *publication, t *track, now time.Time) (completed bool) {
	r, in := t.to, sp.from.in.pub
	r.beginBatch()
	defer r.endBatch()
	for {
		s, parts, complete := sp.peek(t)
		if s == nil || sp.exceedsFork(t, s, parts) || !t.owns && !sp.admit(pub, t, s, len(parts), now) {
			break
		}
		if in.rule.part > pub.rule.part && len(parts) > 0 {
			parts = nil
			pub.env.faults.Of("parts", pub.name).Warn(in.log, "the encoder's chunks are longer than the channel's parts: its segments are published whole (give all encoders the same chunk duration)", "part_target", pub.rule.part, "chunk", in.rule.part)
		}
		if !complete && (len(parts) <= len(r.parts) || r.newWindow || len(r.log) == r.from) { // a window begins with a whole segment
			break
		}
		if r.open != nil && !t.owns && !t.inherit(s, parts) {
			pub.closeOpen(r, now)
			completed = true
			continue
		}
		r.managed = t.from.managed
		pub.relearnTarget(in.rule.target, now)
		pub.makeRoom(r, s.Name, max(s.Duration, live.Total(parts)))
		if r.open == nil && !sp.makeWay(pub, t, s, now) {
			break
		}
		sp.copySegment(pub, t, s, parts, complete, now)
		if completed = completed || complete; !complete {
			break
		}
	}
	ends := t.from.ended && (t.from.final || !sp.backed) && t.next == t.from.next && !r.ended && len(r.log) > r.from && sp.fork == nil
	if ends {
		r.ended, r.newWindow = true, true
	}
	if completed || ends || len(r.fresh) > 0 {
		r.publish(now)
		pub.recordRendition(r, 0, now)
	}
	return completed || ends
}

// inherit reports whether the source's segment begins with the parts of the channel's open segment, which the former
// leader has published. If so, it continues that segment.
func (t *track) inherit(s *live.Segment, parts []live.Part) bool {
	r, n := t.to, len(t.to.parts)
	same := func(a, b live.Part) bool { return a.To == b.To && a.Duration == b.Duration }
	if s.Upload == nil || len(parts) < n || !slices.EqualFunc(r.parts, parts[:n], same) || !pushed.SamePrefix(r.open.Upload.Buffer, s.Upload.Buffer, r.parts[n-1].To) {
		return false
	}
	t.inherited = live.Renamed(r.open.Name, r.parts)
	return true
}

// admit reports whether a track may begin s. If s is sound that begins a timeline with several parts, it starts the wait
// of [soundTrails]; but not for a new window, since viewers may have seen more than that lists.
func (sp *splice) admit(pub *publication, t *track, s *live.Segment, parts int, now time.Time) bool {
	sound := !t.from.hasPictures() && sp.from.in.pub.renditions.lead().hasPictures()
	switch {
	case sp.fork != nil:
		return true
	case sp.endsBefore(t, s), sp.skipsLast(t, s), sp.awaitsCompanion(pub, t, s, now):
		return false
	case !sound || parts < 2 || !t.to.placed || t.to.newWindow || sp.timeline(t, s) == t.to.timeline:
		t.due = time.Time{}
	case t.due.IsZero():
		t.due = now.Add(soundTrails)
	}
	return !now.Before(t.due)
}

// skipsLast reports whether s is the last segment of a stopped encoder, and is left out because a backup has the same
// pictures. FFmpeg's sound outlasts its last picture, and hls.js stalls on that at the discontinuity. Renditions stay
// in step: if one has gone further, all publish their last. Nor does a timeline stay empty.
func (sp *splice) skipsLast(t *track, s *live.Segment) bool {
	further := func(other *track) bool {
		return other.begun.After(t.to.date.Add(-pushed.Continuity)) || other.to.date.After(t.to.date.Add(pushed.Continuity))
	}
	return sp.backed && t.next > 0 && t.from.drained() && !t.from.final && s.Number+1 == t.from.next && !slices.ContainsFunc(sp.tracks, further)
}

// awaitsCompanion reports whether s would begin a timeline that a companion has not reached: sound for pictures, or the
// reverse. If the encoder is replaced before the rest comes, that gets a gap, and hls.js can stand until the timeline
// has left the playlist. A failover takes less than the two target durations for which s waits. A companion that still
// delivers is not waited for: it joins with its next segment. With a backup, s also waits for every other rendition
// if both have parts, or if neither has and the other has delivered nothing for half a target duration.
func (sp *splice) awaitsCompanion(pub *publication, t *track, s *live.Segment, now time.Time) (waits bool) {
	line, began := sp.timeline(t, s), s.Listed.Add(-live.Total(s.Parts[min(1, len(s.Parts)):])) // when its first media came
	if !t.to.placed || line <= pub.lines.Latest.Number || now.Sub(began) >= 2*t.to.targetDuration() {
		return false
	}
	for _, x := range sp.tracks {
		parts := x.to.whole().HasParts()
		due := parts == t.to.whole().HasParts() && (parts || began.Sub(x.from.last) > t.to.targetDuration()/2)
		needed := pushed.Needs(t.from.tracks, x.from.tracks) || sp.backed && x != t && due && x.from.format != pushed.WebVTT
		if x.from.gone || x.from.ended || !needed {
			continue
		}
		delivers := x.from.last.After(began) && (x.from.open != nil || x.from.feed == nil) // closing a cut upload moves last too
		if next, _, _ := sp.peek(x); !delivers && (next == nil || sp.timeline(x, next) < line) {
			waits = true
		} else if !sp.backed {
			return false
		}
	}
	return waits
}

// makeWay lists what belongs before a segment of the source, and sets the rendition's timeline and date to the
// segment's. It reports false while numbers have to be reserved.
func (sp *splice) makeWay(pub *publication, t *track, s *live.Segment, now time.Time) bool {
	r, line := t.to, sp.timeline(t, s)
	if line > pub.lines.Latest.Number && sp.fork == nil {
		began := s.Listed.Add(-s.Duration)
		sp.line, sp.shift = s.Timeline, timeline.Seam{Ends: pub.renditions.ends(), Elapsed: began.Sub(pub.renditions.latest()), Own: s.Date, Began: began}.Reshift(sp.shift)
		pub.openTimeline(s, sp)
	}
	switch {
	case t.adrift && line == r.timeline && s.Timeline != t.line:
		t.line, t.shift = s.Timeline, r.date.Sub(s.Date)
	case t.adrift && line == sp.base+sp.lines:
	case s.Timeline == sp.line:
		t.adrift, t.shift = false, sp.shift
	}
	date, target := s.Date.Add(t.shift), r.targetDuration()
	lost, missed := date.Sub(r.date), line-r.timeline
	if r.placed && (missed > timeline.MaxFillers || lost < -2*target || missed == 0 && r.pieces(lost, 1) == 0) {
		r.newWindow = true
	}
	continues, need := r.placed && !r.newWindow, 1+int(r.skippedNumbers)
	if continues && missed == 0 && lost > pushed.Continuity {
		need += r.pieces(lost, 1)
	} else if continues && missed > 0 {
		need += int(missed) - 1
	}
	if !pub.reserveNumbers(r, need, now) {
		return false
	}
	switch {
	case !continues:
		r.next, r.skippedNumbers, r.date = r.next+r.skippedNumbers, 0, date
	case missed > 0:
		pub.fillSkipped(r, sp.former, date, now)
		(&placement{pub: pub, r: r, now: now}).discontinuity(line, date)
		r.date = sequence.Later(r.date, date)
		r.bw.Cut()
	case lost > pushed.Continuity:
		pub.listLost(r, s.Name, lost, now)
	}
	r.timeline, r.placed, r.unproven = line, true, false
	return true
}

// copySegment publishes a segment of the source, or the parts that it has so far.
func (sp *splice) copySegment(pub *publication, t *track, s *live.Segment, parts []live.Part, complete bool, now time.Time) {
	r, from := t.to, t.from
	r.tracks, r.format, r.rate, r.language, r.bw.Planned = from.tracks, from.format, from.rate, from.languageTag(), from.bw.Planned
	r.independent = r.independent && from.independent
	r.in.Patience = from.in.Patience
	if len(t.inherited) > 0 {
		parts = slices.Concat(t.inherited, parts[len(t.inherited):])
	}
	seg := &live.Segment{Duration: s.Duration, KeyFrame: s.KeyFrame, Start: s.Start, Timed: s.Timed, Parts: parts, Tags: r.sharedTags(s.Tags)}
	if s.Upload != nil {
		pub.noteResumed(now)
		seg.Upload = pub.share(s.Upload, complete)
	}
	if s.Init != nil {
		init := pub.share(s.Init.Upload, true)
		seg.Init = r.initFor(init, pub.store.Retain)
		pub.store.Release(init)
	}
	if seg.Epoch = pub.rule.epoch; t.owns {
		seg.Epoch = r.open.Epoch
	}
	t.next, t.begun, t.owns = s.Number, r.date, !complete
	if !complete {
		pub.setOpen(r, seg, now)
		return
	}
	t.next, t.inherited = s.Number+1, nil
	pub.appendWhole(r, seg, now)
}
