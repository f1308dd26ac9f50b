package packager

import (
	"context"
	"io"
	"time"

	"weir/internal/web"
	"weir/origin/internal/live"
	"weir/origin/internal/pushed"
	"weir/origin/internal/sequence"
	"weir/origin/internal/timeline"
)

// A Copy is a segment of another publication's rendition, with the place that it gets.
type Copy struct {
	From     *Rendition
	Segment  *live.Segment
	Parts    []live.Part // that it has so far
	Complete bool
	Epoch    string // of its name

	// These count only where no segment is open.
	Timeline uint64
	Date     time.Time
	GapEpoch string // of gaps for numbers that may have been used
}

// Copy publishes a segment of another publication, or more parts of it, in the place of the open segment. No media are
// copied: both share the bytes. It makes room in the target duration, and lists the gaps and the discontinuity that belong
// before the segment. It reports false while numbers have to be reserved.
func (r Writer) Copy(x *Copy, now time.Time) bool {
	pub, from, s := r.Pub, x.From, x.Segment
	r.Managed = from.Managed
	pub.Start(from.Rule.Target, now)
	pub.target.makeRoom(r.Rendition, s.Name, max(s.Duration, live.Total(x.Parts)))
	if r.Open == nil && !r.seek(x, now) {
		return false
	}
	r.Tracks, r.Format, r.Rate, r.Language, r.BitRate = from.Tracks, from.Format, from.Rate, from.Language, from.BitRate
	r.independent = r.independent && from.independent
	r.Intake.Patience = from.Intake.Patience
	seg := &live.Segment{Epoch: x.Epoch, Duration: s.Duration, KeyFrame: s.KeyFrame, Start: s.Start, Timed: s.Timed, Parts: x.Parts, Tags: r.sharedTags(s.Tags)}
	if s.Upload != nil {
		pub.noteResumed(now)
		seg.Upload = pub.share(s.Upload, x.Complete)
	}
	if s.Init != nil {
		init := pub.share(s.Init.Upload, true)
		seg.Init = r.initFor(init, pub.Store.Retain)
		pub.Store.Release(init)
	}
	if r.bridge(seg, now); x.Complete {
		r.appendWhole(seg, now)
	} else {
		r.setOpen(seg, now)
	}
	if len(r.Unrecorded) > 0 {
		r.noteChange(now)
	}
	return true
}

// seek lists what belongs before a copy, and gives the rendition its timeline and date. It reports false while numbers
// have to be reserved.
func (r Writer) seek(x *Copy, now time.Time) bool {
	line, date := x.Timeline, x.Date
	if line > r.Pub.Lines.Latest.Number && line != r.Timeline {
		r.Pub.openTimeline(timeline.Line{Number: line, At: x.Segment.Start, Timed: x.Segment.Timed, Date: date})
	}
	target := r.TargetDuration()
	lost, missed := date.Sub(r.Date), line-r.Timeline
	if r.Placed && (missed > timeline.MaxFillers || lost < -2*target || missed == 0 && r.pieces(lost, 1) == 0) {
		r.NewWindow = true
	}
	continues, need := r.Placed && !r.NewWindow, 1+int(r.SkippedNumbers)
	if continues && missed == 0 && lost > pushed.Continuity {
		need += r.pieces(lost, 1)
	} else if continues && missed > 0 {
		need += int(missed) - 1
	}
	if !r.reserveNumbers(need, now) {
		return false
	}
	switch {
	case !continues:
		r.Next, r.SkippedNumbers, r.Date = r.Next+r.SkippedNumbers, 0, date
	case missed > 0:
		r.fillSkipped(x.GapEpoch, date, now)
		(&placement{r: r, now: now}).discontinuity(line, date)
		r.Date = sequence.Later(r.Date, date)
		r.Bw.Cut()
	case lost > pushed.Continuity:
		r.listLost(x.Segment.Name, lost, now)
	}
	r.Timeline, r.Placed, r.unproven = line, true, false
	return true
}

// fillSkipped lists a gap of that epoch for each number that may have been used, as far as possible up to a date.
func (r Writer) fillSkipped(epoch string, until, now time.Time) {
	n := time.Duration(r.SkippedNumbers)
	if n == 0 {
		return
	}
	if r.Pub.Rule.Part > 0 { // hls.js would stall before a hole; the discontinuity that follows has a date of its own
		until = r.Date
	}
	own := r.Rule.Epoch
	r.Rule.Epoch = epoch
	r.gap(max(n*time.Millisecond, min(until.Sub(r.Date), n*r.TargetDuration())), now)
	r.Rule.Epoch = own
	r.Pub.Env.Metrics.Gaps.WithLabelValues(r.Pub.Name, sequence.GapRestart.String()).Add(float64(n))
}

// setOpen makes seg the open segment with the parts that it has, and takes over the reference on its upload.
func (r Writer) setOpen(seg *live.Segment, now time.Time) {
	r.Pub.Env.Metrics.Parts.WithLabelValues(r.Pub.Name).Add(float64(max(0, len(seg.Parts)-len(r.Parts))))
	r.dropOpen()
	r.openSegment(seg, pushed.FMP4.Extension(""), now)
	r.publishVersion()
}

// appendWhole appends a complete segment or a gap in the place of the open segment, and takes over the reference on
// its upload.
func (r Writer) appendWhole(seg *live.Segment, now time.Time) {
	r.Pub.Env.Metrics.Parts.WithLabelValues(r.Pub.Name).Add(float64(max(0, len(seg.Parts)-len(r.Parts))))
	r.dropOpen()
	if seg.Upload != nil {
		r.appendMedia(seg, now)
		return
	}
	r.appendSegment(seg, now)
	r.GapCount++
	r.Bw.Cut()
}

// dropOpen forgets an open segment that was copied.
func (r Writer) dropOpen() {
	if r.Open == nil || r.CloseFeed != nil {
		return
	}
	if r.body != nil {
		r.body.CompleteAt(r.Parts[len(r.Parts)-1].To)
	}
	r.Pub.Store.Release(r.Open.Upload)
	r.Open, r.Parts, r.body = nil, nil, nil
}

// closeOpen completes an open segment that was copied, with the parts that it has. Its source, or the
// other origin, may make more of it: so it gets a copy of the bytes, and a name of this origin's own.
func (r Writer) closeOpen(now time.Time) {
	open := r.Open
	if open == nil {
		return
	}
	r.Pub.RenewEpoch(now)
	size, last := r.Parts[len(r.Parts)-1].To, r.Last
	w, buf := r.Pub.Env.Slab.New(size)
	_, _ = w.ReadFrom(io.LimitReader(web.NewReader(context.Background(), open.Upload.Buffer, 0), size)) // they are in memory
	_ = w.Complete()                                                                                    // no length was announced
	u := &pushed.Upload{Path: open.Name, Buffer: buf, Done: now, Probe: pushed.Inspect(buf)}
	r.Pub.Store.ChargeUpload(u)
	if open.Init != nil {
		u.Complete(open.Init.Upload.Init)
	}
	r.appendWhole(&live.Segment{Duration: live.Total(r.Parts), Init: open.Init, Upload: u, KeyFrame: leadingKeyFrame(u), Start: open.Start, Timed: open.Timed,
		Parts: live.Renamed(open.Name, r.Parts), Tags: open.Tags}, now)
	r.Last = last // no media came
	r.commit(now)
}
