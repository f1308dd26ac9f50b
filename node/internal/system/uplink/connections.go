package uplink

import (
	"net/netip"
	"time"

	"weir/internal/transport/limit"
)

// A socket is what the kernel has counted for a viewer's connection.
type socket struct {
	id            int64
	local, remote netip.Addr
	delivered     int64         // bytes
	unsent        int64         // bytes in the queue
	flying        int64         // bytes that are under way
	sent          int64         // bytes, with retransmissions
	busy          time.Duration // for which it had bytes that had not arrived
	unread        time.Duration // the part of busy in which the viewer's receive window was full
}

const (
	tick       = 4 * time.Millisecond // the usual resolution of socket.busy
	span       = time.Second          // between two censuses
	mediaBytes = 4 << 10              // in a span, from which a connection carries more than playlists
	activeFor  = 8 * time.Second      // after such a span
	startUp    = 5 * time.Second      // for which a player's first burst is among the last spans

	// A connection is behind once it has waited for the network for behindShare of each span for behindAfter.
	behindShare = 0.8
	behindAfter = 2 * time.Second
	// It is also slowed if it has less than this share of its best speed. So its own line is not the reason.
	slowedShare = 0.6
	// maxStarting bounds round.starting.
	maxStarting = 0.35
)

// A round is what the viewers' connections have done between two readings.
type round struct {
	at        time.Time
	length    time.Duration
	local     netip.Addr // the address from which most was sent
	carried   float64    // bytes of all programs that got through
	delivered float64    // bytes that have reached viewers
	sent      float64    // bytes for viewers that the interface has counted, of which a switch may have dropped some
	rest      float64    // bytes that connections had yet to send before they ended

	// These leave out viewers who do not read what they are sent.
	wanted  float64 // bytes that have reached the others
	waiting float64 // the mean number of connections that waited for the network
	oneHome float64 // the part of waiting that the address with the most has
	sharers float64 // their total rate, divided by the speed of the connection that carried the mean byte

	census
}

// A census describes the connections that carry media, as of the last whole span.
type census struct {
	active, behind, slowed int
	starting               float64 // as in Reading
}

// A connection is the recent past of a socket.
type connection struct {
	last, atSpan socket
	born, seen   time.Time
	active       time.Time // when it last carried media
	keptUp       time.Time // when it last had time to spare
	best         float64   // bytes a second while it was busy
	spans        [4]work   // the newest first
}

// work is what a connection has delivered, and for how long that kept it busy.
type work struct {
	bytes int64
	busy  time.Duration
}

// connections follows the viewers' sockets from reading to reading.
type connections struct {
	byID       map[int64]*connection
	at, spanAt time.Time
	census     census
	actives    [startUp / span]int // of the last censuses, the newest first
}

// update takes all sockets of viewers, and returns the round since the last call.
func (t *connections) update(now time.Time, sockets []socket) round {
	if t.byID == nil {
		t.byID = map[int64]*connection{}
		t.at, t.spanAt = now.Add(-interval), now
	}
	r := round{at: now, length: now.Sub(t.at)}
	t.at = now
	speeds := 0.0 // weighted by bytes
	byLocal := map[netip.Addr]float64{}
	byHome := map[netip.Addr]float64{}
	for _, s := range sockets {
		c := t.find(s, &r)
		bytes := float64(max(0, s.delivered-c.last.delivered))
		busy, unread := s.busy-c.last.busy, s.unread-c.last.unread
		r.delivered += bytes
		r.sent += float64(s.sent - c.last.sent)
		c.last, c.seen = s, now
		byLocal[s.local] += bytes
		if unread <= busy/2 && (bytes > 0 || now.Sub(c.active) < activeFor) { // a viewer who is gone waits for minutes
			r.wanted += bytes
			waited, home := min(1, (busy-unread).Seconds()/r.length.Seconds()), limit.Of(s.remote)
			r.waiting += waited
			byHome[home] += waited
			r.oneHome = max(r.oneHome, byHome[home])
			speeds += bytes * bytes / max(tick, busy).Seconds()
		}
	}
	if speeds > 0 {
		r.sharers = r.wanted / r.length.Seconds() / (speeds / r.wanted)
	}
	for local, bytes := range byLocal {
		if bytes > max(byLocal[r.local], mediaBytes) {
			r.local = local
		}
	}
	for id, c := range t.byID {
		if !c.seen.Equal(now) {
			r.delivered += float64(c.last.flying) // most connections end because all has arrived
			r.rest += float64(c.last.unsent)
			delete(t.byID, id)
		}
	}
	if now.Sub(t.spanAt) >= span-interval/2 {
		t.endSpan(now)
	}
	r.census = t.census
	return r
}

// find returns the connection of a socket, which it adds if that is new.
func (t *connections) find(s socket, r *round) *connection {
	if c := t.byID[s.id]; c != nil {
		return c
	}
	c := &connection{born: r.at, keptUp: r.at}
	if s.busy > 2*r.length { // it is from a time without readings
		c.last, c.atSpan = s, s
	}
	t.byID[s.id] = c
	return c
}

// endSpan takes the census.
func (t *connections) endSpan(now time.Time) {
	length := now.Sub(t.spanAt)
	var next census
	for _, c := range t.byID {
		c.endSpan(now, length)
		if now.Sub(c.active) >= activeFor {
			continue
		}
		next.active++
		if now.Sub(c.keptUp) < behindAfter-interval/2 {
			continue
		}
		next.behind++
		if c.speed() < slowedShare*c.best {
			next.slowed++
		}
	}
	// Players that open a connection for each segment are always young, so the audience must also have grown.
	growth := 1 - float64(t.actives[len(t.actives)-1])/float64(max(1, next.active))
	next.starting = max(0, min(t.excessOfYoung(now), growth, maxStarting))
	// Older viewers who are behind need more than they get.
	next.starting *= max(0, 1-2*float64(next.behind)/float64(max(1, next.active)))
	copy(t.actives[1:], t.actives[:])
	t.actives[0] = next.active
	t.census, t.spanAt = next, now
}

func (c *connection) endSpan(now time.Time, length time.Duration) {
	bytes := max(0, c.last.delivered-c.atSpan.delivered)
	busy, unread := c.last.busy-c.atSpan.busy, c.last.unread-c.atSpan.unread
	c.atSpan = c.last
	copy(c.spans[1:], c.spans[:])
	c.spans[0] = work{bytes, busy}
	if (busy - unread).Seconds() < behindShare*length.Seconds() {
		c.keptUp = now
	}
	if bytes < mediaBytes {
		return
	}
	if now.Sub(c.born) >= startUp { // the shaper of a slow line lets the first bytes pass at full speed
		c.best = max(c.best, c.speed())
	}
	c.active = now
}

func (c *connection) recent() (sum work) {
	for _, w := range c.spans {
		sum.bytes += w.bytes
		sum.busy += w.busy
	}
	return sum
}

// speed is the mean of several spans, since a slow line delivers in lumps.
func (c *connection) speed() float64 {
	w := c.recent()
	return float64(w.bytes) / max(tick, w.busy).Seconds()
}

// excessOfYoung returns the share of the last spans' bytes that young connections have received beyond the mean of
// the older ones.
func (t *connections) excessOfYoung(now time.Time) float64 {
	var young, old struct{ count, bytes float64 }
	for _, c := range t.byID {
		if now.Sub(c.active) >= activeFor {
			continue
		}
		group := &old
		if now.Sub(c.born) < startUp {
			group = &young
		}
		group.count++
		group.bytes += float64(c.recent().bytes)
	}
	if old.count < 2 || old.bytes == 0 {
		return 0
	}
	return (young.bytes - young.count*old.bytes/old.count) / (young.bytes + old.bytes)
}
