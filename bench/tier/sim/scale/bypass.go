package scale

import (
	"strings"
	"time"

	"weir/edge/cdn"
)

// How weir's player loads from its edge what a CDN holds up, after ui/src/player/failover/bypass.ts.
const cdnPatience, bypassFor = 1500 * time.Millisecond, 5 * time.Second

// watchCDN repeats a request at the edge if the CDN has not responded in time. The player first asks the edge for the time.
// It begins to watch only when it plays.
func (r *request) watchCDN() {
	p, w := r.p, r.p.w
	if !p.isWeir() || p.until == 0 {
		return
	}
	w.after(cdnPatience+w.ViewerTrip, func() {
		if r.over || r.responded > 0 || p.media.edge == nil || p.media.edge.lost() {
			return
		}
		r.over = true
		p.bypassesUntil = w.now + bypassFor
		w.record.add(Bypasses, w.Party)
		w.after(w.ViewerTrip, r.another().send) // hls.js starts again with the playlist
	})
}

// bypassCDN turns a request for a segment to the edge itself, if the player does that now.
func (r *request) bypassCDN() {
	if r.p.w.now < r.p.bypassesUntil && isSegment(r.target) {
		r.target = pathOf(strings.TrimPrefix(r.target, cdnURL)) + "?" + cdn.Direct
	}
}
