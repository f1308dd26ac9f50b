package steering

import (
	"net/netip"
	"time"
)

// Verdicts say which edges serve which networks badly: by network, then by the name of the edge. They
// must not be changed. nil is none.
type Verdicts map[netip.Prefix]map[string]Verdict

// Concern reports whether there is a verdict about an edge. All other edges need the notes of such an edge,
// while those of the rest are only for comparison, for which some of them will do.
func (vs Verdicts) Concern(edge string) bool {
	for _, byEdge := range vs {
		if _, ok := byEdge[edge]; ok {
			return true
		}
	}
	return false
}

// A Verdict says which viewers of a network avoid an edge. Each viewer has a fixed lot for each edge,
// from 0 to 100, so all edges pick the same viewers, and no more of them if they ask more often.
type Verdict struct {
	Avoid int  // viewers whose lot is below it are not sent to the edge
	Worse bool // the network stalls more there right now: those viewers also leave

	Well bool // the network has played well there for a while: viewers who left return
	Back int  // and now it is the turn of those whose lot is from Back to Back+returning
}

const (
	step      = 10               // percent of the viewers who leave or return at a time
	leaveStep = 15 * time.Second // between two steps: the load that they cause is announced in the meantime
	backStep  = 30 * time.Second // likewise; those who return have time to stall
	returning = 3 * step         // a viewer has three steps to ask in; one who misses them stays where it is

	// Some viewers stay, since only they can show that the path has healed.
	witnesses            = 10 // addresses
	leastAvoid, maxAvoid = 75, 99

	firstPatience = time.Minute      // for which a path must be well before viewers return
	maxPatience   = 16 * time.Minute // it doubles each time that they return in vain
	unprovenFor   = 5 * time.Minute  // without evidence, after which viewers who begin may try the path
	rememberFor   = 15 * time.Minute // after the last step, for the patience
)

// A trial is the history of one path, from one network to one edge, since it was first found worse.
type trial struct {
	Verdict
	most     int           // addresses that the edge had of the network
	patience time.Duration // see firstPatience
	eased    bool          // Avoid has fallen since the path was last worse

	stepped   time.Time // the latest step
	lastWorse time.Time
	wellSince time.Time // zero: it is not well
}

// weigh takes the latest numbers of the path and of the same network on the other edges, and whether one of
// those has room.
func (t *trial) weigh(now time.Time, here, others Tally, room bool) {
	t.Worse = here.worseThan(others)
	if t.Worse || !here.wellBeside(others) {
		t.wellSince = time.Time{}
	} else if t.wellSince.IsZero() {
		t.wellSince = now
	}
	t.Well = !t.wellSince.IsZero() && now.Sub(t.wellSince) >= t.patience
	switch since := now.Sub(t.stepped); {
	case t.Worse:
		if !room && t.Avoid > 0 {
			t.stepped = now
		}
		t.tighten(now, here.Addresses)
	case since < backStep:
	case t.Well && t.Back > -returning: // below 0 so that the last viewers have their three steps too
		t.Back -= step
		t.Avoid, t.eased, t.stepped = max(min(t.Avoid, t.Back), 0), true, now
	case t.Avoid > 0 && now.Sub(t.lastWorse) >= unprovenFor && t.wellSince.IsZero():
		t.Avoid, t.eased, t.stepped = max(t.Avoid-step, 0), true, now
	}
}

// tighten makes more viewers avoid a path that is worse, if it is time for a step.
func (t *trial) tighten(now time.Time, addresses int) {
	if t.eased {
		t.patience, t.eased = min(2*t.patience, maxPatience), false
	}
	t.most, t.lastWorse = max(t.most, addresses), now
	if limit := min(max(100-100*witnesses/t.most, leastAvoid), maxAvoid); t.Avoid < limit && now.Sub(t.stepped) >= leaveStep {
		t.Avoid, t.stepped = min(t.Avoid+step, limit), now
	}
	t.Back = max(t.Back, t.Avoid)
}

// over reports whether the trial can be forgotten.
func (t *trial) over(now time.Time) bool { return t.Avoid == 0 && now.Sub(t.stepped) > rememberFor }
