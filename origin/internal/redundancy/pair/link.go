// Package pair keeps the channels of two origins the same, without a third party.
//
// Each channel has a leader, which decides what is published, and a follower, which applies the leader's
// [Update]s. A [Gate] keeps each change from viewers until the follower has it, or for 45 ms. Five times a second
// each origin queries the other for the [Standing] of its channels, and [Decide] says from the two who leads.
//
// An origin that loses its peer leads everything, so in a split both do. That is safe because each new leader names
// its segments by a new epoch: no URL ever has two contents. When the split heals, one leader yields. A [Cursor]
// finds where its segments differ, and has it drop them or, if viewers have seen them, join behind them.
//
// The origins talk through [web.Handler]s; authentication is the listener's.
package pair

import (
	"context"
	"crypto/rand"
	"errors"
	"iter"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

const (
	askEvery  = 200 * time.Millisecond
	awayAfter = time.Second // without a response
	// HeardWithin is how soon an origin hears its peer after the link has returned.
	HeardWithin = awayAfter + askEvery
	// pauseAfter is how long a process must not have run to fear that its peer took it for away.
	pauseAfter = 700 * time.Millisecond
	// deafAfter is longer than a request that was lost in a split takes to fail: both origins are never deaf at once.
	deafAfter  = 2 * awayAfter
	pulseEvery = 100 * time.Millisecond
	kickPause  = 5 * time.Millisecond // so that many channels share a report
	maxPast    = 2                    // updates with the past that are under way at once
)

// An Origin is the origin at this end of a [Link].
type Origin interface {
	// Channels yields the channels by name.
	Channels() iter.Seq2[string, Channel]
	// Channel returns the channel of that name; nil: there is none.
	Channel(name string) Channel
	// Adopt is Channel, but creates one that only the peer has.
	Adopt(name string) (Channel, error)
	// Gone yields the channels that it has deleted, as far as it remembers.
	Gone() iter.Seq2[string, Standing]
	// Bury takes in that the peer has deleted a channel which this origin lacks too.
	Bury(name string, s *Standing)
	// Execute does an operator's command; [ErrFollows] if the peer leads the channel.
	Execute(Command) (Result, error)
	// View responds to a viewer from what this origin has.
	View(ctx context.Context, req *web.Request) (*web.Response, error)
	// Disk returns the state of the store.
	Disk() recording.State
	// LackedRoom is [recording.Store.LackedRoom].
	LackedRoom() time.Duration
	// Starts returns where the recordings on its disk begin.
	Starts() dvr.Starts
	// Full reports whether it has as many channels as it may.
	Full() bool
	// HasRoom reports whether so many more bytes fit into memory.
	HasRoom(channel string, bytes int64) bool
}

// A Channel is a channel of an [Origin]. Its methods take its lock.
type Channel interface {
	// Standing returns what the origin reports of it.
	Standing(now time.Time) Standing
	// Hear takes in the peer's report, acts on the verdict and returns it.
	Hear(News) Verdict
	// Behind reports whether the peer has shown more of it, or other segments in a split that is not over yet.
	Behind() bool
	// Warnings returns what the operator should know about it in this pair.
	Warnings() problem.List

	// Greet returns the greeting of a leader; Begin takes the follower's response and begins the session.
	Greet() Greeting
	Begin(*Holding) (Session, error)
	// Fail ends the session, or the attempt to begin one.
	Fail(error)

	// Hold responds to a leader's greeting.
	Hold(*Greeting) (*Holding, error)
	// Announce notes an update whose media are still on their way. It waits while the disk is far behind.
	Announce(context.Context, *Update) error
	// Miss notes that an update which was announced will not be applied.
	Miss(*Update)
	// Apply applies an update, and takes references of its own on the media.
	Apply(*Update) error
}

// A Session is the leader's side of the updates of one channel.
type Session interface {
	// Next waits for changes and returns them; [ErrFollows] when the origin no longer leads.
	Next(context.Context) (*Update, error)
	// Ack notes that the follower has applied the update.
	Ack(*Update)
}

// News is what an origin has heard of one channel.
type News struct {
	Peer     *Standing // nil: the peer is away
	Asked    time.Time // when the report was requested
	Arbiter  bool
	Paused   bool          // this process has just woken from a pause
	Calls    bool          // the peer does not respond, but keeps asking
	Skew     time.Duration // the peer's clock minus this one
	Newcomer int           // 1: this origin's store is new to the pair; -1: the peer's is
	Foreign  bool          // the peer's store is new to this one's pair, whatever holds the other way round
}

// ErrFollows is the error of what only a channel's leader can do.
var ErrFollows = errors.New("this origin does not lead the channel")

// Options configures a [Link].
type Options struct {
	Origin  Origin
	Client  web.Handler // reaches the peer's [Link.Serve]
	Shared  []Shared
	Owners  *recording.Owners // nil: the origin has no store
	Slab    *spool.Slab
	Metrics *Metrics
	Log     *slog.Logger

	// WasAlone says that the origin has run without a peer until now, so it neither waits for one nor has to catch up.
	WasAlone bool
}

// A Link connects an origin with its peer.
type Link struct {
	opts     Options
	client   client
	id       string // of this process
	faults   faultlog.Log
	kick     chan struct{}
	gatherer gatherer
	pulse    atomic.Pointer[time.Time] // when the process was last seen running
	heard    atomic.Pointer[hearing]
	coming   atomic.Pointer[hearing] // the next of heard, while the channels act on it
	calls    atomic.Pointer[calls]
	loading  chan struct{} // slots for updates that are read from the disk
	slots    chan struct{} // of viewers' requests that are forwarded
	shares   []*share
	tasks    sync.WaitGroup
	warned   []string // the kinds of warning that are logged and still hold; of Run alone

	suspended atomic.Bool

	mu      sync.Mutex // guards what follows
	sending map[Channel]*sender
	woke    time.Time // from the last pause
	status  Status
}

// A hearing is the outcome of querying the peer. It never changes.
type hearing struct {
	known   bool          // false: the origin has just started, or woken
	later   chan struct{} // closed when the next hearing is there; only if known is false
	report  *report       // nil: the peer is away
	err     error         // why
	skew    time.Duration
	contact context.Context // ends when the peer goes away or restarts
	hangUp  context.CancelFunc
	past    chan struct{} // slots for updates that bring the past; those of a lost contact may hang for long
}

// calls is when the peer has requested reports without a break.
type calls struct{ first, last time.Time }

// noteCall notes that the peer asks, and reports whether it has for a while without ever responding.
func (l *Link) noteCall(now time.Time) (deaf bool) {
	c := calls{l.calls.Load().first, now}
	if now.Sub(l.calls.Load().last) > awayAfter {
		c.first = now
	}
	l.calls.Store(&c)
	h := l.heard.Load()
	return h.known && h.report == nil && now.Sub(c.first) > deafAfter && now.Sub(l.Status().Since) > deafAfter
}

// New returns a Link. It starts nothing.
func New(o Options) *Link {
	if o.Owners == nil {
		o.Owners = &recording.Owners{}
	}
	l := &Link{opts: o, client: client{o.Client}, id: rand.Text(), kick: make(chan struct{}, 1), slots: make(chan struct{}, maxForwarded), loading: make(chan struct{}, maxPast), sending: map[Channel]*sender{}}
	l.status = Status{State: Starting, Since: time.Now()}
	l.pulse.Store(new(time.Now()))
	l.calls.Store(&calls{})
	l.heard.Store(&hearing{later: make(chan struct{})})
	if o.WasAlone {
		l.status.State, l.status.Ready = Away, true
		l.heard.Store(&hearing{known: true, err: errAlone})
	}
	for _, s := range o.Shared {
		l.shares = append(l.shares, &share{Shared: s})
	}
	return l
}

// Run queries the peer and sends it updates until ctx is done.
func (l *Link) Run(ctx context.Context) {
	defer l.tasks.Wait()
	l.pulse.Store(new(time.Now()))
	l.tasks.Go(func() { l.beat(ctx) })
	next := time.NewTicker(askEvery)
	defer next.Stop()
	for {
		l.ask(ctx)
		select {
		case <-ctx.Done():
			return
		case <-next.C:
		case <-l.kick:
			time.Sleep(kickPause)
		}
	}
}

// Suspend has the origin take its peer for away without querying it, and without a warning.
func (l *Link) Suspend() {
	l.suspended.Store(true)
	l.Kick()
}

// Resume undoes Suspend, from the next query on.
func (l *Link) Resume() { l.suspended.Store(false) }

// Active reports whether the origin is meant to have a peer. l may be nil.
func (l *Link) Active() bool { return l != nil && !l.suspended.Load() }

var errAlone = errors.New("this origin has no peer")

func (l *Link) fetchReport(ctx context.Context) (*report, error) {
	if !l.Active() {
		return nil, errAlone
	}
	return l.client.fetchReport(ctx, l.id)
}

// NewGate returns the gate of a channel with that lock.
func (l *Link) NewGate(lock sync.Locker) *Gate {
	return &Gate{lock: lock, m: l.opts.Metrics, gatherer: &l.gatherer, wake: make(chan struct{}, 1)}
}

// Count counts a change of a channel's leader.
func (l *Link) Count(why Reason) { l.opts.Metrics.leads.WithLabelValues(string(why)).Inc() }

// Kick has the peer asked at once: a channel has begun, or changed its role.
func (l *Link) Kick() { nudge(l.kick) }

// beat notices when the process has not run for a while, as after SIGSTOP or the migration of its machine.
func (l *Link) beat(ctx context.Context) {
	t := time.NewTicker(pulseEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			l.notePause(time.Now())
		}
	}
}

// notePause renews the pulse. If it was old, what the origin has heard no longer counts.
func (l *Link) notePause(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(*l.pulse.Load()) > pauseAfter {
		l.woke = now
		if h := *l.heard.Load(); h.known {
			h.known, h.later = false, make(chan struct{})
			l.heard.Store(&h)
		}
		l.Kick()
	}
	l.pulse.Store(&now)
}

// current returns the newest hearing. Any goroutine may be the first to run after a pause.
func (l *Link) current() *hearing {
	if now := time.Now(); now.Sub(*l.pulse.Load()) > pauseAfter {
		l.notePause(now)
	}
	return l.heard.Load()
}

// Sure reports whether the origin knows where it stands with its peer. If not, it publishes nothing.
func (l *Link) Sure() bool { return l.current().known }

// await waits until the origin knows where it stands, which takes a second at most while Run runs.
func (l *Link) await(ctx context.Context) (*hearing, error) {
	for {
		h := l.current()
		if h.known {
			return h, nil
		}
		select {
		case <-h.later:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// ask queries the peer for its report, and acts on it or on its absence.
func (l *Link) ask(ctx context.Context) {
	sure, asked := l.Sure(), time.Now()
	h := &hearing{known: true}
	h.report, h.err = l.fetchReport(ctx)
	if h.err != nil && time.Since(asked) < awayAfter { // a kept connection may have been closed
		h.report, h.err = l.fetchReport(ctx)
	}
	if ctx.Err() != nil || l.wokeSince(asked) {
		return
	}
	was := l.heard.Load()
	if h.report != nil {
		h.skew = h.report.Clock.Sub(asked.Add(time.Since(asked) / 2))
	}
	if h.report != nil && was.report != nil && h.report.ID == was.report.ID {
		h.contact, h.hangUp, h.past = was.contact, was.hangUp, was.past
	} else {
		l.changeContact(ctx, was, h)
	}
	l.coming.Store(h)
	defer l.coming.Store(nil)
	l.tellChannels(h, asked, !sure)
	l.pullShared(h)
	l.mu.Lock()
	was = l.heard.Load()
	if !l.woke.After(asked) {
		l.heard.Store(h)
		if !was.known {
			close(was.later)
		}
	} else { // paused again meanwhile
		h.known, h.later = false, was.later
		l.heard.Store(h)
	}
	l.mu.Unlock()
	l.updateStatus(h)
}

func (l *Link) wokeSince(t time.Time) bool {
	l.current()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.woke.After(t)
}

// changeContact ends what was under way with a peer that is away or has restarted, and logs the change.
func (l *Link) changeContact(ctx context.Context, was, h *hearing) {
	if was.hangUp != nil {
		was.hangUp()
	}
	switch {
	case h.report != nil:
		h.contact, h.hangUp = context.WithCancel(ctx)
		h.past = make(chan struct{}, maxPast)
		l.opts.Log.Info("the other origin responds", "channels", len(h.report.Channels))
	case !l.Active():
	case was.err == nil:
		l.opts.Log.Warn("the other origin is away: this one publishes alone (peer.origins)", "error", h.err)
	default:
		return
	}
	l.mu.Lock()
	l.status.Since = time.Now()
	l.mu.Unlock()
}

func (l *Link) isArbiter(r *report) bool { return l.id < r.ID || r.Deaf }

// tellChannels has each channel act on a hearing, and starts the sessions of those that lead.
func (l *Link) tellChannels(h *hearing, asked time.Time, paused bool) {
	news := News{Asked: asked, Paused: paused, Skew: h.skew}
	if h.report != nil {
		news.Arbiter, news.Newcomer = l.isArbiter(h.report), l.newcomer(h.report)
		news.Foreign = isNew(h.report.Store, l.opts.Owners.Peers())
		l.notePeer(h.report)
		l.adoptChannels(h.report, news.Arbiter)
	} else {
		last := l.calls.Load().last
		news.Calls = time.Since(last) < awayAfter && last.After(l.Status().Since)
	}
	for name, c := range l.opts.Origin.Channels() {
		n := news
		if h.report != nil {
			s, has := h.report.Channels[name]
			// A peer that will not create the channel cannot be its arbiter.
			n.Peer, n.Arbiter = &s, n.Arbiter || s.Gone && s.State == "ended" || !has && h.report.Full
		}
		if v := c.Hear(n); v == Send || v == Depose {
			l.startSending(h.contact, name, c, n, v == Depose)
		}
	}
}

// adoptChannels creates the channels that have begun at the peer and wait for the arbiter. Those that the peer
// leads come with its greeting.
func (l *Link) adoptChannels(r *report, arbiter bool) {
	for name, s := range r.Channels {
		switch {
		case l.opts.Origin.Channel(name) != nil:
		case s.Gone:
			l.opts.Origin.Bury(name, &s)
		case arbiter && !s.Leads && s.Next == 0 && len(s.Encoders) > 0 && paths.ValidChannel(name):
			if _, err := l.opts.Origin.Adopt(name); err != nil {
				l.faults.Any("adopt").Warn(l.opts.Log, "cannot begin a channel of the other origin", "channel", name, "error", err)
			}
		}
	}
}
