package audience

import (
	"cmp"
	"slices"
	"time"
)

// This file follows each device from title to title. Requests only note that, and the next count draws the conclusions.

const (
	// lateRequests is for how long after a zap a player's requests for the former title may still arrive.
	lateRequests = time.Second
	// together is how soon after each other the streams of one address and User-Agent arrive from another edge.
	together = time.Second
)

// A turn is the moment at which a device turns to a title, or starts anew the one that it plays.
type turn struct {
	device, session uint64
	channel         *channel
	at              time.Duration
	entered         bool          // it has started at this edge, and has not just moved here or ended a pause
	foreign         bool          // the title is another server's, whose players may start with any playlist
	wasPlaying      bool          // the session had fetched within [Window]
	pause           time.Duration // since then, without its tail. That was watched until the device turned to another title
}

// open notes a turn, before the session takes its request for a segment. The caller holds sh.mu.
func (c *Counter) open(sh *shard, s *session, r *Request, now time.Duration) {
	form, entered := c.entryOf(attemptOf(r.prefix, s.ledger.device), now)
	t := turn{device: s.ledger.device, session: s.id, channel: s.channel, at: now, wasPlaying: s.isPlaying(now),
		entered: entered, foreign: r.Foreign}
	if entered {
		s.form = form
	}
	if counted := s.keepTail(); t.wasPlaying {
		t.pause = max(now-s.last-counted, 0)
	}
	s.form = max(s.form, formOf(r))
	if len(sh.turns) < c.roomForSessions() {
		sh.turns = append(sh.turns, t)
	}
}

// hasLeft reports whether the session's device has moved on to another title. One that plays both goes on fetching.
func (s *session) hasLeft() bool { return s.leftAt > 0 && s.last <= s.leftAt+lateRequests }

// followTurns takes all turns since the last count, in their order.
func (c *Counter) followTurns() {
	var all []turn
	for i := range c.shards {
		sh := &c.shards[i]
		sh.mu.Lock()
		all, sh.turns = append(all, sh.turns...), nil
		sh.mu.Unlock()
	}
	slices.SortStableFunc(all, func(a, b turn) int { return cmp.Compare(a.at, b.at) })
	for _, t := range all {
		former, known := c.playing[t.device]
		stays := t.wasPlaying && (!known || former.channel == t.channel)
		if known && former.channel != t.channel {
			c.change(former.session, func(s *session) {
				if stayed := t.at - s.ledger.opened; stayed >= together || t.entered && stayed > 0 {
					s.leave(t.at)
				}
			})
		}
		c.change(t.session, func(s *session) {
			l := s.ledger
			if stays {
				s.watched += t.pause
			} else if before := s.leftAt - (t.at - t.pause); before > 0 && before <= s.patience() { // it has zapped back since the last count
				s.watched += before
			}
			if (t.entered || t.foreign) && !(stays && l.started) {
				l.starts, l.started = l.starts+1, true
			}
			s.leftAt, l.opened = 0, t.at
			c.playing[t.device] = playing{t.session, t.channel}
		})
		delete(c.pauses, attemptOf(t.channel.prefix, t.device))
	}
}

// playing is what a device has turned to last.
type playing struct {
	session uint64
	channel *channel
}

// change calls f for a session, if that still exists.
func (c *Counter) change(id uint64, f func(*session)) {
	sh := &c.shards[id%shards]
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if s := sh.find(id); s != nil {
		f(s)
	}
}
