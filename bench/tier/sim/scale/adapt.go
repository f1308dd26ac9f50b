package scale

import (
	"math"
	"time"
)

// How players choose a variant. The rules and the numbers are those of hls.js 1.7 for live streams.
const (
	// A player switches up to a variant that needs at most upShare of its estimate, and down from one that needs more
	// than downShare.
	upShare, downShare = 0.7, 0.95

	// The half-lives of the two averages of throughput, in time spent loading.
	fastHalfLife, slowHalfLife = 3 * time.Second, 9 * time.Second

	// A download that has taken half of its segment's duration is compared with the buffer this often.
	abandonInterval = 100 * time.Millisecond

	// weir's player keeps a ceiling for so long after an edge has last stated it, as in ui/src/player/ceiling/ceiling.ts.
	ceilingHolds = 10 * time.Second
)

// A throughput estimates a player's bit/s from its downloads. It falls quickly and rises slowly.
type throughput struct{ fast, slow average }

func (t *throughput) add(bytes float64, took time.Duration) {
	took = max(took, tick)
	bitrate := 8 * bytes / took.Seconds()
	t.fast.add(bitrate, took, fastHalfLife)
	t.slow.add(bitrate, took, slowHalfLife)
}

func (t *throughput) estimate() float64 { return min(t.fast.mean(), t.slow.mean()) }

// An average is an exponentially weighted moving average.
type average struct{ sum, weight float64 }

func (a *average) add(value float64, took, halfLife time.Duration) {
	kept := math.Exp2(-took.Seconds() / halfLife.Seconds())
	a.sum = kept*a.sum + (1-kept)*value
	a.weight = kept*a.weight + (1 - kept)
}

func (a *average) mean() float64 { return a.sum / a.weight }

// noteCeiling takes the ceiling of a response, or 0. Other players than weir's ignore it.
func (p *player) noteCeiling(ceiling int64) {
	switch {
	case !p.isWeir():
	case ceiling > 0:
		p.ceiling, p.stated = ceiling, p.w.now
	case p.w.now-p.stated >= ceilingHolds:
		p.ceiling = 0
	}
}

// highest returns the best variant that the edge allows the player.
func (p *player) highest() int { return p.offer.highest(p.ceiling) }

// choose returns the highest variant that the edge and the estimate allow, or else the lowest. An IPTV app never switches.
func (p *player) choose() int {
	if p.isIPTV() {
		return p.variant
	}
	estimate := p.throughput.estimate()
	for i, v := range p.w.ladder {
		share := downShare
		if i < p.variant {
			share = upShare
		}
		if v.bitrate <= share*estimate {
			return max(i, p.highest())
		}
	}
	return len(p.w.ladder) - 1
}

// switchTo goes on in another variant, which first takes its playlist and its init section.
func (p *player) switchTo(variant int) {
	if variant > p.variant {
		p.w.record.stepDown(p.id, p.w.now)
	}
	p.variant = variant
	p.reload()
}

// escape returns a lower variant whose segment would arrive sooner than the rest of one that outlasts the buffer.
func (p *player) escape(rest time.Duration, bitrate float64) (variant int, ok bool) {
	if rest <= p.buffer() {
		return 0, false
	}
	var takes time.Duration
	for i := p.variant + 1; i < len(p.w.ladder); i++ {
		variant = i
		takes = 2*p.w.ViewerTrip + time.Duration(float64(segmentDuration)*p.w.ladder[i].bitrate/bitrate)
		if takes < min(p.buffer(), segmentDuration) {
			break
		}
	}
	return variant, variant > p.variant && takes < rest
}

// watchPace abandons a download for a lower variant if the buffer would end before it.
func (r *request) watchPace() {
	if !r.sending {
		return
	}
	p, w, lane := r.p, r.p.w, &r.edge.viewers
	left := r.end - lane.progress
	if loaded := r.bytes - left; loaded > 0 {
		speed := loaded / (w.now - r.responded).Seconds()
		rest := time.Duration(left / speed * float64(time.Second))
		if variant, ok := p.escape(rest, 8*speed); ok {
			r.sending = false
			lane.remove(r.end, r)
			p.throughput = throughput{}
			p.switchTo(variant)
			return
		}
	}
	w.after(abandonInterval, r.watchPace)
}
