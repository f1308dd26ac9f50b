package census

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// diskFaults count how viewers.dir has failed.
type diskFaults struct{ read, write, timeout prometheus.Counter }

func newDiskFaults(reg prometheus.Registerer) diskFaults {
	v := metric.With(reg).CounterVec("weir_viewers_disk_faults_total",
		"Failures to read or save the day totals of viewers, and each 30 s for which their disk has not responded.", "kind")
	return diskFaults{v.WithLabelValues("read"), v.WithLabelValues("write"), v.WithLabelValues("timeout")}
}
