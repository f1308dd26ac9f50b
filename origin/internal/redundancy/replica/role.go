package replica

import (
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/redundancy/failover"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/redundancy/splice"
	"weir/origin/internal/storage/recording"
	"weir/playlist"
)

// A Role is a channel's part in a pair of origins. The channel's lock guards all but what is atomic. A nil role
// is that of a lone origin, which leads.
type Role struct {
	opts     Options
	link     *pair.Link
	mu       sync.Locker
	pub      *packager.Publication
	in       *ingest.Channel
	switcher *splice.Switcher
	gate     *pair.Gate

	Lags     atomic.Bool               // the peer has shown more than this origin has
	woke     atomic.Pointer[time.Time] // from a pause or a split, or a restart soon after one; nil: it has caught up since
	Audience pair.Audience

	Leading     bool
	changed     time.Time // when Leading last did
	handsOverBy time.Time // when a handover that is under way counts as failed; zero: none is
	unshared    bool      // the peer may lack what it listed before a handover, or in a split that it has not joined yet
	took        bool      // see [pair.Standing] for this and the next two
	current     bool
	outrun      bool
	asksUntil   time.Time // see [Role.AwaitsPeer]
	inTheWay    bool      // see [pair.Standing]
	droppedNext uint64    // see [Role.KeepPosition]
	superseded  bool      // the channel is to be deleted at once
	foreign     bool      // see [Role.IsForeign]

	contact
	asLeader
	asFollower
}

// contact is what a role knows of the peer, whichever of them leads.
type contact struct {
	alone        bool          // the peer is away
	lostAt       time.Time     // when it last went away
	metAt        time.Time     // when it last came back
	peerForked   bool          // see [pair.Standing.Forked]
	peerInTheWay bool          // see [pair.Standing.InTheWay]
	compared     pair.Settings // this origin's, when they were last compared with the peer's
	mismatch     string        // how the peer's config of the channel differs; "": it does not
}

// asLeader is the state of a role that leads.
type asLeader struct {
	newcomer     int      // as in [pair.News], if the peer has another recording under that name; else 0
	peerForeign  bool     // see [pair.Greeting.Foreign]
	sending      *session // nil: the follower gets nothing at present
	peerCountsUp bool     // the follower's discontinuity numbers may be below its own
	refused      string
}

// asFollower is the state of a role that follows.
type asFollower struct {
	session                string
	deep                   bool                      // the session brings the DVR
	promised               map[string][]pair.Segment // by rendition: their media are on their way
	inStep                 bool                      // it had everything with the last update
	syncedAt, updatedAt    time.Time                 // when it last had, and when the last current update came or a split ended
	peerNext, peerTimeline uint64                    // as the leader last reported them; 0: it has not led
	split                  bool                      // it has led beside the peer, and has had no update since
	watchedUntil           time.Time                 // until when it may keep what it published then
	greetedAt              time.Time                 // since when it waits for its settings; see [Role.awaitsDepth]
}

const (
	handOverWithin = 3 * time.Second
	// joinWithin is how long the loser of a split waits for the winner's session, beyond the segment that is open.
	joinWithin = 5 * time.Second
	// maxMissed is how many segments of a lost leader a follower lists as gaps. Beyond, it begins a new window.
	maxMissed = 3
)

// Options configures a [Role]. It calls SetState and AddRange under the channel's lock.
type Options struct {
	Link    *pair.Link
	Lock    sync.Locker
	Adopted bool  // the other origin has created the channel
	Memory  int64 // of the origin

	Disk     func() recording.Status
	Load     func(seglog.Ref) (*spool.Buffer, error) // reads a segment from the disk
	SetState func(ingest.State, time.Time) (changed bool, err error)
	AddRange func(playlist.DateRange) (all playlist.DateRange, created bool, err error)
}

// New makes a channel that is not in use yet a follower.
func New(sw *splice.Switcher, opts Options) *Role {
	ro := newRole(sw, opts)
	ro.Lags.Store(true)
	sw.Pub.Share(ro.gate)
	return ro
}

// NewLeader makes a channel that a lone origin has published until now a leader. Its encoder stays on air.
func NewLeader(sw *splice.Switcher, opts Options) *Role {
	ro := newRole(sw, opts)
	ro.Leading, ro.current = true, true
	sw.Pub.UseGate(ro.gate)
	return ro
}

func newRole(sw *splice.Switcher, opts Options) *Role {
	ro := &Role{opts: opts, link: opts.Link, mu: opts.Lock, pub: sw.Pub, in: sw.In, switcher: sw, gate: opts.Link.NewGate(opts.Lock)}
	sw.Role = ro
	return ro
}

// Paired reports whether the origin has a peer.
func (ro *Role) Paired() bool { return ro != nil && ro.link.Active() }

// Gate returns the gate between the channel's playlists and their viewers; nil: the origin is alone.
func (ro *Role) Gate() *pair.Gate {
	if ro == nil {
		return nil
	}
	return ro.gate
}

// Leads reports whether this origin decides about the channel.
func (ro *Role) Leads() bool { return ro == nil || ro.Leading && ro.handsOverBy.IsZero() }

// Publishes is Leads, but false for the moment after a pause in which the peer may have taken over.
func (ro *Role) Publishes() bool { return ro == nil || ro.Leads() && ro.link.Sure() }

// MayHandOver reports whether the follower can take over. urgent: also if it has not caught up after its start
// or a split.
func (ro *Role) MayHandOver(urgent bool) bool {
	if ro == nil || ro.sending == nil || !ro.sending.acked {
		return false
	}
	s := ro.sending
	return s.inStep && !s.joining && !ro.peerCountsUp || urgent
}

// Followed reports whether this origin leads, and knows that the peer publishes nothing of its own.
func (ro *Role) Followed() bool {
	return ro != nil && !ro.alone && ro.Publishes() && ro.MayHandOver(false)
}

// Follows reports whether the peer leads, and this origin is in sync with it.
func (ro *Role) Follows() bool { return ro != nil && !ro.alone && !ro.Leading && ro.inStep }

// AwaitsPeer reports whether an encoder that has just returned waits for the peer's report. If its encoders have been
// silent since it lost its peer, the origin may have been cut off itself. The peer has then gone on without it.
func (ro *Role) AwaitsPeer(now time.Time) bool {
	if !ro.Paired() || !ro.alone && !now.Before(ro.asksUntil) {
		return false
	}
	if ro.alone && failover.LostFor(ro.switcher.LocalEncoders(now), now.Sub(ro.lostAt)) {
		ro.asksUntil = now.Add(pair.HeardWithin)
		return false // what came before the loss may be unpublished
	}
	return now.Before(ro.asksUntil)
}

// JustWoke reports whether the origin is catching up after a pause or a split. That takes moments, for which its viewers
// wait: the peer's playlists may contradict what they have seen of a split, and the link may not be back both ways.
func (ro *Role) JustWoke() bool {
	at := ro.woke.Load()
	return at != nil && time.Since(*at) < splice.MaxLag
}

// Published notes that the leader has published something of its own.
func (ro *Role) Published() {
	if ro != nil {
		ro.outrun = false
		ro.Lags.Store(false)
	}
}

// Kick has the link report to the peer at once.
func (ro *Role) Kick() {
	if ro != nil {
		ro.link.Kick()
	}
}

// Tick takes the lead back if the peer has not taken over in time, and reports whether the channel is to be deleted at once.
func (ro *Role) Tick(now time.Time) (superseded bool) {
	if ro != nil && !ro.handsOverBy.IsZero() && now.After(ro.handsOverBy) {
		ro.lead(pair.Elected, now)
	}
	return ro != nil && ro.superseded
}

// IsForeign reports whether the channel is to be deleted because its recording is another installation's, whose files have to stay.
func (ro *Role) IsForeign() bool { return ro != nil && ro.foreign }

// paired is a channel as a [pair.Link] sees it. Its methods take the channel's lock.
type paired struct{ *Role }

// Channel returns the channel for a [pair.Link].
func (ro *Role) Channel() pair.Channel { return paired{ro} }

// Behind implements [pair.Channel].
func (ro paired) Behind() bool {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	counting := ro.countsUp() && time.Since(ro.pub.Renditions().Latest()) < 3*ro.pub.TargetDuration() // without segments it would never end
	return ro.Lags.Load() || ro.split || !ro.watchedUntil.IsZero() || counting
}

// Standing implements [pair.Channel].
func (ro paired) Standing(now time.Time) pair.Standing {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	return ro.standing(now)
}

func (ro *Role) standing(now time.Time) pair.Standing {
	pub, sw := ro.pub, ro.switcher
	s := pair.Standing{
		Leads: ro.Leading, HandsOver: !ro.handsOverBy.IsZero(), Took: ro.took, Current: ro.current, Withdrawn: pub.View.Withdrawn(),
		Next: ro.next(), Timeline: pub.Status().Lines.Latest.Number, Audience: ro.viewers(now),
		Forked: ro.forked(), Outrun: ro.outrun, Session: ro.session, Since: pub.Status().Since, Stored: ro.in.Stored, StateAt: ro.in.StateAt, Pinned: sw.Air.Pinned, PinnedAt: sw.Air.PinnedAt, Encoders: ro.switcher.LocalEncoders(now),
	}
	s.PinnedAge, s.StateAge = sw.TookPin.Age(s.PinnedAt, now), ro.in.TookState.Age(s.StateAt, now)
	s.CountsUp = ro.countsUp()
	s.InTheWay = ro.inTheWay
	s.Uncounted = s.Audience == 0 && ro.mayBeWatched(now)
	if ro.in.State() != ingest.StateLive {
		s.State = ro.in.State().String()
	}
	if ro.Leading {
		s.Lag, s.Refused = ro.gate.Lag(now), ro.refused
	}
	if e, begun := sw.OnAir.Encoder(now); begun && ro.Leading && !now.Before(ro.asksUntil) {
		s.Publishes = e.Health != failover.Stalled
		s.Steady = e.Health == failover.Healthy && e.For > pub.TargetDuration() && e.Idle <= pub.TargetDuration()+failover.Settle
		s.Returning = e.Health == failover.Healthy && !s.Steady
	}
	return s
}

// viewers returns how often viewers have requested live playlists lately.
func (ro *Role) viewers(now time.Time) uint64 {
	if !ro.link.Sure() { // it has been paused, and they have left
		ro.Audience.Forget(now)
	}
	return ro.Audience.Count(now, 2*ro.pub.TargetDuration())
}

// mayBeWatched reports whether viewers from before the peer was lost have had no time for another request.
func (ro *Role) mayBeWatched(now time.Time) bool {
	return ro.Audience.Recent(now, ro.pub.TargetDuration()/2)
}

// Hear implements [pair.Channel].
func (ro paired) Hear(n pair.News) pair.Verdict {
	now := time.Now()
	ro.mu.Lock()
	defer ro.mu.Unlock()
	peer := n.Peer
	if ro.pub.Status().Closed || ro.pub.Status().Sealed {
		return pair.Stay
	}
	ro.peerInTheWay = peer != nil && peer.InTheWay
	if peer == nil {
		ro.losePeer(n, now)
		return pair.Stay
	}
	ro.peerForked = peer.Forked
	if ro.alone {
		ro.alone, ro.metAt = false, n.Asked
	}
	if ro.handsOverBy.IsZero() { // during a handover the value stays, for yield
		ro.peerCountsUp = peer.CountsUp || peer.Leads && !peer.HandsOver && ro.Leading
	}
	ro.switcher.Remote, ro.switcher.RemoteAt = failover.Remote(peer.Encoders, n.Asked.Sub(ro.metAt)), n.Asked
	if n.Paused && peer.Leads && ro.current {
		ro.woke.Store(&now)
	} else if peer.Forked && !ro.current {
		ro.woke.CompareAndSwap(nil, &now)
	}
	if n.Paused && !ro.Leading && peer.Leads { // updates that were on their way are old
		ro.session, ro.inStep = "", false
		ro.Lags.Store(true)
	}
	if !n.Asked.After(ro.changed) {
		return pair.Stay
	}
	if s := ro.sending; s != nil && n.Asked.After(s.opened) && peer.Session != s.holding.Session {
		ro.sending = nil // the peer has left it, which a session without changes would never learn
		ro.gate.Touch()
	}
	own := ro.standing(now)
	own.Paused = n.Paused
	ro.newcomer, ro.peerForeign = 0, false
	if own.Next > 0 && peer.Next > 0 && !own.Since.Equal(peer.Since) {
		ro.newcomer, ro.peerForeign = n.Newcomer, n.Foreign
	}
	switch {
	case own.GivesWay(peer, -n.Skew):
		ro.superseded = true
		return pair.Stay
	case peer.GivesWay(&own, n.Skew):
		peer, n.Arbiter = &pair.Standing{}, true
	// The numbers that a foreign store has do not make it the leader.
	case ro.newcomer > 0 && !own.Current:
		own.Next = 1
	case ro.newcomer < 0 && !peer.Current:
		peer.Next = 1
	}
	verdict := pair.Decide(&own, peer, n.Arbiter)
	switch {
	case verdict == pair.Lead && ro.peerNext > 0:
		ro.lead(pair.PeerLost, now) // it has restarted
	case verdict == pair.Lead:
		ro.lead(pair.Elected, now)
	case verdict == pair.Yield:
		ro.yield(peer.Took, now)
	}
	if ro.Leads() && peer.Means(&own, n.Skew) {
		ro.adoptDecisions(peer, now)
	} else if !ro.Leads() && peer.Leads {
		ro.peerNext, ro.peerTimeline = peer.Next, peer.Timeline
		if lags := peer.Lag > splice.MaxLag; (lags || ro.inStep) && n.Asked.After(ro.syncedAt) && !ro.servesOwn(now) {
			ro.Lags.Store(lags || ro.outrun)
		}
	}
	return verdict
}

// losePeer takes the lead, since the peer is away.
func (ro *Role) losePeer(n pair.News, now time.Time) {
	sw := ro.switcher
	if !ro.Paired() { // its encoders will not return
		sw.Remote = nil
	}
	if !ro.alone {
		ro.alone, ro.lostAt, sw.Remote = true, now, failover.Lost(sw.Remote)
		sw.RemoteAt = now
		ro.Audience.Reset(now) // a split is decided by the viewers that stayed
	}
	ro.viewers(now) // its periods go on
	switch {
	case ro.Leads(), n.Calls && ro.session != "" && !ro.Leading: // the link works one way, and the leader uses it
	case ro.peerNext > 0:
		ro.lead(pair.PeerLost, now)
	default:
		ro.lead(pair.Elected, now)
	}
}

// lead makes this origin the channel's leader. Apart from a newly configured target duration, it changes nothing that
// viewers see before an encoder goes on air.
func (ro *Role) lead(why pair.Reason, now time.Time) {
	pub := ro.pub
	if !ro.watchedUntil.IsZero() { // it has not joined the winner of a split yet, so the split goes on
		ro.peerNext, ro.switcher.Floor = 0, nil
	}
	pub.Lead(ro.promised, ro.peerNext, now)
	ro.promised = nil
	ro.raiseFloor(now)
	ro.unshared = ro.unshared || now.Before(ro.watchedUntil)
	ro.Leading, ro.took, ro.current, ro.changed, ro.handsOverBy = true, why == pair.PeerLost, true, now, time.Time{}
	ro.session, ro.inStep, ro.peerNext, ro.split, ro.watchedUntil = "", false, 0, false, time.Time{}
	ro.switcher.Finishing = nil
	ro.gate.Drop()
	ro.gate.Touch()
	ro.woke.Store(nil)
	ro.link.Count(why)
	ro.link.Kick()
	pub.Env.Faults.Of("lead "+string(why), pub.Name).Info(pub.Log, "this origin leads the channel", "reason", string(why))
	ro.switcher.Direct(now)
}

// raiseFloor notes which numbers the former leader may have used, before this origin leads.
func (ro *Role) raiseFloor(now time.Time) {
	pub := ro.pub
	missed := ro.peerNext - min(ro.peerNext, ro.next())
	f := pair.Floor{Timeline: pub.Status().Lines.Latest.Number, Next: map[string]uint64{}}
	if missed > 0 {
		f.Timeline, f.NewWindow = max(f.Timeline, ro.peerTimeline), missed > maxMissed || ro.peerTimeline > f.Timeline
	}
	for _, r := range pub.Renditions() {
		r := r.Status()
		if missed > 0 {
			f.Next[r.Name] = ro.peerNext + 1 // it may have begun another segment since its report
		}
		if r.Restored && !ro.current { // it may have led since this origin stopped
			f.Next[r.Name] = max(f.Next[r.Name], r.Next+r.SkippedNumbers, r.Ceiling(now))
		}
		if f.Next[r.Name] > r.BehindLast()+maxMissed {
			ro.noteHole(now)
		}
	}
	if missed > 0 || len(f.Next) > 0 {
		ro.switcher.Floor = ro.switcher.Floor.Raised(f)
		ro.in.Touch()
	}
	ro.outrun = (ro.outrun || missed > maxMissed) && ro.in.State() == ingest.StateLive
	ro.Lags.Store(ro.outrun)
}

// HandOver stops publishing. The session tells the follower to take over.
func (ro *Role) HandOver(now time.Time) {
	ro.handsOverBy, ro.unshared = now.Add(handOverWithin), true
	ro.pub.Share(ro.gate)
	ro.gate.Touch()
}

// yield makes this origin the follower, at the end of a handover or of a split. took: the peer began to lead
// by itself, so a handover that is under way has not reached it. A handover to a follower with lower discontinuity
// numbers ends like a split.
func (ro *Role) yield(took bool, now time.Time) {
	pub := ro.pub
	ro.switcher.EndDirect()
	ro.split = took || ro.handsOverBy.IsZero() || ro.peerCountsUp
	if ro.split {
		ro.updatedAt = now // no update could come during the split
		if (ro.viewers(now) > 0 || ro.mayBeWatched(now)) && (!pub.Status().Borrowed || ro.unshared) {
			ro.watchedUntil = ro.joinsBy(now)
			ro.switcher.BeginFork()
		} else {
			behind := !ro.servesOwn(now)
			if behind && ro.alone || ro.forked() || ro.peerForked { // viewers wait: see [Role.JustWoke]
				ro.woke.Store(&now)
			}
			ro.Lags.Store(behind)
		}
		ro.gate.Drop()
		ro.link.Count(pair.SplitHealed)
		pub.Env.Faults.Of("split", pub.Name).Info(pub.Log, "both origins led the channel: the other one goes on")
	}
	ro.Leading, ro.took, ro.changed, ro.handsOverBy, ro.sending, ro.refused = false, false, now, time.Time{}, nil, ""
	ro.switcher.OnAir, ro.unshared, ro.asksUntil = nil, false, time.Time{}
	pub.Share(ro.gate)
	ro.gate.Open()
	ro.gate.Touch() // the session ends
}

// adoptDecisions does what the operator has told the peer while the two were apart.
func (ro *Role) adoptDecisions(peer *pair.Standing, now time.Time) {
	pub, state := ro.pub, ingest.ParseState(peer.State)
	ro.switcher.AdoptPin(peer, now)
	if state != ingest.StateRemoved {
		pair.Order(&ro.in.StateAt, &peer.StateAt, ro.in.TookState.Age(ro.in.StateAt, now), peer.StateAge)
	}
	if !peer.StateAt.After(ro.in.StateAt) || ro.in.State() == ingest.StateRemoved {
		return
	}
	if changed, _ := ro.opts.SetState(state, now); changed { // it fails only where the channel is closed or removed
		pub.Log.Info("the operator's command has come from the other origin", "state", state.String())
	}
	ro.in.StateAt = peer.StateAt
	ro.in.Touch()
}

// noteHole notes that the channel goes on without segments that the peer may have.
func (ro *Role) noteHole(now time.Time) {
	ro.switcher.HoleAt.Store(&now)
	ro.in.Touch()
}
