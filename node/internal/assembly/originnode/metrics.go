package originnode

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/node/internal/operations/health"
)

func newSourceBusyCounter(reg prometheus.Registerer) prometheus.Counter {
	return metric.With(reg).Counter("weir_origin_source_busy_total",
		"Requests for on-demand channels that were refused because their account or host allows no further connection.")
}

func newEncoderBusyCounter(reg prometheus.Registerer) prometheus.Counter {
	return metric.With(reg).Counter("weir_origin_encoder_busy_total",
		"Requests for on-demand channels that were refused because encoder.capacity has no room to encode their source.")
}

// exportUnencryptable exports the number of channels that cannot be encrypted.
func exportUnencryptable(reg prometheus.Registerer, count func() int) {
	metric.With(reg).GaugeFunc("weir_origin_unencryptable_channels", "Running channels that are not served because they cannot be encrypted under their scheme.",
		func() float64 { return float64(count()) })
}

// exportOriginLimits lets the monitor compare an origin with the config that is in force.
func exportOriginLimits(env *partEnv) {
	health.ExportOriginLimits(env.registry,
		func() float64 { return float64(env.config().Ingest.MaxChannels) },
		func() float64 { return float64(env.config().Store.KeepFree) })
}
