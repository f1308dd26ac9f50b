package catalog

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/metric"
)

type metrics struct {
	requests   *prometheus.CounterVec
	channels   prometheus.Gauge
	reads      *prometheus.CounterVec
	guideEnd   prometheus.Gauge
	recordings *prometheus.GaugeVec
}

// newMetrics calls films at each scrape.
func newMetrics(reg prometheus.Registerer, films func() float64) *metrics {
	entries := func(kind Kind) prometheus.GaugeOpts {
		return prometheus.GaugeOpts{Name: "weir_catalog_entries", Help: "Channels and films that the catalogue lists.", ConstLabels: prometheus.Labels{"kind": string(kind)}}
	}
	metric.Register(reg, prometheus.NewGaugeFunc(entries(KindFilm), films))
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return metric.Register(reg, prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels))
	}
	m := &metrics{
		requests: counter("weir_catalog_requests_total", "Responses of the catalogue, by format and status.", "format", "code"),
		channels: metric.Register(reg, prometheus.NewGauge(entries(KindChannel))),
		reads:    metric.Begin(counter("weir_catalog_guide_reads_total", "Readings of the XMLTV file.", "result"), "ok", "failed"),
		recordings: metric.Register(reg, prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "weir_catalog_recordings",
			Help: "Recordings by the guide that are pending, or have failed."}, []string{"state"})),
		guideEnd: metric.Register(reg, prometheus.NewGauge(prometheus.GaugeOpts{Name: "weir_catalog_guide_end_timestamp_seconds",
			Help: "When the last programme of the XMLTV file ends; 0 without any."})),
	}
	for _, format := range []string{"json", "m3u", "xmltv"} {
		m.requests.WithLabelValues(format, "200")
	}
	m.observe(&view{})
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
	m.channels.Set(float64(len(v.all.channels)))
	var end int64
	for _, c := range v.channels {
		if n := len(c.filed); n > 0 {
			end = max(end, c.filed[n-1].End.Unix())
		}
	}
	m.guideEnd.Set(float64(end))
	in := map[State]float64{}
	for _, r := range v.recordings {
		if r.isListed() {
			in[r.State]++
		}
	}
	m.recordings.WithLabelValues(string(Pending)).Set(in[Pending])
	m.recordings.WithLabelValues(string(Failed)).Set(in[Failed])
}
