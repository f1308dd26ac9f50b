package peers

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type peerMetrics struct {
	fallbacks *prometheus.CounterVec
	resumes   *prometheus.CounterVec
	shed      *prometheus.CounterVec
	referrals *prometheus.CounterVec
}

func newPeerMetrics(r prometheus.Registerer, fanout func() float64) *peerMetrics {
	f := metric.With(r)
	f.GaugeFunc("weir_edge_fanout_edges", "The most edges to which this edge has sent one object or playlist, over the last 30 to 60 s.", fanout)
	return &peerMetrics{
		fallbacks: metric.Begin(f.CounterVec("weir_edge_fallbacks_total",
			"Times that an origin was to be asked because the edges that own a key could not be: ok, waited for a turn, or refused (fetch.fallback).", "result"), "ok", "waited", "refused"),
		resumes: metric.Begin(f.CounterVec("weir_edge_resumes_total",
			"Bodies that were cut on their way here, by whether another upstream could go on with them (ok, failed).", "result"), "ok", "failed"),
		shed: metric.Begin(f.CounterVec("weir_edge_peers_shed_total",
			"Requests between edges for media whose owner has too much to do or drains: refused here, or of this edge refused there and then asked of the second owner (second, or self if that is this edge), or of the first again (insisted).", "result"), "refused", "self", "second", "insisted"),
		referrals: metric.Begin(f.CounterVec("weir_edge_referrals_total",
			"Referrals to the relays of a hot object: sent by this edge, accepted by it as a relay, or followed by it until a relay responded (relayed) or none did (returned to the owner).", "result"), "sent", "accepted", "relayed", "returned"),
	}
}
