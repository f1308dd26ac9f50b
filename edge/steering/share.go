package steering

import "time"

const (
	// shareShows is how long an edge's load in gossip takes to show that its share has changed.
	shareShows = 6 * time.Second
	// shareAim is the load, in percent, for which a share is cut or raised.
	shareAim = ample - tenth/2
)

// A Share is the percentage of viewers whose segments an autoscaled edge accepts. It falls while the edge is full, and
// rises while that has room. A draw by free capacity would not do: it is repeated for each segment, so all viewers would
// swing between the edges. The zero value is that of an edge that has just appeared.
type Share struct {
	Percent int

	used    int // at the last call
	changed time.Time
}

// Follow takes the load that the edge has announced.
func (s *Share) Follow(now time.Time, used int) {
	before, since := s.used, now.Sub(s.changed)
	s.used = used
	switch {
	case s.changed.IsZero() && used < ample:
		s.Percent = 100
	case used >= full && (since >= shareShows || used > max(before, Refusing) || before < full):
		s.Percent = s.Percent * shareAim / used
	case used < ample && since >= pause && s.Percent < 100:
		s.Percent = min(max(s.Percent*shareAim/max(used, shareAim/2), s.Percent+tenth/2), 100)
	default:
		return
	}
	s.changed = now
}

// Rank returns how well an edge with a share suits v for their segments; 0: it does not accept them. The edges of their
// zone rank above all others, and each gets viewers in proportion to its weight.
func (v *Viewer) Rank(e *Edge, share int) float64 {
	if v.lot(e) >= share {
		return 0
	}
	idle := *e
	idle.Used = 0
	if e.Zone == v.Zone {
		return 1 + v.score(&idle)
	}
	return 1 - 1/(1+v.score(&idle))
}
