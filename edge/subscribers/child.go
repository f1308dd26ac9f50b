package subscribers

import (
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/protocol/subscriber"
)

const (
	// maxChildren is how many links of children a subscriber's account keeps. One that was dropped is made again.
	maxChildren = 8
	// checkEvery is how often a child's link that is in use is compared with its profile.
	checkEvery = time.Minute
	// maxUnchecked is how many links wait for that. A further one tries again at its next request.
	maxUnchecked = 1024
)

// A childLink is a child's link that was used lately.
type childLink struct {
	says    subscriber.Child
	code    string
	account atomic.Pointer[Account] // with the limit in force
	due     atomic.Int64            // when it is next compared with its profile, in Unix seconds

	mu      sync.Mutex // is held while the account is replaced
	changed int64      // the version of the profile that the account follows
}

// enforce gives the link an account with the parent's packages and streams, and the stricter of its own limit and another.
func (l *childLink) enforce(parent *Account, other subscriber.Child, changed int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if changed < l.changed { // an edit has overtaken this read
		return
	}
	l.changed = changed
	child := l.says
	child.AgeLimit = min(child.AgeLimit, other.AgeLimit)
	child.Unrated = child.Unrated && other.Unrated
	l.account.Store(&Account{Subscriber: parent.Subscriber, Code: l.code, Claims: parent.Claims, Child: &child,
		code: parent.code, link: l, contents: parent.contents, passes: parent.passes, lineup: parent.lineup})
}

func (a *Account) childLinks() []*childLink {
	if all := a.children.Load(); all != nil {
		return *all
	}
	return nil
}

// Unchecked yields the subscribers whose children are watching, and for whom [Copy.LimitChildren] is due.
func (c *Copy) Unchecked() <-chan *Account { return c.unchecked }

// LimitChildren has the links of a subscriber's children open no more than their profiles allow now. Present returns
// that for what a link says, and the version of the profile. A link never goes back to a lower version.
func (c *Copy) LimitChildren(a *Account, present func(subscriber.Child) (subscriber.Child, int64)) {
	parent := c.account(a.code)
	if parent == nil {
		return
	}
	for _, l := range parent.childLinks() {
		limit, changed := present(l.says)
		l.enforce(parent, limit, changed)
	}
}

// Keys returns those of the secret in use.
func (c *Copy) Keys() *subscriber.Keys { return c.secretInUse() }

// LinkOf returns the link of one of a subscriber's children, or with nil the subscriber's own.
func (c *Copy) LinkOf(a *Account, child *subscriber.Child) string {
	if child == nil {
		return subscriber.LinkPrefix + a.code.Text()
	}
	return subscriber.LinkPrefix + c.keys.ChildCode(a.code, *child)
}

// childAccount returns the account that the code of a child's link opens, or nil.
func (c *Copy) childAccount(text string, now time.Time) *Account {
	code, child, ok := c.keys.OpenChildCode(text)
	if !ok {
		return nil
	}
	parent := c.account(code)
	if parent == nil {
		return nil
	}
	return c.childOf(parent, child, now)
}

// childOf returns the account of a child's link. It never waits for the profile.
func (c *Copy) childOf(parent *Account, child subscriber.Child, now time.Time) *Account {
	l := c.childLink(parent, child)
	if now.Unix() >= l.due.Load() {
		select {
		case c.unchecked <- parent:
			l.due.Store(now.Add(checkEvery).Unix())
		default:
		}
	}
	return l.account.Load()
}

func (c *Copy) childLink(parent *Account, child subscriber.Child) *childLink {
	known := parent.childLinks()
	for _, l := range known {
		if l.says == child {
			return l
		}
	}
	l := &childLink{says: child, code: c.keys.ChildCode(parent.code, child)}
	l.enforce(parent, child, 0)
	parent.children.Store(new(append([]*childLink{l}, known[:min(len(known), maxChildren-1)]...)))
	return l
}
