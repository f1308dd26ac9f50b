package encoder

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/encoder/input"
	"weir/encoder/ladder"
	"weir/internal/base/loop"
	"weir/internal/protocol/presence"
)

// An Origin serves the viewers of on-demand channels.
type Origin interface {
	// Rest takes the playlists of a channel out of service, until it is published again.
	Rest(channel, encoder string)
	// RunningChannels returns the channels that the origin has, also those that rest.
	RunningChannels() []string
	// PublishedSince reports whether viewers can play media of a channel that were published after t.
	PublishedSince(channel string, t time.Time) bool
	// TargetDuration returns how often players reload the channel's playlists; 0: not known.
	TargetDuration(channel string) time.Duration
}

// Why a viewer gets no playlist of an on-demand channel. The texts are for viewers, and name no source.
var (
	ErrNoConnection = errors.New("its source allows no further connection (the limit of its list, or encoder.source_hosts)")
	ErrNoMedia      = errors.New("its source delivers no media")
	ErrOpening      = errors.New("its source is still being opened: try again")
)

// A pending is the refusal of a request that has only run out of time.
type pending struct{ error }

func (p pending) Unwrap() error { return p.error }

// MayOpen reports whether the channel may still open for a viewer who repeats the request that [Encoder.Await] has refused.
func MayOpen(refusal error) bool {
	_, ok := errors.AsType[pending](refusal)
	return ok
}

const (
	// viewerWait is how long a request waits for a channel to open. Players and edges give up after 10 s.
	viewerWait = 9 * time.Second
	// slateWait is how long an on-demand channel waits for an input that is still opening, before it starts the slate.
	slateWait = 6 * time.Second
	// retryWait is how long a viewer waits for an input that fails. The feed makes three attempts in that time.
	retryWait = 3 * time.Second
	// leaveWithin is for how long an edge may still report a viewer who waits for another channel: an app may open
	// that before it closes the last, and a server may take more than a second to notice the close.
	leaveWithin = 2 * time.Second
	// peerReports is how long the other origin's report of viewers holds.
	peerReports = time.Second
)

// A Request is one by which a viewer follows a channel.
type Request struct {
	Cache  string // the edge or other cache that has sent it, as [presence.Sender] returns it; "": a player has
	Ahead  bool   // an edge may have sent it on its own, ahead of its viewers
	Stream bool   // it starts a response of endless MPEG-TS
	Chunk  bool   // it continues one, which may have been closed since
	Batch  bool   // that chunk is from a tap
	Track  string // the rendition in its path; "": none
}

// A demand tracks the viewers of an on-demand channel. It outlasts a reload that replaces the channel.
type demand struct {
	contested atomic.Bool   // another channel may have to wait for its connection or its capacity
	evicted   atomic.Bool   // it lingered, and another channel has taken its capacity
	streamed  atomic.Bool   // the request that has opened it was for endless MPEG-TS
	wake      chan struct{} // signals a viewer to the idle channel

	mu        sync.Mutex
	viewers   viewers
	target    time.Duration // the channel's target duration
	requested time.Time     // the last request for a playlist
	viewer    time.Time     // when a viewer was last known to be there
	remote    time.Time     // when the other origin last had viewers
	opened    time.Time     // when the inputs were opened; zero: the channel is idle
	playable  bool          // the origin has published media since then
}

// note records a request, and reports whether the origin can respond to it. An edge reloads ahead of its viewers, and goes
// on with that for a target duration and a second after the last one.
func (d *demand) note(now time.Time, r Request) (opened time.Time, playable bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.requested = now
	if d.opened.IsZero() {
		d.streamed.Store(r.Stream)
	}
	counts := d.viewers.request(r.Cache, now)
	if !d.playable && (counts || !r.Ahead && !r.Chunk) { // an edge reports a player only after its first response
		d.viewers.waiting = now
		counts = true
	}
	switch {
	case !counts:
	case r.Ahead:
		d.hadViewer(now.Add(-d.target - time.Second))
	case r.Cache != "" && !d.playable: // a cache keeps waiting although its viewer has gone on to another channel
		d.hadViewer(now.Add(-viewerWait))
	case r.Chunk:
		d.hadViewer(now.Add(-leaveWithin))
	default:
		d.hadViewer(now)
	}
	return d.opened, d.playable
}

// noteReport records an edge's report.
func (d *demand) noteReport(now time.Time, edge string, r *presence.Report) {
	d.mu.Lock()
	defer d.mu.Unlock()
	viewer := d.viewers.report(edge, r, now)
	d.hadViewer(viewer.Add(-leaveWithin))
}

// noteMedia records a player's request for a segment.
func (d *demand) noteMedia(now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.playable {
		d.viewers.request("", now)
	}
}

// noteRemote records that the other origin of a pair has viewers.
func (d *demand) noteRemote(now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.remote = now
	d.hadViewer(now.Add(-2*d.target - peerReports))
}

// hadViewer records a viewer and wakes an idle channel. The caller holds d.mu.
func (d *demand) hadViewer(at time.Time) {
	if at.After(d.viewer) {
		d.viewer = at
	}
	if d.opened.IsZero() {
		loop.Wake(d.wake)
	}
}

func (d *demand) hadViewerSince(t time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.viewer.After(t)
}

// isWatchedHere reports whether the channel has viewers at this origin.
func (d *demand) isWatchedHere(now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.isPresent(now)
}

// isPresent is isWatchedHere for a caller that holds d.mu. A channel for which no other waits lets players miss a reload.
func (d *demand) isPresent(now time.Time) bool {
	if !d.contested.Load() {
		return now.Sub(d.requested) < 2*d.target
	}
	return d.viewers.arePresent(now, d.target)
}

// isWatched reports whether it has viewers at either origin.
func (d *demand) isWatched(now time.Time) bool { return d.isWanted(now, 0) }

// isWanted reports whether the channel is watched, or its last request is more recent than linger.
func (d *demand) isWanted(now time.Time, linger time.Duration) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return linger > 0 && now.Sub(d.requested) < max(linger, 2*d.target) || d.isPresent(now) ||
		now.Sub(d.remote) < max(linger-2*d.target, peerReports)
}

// setOpened records when the inputs were opened; zero: they are closed.
func (d *demand) setOpened(at time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.opened, d.playable = at, false
	if at.IsZero() {
		d.viewers.dismiss(time.Now())
	}
	d.evicted.Store(false)
}

func (d *demand) openedAt() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.opened
}

// setPlayable records that the origin has published media since the inputs were opened at that time.
func (d *demand) setPlayable(opened time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.playable = d.playable || d.opened.Equal(opened)
}

func (d *demand) setTarget(target time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.target = target
	d.viewers.forget(time.Now().Add(-2*target - time.Minute))
}

// demandOf returns the demand for a channel that replaces former, which may be nil; nil: the channel is always open.
func demandOf(c *Channel, former *running) *demand {
	if c.Linger == 0 || c.Stopped {
		return nil
	}
	if former != nil && former.demand != nil {
		return former.demand
	}
	d := &demand{wake: make(chan struct{}, 1), target: c.Segment}
	if former != nil && former.status().State == OnAir { // it may have viewers
		d.requested, d.opened, d.playable = time.Now(), time.Now(), true
		d.viewers.request(presence.Unnamed, d.requested)
	}
	return d
}

// serveViewers runs an on-demand channel whenever it has viewers, until ctx is done.
func (e *Encoder) serveViewers(ctx context.Context, c *channel) {
	for !c.demand.openedAt().IsZero() || e.rest(ctx, c) {
		e.open.Store(c, nil) // first, so that a channel which misses a new edition counts as awake
		if c.edition.Load() != e.edition.Load() {
			e.opts.Renew(c.Name) // it may end ctx, and a successor then takes the viewer
		}
		if ctx.Err() == nil && c.demand.openedAt().IsZero() {
			c.log.Info("channel has a viewer: opening its inputs")
			c.offerHeadStart(c.demand.streamed.Load())
			c.demand.setOpened(time.Now())
		}
		c.publish(ctx)
		e.open.Delete(c)
		if ctx.Err() != nil {
			return
		}
		// Nothing of the last viewing may be listed again, and the origin would wait for segments that it has dropped.
		c.mu.Lock()
		c.out, c.seen, c.published, c.displaced = c.out.Successor(), time.Time{}, ladder.Published{}, false
		c.mu.Unlock()
	}
}

// rest waits for a viewer, and reports false if ctx is done first. It has the origin withdraw the channel whenever it wakes.
func (e *Encoder) rest(ctx context.Context, c *channel) bool {
	for {
		e.opts.Origin.Rest(c.Name, e.opts.Name)
		if c.demand.isWatched(time.Now()) {
			return true
		}
		select {
		case <-c.demand.wake:
		case <-ctx.Done():
			return false
		}
	}
}

// While the origin still has an idle channel, the encoder repeats its withdrawal: in each of the first withdrawRounds
// rounds, and then once every withdrawRounds rounds.
const (
	withdrawEvery  = 2 * time.Second
	withdrawRounds = 5
)

// keepWithdrawn wakes the idle channels that the origin has, until ctx is done: an upload may be late, or the origin may not
// have known yet that it leads the channel. All other idle channels sleep until a viewer comes, however many they are.
func (e *Encoder) keepWithdrawn(ctx context.Context) {
	var rounds map[string]int // for which each has been idle
	for range loop.OnBeat(ctx, withdrawEvery) {
		before := rounds
		rounds = make(map[string]int, len(before))
		for _, name := range e.opts.Origin.RunningChannels() {
			c, n := e.demanded(name), before[name]
			if c == nil || !c.demand.openedAt().IsZero() {
				continue
			}
			if n < withdrawRounds || n%withdrawRounds == 0 {
				loop.Wake(c.demand.wake)
			}
			rounds[name] = n + 1
		}
	}
}

// goesIdle reports whether an on-demand channel closes its inputs now. Viewers wait from then on.
func (c *channel) goesIdle(now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.demand == nil || c.over {
		return false
	}
	c.demand.setTarget(max(c.Segment, c.env.origin.TargetDuration(c.Name)))
	linger := c.Linger
	if c.current == nil && (c.isRefused() || c.lacksCapacity() || c.leftToPeer) { // it would take what becomes free without a viewer
		linger = 0
	}
	if !c.displaced && !c.demand.evicted.Load() && c.demand.isWanted(now, linger) {
		return false
	}
	c.log.Info("channel has no viewers: closing its inputs")
	c.demand.setOpened(time.Time{})
	c.stop()
	return true
}

// isWatched reports whether the channel is always open, or has viewers.
func (c *channel) isWatched(now time.Time) bool { return c.demand == nil || c.demand.isWatched(now) }

// lacksCapacity reports whether an input waits for room to be encoded. The caller holds c.mu.
func (c *channel) lacksCapacity() bool {
	return slices.ContainsFunc(c.sources, (*source).lacksCapacity)
}

// isRefused reports whether the limits of their accounts or hosts keep all inputs closed. The caller holds c.mu.
func (c *channel) isRefused() bool {
	return len(c.sources) > 0 && c.sources[0].refused != "" &&
		!slices.ContainsFunc(c.sources, func(s *source) bool { return s.refused == "" && s.in.Kind != input.Slate })
}

// withholdsSlate reports whether the first viewer of an on-demand channel is better off without the slate: they get a
// refusal, or an input may still deliver. The caller holds c.mu.
func (c *channel) withholdsSlate(now time.Time, state []condition) bool {
	if c.demand == nil || c.current != nil {
		return false
	}
	for i, s := range c.sources {
		if s.in.Kind != input.Slate && s.cancel != nil && !state[i].failing && !state[i].over && now.Sub(c.began) < slateWait {
			return true
		}
	}
	return c.isRefused()
}

// isDue reports whether the channel's schedule has it on air.
func (c *channel) isDue(now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.over && !now.Before(c.Start) && (c.End.IsZero() || now.Before(c.End))
}

// refusal returns why a viewer who has waited since came will get no media; nil: they still may.
func (c *channel) refusal(came, now time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	late, refused := now.Sub(came) >= viewerWait, c.isRefused()
	hopeful := func(s *source) bool {
		switch {
		case s.in.Kind == input.Slate:
			return !refused
		case now.Before(s.yieldsUntil):
			return false
		case s.refused != "":
			return !c.env.hosts.isBusy(s.allowance, came, now)
		case s.lacksCapacity():
			return c.next != nil || s.failed.Before(came) || !c.env.capacity.isBusy(came)
		}
		return s.cancel == nil || now.Sub(s.openedAt) < retryWait || !s.condition(now).failing
	}
	// An input is opened late if it has to wait for the connection of another channel.
	opening := func(s *source) bool {
		is := s.condition(now)
		return s.cancel != nil && !is.failing && !s.hasCrashed() && (is.live || now.Sub(s.openedAt) < viewerWait-time.Second)
	}
	switch {
	case c.leftToPeer:
		return c.peersRefusal(late)
	case !late && slices.ContainsFunc(c.sources, hopeful):
		return nil
	case refused && slices.ContainsFunc(c.sources, hopeful):
		return pending{ErrNoConnection}
	case refused:
		return ErrNoConnection
	case c.lacksCapacity() && slices.ContainsFunc(c.sources, hopeful):
		return pending{ErrNoCapacity}
	case c.lacksCapacity():
		return ErrNoCapacity
	case slices.ContainsFunc(c.sources, opening):
		return pending{ErrOpening}
	}
	return ErrNoMedia
}

// Await records a viewer's request for a playlist. If the channel is on demand, it opens the inputs and waits until the
// origin has the playlist. It returns how long it has waited. Its error is [ErrNoConnection], [ErrNoCapacity], [ErrNoMedia],
// [ErrOpening] or the cause of ctx.
func (e *Encoder) Await(ctx context.Context, channel string, r Request) (time.Duration, error) {
	came := time.Now()
	for now := came; ; now = time.Now() {
		c := e.demanded(channel)
		if c == nil || !c.isDue(now) {
			return now.Sub(came), nil
		}
		opened, playable := c.demand.note(now, r)
		if !playable && !opened.IsZero() && e.opts.Origin.PublishedSince(channel, opened) {
			c.demand.setPlayable(opened)
			playable = true
		}
		if playable || e.isTapped(channel, r) {
			return now.Sub(came), nil
		}
		if err := c.refusal(came, now); err != nil {
			return now.Sub(came), err
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-e.stopped: // the viewer must not delay a restart
			return now.Sub(came), ErrOpening
		case <-ctx.Done():
			return now.Sub(came), context.Cause(ctx)
		}
	}
}

// Watched returns the on-demand channels that have viewers at this origin, in order.
func (e *Encoder) Watched() (names []string) {
	now := time.Now()
	for key := range e.open.Range {
		if c := key.(*channel); c.demand.isWatchedHere(now) {
			names = append(names, c.Name)
		}
	}
	slices.Sort(names)
	return names
}

// KeepOpen counts channels as watched for the next second, because they have viewers at the other origin of a pair.
func (e *Encoder) KeepOpen(names []string) {
	for _, name := range names {
		if c := e.demanded(name); c != nil {
			c.demand.noteRemote(time.Now())
		}
	}
}
