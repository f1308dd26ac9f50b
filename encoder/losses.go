package encoder

import "github.com/prometheus/client_golang/prometheus"

// lossCollector reports what all channels together have dropped. Unlike [NewCollector], it visits no channel.
type lossCollector struct {
	encoder func() *Encoder
	losses  *prometheus.Desc
}

// NewLossCollector returns the metric of the media that an Encoder has dropped. encoder returns nil until there is one.
func NewLossCollector(encoder func() *Encoder) prometheus.Collector {
	const help = "Segments that an origin did not take in time (backlog), frames that were not encoded in time (slow), " +
		"and UDP datagrams that were not read in time (overflow)."
	return &lossCollector{encoder, prometheus.NewDesc("weir_encoder_losses_total", help, []string{"reason"}, nil)}
}

// Describe implements [prometheus.Collector].
func (c *lossCollector) Describe(to chan<- *prometheus.Desc) { to <- c.losses }

// Collect implements [prometheus.Collector].
func (c *lossCollector) Collect(to chan<- prometheus.Metric) {
	var segments, frames, datagrams int64
	if e := c.encoder(); e != nil {
		segments, frames = e.backlog.Lost(), e.env.lostFrames.Load()
		datagrams = e.env.multiplexes.overflows.Load()
	}
	to <- prometheus.MustNewConstMetric(c.losses, prometheus.CounterValue, float64(segments), "backlog")
	to <- prometheus.MustNewConstMetric(c.losses, prometheus.CounterValue, float64(frames), "slow")
	to <- prometheus.MustNewConstMetric(c.losses, prometheus.CounterValue, float64(datagrams), "overflow")
}
