package drm

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// The results of requests to the key server.
const (
	resultOK     = "ok"
	resultFailed = "failed"
)

type metrics struct{ requests *prometheus.CounterVec }

func newMetrics(reg prometheus.Registerer, k *Keys) metrics {
	with := metric.With(reg)
	with.GaugeFunc("weir_origin_key_secret_failing", "1 while the secret of content keys is missing, or is not the one that the keys are made with.", func() float64 {
		if k.fault.Load() != nil {
			return 1
		}
		return 0
	})
	with.GaugeFunc("weir_origin_key_server_failing_titles", "Channels and videos for which the key server has failed or has sent a doubtful key.",
		func() float64 { return float64(k.vendor.failing()) })
	return metrics{metric.Begin(with.CounterVec("weir_origin_key_server_requests_total", "Requests to the key server, by result.", "result"), resultOK, resultFailed)}
}
