package recording

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// Metrics are those of what is on disk. An origin without a store has them, too: then they stay at zero.
type Metrics struct {
	queue    prometheus.Gauge
	delay    prometheus.Histogram
	lost     prometheus.Counter
	removed  *prometheus.CounterVec
	reads    *prometheus.CounterVec
	verified *prometheus.CounterVec
}

// NewMetrics returns metrics, which are registered unless reg is nil. status returns the state of the store;
// nil: there is none.
func NewMetrics(reg prometheus.Registerer, status func() Status) *Metrics {
	f := metric.With(reg)
	m := &Metrics{
		queue: f.Gauge("weir_store_queue_bytes", "Published media that wait to be on disk, in bytes."),
		delay: f.Histogram("weir_store_delay_seconds", "From a segment's place in the playlist to its being durable.",
			[]float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60}),
		lost: f.Counter("weir_store_lost_total", "Segments that the disk did not take in time: they are lost to DVR and restarts."),
		removed: f.CounterVec("weir_store_removed_bytes_total",
			"Bytes taken away by retention, by why: time, channel (dvr_max), total (max), free (keep_free).", "why"),
		reads:    f.CounterVec("weir_store_reads_total", "Segments read back from disk, by result: ok, damaged, gone, busy, error.", "result"),
		verified: f.CounterVec("weir_store_scrubbed_total", "Segments on disk checked after a start, by result: ok, damaged, gone, error.", "result"),
	}
	if status == nil {
		return m
	}
	for _, result := range []string{"ok", "damaged", "gone", "busy", "error"} {
		m.reads.WithLabelValues(result)
		m.verified.WithLabelValues(result)
	}
	for _, why := range []string{removedByTime, removedByChannel, removedByTotal, removedByFree} {
		m.removed.WithLabelValues(why)
	}
	for s := StateOK; s < States; s++ {
		f.Labelled(prometheus.Labels{"state": s.String()}).GaugeFunc("weir_store_state",
			"1 for the state the disk is in: ok, slow, full, failing.", func() float64 {
				if status().State == s {
					return 1
				}
				return 0
			})
	}
	f.GaugeFunc("weir_store_bytes", "Bytes on disk.", func() float64 { return float64(status().Bytes) })
	f.GaugeFunc("weir_store_free_bytes", "Bytes that the file system of store.dir has left; -1: unknown.", func() float64 { return float64(status().Free) })
	return m
}
