package profiles

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/internal/protocol/profile"
)

func registerActivityPause(r prometheus.Registerer, seconds func() float64) {
	metric.With(r).GaugeFunc("weir_profiles_activity_pause_seconds", "How long an edge has to wait between two batches of playbacks and refusals.", seconds)
}

type metrics struct {
	reads, changes, notes, failures prometheus.Counter
	learnedFrom                     prometheus.Gauge
}

func newMetrics(r prometheus.Registerer, logins *profile.Logins) metrics {
	f := metric.With(r)
	f.GaugeFunc("weir_profiles_login_codes", "Codes for logging a device in that the origin holds.", func() float64 { return float64(logins.Len()) })
	return metrics{
		reads:    f.Counter("weir_profiles_reads_total", "Reads of a subscriber's profiles for edges."),
		changes:  f.Counter("weir_profiles_changes_total", "Changes to profiles that were merged, from edges and from the peer."),
		notes:    f.Counter("weir_profiles_activity_total", "Changes to subscribers' playbacks and refusals that were merged, from edges and from the peer."),
		failures: f.Counter("weir_profiles_failures_total", "Attempts to read or store profiles that failed."),

		learnedFrom: f.Gauge("weir_profiles_learned_households", "Subscribers from whose histories the origin has learned the neighbours of titles."),
	}
}
