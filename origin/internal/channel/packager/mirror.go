package packager

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/transport/spool"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/timeline"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/input/uploads"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/storage/dvr"
)

// Share notes that the other origin of a pair may publish from now on. Versions of playlists reach viewers through the
// gate, which is the same in each call.
func (pub *Publication) Share(gate *pair.Gate) {
	pub.status.Borrowed = true
	if pub.gate != nil {
		return
	}
	pub.UseGate(gate)
	for _, r := range pub.renditions {
		if len(r.log) > 0 {
			pub.rule.Epoch = r.log[len(r.log)-1].Epoch // for gaps in the place of segments that the disk lacks
		}
	}
}

// UseGate has versions of playlists reach viewers through the gate from now on. The epoch stays this origin's own.
func (pub *Publication) UseGate(gate *pair.Gate) {
	pub.gate = gate
	for _, r := range pub.renditions {
		r.gate = gate
	}
}

var errCannotAdd = errors.New("it cannot be added")

// Apply applies an update of the leader. keepFork: the segments so far are this origin's own of a split, and stay beside
// those that the leader sends. It calls join with each rendition's name before it changes that.
func (pub *Publication) Apply(u *pair.Update, keepFork bool, join func(rendition string), now time.Time) error {
	if u.Channel != nil {
		pub.applyChannel(u.Channel)
	}
	if u.Ranges != nil {
		pub.status.Ranges.Restore(*u.Ranges)
		pub.distributeRanges()
		pub.changes.Ranges = true
	}
	if keepFork {
		for _, r := range pub.renditions {
			r.settled = r.BehindLast()
		}
	}
	for i := range u.Renditions {
		x := &u.Renditions[i]
		join(x.Name)
		r, err := pub.renditions.Named(x.Name), errCannotAdd
		if r == nil && pub.rule != nil && x.State != nil && len(pub.renditions) < uploads.MaxRenditions {
			r = pub.Add(x.Name, x.State.Path)
		}
		if r != nil {
			pub.Batch(now, func() { err = follower{pub.Writer(r)}.apply(x, u, now) }, r)
		}
		if err != nil {
			return fmt.Errorf("rendition %s: %w", x.Name, err)
		}
	}
	if u.Multivariant != nil {
		withdrawn := pub.View.Withdrawn()
		pub.View.Publish(u.Multivariant)
		if withdrawn {
			pub.View.Withdraw()
		}
		pub.renditions.rankUrgency(pub.renditions.facts())
	}
	return nil
}

// applyChannel takes over what all renditions have in common.
func (pub *Publication) applyChannel(x *pair.ChannelUpdate) {
	pub.status.Since = x.Since
	if x.Target > 0 {
		if pub.rule == nil {
			pub.target.setRule(x.Target, x.First)
		}
		pub.target.follow(&x.ChannelState, x.Block)
		pub.rule.first, pub.rule.Part, pub.rule.Epoch = x.First, x.Part, x.Names
	}
	pub.status.Lines.Opened, pub.status.Lines.Latest = x.Opened, timeline.Line{Number: x.Timeline, At: x.At, Timed: x.Timed, Date: x.Date, Slew: x.Slew}
	if x.Withdrawn {
		pub.View.Withdraw()
	} else {
		pub.View.Reinstate()
	}
	pub.status.Revision++
}

// apply applies the leader's update of the rendition.
func (r follower) apply(x *pair.RenditionUpdate, u *pair.Update, now time.Time) error {
	r.publishVersion()
	if x.Rewind != nil {
		r.rewind(*x.Rewind)
	}
	if s := x.State; s != nil {
		r.Path, r.tracks, r.format, r.rate, r.Language, r.independent = s.Path, s.Tracks, s.Format, s.Rate, s.Language, s.Solo
		r.bandwidth.Target, r.iframeBandwidth.Target = r.TargetDuration(), r.TargetDuration()
		// What a restart left open is the leader's to decide.
		r.skippedNumbers, r.restored, r.outrun, r.newWindow = 0, false, nil, false
		defer func() { r.applyState(x, now) }()
	}
	for i := range x.Segments {
		if err := r.applySegment(&x.Segments[i], u, x.Join && i == 0, false, now); err != nil {
			return err
		}
	}
	if x.Open != nil {
		return r.applySegment(x.Open, u, x.Join && len(x.Segments) == 0, true, now)
	}
	if x.Join && len(x.Segments) == 0 { // the winner's rendition has ended before it had a segment to join at
		r.closeFork(now)
		r.settled = r.BehindLast()
	}
	r.dropOpen()
	return nil
}

// RenewEpoch begins an epoch of this origin's own, unless it has done so since the other one last could publish.
func (pub *Publication) RenewEpoch(now time.Time) {
	if pub.status.Borrowed && pub.rule != nil {
		pub.status.Borrowed, pub.rule.Epoch = false, pub.Env.NewEpoch(now)
		pub.status.Revision++
	}
}

// Lead prepares a follower's publication for this origin's encoders, and applies a newly configured target duration.
// The segments that the former leader promised and never sent whole become gaps: viewers may have seen them, so they keep
// their numbers and names. reported is the number behind the leader's segments, which new renditions begin above.
func (pub *Publication) Lead(promised map[string][]pair.Segment, reported uint64, now time.Time) {
	for name, list := range promised {
		r := follower{pub.Writer(pub.renditions.Named(name))}
		for i := range list {
			if x := &list[i]; r.Rendition != nil && len(r.log) > r.from && x.Number == r.BehindLast() {
				last := r.log[len(r.log)-1]
				r.moveTo(x, now)
				r.appendWhole(&live.Segment{Epoch: x.Epoch, Duration: x.Duration, Init: last.Init}, now)
				pub.Env.Metrics.Gaps.WithLabelValues(pub.Name, sequence.GapRestart.String()).Inc()
				r.commit(now)
			}
		}
	}
	pub.status.Lines.Latest.Number = cmp.Or(pub.renditions.timeline(), pub.status.Lines.Latest.Number) // one that a rendition has reached
	if pub.rule != nil && reported > pub.renditions.Next() {
		pub.rule.first = max(pub.rule.first, reported+1) // it may have begun another segment since its report
	}
	pub.status.Borrowed, pub.status.Resumed = true, now
	pub.target.applyConfigured(now)
}

// A follower applies the leader's updates to one rendition.
type follower struct{ Writer }

// applyState takes over the window and the rest of a rendition's state, and records the rendition.
func (r follower) applyState(x *pair.RenditionUpdate, now time.Time) {
	s := x.State
	r.gone, r.ended, r.newWindow, r.gapCount, r.longest = s.Gone, s.Ended, s.NewWindow, s.Gaps, s.Longest
	from := r.position(s.From)
	if x.Rewind != nil && from < r.from && r.log[from].Number+uint64(len(r.log)-from) == r.BehindLast() {
		r.delisted, r.from = r.delisted[:from], from
	}
	if s.From < r.settled { // its own segments of a split may be shorter than the leader's
		from = min(from, r.shortestWindow())
	}
	if i := r.position(s.Began.Number); i < len(r.log) && r.log[i].Number == s.Began.Number && i <= max(r.from, from) {
		r.began = s.Began // the run may have begun before this origin followed
	}
	r.delist(max(r.from, from), now)
	if r.open == nil && s.Next > 0 {
		r.next = max(s.Next, r.BehindLast())
		if !r.newWindow && len(r.log) > r.from { // a window has no holes
			r.next, r.skippedNumbers = r.BehindLast(), r.next-r.BehindLast()
		}
	}
	if peak, average := r.bandwidth.Stated(); peak != s.Peak || average != s.Average {
		r.bandwidth.Restore(s.Peak, s.Average, now)
	}
	if peak, average := r.iframeBandwidth.Stated(); peak != s.FramePeak || average != s.FrameAverage {
		r.iframeBandwidth.Restore(s.FramePeak, s.FrameAverage, now)
	}
	r.record(0, now)
	r.Expire(now, false, r.pub.Store.Release)
}

// rewind drops the segments from a number on: the leader has others.
func (r follower) rewind(number uint64) {
	r.dropOpen()
	r.voidUntil = max(r.voidUntil, r.BehindLast())
	i := r.position(number)
	for _, s := range r.log[i:] {
		if s.Upload != nil {
			r.pub.Store.Release(s.Upload)
		}
	}
	if i < len(r.log) {
		r.pub.Env.Faults.Of("rewind", r.pub.Name).Info(r.pub.Log, "segments are replaced by those of the other origin", "rendition", r.Name, "segment", number, "segments", len(r.log)-i)
	}
	r.log, r.from = slices.Clone(r.log[:i]), min(r.from, i) // published versions share the array
	r.delisted, r.settled = r.delisted[:r.from], min(r.settled, number)
	r.index.Truncate(number)
	r.View.Oldest.Store(min(r.View.Oldest.Load(), number))
}

// applySegment appends a segment of the leader, or makes it the open one. join: it is the first after a split.
func (r follower) applySegment(x *pair.Segment, u *pair.Update, join, open bool, now time.Time) error {
	if x.Number < r.settled && x.Number < r.BehindLast() && !join {
		return nil // it has completed that one itself since the session began
	}
	seg := &live.Segment{Epoch: x.Epoch, Duration: x.Duration, KeyFrame: x.KeyFrame, Start: x.Start, Timed: x.Timed, Parts: x.Parts, Tags: r.sharedTags(x.Tags)}
	if x.Offset > 0 && (r.open == nil || r.body == nil || r.open.Number != x.Number || r.open.Epoch != x.Epoch || r.body.Written() != x.Offset) {
		return errors.New("the beginning of its open segment is missing")
	}
	if join {
		r.join(x, now)
	}
	if r.open != nil && r.open.Number == x.Number && r.settled == x.Number && len(r.parts) <= len(x.Parts) &&
		(x.Offset > 0 || !x.Gap && pushed.SamePrefix(r.open.Upload.Buffer, x.Media, r.parts[len(r.parts)-1].To)) {
		copy(seg.Parts, live.Renamed(r.open.Name, r.parts)) // its viewers know the names and the date of the split
		x.Date, x.Slew = r.open.Date, r.open.Slew
	}
	if x.Offset == 0 {
		r.moveTo(x, now)
	}
	var body *spool.Writer
	switch {
	case x.Offset > 0:
		body, r.body = r.body, nil
		seg.Upload, seg.Init = r.pub.share(r.open.Upload, false), r.open.Init
	case open:
		seg.Upload = &pushed.Upload{Path: x.Ext, Holders: 1}
		body, seg.Upload.Buffer = r.pub.Env.Slab.NewStandby(0)
	case !x.Gap:
		seg.Upload = r.pub.share(&pushed.Upload{Path: x.Ext, Buffer: x.Media}, true)
	}
	if body != nil {
		pushed.EachView(x.Media, func(v []byte) bool { _, err := body.Write(v); return err == nil })
	}
	if raw := u.Init(x.Init); x.Offset == 0 && raw != nil {
		seg.Init = r.initOf(x.Init, raw)
	}
	if open {
		r.setOpen(seg, now)
		r.body = body
		return nil
	}
	if body != nil {
		_ = body.Complete() // no length was announced that it could differ from
		r.pub.Store.ChargeUpload(seg.Upload)
	}
	r.appendWhole(seg, now.Add(-x.Age))
	seg.Name = dvr.SegmentName(x.Epoch, x.Number, x.Ext) // a gap has the extension that it has at the leader
	if !x.Gap {
		r.last = x.Came(now) // the next encoder's dates depend on it
		r.pub.status.First = cmp.Or(r.pub.status.First, now)
	}
	return nil
}

// moveTo makes a segment of the leader the next one of the rendition.
func (r follower) moveTo(x *pair.Segment, now time.Time) {
	if x.Number < r.BehindLast() {
		r.rewind(x.Number)
	}
	line := x.Timeline
	switch n := len(r.log); {
	case x.Number > r.BehindLast() || n == r.from: // a window has no holes
		r.delist(n, now)
	case line > r.log[n-1].Timeline:
		// After a split the leader may be several timelines ahead, and each discontinuity counts one. Gaps that
		// carry them would stop hls.js, so the next segments do.
		line = r.log[n-1].Timeline + 1
		r.pub.Env.Metrics.Discontinuities.WithLabelValues(r.pub.Name).Inc()
	}
	r.next, r.timeline, r.placed, r.newWindow = x.Number, line, true, false
	r.date, r.slew = x.Date, x.Slew
}

// initOf returns the rendition's init segment of that name, and adds it if there is none.
func (r follower) initOf(name string, raw []byte) *live.Init {
	if i := slices.IndexFunc(r.inits, func(i *live.Init) bool { return i.Name == name }); i >= 0 {
		return r.inits[i]
	}
	u := r.pub.Store.NewUpload(r.pub.Env.Slab, r.pub.Env.Seed, raw)
	defer r.pub.Store.Release(u)
	return r.initFor(u, r.pub.Store.Retain)
}

// join fills the numbers between what the rendition published in a split and the leader's segment with gaps.
func (r follower) join(x *pair.Segment, now time.Time) {
	if r.open != nil && x.Number > r.open.Number {
		r.closeFork(now)
	}
	r.settled, r.next = x.Number, r.BehindLast()
	switch {
	case len(r.log) == r.from || x.Number < r.next:
	case x.Number-r.next > maxGaps || r.date.Sub(x.Date) > r.TargetDuration():
		r.delist(len(r.log), now)
	default:
		r.skippedNumbers = x.Number - r.next
		r.fillSkipped(r.log[len(r.log)-1].Epoch, x.Date, now)
	}
}

// closeFork completes the segment that a rendition has left open in a split.
func (r follower) closeFork(now time.Time) {
	winnerEpoch := r.pub.rule.Epoch
	r.closeOpen(now)
	r.pub.rule.Epoch, r.pub.status.Borrowed = winnerEpoch, true
}
