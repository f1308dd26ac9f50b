package catalog

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type metrics struct {
	requests   *prometheus.CounterVec
	channels   prometheus.Gauge
	withoutEPG prometheus.Gauge
	reads      *prometheus.CounterVec
	guideEnd   prometheus.Gauge
	epgBytes   *prometheus.CounterVec
	recordings *prometheus.GaugeVec
}

// newMetrics calls films at each scrape.
func newMetrics(reg prometheus.Registerer, films func() float64) *metrics {
	f := metric.With(reg)
	const entries, entriesHelp = "weir_catalog_entries", "Channels and videos that the catalogue lists."
	f.Labelled(prometheus.Labels{"kind": string(KindFilm)}).GaugeFunc(entries, entriesHelp, films)
	m := &metrics{
		requests:   f.CounterVec("weir_catalog_requests_total", "Responses of the catalogue, by format and status.", "format", "code"),
		channels:   f.Labelled(prometheus.Labels{"kind": string(KindChannel)}).Gauge(entries, entriesHelp),
		reads:      metric.Begin(f.CounterVec("weir_catalog_guide_reads_total", "Readings of the sources of the EPG.", "result"), "ok", "failed"),
		epgBytes:   metric.Begin(f.CounterVec("weir_catalog_epg_bytes_total", "Bytes of text in new versions of the EPG.", "result"), "compressed", "reused"),
		recordings: f.GaugeVec("weir_catalog_recordings", "Recordings by the EPG that are pending, or have failed.", "state"),
		withoutEPG: f.Gauge("weir_catalog_channels_without_epg", "Listed channels that have no programmes from now on."),
		guideEnd:   f.Gauge("weir_catalog_guide_end_timestamp_seconds", "When the last programme from catalog.guide ends; 0 without any."),
	}
	for _, format := range []string{"json", "m3u", "xmltv"} {
		m.requests.WithLabelValues(format, "200")
	}
	m.observe(&census{}, nil)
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

func (m *metrics) wroteEPG(compressed, reused int64) {
	m.epgBytes.WithLabelValues("compressed").Add(float64(compressed))
	m.epgBytes.WithLabelValues("reused").Add(float64(reused))
}

func (m *metrics) observe(s *census, recordings []*Recording) {
	m.channels.Set(float64(s.listed))
	m.withoutEPG.Set(float64(s.withoutEPG))
	m.guideEnd.Set(float64(s.guideEnd()))
	in := map[State]float64{}
	for _, r := range recordings {
		if r.isListed() {
			in[r.State]++
		}
	}
	m.recordings.WithLabelValues(string(Pending)).Set(in[Pending])
	m.recordings.WithLabelValues(string(Failed)).Set(in[Failed])
}
