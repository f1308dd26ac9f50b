// Package steering decides which edge a viewer should play from, for redirects and for content steering.
//
// Viewers who play well are left alone: new edges and free capacity are for viewers who begin. They
// move only if their edge is about to stop or is full, and from a full one only as many as are too
// many; or, a tenth at a time, if their network stalls more there than on other edges (see [Judge]).
// They move to an edge with free capacity, so that they need not move again. The package does no I/O,
// does not read the clock, and stores nothing about viewers: each says where it is.
//
// # Paths between an edge and a network
//
// A path is bad if all of this holds:
//
//   - At least five of the network's addresses stall on that edge.
//   - The share that stalls is 10 percentage points higher than on the other edges, and 1.5 times as high.
//   - Chance explains that less than once in 10,000 times (Fisher's exact test).
//
// A path is good if at least three addresses report, and their stalling share is below 25 % and less than 5
// points above the other edges'. One stalling address is disregarded.
//
// While five or more of a network's addresses, and a tenth of them, stall on some edge, and until its
// viewers are back, each edge sends every other one a gossip packet every 3 s, with at most 1 KiB of
// counts. In a large cluster it sends that to 64 others, and to all only while its own path is on trial.
//
// A viewer's turn to return lasts 90 s. It misses the turn if steering.ttl is too long for that, or the
// former edge is at 80 %.
//
// # Where a player is sent
//
//   - One that starts: to an edge of its zone, drawn by free capacity; to another zone if all are at 90 %
//     load.
//   - One that plays well: nowhere, even if edges are added.
//   - One that plays from a drained, stopping or dead edge: to another.
//   - One that plays from an edge at 90 %: to one with room; only enough players move to bring the edge to
//     80 %.
//   - One that was sent to another zone: home, a tenth at a time, once an edge there is below 50 %.
//   - One that asks an edge that does not know the player's edge, or is cut off from most others: nowhere.
//
// An autoscaled edge may vanish, so it ranks behind all lasting ones that respond and are open, even full ones. Its
// players return to a lasting edge with room, a tenth at a time. It gets segments instead, by its [Share].
//
// # When a starting player is redirected
//
// The edge draws another in the same way, and hands the player over if:
//
//   - It would refuse the player, or is drained.
//   - It is at 90 %, and the other is not.
//   - The other is in the zone that serves the player, and it is not.
//   - It is at 50 % or more, and the other is as near and 10 points lower.
//
// Only the first two move a player again whom another edge has sent.
//
// # Where a player falls back to
//
// A player whose edge is silent cannot tell whether the whole zone is, and each dead edge that it tries costs
// it a timeout. So the second and the fourth edge of its list are of other zones than the first. They are drawn
// by free capacity for each viewer, so the viewers of a lost edge spread. If no edge of another zone has room,
// the best of them ends the list.
package steering

import (
	"cmp"
	"math"
	"net/netip"
	"slices"

	"github.com/cespare/xxhash/v2"

	"weir/internal/protocol/threshold"
)

// An Edge is one that viewers can be sent to.
type Edge struct {
	Name   string
	Run    string // identifies this start of the edge: letters and digits
	Host   string // replaces the host in a URL
	Zone   string
	Weight int  // its capacity relative to others, 1 to 1000
	Lacks  int  // percent of its weight that do not count yet, after a start
	Used   int  // percent of its capacity in use; above 100 if viewers stall
	Closed bool // it has gone, is about to stop, or an operator drained it
	Silent bool // other edges cannot reach it at the moment

	Autoscaled bool // it may vanish
}

// IsFull reports whether the edge should get no further viewers.
func (e *Edge) IsFull() bool { return e.Used >= full }

func isLasting(e Edge) bool { return !e.Autoscaled && !e.Closed && !e.Silent }

// The thresholds in percent, as edges announce their load.
const (
	full  = int(100 * threshold.EdgeFull)
	ample = int(100 * threshold.EdgeAmple)
	roomy = int(100 * threshold.EdgeRoomy)
)

// A Viewer is a player that asks where to play.
type Viewer struct {
	Key  uint64  // identifies the player: the same for each request
	At   string  // the edge that it plays from; "": not one of these
	Zone string  // the one that serves its address, or else that of the edge that it came to first
	Coin float64 // random, from 0 to 1, new for each request

	Network netip.Prefix // as in [Tally]
	Left    string       // the edge that it left because of stalls; "": none

	hasLasting bool // an edge that is not autoscaled could serve it
}

// A Reason is why a viewer is sent to an edge.
type Reason uint8

// The reasons.
const (
	Placed  Reason = iota // it begins, and goes where there is free capacity
	Stays                 // it plays well where it is
	Gone                  // its edge has gone, or is about to stop
	Unknown               // its edge was never seen here: it may stay
	Full                  // its edge is overloaded
	Home                  // there is free capacity in its own zone again
	Stalls                // its network stalls more on its edge than on others
	Healed                // its network plays well again on the edge that it left
	reasons
)

// Reasons returns all reasons.
func Reasons() []Reason {
	all := make([]Reason, reasons)
	for i := range all {
		all[i] = Reason(i)
	}
	return all
}

func (r Reason) String() string {
	return [...]string{"placed", "stays", "gone", "unknown", "full", "home", "stalls", "healed"}[min(r, reasons-1)]
}

// Tiers rank edges for a viewer, the best first.
const (
	near     = iota // in its zone, with free capacity
	far             // in another zone, with free capacity
	avoided         // with free capacity, but the viewer's network stalls there
	nearFull        // in its zone, full
	farFull
	autoscaled // with free capacity, while there is a lasting edge
	autoscaledFull
	silent
	closed
)

func (v *Viewer) tier(e *Edge) int {
	away := 0
	if e.Zone != v.Zone {
		away = 1
	}
	switch {
	case e.Closed:
		return closed
	case e.Silent:
		return silent
	case e.Autoscaled && v.hasLasting && e.IsFull():
		return autoscaledFull
	case e.Autoscaled && v.hasLasting:
		return autoscaled
	case e.IsFull():
		return nearFull + away
	}
	return near + away
}

// A candidate is an edge as one viewer sees it.
type candidate struct {
	*Edge
	Verdict
	tier  int
	score float64
}

func (a candidate) compare(b candidate) int {
	return cmp.Or(cmp.Compare(a.tier, b.tier), cmp.Compare(b.score, a.score), cmp.Compare(a.Name, b.Name))
}

// hasRoom reports whether viewers may be moved to c for the sake of quality. That stops well before it
// is full, or it would pass them on.
func (c candidate) hasRoom() bool { return c.tier <= far && c.Used < ample }

// Choose returns up to most edges that v should play from, the best first, and the reason for the
// first. The second and the fourth are of other zones than the first, if those have room. Edges that are
// about to stop are only included if there is no other. It returns none if there is none.
func (vs Verdicts) Choose(edges []Edge, v Viewer, most int) ([]*Edge, Reason) {
	v.hasLasting = slices.ContainsFunc(edges, isLasting)
	var room [16]candidate
	ranked, verdicts := room[:0], vs[v.Network]
	var from *Edge
	for i := range edges {
		e := &edges[i]
		if e.Name == v.At {
			from = e
		}
		tier := v.tier(e)
		if len(verdicts) == 0 && i > most+1 && tier > ranked[most].tier {
			continue // no score would put it among the best
		}
		c := candidate{e, verdicts[e.Name], tier, v.score(e)}
		switch {
		case len(verdicts) > 0 || len(ranked) <= most:
			ranked = append(ranked, c)
		case i == most+1 || c.compare(ranked[most]) < 0: // without verdicts only the best count, and sorting hundreds takes long
			ranked = append(ranked, c)
			slices.SortFunc(ranked, candidate.compare)
			ranked = ranked[:most+1]
		}
	}
	slices.SortFunc(ranked, candidate.compare)
	if open := slices.IndexFunc(ranked, func(c candidate) bool { return c.tier == closed }); open > 0 {
		ranked = ranked[:open]
	}
	var refuge, first *Edge
	if len(verdicts) > 0 {
		refuge = v.avoid(ranked)
	}
	why := Placed
	if from != nil {
		why = v.leaves(from, ranked[0])
		if why == Stays {
			first, why = v.movesByQuality(from, verdicts[from.Name], refuge, ranked)
		}
	} else if v.At != "" {
		why = Unknown
	}
	chosen := make([]*Edge, 0, min(most, len(ranked)+1))
	if first != nil {
		chosen = append(chosen, first)
	}
	for _, c := range ranked {
		if len(chosen) < most && c.Edge != first {
			chosen = append(chosen, c.Edge)
		}
	}
	if len(chosen) < 2 {
		return chosen, why
	}
	if refuge == nil {
		verdicts = nil // as in avoid
	}
	return withSpares(chosen, v.spares(edges, chosen[0].Zone, verdicts)), why
}

// IsNear reports whether e is in v's zone, has free capacity, and is not one that v avoids.
func (vs Verdicts) IsNear(e *Edge, v Viewer) bool {
	return v.tier(e) == near && v.lot(e) >= vs[v.Network][e.Name].Avoid
}

// spares returns the two best edges for v outside a zone, of those that respond and are not about to stop.
// One that is missing has no Edge.
func (v *Viewer) spares(edges []Edge, zone string, verdicts map[string]Verdict) [2]candidate {
	best := [2]candidate{{tier: silent}, {tier: silent}}
	for i := range edges {
		e := &edges[i]
		tier := v.tier(e)
		if len(verdicts) > 0 && v.lot(e) < verdicts[e.Name].Avoid {
			tier = max(tier, avoided)
		}
		if e.Zone == zone || tier >= silent || tier > best[1].tier {
			continue
		}
		switch c := (candidate{Edge: e, tier: tier, score: v.score(e)}); {
		case best[0].Edge == nil || c.compare(best[0]) < 0:
			best[0], best[1] = c, best[0]
		case best[1].Edge == nil || c.compare(best[1]) < 0:
			best[1] = c
		}
	}
	return best
}

// withSpares moves the spares that have room forward to the second and the fourth place. If neither has, it
// makes sure that the list names the better one. The list keeps its length.
func withSpares(chosen []*Edge, spares [2]candidate) []*Edge {
	last := len(chosen) - 1
	for i, spare := range spares {
		position := 2*i + 1
		if i == 0 && spare.tier > far {
			position = last
		}
		if spare.Edge == nil || position > last || i > 0 && spare.tier > far {
			break
		}
		from := slices.Index(chosen, spare.Edge)
		if from < 0 {
			from = last
		}
		if from >= position {
			copy(chosen[position+1:], chosen[position:from])
			chosen[position] = spare.Edge
		}
	}
	return chosen
}

// avoid moves the edges that v avoids behind the others with free capacity, and returns the best edge
// that has room and is good for its network. If there is none it changes nothing: a bad path is better
// than a full edge.
func (v *Viewer) avoid(ranked []candidate) (refuge *Edge) {
	i := slices.IndexFunc(ranked, func(c candidate) bool { return c.hasRoom() && c.Avoid == 0 })
	if i < 0 {
		return nil
	}
	refuge = ranked[i].Edge
	for i := range ranked {
		if c := &ranked[i]; v.lot(c.Edge) < c.Avoid {
			c.tier = max(c.tier, avoided)
		}
	}
	slices.SortFunc(ranked, candidate.compare)
	return refuge
}

// movesByQuality returns where a viewer plays whom load does not move, and why. verdict is that of from.
func (v *Viewer) movesByQuality(from *Edge, verdict Verdict, refuge *Edge, ranked []candidate) (*Edge, Reason) {
	if refuge != nil && verdict.Worse && v.lot(from) < verdict.Avoid {
		return refuge, Stalls
	}
	for _, c := range ranked {
		if c.Name == v.Left && c.Edge != from && c.Well && c.hasRoom() && c.tier <= v.tier(from) {
			if lot := v.lot(c.Edge); lot >= max(c.Back, c.Avoid) && lot < c.Back+returning {
				return c.Edge, Healed
			}
		}
	}
	return from, Stays
}

// leaves returns why load moves a viewer from its edge to the best one, or that it stays.
func (v *Viewer) leaves(from *Edge, best candidate) Reason {
	switch now, tier := v.tier(from), best.tier; {
	case now == closed && tier < closed:
		return Gone
	case from.IsFull() && now < silent && !best.IsFull() && tier < now:
		// So many viewers move that the rest fits, if each asks once before this load is outdated.
		if v.Coin < float64(from.Used-ample)/float64(from.Used) {
			return Full
		}
	case now == autoscaled && best.hasRoom() && v.Coin < 0.1:
		return Home
	case now == far && tier == near && best.Used < roomy && best.Avoid == 0 && v.Coin < 0.1:
		return Home // a few at a time, so that the load they cause is announced in the meantime
	}
	return Stays
}

// score returns the weight of e for v by weighted rendezvous hashing: edges get viewers in
// proportion to their free capacity, and a change at one edge moves no viewer between two others.
// An edge whose weight does not count yet still has some score: in a new cluster that is true of
// all.
func (v *Viewer) score(e *Edge) float64 {
	left := float64(e.Weight) * float64(101-min(e.Lacks, 100)) * float64(max(full-e.Used, 1))
	return -left / math.Log((float64(v.hash(e)>>11)+0.5)/(1<<53))
}

// lot returns the viewer's lot for e, from 0 to 99: see [Verdict]. It is made of the bits that hardly
// count in the score.
func (v *Viewer) lot(e *Edge) int { return int(uint32(v.hash(e)) % 100) }

func (v *Viewer) hash(e *Edge) uint64 {
	x := (v.Key ^ xxhash.Sum64String(e.Name)) * 0x9e3779b97f4a7c15
	x ^= x >> 32
	x *= 0xd6e8feb86659fd93
	return x ^ x>>32
}
