package cluster

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/cluster/internal/gossiplog"
	"weir/internal/base/metric"
)

type metrics struct {
	failures      prometheus.Counter
	disagreements prometheus.Counter
	joined        prometheus.Counter
	notJoined     prometheus.Counter
	conflicts     prometheus.Counter

	gossipRefusals [len(gossiplog.Refusals)]prometheus.Counter
}

func newMetrics(r prometheus.Registerer, c *Cluster) *metrics {
	auto := metric.With(r)
	m := &metrics{
		failures: auto.Counter("weir_cluster_peer_failures_total", "Times a peer was marked as failing because a request to it failed."),
		disagreements: auto.Counter("weir_cluster_view_mismatch_total",
			"Requests from peers that see other members than this node does. A few after a change are normal."),
		conflicts: auto.Counter("weir_cluster_name_conflicts_total",
			"Times a node appeared under a name that another node has. Give each node a name of its own."),
	}

	rejoins := auto.CounterVec("weir_cluster_rejoin_attempts_total", "Attempts to reach seeds and lost members, by result: ok or failed.", "result")
	m.joined, m.notJoined = rejoins.WithLabelValues("ok"), rejoins.WithLabelValues("failed")
	notHeard := auto.CounterVec("weir_cluster_gossip_refused_total", "Gossip that was refused, by reason: key, label, size, malformed or member.", "reason")
	for i, r := range gossiplog.Refusals {
		m.gossipRefusals[i] = notHeard.WithLabelValues(r.Label)
	}
	auto.GaugeFunc("weir_cluster_clock_skew_seconds",
		"By how much the clock of the member that is furthest off differs from this node's. At 30 s peers refuse requests.",
		func() float64 { return c.ClockSkew().Seconds() })
	auto.GaugeFunc("weir_cluster_key_share", "Share of the keys of its zone that this node owns, as it sees it, from 0 to 1. 0 while it drains.", c.share)
	for _, s := range states {
		auto.Labelled(prometheus.Labels{"state": string(s)}).GaugeFunc("weir_cluster_members", "Members as this node sees them, itself included, by state.",
			func() float64 { return c.count(s) })
	}
	return m
}

func (c *Cluster) count(s State) float64 {
	if s == Lost {
		return float64(len(c.lostPeers()))
	}
	n := 0
	for _, m := range c.view.Load().members {
		if m.describe(c.opts.Zone).State == s {
			n++
		}
	}
	return float64(n)
}

func (c *Cluster) share() float64 {
	for _, m := range c.Members() {
		if m.Self {
			return m.Share
		}
	}
	return 0
}
