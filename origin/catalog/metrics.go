package catalog

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/metric"
)

type metrics struct {
	requests   *prometheus.CounterVec
	entries    *prometheus.GaugeVec
	reads      *prometheus.CounterVec
	guideEnd   prometheus.Gauge
	recordings *prometheus.GaugeVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return metric.Register(reg, prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels))
	}
	gauge := func(name, help, label string) *prometheus.GaugeVec {
		return metric.Register(reg, prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, []string{label}))
	}
	m := &metrics{
		requests:   counter("weir_catalog_requests_total", "Responses of the catalogue, by format and status.", "format", "code"),
		entries:    gauge("weir_catalog_entries", "Channels and films that the catalogue lists.", "kind"),
		reads:      metric.Begin(counter("weir_catalog_guide_reads_total", "Readings of the XMLTV file.", "result"), "ok", "failed"),
		recordings: gauge("weir_catalog_recordings", "Recordings by the guide that are pending, or have failed.", "state"),
		guideEnd: metric.Register(reg, prometheus.NewGauge(prometheus.GaugeOpts{Name: "weir_catalog_guide_end_timestamp_seconds",
			Help: "When the last programme of the XMLTV file ends; 0 without any."})),
	}
	for _, format := range []string{"json", "m3u", "xmltv"} {
		m.requests.WithLabelValues(format, "200")
	}
	m.observe(newView(sources{contents: &Contents{}}, nil))
	return m
}

func (m *metrics) answered(format string, status int) {
	m.requests.WithLabelValues(format, strconv.Itoa(status)).Inc()
}

func (m *metrics) read(ok bool) {
	result := "failed"
	if ok {
		result = "ok"
	}
	m.reads.WithLabelValues(result).Inc()
}

func (m *metrics) observe(v *view) {
	m.entries.WithLabelValues(string(KindChannel)).Set(float64(len(v.all.channels)))
	m.entries.WithLabelValues(string(KindFilm)).Set(float64(len(v.all.films)))
	var end int64
	for _, c := range v.channels {
		if n := len(c.filed); n > 0 {
			end = max(end, c.filed[n-1].End.Unix())
		}
	}
	m.guideEnd.Set(float64(end))
	in := map[State]float64{}
	for _, r := range v.recordings {
		in[r.State]++
	}
	m.recordings.WithLabelValues(string(Pending)).Set(in[Pending])
	m.recordings.WithLabelValues(string(Failed)).Set(in[Failed])
}
