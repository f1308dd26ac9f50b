package encoder

import (
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
)

// MaxMeasured is up to how many channels all have metrics. A partner's list has thousands more, whose series would all be 0.
const MaxMeasured = 1000

// Measured returns the status of the channels that have metrics, in no order. Among more than [MaxMeasured], one that rests
// has them only if it has counted something: it may fail at each opening, and be closed again before the next scrape.
func (e *Encoder) Measured() (measured []Status) {
	all := e.unordered()
	for _, c := range all {
		if len(all) <= MaxMeasured || !c.isResting() || c.hasCounted() {
			measured = append(measured, c.status())
		}
	}
	return measured
}

// isResting reports whether the channel has no event and reads no input.
func (c *channel) isResting() bool {
	state := c.stateAtRest()
	return state == Stopped || state == Idle && c.demand.openedAt().IsZero()
}

// hasCounted reports whether the channel has had a restart or a switch.
func (c *channel) hasCounted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.crashes > 0 || c.switches > 0 || slices.ContainsFunc(c.sources, func(s *source) bool {
		failed, _ := s.failures()
		return failed > 0
	})
}

// collector derives the metrics from the channels' status at each scrape, so that a removed channel leaves no series
// behind.
type collector struct {
	all func() []Status

	onAir, input, faulty, ready, speed, fps *prometheus.Desc
	restarts, switches, dropped, appsOnly   *prometheus.Desc
	unmarked                                *prometheus.Desc

	// These are by input.
	bitRate, jitter, errors, lost, datagrams, repaired *prometheus.Desc
}

// NewCollector returns the metrics of the channels that all describes.
func NewCollector(all func() []Status) prometheus.Collector {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, append([]string{"channel"}, labels...), nil)
	}
	return &collector{
		all:      all,
		onAir:    desc("weir_encoder_on_air", "1 while the channel has an input on air, 0 while it should and has none."),
		input:    desc("weir_encoder_input", "Which of its inputs the channel has on air, from 1; 0: none."),
		faulty:   desc("weir_encoder_input_faulty", "1 while the input on air is black, frozen, silent, not live or without video."),
		appsOnly: desc("weir_encoder_apps_only", "1 while the channel copies video that browsers may not play."),
		unmarked: desc("weir_encoder_unmarked", "1 while a channel that should have a watermark is on air without it."),
		ready:    desc("weir_encoder_inputs_ready", "Inputs of the channel that deliver frames now."),
		speed:    desc("weir_encoder_speed", "Seconds of media published per second, over the last 10 s."),
		fps:      desc("weir_encoder_frames_per_second", "Video frames published per second, over the last 10 s."),
		restarts: desc("weir_encoder_restarts_total", "Failures of the channel's inputs and encoders, after which weir tried again."),
		switches: desc("weir_encoder_switches_total", "Changes of the input that is on air."),
		dropped:  desc("weir_encoder_dropped_frames_total", "Video frames that the current encoder dropped."),

		bitRate:   desc("weir_encoder_input_bits_per_second", "Bit rate of the input's programme, over the last 5 s.", "input"),
		jitter:    desc("weir_encoder_input_pcr_jitter_seconds", "How far the arrival of the input's PCRs varied from peak to peak, over the last 5 s.", "input"),
		errors:    desc("weir_encoder_input_errors_total", "Errors of the input's transport stream, by the indicators of ETSI TR 101 290.", "input", "indicator"),
		lost:      desc("weir_encoder_input_lost_packets_total", "Transport packets of the input that its continuity counters show as missing.", "input"),
		datagrams: desc("weir_encoder_input_missed_datagrams_total", "Datagrams of the input that were lost, or came too late.", "input", "reason"),
		repaired:  desc("weir_encoder_input_repaired_seconds_total", "Silence that weir added to the input's audio, and audio that it dropped.", "input", "kind"),
	}
}

// Describe implements [prometheus.Collector].
func (c *collector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.onAir, c.input, c.faulty, c.ready, c.speed, c.fps, c.restarts, c.switches, c.dropped, c.appsOnly, c.unmarked,
		c.bitRate, c.jitter, c.errors, c.lost, c.datagrams, c.repaired} {
		to <- d
	}
}

// Collect implements [prometheus.Collector].
func (c *collector) Collect(to chan<- prometheus.Metric) {
	for _, s := range c.all() {
		emit := func(d *prometheus.Desc, kind prometheus.ValueType, v float64) {
			to <- prometheus.MustNewConstMetric(d, kind, v, s.Channel)
		}
		if s.State == OnAir || s.State == Starting || s.State == Failing {
			emit(c.onAir, prometheus.GaugeValue, oneIf(s.State == OnAir))
		}
		ready := 0
		for i, in := range s.Inputs {
			if in.Measured() {
				c.collectHealth(to, s.Channel, strconv.Itoa(i+1), &in)
			}
			if (in.State == "on_air" || in.State == "ready") && in.Fault == "" && in.Error == "" {
				ready++
			}
		}
		emit(c.input, prometheus.GaugeValue, float64(s.Input+1))
		emit(c.faulty, prometheus.GaugeValue, oneIf(s.Input >= 0 && s.Inputs[s.Input].Fault != ""))
		emit(c.appsOnly, prometheus.GaugeValue, oneIf(s.AppsOnly))
		if s.Watermark {
			emit(c.unmarked, prometheus.GaugeValue, oneIf(s.Unmarked != ""))
		}
		emit(c.ready, prometheus.GaugeValue, float64(ready))
		if s.Progress.Speed > 0 {
			emit(c.speed, prometheus.GaugeValue, s.Progress.Speed)
			emit(c.fps, prometheus.GaugeValue, s.Progress.FPS)
		}
		emit(c.restarts, prometheus.CounterValue, float64(s.Restarts))
		emit(c.switches, prometheus.CounterValue, float64(s.Switches))
		emit(c.dropped, prometheus.CounterValue, float64(s.Progress.Dropped))
	}
}

// collectHealth names an input by its position, since its URL may have secrets.
func (c *collector) collectHealth(to chan<- prometheus.Metric, channel, position string, in *InputStatus) {
	count := func(d *prometheus.Desc, v float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, append([]string{channel, position}, labels...)...)
	}
	h := &in.Health
	to <- prometheus.MustNewConstMetric(c.bitRate, prometheus.GaugeValue, float64(h.BitRate), channel, position)
	if h.PCRJitter > 0 {
		to <- prometheus.MustNewConstMetric(c.jitter, prometheus.GaugeValue, h.PCRJitter.Seconds(), channel, position)
	}
	for indicator, n := range in.Errors() {
		count(c.errors, float64(n), indicator)
	}
	count(c.lost, float64(h.LostPackets))
	count(c.datagrams, float64(h.LostDatagrams), "lost")
	count(c.datagrams, float64(h.LateDatagrams), "late")
	count(c.repaired, in.Repairs.Silence.Seconds(), "silence")
	count(c.repaired, in.Repairs.Dropped.Seconds(), "dropped")
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
