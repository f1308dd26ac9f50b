package cdn

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// metrics collects the series of each CDN from the set, so that those of a removed one end with it.
type metrics struct {
	set                        *Set
	redirects, pulls, failures *prometheus.CounterVec
	edges                      cdnMeters // of all autoscaled edges, which have only redirects

	usable, viewers, estimated, pulled, day, month, limit *prometheus.Desc
}

// cdnMeters are the counters of one CDN.
type cdnMeters struct {
	redirects, pulls prometheus.Counter
	failures         *prometheus.CounterVec
	pulled           atomic.Int64 // bytes
}

func newMetrics(r prometheus.Registerer, s *Set) *metrics {
	f := metric.With(r)
	describe := func(name, help string) *prometheus.Desc { return prometheus.NewDesc(name, help, []string{"cdn"}, nil) }
	m := &metrics{
		set:       s,
		redirects: f.CounterVec("weir_cdn_redirects_total", "Requests for segments that the edge has redirected to a CDN.", "cdn"),
		pulls:     f.CounterVec("weir_cdn_pulls_total", "Requests that a CDN has made with its pull key.", "cdn"),
		failures:  f.CounterVec("weir_cdn_failures_total", "Times that a CDN has lost its viewers, by what found the fault: check, probe or players.", "cdn", "by"),

		usable:    describe("weir_cdn_usable", "1 if a CDN has passed its check at this edge, and has not failed since."),
		viewers:   describe("weir_cdn_viewers", "Viewers of this edge who get their segments from a CDN."),
		estimated: describe("weir_cdn_estimated_bytes_total", "Bytes that a CDN has sent to them, by the sizes of the segments that the edge has handed out."),
		pulled:    describe("weir_cdn_pulled_bytes_total", "Bytes of segments that a CDN has pulled from this edge."),
		day:       describe("weir_cdn_day_bytes", "Estimated bytes that a CDN has sent today in UTC, for all edges of the cluster."),
		month:     describe("weir_cdn_month_bytes", "Estimated bytes that a CDN has sent this month in UTC, for all edges of the cluster."),
		limit:     describe("weir_cdn_monthly_limit_bytes", "The monthly_limit of a CDN that has one."),
	}
	m.edges.redirects = f.Counter("weir_edge_segment_redirects_total", "Requests for segments that the edge has redirected to autoscaled edges.")
	f.GaugeFunc("weir_cdn_overflowing", "1 while the edge sends starting viewers to a CDN for lack of room.",
		func() float64 { return one(s.IsOverflowing(time.Now()) && !s.state.Load().current().hasRoomyEdge()) })
	f.GaugeFunc("weir_cdn_shares_private", "1 if the CDN at public_url gives one viewer's private response to another.",
		func() float64 { return one(s.front.sharing.Load() != nil) })
	if r != nil {
		metric.Register(r, m)
	}
	return m
}

func (m *metrics) of(name string) *cdnMeters {
	failures := m.failures.MustCurryWith(prometheus.Labels{"cdn": name})
	return &cdnMeters{redirects: m.redirects.WithLabelValues(name), pulls: m.pulls.WithLabelValues(name),
		failures: metric.Begin(failures, byCheck, byProbe, byPlayers)}
}

// Describe implements [prometheus.Collector].
func (m *metrics) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.usable, m.viewers, m.estimated, m.pulled, m.day, m.month, m.limit} {
		to <- d
	}
}

// Collect implements [prometheus.Collector].
func (m *metrics) Collect(to chan<- prometheus.Metric) {
	for _, one := range m.read() {
		to <- one
	}
}

func (m *metrics) read() (all []prometheus.Metric) {
	s := m.set
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		add := func(d *prometheus.Desc, kind prometheus.ValueType, value float64) {
			all = append(all, prometheus.MustNewConstMetric(d, kind, value, e.Name))
		}
		viewers, estimated := 0, int64(0)
		for _, c := range s.audience() {
			if c.Name == e.Name {
				viewers, estimated = c.Viewers, c.Bytes
			}
		}
		add(m.viewers, prometheus.GaugeValue, float64(viewers))
		add(m.estimated, prometheus.CounterValue, float64(estimated))
		add(m.pulled, prometheus.CounterValue, float64(e.meters.pulled.Load()))
		add(m.day, prometheus.GaugeValue, float64(s.totals[e.Name].Day))
		add(m.month, prometheus.GaugeValue, float64(s.totals[e.Name].Month))
		if e.Use != Off {
			add(m.usable, prometheus.GaugeValue, one(e.serving != nil))
		}
		if e.MonthlyLimit > 0 {
			add(m.limit, prometheus.GaugeValue, float64(e.MonthlyLimit))
		}
	}
	return all
}

func one(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
