package metric

import "github.com/prometheus/client_golang/prometheus"

// Tentative registers the collectors of a part that may be discarded before it runs. Without Undo, the gauges of the
// discarded part would stand in for those of its successor.
type Tentative struct {
	prometheus.Registerer
	added []prometheus.Collector
}

// Register implements [prometheus.Registerer].
func (t *Tentative) Register(c prometheus.Collector) error {
	err := t.Registerer.Register(c)
	if err == nil {
		t.added = append(t.added, c)
	}
	return err
}

// Undo unregisters what Register has added.
func (t *Tentative) Undo() {
	for _, c := range t.added {
		t.Unregister(c)
	}
}
