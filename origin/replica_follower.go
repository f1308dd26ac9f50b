package origin

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"weir/internal/backoff"
	"weir/origin/internal/pair"
	"weir/origin/internal/recording"
	"weir/origin/internal/sequence"
)

// What a channel does as the follower of a pair: it says what it has, and applies the leader's updates.

// Hold implements [pair.Channel].
func (ro paired) Hold(g *pair.Greeting) (*pair.Holding, error) {
	disk, now := ro.opts.Disk().State, time.Now()
	ro.mu.Lock()
	defer ro.mu.Unlock()
	pub := ro.pub
	own, removed := ro.standing(now), g.Leader
	removed.State = pair.Removed // the report may be older than the removal
	switch {
	case pub.closed || pub.sealed:
		return nil, pair.Conflict("the channel is closed")
	case g.Removed && pub.State() != StateRemoved && (!ro.opts.Adopted || own.Next > 0) && !removed.Means(&own, g.Skew):
		return nil, pair.Conflict("another channel has the name of the removed one")
	case ro.leading && ro.handsOverBy.IsZero() && !g.Depose:
		return nil, pair.Conflict("both origins lead the channel")
	case ro.leading:
		ro.yield(g.Took, now)
	}
	if pub.State() == StateRemoved && !g.Removed { // the leader has deleted it, and begun another under its name
		ro.superseded = true
		return nil, pair.Conflict("the channel is being deleted")
	}
	ro.compareSettings(g.Settings)
	ro.session, ro.deep = rand.Text(), pub.disk.recorded && disk == recording.StateOK && pub.config.DVR > 0
	h := &pair.Holding{Session: ro.session, Settings: ro.settings(), Depth: pub.config.Window + pub.config.Retention, Batch: ro.opts.Memory / 32,
		Watched: now.Before(ro.watchedUntil), Idle: now.Sub(pub.renditions.latest()), Renditions: map[string]pair.RenditionHolding{}}
	if pub.rule != nil {
		h.Target, h.TargetChosen = pub.rule.target, pub.rule.chosen
	}
	if ro.deep {
		h.Depth = max(h.Depth, pub.config.DVR)
	}
	for _, d := range pub.ranges.set.State().List {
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
	if sp := ro.switcher.finishing; sp != nil {
		h.Pace = sp.replan(now)
	}
	return h, nil
}

// checkSession returns an error if the update is not of the session that the channel follows.
func (ro *role) checkSession(u *pair.Update) error {
	if ro.pub.closed || ro.pub.sealed || ro.leading || u.Session == "" || u.Session != ro.session {
		return pair.Conflict("the session is over")
	}
	return nil
}

// Announce implements [pair.Channel].
func (ro paired) Announce(ctx context.Context, u *pair.Update) error {
	ro.mu.Lock()
	err, deep := ro.checkSession(u), ro.deep
	if err == nil && u.InStep {
		ro.promised = u.Promised()
	}
	ro.mu.Unlock()
	// The past comes as fast as the disk takes it, since memory keeps a segment until then.
	for err == nil && deep && !u.Current {
		switch disk := ro.opts.Disk(); {
		case disk.State != recording.StateOK:
			return pair.Conflict("the disk does not take the past") // the next session leaves it out
		case disk.Queue <= ro.opts.Memory/16:
			return nil
		case !backoff.Sleep(ctx, 20*time.Millisecond):
			return context.Cause(ctx)
		}
	}
	return err
}

// Apply implements [pair.Channel].
func (ro paired) Apply(u *pair.Update) error {
	now := time.Now()
	ro.mu.Lock()
	defer ro.mu.Unlock()
	if err := ro.checkSession(u); err != nil {
		return err
	}
	pub, kept := ro.pub, now.Before(ro.watchedUntil)
	if kept && u.Current && !u.HandOver && slices.ContainsFunc(u.Renditions, func(x pair.RenditionUpdate) bool { return losesParts(pub, x) }) {
		// The leader retries. By then it has those parts too, or this origin has completed their segment.
		return pair.Conflict("the follower has listed parts in a split that the leader does not have yet")
	}
	if ro.inStep = u.InStep; u.Current {
		ro.updatedAt = now
	} else if !ro.servesOwn(now) {
		ro.behind.Store(true)
	}
	if u.Channel != nil {
		ro.applyChannel(u.Channel, now)
	}
	if u.Ranges != nil {
		pub.ranges.replace(*u.Ranges)
	}
	if kept && !u.Joining {
		pub.mirror.keepFork()
	}
	if u.Skips {
		pub.mirror.noteHole(now)
	}
	settles := u.Channel != nil || u.Multivariant != nil
	for i := range u.Renditions {
		x := &u.Renditions[i]
		if sp := ro.switcher.finishing; sp != nil {
			sp.joined(x.Name)
		}
		if err := pub.mirror.applyRendition(x, u, now); err != nil {
			ro.session = ""
			return pair.Conflict("rendition " + x.Name + ": " + err.Error())
		}
		settles = settles || x.State != nil
	}
	if u.Multivariant != nil {
		pub.mirror.applyMultivariant(u.Multivariant)
	}
	if ro.promised, ro.split, ro.outrun, ro.watchedUntil = nil, false, u.Outrun, (time.Time{}); u.Joining {
		ro.watchedUntil = ro.joinsBy(now)
	}
	ro.switcher.bridge(u.Bridge, now)
	if ro.current = ro.current || u.Current; u.InStep {
		ro.syncedAt = now
		ro.woke.Store(nil)
		ro.behind.Store(ro.outrun)
	}
	if settles {
		ro.switcher.in.settle(now)
	}
	if u.HandOver {
		ro.peerNext = 0
		ro.lead(pair.HandedOver, now)
	}
	return nil
}

// applyChannel takes over what all renditions have in common.
func (ro *role) applyChannel(x *pair.ChannelUpdate, now time.Time) {
	pub, sw, was := ro.pub, ro.switcher, ro.pub.State()
	pub.mirror.applyChannel(x, now)
	if sw.floor = x.Floor; x.Air != nil {
		if ro.current && x.Air.Failovers == sw.air.Failovers+1 {
			pub.env.metrics.Failovers.WithLabelValues(pub.name).Inc()
		}
		sw.air, sw.since = *x.Air, now.Add(-x.AirFor)
	}
	if state := pub.State(); state != was {
		if state != StateLive {
			sw.close()
		}
		pub.log.Info("the operator's command has come from the other origin", "state", state.String())
	}
}

// Miss implements [pair.Channel].
func (ro paired) Miss(u *pair.Update) {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	if ro.checkSession(u) == nil && !ro.servesOwn(time.Now()) {
		ro.inStep = false
		ro.behind.Store(true)
	}
}
