package origin

import (
	"context"
	"sync/atomic"
	"time"

	"weir/origin/internal/failover"
	"weir/origin/internal/pair"
	"weir/origin/internal/recording"
	"weir/playlist"
)

// A role is a channel's part in a pair of origins. The channel's lock guards all but what is atomic. A nil role
// is that of a lone origin, which leads.
type role struct {
	link     *pair.Link
	behind   atomic.Bool               // the peer has shown more than this origin has
	woke     atomic.Pointer[time.Time] // from a pause or a split, or a restart soon after one; nil: it has caught up since
	audience pair.Audience

	leading     bool
	changed     time.Time // when leading last did
	handsOverBy time.Time // when a handover that is under way counts as failed; zero: none is
	unshared    bool      // the peer may lack what it listed before a handover, or in a split that it has not joined yet
	took        bool      // see [pair.Standing] for this and the next two
	current     bool
	outrun      bool
	alone       bool          // the peer is away
	lostAt      time.Time     // when it last went away
	metAt       time.Time     // when it last came back
	asksUntil   time.Time     // see [channel.awaitsPeer]
	compared    pair.Settings // its own, when they were last compared with the peer's
	mismatch    string        // how the peer's config of the channel differs; "": it does not
	peerForked  bool          // see [pair.Standing.Forked]
	superseded  bool          // the channel is to be deleted at once

	// Of a leader.
	newcomer     int      // as in [pair.News], if the peer has another recording under that name; else 0
	sending      *session // nil: the follower gets nothing at present
	peerCountsUp bool     // the follower's discontinuity numbers may be below its own
	refused      string

	// Of a follower.
	session                string
	deep                   bool                      // the session brings the DVR
	promised               map[string][]pair.Segment // by rendition: their media are on their way
	inStep                 bool                      // it had everything with the last update
	syncedAt, updatedAt    time.Time                 // when it last had, and when the last current update came or a split ended
	peerNext, peerTimeline uint64                    // as the leader last reported them; 0: it has not led
	split                  bool                      // it has led beside the peer, and has had no update since
	watchedUntil           time.Time                 // until when it may keep what it published then
}

const (
	handOverWithin = 3 * time.Second
	// maxLag is how far a follower may lag before it passes its viewers to the leader.
	maxLag = time.Second
	// joinWithin is how long the loser of a split waits for the winner's session, beyond the segment that is open.
	joinWithin = 5 * time.Second
	// maxMissed is how many segments of a lost leader a follower lists as gaps. Beyond, it begins a new window.
	maxMissed = 3
)

// leads reports whether this origin decides about the channel.
func (ro *role) leads() bool { return ro == nil || ro.leading && ro.handsOverBy.IsZero() }

// publishes is leads, but false for the moment after a pause in which the peer may have taken over.
func (ro *role) publishes() bool { return ro == nil || ro.leads() && ro.link.Sure() }

// mayHandOver reports whether the follower can take over. urgent: also if it has not caught up after its start
// or a split.
func (ro *role) mayHandOver(urgent bool) bool {
	if ro == nil || ro.sending == nil || !ro.sending.acked {
		return false
	}
	s := ro.sending
	return s.inStep && !s.joining && !ro.peerCountsUp || urgent
}

// published notes that the leader has published something of its own.
func (ro *role) published() {
	if ro != nil {
		ro.outrun = false
		ro.behind.Store(false)
	}
}

func (ro *role) kick() {
	if ro != nil {
		ro.link.Kick()
	}
}

// paired is a channel as a [pair.Link] sees it.
type paired struct {
	*channel
	o *Origin
}

// Behind implements [pair.Channel].
func (c paired) Behind() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	counting := c.countsUp() && time.Since(c.pub.renditions.latest()) < 3*c.targetDuration() // without segments it would never end
	return c.role.behind.Load() || c.role.split || !c.role.watchedUntil.IsZero() || counting
}

// Standing implements [pair.Channel].
func (c paired) Standing(now time.Time) pair.Standing {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.standing(now)
}

func (c *channel) standing(now time.Time) pair.Standing {
	ro, pub, sw := c.role, c.pub, c.switcher
	s := pair.Standing{
		Leads: ro.leading, HandsOver: !ro.handsOverBy.IsZero(), Took: ro.took, Current: ro.current, Withdrawn: pub.view.Withdrawn(),
		Next: pub.renditions.behindAll(), Timeline: pub.lines.Latest.Number, Audience: c.audience(now),
		Forked: c.forked(), Outrun: ro.outrun, Session: ro.session, Since: pub.since, Stored: pub.stored, StateAt: pub.stateAt, Pinned: pub.air.Pinned, PinnedAt: pub.air.PinnedAt, Encoders: c.localEncoders(now),
	}
	s.PinnedAge, s.StateAge = pub.tookPin.Age(s.PinnedAt, now), pub.tookState.Age(s.StateAt, now)
	s.CountsUp = c.countsUp()
	s.Uncounted = s.Audience == 0 && c.mayBeWatched(now)
	if pub.State() != StateLive {
		s.State = pub.State().String()
	}
	if ro.leading {
		s.Lag, s.Refused = pub.gate.Lag(now), ro.refused
	}
	if ro.leading && sw.onAir != nil && sw.onAir.begun && !now.Before(ro.asksUntil) {
		e := sw.onAir.from.monitor.Encoder("", now)
		s.Publishes = e.Health != failover.Stalled
		s.Steady = e.Health == failover.Healthy && e.For > c.targetDuration() && e.Idle <= c.targetDuration()+failover.Settle
		s.Returning = e.Health == failover.Healthy && !s.Steady
	}
	return s
}

// audience returns how often viewers have asked for live playlists lately.
func (c *channel) audience(now time.Time) uint64 {
	if !c.role.link.Sure() { // it has been paused, and they have left
		c.role.audience.Forget(now)
	}
	return c.role.audience.Count(now, 2*c.targetDuration())
}

func (c *channel) targetDuration() time.Duration {
	return time.Duration(c.pub.targetSeconds()) * time.Second
}

// mayBeWatched reports whether viewers that asked before the peer was lost have had no time to ask again.
func (c *channel) mayBeWatched(now time.Time) bool {
	return c.role.audience.Recent(now, c.targetDuration()/2)
}

// Hear implements [pair.Channel].
func (c paired) Hear(n pair.News) pair.Verdict {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	ro, peer := c.role, n.Peer
	if c.pub.closed || c.pub.sealed {
		return pair.Stay
	}
	if peer == nil {
		c.hearNothing(n, now)
		return pair.Stay
	}
	if ro.peerForked = peer.Forked; ro.alone {
		ro.alone, ro.metAt = false, n.Asked
	}
	if ro.handsOverBy.IsZero() { // during a handover the value stays, for yield
		ro.peerCountsUp = peer.CountsUp || peer.Leads && !peer.HandsOver && ro.leading
	}
	c.switcher.remote, c.switcher.remoteAt = failover.Remote(peer.Encoders, n.Asked.Sub(ro.metAt)), n.Asked
	if n.Paused && peer.Leads && ro.current {
		ro.woke.Store(&now)
	} else if peer.Forked && !ro.current {
		ro.woke.CompareAndSwap(nil, &now)
	}
	if n.Paused && !ro.leading && peer.Leads { // updates that were on their way are old
		ro.session, ro.inStep = "", false
		ro.behind.Store(true)
	}
	if !n.Asked.After(ro.changed) {
		return pair.Stay
	}
	if s := ro.sending; s != nil && n.Asked.After(s.opened) && peer.Session != s.holding.Session {
		ro.sending = nil // the peer has left it, which a session without changes would never learn
		c.pub.gate.Touch()
	}
	own := c.standing(now)
	own.Paused = n.Paused
	if ro.newcomer = 0; own.Next > 0 && peer.Next > 0 && !own.Since.Equal(peer.Since) {
		ro.newcomer = n.Newcomer
	}
	switch {
	case own.GivesWay(peer, -n.Skew):
		c.supersede()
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
		c.lead(pair.PeerLost, now) // it has restarted
	case verdict == pair.Lead:
		c.lead(pair.Elected, now)
	case verdict == pair.Yield:
		c.yield(peer.Took, now)
	}
	if ro.leads() && peer.Means(&own, n.Skew) {
		c.adoptDecisions(peer, now)
	} else if !ro.leads() && peer.Leads {
		ro.peerNext, ro.peerTimeline = peer.Next, peer.Timeline
		if lags := peer.Lag > maxLag; (lags || ro.inStep) && n.Asked.After(ro.syncedAt) && !c.servesOwn(now) {
			ro.behind.Store(lags || ro.outrun)
		}
	}
	return verdict
}

// hearNothing takes the lead, since the peer is away.
func (c *channel) hearNothing(n pair.News, now time.Time) {
	ro, sw := c.role, c.switcher
	if !ro.alone {
		ro.alone, ro.lostAt, sw.remote = true, now, failover.Lost(sw.remote)
		sw.remoteAt = now
		ro.audience.Reset(now) // a split is decided by the viewers that stayed
	}
	c.audience(now) // its periods go on
	switch {
	case ro.leads(), n.Calls && ro.session != "" && !ro.leading: // the link works one way, and the leader uses it
	case ro.peerNext > 0:
		c.lead(pair.PeerLost, now)
	default:
		c.lead(pair.Elected, now)
	}
}

// lead makes this origin the channel's leader. Apart from a newly configured target duration, it changes nothing that
// viewers see before an encoder goes on air.
func (c *channel) lead(why pair.Reason, now time.Time) {
	ro, pub := c.role, c.pub
	ro.listPromised(pub, now)
	c.raiseFloor(now)
	ro.unshared = ro.unshared || now.Before(ro.watchedUntil)
	ro.leading, ro.took, ro.current, ro.changed, ro.handsOverBy = true, why == pair.PeerLost, true, now, time.Time{}
	ro.session, ro.inStep, ro.peerNext, ro.split, ro.watchedUntil = "", false, 0, false, time.Time{}
	pub.borrowed, pub.resumed, c.switcher.finishing = true, now, nil
	pub.applyConfiguredTarget(now)
	pub.gate.Drop()
	pub.gate.Touch()
	ro.woke.Store(nil)
	ro.link.Count(why)
	ro.link.Kick()
	c.env.faults.Of("lead "+string(why), c.name).Info(c.log, "this origin leads the channel", "reason", string(why))
	c.direct(now)
}

// handOver stops publishing. The session tells the follower to take over.
func (c *channel) handOver(now time.Time) {
	c.role.handsOverBy, c.role.unshared, c.pub.borrowed = now.Add(handOverWithin), true, true
	c.pub.gate.Touch()
}

// yield makes this origin the follower, at the end of a handover or of a split. took: the peer began to lead
// by itself, so a handover that is under way has not reached it. A handover to a follower with lower discontinuity
// numbers ends like a split.
func (c *channel) yield(took bool, now time.Time) {
	ro, pub := c.role, c.pub
	if ro.split = took || ro.handsOverBy.IsZero() || ro.peerCountsUp; ro.split {
		ro.updatedAt = now // no update could come during the split
		if (c.audience(now) > 0 || c.mayBeWatched(now)) && (!pub.borrowed || ro.unshared) {
			ro.watchedUntil = c.joinsBy(now)
			c.beginFork()
		} else {
			behind := !c.servesOwn(now)
			if behind && ro.alone || c.forked() || ro.peerForked { // viewers wait: see [role.justWoke]
				ro.woke.Store(&now)
			}
			ro.behind.Store(behind)
		}
		pub.gate.Drop()
		ro.link.Count(pair.SplitHealed)
		c.env.faults.Of("split", c.name).Info(c.log, "both origins led the channel: the other one goes on")
	}
	ro.leading, ro.took, ro.changed, ro.handsOverBy, ro.sending, ro.refused = false, false, now, time.Time{}, nil, ""
	c.switcher.onAir, ro.unshared, ro.asksUntil, pub.borrowed = nil, false, time.Time{}, true
	pub.gate.Open()
	pub.gate.Touch() // the session ends
}

// adoptDecisions does what the operator has told the peer while the two were apart.
func (c *channel) adoptDecisions(peer *pair.Standing, now time.Time) {
	pub := c.pub
	pair.Order(&pub.air.PinnedAt, &peer.PinnedAt, pub.tookPin.Age(pub.air.PinnedAt, now), peer.PinnedAge)
	if parseState(peer.State) != StateRemoved {
		pair.Order(&pub.stateAt, &peer.StateAt, pub.tookState.Age(pub.stateAt, now), peer.StateAge)
	}
	if peer.PinnedAt.After(pub.air.PinnedAt) {
		pub.air.Pinned, pub.air.PinnedAt, c.switcher.pinned = peer.Pinned, peer.PinnedAt, peer.Pinned != ""
		pub.recordChannel()
	}
	state := parseState(peer.State)
	if !peer.StateAt.After(pub.stateAt) || pub.State() == StateRemoved {
		return
	}
	if changed, _ := stateChange(state)(c, now); changed { // it fails only where the channel is closed or removed
		c.log.Info("the operator's command has come from the other origin", "state", state.String())
	}
	pub.stateAt = peer.StateAt
	pub.recordChannel()
}

// Greet implements [pair.Channel].
func (c paired) Greet() pair.Greeting {
	c.mu.Lock()
	defer c.mu.Unlock()
	return pair.Greeting{Settings: c.settings(), Took: c.role.took, Removed: c.pub.State() == StateRemoved}
}

// Fail implements [pair.Channel].
func (c paired) Fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.role.sending = nil; c.role.leading {
		c.role.refused = pair.Refusal(err)
		c.pub.gate.Open()
	}
}

// A session sends the changes of a channel that this origin leads. The channel's lock guards it.
type session struct {
	c       paired
	holding *pair.Holding
	opened  time.Time
	cursors map[*rendition]*cursor
	bridge  *pair.Bridge
	acked   bool // the follower has taken an update

	// What the follower has, or is being sent.
	serial, state, ranges    uint64
	multivariant             *playlist.Multivariant
	current, inStep, joining bool
}

type cursor struct {
	*pair.Cursor
	state uint64
}

// Begin implements [pair.Channel].
func (c paired) Begin(h *pair.Holding) (pair.Session, error) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.role.leading || c.pub.closed {
		return nil, pair.ErrFollows
	}
	if c.role.newcomer > 0 && c.passNumbers(h) {
		return nil, pair.Conflict("the follower's recording has higher numbers")
	}
	c.compareSettings(h.Settings)
	if c.role.newcomer >= 0 {
		c.pub.adoptTarget(h)
	}
	for _, d := range h.Ranges {
		if _, _, err := c.addRange(d); err != nil {
			c.log.Warn("date range that was added at the other origin during a split is lost", "error", err)
		}
	}
	s := &session{c: c, holding: h, opened: now, cursors: map[*rendition]*cursor{}}
	if h.Watched && c.switcher.onAir != nil {
		s.spareFork()
	}
	c.role.sending, c.role.took = s, false
	return s, nil
}

// passNumbers has the channel go on above the follower's numbers, and reports whether it is still below them. The
// follower would drop all its segments that have higher numbers than the leader's.
func (c *channel) passNumbers(h *pair.Holding) (below bool) {
	f := pair.Floor{NewWindow: true, Next: map[string]uint64{}}
	for _, r := range c.pub.renditions {
		theirs := h.Renditions[r.name]
		f.Next[r.name], f.Timeline = theirs.Behind(), max(f.Timeline, theirs.Timeline)
		below = below || !r.gone && r.listedFrom() < theirs.Next
	}
	if sw := c.switcher; below && sw.floor == nil {
		sw.floor, sw.onAir = &f, nil
	}
	return below
}

func (s *session) cursor(r *rendition) *cursor {
	if s.cursors[r] == nil {
		h := s.holding.Renditions[r.name]
		s.cursors[r] = &cursor{Cursor: pair.NewCursor(r.whole(), &h, s.holding.Depth)}
	}
	return s.cursors[r]
}

// Next implements [pair.Session].
func (s *session) Next(ctx context.Context) (*pair.Update, error) {
	for {
		if u, err := s.collect(); u != nil || err != nil {
			return u, err
		}
		var poll <-chan time.Time
		if s.joining { // no change signals the end of soundTrails; only this goroutine writes the field
			poll = time.After(soundTrails / 4)
		}
		select {
		case <-poll:
		case <-s.c.pub.gate.Changes():
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// collect returns what has changed since the last update; nil: nothing that the follower needs.
func (s *session) collect() (*pair.Update, error) {
	c, now := s.c, time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	pub, handsOver := c.pub, !c.role.handsOverBy.IsZero()
	if c.role.sending != s || pub.closed {
		return nil, pair.ErrFollows
	}
	s.serial = pub.gate.Send()
	u := &pair.Update{Current: true, Outrun: c.role.outrun}
	if s.state != pub.revision+1 {
		s.state, u.Channel = pub.revision+1, &pair.ChannelUpdate{ChannelState: pub.channelState(), Names: pub.epoch, Floor: c.switcher.floor, AirFor: now.Sub(c.switcher.since)}
		if u.Channel.Preambles = nil; pub.rule != nil {
			u.Channel.Names, u.Channel.Block = pub.rule.epoch, pub.rule.block
		}
	}
	if s.ranges != pub.rangesRevision+1 {
		s.ranges, u.Ranges = pub.rangesRevision+1, new(pub.ranges.State())
	}
	if m := pub.view.Newest(); m != s.multivariant {
		s.multivariant, u.Multivariant = m, m
	}
	in := pair.Reading{Update: u, Budget: min(s.holding.Batch, pair.MaxBytes) / int64(max(1, len(pub.renditions))), Load: s.load, Now: now}
	for _, r := range pub.renditions {
		if !handsOver && s.awaitsPictures(r, now) {
			u.Joining = true
			continue
		}
		cur := s.cursor(r)
		u.Skips = handsOver && cur.Hurry(r.whole()) || u.Skips
		x, more := cur.Advance(r.whole(), in)
		if u.Joining = u.Joining || cur.Joining(); x == nil {
			continue
		}
		if x.Name = r.name; cur.state != r.revision+1 || len(x.Segments) > 0 {
			cur.state, x.State = r.revision+1, &pair.RenditionState{RenditionState: r.recordedState(recording.Reservation{}), Format: r.format, Language: r.language, NewWindow: r.newWindow}
		}
		if u.Current = u.Current && !more; !more && x.State != nil {
			x.State.Next = r.next
		}
		u.Renditions = append(u.Renditions, *x)
	}
	u.InStep, u.HandOver = s.current && u.Current, handsOver && u.Current
	if u.Joining {
		u.Bridge = s.bridge
	}
	c.role.peerCountsUp = c.role.peerCountsUp || u.HandOver && u.Joining
	if s.inStep && u.Empty() {
		pub.gate.Ack(s.serial)
		return nil, nil
	}
	s.current, s.inStep, s.joining = u.Current, u.InStep, u.Joining
	return u, nil
}

// Ack implements [pair.Session].
func (s *session) Ack(u *pair.Update) {
	c := s.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.role.sending != s {
		return
	}
	if s.acked, c.role.refused = true, ""; u.Current {
		c.pub.gate.Ack(s.serial)
	} else {
		c.pub.gate.Open()
	}
	if u.HandOver && !c.role.handsOverBy.IsZero() {
		c.yield(false, time.Now())
	}
}
