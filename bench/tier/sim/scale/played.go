package scale

import (
	"slices"
	"time"
)

// The rest of a match is taken to be like the last so long of its run.
const extrapolatedFrom = 30 * time.Second

// A viewing is how many seconds viewers wanted to watch in all, and for how many of those they saw no video.
type viewing struct {
	wanted            float64
	starting, stalled byApp
	delayed           byDelay // the parts of both that no server can shorten
}

// A byApp has a number for the viewers of each kind of app.
type byApp [apps]float64

func (b byApp) sum() (all float64) {
	for _, n := range b {
		all += n
	}
	return all
}

// played returns the share of the wanted time that had video.
func (v viewing) played() float64 { return 1 - (v.starting.sum()+v.stalled.sum())/v.wanted }

// playedOnceStarted is played for the time after the viewers' first frames.
func (v viewing) playedOnceStarted() float64 { return 1 - v.stalled.sum()/(v.wanted-v.starting.sum()) }

// best returns the share that would be played if viewers lost no time but by some delays.
func (v viewing) best(causes ...delay) float64 {
	lost := 0.0
	for _, cause := range causes {
		lost += v.delayed[cause]
	}
	return 1 - lost/v.wanted
}

// viewing returns that from one whole second to another. A viewer wants to watch from their first request on.
func (r *Result) viewing(from, to time.Duration) (v viewing) {
	for at := from; at < to; at += time.Second {
		v.wanted += float64(r.viewers(at + time.Second/2))
	}
	within := func(waits []Wait) (sums byApp) {
		for _, w := range waits {
			took := max(0, min(to, w.From+w.Took)-max(from, w.From))
			sums[w.app] += took.Seconds() * float64(r.Party)
			for cause, seconds := range w.delayed { // a wait that is partly in the span has so much of each
				v.delayed[cause] += seconds * float64(r.Party) * float64(took) / float64(max(w.Took, 1))
			}
		}
		return sums
	}
	v.starting, v.stalled = within(r.Startups), within(r.Stalls)
	return v
}

// wholeMatch returns the viewing of the run, continued to the length of a match.
func (r *Result) wholeMatch() viewing {
	v, last := r.viewing(0, r.Length), r.viewing(r.Length-extrapolatedFrom, r.Length)
	times := float64(matchLength-r.Length) / float64(extrapolatedFrom)
	v.wanted += times * last.wanted
	for a := range apps {
		v.starting[a] += times * last.starting[a]
		v.stalled[a] += times * last.stalled[a]
	}
	for cause := range delays {
		v.delayed[cause] += times * last.delayed[cause]
	}
	return v
}

// zoneStalls are those after the loss of a zone, by where the players were then. Times are sums for each player, in order.
type zoneStalls struct {
	elsewhere byApp           // players that stalled, and were not in the zone; also those that arrived later
	weir      []time.Duration // of each of weir's players in the zone, also of those that did not stall
	others    []time.Duration // likewise of IPTV apps and stock players
}

func (r *Result) zoneStalls(lost time.Duration) (z zoneStalls) {
	stalled := map[int]time.Duration{}
	for _, w := range r.Stalls {
		if w.From < lost {
			continue
		}
		if _, wasThere := r.InZone[w.Player]; !wasThere && stalled[w.Player] == 0 {
			z.elsewhere[w.app]++
		}
		stalled[w.Player] += w.Took
	}
	for id, isWeir := range r.InZone {
		if isWeir {
			z.weir = append(z.weir, stalled[id])
		} else {
			z.others = append(z.others, stalled[id])
		}
	}
	slices.Sort(z.weir)
	slices.Sort(z.others)
	return z
}

// ofStalled returns the sorted times without the zeros.
func ofStalled(sorted []time.Duration) []time.Duration {
	first, _ := slices.BinarySearch(sorted, 1)
	return sorted[first:]
}
