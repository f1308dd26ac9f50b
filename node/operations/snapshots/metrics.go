package snapshots

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// The destinations of snapshots.
const (
	destinationLocal  = "local"
	destinationDir    = "dir"
	destinationBucket = "s3"
)

type metrics struct {
	newest, bytes *prometheus.GaugeVec
	failures      *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) metrics {
	with := metric.With(reg)
	m := metrics{
		newest:   with.GaugeVec("weir_snapshot_newest_timestamp_seconds", "When the newest snapshot in a place was made, or 0.", "place"),
		bytes:    with.GaugeVec("weir_snapshot_bytes", "The size of the snapshots in a place.", "place"),
		failures: with.CounterVec("weir_snapshot_failures_total", "Attempts to make or to copy a snapshot that have failed, by place.", "place"),
	}
	for _, destination := range []string{destinationLocal, destinationDir, destinationBucket} {
		m.note(destination, time.Time{}, nil)
	}
	return m
}

func (m metrics) note(destination string, newest time.Time, all []file) {
	var total int64
	for _, f := range all {
		total += f.size
	}
	m.newest.WithLabelValues(destination).Set(float64(max(0, newest.Unix())))
	m.bytes.WithLabelValues(destination).Set(float64(total))
}

// exportRisks exports what would keep the copies from helping after a loss.
func (k *Keeper) exportRisks(reg prometheus.Registerer) {
	for cause, holds := range map[string]func() bool{
		"unconfirmed_key": func() bool { return len(k.keyWarnings()) > 0 },
		"empty_state":     func() bool { return k.formerStock() != nil },
		"same_disk":       func() bool { return slices.ContainsFunc(k.copiers, (*copier).isOnOwnDisk) },
	} {
		metric.With(reg).Labelled(prometheus.Labels{"cause": cause}).GaugeFunc("weir_snapshot_risk",
			"1 while a cause would keep the copies of snapshots from helping after a loss.", func() float64 {
				if holds() {
					return 1
				}
				return 0
			})
	}
}
