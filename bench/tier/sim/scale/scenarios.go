package scale

import "time"

const (
	// matchStay is how long a viewer of a match watches on average, so that a quarter of them change in its two hours.
	matchStay = 4 * matchLength

	// aftermath is how long a run goes on after the loss of a zone.
	aftermath = 90 * time.Second
)

// Match returns the scenario of make scale: half of the viewers arrive in two minutes, and the others in two more. Autoscaled
// edges join between those surges, and leave at the peak. Then an edge, the origin of the match and a zone are lost. Tests make
// the minute shorter. The origin is lost at the instant of a segment.
func Match(viewers int, minute time.Duration) Scenario {
	zone := 15 * minute / 2
	return Scenario{
		Audience: []Level{{0, 0}, {2 * minute, viewers / 2}, {5 * minute / 2, viewers / 2}, {9 * minute / 2, viewers}},
		Scaling:  Scaling{Join: 2 * minute, Drain: 19 * minute / 4, Stop: 21 * minute / 4},
		Losses:   []Loss{{11 * minute / 2, Edge}, {13 * minute / 2, Origin}, {zone, Zone}},
		Stay:     matchStay, Silent: true, Length: zone + aftermath,
	}
}

// LostZone returns a scenario that only loses a zone with the origin of the most popular channel, soon after all viewers have come.
func LostZone(viewers int) Scenario {
	return Scenario{Audience: []Level{{0, 0}, {40 * time.Second, viewers}}, Losses: []Loss{{time.Minute, Zone}},
		Stay: 30 * time.Minute, Silent: true, Length: time.Minute + aftermath}
}

// ScaleIn returns a scenario in which autoscaled edges join while viewers arrive, and leave while all still watch.
func ScaleIn(viewers int, minute time.Duration) Scenario {
	drain := minute + 20*time.Second
	return Scenario{Audience: []Level{{0, 0}, {minute, viewers}}, Scaling: Scaling{Join: time.Second, Drain: drain, Stop: drain + minute/2},
		Stay: matchStay, Silent: true, Length: drain + minute/2 + 15*time.Second}
}

// Suffering returns a scenario in which a mishap happens while subscribers still arrive. The database is dead for the first
// surge of [Match]. The others meet nine tenths of the viewers.
func Suffering(m Mishap, viewers int, minute time.Duration) Scenario {
	s := Scenario{Mishap: m, Stay: matchStay, Silent: true}
	if m == DeadDatabase {
		s.Audience = []Level{{0, 0}, {2 * minute, viewers / 2}}
		s.Length = 2*minute + 10*time.Second
		return s
	}
	most := viewers * 9 / 10
	s.MishapAt = minute + 20*time.Second
	s.Audience = []Level{{0, 0}, {minute, most}, {s.MishapAt, most}, {s.MishapAt + 30*time.Second, viewers}}
	s.Length = s.MishapAt + time.Minute
	return s
}
