package steering

import (
	"math"
	"time"

	"weir/internal/protocol/threshold"
)

const (
	// shareShows is how long an edge's load in gossip takes to show that its share was cut. See [Gauge].
	shareShows = pause + 2*time.Second
	// saturatedDemand stands for the load, in percent, of an edge that sends all that it can, which hides how much is wanted.
	saturatedDemand = 130
	// shareAim is the load, in percent, for which a share is cut or raised.
	shareAim = int(100 * threshold.Planned)
)

// A Share is the percentage of viewers whose segments an autoscaled edge accepts. It falls before the edge is full, since
// the load shows a surge some seconds late, and rises while the edge has room. A draw by free capacity would not do: it is
// repeated for each segment, so all viewers would swing between the edges. The zero value is that of an edge that has just
// appeared.
type Share struct {
	Percent int

	uncut   int // Percent before the cuts that the load does not show yet; 0: there are none
	changed time.Time
}

// Follow takes the load that the edge has announced.
func (s *Share) Follow(now time.Time, used int) {
	since := now.Sub(s.changed)
	switch {
	case used >= ample:
		if s.uncut == 0 || since >= shareShows {
			s.uncut, s.changed = s.Percent, now
		}
		if used > Refusing {
			used = max(used, saturatedDemand)
		}
		if cut := s.uncut * shareAim / used; cut < s.Percent {
			s.Percent, s.changed = cut, now
		}
	case s.changed.IsZero():
		*s = Share{Percent: 100, changed: now}
	case since >= pause && s.Percent < 100:
		raised := max(s.Percent*shareAim/max(used, shareAim/2), s.Percent+tenth/2)
		*s = Share{Percent: min(raised, 100), changed: now}
	}
}

// Hold keeps the share at most at a percentage. An edge that gets no viewers has room whatever its share, so that must not
// raise it.
func (s *Share) Hold(now time.Time, most int) {
	if s.Percent >= most {
		*s = Share{Percent: most, changed: now}
	}
}

// FirstShare returns the share with which a lasting edge begins to use the autoscaled ones, by the sums of the weights of
// both kinds. Lasting edges fill evenly, so all may make their first move in the same second. Those moves together then
// leave the autoscaled edges half empty, which is the margin for viewers who start before the load shows.
func FirstShare(lasting, autoscaled int) int {
	moved := (threshold.CDNMove - threshold.CDNReturn) * float64(max(lasting, 1))
	return int(math.Ceil(100 * min(1, threshold.EdgeRoomy*float64(autoscaled)/moved)))
}

// IsWithin reports whether v is among the viewers whom an edge with a share accepts. A viewer has one lot for all edges.
// With a lot for each, full edges would only swap their viewers.
func (v *Viewer) IsWithin(share int) bool { return v.lot(&Edge{}) < share }

// Rank returns v's draw of an edge for their segments, which is above 0. Each edge ranks highest for viewers in proportion
// to its weight.
func (v *Viewer) Rank(e *Edge) float64 {
	idle := *e
	idle.Used = 0
	return v.score(&idle)
}
