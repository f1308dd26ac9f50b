package live

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/origin/internal/response"
)

// Metrics are those of live playlists.
type Metrics struct {
	Renderings prometheus.Counter // of playlists, live ones and all others
	Stalled    prometheus.Counter
	parked     [response.Kinds]parked
}

// parked are the metrics of requests that wait for what is not published yet.
type parked struct {
	now  prometheus.Gauge
	held prometheus.Observer
}

// NewMetrics returns metrics, which are registered unless reg is nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	f := metric.With(reg)
	m := &Metrics{
		Renderings: f.Counter("weir_origin_renderings_total", "Playlists and MPDs rendered: at most one for each change."),
		Stalled:    f.Counter("weir_origin_stalled_total", "Requests that waited for what was not published in time, and were answered 503."),
	}
	now := f.GaugeVec("weir_origin_parked", "Requests that wait for what is not published yet, by kind of object.", "kind")
	held := f.HistogramVec("weir_origin_held_seconds", "For how long requests that had to wait were held back, by kind of object.",
		[]float64{.01, .025, .05, .1, .2, .35, .5, 1, 2, 3, 4, 6, 9, 18}, "kind")
	for _, k := range []response.Kind{response.MediaPlaylist, response.Part} {
		m.parked[k] = parked{now.WithLabelValues(k.String()), held.WithLabelValues(k.String())}
	}
	return m
}
