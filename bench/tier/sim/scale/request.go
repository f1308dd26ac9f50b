package scale

import (
	"math"
	"strings"
	"time"
)

// handshakeTrips is the round trips of the first request on a connection, with those of TCP and TLS 1.3.
const handshakeTrips = 3

// A request is one try of a player: the handshakes, the round trip, the processor, weir's edge, and the link.
type request struct {
	p      *player
	c      *connection
	edge   *edgeNode
	target string
	done   func(*answer)
	retry  bool
	over   bool // it has ended, or its body is being sent: the time-out is for the header

	began, responded time.Duration
	sending          bool    // its body is on the edge's link
	bytes, end       float64 // of that transfer
}

func (r *request) send() {
	w, c := r.p.w, r.c
	if c.edge == nil {
		c.edge = r.p.resolve()
	}
	r.edge, r.began = c.edge, w.now
	trips, work := 1.0, cpuPerRequest
	if !c.open {
		c.open, trips, work = true, handshakeTrips, cpuPerHandshake
	}
	if !c.warm && isSegment(r.target) {
		c.warm, trips = true, trips+math.Floor(math.Log2(1+w.Line/8*w.ViewerTrip.Seconds()/firstFlight))
	}
	w.after(time.Duration(trips*float64(w.ViewerTrip))+r.edge.charge(work*float64(w.Party)), r.arrive)
}

func (r *request) sendRetry() {
	(&request{p: r.p, c: r.c, target: r.target, done: r.done, retry: true}).send()
}

// follow repeats the request where a redirect says, from where the player then goes on.
func (r *request) follow(location string) {
	host, target, _ := strings.Cut(strings.TrimPrefix(location, "https://"), "/")
	*r.c = connection{edge: r.p.w.hosts[host]}
	(&request{p: r.p, c: r.c, target: "/" + target, done: r.done, retry: r.retry}).send()
}

func (r *request) arrive() {
	p, c, e := r.p, r.c, r.edge
	if e.lost() {
		r.lost()
		return
	}
	e.waiting += p.w.Party
	var answered bool
	switch {
	case c == &p.entry:
		answered = e.ask(p.address, commonName, r.target, r.respond)
	case c.admitted && c.edge == e:
		answered = e.join(r)
	default:
		answered = e.ask(p.address, e.name, r.target, r.respond)
	}
	if !answered {
		p.w.after(playerTimeout, func() { r.finish(timedOut) })
	}
}

func (r *request) respond(a *answer) {
	e, party := r.edge, r.p.w.Party
	e.waiting -= party
	switch {
	case r.over:
	case e.lost():
		r.lost()
	case a.bytes <= firstFlight:
		e.sent.Add(int64(a.bytes * float64(party)))
		r.finish(a)
	default:
		r.transfer(a)
	}
}

// transfer sends a body over the edge's link.
func (r *request) transfer(a *answer) {
	p, w := r.p, r.p.w
	r.over, r.sending = true, true
	r.responded, r.bytes = w.now, a.bytes
	r.end = r.edge.viewers.add(a.bytes, float64(w.Party), r, func() {
		r.over, r.sending = false, false
		if r.edge.lost() {
			r.lost()
		} else {
			r.finish(a)
		}
	})
	if isSegment(r.target) && p.until > 0 && p.variant < len(w.ladder)-1 {
		w.after(max(tick, r.began+segmentDuration/2-w.now), r.watchPace)
	}
}

// lost ends a request to a machine that is lost, after as long as the player takes to notice.
func (r *request) lost() {
	if w := r.p.w; w.scenario.Silent {
		w.after(playerTimeout, func() { r.finish(timedOut) })
		if w.Player == Weir && r.c == &r.p.media {
			r.suspect()
		}
	} else {
		w.after(tick, func() { r.finish(reset) })
	}
}

func (r *request) finish(a *answer) {
	if r.over {
		return
	}
	p, c, e := r.p, r.c, r.edge
	r.over = true
	if a.location != "" {
		r.follow(a.location)
		return
	}
	if a.failure != "" {
		// After an error response a real player asks the same address again, unless steering has named another.
		if !a.refused || c == &p.media && len(p.others) > 0 {
			p.leave(c, e)
		}
		if !r.retry {
			r.sendRetry()
			return
		}
	} else if isSegment(r.target) {
		p.throughput.add(a.bytes, p.w.now-r.began-p.w.ViewerTrip)
	} else if !c.admitted && c.edge == e && c == &p.media && a.listing != nil {
		c.admitted, e.regulars[p.channel] = true, p.address
	}
	p.w.record.request(r.retry, a)
	r.done(a)
}
