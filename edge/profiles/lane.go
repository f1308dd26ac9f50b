package profiles

import (
	"context"
	"slices"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/protocol/profile"
)

const (
	// What waits in a lane. A code beyond that is told at a later poll, and a confirmation goes only to the other nodes.
	maxShown, maxConfirmations, maxWaiters = 100_000, 10_000, 10_000

	// tellAgain is how often a node hears of a code that is still shown, since a full one drops codes.
	tellAgain = 2 * time.Minute
	// startsFor is for how long after a new code the edge expects further ones.
	startsFor = 10 * time.Second
	lagMargin = 250 * time.Millisecond // for the way of the call that ends a lag

	// These are bytes in a call.
	meetingFrame     = 200 + profile.MaxConfirmed*(len(`"",`)+codeLength)
	shownSize        = len(`{"code":"","device":""},`) + codeLength + deviceLength
	confirmationSize = len(`{"code":"","owner":"","link":"====","again":true},`) + codeLength // beside the owner and the link
)

type sendFunc func(context.Context, *profile.Call) (profile.Reply, error)

// A lane takes an edge's codes and confirmations to one node, and brings back which of its codes were confirmed. It makes
// one call at a time, and none while no device polls. It is safe for concurrent use.
type lane struct {
	edge   uint64
	logins *profile.Logins // the edge's own
	every  func() time.Duration
	send   sendFunc
	wake   chan struct{}

	mu sync.Mutex // guards the rest

	// These wait for the next call.
	shown         []profile.Login
	confirmations []confirmation
	waiters       []chan<- bool // each has room, and receives whether the call has succeeded
	received      []string
	polled        bool
	started       bool // a code in shown is new

	told      map[string]bool // the codes that the node has, or that are on their way
	toldSince time.Time
	lastStart time.Time
	lagUntil  time.Time // the node knows that it may not hear of new codes until then
	pace      pace
	nodeRun   uint64 // 0: the node has not responded yet
	calling   bool
	failing   bool // the last call has failed
	more      bool // the node has further confirmed codes
}

type confirmation struct {
	profile.Login
	verdict chan<- profile.Verdict // has room
}

func (c *confirmation) size() int { return confirmationSize + sizeInJSON(c.Owner) + len(c.Link)*4/3 }

// A trip is a meeting that is on its way, with those who wait for it.
type trip struct {
	profile.Meeting
	lane          *lane
	confirmations []confirmation
	waiters       []chan<- bool
}

func newLane(edge uint64, logins *profile.Logins, burst int, every func() time.Duration, send sendFunc) *lane {
	return &lane{edge: edge, logins: logins, every: every, send: send, wake: make(chan struct{}, 1),
		told: map[string]bool{}, toldSince: time.Now(), pace: pace{burst: burst}}
}

// start adds a new code. It reports whether done will receive a result, which it does unless the node expects a lag.
func (l *lane) start(shown profile.Login, done chan<- bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.started {
		loop.Wake(l.wake)
	}
	l.started, l.lastStart = true, time.Now()
	l.pace.noteRequest()
	l.addShown(shown)
	return !time.Now().Before(l.lagUntil) && l.addWaiter(done)
}

// poll has the lane call the node. It reports whether done will receive a result.
func (l *lane) poll(shown profile.Login, waits bool, done chan<- bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.polled {
		loop.Wake(l.wake)
	}
	l.polled = true
	if time.Since(l.toldSince) >= tellAgain || len(l.told) >= profile.MaxLogins {
		l.forgetTold()
	}
	waits = waits && l.addWaiter(done)
	if waits {
		l.pace.noteRequest()
	}
	if waits || !l.told[shown.Code] {
		l.addShown(shown)
	}
	return waits
}

// confirm adds a confirmation. The channel receives one verdict, which is the zero value if the node gives none.
func (l *lane) confirm(c profile.Login, verdict chan<- profile.Verdict) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.confirmations) >= maxConfirmations {
		verdict <- profile.Verdict{}
		return
	}
	l.confirmations = append(l.confirmations, confirmation{c, verdict})
	l.pace.noteRequest()
	loop.Wake(l.wake)
}

// addShown needs l.mu.
func (l *lane) addShown(shown profile.Login) {
	if len(l.shown) >= maxShown {
		return
	}
	l.shown = append(l.shown, shown)
	l.told[shown.Code] = true
	if l.isFull() && !l.failing {
		loop.Wake(l.wake)
	}
}

// addWaiter needs l.mu. No device waits for a node that has just failed.
func (l *lane) addWaiter(done chan<- bool) bool {
	if l.failing || len(l.waiters) >= maxWaiters {
		return false
	}
	l.waiters = append(l.waiters, done)
	if len(l.waiters) == 1 {
		loop.Wake(l.wake)
	}
	return true
}

// forgetTold has each code told again at its next poll. It needs l.mu.
func (l *lane) forgetTold() {
	l.told, l.toldSince = map[string]bool{}, time.Now()
	for _, shown := range l.shown {
		l.told[shown.Code] = true
	}
}

// isFull reports whether about as much waits as a call takes. It needs l.mu.
func (l *lane) isFull() bool {
	size := len(l.shown) * shownSize
	if len(l.confirmations) > 0 {
		size += len(l.confirmations) * l.confirmations[0].size()
	}
	return size >= maxBatch-meetingFrame
}

// isNeeded reports whether there is a reason for a call, and none is under way. It needs l.mu.
func (l *lane) isNeeded() bool {
	return !l.calling && (l.polled || l.started || l.more || len(l.shown)+len(l.confirmations) > 0)
}

// run makes the calls that no read takes along, until ctx is done.
func (l *lane) run(ctx context.Context) {
	for ctx.Err() == nil {
		switch t, wait := l.next(); {
		case t != nil:
			l.call(ctx, t)
		case wait > 0:
			backoff.SleepOrWake(ctx, wait, l.wake)
		default:
			select {
			case <-l.wake:
			case <-ctx.Done():
			}
		}
	}
}

// next returns the trip that is due, or else the time until one is, or else nothing.
func (l *lane) next() (_ *trip, wait time.Duration) {
	every := l.every()
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !l.isNeeded():
		return nil, 0
	case !l.failing && (l.more || l.isFull()):
	case l.started || len(l.confirmations) > 0:
		wait = min(l.pace.wait(every, 1), l.pace.untilLull())
	case len(l.waiters) > 0: // polls leave a token for what a person waits for
		wait = min(l.pace.wait(every, 2), l.pace.untilLull())
	default:
		wait = l.pace.wait(every, 2)
	}
	if wait > 0 {
		return nil, wait
	}
	return l.take(maxBatch, every), 0
}

// board returns a trip for another call to the node, or nil.
func (l *lane) board(room int) *trip {
	every := l.every()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isNeeded() || l.failing || l.nodeRun == 0 {
		return nil
	}
	return l.take(room, every)
}

// take begins a trip of at most room bytes, of which codes and confirmations can each have half. It needs l.mu.
func (l *lane) take(room int, every time.Duration) *trip {
	t := &trip{Meeting: profile.Meeting{Edge: l.edge, Received: l.received}, lane: l, waiters: l.waiters}
	room -= meetingFrame
	reserved := min(len(l.shown)*shownSize, room/2)
	for _, c := range l.confirmations {
		if c.size() > room-reserved {
			break
		}
		room -= c.size()
		t.confirmations = append(t.confirmations, c)
		t.Confirmations = append(t.Confirmations, c.Login)
	}
	t.Shown = slices.Clone(l.shown[:min(len(l.shown), room/shownSize)])
	l.confirmations = slices.Delete(l.confirmations, 0, len(t.confirmations))
	l.shown = slices.Delete(l.shown, 0, len(t.Shown))
	l.waiters = nil
	l.polled = false
	l.started = l.started && len(l.shown) > 0
	l.calling = true
	l.pace.noteCall(every)
	if wait := l.pace.wait(every, 1); wait > 0 && time.Since(l.lastStart) < startsFor {
		t.Lag = wait + lagMargin
		l.lagUntil = time.Now().Add(wait)
	}
	return t
}

func (l *lane) call(ctx context.Context, t *trip) {
	reply, err := l.send(ctx, &profile.Call{Op: profile.Poll, Meeting: &t.Meeting})
	met := reply.Met
	if err != nil || met == nil || len(met.Verdicts) != len(t.confirmations) { // the node's other clients say that it is away
		l.fail(t)
		return
	}
	l.settle(t, met)
}

// alight ends a trip that board has returned. Without a result, all of it waits for the lane's own call.
func (l *lane) alight(t *trip, met *profile.Met) {
	defer loop.Wake(l.wake)
	if met != nil && len(met.Verdicts) == len(t.confirmations) {
		l.settle(t, met)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shown = slices.Concat(t.Shown, l.shown)
	l.confirmations = slices.Concat(t.confirmations, l.confirmations)
	l.waiters = slices.Concat(t.waiters, l.waiters)
	l.polled = true
	l.calling = false
	l.pace.refill() // they have waited already
}

// settle ends a trip that has succeeded.
func (l *lane) settle(t *trip, met *profile.Met) {
	l.logins.Learn(met.Confirmed)
	var received []string
	for _, c := range met.Confirmed[:min(len(met.Confirmed), profile.MaxConfirmed)] {
		received = append(received, c.Code)
	}
	l.mu.Lock()
	if l.nodeRun != 0 && met.Run != l.nodeRun {
		l.forgetTold()
	}
	l.nodeRun = met.Run
	l.received = received
	l.more = len(received) == profile.MaxConfirmed
	l.calling, l.failing = false, false
	l.pace.noteResult()
	l.mu.Unlock()
	for i, c := range t.confirmations {
		c.verdict <- met.Verdicts[i]
	}
	for _, done := range t.waiters {
		done <- true
	}
}

// fail ends a trip that has failed, and all that waits behind it. Devices bring their codes again with their next polls.
func (l *lane) fail(t *trip) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, shown := range slices.Concat(t.Shown, l.shown) {
		delete(l.told, shown.Code)
	}
	for _, c := range slices.Concat(t.confirmations, l.confirmations) {
		c.verdict <- profile.Verdict{}
	}
	for _, done := range slices.Concat(t.waiters, l.waiters) {
		done <- false
	}
	l.shown = nil
	l.confirmations = nil
	l.waiters = nil
	l.polled, l.started = false, false
	l.more = false
	l.calling, l.failing = false, true
	l.pace.noteResult()
}
