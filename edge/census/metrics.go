package census

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/history"
	"weir/internal/base/metric"
)

// diskFaults count how viewers.dir has failed.
type diskFaults struct{ read, write, timeout prometheus.Counter }

func newDiskFaults(reg prometheus.Registerer) diskFaults {
	v := metric.With(reg).CounterVec("weir_viewers_disk_faults_total",
		"Failures to read or save the day totals or the history of viewers, and each 30 s for which their disk has not responded.", "kind")
	return diskFaults{v.WithLabelValues("read"), v.WithLabelValues("write"), v.WithLabelValues("timeout")}
}

func measureShelf(reg prometheus.Registerer, s *history.Shelf) {
	metric.With(reg).GaugeFunc("weir_viewers_history_bytes", "The most that this edge's history of viewers takes of its disk, or without one of its memory.",
		func() float64 { return float64(s.Status().Bytes) })
	metric.With(reg).GaugeFunc("weir_viewers_history_outdated_files", "Files of the history that are still in the clear, or under a former key.",
		func() float64 { return float64(s.Outdated()) })
}
