package replica

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/storage/recording"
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
	case pub.Status().Closed || pub.Status().Sealed:
		return nil, pair.Conflict("the channel is closed")
	case g.Removed && ro.in.State() != ingest.StateRemoved && (!ro.opts.Adopted || own.Next > 0) && !removed.Means(&own, g.Skew):
		return nil, pair.Conflict("another channel has the name of the removed one")
	case ro.Leading && ro.handsOverBy.IsZero() && !g.Depose:
		return nil, pair.Conflict("both origins lead the channel")
	case ro.Leading:
		ro.yield(g.Took, now)
	}
	if ro.in.State() == ingest.StateRemoved && !g.Removed { // the leader has deleted it, and begun another under its name
		ro.superseded = true
		return nil, pair.Conflict("the channel is being deleted")
	}
	if g.Foreign && !ro.current && pub.Recorded && own.Next > 0 { // updates would overwrite its recording
		ro.superseded, ro.foreign = true, true
		return nil, pair.Conflict("the follower moves another installation's recording aside")
	}
	if own.Next == 0 && ro.awaitsDepth(g, now) {
		return nil, pair.Conflict("the follower may not have the channel's settings yet")
	}
	ro.compareSettings(g.Settings)
	ro.session, ro.deep = rand.Text(), pub.Recorded && disk == recording.StateOK && pub.Config.DVR > 0
	h := &pair.Holding{Session: ro.session, Settings: ro.settings(), Depth: pub.Config.Window + pub.Config.Retention, Batch: ro.opts.Memory / 32,
		Watched: now.Before(ro.watchedUntil), Idle: now.Sub(pub.Renditions().Latest()), Renditions: map[string]pair.RenditionHolding{}}
	h.Target, h.TargetChosen = pub.Rule().Target, pub.Rule().Chosen
	if ro.deep {
		h.Depth = max(h.Depth, pub.Config.DVR)
	}
	for _, d := range pub.Status().Ranges.State().List {
		if ro.split && !d.Pushed {
			h.Ranges = append(h.Ranges, d.Range)
		}
	}
	for _, r := range pub.Renditions() {
		r := r.Status()
		x := r.Whole().Holding()
		x.Next, x.Open, x.Timeline, x.Ends = r.BehindLast(), r.Open != nil, r.Timeline, r.Ends()
		if x.Open { // it may still be completed
			x.Ends = sequence.Later(x.Ends, r.Open.Date.Add(max(r.AverageDuration(), r.UsualDuration())))
		}
		h.Renditions[r.Name] = x
	}
	if sp := ro.switcher.Finishing; sp != nil {
		h.Pace = sp.Replan(now)
	}
	return h, nil
}

// settingsWithin is how long an origin that lacks a channel waits for the settings that the leader has for it.
const settingsWithin = 10 * time.Second

// awaitsDepth reports whether a follower without segments should not take any yet, because the leader has a past that it
// would not keep. No later session brings what the first one leaves out, and a new origin's settings may still be on their
// way. Once they have come, the channel is deleted so that it starts with them.
func (ro *Role) awaitsDepth(g *pair.Greeting, now time.Time) bool {
	own := &ro.pub.Config
	theirs, _ := time.ParseDuration(g.Settings["dvr"]) // without one there is nothing to wait for
	if !ro.pub.Recorded || theirs <= own.DVR || now.Sub(g.Leader.Since) < own.DVR+settingsWithin {
		return false
	}
	if ro.pub.Env.Config(ro.pub.Name).DVR > own.DVR {
		ro.superseded = true
		return true
	}
	ro.greetedAt = cmp.Or(ro.greetedAt, now)
	return now.Sub(ro.greetedAt) < settingsWithin
}

// checkSession returns an error if the update is not of the session that the channel follows.
func (ro *Role) checkSession(u *pair.Update) error {
	if ro.pub.Status().Closed || ro.pub.Status().Sealed || ro.Leading || u.Session == "" || u.Session != ro.session {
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
	ro.inStep = u.InStep
	if u.Current {
		ro.updatedAt = now
	} else if !ro.servesOwn(now) {
		ro.Lags.Store(true)
	}
	was := ro.in.State()
	if u.Channel != nil {
		ro.in.Follow(&u.Channel.ChannelState, now)
	}
	if u.Skips {
		ro.noteHole(now)
	}
	for i := range u.Renditions {
		for _, x := range u.Renditions[i].Segments {
			if !x.Gap {
				ro.in.NotePush(x.Came(now))
			}
		}
	}
	err := pub.Apply(u, kept && !u.Joining, ro.switcher.Joined, now)
	if u.Channel != nil {
		ro.followEncoders(u.Channel, was, now)
	}
	if err != nil {
		ro.session = ""
		return pair.Conflict(err.Error())
	}
	ro.promised, ro.split, ro.outrun, ro.watchedUntil = nil, false, u.Outrun, time.Time{}
	if u.Joining {
		ro.watchedUntil = ro.joinsBy(now)
	}
	ro.switcher.Bridge(u.Bridge, now)
	ro.current = ro.current || u.Current
	if u.InStep {
		ro.syncedAt = now
		ro.woke.Store(nil)
		ro.Lags.Store(ro.outrun)
	}
	if u.Channel != nil || u.Multivariant != nil || slices.ContainsFunc(u.Renditions, func(x pair.RenditionUpdate) bool { return x.State != nil }) {
		ro.switcher.In.Settle(now)
	}
	if u.HandOver {
		ro.peerNext = 0
		ro.lead(pair.HandedOver, now)
	}
	return nil
}

// followEncoders takes over what the leader says of the encoder on air, and drops this origin's encoders if the channel is
// no longer live. was: its state before the update.
func (ro *Role) followEncoders(x *pair.ChannelUpdate, was ingest.State, now time.Time) {
	pub, sw := ro.pub, ro.switcher
	sw.Floor = x.Floor
	if x.Air != nil {
		if ro.current && x.Air.Failovers == sw.Air.Failovers+1 {
			pub.Env.Metrics.Failovers.WithLabelValues(pub.Name).Inc()
		}
		sw.Air, sw.Since = *x.Air, now.Add(-x.AirFor)
	}
	if state := ro.in.State(); state != was {
		if state != ingest.StateLive {
			sw.Close()
		}
		pub.Log.Info("the operator's command has come from the other origin", "state", state.String())
	}
}

// Miss implements [pair.Channel].
func (ro paired) Miss(u *pair.Update) {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	if ro.checkSession(u) == nil && !ro.servesOwn(time.Now()) {
		ro.inStep = false
		ro.Lags.Store(true)
	}
}
