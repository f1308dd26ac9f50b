package archive

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// Metrics are those of the archive. An origin without a bucket has them too, and they stay at zero.
type Metrics struct {
	behind   prometheus.Gauge
	uploaded prometheus.Counter
	lost     prometheus.Counter
	failures *prometheus.CounterVec

	diskFailures prometheus.Counter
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
	f := metric.With(reg)
	m := &Metrics{
		behind:   f.Gauge("weir_archive_behind_seconds", "For how long the oldest upload to the archive has been due."),
		uploaded: f.Counter("weir_archive_uploaded_bytes_total", "Bytes that this origin has uploaded to the archive."),
		lost:     f.Counter("weir_archive_lost_total", "Segments that the disk lost before they were uploaded to the archive."),
		failures: f.CounterVec("weir_archive_failures_total", "Failures of the archive, by step: upload, read, checksum, remove.", "step"),

		diskFailures: f.Counter("weir_fleet_dvr_failures_total", "Failed requests for the DVR on the disks of a fleet's origins."),
	}
	for _, step := range []string{failedUpload, failedRead, failedChecksum, failedRemove} {
		m.failures.WithLabelValues(step)
	}
	return m
}
