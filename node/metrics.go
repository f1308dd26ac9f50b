package node

import (
	"cmp"
	"runtime"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"weir/internal/base/metric"
	"weir/internal/protocol/api"
)

type metrics struct {
	reloaded, refused prometheus.Counter
	pending           prometheus.Gauge
	restartWait       prometheus.Gauge
}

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

// exportRemaining returns what exports who still depends on a draining edge.
func exportRemaining(reg prometheus.Registerer) func(api.Remaining) {
	gauges := metric.With(reg).GaugeVec("weir_edge_remaining_viewers", "Viewers who still depend on this edge while it drains, by the reason. Else 0.", "reason")
	export := func(r api.Remaining) {
		for _, some := range r.ByReason() {
			gauges.WithLabelValues(some.Reason).Set(float64(some.Count))
		}
	}
	export(api.Remaining{})
	return export
}

// exportTooFar exports whether an edge has given up low latency.
func exportTooFar(reg prometheus.Registerer, tooFar func() bool) {
	metric.With(reg).GaugeFunc("weir_edge_too_far", "1 while new viewers get the steady form, because the path from the origins cannot carry low latency. Else 0.",
		func() float64 {
			if tooFar() {
				return 1
			}
			return 0
		})
}

func newMetrics(reg prometheus.Registerer, version string, s *state) *metrics {
	version = cmp.Or(version, "unknown")
	reg.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		collectors.NewBuildInfoCollector())
	auto := metric.With(reg)
	auto.Labelled(prometheus.Labels{"version": version, "goversion": runtime.Version()}).GaugeFunc("weir_build_info", "1, with the version as a label.",
		func() float64 { return 1 })
	auto.GaugeFunc("weir_node_ready", "1 while the node should get traffic, else 0.", func() float64 {
		if s.Ready() {
			return 1
		}
		return 0
	})
	auto.GaugeFunc("weir_node_draining", "1 while the node drains: it received a signal to stop, or an operator drained it. Else 0.", func() float64 {
		if s.Draining() {
			return 1
		}
		return 0
	})
	reloads := auto.CounterVec("weir_node_reloads_total", "Reloads of the config, by result: applied or refused.", "result")
	return &metrics{
		reloaded: reloads.WithLabelValues("applied"),
		refused:  reloads.WithLabelValues("refused"),
		pending:  auto.Gauge("weir_node_pending_restart", "Keys of the config that differ from what runs and need a restart."),

		restartWait: auto.Gauge("weir_node_restart_wait_seconds", "How long new connections waited in the restart that began this process. 0 after any other start."),
	}
}

// streamCounts say what the restart that began this process has done to streams.
type streamCounts struct{ continued, refused, ended prometheus.Counter }

func newStreamCounts(reg prometheus.Registerer) streamCounts {
	all := metric.With(reg).CounterVec("weir_restart_streams_total",
		"Streams of endless MPEG-TS that ran at the last restart, by result: continued, refused by this process, or ended by the former.", "result")
	return streamCounts{all.WithLabelValues("continued"), all.WithLabelValues("refused"), all.WithLabelValues("ended")}
}

// tentativeMetrics returns the registerer for a part that may be discarded or replaced while the node runs.
func tentativeMetrics(reg prometheus.Registerer) *metric.Tentative {
	return &metric.Tentative{Registerer: reg}
}
