package profile

import (
	"context"
	"sync"
	"time"

	"weir/internal/protocol/subscriber"
	"weir/internal/transport/limit"
)

const (
	// CodeLife is how long a code logs a device in.
	CodeLife = 10 * time.Minute
	// maxLogins bounds the codes that a node holds, at about 200 bytes each.
	maxLogins = 50_000
)

// Logins is where a device that shows a code meets the subscriber who confirms it. It is only in memory: each poll
// announces the code again. It is safe for concurrent use.
type Logins struct {
	attempts *limit.Keyed // of each subscriber

	mu     sync.Mutex
	byCode map[string]*login
	order  []string // the oldest code first
}

type login struct {
	device  string
	expires time.Time
	owner   subscriber.ID // who has confirmed it
	link    []byte
}

// NewLogins returns Logins without a code.
func NewLogins() *Logins {
	return &Logins{attempts: limit.NewKeyed(limit.Rate{PerSecond: 1.0 / 60, Burst: 10}), byCode: map[string]*login{}}
}

// Respond is the [Handler] of [Poll] and [Confirm].
func (l *Logins) Respond(_ context.Context, c *Call) (Reply, error) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.order) > maxLogins || len(l.order) > 0 && now.After(l.byCode[l.order[0]].expires) {
		delete(l.byCode, l.order[0])
		l.order = l.order[1:]
	}
	switch c.Op {
	case Poll:
		return Reply{Link: l.poll(c, now)}, nil
	case Confirm:
		return Reply{}, l.confirm(c, now)
	}
	return Reply{}, ErrUnknownOp
}

func (l *Logins) poll(c *Call, now time.Time) (link []byte) {
	switch known := l.byCode[c.Code]; {
	case known == nil:
		l.byCode[c.Code] = &login{device: c.Device, expires: now.Add(CodeLife)}
		l.order = append(l.order, c.Code)
	case known.device == c.Device: // another device may have drawn the same code
		return known.link
	}
	return nil
}

func (l *Logins) confirm(c *Call, now time.Time) error {
	if wait := l.attempts.Take(string(c.Owner), now); wait > 0 {
		return TooMany("rate_login", "codes were tried with this subscription", wait)
	}
	known := l.byCode[c.Code]
	if known == nil || known.owner != "" && known.owner != c.Owner {
		return ErrNoCode
	}
	known.owner, known.link = c.Owner, c.Link
	return nil
}
