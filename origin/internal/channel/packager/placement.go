package packager

import (
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/protocol/seam"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/timeline"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/storage/recording"
)

// A placement decides where a rendition's next segment goes: directly after the one before, after
// gaps for lost media, after a fill, or on another timeline.
type placement struct {
	r     Writer
	step  *sequence.Step
	media *material // of the segment
	now   time.Time

	how  relation      // how it relates to the segment before
	lost time.Duration // media between the two
	fill *fill         // closes the hole between the two; nil: it does not begin a stream that continues the timeline
}

// place puts a segment on a timeline, and lists the gaps and the discontinuity before it. It
// reports false where the segment has to wait.
func (r Writer) place(s *sequence.Step, m *material, now time.Time) (init *live.Init, ok bool) {
	m.tracks = pushed.Completed(m.tracks, r.tracks)
	p := placement{r: r, step: s, media: m, now: now}
	if !p.judge() {
		return nil, false
	}
	if p.how != followsNot && p.joins() > 0 {
		p.how = followsAll
	}
	if !r.reserveNumbers(1+p.numbers(), now) {
		return nil, false
	}
	if s.InitPath != "" {
		r.MapPath = s.InitPath
		init = r.initFor(s.Init, r.pub.Store.Retain)
	}
	r.pub.noteResumed(now)
	p.listBefore(init)
	if mark := s.Upload.Seam; mark.First || r.pub.format == "" {
		r.pub.format = mark.Format
	}
	rate := m.rate
	for i := range m.tracks {
		if m.tracks[i].Kind == cmaf.Video {
			rate = max(rate, m.tracks[i].FrameRate)
		}
	}
	r.updateFrameRate(rate)
	r.independent = r.independent && m.independent && !s.Upload.Seam.Dependent
	return init, true
}

// judge calls [Rendition.judge], but for media without times (captions, packed audio) after a
// restart of the origin: if their encoder went on, nothing in them proves it. There a rendition
// that has media times decides, since on one timeline either all renditions continue or none does.
// ok is false while that is not known yet, for as long as a missing segment is waited for.
func (p *placement) judge() (ok bool) {
	r, s, m := p.r, p.step, p.media
	if mark := s.Upload.Seam; mark.First {
		if line := &r.pub.status.Lines.Latest; mark.Continues && !p.misdated() {
			p.fill = r.planFill(s.Upload, s.Init, m.start, line.DateOf(mark.At, r.slew, false))
		}
		if p.fill == nil {
			p.how = followsNot
		}
		return true
	}
	if !m.timed && !r.timed && r.restored && r.unproven && r.placed && !r.newWindow && r.format == s.Upload.Format && pushed.SameTracks(r.tracks, m.tracks, true) {
		lead, pending := p.r.pub.renditions.timed()
		switch {
		case lead == nil && pending && p.now.Before(s.Listed.Add(p.r.pub.rule.Hold)):
			return false
		case lead != nil && lead.timeline == r.timeline:
			if lost := lead.siblingStart(s).Sub(r.date); lost > r.TargetDuration()/2 {
				p.how, p.lost = followsLoss, lost
			}
			return true
		}
	}
	p.how, p.lost = r.judge(s, m)
	if p.misdated() {
		p.how, p.lost = followsNot, 0
	}
	return true
}

// misdated reports whether the rendition has its dates from a clock that has been set since. They follow the media, so
// they would stay wrong for as long as the encoder runs.
func (p *placement) misdated() bool {
	return p.r.placed && p.r.date.Sub(p.now).Abs() > recording.MaxStep && p.r.pub.Env.Clock.SetSince(p.r.datedAt)
}

// joins returns the number of the timeline that the rendition has to change to with the others; 0:
// none.
func (p *placement) joins() (number uint64) {
	p.r.pub.status.Lines.FromLatest(func(l *timeline.Line) bool {
		if p.r.joins(l, p.lost) {
			number = l.Number
		}
		return number > 0 || l.Number <= p.r.timeline
	})
	return number
}

// numbers returns how many media sequence numbers the gaps before the segment take at most.
func (p *placement) numbers() int {
	n, how := int(p.r.skippedNumbers), p.how
	if p.fill != nil {
		n += p.fill.pieces
	}
	if how == followsLoss {
		if each := p.r.pieces(p.lost, 1); each > 0 {
			return max(n, each)
		}
		how = followsNot // too many gaps: see listBefore
	}
	if how >= followsNot && p.r.placed {
		if l := p.r.pub.status.Lines.Latest.Number; l > p.r.timeline {
			n += int(min(l-p.r.timeline, timeline.MaxFillers))
		}
	}
	return n
}

// listBefore lists gaps or a fill if the segment continues the present timeline; otherwise it
// changes to another.
func (p *placement) listBefore(init *live.Init) {
	r := p.r
	if p.how == followsOn && p.fill == nil && r.skippedNumbers == 0 {
		r.noteRounding(p.media.start)
		r.followClock(p.step.Upload.Seam.Clock, p.now)
	}
	if r.outrun != nil && r.restored {
		r.outrun.continues = p.how == followsOn && p.fill == nil
	}
	if p.fill != nil && p.how == followsOn {
		r.listFill(p.fill, init, r.rule.Epoch, p.now)
	}
	if p.how == followsLoss && !r.listLost(p.step.Path, p.lost, p.now) {
		p.how = followsNot
	}
	if r.skippedNumbers > 0 {
		p.fillNumbers()
	}
	if p.how >= followsNot {
		p.changeTimeline()
	}
	r.unproven, r.unlistedLoss, r.format = false, 0, p.step.Upload.Format
	r.expectedStart, r.timed = p.media.start, p.media.timed
	r.tracks = pushed.Union(r.tracks, p.media.tracks)
	if p.how >= followsNot || p.fill != nil {
		r.tracks = p.media.tracks
	}
}

// fillNumbers lists gaps for the media sequence numbers that the origin may have used before it
// restarted, so that players that saw some of them find the same numbers in the same place. Where a
// discontinuity follows, the gaps cover the time of the interruption, as far as they can. Where no
// time was lost, each lasts a millisecond, and later gaps become shorter by as much.
func (p *placement) fillNumbers() {
	r, s := p.r, p.step
	least := time.Duration(r.skippedNumbers) * time.Millisecond
	total := least
	if p.how >= followsNot {
		begins := s.Upload.Done.Add(-s.Duration)
		if plausibleDate(s.Date, p.now) {
			begins = s.Date
		}
		total = max(least, min(begins.Sub(r.date), time.Duration(r.skippedNumbers)*r.TargetDuration()))
	} else {
		r.datesAhead += least
	}
	n, _ := r.gap(total, p.now)
	p.r.pub.Env.Metrics.Gaps.WithLabelValues(p.r.pub.Name, sequence.GapRestart.String()).Add(float64(n))
}

// changeTimeline begins a new timeline with the segment, or joins one that another rendition began.
func (p *placement) changeTimeline() {
	r, s, m, pub := p.r, p.step, p.media, p.r.pub
	slack := 2 * r.TargetDuration()
	guess, misdated := s.Date, p.misdated()
	undated := !plausibleDate(guess, p.now) || misdated && p.now.Sub(guess) > recording.MaxStep
	if undated {
		guess = s.Upload.Done.Add(-s.Duration)
	}
	guess, r.datedAt = guess.Round(0), p.now // dates are compared by the wall clock
	back := guess.Before(r.date) && (misdated || r.mayGoBack(s, p.now))
	if r.placed && !back && !misdated && (guess.Before(r.date) || r.continues(s, m)) {
		guess = r.date
	}
	latest := pub.status.Lines.Latest.Number
	at := timeline.Position{
		Line:  timeline.Line{Number: r.timeline, At: m.start, Timed: m.timed, Date: guess, Slew: pub.slewAt(guess)},
		Fresh: !r.placed, TS: s.Upload.Format.Wraps(), LatestSlew: pub.slewOn(latest),
	}
	if p.how == followsAll {
		at.FollowTo = p.joins()
	} else if undated {
		at.Jitter = s.Duration / 2 // beyond that, it may be the timeline's second segment
	}
	for _, x := range pub.renditions {
		if x == r.Rendition || !x.placed || x.gone {
			continue
		}
		at.OthersUntil = sequence.Later(at.OthersUntil, x.date)
		if x.timeline == pub.status.Lines.Latest.Number {
			at.JoinedUntil = sequence.Later(at.JoinedUntil, x.date)
		}
	}
	mark := s.Upload.Seam
	leads := mark.First && !mark.Continues && mark.Format != pub.format && pub.status.Lines.Opened // the others are still in the stream before
	if at.Fresh && (leads || at.OthersUntil.IsZero() && slices.ContainsFunc(pub.renditions, (*Rendition).isWithdrawn)) {
		at.Fresh = false // the others will return on a new timeline, so it begins that
		at.Number = pub.status.Lines.Latest.Number
	}
	number, date := pub.status.Lines.Next(at, slack)
	if number != latest && (s.NewRun || back || misdated) && !guess.Equal(r.date) { // the dates are of another clock
		pub.arrivals = timeline.Arrivals{}
	}
	slew := pub.slewOn(number)
	pub.status.Revision++ // so that no two timelines have the same number, not even after a crash
	switch {
	case back && date.Before(r.date):
		// No date may belong to two segments of a playlist (HLSbis 6.2.1), so segments that are dated
		// ahead of the clock leave it.
		pub.Env.Faults.Of("dates back", pub.Name).Info(pub.Log, "EXT-X-PROGRAM-DATE-TIME was ahead of the clock and is set back", "rendition", r.Name, "by", r.date.Sub(date).Round(time.Millisecond))
		r.newWindow = true
	case r.placed && date.Before(r.date):
		date = r.date
	}
	if r.placed && !r.newWindow {
		p.discontinuity(number, date)
	}
	r.timeline, r.date, r.slew, r.placed = number, date, slew, true
	r.bandwidth.Cut()
}

// isWithdrawn reports whether the rendition has left a timeline that it cannot continue.
func (r *Rendition) isWithdrawn() bool { return r.placed && r.gone && r.newWindow }

// discontinuity changes to the timeline with that discontinuity sequence number. Each
// EXT-X-DISCONTINUITY counts one up, so a rendition that had none of the timelines between gets a
// gap for each: its numbers then mean the same as in all other renditions.
func (p *placement) discontinuity(number uint64, date time.Time) {
	r, pub := p.r, p.r.pub
	pub.Env.Metrics.Discontinuities.WithLabelValues(pub.Name).Inc()
	pub.Env.Faults.Of("discontinuity", pub.Name).Info(pub.Log, "discontinuity", "rendition", r.Name, "number", number)
	missed := number - r.timeline - 1
	if missed > timeline.MaxFillers {
		r.newWindow = true
		return
	}
	for range missed {
		r.timeline++
		// The gap is dated like that timeline in the other renditions, so that a date has the same number
		// in all; unless the timeline began ahead of the clock.
		if from, ok := pub.status.Lines.Begins(r.timeline); ok && !from.After(date) {
			r.date = sequence.Later(r.date, from)
		}
		to, ok := pub.status.Lines.Begins(r.timeline + 1)
		if !ok || r.timeline+1 == number || to.After(date) {
			to = date
		}
		dur := max(time.Millisecond, min(to.Sub(r.date), r.TargetDuration()))
		if _, ok := r.gap(dur, p.now); ok {
			pub.Env.Metrics.Gaps.WithLabelValues(pub.Name, sequence.GapFiller.String()).Inc()
		}
	}
}

// listLost lists gaps for lost media that no playlist announced. It reports false where there would
// be too many.
func (r Writer) listLost(before string, lost time.Duration, now time.Time) bool {
	each := max(1, r.pieces(lost, 1))
	lost, r.datesAhead = max(lost-r.datesAhead, time.Duration(max(each, int(r.skippedNumbers)))*time.Millisecond), 0
	n, ok := r.gap(lost, now)
	if !ok {
		r.date = r.date.Add(lost)
		r.pub.Env.Faults.Of("lost", r.pub.Name).Warn(r.pub.Log, "media are missing before a segment, for too long to publish gaps: a discontinuity follows",
			"rendition", r.Name, "file", before, "duration", lost)
		return false
	}
	why := sequence.GapSilence
	switch {
	case r.unlistedLoss > 0:
		why = sequence.GapUnlisted
	case r.unproven && r.restored:
		why = sequence.GapRestart
	}
	r.pub.Env.Metrics.Gaps.WithLabelValues(r.pub.Name, why.String()).Add(float64(n))
	r.pub.Env.Faults.Of("lost", r.pub.Name).Warn(r.pub.Log, "media are missing before a segment, and published as gaps", "rendition", r.Name, "file", before, "reason", why.String(), "duration", lost)
	return true
}

// A relation is how a segment relates to the one before it.
type relation uint8

const (
	followsOn   relation = iota // it begins where that ended
	followsLoss                 // its media clock is the same, and it begins later: media between the two were lost
	followsNot                  // nothing proves that a decoder can continue with it: a discontinuity
	followsAll                  // it could continue, but changes timelines because all other renditions do
)

// material is what is known of a segment's media when it is published.
type material struct {
	start       time.Duration
	timed       bool
	independent bool
	tracks      []cmaf.Track
	rate        float64
}

// judge decides how a segment relates to the one before it, and how much time was lost between the
// two.
//
// A short loss becomes gaps. Chromium's own player stops where media continue after four seconds of
// gaps without a discontinuity, and plays on after any pause if one follows.
//
// Consecutive numbers prove nothing: an encoder whose input paused or whose clock was set keeps
// counting. So media times are always compared, with a tolerance of half a target duration within
// one run of the encoder (some write EXTINF in whole seconds) and of [pushed.Continuity] where a run
// begins. A jump forward can be lost time or a clock that was set. Wall-clock time tells which:
// time was lost if either the encoder's date or the end of the upload moved on with the media
// clock.
func (r *Rendition) judge(s *sequence.Step, m *material) (how relation, lost time.Duration) {
	switch {
	case !r.placed || r.newWindow, r.format != s.Upload.Format, !pushed.SameTracks(r.tracks, m.tracks, r.unproven):
		return followsNot, 0
	case !r.timed || !m.timed:
		return r.judgeUntimed(s)
	}
	off := pushed.TimeDifference(m.start, r.expectedStart, r.format.Wraps())
	if r.unlistedLoss == 0 && off > r.TargetDuration()*3/2 {
		return followsNot, 0 // players cannot skip so many gaps
	}
	near := pushed.Continuity
	if !r.unproven {
		near = max(near, r.TargetDuration()/2)
	}
	switch {
	case s.Exact && off > pushed.Continuity && r.passed(s, off):
		return followsLoss, off
	case s.Exact && off < -pushed.Continuity:
		return followsNot, 0
	case off.Abs() <= near:
		return followsOn, 0
	case r.unlistedLoss > 0 && off > 0 && off <= 2*r.unlistedLoss+r.TargetDuration():
		return r.afterMissingNumbers(off)
	case off > 0 && r.passed(s, off):
		return followsLoss, off
	}
	return followsNot, 0
}

// LossBefore reports how much media were lost between the rendition's last segment and a segment of another publication's
// rendition, and whether that continues its timeline at all.
func (r *Rendition) LossBefore(s *live.Segment, tracks []cmaf.Track) (lost time.Duration, ok bool) {
	step := sequence.Step{Upload: s.Upload, Exact: true}
	step.Date, step.Duration = s.Date, s.Duration
	how, lost := r.judge(&step, &material{start: s.Start, timed: s.Timed, tracks: tracks})
	return lost, how < followsNot
}

// judgeUntimed is judge for media without times (packed audio, captions). After a restart of the
// origin, but not of the encoder, dates decide.
func (r *Rendition) judgeUntimed(s *sequence.Step) (relation, time.Duration) {
	switch {
	case !r.unproven:
		return r.afterMissingNumbers(r.unlistedLoss)
	case !r.restored:
		return followsNot, 0
	}
	begins := s.Upload.Done.Add(-s.Duration)
	if plausibleDate(s.Date, s.Upload.Done) {
		begins = s.Date
	}
	switch lost := begins.Sub(r.date); {
	case lost.Abs() <= r.TargetDuration():
		return followsOn, 0
	case lost > 0:
		return followsLoss, lost
	}
	return followsNot, 0
}

// afterMissingNumbers is the verdict where the encoder's numbers skip some, which proves a loss
// without media times.
func (r *Rendition) afterMissingNumbers(lost time.Duration) (relation, time.Duration) {
	if lost > 0 {
		return followsLoss, lost
	}
	return followsOn, 0
}

// passed reports whether about as much wall-clock time has passed as the media clock jumped.
func (r *Rendition) passed(s *sequence.Step, jump time.Duration) bool {
	agrees := func(date time.Time) bool {
		with, without := date.Sub(r.date.Add(jump)).Abs(), date.Sub(r.date).Abs()
		return with < without && with <= 2*r.TargetDuration()
	}
	return plausibleDate(s.Date, s.Upload.Done) && agrees(s.Date) || agrees(s.Upload.Done.Add(-s.Duration))
}

// joins reports whether the segment has to begin timeline l, which another rendition began: all
// renditions of a channel change timelines at the same moment (HLSbis 6.2.4), also one whose own
// media would continue.
func (r *Rendition) joins(l *timeline.Line, lost time.Duration) bool {
	return l.Number > r.timeline && !r.date.Add(lost+r.TargetDuration()/2).Before(l.Date)
}

// continues reports whether the segment's media times prove that it continues the one before.
func (r *Rendition) continues(s *sequence.Step, m *material) bool {
	return r.timed && m.timed && r.format == s.Upload.Format &&
		pushed.TimeDifference(m.start, r.expectedStart, r.format.Wraps()).Abs() <= pushed.Continuity
}

// An encoder's date is believed within these bounds. A segment is encoded before it is uploaded, so
// a date later than now is from a clock that is fast.
var earliestDate = time.Unix(0, 0)

const maxClockAhead = 5 * time.Second

func plausibleDate(pdt, now time.Time) bool {
	return !pdt.Before(earliestDate) && !pdt.After(now.Add(maxClockAhead))
}

// mayGoBack reports whether a segment that begins a timeline may have an earlier date than the
// segments before it. Those must be dated far ahead of the clock, and the push that dated them so must
// be over: while it lasts, segments come faster than they play. They then leave the playlist, so
// each must have been listed once, except after a restart, when those not listed are only numbers.
func (r *Rendition) mayGoBack(s *sequence.Step, now time.Time) bool {
	listed := r.restored || r.next == r.View.Live.Latest().Next
	return r.placed && r.date.Sub(now) > seam.FarAhead && listed && now.Sub(r.last) >= s.Duration/2
}

// Ahead reports whether dates are ahead of the clock: the encoder has pushed so much faster than real
// time that steps have not made up for it yet.
func (r *Rendition) Ahead(now time.Time) bool {
	return r.date.Sub(now) > max(maxClockAhead, 2*r.TargetDuration())
}

// siblingStart returns when r's segment begins that the encoder cut together with s, a segment of
// another rendition. Both have the same number; where the numbers are too far apart to tell, it is
// the start of r's last segment.
func (r *Rendition) siblingStart(s *sequence.Step) time.Time {
	begins := r.date.Add(-r.log[len(r.log)-1].Duration)
	if ahead, near := r.Reorder.Ahead(s.Number); near {
		begins = begins.Add(-time.Duration(ahead) * s.Duration)
	}
	return begins
}
