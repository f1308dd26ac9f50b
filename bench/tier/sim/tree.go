package sim

import (
	"errors"
	"fmt"
)

// fanout: the most edges to which a live edge has lately sent one object.
func (w *world) fanout(line) (string, error) {
	most := 0.0
	for _, e := range w.edges {
		most = max(most, e.series("weir_edge_fanout_edges", ""))
	}
	return fmt.Sprintf("an edge sent one object to at most %.0f others", most), nil
}

// relay: the word "owner" then stands for the edge that has relayed most often, other than the one that
// it stood for.
func (w *world) relay(line) (string, error) {
	owner, most := w.owns, 0.0
	for _, e := range w.edges {
		if n := e.series("weir_edge_referrals_total", "accepted"); e.name != owner && n > most {
			w.owns, most = e.name, n
		}
	}
	if most == 0 {
		return "", errors.New("no edge is a relay")
	}
	return "", nil
}

// stalls is the part of audience that does not depend on which edge has become a relay.
func (w *world) stalls(line) (string, error) {
	r := w.stats.Report()
	return fmt.Sprintf("players %d of %d: stalls %d, broken %v", r.Playing, w.swarm, r.Stalls, r.Broken), nil
}

// series returns the value of a live edge's metric, for that value of its label if it has one.
func (e *edgeNode) series(name, label string) float64 {
	families, _ := e.counts.Gather() // what it could not gather shows as 0
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if !e.dead && f.GetName() == name && (label == "" || m.GetLabel()[0].GetValue() == label) {
				return m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	return 0
}
