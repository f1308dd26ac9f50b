package origin

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/redundancy/checkpoint"
	"weir/origin/internal/redundancy/replica"
	"weir/origin/internal/redundancy/splice"
	"weir/origin/internal/storage/recording"
)

// A channel is one live stream: what its encoders push, and what viewers get of it. It puts the packages below together
// under one lock. Requests of viewers take no lock; those of an encoder wait only for the lock of its own channel.
type channel struct {
	name     string
	by       string                       // name of the publisher that created it
	nextDue  atomic.Int64                 // unix nanoseconds at which tick has something to do
	switched atomic.Bool                  // it has a switcher
	unfed    atomic.Bool                  // that has no encoders
	deferred atomic.Bool                  // [Moves.Defer] has placed it, so it can start again by itself
	unwanted atomic.Bool                  // [Origin.FreeName] has asked for its removal
	leaves   atomic.Bool                  // it is being removed, or replaced by [Origin.Reconfigure]
	left     chan struct{}                // is closed when that is done, or takes too long
	assigned atomic.Pointer[replica.Role] // set once, under mu
	recorder *recording.Recorder          // nil: memory only
	depth    recording.DepthState         // set before the registry lists the channel
	memory   *memoryShare
	hidden   bool // it takes in one encoder's push to another channel

	checkpoints checkpoint.Memo

	successor atomic.Pointer[channel] // has reopened its log after a restart; nil: none has

	mu       *channelLock // guards the fields below and what they refer to
	pub      *packager.Publication
	in       *ingest.Channel
	switcher *splice.Switcher // nil: one encoder pushes to the channel itself
	onDemand bool             // [Origin.Rest] was called for it
	placedAs uint64           // the generation for which [Moves.Continue] was last called

	multivariantDue time.Time // when the multivariant playlist is published at the latest
	peerRestsBy     time.Time // until when the other origin may withdraw what the channel lists
	maintainedAt    time.Time
	passedOn        uint64 // the revision that the recorder and the other origin know of
	stalled         bool   // as it was logged last
}

// role returns the channel's part in a pair; nil: the origin has never had a peer.
func (c *channel) role() *replica.Role { return c.assigned.Load() }

// A channelLock is the lock of a channel and of its hidden channels.
type channelLock struct {
	sync.Mutex
	beforeUnlock func()
}

// Unlock implements [sync.Locker].
func (l *channelLock) Unlock() {
	l.beforeUnlock()
	l.Mutex.Unlock()
}

// passOn runs before each unlock. It splices what hidden channels have published, and hands all changes to the
// recorder and to the other origin.
func (c *channel) passOn() {
	if c.switcher != nil {
		c.switcher.DirectChanges()
		c.unfed.Store(c.switcher.Unfed())
	}
	c.logStall()
	changes, changed := c.pub.TakeChanges(), c.passedOn != c.in.Revision()
	c.passedOn = c.in.Revision()
	if changed {
		c.role().Gate().Touch()
	}
	if c.recorder == nil {
		return
	}
	switch {
	case changed && c.switcher != nil:
		c.recorder.PutChannel(c.switcher.Snapshot())
	case changed:
		c.recorder.PutChannel(c.in.Snapshot())
	}
	if changes.Ranges {
		c.recorder.PutRanges(c.pub.Status().Ranges.State())
	}
	for _, x := range changes.Renditions {
		c.recorder.Put(x.Segments, x.State, x.Urgent)
	}
	clear(changes.Renditions)
}

// logStall logs that the channel has stalled, or publishes again: the encoder cannot report it, and players wait.
func (c *channel) logStall() {
	if c.stalled == c.pub.Status().Stalled {
		return
	}
	c.stalled = !c.stalled
	if !c.stalled {
		c.pub.Log.Info("channel publishes again")
	} else if !c.pub.Status().First.IsZero() { // else it rests
		c.pub.Log.Warn("channel has stalled: its encoder pushes nothing that can be published",
			"age", time.Since(sequence.Later(c.pub.Renditions().Latest(), c.pub.Status().Since)).Round(time.Second), "last_push", time.Since(c.in.LastPush).Round(time.Second))
	}
}

// beginSwitching gives the channel a switcher, with the arguments of [splice.New].
func (c *channel) beginSwitching(air recording.Air, direct bool, now time.Time) {
	c.switcher = splice.New(c.in, c.role(), air, direct, now)
	c.switched.Store(true)
}

// needsTick reports whether tick may have something to do. A switcher judges its encoders and its peer at each tick, but a
// fleet gives one to thousands of channels that have neither. It takes no lock.
func (c *channel) needsTick(now time.Time) bool {
	return c.Due(now) || c.switched.Load() && (!c.unfed.Load() || c.role() != nil)
}

// tick does what is due by time alone: gaps, retention, dead renditions. It reports whether the
// channel can be removed. short: memory is scarce.
func (c *channel) tick(now time.Time, short bool) (over bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.role().Tick(now) || c.unwanted.Load() {
		return true
	}
	if c.switcher != nil {
		c.switcher.TickSources(now, short)
		if !c.Due(now) {
			return false
		}
		if !c.rests() {
			c.switcher.ReviewEncoders(now)
		}
	}
	return c.Maintain(now, short)
}

// Due reports whether it is time for Maintain. It takes no lock.
func (c *channel) Due(now time.Time) bool { return now.UnixNano() >= c.nextDue.Load() }

// Maintain is tick for a channel whose lock is held, and whose time has come.
func (c *channel) Maintain(now time.Time, short bool) (over bool) {
	c.maintainedAt = now
	c.in.Tick(now, short)
	if short && c.recorder != nil {
		c.recorder.Yield()
	}
	c.accountMemory(now)
	if !c.role().Publishes() { // the leader decides, but for deleting what this origin no longer needs
		c.settle(now)
		return (c.pub.View.Withdrawn() || c.pub.Status().First.IsZero() && c.finished(now, short)) && c.isEmpty()
	}
	c.pub.Maintain(now)
	if !c.memory.Refused() {
		c.in.Advisor.Review(now)
	}
	c.settle(now)
	return c.windDown(now, short)
}

// settle updates what depends on all renditions, such as the multivariant playlist, and the time at
// which tick has to run next.
func (c *channel) settle(now time.Time) {
	if c.role().Leads() {
		c.pub.Describe(c.in.Expected, c.awaitsRenditions, now)
	}
	if c.switcher != nil && c.rests() {
		c.switcher.HideMetrics()
	}
	m := c.pub.Env.Metrics
	m.Renditions.WithLabelValues(c.name).Set(float64(c.pub.Renditions().Alive()))
	t := c.in.Tenure()
	switch arriving := t != nil && t.Floor != nil; {
	case arriving && !t.Floor.Date.IsZero() && c.in.State() == StateLive && !c.rests():
		m.PublishedAt(c.name, t.Since) // it has published at its former origin, so the alert on stalled channels has to see it
	case arriving || c.pub.Renditions().Stopped(): // ended or removed: no alert on a channel that has stalled
		m.LastPublish.DeleteLabelValues(c.name)
	}
	due := c.maintainedAt.Add(time.Second) // retention, dead renditions
	if c.pub.View.Multivariant() == nil && !c.multivariantDue.IsZero() && c.multivariantDue.Before(due) {
		due = c.multivariantDue
	}
	c.nextDue.Store(c.in.Settled(now, due).UnixNano())
}

// awaitsRenditions reports whether the first multivariant playlist has to wait.
func (c *channel) awaitsRenditions(now time.Time) bool {
	if c.in.Stopped() {
		waits := c.switcher.AwaitsSplice()
		if waits {
			c.multivariantDue = now
		}
		return waits
	}
	wait, missing := c.in.Patience()
	c.multivariantDue = c.pub.Status().First.Add(wait)
	if now.Before(c.multivariantDue) {
		return true
	}
	if len(missing) > 0 {
		c.pub.Log.Warn("multivariant playlist is published without renditions that are expected (channels.*.renditions, or the encoder's own multivariant playlist)",
			"renditions", strings.Join(missing, " "), "took", wait)
	}
	return false
}

// A channel is taken out of service in two steps, as HLSbis 6.2.2 requires: first its playlists, so
// that no player starts any more, then its media, when the Availability Duration of the segments
// listed last is over. That holds for a channel that an operator removed and for one whose encoder
// has been away for long. If that encoder comes back in between, the channel continues.

// withdraw takes the first step.
func (c *channel) withdraw(now time.Time) {
	c.in.Withdraw(now)
	c.multivariantDue = time.Time{}
}

// windDown takes a channel that is no longer needed through both steps, and reports whether it is
// done: no media are left that a viewer could request.
func (c *channel) windDown(now time.Time, short bool) bool {
	if c.pub.View.Withdrawn() && c.pub.Renditions().Alive() > 0 {
		c.pub.View.Reinstate() // its encoder came back
		c.in.Touch()
	}
	if !c.pub.View.Withdrawn() {
		if !c.expired(now, short) {
			return false
		}
		c.withdraw(now)
		c.pub.Log.Info("channel is withdrawn: its playlists are 410, its media are kept until their retention is over", "state", c.in.State().String(),
			"last_push", now.Sub(c.in.LastPush).Round(time.Second))
	}
	return c.isEmpty()
}

// finished reports whether a channel that its operator did not end has been without uploads for so long that it can be
// withdrawn. short: memory is scarce.
func (c *channel) finished(now time.Time, short bool) bool {
	pub := c.pub
	quiet := now.Sub(sequence.Later(c.in.LastPush, pub.Status().Resumed)) // the origin may have been down for longer than IdleFor
	switch {
	case pub.Store.Uploading > 0, c.memory.Refused():
		return false
	case pub.Rule().Target == 0 || pub.Status().First.IsZero(): // nothing was ever published
		return quiet > sequence.StaleAfter
	case pub.Renditions().Stopped():
		return quiet > pub.Config.Retention && !slices.ContainsFunc(pub.Renditions(), func(r *packager.Rendition) bool { return quiet <= 2*r.Status().Longest })
	}
	return quiet > idleFor(short)
}

// expired reports whether the channel's playlists can be withdrawn.
func (c *channel) expired(now time.Time, short bool) bool {
	if c.in.State() != StateEnded {
		return c.finished(now, short)
	}
	return c.in.StateAt.Before(c.pub.Env.Clock.Ago(idleFor(short)))
}

func idleFor(short bool) time.Duration {
	if short {
		return packager.IdleFor / 6
	}
	return packager.IdleFor
}

// isEmpty reports whether a withdrawn channel has nothing left.
func (c *channel) isEmpty() bool {
	if c.in.Placed() && !c.isSpare() {
		return false
	}
	if !c.memory.Idle() && c.in.State() == StateLive && time.Since(c.memory.refusedAt) < sequence.StaleAfter {
		return false // it needs its init segments and its numbers to return
	}
	if c.role().Paired() && c.in.State() == StateLive && time.Since(c.memory.evictedAt) < sequence.StaleAfter {
		return false // a follower that has not heard of the withdrawal would take over, and send the window back
	}
	if c.rests() && time.Since(c.pub.Renditions().Latest()) < packager.IdleFor { // its numbers have to continue for returning viewers
		return false
	}
	if c.pub.Renditions().KeepsMedia() || c.switcher.Uploading() {
		return false
	}
	return c.in.State() != StateLive || c.pub.Store.Uploading == 0 // an upload under way may bring the channel back
}

// close releases all media and playlists of the channel.
func (c *channel) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Release()
}

// Release is close for a channel whose lock is held.
func (c *channel) Release() {
	c.switcher.Close()
	c.pub.Close()
	c.in.Close()
	c.pub.Env.Metrics.Forget(c.name)
}
