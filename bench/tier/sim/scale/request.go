package scale

import (
	"math"
	"strings"
	"time"

	"weir/edge/reach"
)

// handshakeTrips is the round trips of the first request on a connection, with those of TCP and TLS 1.3.
const handshakeTrips = 3

// slowStartTrips returns the round trips that a connection loses until it has the speed of the viewer's line.
func (w *world) slowStartTrips() float64 {
	return math.Floor(math.Log2(1 + w.Line/8*w.ViewerTrip.Seconds()/firstFlight))
}

// trips returns how long some round trips to a viewer take.
func (w *world) trips(n float64) time.Duration { return time.Duration(n * float64(w.ViewerTrip)) }

// A request is one try of a player: the handshakes, the round trip, the processor, weir's edge, and the link.
type request struct {
	p      *player
	c      *connection
	edge   *edgeNode // nil: it goes to the CDN
	target string
	call   *apiCall // nil: it is for media, and has the viewer's link
	done   func(*answer)
	listed string // the target at the player's own edge, if that has redirected a segment to an autoscaled one

	repeatable bool // weir's app repeats it at another address if it hangs
	retry      bool
	over       bool // it has ended, or its body is being sent: the time-out is for the header

	began, responded time.Duration
	sending          bool    // its body is on the edge's link
	bytes, end       float64 // of that transfer
}

func (r *request) send() {
	w, c := r.p.w, r.c
	if r.p.left {
		return
	}
	r.bypassCDN()
	if strings.HasPrefix(r.target, cdnURL) {
		r.sendToCDN()
		return
	}
	if c.edge == nil {
		c.edge = r.p.resolve()
	}
	r.edge, r.began = c.edge, w.now
	trips, work := 1.0, cpuPerRequest
	if !c.open {
		c.open, trips, work = true, handshakeTrips, cpuPerHandshake
	}
	if !c.warm && isSegment(r.target) {
		c.warm, trips = true, trips+w.slowStartTrips()
	}
	if r.call != nil {
		work += r.call.cpu
	}
	w.after(w.trips(trips)+r.edge.charge(work*float64(w.Party)), r.arrive)
}

// another returns a further try that has not been sent.
func (r *request) another() *request {
	return &request{p: r.p, c: r.c, target: r.target, call: r.call, done: r.done, listed: r.listed, repeatable: r.repeatable, retry: r.retry}
}

func (r *request) sendRetry() {
	next := r.another()
	next.retry = true
	if r.listed != "" {
		next.c, next.target, next.listed = &r.p.media, r.listed, ""
	}
	next.send()
}

// follow repeats the request where a redirect says. If that is another edge, the player then goes on from there, unless
// it gets only this segment there.
func (r *request) follow(location string) {
	p, w := r.p, r.p.w
	next := r.another()
	next.target, next.call = resolve(r.target, location), nil
	if rest, hasHost := strings.CutPrefix(location, "https://"); hasHost && !strings.HasPrefix(location, cdnURL) {
		host, target, _ := strings.Cut(rest, "/")
		next.target = strings.TrimPrefix("/"+target, p.link)
		switch {
		case strings.Contains(target, reach.SignedSegment):
			next.c, next.listed = p.connectionAsGuest(w.hosts[host]), r.target
		case host != commonName:
			w.record.add(Redirects, w.Party)
			*r.c = connection{edge: w.hosts[host], redirected: true}
		}
	}
	next.send()
}

func (r *request) arrive() {
	p, c, e := r.p, r.c, r.edge
	if e.lost() {
		r.lost()
		return
	}
	e.waiting += p.w.Party
	var answered bool
	if c == &p.media && c.admitted && c.edge == e && !e.treatsApart(r) {
		answered = e.join(r)
	} else {
		answered = e.ask(r.question(), r.respond)
	}
	if !answered {
		p.w.after(playerTimeout, func() { r.finish(timedOut) })
	}
}

func (r *request) question() question {
	q := question{identity: r.p.identity, host: commonName, target: r.target}
	if r.c == &r.p.media || r.listed != "" {
		q.host = r.edge.name
	}
	if r.call != nil {
		q.body, q.gzip = r.call.body, r.c == &r.p.site
	}
	if r.call != nil && r.call.bare || r.listed != "" {
		q.link = ""
	}
	return q
}

func (r *request) respond(a *answer) {
	e, w := r.edge, r.p.w
	e.waiting -= w.Party
	if r.call != nil && a.failure == "" {
		a.bytes = max(a.bytes, r.call.bytes) // no cohort shares the answer to a call
		e.prepare(r.call.makes)
	}
	switch {
	case r.over:
		a.drop()
	case e.lost():
		r.lost()
	case a.bytes <= firstFlight:
		e.sent.Add(int64(a.bytes * float64(w.Party)))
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
	lane := &r.edge.viewers
	if r.call != nil && r.call.optional {
		lane = &r.edge.spare
	}
	r.end = lane.add(a.bytes, float64(w.Party), r, func() {
		r.over, r.sending = false, false
		if r.edge.lost() {
			r.lost()
		} else {
			r.finish(a)
		}
	})
	if isSegment(r.target) && p.until > 0 && p.variant < len(w.ladder)-1 && !p.isIPTV() {
		w.after(max(tick, r.began+segmentDuration/2-w.now), r.watchPace)
	}
}

// lost ends a request to a machine that is lost, after as long as the player takes to notice.
func (r *request) lost() {
	p, w := r.p, r.p.w
	if !w.scenario.Silent {
		w.after(tick, func() { r.finish(reset) })
		return
	}
	w.after(playerTimeout, func() {
		if !r.over {
			r.noteTimeOut()
		}
		r.finish(timedOut)
	})
	switch {
	case !p.isWeir():
	case r.c == &p.media:
		r.suspect()
	case r.repeatable:
		w.after(startPatience, r.seekSite)
	}
}

func (r *request) finish(a *answer) {
	p, c, e := r.p, r.c, r.edge
	isWanted := !r.over && !p.left
	r.over = true
	if isWanted && a.failure != "" {
		p.w.record.explainFailure(p.app, r.target, a, p.w.Party)
	}
	if isWanted && e != nil && e.autoscaled {
		r.countAtAutoscaled(a)
	}
	switch {
	case !isWanted:
		a.drop()
		return
	case a.location != "":
		r.follow(a.location)
		return
	case r.call != nil && r.call.optional:
		r.done(a)
		return
	case a.failure != "":
		r.fail(a)
		return
	case isSegment(r.target):
		p.throughput.add(a.bytes, p.w.now-r.began-p.w.ViewerTrip)
	case !c.admitted && c.edge == e && c == &p.media && a.listing != nil:
		c.admitted = true
		if !isMarked(p.playlist()) {
			e.regulars[following{p.channel, p.app}] = p.identity
		}
	}
	p.noteCeiling(a.ceiling)
	p.w.record.request(r.retry, a)
	r.done(a)
}

// fail retries the request once, if the player does that.
func (r *request) fail(a *answer) {
	p, c, e := r.p, r.c, r.edge
	responded, isMedia := a.status != 0, c == &p.media
	if a.isRefusal() {
		p.w.record.refuse(p)
	}
	// After an error response a real player asks the same address again, unless steering has named another.
	if e != nil && (!responded || isMedia && len(p.others) > 0) {
		p.leave(c, e)
	}
	reopens := p.isIPTV() && e != nil && !responded && r.listed == ""
	waits := p.isWeir() && responded && !isMedia // as Retry-After says
	if !r.retry && !reopens && !waits {
		r.sendRetry()
		return
	}
	p.w.record.request(r.retry, a)
	r.done(a)
}
