package origin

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

// fit makes room in the target duration for a segment of another publication's rendition.
func (r writer) fit(from *rendition, file string, lasts time.Duration, now time.Time) {
	r.managed = from.managed
	r.pub.target.relearn(from.rule.target, now)
	r.pub.target.makeRoom(r.rendition, file, lasts)
}

// seek lists what belongs before a segment with that timeline and date, and makes these the rendition's. Gaps for
// numbers that may have been used get that epoch. file names the segment in the log. It reports false while numbers
// have to be reserved.
func (r writer) seek(line uint64, date time.Time, epoch, file string, now time.Time) bool {
	target := r.targetDuration()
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
	if !r.reserveNumbers(need, now) {
		return false
	}
	switch {
	case !continues:
		r.next, r.skippedNumbers, r.date = r.next+r.skippedNumbers, 0, date
	case missed > 0:
		r.fillSkipped(epoch, date, now)
		(&placement{r: r, now: now}).discontinuity(line, date)
		r.date = sequence.Later(r.date, date)
		r.bw.Cut()
	case lost > pushed.Continuity:
		r.listLost(file, lost, now)
	}
	r.timeline, r.placed, r.unproven = line, true, false
	return true
}

// fillSkipped lists a gap of that epoch for each number that may have been used, as far as possible up to a date.
func (r writer) fillSkipped(epoch string, until, now time.Time) {
	n, own := time.Duration(r.skippedNumbers), r.pub.rule.epoch
	if n == 0 {
		return
	}
	if r.pub.rule.part > 0 { // hls.js would stall before a hole; the discontinuity that follows has a date of its own
		until = r.date
	}
	r.pub.rule.epoch = epoch
	r.gap(max(n*time.Millisecond, min(until.Sub(r.date), n*r.targetDuration())), now)
	r.pub.rule.epoch = own
	r.pub.env.metrics.Gaps.WithLabelValues(r.pub.name, sequence.GapRestart.String()).Add(float64(n))
}

// copy publishes a segment of another publication's rendition under that epoch, or the parts that it has so far. No
// media are copied: both share the bytes.
func (r writer) copy(from *rendition, s *live.Segment, parts []live.Part, complete bool, epoch string, now time.Time) {
	pub := r.pub
	r.tracks, r.format, r.rate, r.language, r.bw.Planned = from.tracks, from.format, from.rate, from.language, from.bw.Planned
	r.independent = r.independent && from.independent
	r.in.Patience = from.in.Patience
	seg := &live.Segment{Epoch: epoch, Duration: s.Duration, KeyFrame: s.KeyFrame, Start: s.Start, Timed: s.Timed, Parts: parts, Tags: r.sharedTags(s.Tags)}
	if s.Upload != nil {
		pub.noteResumed(now)
		seg.Upload = pub.share(s.Upload, complete)
	}
	if s.Init != nil {
		init := pub.share(s.Init.Upload, true)
		seg.Init = r.initFor(init, pub.store.Retain)
		pub.store.Release(init)
	}
	if complete {
		r.appendWhole(seg, now)
	} else {
		r.setOpen(seg, now)
	}
}

// setOpen makes seg the open segment with the parts that it has, and takes over the reference on its upload.
func (r writer) setOpen(seg *live.Segment, now time.Time) {
	r.pub.env.metrics.Parts.WithLabelValues(r.pub.name).Add(float64(max(0, len(seg.Parts)-len(r.parts))))
	r.dropOpen()
	r.openSegment(seg, pushed.FMP4.Extension(""), now)
	r.publishVersion()
}

// appendWhole appends a complete segment or a gap in the place of the open segment, and takes over the reference on
// its upload.
func (r writer) appendWhole(seg *live.Segment, now time.Time) {
	r.pub.env.metrics.Parts.WithLabelValues(r.pub.name).Add(float64(max(0, len(seg.Parts)-len(r.parts))))
	r.dropOpen()
	if seg.Upload != nil {
		r.appendMedia(seg, now)
		return
	}
	r.appendSegment(seg, now)
	r.gapCount++
	r.bw.Cut()
}

// dropOpen forgets an open segment that was copied.
func (r writer) dropOpen() {
	if r.open == nil || r.closeFeed != nil {
		return
	}
	if r.body != nil {
		r.body.CompleteAt(r.parts[len(r.parts)-1].To)
	}
	r.pub.store.Release(r.open.Upload)
	r.open, r.parts, r.body = nil, nil, nil
}

// closeOpen completes an open segment that was copied, with the parts that it has. Its source, or the
// other origin, may make more of it: so it gets a copy of the bytes, and a name of this origin's own.
func (r writer) closeOpen(now time.Time) {
	open := r.open
	if open == nil {
		return
	}
	r.pub.mirror.renewEpoch(now)
	size, last := r.parts[len(r.parts)-1].To, r.last
	w, buf := r.pub.env.slab.New(size)
	_, _ = w.ReadFrom(io.LimitReader(web.NewReader(context.Background(), open.Upload.Buffer, 0), size)) // they are in memory
	_ = w.Complete()                                                                                    // no length was announced
	u := &pushed.Upload{Path: open.Name, Buffer: buf, Done: now, Probe: pushed.Inspect(buf)}
	r.pub.store.ChargeUpload(u)
	if open.Init != nil {
		u.Complete(open.Init.Upload.Init)
	}
	r.appendWhole(&live.Segment{Duration: live.Total(r.parts), Init: open.Init, Upload: u, KeyFrame: leadingKeyFrame(u), Start: open.Start, Timed: open.Timed,
		Parts: live.Renamed(open.Name, r.parts), Tags: open.Tags}, now)
	r.last = last // no media came
	r.commit(now)
}
