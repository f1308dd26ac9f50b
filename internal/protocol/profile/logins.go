package profile

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"weir/internal/protocol/subscriber"
	"weir/internal/transport/limit"
)

const (
	// CodeLife is how long a code logs a device in.
	CodeLife = 10 * time.Minute
	// MaxLogins bounds the codes that a node holds, at about 250 bytes each.
	MaxLogins = 500_000
	// MaxLag bounds the Lag of a [Meeting].
	MaxLag = 5 * time.Second

	// maxEdges is how many edges learn of the confirmation of a code: those that its device has reached last.
	maxEdges = 32
)

// Logins is where a device that shows a code meets the subscriber who confirms it. It is only in memory: edges tell a
// node that has restarted of their codes again. When it is full, it drops the oldest code that nobody has confirmed.
// It is safe for concurrent use.
type Logins struct {
	run      uint64
	capacity int
	attempts *limit.Keyed // of each subscriber

	mu       sync.Mutex
	byCode   map[string]*login
	order    []*login                   // the oldest first
	spared   []*login                   // confirmed ones that have left order, likewise
	news     map[uint64]map[*login]bool // the confirmed codes that each edge has yet to receive
	lagUntil time.Time                  // until then an edge may show codes that it has not told of
}

type login struct {
	code, device string
	expires      time.Time
	edges        []uint64      // that have shown it
	owner        subscriber.ID // who has confirmed it
	link         []byte        // nil: nobody has
}

// NewLogins returns Logins without a code.
func NewLogins() *Logins {
	return &Logins{run: rand.Uint64() | 1, capacity: MaxLogins, attempts: limit.NewKeyed(limit.Rate{PerSecond: 1.0 / 60, Burst: 10}),
		byCode: map[string]*login{}, news: map[uint64]map[*login]bool{}}
}

// Respond is the [Handler] of [Poll].
func (l *Logins) Respond(_ context.Context, c *Call) (Reply, error) {
	if c.Op != Poll || c.Meeting == nil {
		return Reply{}, ErrUnknownOp
	}
	return Reply{Met: l.Meet(c.Meeting)}, nil
}

// Len returns how many codes it holds.
func (l *Logins) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire(time.Now())
	return len(l.byCode)
}

// Show notes that a device shows a code. It returns the link once that is confirmed, and whether the code was known.
func (l *Logins) Show(shown Login) (link []byte, known bool) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire(now)
	known = l.byCode[shown.Code] != nil
	if own := l.show(shown, now); own != nil {
		link = own.link
	}
	return link, known
}

// Confirm counts a subscriber's attempt, and keeps their link for the device that shows the code.
func (l *Logins) Confirm(c Login) Verdict {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire(now)
	return l.confirm(c, now)
}

// Learn takes the confirmations that another node has accepted.
func (l *Logins) Learn(confirmed []Login) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range confirmed {
		if known := l.byCode[c.Code]; known != nil && known.device == c.Device {
			l.accept(known, c)
		}
	}
}

// Meet takes an edge's codes and confirmations. Its work does not depend on how many devices wait.
func (l *Logins) Meet(m *Meeting) *Met {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire(now)
	if until := now.Add(min(m.Lag, MaxLag)); until.After(l.lagUntil) {
		l.lagUntil = until
	}
	for _, code := range m.Received {
		l.withdraw(m.Edge, l.byCode[code])
	}
	for _, shown := range m.Shown {
		if own := l.show(shown, now); own != nil {
			l.watch(m.Edge, own)
		}
	}
	met := &Met{Run: l.run}
	for _, c := range m.Confirmations {
		met.Verdicts = append(met.Verdicts, l.confirm(c, now))
	}
	for one := range l.news[m.Edge] {
		if len(met.Confirmed) == MaxConfirmed {
			break
		}
		met.Confirmed = append(met.Confirmed, Login{Code: one.code, Device: one.device, Owner: one.owner, Link: one.link})
	}
	return met
}

// show returns the login of a device, or nil if another device has drawn the same code. It and all that follows need l.mu.
func (l *Logins) show(shown Login, now time.Time) *login {
	if known := l.byCode[shown.Code]; known != nil {
		if known.device != shown.Device {
			return nil
		}
		return known
	}
	l.makeRoom()
	added := &login{code: shown.Code, device: shown.Device, expires: now.Add(CodeLife)}
	l.byCode[added.code] = added
	l.order = append(l.order, added)
	return added
}

func (l *Logins) confirm(c Login, now time.Time) Verdict {
	if !c.Again {
		if wait := l.attempts.Take(string(c.Owner), now); wait > 0 {
			return Verdict{Blocked: wait}
		}
	}
	known := l.byCode[c.Code]
	if known == nil {
		return Verdict{Lag: max(l.lagUntil.Sub(now), 0)}
	}
	return Verdict{Accepted: l.accept(known, c)}
}

// accept gives a login the link of a confirmation, unless it has that of another subscriber.
func (l *Logins) accept(one *login, c Login) bool {
	if one.link != nil && one.owner != c.Owner {
		return false
	}
	if !bytes.Equal(one.link, c.Link) {
		one.owner, one.link = c.Owner, c.Link
		for _, edge := range one.edges {
			l.notify(edge, one)
		}
	}
	return true
}

// watch has an edge learn of the confirmation of a code.
func (l *Logins) watch(edge uint64, one *login) {
	if !slices.Contains(one.edges, edge) {
		if len(one.edges) == maxEdges {
			l.withdraw(one.edges[0], one)
			one.edges = one.edges[1:]
		}
		one.edges = append(one.edges, edge)
	}
	if one.link != nil {
		l.notify(edge, one)
	}
}

func (l *Logins) notify(edge uint64, one *login) {
	if l.news[edge] == nil {
		l.news[edge] = map[*login]bool{}
	}
	l.news[edge][one] = true
}

// withdraw takes a login, which may be nil, out of an edge's news.
func (l *Logins) withdraw(edge uint64, one *login) {
	delete(l.news[edge], one)
	if len(l.news[edge]) == 0 {
		delete(l.news, edge)
	}
}

func (l *Logins) expire(now time.Time) {
	for _, queue := range [...]*[]*login{&l.spared, &l.order} {
		for len(*queue) > 0 && now.After((*queue)[0].expires) {
			l.drop(takeFirst(queue))
		}
	}
}

// makeRoom makes room for a further code. Confirmed codes are spared while they take less than half of all room.
func (l *Logins) makeRoom() {
	for len(l.byCode) >= l.capacity {
		switch {
		case len(l.spared) >= l.capacity/2:
			l.drop(takeFirst(&l.spared))
		case l.order[0].link != nil:
			l.spared = append(l.spared, takeFirst(&l.order))
		default:
			l.drop(takeFirst(&l.order))
		}
	}
}

func (l *Logins) drop(one *login) {
	delete(l.byCode, one.code)
	for _, edge := range one.edges {
		l.withdraw(edge, one)
	}
}

func takeFirst(queue *[]*login) *login {
	first := (*queue)[0]
	(*queue)[0] = nil // for the garbage collector
	*queue = (*queue)[1:]
	return first
}
