package encoder

import (
	"fmt"
	"slices"
	"time"

	"weir/encoder/input"
)

// priorityOf returns how much the channel needs the connection of an input. on is the input on air; -1: none.
func (c *channel) priorityOf(i, on int, state []condition, now time.Time) priority {
	seeks := on < 0 || c.sources[on].in.Kind == input.Slate || state[on].substitute
	switch watched := c.isWatched(now); {
	case !watched && (i == on || seeks):
		return lingering
	case !watched:
		return unused
	case seeks && (state[i].failing && !state[i].ready || state[i].substitute):
		return retrying
	case seeks || i == on:
		return needed
	}
	return standby
}

// mayConnect acquires or renews the lease of a source, and reports whether the source may be open.
func (c *channel) mayConnect(s *source, p priority, now time.Time) bool {
	if s.in.Host() == "" {
		return true
	}
	a := c.allowanceOf(s, now)
	if a.limit > 0 && c.demand != nil {
		c.demand.contested.Store(true)
	}
	if s.lease != nil && c.env.hosts.recount(s.lease, a) && a.limit > 0 && now.Sub(s.openedAt) < openGrace {
		return false // its list has got a limit while it opened
	}
	if s.lease != nil {
		had, ok := c.env.hosts.renew(s.lease, p)
		if !ok {
			c.log.Info("input gives its connection to one that needs it more", "input", s.in.String())
			c.displaced = c.displaced || had == lingering
			if had == retrying { // or two inputs that fail would take turns without a backoff
				s.yieldsUntil = now.Add(openGrace)
			}
		}
		return ok
	}
	if now.Before(s.yieldsUntil) {
		return false
	}
	l := &lease{hosts: &c.env.hosts, connection: s, channel: c, priority: p, released: make(chan struct{})}
	if shared := s.in.Multiplex(); shared != "" {
		l.connection = shared
	}
	if c.env.hosts.acquire(l, a) {
		s.lease, s.refused = l, ""
		return true
	}
	if s.refused == "" {
		s.refused = a.refusal()
		log := c.logged.Logger(c.log, "connection", s.refused, repeatAfter)
		if p == needed {
			log.Warn("input has to wait for a connection", "input", s.in.String(), "error", s.refused)
		} else {
			log.Info("input is not on standby", "input", s.in.String(), "error", s.refused)
		}
	}
	return false
}

// refusal says that no connection is left, and where the limit is set.
func (a allowance) refusal() string {
	if a.source != "" {
		return fmt.Sprintf("all connections that the account of source %s allows are in use (weir source set %[1]s --connections: %d)", a.source, a.limit)
	}
	return fmt.Sprintf("all connections that %s allows are in use (encoder.source_hosts: %d)", a.host, a.limit)
}

// allowanceOf returns that of a source, and looks it up again from time to time. The caller holds c.mu.
func (c *channel) allowanceOf(s *source, now time.Time) allowance {
	if now.Sub(s.allowanceAt) > time.Second || now.Sub(s.openedAt) < time.Second {
		s.allowance, s.allowanceAt = c.env.hosts.allowanceOf(c.Name, &s.in), now
	}
	return s.allowance
}

// A Peer is the other origin of a pair. Only one of the two reads the channels of accounts with a limit.
type Peer interface {
	// Reads reports whether the other origin is that one, and can read such a channel.
	Reads(channel string) bool
	// IsRefused reports whether it has no connection for a channel.
	IsRefused(channel string) bool
}

// leavesToPeer reports whether the other origin of a pair reads the channel for both. A source that connects to weir has
// chosen its origin. The caller holds c.mu.
func (c *channel) leavesToPeer(now time.Time) bool {
	if c.env.peer == nil || slices.ContainsFunc(c.sources, func(s *source) bool { return s.in.Listens() }) {
		return false
	}
	isLimited := slices.ContainsFunc(c.sources, func(s *source) bool {
		a := c.allowanceOf(s, now)
		return a.source != "" && a.limit > 0
	})
	return isLimited && c.env.peer.Reads(c.Name)
}

// leaveToPeer closes the inputs. The channel still counts its viewers, for whom the other origin keeps it open.
func (c *channel) leaveToPeer() {
	c.stop()
	for _, s := range c.sources {
		s.refused = ""
	}
	if c.demand != nil {
		c.demand.contested.Store(true)
	}
}

// peersRefusal is [channel.refusal] for a channel that the other origin reads.
func (c *channel) peersRefusal(late bool) error {
	switch {
	case !late:
		return nil
	case c.env.peer.IsRefused(c.Name):
		return ErrNoConnection
	}
	return pending{ErrOpening}
}

// WithoutConnection returns the on-demand channels whose viewers wait for a connection, in order.
func (e *Encoder) WithoutConnection() (names []string) {
	for key := range e.open.Range {
		if c := key.(*channel); c.lacksConnection.Load() {
			names = append(names, c.Name)
		}
	}
	slices.Sort(names)
	return names
}
