package scale

import "time"

// A delay is a cause of time without video that no server can shorten.
type delay uint8

const (
	silentEdge   delay = iota // the player waits for its own time-out at the lost edge from which it played
	staleDNS                  // it does so at a lost edge that DNS has named
	roundTrips                // as many as a player needs to open a channel, whatever the server does
	firstSegment              // that segment is on the viewer's line, which carries nothing else
	delays
)

// A byDelay has the seconds of each delay.
type byDelay [delays]float64

// The least round trips until a first segment comes. A viewer who arrives needs those of TCP and TLS, and three more: for
// Home and two playlists, or for the login and the two lists of an IPTV app. Such an app needs fewer to open its channel again.
const leastTripsToStart, leastTripsToReopen = handshakeTrips + 3, handshakeTrips

// noteTimeOut counts the part of a time-out, which ends now, in which the viewers saw no video.
func (p *player) noteTimeOut(cause delay) {
	without := p.w.now - max(p.until, p.began)
	p.delayed[cause] += max(0, min(without, playerTimeout)).Seconds()
}

// noteTimeOut counts the time-out of a request to a lost edge, unless playback does not wait for it, or an edge has sent
// the player there.
func (r *request) noteTimeOut() {
	p, c := r.p, r.c
	isAside := r.call != nil && r.call.optional || pathOf(r.target) == pathOf(p.manifest)
	switch {
	case isAside || c.edge != r.edge:
	case c == &p.media && c.admitted:
		p.noteTimeOut(silentEdge)
	case c != &p.media && !c.redirected:
		p.noteTimeOut(staleDNS)
	}
}

// noteFirstSegment counts what it takes to get the first segment of a variant, if the viewers wait for that.
func (p *player) noteFirstSegment(variant int) {
	w, trips := p.w, float64(leastTripsToStart)
	switch {
	case p.until == 0:
	case p.reopened:
		trips = leastTripsToReopen
	default:
		return
	}
	p.reopened = false
	p.delayed[roundTrips] += w.trips(trips).Seconds()
	p.delayed[firstSegment] += w.onLine(w.segmentBytes(variant, p.isIPTV())).Seconds()
}

// onLine returns how long some bytes take on a viewer's line.
func (w *world) onLine(bytes float64) time.Duration {
	return time.Duration(bytes / (w.Line / 8 * payload) * float64(time.Second))
}
