package playout

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/origin/internal/response"
)

type metrics struct {
	onAir, skipped *prometheus.GaugeVec
	responses      *prometheus.CounterVec
	renderings     prometheus.Counter
	busy           response.BusyCounter
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := metric.With(reg)
	m := &metrics{
		busy:       response.NewBusyCounter(reg),
		onAir:      f.GaugeVec("weir_playout_on_air", "1 while a scheduled channel has a programme on the air.", "channel"),
		skipped:    f.GaugeVec("weir_playout_skipped_programmes", "Programmes of a schedule that are missing or cannot be aired.", "channel"),
		responses:  f.CounterVec("weir_playout_responses_total", "Responses of scheduled channels, by kind of object and status.", "kind", "code"),
		renderings: f.Counter("weir_playout_renderings_total", "Playlists of scheduled channels that were rendered."),
	}
	m.responses.WithLabelValues("segment", "503")
	return m
}

func (m *metrics) count(kind response.Kind, status int, err error) {
	m.busy.Count(err)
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
