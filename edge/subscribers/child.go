package subscribers

import (
	"weir/internal/agerating"
	"weir/internal/subscriber"
)

// maxChildren is how many accounts of children a subscriber's account keeps. One that was dropped is made again.
const maxChildren = 8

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
func (c *Copy) childAccount(text string) *Account {
	code, child, ok := c.keys.OpenChildCode(text)
	if !ok {
		return nil
	}
	parent := c.account(code)
	if parent == nil {
		return nil
	}
	return c.childOf(parent, child)
}

// childOf returns an account with the parent's packages and streams, and a child's link and limit.
func (c *Copy) childOf(parent *Account, child subscriber.Child) *Account {
	var known []*Account
	if all := parent.children.Load(); all != nil {
		known = *all
	}
	for _, a := range known {
		if *a.Child == child {
			return a
		}
	}
	a := &Account{Subscriber: parent.Subscriber, Code: c.keys.ChildCode(parent.code, child), Claims: parent.Claims, Child: new(child),
		code: parent.code, contents: parent.contents, lineup: parent.lineup}
	parent.children.Store(new(append([]*Account{a}, known[:min(len(known), maxChildren-1)]...)))
	return a
}

// IsOldEnough reports whether the age limit, if the account has one, allows the title that a path belongs to.
func (a *Account) IsOldEnough(path string) bool { return a.Child == nil || a.suitsChild(path) }

func (a *Account) suitsChild(path string) bool {
	e := a.lineup().Find(path)
	if e == nil || e.Adult { // a title that the lineup lacks may have any rating
		return false
	}
	age, rated := agerating.Parse(e.AgeRating)
	if !rated {
		return a.Child.Unrated
	}
	return age <= int(a.Child.AgeLimit)
}
