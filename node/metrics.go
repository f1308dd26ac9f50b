package node

import (
	"cmp"
	"runtime"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"weir/internal/base/metric"
	"weir/node/internal/assembly/core"
)

type metrics struct {
	reloaded, refused prometheus.Counter
	pending           prometheus.Gauge
	restartWait       prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer, version string, s *core.State) *metrics {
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
