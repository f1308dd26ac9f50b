package origin

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/spool"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/pair"
	"weir/origin/internal/pushed"
	"weir/origin/internal/sequence"
	"weir/origin/internal/timeline"
	"weir/origin/internal/uploads"
	"weir/playlist"
)

// A mirror makes a publication one of a pair. While the other origin leads, it applies that origin's updates.
type mirror struct {
	pub      *publication
	gate     *pair.Gate                // nil: the origin is alone
	revision uint64                    // counts the changes of [publication.snapshot]
	borrowed bool                      // the other origin may name segments by the epoch of the rule
	holeAt   atomic.Pointer[time.Time] // when it last went on without segments that the peer may have
}

// renewEpoch begins an epoch of this origin's own, unless it has done so since the other one last could publish.
func (m *mirror) renewEpoch(now time.Time) {
	if m.borrowed && m.pub.rule != nil {
		m.borrowed, m.pub.rule.epoch = false, m.pub.env.newEpoch(now)
		m.pub.touch()
	}
}

// applyRendition publishes one version of a rendition's playlist.
func (m *mirror) applyRendition(x *pair.RenditionUpdate, u *pair.Update, now time.Time) error {
	to := m.pub.renditions.named(x.Name)
	if to == nil {
		if m.pub.rule == nil || x.State == nil || len(m.pub.renditions) >= uploads.MaxRenditions {
			return errors.New("it cannot be added")
		}
		to = m.pub.add(x.Name, x.State.Path)
	}
	r := follower{m.pub.writer(to)}
	r.beginBatch()
	defer r.endBatch()
	r.publishVersion()
	if x.Rewind != nil {
		r.rewind(*x.Rewind)
	}
	if s := x.State; s != nil {
		r.path, r.tracks, r.format, r.rate, r.language, r.independent = s.Path, s.Tracks, s.Format, s.Rate, s.Language, s.Solo
		r.bw.Target, r.iframeBandwidth.Target = r.targetDuration(), r.targetDuration()
		// What a restart left open is the leader's to decide.
		r.skippedNumbers, r.restored, r.outrun, r.newWindow = 0, false, false, false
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
		r.settled = r.behindLast()
	}
	r.dropOpen()
	return nil
}

// noteHole notes that the channel goes on without segments that the peer may have.
func (m *mirror) noteHole(now time.Time) {
	m.holeAt.Store(&now)
	m.pub.touch()
}

// listPromised lists gaps for the segments that the former leader announced and never sent whole. Viewers may have
// seen them, so they keep their numbers and names.
func (m *mirror) listPromised(promised map[string][]pair.Segment, now time.Time) {
	pub := m.pub
	for name, list := range promised {
		r := follower{pub.writer(pub.renditions.named(name))}
		for i := range list {
			if x := &list[i]; r.rendition != nil && len(r.log) > r.from && x.Number == r.behindLast() {
				last := r.log[len(r.log)-1]
				r.moveTo(x, now)
				r.appendWhole(&live.Segment{Epoch: x.Epoch, Duration: x.Duration, Init: last.Init}, now)
				pub.env.metrics.Gaps.WithLabelValues(pub.name, sequence.GapRestart.String()).Inc()
				r.commit(now)
			}
		}
	}
}

// pairUp puts a gate between the playlists and their viewers.
func (m *mirror) pairUp(gate *pair.Gate) {
	m.gate, m.borrowed = gate, true
	for _, r := range m.pub.renditions {
		if r.gate = gate; len(r.log) > 0 {
			m.pub.rule.epoch = r.log[len(r.log)-1].Epoch // for gaps in the place of segments that the disk lacks
		}
	}
}

// lead prepares the publication for this origin's encoders, and applies a newly configured target duration.
func (m *mirror) lead(now time.Time) {
	m.borrowed, m.pub.resumed = true, now
	m.pub.target.applyConfigured(now)
}

// rebase makes the newest timeline one that a rendition has reached, and has new renditions begin at that number or above.
func (m *mirror) rebase(first uint64) {
	pub := m.pub
	pub.lines.Latest.Number = cmp.Or(pub.renditions.timeline(), pub.lines.Latest.Number)
	if pub.rule != nil {
		pub.rule.first = max(pub.rule.first, first)
	}
}

// shareEpoch notes that the other origin may publish from now on.
func (m *mirror) shareEpoch() { m.borrowed = true }

// inEpoch names the segments that publish appends by another epoch than the channel's.
func (m *mirror) inEpoch(epoch string, publish func()) {
	was := m.pub.rule.epoch
	m.pub.rule.epoch = epoch
	publish()
	m.pub.rule.epoch = was
}

// keepFork keeps the segments so far, which are this origin's own of a split, beside those that the leader sends.
func (m *mirror) keepFork() {
	for _, r := range m.pub.renditions {
		r.settled = r.behindLast()
	}
}

// orderState corrects the dates of both origins' last change of state, as [pair.Order] does.
func (m *mirror) orderState(peer *pair.Standing, now time.Time) {
	pair.Order(&m.pub.stateAt, &peer.StateAt, m.pub.tookState.Age(m.pub.stateAt, now), peer.StateAge)
}

// dateState gives the last change of state the date that it has at the other origin.
func (m *mirror) dateState(at time.Time) {
	m.pub.stateAt = at
	m.pub.touch()
}

// applyChannel takes over what all renditions have in common.
func (m *mirror) applyChannel(x *pair.ChannelUpdate, now time.Time) {
	pub := m.pub
	if pub.since = x.Since; x.Target > 0 {
		if pub.rule == nil {
			pub.target.setRule(x.Target, x.First)
		}
		pub.target.follow(&x.ChannelState, x.Block)
		pub.rule.first, pub.rule.part, pub.rule.epoch = x.First, x.Part, x.Names
	}
	pub.lines.Opened, pub.lines.Latest = x.Opened, timeline.Line{Number: x.Timeline, At: x.At, Timed: x.Timed, Date: x.Date}
	pub.expected = announced(x.Expected)
	if state := parseState(x.State); state != pub.State() {
		pub.setState(state, now)
	}
	if pub.stateAt, pub.stored = x.StateAt, false; x.Withdrawn {
		pub.view.Withdraw()
	} else {
		pub.view.Reinstate()
	}
	pub.touch()
}

// applyMultivariant publishes the leader's multivariant playlist.
func (m *mirror) applyMultivariant(x *playlist.Multivariant) {
	pub := m.pub
	withdrawn := pub.view.Withdrawn()
	if pub.view.Publish(x); withdrawn {
		pub.view.Withdraw()
	}
	pub.renditions.rankUrgency(pub.renditions.facts())
}

// A follower applies the leader's updates to one rendition.
type follower struct{ writer }

// applyState takes over the window and the rest of a rendition's state, and records the rendition.
func (r follower) applyState(x *pair.RenditionUpdate, now time.Time) {
	s := x.State
	r.gone, r.ended, r.newWindow, r.gapCount, r.longest = s.Gone, s.Ended, s.NewWindow, s.Gaps, s.Longest
	from := r.position(s.From)
	if x.Rewind != nil && from < r.from && r.log[from].Number+uint64(len(r.log)-from) == r.behindLast() {
		r.delisted, r.from = r.delisted[:from], from
	}
	if s.From < r.settled { // its own segments of a split may be shorter than the leader's
		from = min(from, r.shortestWindow())
	}
	r.delist(max(r.from, from), now)
	if r.open == nil && s.Next > 0 {
		if r.next = max(s.Next, r.behindLast()); !r.newWindow && len(r.log) > r.from { // a window has no holes
			r.next, r.skippedNumbers = r.behindLast(), r.next-r.behindLast()
		}
	}
	if peak, average := r.bw.Stated(); peak != s.Peak || average != s.Average {
		r.bw.Restore(s.Peak, s.Average, now)
	}
	if peak, average := r.iframeBandwidth.Stated(); peak != s.FramePeak || average != s.FrameAverage {
		r.iframeBandwidth.Restore(s.FramePeak, s.FrameAverage, now)
	}
	r.record(0, now)
	r.release(now, false, r.pub.disk.recorded, r.pub.store.Release)
}

// rewind drops the segments from a number on: the leader has others.
func (r follower) rewind(number uint64) {
	r.dropOpen()
	r.voidUntil = max(r.voidUntil, r.behindLast())
	i := r.position(number)
	for _, s := range r.log[i:] {
		if s.Upload != nil {
			r.pub.store.Release(s.Upload)
		}
	}
	if i < len(r.log) {
		r.pub.env.faults.Of("rewind", r.pub.name).Info(r.pub.log, "segments are replaced by those of the other origin", "rendition", r.name, "segment", number, "segments", len(r.log)-i)
	}
	r.log, r.from = slices.Clone(r.log[:i]), min(r.from, i) // published versions share the array
	r.delisted, r.settled = r.delisted[:r.from], min(r.settled, number)
	r.index.Truncate(number)
	r.view.Oldest.Store(min(r.view.Oldest.Load(), number))
}

// applySegment appends a segment of the leader, or makes it the open one. join: it is the first after a split.
func (r follower) applySegment(x *pair.Segment, u *pair.Update, join, open bool, now time.Time) error {
	if x.Number < r.settled && x.Number < r.behindLast() && !join {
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
		x.Date = r.open.Date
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
		body, seg.Upload.Buffer = r.pub.env.slab.NewStandby(0)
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
		r.pub.store.ChargeUpload(seg.Upload)
	}
	r.appendWhole(seg, now.Add(-x.Age))
	seg.Name = dvr.SegmentName(x.Epoch, x.Number, x.Ext) // a gap has the extension that it has at the leader
	if !x.Gap {
		r.pub.lastPush, r.pub.first = sequence.Later(r.pub.lastPush, seg.Listed), cmp.Or(r.pub.first, now)
	}
	return nil
}

// moveTo makes a segment of the leader the next one of the rendition.
func (r follower) moveTo(x *pair.Segment, now time.Time) {
	if x.Number < r.behindLast() {
		r.rewind(x.Number)
	}
	line := x.Timeline
	switch n := len(r.log); {
	case x.Number > r.behindLast() || n == r.from: // a window has no holes
		r.delist(n, now)
	case line > r.log[n-1].Timeline:
		// After a split the leader may be several timelines ahead, and each discontinuity counts one. Gaps that
		// carry them would stop hls.js, so the next segments do.
		line = r.log[n-1].Timeline + 1
		r.pub.env.metrics.Discontinuities.WithLabelValues(r.pub.name).Inc()
	}
	r.next, r.timeline, r.date, r.placed, r.newWindow = x.Number, line, x.Date, true, false
}

// initOf returns the rendition's init segment of that name, and adds it if there is none.
func (r follower) initOf(name string, raw []byte) *live.Init {
	if i := slices.IndexFunc(r.inits, func(i *live.Init) bool { return i.Name == name }); i >= 0 {
		return r.inits[i]
	}
	u := r.pub.uploadOf(raw)
	defer r.pub.store.Release(u)
	return r.initFor(u, r.pub.store.Retain)
}

// join fills the numbers between what the rendition published in a split and the leader's segment with gaps.
func (r follower) join(x *pair.Segment, now time.Time) {
	if r.open != nil && x.Number > r.open.Number {
		r.closeFork(now)
	}
	r.settled, r.next = x.Number, r.behindLast()
	switch {
	case len(r.log) == r.from || x.Number < r.next:
	case x.Number-r.next > maxGaps || r.date.Sub(x.Date) > r.targetDuration():
		r.delist(len(r.log), now)
	default:
		r.skippedNumbers = x.Number - r.next
		r.fillSkipped(r.log[len(r.log)-1].Epoch, x.Date, now)
	}
}

// closeFork completes the segment that a rendition has left open in a split.
func (r follower) closeFork(now time.Time) {
	winnerEpoch := r.pub.rule.epoch
	r.closeOpen(now)
	r.pub.rule.epoch, r.pub.mirror.borrowed = winnerEpoch, true
}
