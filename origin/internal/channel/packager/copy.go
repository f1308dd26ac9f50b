package packager

import (
	"context"
	"io"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/timeline"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
)

// A Copy is a segment of another publication's rendition, with the place that it gets.
type Copy struct {
	From     *Rendition
	Segment  *live.Segment
	Parts    []live.Part // that it has so far
	Complete bool
	Epoch    string        // of its name
	Later    time.Duration // is added to its media times

	// These count only where no segment is open.
	Timeline uint64
	Date     time.Time
	GapEpoch string // of gaps for numbers that may have been used
	Follows  bool   // it directly follows the segment that was copied last, so its own date does not count
	Joins    bool   // it is the first of an encoder that continues the timeline, so the hole before it is filled
}

// Copy publishes a segment of another publication, or more parts of it, in the place of the open segment. Both share the
// bytes, unless the media times change. It makes room in the target duration, and lists the gaps, the fill or the
// discontinuity that belong before the segment. It reports false while numbers have to be reserved.
func (r Writer) Copy(x *Copy, now time.Time) bool {
	pub, from, s := r.pub, x.From, x.Segment
	r.Managed = from.Managed
	pub.Start(from.rule.Target, now)
	pub.target.makeRoom(r.Rendition, s.Name, max(s.Duration, live.Total(x.Parts)))
	if r.open == nil && !r.seek(x, now) {
		return false
	}
	r.tracks, r.format, r.rate, r.Language, r.BitRate = from.tracks, from.format, from.rate, from.Language, from.BitRate
	r.independent = r.independent && from.independent
	r.Reorder.Patience = from.Reorder.Patience
	seg := &live.Segment{Epoch: x.Epoch, Duration: s.Duration, KeyFrame: s.KeyFrame, Start: s.Start, Timed: s.Timed, Parts: x.Parts, Tags: r.sharedTags(s.Tags)}
	var body *spool.Writer
	switch {
	case !s.Upload.InMemory(): // a gap, or a segment that was on air before and has left memory since
		seg.Parts, seg.KeyFrame, seg.Start = nil, cmaf.KeyFrame{}, s.Start+x.Later
	case x.Later != 0:
		pub.noteResumed(now)
		seg.Upload, body = r.moved(x, seg)
	default:
		pub.noteResumed(now)
		seg.Upload = pub.share(s.Upload, x.Complete)
	}
	seg.Init = r.initLike(s.Init)
	r.bridge(seg, now)
	if x.Complete {
		r.appendWhole(seg, now)
	} else {
		r.setOpen(seg, now)
		r.body = body
	}
	if len(r.unrecorded) > 0 {
		r.noteChange(now)
	}
	return true
}

// initLike returns the rendition's init segment with the bytes of another publication's; nil for nil.
func (r Writer) initLike(other *live.Init) *live.Init {
	if other == nil {
		return nil
	}
	u := r.pub.share(other.Upload, true)
	defer r.pub.Store.Release(u)
	return r.initFor(u, r.pub.Store.Retain)
}

// seek lists what belongs before a copy, and gives the rendition its timeline and date. It reports false while numbers
// have to be reserved.
func (r Writer) seek(x *Copy, now time.Time) bool {
	line, date := x.Timeline, x.Date
	if x.Joins && r.awaitsFirst() {
		r.takeOver(x.From.format, now)
	}
	if line > r.pub.status.Lines.Latest.Number && line != r.timeline {
		r.pub.openTimeline(timeline.Line{Number: line, At: x.Segment.Start + x.Later, Timed: x.Segment.Timed, Date: date})
	}
	if x.Follows && r.placed && line == r.timeline && r.skippedNumbers == 0 {
		if u := x.Segment.Upload; u != nil {
			r.followClock(u.Seam.Clock, now)
		}
		date = r.date
	}
	target, slew := r.TargetDuration(), r.pub.slewOn(line)
	lost, missed := date.Sub(r.date), line-r.timeline
	if r.placed && (missed > timeline.MaxFillers || lost < -2*target || missed == 0 && r.pieces(lost, 1) == 0) {
		r.newWindow = true
	}
	continues, need := r.placed && !r.newWindow, 1+int(r.skippedNumbers)
	var f *fill
	if s := x.Segment; x.Joins && missed == 0 && s.Upload.InMemory() {
		var init *pushed.Upload
		if s.Init != nil {
			init = s.Init.Upload
		}
		f = r.planFill(s.Upload, init, s.Start+x.Later, date)
	}
	if f != nil {
		need += f.pieces
	} else if continues && missed == 0 && lost > pushed.Continuity {
		need += r.pieces(lost, 1)
	} else if continues && missed > 0 {
		need += int(missed) - 1
	}
	if !r.reserveNumbers(need, now) {
		return false
	}
	switch {
	case !continues:
		r.next, r.skippedNumbers = r.next+r.skippedNumbers, 0
		r.date, r.slew = date, slew
	case f != nil:
		r.pub.noteResumed(now)
		r.listFill(f, r.initLike(x.Segment.Init), x.GapEpoch, now)
	case missed > 0:
		r.fillSkipped(x.GapEpoch, date, now)
		(&placement{r: r, now: now}).discontinuity(line, date)
		r.date, r.slew = sequence.Later(r.date, date), slew
		r.bandwidth.Cut()
	case lost > pushed.Continuity:
		r.listLost(x.Segment.Name, lost, now)
	case x.Joins:
		r.fillSkipped(x.GapEpoch, date, now)
	}
	r.timeline, r.placed, r.unproven = line, true, false
	return true
}

// fillSkipped lists a gap of that epoch for each number that may have been used, as far as possible up to a date.
func (r Writer) fillSkipped(epoch string, until, now time.Time) {
	n := time.Duration(r.skippedNumbers)
	if n == 0 {
		return
	}
	if r.pub.rule.Part > 0 { // hls.js would stall before a hole; the discontinuity that follows has a date of its own
		until = r.date
	}
	r.pub.InEpoch(epoch, func() { r.gap(max(n*time.Millisecond, min(until.Sub(r.date), n*r.TargetDuration())), now) })
	r.pub.Env.Metrics.Gaps.WithLabelValues(r.pub.Name, sequence.GapRestart.String()).Add(float64(n))
}

// InEpoch gives the segments and the versions of playlists that publish makes another epoch than the channel's.
func (pub *Publication) InEpoch(epoch string, publish func()) {
	own := pub.rule.Epoch
	pub.rule.Epoch = epoch
	publish()
	pub.rule.Epoch = own
}

// setOpen makes seg the open segment with the parts that it has, and takes over the reference on its upload.
func (r Writer) setOpen(seg *live.Segment, now time.Time) {
	r.pub.Env.Metrics.Parts.WithLabelValues(r.pub.Name).Add(float64(max(0, len(seg.Parts)-len(r.parts))))
	r.dropOpen()
	r.openSegment(seg, pushed.FMP4.Extension(""), now)
	r.publishVersion()
}

// appendWhole appends a complete segment or a gap in the place of the open segment, and takes over the reference on
// its upload.
func (r Writer) appendWhole(seg *live.Segment, now time.Time) {
	r.pub.Env.Metrics.Parts.WithLabelValues(r.pub.Name).Add(float64(max(0, len(seg.Parts)-len(r.parts))))
	r.dropOpen()
	if seg.Upload != nil {
		r.appendMedia(seg, now)
		return
	}
	r.appendSegment(seg, now)
	r.gapCount++
	r.bandwidth.Cut()
}

// dropOpen forgets an open segment that was copied.
func (r Writer) dropOpen() {
	if r.open == nil || r.CloseFeed != nil {
		return
	}
	if r.body != nil {
		r.body.CompleteAt(r.parts[len(r.parts)-1].To)
	}
	r.pub.Store.Release(r.open.Upload)
	r.open, r.parts, r.body = nil, nil, nil
}

// closeOpen completes an open segment that was copied, with the parts that it has. Its source, or the
// other origin, may make more of it: so it gets a copy of the bytes, and a name of this origin's own.
func (r Writer) closeOpen(now time.Time) {
	open := r.open
	if open == nil {
		return
	}
	r.pub.RenewEpoch(now)
	size, last := r.parts[len(r.parts)-1].To, r.last
	w, buf := r.pub.Env.Slab.New(size)
	_, _ = w.ReadFrom(io.LimitReader(web.NewReader(context.Background(), open.Upload.Buffer, 0), size)) // they are in memory
	_ = w.Complete()                                                                                    // no length was announced
	u := &pushed.Upload{Path: open.Name, Buffer: buf, Done: now, Probe: pushed.Inspect(buf)}
	r.pub.Store.ChargeUpload(u)
	if open.Init != nil {
		u.Complete(open.Init.Upload.Init)
	}
	r.appendWhole(&live.Segment{Duration: live.Total(r.parts), Init: open.Init, Upload: u, KeyFrame: leadingKeyFrame(u), Start: open.Start, Timed: open.Timed,
		Parts: live.Renamed(open.Name, r.parts), Tags: open.Tags}, now)
	r.last = last // no media came
	r.commit(now)
}
