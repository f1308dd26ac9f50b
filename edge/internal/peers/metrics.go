package peers

import (
	"weir/internal/metric"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type peerMetrics struct {
	fallbacks *prometheus.CounterVec
	resumes   *prometheus.CounterVec
	shed      *prometheus.CounterVec
}

func newPeerMetrics(r prometheus.Registerer) *peerMetrics {
	f := promauto.With(r)
	return &peerMetrics{
		fallbacks: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_edge_fallbacks_total",
			Help: "Times that an origin was to be asked because the edges that own a key could not be: ok, waited for a turn, or refused (fetch.fallback).",
		}, []string{"result"}), "ok", "waited", "refused"),
		resumes: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_edge_resumes_total",
			Help: "Bodies that were cut on their way here, by whether another upstream could go on with them (ok, failed).",
		}, []string{"result"}), "ok", "failed"),
		shed: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_edge_peers_shed_total",
			Help: "Requests between edges for media whose owner has too much to do: refused here, or of this edge refused there and then asked of the second owner (second, or self if that is this edge), or of the first again (insisted).",
		}, []string{"result"}), "refused", "self", "second", "insisted"),
	}
}
