package pair

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// A Reason says why an origin began to lead a channel; it is a metric label.
type Reason string

// The reasons.
const (
	Elected     Reason = "elected" // no origin led
	HandedOver  Reason = "handover"
	PeerLost    Reason = "peer_lost"
	SplitHealed Reason = "split_healed" // both led, and this origin has stopped
)

// Metrics are those of an origin's link to its peer. They exist without a peer too.
type Metrics struct {
	up, behind, warnings *prometheus.GaugeVec // without labels, and without a series where there is no peer
	sent, received       prometheus.Counter
	wait                 prometheus.Histogram
	expired, forwarded   prometheus.Counter
	leads                *prometheus.CounterVec
}

// NewMetrics returns the metrics, registered with reg unless that is nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	f := promauto.With(reg)
	bytes := f.NewCounterVec(prometheus.CounterOpts{
		Name: "weir_origin_peer_bytes_total", Help: "Bytes of updates sent to the other origin, and received from it.",
	}, []string{"direction"})
	m := &Metrics{
		up: f.NewGaugeVec(prometheus.GaugeOpts{Name: "weir_origin_peer_up", Help: "1 while the other origin answers."}, nil),
		behind: f.NewGaugeVec(prometheus.GaugeOpts{
			Name: "weir_origin_peer_behind", Help: "Channels and collections that this origin is copying from the other.",
		}, nil),
		warnings: f.NewGaugeVec(prometheus.GaugeOpts{
			Name: "weir_origin_peer_warnings", Help: "Warnings about the pair of origins: weir status lists them.",
		}, nil),
		sent: bytes.WithLabelValues("sent"), received: bytes.WithLabelValues("received"),
		wait: f.NewHistogram(prometheus.HistogramOpts{
			Name: "weir_origin_peer_wait_seconds", Help: "How long new versions of playlists waited for the other origin.",
			Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25},
		}),
		expired: f.NewCounter(prometheus.CounterOpts{
			Name: "weir_origin_peer_waits_expired_total", Help: "Versions of playlists that were published before the other origin had them.",
		}),
		forwarded: f.NewCounter(prometheus.CounterOpts{
			Name: "weir_origin_peer_forwarded_total", Help: "Requests of viewers that were passed to the other origin.",
		}),
		leads: f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_origin_lead_changes_total", Help: "How often this origin began to lead a channel, or stopped because both did.",
		}, []string{"reason"}),
	}
	for _, why := range []Reason{Elected, HandedOver, PeerLost, SplitHealed} {
		m.leads.WithLabelValues(string(why))
	}
	return m
}
