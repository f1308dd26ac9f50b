package steering

import "slices"

// Refusing is the least [Edge.Used] of an edge that refuses new viewers. Just below it an edge is full, and admits them.
const Refusing = full + 1

// Announced returns the [Edge.Used] of an edge with a load in percent, which tells whether it refuses new viewers.
func Announced(used int, refuses bool) int {
	if refuses {
		return max(used, Refusing)
	}
	return min(used, full)
}

// Keeps reports whether an edge serves a starting viewer of a zone itself, whatever room the others have.
func (e *Edge) Keeps(zone string) bool { return !e.Closed && e.Used < roomy && e.Zone == zone }

// Redirect returns the edge to which self hands a starting viewer, and why; nil: the viewer stays. It draws one of the
// others as [Verdicts.Choose] does, so loads that are out of date still spread a surge. Moved says that another edge has
// sent the viewer here. Redirect overwrites others.
func (vs Verdicts) Redirect(self *Edge, others []Edge, v Viewer, moved bool) (*Edge, Reason) {
	others = slices.DeleteFunc(others, func(e Edge) bool { return e.Closed || e.Used >= Refusing })
	chosen, _ := vs.Choose(others, v, 1)
	if len(chosen) == 0 {
		return nil, Stays
	}
	best := chosen[0]
	here, there := v.tier(self), v.tier(best)
	switch {
	case self.Used >= Refusing: // even an edge that is slow to respond is better
		return best, Full
	case self.Closed && !best.Silent:
		return best, Gone
	case there > far:
	case here > far:
		return best, Full
	case moved:
	case there < here:
		return best, Home
	case there == here && self.Used >= roomy && best.Used+tenth <= self.Used:
		return best, Placed
	}
	return nil, Stays
}
