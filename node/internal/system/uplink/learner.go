package uplink

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	minLimit  = 2e6 / 8 // bytes a second; a slower line is a viewer's
	maxRounds = 240
	// A variation needs minGroups values. Larger groups of rounds than maxGroup would hide the pauses between segments.
	minGroups, maxGroup = 6, 3

	// Viewers fall behind together if for fullAfter a third of all are behind, at least minSlowed and a sixth of all are
	// slowed, and the total rate stays within steadiness. Those who join a full link are behind, but not slowed.
	steadiness = 0.12
	minSlowed  = 6
	fullAfter  = 3 * time.Second
	fullFor    = 5 * time.Second // it is reported for so long afterwards

	// On a plateau the total rate stays within flatness, while crowding times as many connections wait in some rounds
	// as in others. With lines of their own, more of them would receive more.
	flatness   = 0.07
	crowding   = 1.8
	minWaiting = 5
	// The sharers grow less, since TCP shares a full link unevenly. But if they are below minSharing of those who wait,
	// most bytes get through quickly.
	sharing    = 1.4
	minSharing = 0.2
	// A plateau that is shorter than longPlateau may be chance, so it must also be the highest rate of all rounds,
	// and vary by at most roundFlatness for each of its own.
	roundFlatness = 0.006
	longPlateau   = 5 * time.Second
	aboveLimit    = 1.15

	// A limit is dropped when the rate is refuted times as high, or after keepFor without a confirmation. From
	// probeAfter on it grows by probeGrowth a second while probeShare of it is in use, since the link may have grown.
	refuted     = 1.5
	keepFor     = 6 * time.Hour
	probeAfter  = time.Minute
	probeGrowth = 0.002
	probeShare  = 0.65

	// Rounds teach nothing if one address has more than homeShare of their waiting: the limit may be that of its own line.
	homeShare = 0.4
)

// plateauLengths are the numbers of rounds in which a plateau is looked for.
var plateauLengths = [...]int{96, 48, 24, 12, 8, 6}

// A learner infers the limit of a link that viewers share.
type learner struct {
	limit  float64 // bytes a second; 0: not known
	behind float64 // as in Reading

	rounds    rounds
	confirmed time.Time // when the link was last at its limit
	keptUp    time.Time // when viewers last did not fall behind together
	full      time.Time // when they last had for fullAfter
}

// add learns from one more round.
func (l *learner) add(r round) {
	l.rounds = append(l.rounds[max(0, len(l.rounds)+1-maxRounds):], r)
	if r.behind < r.active/3 || r.slowed < max(minSlowed, r.active/6) {
		l.keptUp = r.at
	}
	if r.at.Sub(l.full) >= fullFor {
		l.behind = 0
	}
	last := l.rounds.last(max(fullAfter, 3*r.length)) // one long round would always seem steady
	if r.at.Sub(l.keptUp) >= fullAfter && last.areFull() {
		l.behind, l.full = float64(r.behind)/float64(r.active), r.at
		l.confirm(r, last)
	} else if plateau := l.plateau(); plateau != nil {
		l.confirm(r, plateau)
	} else if l.limit > 0 {
		l.doubt(r)
	}
}

// confirm takes the rate of some rounds for the limit. The last of them is r.
func (l *learner) confirm(r round, full rounds) {
	l.limit, l.confirmed = full.rate(carried), r.at
}

// plateau returns the latest rounds if they are one; or nil.
func (l *learner) plateau() rounds {
	for _, n := range plateauLengths {
		if n > len(l.rounds) {
			continue
		}
		last := l.rounds[len(l.rounds)-n:]
		// Viewers' bytes lack what other nodes receive, and some cards count theirs only once a second.
		if !last.areViewers() || !last.isPlateau(delivered) && !last.isPlateau(carried) {
			continue
		}
		if last.length() >= longPlateau || l.rounds.peak() <= aboveLimit*last.rate(carried) {
			return last
		}
	}
	return nil
}

// doubt raises or drops a limit that a round has not confirmed.
func (l *learner) doubt(r round) {
	age := r.at.Sub(l.confirmed)
	if age > keepFor || l.rounds.last(time.Second).rate(carried) > refuted*l.limit {
		l.limit = 0
		return
	}
	l.limit = max(l.limit, l.rounds.last(2*time.Second).rate(carried))
	if age > probeAfter && l.rounds.last(activeFor).rate(carried) > probeShare*l.limit {
		l.limit *= 1 + probeGrowth*r.length.Seconds()
	}
}

// rounds follow each other, the oldest first.
type rounds []round

// A quantity is something that adds up over rounds.
type quantity func(*round) float64

func carried(r *round) float64   { return r.carried }
func delivered(r *round) float64 { return r.delivered + r.rest }
func wanted(r *round) float64    { return r.wanted }
func waiting(r *round) float64   { return r.waiting * r.length.Seconds() }
func oneHome(r *round) float64   { return r.oneHome * r.length.Seconds() }
func sharers(r *round) float64   { return r.sharers * r.length.Seconds() }

func (rs rounds) length() (sum time.Duration) {
	for i := range rs {
		sum += rs[i].length
	}
	return sum
}

// rate returns the mean of a quantity for one second.
func (rs rounds) rate(of quantity) float64 {
	sum := 0.0
	for i := range rs {
		sum += of(&rs[i])
	}
	return sum / rs.length().Seconds()
}

// last returns the latest rounds that cover about d.
func (rs rounds) last(d time.Duration) rounds {
	from := len(rs)
	for from > 0 && d > interval/2 {
		from--
		d -= rs[from].length
	}
	return rs[from:]
}

// peak returns the highest rate that the interface has carried for a second.
func (rs rounds) peak() (most float64) {
	for i := range rs {
		most = max(most, rs[:i+1].last(time.Second).rate(carried))
	}
	return most
}

// areViewers reports whether the interface has carried enough to learn from, and mostly for viewers of several
// households who read it.
func (rs rounds) areViewers() bool {
	all := rs.rate(carried)
	return all >= minLimit && rs.rate(wanted) >= all/2 && rs.rate(oneHome) <= homeShare*rs.rate(waiting)
}

func (rs rounds) areFull() bool {
	return rs.areViewers() && rs.rate(sharers) >= minSharing*rs.rate(waiting) &&
		min(rs.variation(delivered), rs.variation(carried)) <= steadiness
}

// variation returns the standard deviation of a rate, as a share of its mean. Many rounds are compared in groups,
// since a busy machine reads its sockets at uneven times.
func (rs rounds) variation(of quantity) float64 {
	mean, variance := rs.rate(of), 0.0
	for group := range slices.Chunk(rs, min(max(1, len(rs)/minGroups), maxGroup)) {
		deviation := group.rate(of)/mean - 1
		variance += deviation * deviation * float64(len(group)) / float64(len(rs))
	}
	return math.Sqrt(variance)
}

func (rs rounds) isPlateau(of quantity) bool {
	if rs.variation(of) > min(flatness, roundFlatness*float64(len(rs))) {
		return false
	}
	sorted := slices.Clone(rs)
	slices.SortFunc(sorted, func(a, b round) int { return cmp.Compare(a.waiting, b.waiting) })
	few, many := sorted[:len(rs)/3], sorted[len(rs)-len(rs)/3:]
	// Slow viewers who come and go beside fast ones change how many wait, but hardly the sharers.
	return many.rate(waiting) >= max(minWaiting, crowding*few.rate(waiting)) &&
		many.rate(sharers) >= max(minWaiting/2.0, sharing*few.rate(sharers), minSharing*many.rate(waiting)) &&
		math.Abs(many.rate(of)-few.rate(of)) <= flatness*rs.rate(of)
}
