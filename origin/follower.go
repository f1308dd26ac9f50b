package origin

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"slices"
	"time"

	"weir/internal/backoff"
	"weir/internal/spool"
	"weir/internal/web"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/pair"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/sequence"
	"weir/origin/internal/timeline"
	"weir/origin/internal/uploads"
)

// What a channel does as the follower of a pair: it says what it has, and applies the leader's updates.

// Hold implements [pair.Channel].
func (c paired) Hold(g *pair.Greeting) (*pair.Holding, error) {
	disk, now := c.o.StoreStatus().State, time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	ro, pub := c.role, c.pub
	own, removed := c.standing(now), g.Leader
	removed.State = pair.Removed // the report may be older than the removal
	switch {
	case pub.closed || pub.sealed:
		return nil, pair.Conflict("the channel is closed")
	case g.Removed && pub.State() != StateRemoved && (c.by != byPeer || own.Next > 0) && !removed.Means(&own, g.Skew):
		return nil, pair.Conflict("another channel has the name of the removed one")
	case ro.leading && ro.handsOverBy.IsZero() && !g.Depose:
		return nil, pair.Conflict("both origins lead the channel")
	case ro.leading:
		c.yield(g.Took, now)
	}
	if pub.State() == StateRemoved && !g.Removed { // the leader has deleted it, and begun another under its name
		c.supersede()
		return nil, pair.Conflict("the channel is being deleted")
	}
	c.compareSettings(g.Settings)
	ro.session, ro.deep = rand.Text(), pub.recorder != nil && disk == recording.StateOK && pub.config.DVR > 0
	h := &pair.Holding{Session: ro.session, Settings: c.settings(), Depth: pub.config.Window + pub.config.Retention, Batch: c.o.opts.Memory / 32,
		Watched: now.Before(ro.watchedUntil), Idle: now.Sub(pub.renditions.latest()), Renditions: map[string]pair.RenditionHolding{}}
	if pub.rule != nil {
		h.Target, h.TargetChosen = pub.rule.target, pub.rule.chosen
	}
	if ro.deep {
		h.Depth = max(h.Depth, pub.config.DVR)
	}
	for _, d := range pub.ranges.State().List {
		if ro.split && !d.Pushed {
			h.Ranges = append(h.Ranges, d.Range)
		}
	}
	for _, r := range pub.renditions {
		x := r.whole().Holding()
		x.Next, x.Open, x.Timeline, x.Ends = r.behindLast(), r.open != nil, r.timeline, r.ends()
		if x.Open { // it may still be completed
			x.Ends = sequence.Later(x.Ends, r.open.Date.Add(max(r.averageDuration(), r.usualDuration())))
		}
		h.Renditions[r.name] = x
	}
	if sp := c.switcher.finishing; sp != nil {
		sp.resetFork(sp.fork.epoch) // the winner plans anew
		h.Pace = sp.pace(now)
	}
	return h, nil
}

// supersede has a removed channel deleted at once, because the other origin has another one of that name.
func (c *channel) supersede() {
	c.role.superseded = true
	c.nextDue.Store(0)
}

// checkSession returns an error if the update is not of the session that the channel follows.
func (c *channel) checkSession(u *pair.Update) error {
	if c.pub.closed || c.pub.sealed || c.role.leading || u.Session == "" || u.Session != c.role.session {
		return pair.Conflict("the session is over")
	}
	return nil
}

// Announce implements [pair.Channel].
func (c paired) Announce(ctx context.Context, u *pair.Update) error {
	c.mu.Lock()
	err, deep := c.checkSession(u), c.role.deep
	if err == nil && u.InStep {
		c.role.promised = u.Promised()
	}
	c.mu.Unlock()
	// The past comes as fast as the disk takes it, since memory keeps a segment until then.
	for err == nil && deep && !u.Current {
		switch disk := c.o.StoreStatus(); {
		case disk.State != recording.StateOK:
			return pair.Conflict("the disk does not take the past") // the next session leaves it out
		case disk.Queue <= c.o.opts.Memory/16:
			return nil
		case !backoff.Sleep(ctx, 20*time.Millisecond):
			return context.Cause(ctx)
		}
	}
	return err
}

// Apply implements [pair.Channel].
func (c paired) Apply(u *pair.Update) error {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.checkSession(u); err != nil {
		return err
	}
	ro, pub, kept := c.role, c.pub, now.Before(c.role.watchedUntil)
	if kept && u.Current && !u.HandOver && slices.ContainsFunc(u.Renditions, pub.losesParts) {
		// The leader retries. By then it has those parts too, or this origin has completed their segment.
		return pair.Conflict("the follower has listed parts in a split that the leader does not have yet")
	}
	if ro.inStep = u.InStep; u.Current {
		ro.updatedAt = now
	} else if !c.servesOwn(now) {
		ro.behind.Store(true)
	}
	if u.Channel != nil {
		c.applyChannel(u.Channel, now)
	}
	if u.Ranges != nil {
		pub.ranges.Restore(*u.Ranges)
		pub.setRanges()
		pub.recordRanges()
	}
	if kept && !u.Joining {
		for _, r := range pub.renditions {
			r.settled = r.behindLast()
		}
	}
	if u.Skips {
		pub.noteHole(now)
	}
	settles := u.Channel != nil || u.Multivariant != nil
	for i := range u.Renditions {
		x := &u.Renditions[i]
		if sp := c.switcher.finishing; sp != nil {
			sp.tracks = slices.DeleteFunc(sp.tracks, func(t *track) bool { return t.to.name == x.Name })
		}
		if err := pub.applyRendition(x, u, now); err != nil {
			ro.session = ""
			return pair.Conflict("rendition " + x.Name + ": " + err.Error())
		}
		settles = settles || x.State != nil
	}
	if u.Multivariant != nil {
		withdrawn := pub.view.Withdrawn()
		if pub.view.Publish(u.Multivariant); withdrawn {
			pub.view.Withdraw()
		}
		pub.renditions.rankUrgency(pub.renditions.facts())
	}
	if ro.promised, ro.split, ro.outrun, ro.watchedUntil = nil, false, u.Outrun, (time.Time{}); u.Joining {
		ro.watchedUntil = c.joinsBy(now)
	}
	if sp := c.switcher.finishing; sp != nil && pub.State() == StateLive {
		sp.fork.bridge = u.Bridge
		c.flowFork(now)
	}
	if ro.current = ro.current || u.Current; u.InStep {
		ro.syncedAt = now
		ro.woke.Store(nil)
		ro.behind.Store(ro.outrun)
	}
	if settles {
		c.settle(now)
	}
	if u.HandOver {
		ro.peerNext = 0
		c.lead(pair.HandedOver, now)
	}
	return nil
}

// applyChannel takes over what all renditions have in common.
func (c *channel) applyChannel(x *pair.ChannelUpdate, now time.Time) {
	pub := c.pub
	if pub.since = x.Since; x.Target > 0 {
		if pub.rule == nil {
			pub.setRule(x.Target, x.First)
		}
		pub.followTarget(&x.ChannelState, x.Block)
		pub.rule.first, pub.rule.part, pub.rule.epoch = x.First, x.Part, x.Names
	}
	pub.lines.Opened, pub.lines.Latest = x.Opened, timeline.Line{Number: x.Timeline, At: x.At, Timed: x.Timed, Date: x.Date}
	pub.expected, c.switcher.floor = announced(x.Expected), x.Floor
	if x.Air != nil {
		if c.role.current && x.Air.Failovers == pub.air.Failovers+1 {
			pub.env.metrics.Failovers.WithLabelValues(pub.name).Inc()
		}
		pub.air, c.switcher.since = *x.Air, now.Add(-x.AirFor)
	}
	if state := parseState(x.State); state != pub.State() {
		pub.setState(state, now)
		c.dropSources(func(*source) bool { return state != StateLive })
		c.log.Info("the operator's command has come from the other origin", "state", state.String())
	}
	if pub.stateAt, pub.stored = x.StateAt, false; x.Withdrawn {
		pub.view.Withdraw()
	} else {
		pub.view.Reinstate()
	}
	pub.recordChannel()
}

// applyRendition publishes one version of a rendition's playlist.
func (pub *publication) applyRendition(x *pair.RenditionUpdate, u *pair.Update, now time.Time) error {
	r := pub.renditions.named(x.Name)
	if r == nil {
		if pub.rule == nil || x.State == nil || len(pub.renditions) >= uploads.MaxRenditions {
			return errors.New("it cannot be added")
		}
		r = pub.addNamed(x.Name, x.State.Path)
	}
	r.beginBatch()
	defer r.endBatch()
	r.publishVersion()
	if x.Rewind != nil {
		pub.rewind(r, *x.Rewind)
	}
	if s := x.State; s != nil {
		r.path, r.tracks, r.format, r.rate, r.language, r.independent = s.Path, s.Tracks, s.Format, s.Rate, s.Language, s.Solo
		r.bw.Target, r.iframeBandwidth.Target = r.targetDuration(), r.targetDuration()
		// What a restart left open is the leader's to decide.
		r.skippedNumbers, r.restored, r.outrun, r.newWindow = 0, false, false, false
		defer func() { pub.applyState(r, x, now) }()
	}
	for i := range x.Segments {
		if err := pub.applySegment(r, &x.Segments[i], u, x.Join && i == 0, false, now); err != nil {
			return err
		}
	}
	if x.Open != nil {
		return pub.applySegment(r, x.Open, u, x.Join && len(x.Segments) == 0, true, now)
	}
	if x.Join && len(x.Segments) == 0 { // the winner's rendition has ended before it had a segment to join at
		pub.closeFork(r, now)
		r.settled = r.behindLast()
	}
	pub.dropOpen(r)
	return nil
}

// applyState takes over the window and the rest of a rendition's state, and records the rendition.
func (pub *publication) applyState(r *rendition, x *pair.RenditionUpdate, now time.Time) {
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
	pub.recordRendition(r, 0, now)
	r.release(now, false, pub.recorder != nil, pub.store.Release)
}

// rewind drops the segments from a number on: the leader has others.
func (pub *publication) rewind(r *rendition, number uint64) {
	pub.dropOpen(r)
	r.voidUntil = max(r.voidUntil, r.behindLast())
	i := r.position(number)
	for _, s := range r.log[i:] {
		if s.Upload != nil {
			pub.store.Release(s.Upload)
		}
	}
	if i < len(r.log) {
		pub.env.faults.Of("rewind", pub.name).Info(pub.log, "segments are replaced by those of the other origin", "rendition", r.name, "segment", number, "segments", len(r.log)-i)
	}
	r.log, r.from = slices.Clone(r.log[:i]), min(r.from, i) // published versions share the array
	r.delisted, r.settled = r.delisted[:r.from], min(r.settled, number)
	r.index.Truncate(number)
	r.view.Oldest.Store(min(r.view.Oldest.Load(), number))
}

// applySegment appends a segment of the leader, or makes it the open one. join: it is the first after a split.
func (pub *publication) applySegment(r *rendition, x *pair.Segment, u *pair.Update, join, open bool, now time.Time) error {
	if x.Number < r.settled && x.Number < r.behindLast() && !join {
		return nil // it has completed that one itself since the session began
	}
	seg := &live.Segment{Epoch: x.Epoch, Duration: x.Duration, KeyFrame: x.KeyFrame, Start: x.Start, Timed: x.Timed, Parts: x.Parts, Tags: r.sharedTags(x.Tags)}
	if x.Offset > 0 && (r.open == nil || r.writer == nil || r.open.Number != x.Number || r.open.Epoch != x.Epoch || r.writer.Written() != x.Offset) {
		return errors.New("the beginning of its open segment is missing")
	}
	if join {
		pub.join(r, x, now)
	}
	if r.open != nil && r.open.Number == x.Number && r.settled == x.Number && len(r.parts) <= len(x.Parts) &&
		(x.Offset > 0 || !x.Gap && pushed.SamePrefix(r.open.Upload.Buffer, x.Media, r.parts[len(r.parts)-1].To)) {
		copy(seg.Parts, live.Renamed(r.open.Name, r.parts)) // its viewers know the names and the date of the split
		x.Date = r.open.Date
	}
	if x.Offset == 0 {
		pub.moveTo(r, x, now)
	}
	var writer *spool.Writer
	switch {
	case x.Offset > 0:
		writer, r.writer = r.writer, nil
		seg.Upload, seg.Init = pub.share(r.open.Upload, false), r.open.Init
	case open:
		seg.Upload = &pushed.Upload{Path: x.Ext, Holders: 1}
		writer, seg.Upload.Buffer = pub.env.slab.NewStandby(0)
	case !x.Gap:
		seg.Upload = pub.share(&pushed.Upload{Path: x.Ext, Buffer: x.Media}, true)
	}
	if writer != nil {
		pushed.EachView(x.Media, func(v []byte) bool { _, err := writer.Write(v); return err == nil })
	}
	if raw := u.Init(x.Init); x.Offset == 0 && raw != nil {
		seg.Init = pub.initOf(r, x.Init, raw)
	}
	if open {
		pub.setOpen(r, seg, now)
		r.writer = writer
		return nil
	}
	if writer != nil {
		_ = writer.Complete() // no length was announced that it could differ from
		pub.store.ChargeUpload(seg.Upload)
	}
	pub.appendWhole(r, seg, now.Add(-x.Age))
	seg.Name = dvr.SegmentName(x.Epoch, x.Number, x.Ext) // a gap has the extension that it has at the leader
	if !x.Gap {
		pub.lastPush, pub.first = sequence.Later(pub.lastPush, seg.Listed), cmp.Or(pub.first, now)
	}
	return nil
}

// moveTo makes a segment of the leader the next one of the rendition.
func (pub *publication) moveTo(r *rendition, x *pair.Segment, now time.Time) {
	if x.Number < r.behindLast() {
		pub.rewind(r, x.Number)
	}
	line := x.Timeline
	switch n := len(r.log); {
	case x.Number > r.behindLast() || n == r.from: // a window has no holes
		r.delist(n, now)
	case line > r.log[n-1].Timeline:
		// After a split the leader may be several timelines ahead, and each discontinuity counts one. Gaps that
		// carry them would stop hls.js, so the next segments do.
		line = r.log[n-1].Timeline + 1
		pub.env.metrics.Discontinuities.WithLabelValues(pub.name).Inc()
	}
	r.next, r.timeline, r.date, r.placed, r.newWindow = x.Number, line, x.Date, true, false
}

// initOf returns the rendition's init segment of that name, and adds it if there is none.
func (pub *publication) initOf(r *rendition, name string, raw []byte) *live.Init {
	if i := slices.IndexFunc(r.inits, func(i *live.Init) bool { return i.Name == name }); i >= 0 {
		return r.inits[i]
	}
	u := pub.uploadOf(raw)
	defer pub.store.Release(u)
	return r.initFor(u, pub.store.Retain)
}

// listPromised lists gaps for the segments that the former leader announced and never sent whole. Viewers may have
// seen them, so they keep their numbers and names.
func (ro *role) listPromised(pub *publication, now time.Time) {
	for name, list := range ro.promised {
		r := pub.renditions.named(name)
		for i := range list {
			if x := &list[i]; r != nil && len(r.log) > r.from && x.Number == r.behindLast() {
				last := r.log[len(r.log)-1]
				pub.moveTo(r, x, now)
				pub.appendWhole(r, &live.Segment{Epoch: x.Epoch, Duration: x.Duration, Init: last.Init}, now)
				pub.env.metrics.Gaps.WithLabelValues(pub.name, sequence.GapRestart.String()).Inc()
				r.publish(now)
				pub.recordRendition(r, 0, now)
			}
		}
	}
	ro.promised = nil
}

// What splices and followers share: they publish segments that were put together elsewhere.

// appendWhole appends a complete segment or a gap in the place of the open segment, and takes over the reference on
// its upload.
func (pub *publication) appendWhole(r *rendition, seg *live.Segment, now time.Time) {
	m := pub.env.metrics
	m.Parts.WithLabelValues(pub.name).Add(float64(max(0, len(seg.Parts)-len(r.parts))))
	pub.dropOpen(r)
	r.appendSegment(seg, now)
	if seg.Upload == nil {
		r.gapCount++
		r.bw.Cut()
		return
	}
	r.measure(seg.Upload.Buffer.Size(), seg.KeyFrame.Length, seg.Duration, now)
	m.Segments.WithLabelValues(pub.name).Inc()
	m.PublishedAt(pub.name, now)
}

// dropOpen forgets the open segment of a spliced channel.
func (pub *publication) dropOpen(r *rendition) {
	if r.open == nil || !pub.spliced {
		return
	}
	if r.writer != nil {
		r.writer.CompleteAt(r.parts[len(r.parts)-1].To)
	}
	pub.store.Release(r.open.Upload)
	r.open, r.parts, r.writer = nil, nil, nil
}

// closeOpen completes the open segment of a spliced channel with the parts that it has. Its source, or the
// other origin, may make more of it: so it gets a copy of the bytes, and a name of this origin's own.
func (pub *publication) closeOpen(r *rendition, now time.Time) {
	open := r.open
	if open == nil || !pub.spliced {
		return
	}
	pub.renewEpoch(now)
	size, last := r.parts[len(r.parts)-1].To, r.last
	w, buf := pub.env.slab.New(size)
	_, _ = w.ReadFrom(io.LimitReader(web.NewReader(context.Background(), open.Upload.Buffer, 0), size)) // they are in memory
	_ = w.Complete()                                                                                    // no length was announced
	u := &pushed.Upload{Path: open.Name, Buffer: buf, Done: now, Probe: pushed.Inspect(buf)}
	pub.store.ChargeUpload(u)
	if open.Init != nil {
		u.Complete(open.Init.Upload.Init)
	}
	pub.appendWhole(r, &live.Segment{Duration: live.Total(r.parts), Init: open.Init, Upload: u, KeyFrame: leadingKeyFrame(u), Start: open.Start, Timed: open.Timed,
		Parts: live.Renamed(open.Name, r.parts), Tags: open.Tags}, now)
	r.last = last // no media came
	r.publish(now)
	pub.recordRendition(r, 0, now)
}

// Miss implements [pair.Channel].
func (c paired) Miss(u *pair.Update) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.checkSession(u) == nil && !c.servesOwn(time.Now()) {
		c.role.inStep = false
		c.role.behind.Store(true)
	}
}

// raiseFloor notes which numbers the former leader may have used, before this origin leads.
func (c *channel) raiseFloor(now time.Time) {
	ro, pub := c.role, c.pub
	if !ro.watchedUntil.IsZero() { // it has not joined the winner of a split yet, so the split goes on
		ro.peerNext, c.switcher.floor = 0, nil
	}
	pub.lines.Latest.Number = cmp.Or(pub.renditions.timeline(), pub.lines.Latest.Number)
	missed := ro.peerNext - min(ro.peerNext, pub.renditions.behindAll())
	f := pair.Floor{Timeline: pub.lines.Latest.Number, Next: map[string]uint64{}}
	if missed > 0 {
		f.Timeline, f.NewWindow = max(f.Timeline, ro.peerTimeline), missed > maxMissed || ro.peerTimeline > f.Timeline
	}
	for _, r := range pub.renditions {
		if missed > 0 {
			f.Next[r.name] = ro.peerNext + 1 // it may have begun another segment since its report
		}
		if r.restored && !ro.current { // it may have led since this origin stopped
			f.Next[r.name] = max(f.Next[r.name], r.next+r.skippedNumbers, r.numbers.Durable.Ceiling(now))
		}
		if f.Next[r.name] > r.behindLast()+maxMissed {
			pub.noteHole(now)
		}
	}
	if missed > 0 && pub.rule != nil {
		pub.rule.first = max(pub.rule.first, ro.peerNext+1)
	}
	if missed > 0 || len(f.Next) > 0 {
		c.switcher.floor = c.switcher.floor.Raised(f)
		pub.recordChannel()
	}
	ro.outrun = (ro.outrun || missed > maxMissed) && pub.State() == StateLive
	ro.behind.Store(ro.outrun)
}
