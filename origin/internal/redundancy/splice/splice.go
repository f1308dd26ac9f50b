package splice

import (
	"slices"
	"time"

	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/channel/timeline"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/redundancy/failover"
)

// A Splice publishes the segments and parts of one source, for as long as that is on air. The source has decided
// what follows what; the splice gives that the channel's numbers, timelines and dates. Media are copied only
// where their times have to change.
type Splice struct {
	from   *Source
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
	later  time.Duration // added to its media times
	joins  bool          // it continues the timeline of the encoder before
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
	from, to *packager.Rendition
	next     uint64 // the source's number of the next segment; 0: not found yet
	shift    time.Duration
	// A rendition that was cut off or sent in a burst may have other dates than the rest for the same media times, and
	// another timeline. Until all begin a new one it is aligned by its media times.
	adrift    bool
	line      uint64      // the source's timeline of its last segment
	begun     time.Time   // the channel's date of the last segment that was begun
	owns      bool        // the open segment of to is from's
	inherited []live.Part // parts of it that were listed before the splice began
	due       time.Time   // when its audio may begin the next timeline; zero: it does not wait
}

// AudioTrails is by how much separate audio begins a timeline after the video. If hls.js finds the discontinuity
// in the audio playlist first, it can lose the first of several parts and stall for seconds.
const AudioTrails = 100 * time.Millisecond

// flow publishes what the source on air has delivered.
func (sw *Switcher) flow(now time.Time) {
	pub, sp := sw.Pub, sw.OnAir
	if sp == nil || sp.from.In.Pub.Renditions().Alive() == 0 {
		return
	}
	if !sp.begun {
		sp.begun = sw.begin(sp, now)
		if !sp.begun {
			return
		}
		// Each discontinuity counts one, and gaps that carry them would stop hls.js: it takes one splice for each.
		if sw.Floor != nil && sw.Floor.Timeline < pub.Status().Lines.Latest.Number {
			sw.Floor = nil
		}
	}
	in := sp.from.In.Pub
	if pub.Rule().Part == 0 && in.Rule().Part > 0 {
		pub.EnableParts(in.Rule().Part, pub.Config.PartTarget == 0)
	}
	if x := sp.from.In.Expected; x != nil && x != sw.In.Expected {
		sw.In.Expected = x
		sw.In.Touch()
	}
	sp.route(pub, sw.ladders != "")
	changed := false
	for again := true; again; changed = changed || again { // what one track publishes can decide about another's last segment
		again = false
		for _, t := range sp.tracks {
			again = sp.copyTrack(pub, t, now) || again
		}
	}
	if list := in.Status().Ranges.List(); changed && len(pub.Status().Ranges.List()) > 0 || len(list) > 0 && (len(list) != len(sp.ranges) || &list[0] != &sp.ranges[0]) {
		sp.ranges = list
		sw.In.PushRanges(pub.Status().Ranges.Adopt(list, sp.shift, pub.TargetDuration()), sp.shift, now)
	}
	if changed {
		sw.Role.Published()
		if over := pub.Renditions().Stopped() && sp.from.In.Final(); over != sw.Air.Over {
			sw.Air.Over = over
			sw.In.Touch()
		}
	}
	if changed || pub.View.Multivariant() == nil && in.View.Multivariant() != nil {
		sw.In.Settle(now)
	}
}

// timeline returns the channel's timeline for a segment of a track.
func (sp *Splice) timeline(t *track, s *live.Segment) uint64 {
	if t.adrift {
		return max(s.Timeline, sp.base) + sp.lines
	}
	return s.Timeline + sp.lines
}

// finishes reports whether the splice can end now. If its end is planned, all renditions first complete the segment
// that any of them has begun.
func (sp *Splice) finishes(planned bool, now time.Time) bool {
	if !planned || len(sp.tracks) == 0 {
		sp.until = time.Time{}
		return true
	}
	if sp.until.IsZero() {
		for _, t := range sp.tracks {
			sp.until = sequence.Later(sp.until, t.begun.Add(t.from.AverageDuration()/2))
		}
		sp.deadline = now.Add(sp.from.In.Pub.TargetDuration() * 3 / 2)
	}
	return now.After(sp.deadline) || !slices.ContainsFunc(sp.tracks, func(t *track) bool {
		next, _, _ := sp.peek(t)
		done := t.to.Status().Date.After(sp.until) || next != nil && sp.endsBefore(t, next) // the encoder may have restarted
		return t.owns || !t.from.Status().Gone && t.from.Status().Format != pushed.WebVTT && !done
	})
}

// endsBefore reports whether the splice is planned to end before a segment of the source.
func (sp *Splice) endsBefore(t *track, s *live.Segment) bool {
	return !sp.until.IsZero() && s.Date.Add(t.shift).After(sp.until)
}

// peek returns the source's next segment, and its parts so far; nil: it has none yet.
func (sp *Splice) peek(t *track) (s *live.Segment, parts []live.Part, complete bool) {
	from, to := t.from.Status(), t.to.Status()
	wanted := func(s *live.Segment, lasts time.Duration) bool {
		switch line := sp.timeline(t, s); {
		case t.next > 0:
			return s.Number >= t.next
		case sp.joins && line >= to.Timeline:
		case to.Placed && (line < to.Timeline || sp.first != nil && line == to.Timeline), t.adrift && s.Timeline < t.line:
			return false
		case to.Placed && line == to.Timeline: // media times must not go back
			return s.Date.Add(t.shift + min(lasts/4, pushed.Continuity)).After(to.Date)
		case to.Placed && sp.twin && line == sp.base+sp.lines: // subtitles begin a timeline later than the rest
			return s.Date.Add(t.shift + lasts/2).After(to.Date)
		}
		return sp.first == nil || s.Date.Add(t.shift+lasts/2).After(sp.begins)
	}
	log := from.Log
	i := len(log)
	for i > 0 && wanted(log[i-1], log[i-1].Duration) {
		i--
	}
	if i < len(log) {
		return log[i], log[i].Parts, true
	}
	if s := from.Open; s != nil && len(from.Parts) > 0 && wanted(s, t.from.AverageDuration()) {
		return s, from.Parts, false
	}
	return nil, nil, false
}

// copyTrack publishes a track's new segments and parts as one version, and reports whether a segment was completed.
func (sp *Splice) copyTrack(pub *packager.Publication, t *track, now time.Time) (completed bool) {
	pub.Batch(now, func() {
		for sp.copyNext(pub, t, now) {
			completed = true
		}
		if from, to := t.from.Status(), t.to.Status(); from.Ended && (sp.from.In.Input(t.from).Final || !sp.backed) && t.next == from.Next && !to.Ended && len(to.Window) > 0 && sp.fork == nil {
			pub.Writer(t.to).End(now)
			completed = true
		}
	}, t.to)
	return completed
}

// copyNext publishes a track's next segment, or the parts that it has so far, and reports whether a segment was completed.
func (sp *Splice) copyNext(pub *packager.Publication, t *track, now time.Time) bool {
	r, in := t.to.Status(), sp.from.In.Pub
	s, parts, complete := sp.peek(t)
	if s == nil || sp.exceedsFork(t, s, parts) || !t.owns && !sp.admit(pub, t, s, len(parts), now) {
		return false
	}
	if in.Rule().Part > pub.Rule().Part && len(parts) > 0 {
		parts = nil
		pub.Env.Faults.Of("parts", pub.Name).Warn(in.Log, "the encoder's chunks are longer than the channel's parts: its segments are published whole (give all encoders the same chunk duration)", "part_target", pub.Rule().Part, "chunk", in.Rule().Part)
	}
	if !complete && (len(parts) <= len(r.Parts) || r.NewWindow || len(r.Window) == 0) { // a window begins with a whole segment
		return false
	}
	if r.Open != nil && !t.owns && !t.inherit(s, parts) {
		pub.Writer(t.to).CloseSegment(now)
		return true
	}
	if len(t.inherited) > 0 {
		parts = slices.Concat(t.inherited, parts[len(t.inherited):])
	}
	x := packager.Copy{From: t.from, Segment: s, Parts: parts, Complete: complete, Epoch: r.Rule().Epoch, GapEpoch: sp.former,
		Later: sp.later, Joins: sp.joins && t.next == 0}
	if t.owns {
		x.Epoch = r.Open.Epoch
	}
	var before *live.Segment
	if r.Open == nil {
		before = t.predecessor(s)
		x.Follows = before != nil
		x.Timeline, x.Date = sp.place(pub, t, s, x.Follows)
	}
	if !pub.Writer(t.to).Copy(&x, now) {
		return false
	}
	if before != nil && x.Timeline == r.Timeline {
		sp.noteSteps(t, t.to.Status().Slew-r.Slew, s.Slew-before.Slew)
	}
	t.next, t.begun, t.owns = s.Number, t.to.Status().Date, !complete
	if complete {
		t.next, t.begun, t.inherited = s.Number+1, t.begun.Add(-s.Duration), nil
	}
	return complete
}

// admit reports whether a track may begin s. If s is audio that begins a timeline with several parts, it starts the wait
// of [AudioTrails]; but not for a new window, since viewers may have seen more than that lists.
func (sp *Splice) admit(pub *packager.Publication, t *track, s *live.Segment, parts int, now time.Time) bool {
	audio := !t.from.HasVideo() && sp.from.In.Pub.Renditions().Lead().HasVideo()
	switch to := t.to.Status(); {
	case sp.fork != nil:
		return true
	case sp.endsBefore(t, s), sp.skipsLast(t, s), sp.awaitsCompanion(pub, t, s, now):
		return false
	case !audio || parts < 2 || !to.Placed || to.NewWindow || sp.timeline(t, s) == to.Timeline:
		t.due = time.Time{}
	case t.due.IsZero():
		t.due = now.Add(AudioTrails)
	}
	return !now.Before(t.due)
}

// skipsLast reports whether s is the last segment of a stopped encoder, and is left out because a backup has the same
// video. FFmpeg's audio outlasts its last video frame, and hls.js stalls on that at the discontinuity. Renditions stay
// in step: if one has gone further, all publish their last. Nor does a timeline stay empty.
func (sp *Splice) skipsLast(t *track, s *live.Segment) bool {
	further := func(other *track) bool {
		return other.begun.After(t.to.Status().Date.Add(-pushed.Continuity)) || other.to.Status().Date.After(t.to.Status().Date.Add(pushed.Continuity))
	}
	return sp.backed && t.next > 0 && sp.from.In.Input(t.from).Drained() && !sp.from.In.Input(t.from).Final && s.Number+1 == t.from.Status().Next && !slices.ContainsFunc(sp.tracks, further)
}

// awaitsCompanion reports whether s would begin a timeline that a companion has not reached: audio for video, or the
// reverse. If the encoder is replaced before the rest comes, that gets a gap, and hls.js can stall until the timeline
// has left the playlist. A failover takes less than the two target durations for which s waits. A companion that still
// delivers is not waited for: it joins with its next segment. With a backup, s also waits for every other rendition
// if both have parts, or if neither has and the other has delivered nothing for half a target duration.
func (sp *Splice) awaitsCompanion(pub *packager.Publication, t *track, s *live.Segment, now time.Time) (waits bool) {
	line, began := sp.timeline(t, s), s.Listed.Add(-live.Total(s.Parts[min(1, len(s.Parts)):])) // when its first media came
	if !t.to.Status().Placed || line <= pub.Status().Lines.Latest.Number || now.Sub(began) >= 2*t.to.TargetDuration() {
		return false
	}
	for _, x := range sp.tracks {
		from := x.from.Status()
		parts := x.to.Whole().HasParts()
		due := parts == t.to.Whole().HasParts() && (parts || began.Sub(from.Last) > t.to.TargetDuration()/2)
		needed := pushed.Needs(t.from.Status().Tracks, from.Tracks) || sp.backed && x != t && due && from.Format != pushed.WebVTT
		if from.Gone || from.Ended || !needed {
			continue
		}
		delivers := from.Last.After(began) && (from.Open != nil || !sp.from.In.Input(x.from).Chunked()) // closing a cut upload moves last too
		if next, _, _ := sp.peek(x); !delivers && (next == nil || sp.timeline(x, next) < line) {
			waits = true
		} else if !sp.backed {
			return false
		}
	}
	return waits
}

// place returns the channel's timeline and date for the segment that a track publishes next. follows says that it
// directly follows the one before.
func (sp *Splice) place(pub *packager.Publication, t *track, s *live.Segment, follows bool) (uint64, time.Time) {
	r, line := t.to.Status(), sp.timeline(t, s)
	if line > pub.Status().Lines.Latest.Number && sp.fork == nil {
		began := s.Listed.Add(-s.Duration)
		sp.line, sp.shift = s.Timeline, timeline.Seam{Ends: latestEnd(pub.Renditions()), Elapsed: began.Sub(pub.Renditions().Latest()), Own: s.Date, Began: began}.Reshift(sp.shift)
	}
	switch {
	case t.adrift && line == r.Timeline && s.Timeline != t.line:
		t.line, t.shift = s.Timeline, r.Date.Sub(s.Date)
	case t.adrift && line == sp.base+sp.lines:
	case follows && !t.adrift && line == r.Timeline: // another track may be a step further
	case s.Timeline == sp.line:
		t.adrift, t.shift = false, sp.shift
	}
	return line, s.Date.Add(t.shift)
}

// predecessor returns the source's segment that the track has copied last, if s directly follows that; else nil.
func (t *track) predecessor(s *live.Segment) *live.Segment {
	for _, before := range slices.Backward(t.from.Status().Log) {
		if t.next > 0 && before.Number == s.Number-1 && before.Timeline == s.Timeline {
			return before
		}
		if before.Number < s.Number {
			break
		}
	}
	return nil
}

// noteSteps keeps the shift true where the dates of the source and those of the channel take different steps towards the
// clock. ours and theirs are the steps before the segment that a track has begun.
func (sp *Splice) noteSteps(t *track, ours, theirs time.Duration) {
	t.shift += ours - theirs
	if !t.adrift && ours != theirs {
		sp.shift = t.shift
	}
}

// Encoder returns the state of the splice's encoder, and whether the splice has begun. sp may be nil.
func (sp *Splice) Encoder(now time.Time) (e failover.Encoder, begun bool) {
	if sp == nil || !sp.begun && sp.from.channel != nil { // an encoder that pushes to the channel itself needs no splice
		return e, false
	}
	return sp.from.monitor.Encoder("", now), true
}

// inherit reports whether the source's segment begins with the parts of the channel's open segment, which the former
// leader has published. If so, it continues that segment.
func (t *track) inherit(s *live.Segment, parts []live.Part) bool {
	r := t.to.Status()
	n := len(r.Parts)
	same := func(a, b live.Part) bool { return a.To == b.To && a.Duration == b.Duration }
	if !s.Upload.InMemory() || len(parts) < n || !slices.EqualFunc(r.Parts, parts[:n], same) || !pushed.SamePrefix(r.Open.Upload.Buffer, s.Upload.Buffer, r.Parts[n-1].To) {
		return false
	}
	t.inherited = live.Renamed(r.Open.Name, r.Parts)
	return true
}
