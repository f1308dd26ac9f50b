package playout

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"weir/origin/internal/response"
)

type metrics struct {
	onAir, skipped *prometheus.GaugeVec
	responses      *prometheus.CounterVec
	renderings     prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := promauto.With(reg)
	m := &metrics{
		onAir: f.NewGaugeVec(prometheus.GaugeOpts{
			Name: "weir_playout_on_air", Help: "1 while a scheduled channel has a programme on the air.",
		}, []string{"channel"}),
		skipped: f.NewGaugeVec(prometheus.GaugeOpts{
			Name: "weir_playout_skipped_programmes", Help: "Programmes of a schedule that are missing or cannot be aired.",
		}, []string{"channel"}),
		responses: f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_playout_responses_total", Help: "Responses of scheduled channels, by kind of object and status.",
		}, []string{"kind", "code"}),
		renderings: f.NewCounter(prometheus.CounterOpts{
			Name: "weir_playout_renderings_total", Help: "Playlists of scheduled channels that were rendered.",
		}),
	}
	m.responses.WithLabelValues("segment", "503")
	return m
}

func (m *metrics) count(kind response.Kind, status int, _ error) {
	m.responses.WithLabelValues(kind.String(), strconv.Itoa(status)).Inc()
}

func (m *metrics) set(channel string, on bool, skipped int) {
	m.onAir.WithLabelValues(channel).Set(map[bool]float64{true: 1}[on])
	m.skipped.WithLabelValues(channel).Set(float64(skipped))
}

func (m *metrics) forget(channel string) {
	m.onAir.DeleteLabelValues(channel)
	m.skipped.DeleteLabelValues(channel)
}
