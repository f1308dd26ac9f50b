package peers

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/metric"
)

type peerMetrics struct {
	fallbacks *prometheus.CounterVec
	resumes   *prometheus.CounterVec
	shed      *prometheus.CounterVec
}

func newPeerMetrics(r prometheus.Registerer) *peerMetrics {
	f := metric.With(r)
	return &peerMetrics{
		fallbacks: metric.Begin(f.CounterVec("weir_edge_fallbacks_total",
			"Times that an origin was to be asked because the edges that own a key could not be: ok, waited for a turn, or refused (fetch.fallback).", "result"), "ok", "waited", "refused"),
		resumes: metric.Begin(f.CounterVec("weir_edge_resumes_total",
			"Bodies that were cut on their way here, by whether another upstream could go on with them (ok, failed).", "result"), "ok", "failed"),
		shed: metric.Begin(f.CounterVec("weir_edge_peers_shed_total",
			"Requests between edges for media whose owner has too much to do: refused here, or of this edge refused there and then asked of the second owner (second, or self if that is this edge), or of the first again (insisted).", "result"), "refused", "self", "second", "insisted"),
	}
}
