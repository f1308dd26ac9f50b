package audience

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// metrics have the channel as their only label.
type metrics struct {
	viewers, reporting, stalling              *prometheus.GaugeVec
	bytes, watched, stalls, errors            *prometheus.CounterVec
	firstFrame, stallLength, bitrate, latency *prometheus.HistogramVec
	uncounted, ignored                        prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f, label := metric.With(reg), "channel"
	histogram := func(name, help string, buckets ...float64) *prometheus.HistogramVec {
		return f.HistogramVec(name, help, buckets, label)
	}
	return &metrics{
		viewers:   f.GaugeVec("weir_viewers", "Viewers who have fetched a segment from this edge in the last 30 s.", label),
		reporting: f.GaugeVec("weir_viewers_reporting", "Viewers whose players send CMCD.", label),
		stalling:  f.GaugeVec("weir_viewers_stalling", "Viewers whose players have reported a stall in the last minute.", label),
		bytes:     f.CounterVec("weir_viewers_sent_bytes_total", "Bytes of bodies sent to viewers.", label),
		watched:   f.CounterVec("weir_viewers_watched_seconds_total", "Time that viewers have watched on this edge.", label),
		stalls:    f.CounterVec("weir_player_stalls_total", "Stalls that players have reported.", label),
		errors:    f.CounterVec("weir_player_errors_total", "Errors that players have reported.", label),

		firstFrame:  histogram("weir_player_first_frame_seconds", "Time to the first frame, as players report it.", 0.25, 0.5, 1, 2, 3, 5, 10),
		stallLength: histogram("weir_player_stall_seconds", "Length of the stalls for which players report it.", 0.25, 0.5, 1, 2, 5, 10, 30),
		bitrate:     histogram("weir_player_bitrate_bps", "Bitrate of the video, for each viewer every 10 s.", 3e5, 6e5, 1e6, 2e6, 4e6, 8e6, 16e6),
		latency:     histogram("weir_player_latency_seconds", "Distance to live, for each viewer every 10 s.", 1, 2, 3, 5, 10, 20, 40),

		uncounted: f.Counter("weir_viewers_uncounted_total", "Requests of viewers who were not counted, since the edge remembers too many."),
		ignored:   f.Counter("weir_player_reports_ignored_total", "Reports in a version of CMCD that weir does not know."),
	}
}

type channelMetrics struct {
	viewers, reporting, stalling share
	bytes, watched               prometheus.Counter
}

// A share is one channel's part of a gauge that several may have.
type share struct {
	gauge prometheus.Gauge
	value int
}

func (s *share) set(value int) {
	s.gauge.Add(float64(value - s.value))
	s.value = value
}

func (m *metrics) ofChannel(name string) channelMetrics {
	shareOf := func(v *prometheus.GaugeVec) share { return share{gauge: v.WithLabelValues(name)} }
	return channelMetrics{shareOf(m.viewers), shareOf(m.reporting), shareOf(m.stalling),
		m.bytes.WithLabelValues(name), m.watched.WithLabelValues(name)}
}

// update sets the gauges, and adds what was sent and watched since the last count.
func (m *channelMetrics) update(c *Channel, bytes int64, watched time.Duration) {
	m.viewers.set(c.Viewers)
	m.reporting.set(c.Quality.Reporting)
	m.stalling.set(c.Quality.Stalling)
	m.bytes.Add(float64(bytes))
	m.watched.Add(watched.Seconds())
}

type playerMetrics struct {
	stalls, errors                            prometheus.Counter
	firstFrame, stallLength, bitrate, latency prometheus.Observer
}

func (m *metrics) ofPlayers(name string) *playerMetrics {
	return &playerMetrics{m.stalls.WithLabelValues(name), m.errors.WithLabelValues(name), m.firstFrame.WithLabelValues(name),
		m.stallLength.WithLabelValues(name), m.bitrate.WithLabelValues(name), m.latency.WithLabelValues(name)}
}

// forget removes the series of a channel.
func (m *metrics) forget(name string) {
	for _, v := range []interface{ DeleteLabelValues(...string) bool }{m.viewers, m.reporting, m.stalling, m.bytes, m.watched,
		m.stalls, m.errors, m.firstFrame, m.stallLength, m.bitrate, m.latency} {
		v.DeleteLabelValues(name)
	}
}
