package encoder

import (
	"fmt"
	"time"

	"weir/encoder/input"
)

// priorityOf returns how much the channel needs the connection of an input. on is the input on air; -1: none.
func (c *channel) priorityOf(i, on int, state []condition, now time.Time) priority {
	seeks := on < 0 || c.sources[on].in.Kind == input.Slate
	switch watched := c.isWatched(now); {
	case !watched && (i == on || seeks):
		return lingering
	case !watched:
		return unused
	case seeks && state[i].failing && !state[i].ready:
		return retrying
	case seeks || i == on:
		return needed
	}
	return standby
}

// mayConnect acquires or renews the lease of a source, and reports whether the source may be open.
func (c *channel) mayConnect(s *source, p priority, now time.Time) bool {
	host := s.in.Host()
	if host == "" {
		return true
	}
	if s.lease != nil {
		had, ok := c.env.hosts.renew(s.lease, p)
		if !ok {
			c.log.Info("input gives its connection to one that needs it more (encoder.source_hosts)", "input", s.in.String())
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
	l := &lease{hosts: &c.env.hosts, host: host, connection: s, channel: c, priority: p, released: make(chan struct{})}
	if shared := s.in.Multiplex(); shared != "" {
		l.connection = shared
	}
	limit, ok := c.env.hosts.acquire(l)
	if limit > 0 && c.demand != nil {
		c.demand.contested.Store(true)
	}
	if ok {
		s.lease, s.refused = l, ""
		return true
	}
	if s.refused == "" {
		s.refused = fmt.Sprintf("all connections that %s allows are in use (encoder.source_hosts: %d)", host, limit)
		log := c.logged.Logger(c.log, "connection", s.refused, repeatAfter)
		if p == needed {
			log.Warn("input has to wait for a connection", "input", s.in.String(), "error", s.refused)
		} else {
			log.Info("input is not on standby", "input", s.in.String(), "error", s.refused)
		}
	}
	return false
}
