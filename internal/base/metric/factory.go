package metric

import "github.com/prometheus/client_golang/prometheus"

// A Factory makes collectors and registers them as [Register] does.
type Factory struct {
	reg    prometheus.Registerer
	labels prometheus.Labels
}

// With returns the factory of reg, which may be nil.
func With(reg prometheus.Registerer) Factory { return Factory{reg: reg} }

// Labelled returns a factory of the same registry whose collectors have these constant labels.
func (f Factory) Labelled(labels prometheus.Labels) Factory { return Factory{f.reg, labels} }

func (f Factory) opts(name, help string) prometheus.Opts {
	return prometheus.Opts{Name: name, Help: help, ConstLabels: f.labels}
}

// Counter returns a counter.
func (f Factory) Counter(name, help string) prometheus.Counter {
	return Register(f.reg, prometheus.NewCounter(prometheus.CounterOpts(f.opts(name, help))))
}

// CounterVec returns counters by labels.
func (f Factory) CounterVec(name, help string, labels ...string) *prometheus.CounterVec {
	return Register(f.reg, prometheus.NewCounterVec(prometheus.CounterOpts(f.opts(name, help)), labels))
}

// CounterFunc registers a counter that calls value at each scrape.
func (f Factory) CounterFunc(name, help string, value func() float64) {
	Register(f.reg, prometheus.NewCounterFunc(prometheus.CounterOpts(f.opts(name, help)), value))
}

// Gauge returns a gauge.
func (f Factory) Gauge(name, help string) prometheus.Gauge {
	return Register(f.reg, prometheus.NewGauge(prometheus.GaugeOpts(f.opts(name, help))))
}

// GaugeVec returns gauges by labels.
func (f Factory) GaugeVec(name, help string, labels ...string) *prometheus.GaugeVec {
	return Register(f.reg, prometheus.NewGaugeVec(prometheus.GaugeOpts(f.opts(name, help)), labels))
}

// GaugeFunc registers a gauge that calls value at each scrape.
func (f Factory) GaugeFunc(name, help string, value func() float64) {
	Register(f.reg, prometheus.NewGaugeFunc(prometheus.GaugeOpts(f.opts(name, help)), value))
}

// Histogram returns a histogram.
func (f Factory) Histogram(name, help string, buckets []float64) prometheus.Histogram {
	return Register(f.reg, prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, ConstLabels: f.labels, Buckets: buckets}))
}

// HistogramVec returns histograms by labels.
func (f Factory) HistogramVec(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	return Register(f.reg, prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, ConstLabels: f.labels, Buckets: buckets}, labels))
}
