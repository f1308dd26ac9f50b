package archive

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// Metrics are those of the archive. An origin without a bucket has them too, and they stay at zero.
type Metrics struct {
	behind   prometheus.Gauge
	uploaded prometheus.Counter
	lost     prometheus.Counter
	failures *prometheus.CounterVec
}

// What can fail; a metric label.
const (
	failedUpload   = "upload"
	failedRead     = "read"
	failedChecksum = "checksum"
	failedRemove   = "remove"
)

// NewMetrics returns metrics, which are registered unless reg is nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	f := promauto.With(reg)
	m := &Metrics{
		behind: f.NewGauge(prometheus.GaugeOpts{
			Name: "weir_archive_behind_seconds", Help: "For how long the oldest upload to the archive has been due.",
		}),
		uploaded: f.NewCounter(prometheus.CounterOpts{
			Name: "weir_archive_uploaded_bytes_total", Help: "Bytes that this origin has uploaded to the archive.",
		}),
		lost: f.NewCounter(prometheus.CounterOpts{
			Name: "weir_archive_lost_total", Help: "Segments that the disk lost before they were uploaded to the archive.",
		}),
		failures: f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_archive_failures_total", Help: "Failures of the archive, by step: upload, read, checksum, remove.",
		}, []string{"step"}),
	}
	for _, step := range []string{failedUpload, failedRead, failedChecksum, failedRemove} {
		m.failures.WithLabelValues(step)
	}
	return m
}
