// Package metrics holds the Prometheus collectors of an origin and its channels.
//
// A counter's series exists with the value 0 before its first event, so that alerts see that event,
// and the series of a channel last only as long as the channel.
package metrics

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/redundancy/failover"
	"weir/origin/internal/response"
)

// Options configures a [Set].
type Options struct {
	Registerer prometheus.Registerer // nil: nothing is registered
	InUse      func() int64          // returns the bytes of memory that the origin holds
	Results    []string              // all values of the label of Uploads
	Deletions  []string              // likewise of Deletes
	Refusals   []string              // likewise of Refusals
}

// A Set is the metrics of an origin. The label channel has as many values at once as there are
// channels: [Set.Forget] deletes the series of a channel that is gone. It has a field for each metric, and no state.
type Set struct {
	Segments               *prometheus.CounterVec
	Gaps                   *prometheus.CounterVec
	Discontinuities        *prometheus.CounterVec
	TooLong                *prometheus.CounterVec
	Filled                 *prometheus.CounterVec
	Slewed                 *prometheus.CounterVec
	Gathered               *prometheus.CounterVec
	Parts                  *prometheus.CounterVec
	PartsUnfit             *prometheus.CounterVec
	Repeated               *prometheus.CounterVec
	Filler                 *prometheus.CounterVec
	PartDelay              prometheus.Histogram
	LastPublish            *prometheus.GaugeVec
	Warnings               *prometheus.GaugeVec
	Renditions             *prometheus.GaugeVec
	States                 *prometheus.GaugeVec
	Ranges                 *prometheus.GaugeVec
	RangesIgnored          *prometheus.CounterVec
	Failovers              *prometheus.CounterVec
	healthy, onAir, leader *prometheus.GaugeVec
	Uploads                *prometheus.CounterVec
	Refusals               *prometheus.CounterVec
	Deletes                *prometheus.CounterVec
	Delay                  prometheus.Histogram
	Live                   *live.Metrics
	PastSegments           prometheus.Counter
	Channels               prometheus.Gauge
	answers                [response.Kinds][len(codeClasses)]prometheus.Counter
	unseenGaps             *prometheus.CounterVec // of a hidden channel that is not on air
	hidden                 bool                   // the collectors about encoders belong to another Set
}

var codeClasses = [...]string{"1xx", "2xx", "3xx", "4xx", "5xx"}

// New creates the collectors and registers them.
func New(opts Options) *Set {
	f := metric.With(opts.Registerer)
	f.GaugeFunc("weir_origin_bytes", "Memory that uploads, media and pushed playlists hold, in bytes.", func() float64 { return float64(opts.InUse()) })
	m := &Set{
		Segments:        f.CounterVec("weir_origin_segments_total", "Segments published, gaps not counted.", "channel"),
		Gaps:            f.CounterVec("weir_origin_gaps_total", "EXT-X-GAP published, by why there were no media.", "channel", "reason"),
		Filled:          f.CounterVec("weir_origin_segments_filled_total", "Segments of a held picture, silence or no subtitles, published between two streams of weir's encoder.", "channel"),
		Slewed:          f.CounterVec("weir_origin_dates_corrected_seconds_total", "Steps by which the dates of segments were moved towards the clock, in either direction.", "channel"),
		Discontinuities: f.CounterVec("weir_origin_discontinuities_total", "EXT-X-DISCONTINUITY published.", "channel"),
		Parts:           f.CounterVec("weir_origin_parts_total", "Partial segments published.", "channel"),
		PartsUnfit:      f.CounterVec("weir_origin_parts_too_long_total", "Partial segments longer than PART-TARGET: a chunk of the encoder was.", "channel"),
		Filler:          f.CounterVec("weir_origin_filler_chunks_total", "Chunks published that stand in for input which the encoder lost (brand slat).", "channel"),
		Repeated:        f.CounterVec("weir_origin_chunks_repeated_total", "Chunks that were sent again, and ignored.", "channel"),
		PartDelay: f.Histogram("weir_origin_part_delay_seconds", "From the last byte of a partial segment to its place in the playlist.",
			[]float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1}),
		TooLong: f.CounterVec("weir_origin_segments_too_long_total",
			"Segments longer than the target duration, by what became of it: the segment was split at key frames, or the target duration raised.", "channel", "became"),
		Gathered:    f.CounterVec("weir_origin_segments_gathered_total", "Short segments of the encoder that were published as one with their neighbours.", "channel"),
		Warnings:    f.GaugeVec("weir_origin_warnings", "What the channel's encoder had better do otherwise: /debug/streams says what.", "channel"),
		LastPublish: f.GaugeVec("weir_origin_last_publish_timestamp_seconds", "When the channel last published a segment, as Unix time.", "channel"),
		Renditions:  f.GaugeVec("weir_origin_renditions", "Renditions that publish.", "channel"),
		States:      f.GaugeVec("weir_origin_channel_state", "1 for what the operator made of the channel: live, ended, removed.", "channel", "state"),
		Ranges:      f.GaugeVec("weir_origin_date_ranges", "EXT-X-DATERANGE that the channel's playlists tell.", "channel"),
		RangesIgnored: f.CounterVec("weir_origin_date_ranges_ignored_total",
			"EXT-X-DATERANGE of encoders that were not told on, each time they were pushed, by reason.", "channel", "reason"),
		Failovers: f.CounterVec("weir_origin_failovers_total", "How often another encoder took over the channel.", "channel"),
		healthy:   f.GaugeVec("weir_origin_encoder_healthy", "1 while an encoder delivers the channel without a fault, to either origin.", "channel", "encoder"),
		onAir:     f.GaugeVec("weir_origin_encoder_on_air", "1 for the encoder whose media are published.", "channel", "encoder"),
		leader:    f.GaugeVec("weir_origin_leader", "1 where this origin of a pair decides what the channel publishes, 0 where it follows.", "channel"),
		Uploads:   f.CounterVec("weir_origin_uploads_total", "Uploads by how they ended: stored, playlist, repeated, stale, ignored, cut, refused.", "result"),
		Refusals:  f.CounterVec("weir_origin_refusals_total", "Ingest requests refused, by reason.", "reason"),
		Deletes:   f.CounterVec("weir_origin_deletes_total", "DELETE requests, by what became of the file: dropped, kept, unknown.", "result"),
		Delay: f.Histogram("weir_origin_publish_delay_seconds", "From a segment's last byte to its place in the playlist.",
			[]float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}),
		Live:         live.NewMetrics(opts.Registerer),
		PastSegments: f.Counter("weir_origin_past_segments_rendered_total", "Segments rendered for playlists of start-over, catch-up and recordings."),
		Channels:     f.Gauge("weir_origin_channels", "Channels that exist."),
	}
	for _, result := range opts.Results {
		m.Uploads.WithLabelValues(result)
	}
	for _, was := range opts.Deletions {
		m.Deletes.WithLabelValues(was)
	}
	for _, reason := range opts.Refusals {
		m.Refusals.WithLabelValues(reason)
	}
	answers := f.CounterVec("weir_origin_answers_total",
		"Answers to edges, CDNs and viewers, by kind of object and class of status code.", "kind", "code_class")
	for k := range response.Kinds {
		for i, class := range codeClasses {
			m.answers[k][i] = answers.WithLabelValues(k.String(), class)
		}
	}
	return m
}

// Hidden returns the metrics for a hidden channel, which takes in one encoder's push under the name
// of the published channel. What the encoder does is counted in m. All else goes to collectors that
// are not registered, since viewers get nothing of what a hidden channel publishes. Begin and Forget
// of the result leave m's series alone: the published channel begins and forgets them.
func (m *Set) Hidden() *Set {
	h := New(Options{})
	h.hidden = true
	h.unseenGaps = h.Gaps
	h.TooLong, h.Gathered, h.PartsUnfit = m.TooLong, m.Gathered, m.PartsUnfit
	h.Repeated, h.Filler, h.Filled, h.RangesIgnored = m.Repeated, m.Filler, m.Filled, m.RangesIgnored
	h.Uploads, h.Refusals, h.Deletes = m.Uploads, m.Refusals, m.Deletes
	h.Delay, h.PartDelay = m.Delay, m.PartDelay
	return h
}

// ShowGaps has the gaps of a hidden channel counted in the published one's Set while viewers get them.
func (m *Set) ShowGaps(published *Set, onAir bool) {
	m.Gaps = m.unseenGaps
	if onAir {
		m.Gaps = published.Gaps
	}
}

// Answered counts a response to an edge, a CDN or a viewer.
func (m *Set) Answered(k response.Kind, status int) {
	if i := status/100 - 1; i >= 0 && i < len(codeClasses) {
		m.answers[k][i].Inc()
	}
}

// What became of a segment that was too long, as a label of Set.TooLong.
const (
	Raised = "raised"
	Split  = "split"
)

// Begin creates a channel's series with the value 0. One that appeared with its first event would
// hide that event from alerts: increase() does not know that there was a zero before.
func (m *Set) Begin(channel, state string) {
	if m.hidden {
		return
	}
	m.States.WithLabelValues(channel, state).Set(1) // SetState would visit the series of all channels
	m.Warnings.WithLabelValues(channel).Set(0)
	for _, v := range []*prometheus.CounterVec{m.Segments, m.Discontinuities, m.Parts, m.PartsUnfit, m.Repeated, m.Filler, m.Filled, m.Slewed, m.Gathered} {
		v.WithLabelValues(channel)
	}
	for why := sequence.GapLost; why <= sequence.GapRestart; why++ {
		m.Gaps.WithLabelValues(channel, why.String())
	}
	for _, reason := range daterange.Reasons {
		m.RangesIgnored.WithLabelValues(channel, reason)
	}
	for _, became := range []string{Raised, Split} {
		m.TooLong.WithLabelValues(channel, became)
	}
}

// Forget deletes the series of a channel.
func (m *Set) Forget(channel string) {
	if m.hidden {
		return // its own collectors go with it
	}
	is := prometheus.Labels{"channel": channel}
	m.Segments.Delete(is)
	m.Parts.Delete(is)
	m.PartsUnfit.Delete(is)
	m.Repeated.Delete(is)
	m.Filler.Delete(is)
	m.Gaps.DeletePartialMatch(is)
	m.Discontinuities.Delete(is)
	m.TooLong.DeletePartialMatch(is)
	m.Gathered.Delete(is)
	m.Filled.Delete(is)
	m.Slewed.Delete(is)
	m.LastPublish.Delete(is)
	m.Warnings.Delete(is)
	m.Renditions.Delete(is)
	m.States.DeletePartialMatch(is)
	m.Ranges.Delete(is)
	m.Failovers.Delete(is)
	m.healthy.DeletePartialMatch(is)
	m.onAir.DeletePartialMatch(is)
	m.leader.Delete(is)
	m.RangesIgnored.DeletePartialMatch(is)
}

// PrepareToForgetAll deletes the series that Forget has to search, so that forgetting all channels takes linear time.
func (m *Set) PrepareToForgetAll() {
	for _, v := range []interface{ Reset() }{m.Gaps, m.TooLong, m.States, m.healthy, m.onAir, m.RangesIgnored} {
		v.Reset()
	}
}

// PublishedAt notes when a channel last published a segment.
func (m *Set) PublishedAt(channel string, t time.Time) {
	m.LastPublish.WithLabelValues(channel).Set(float64(t.UnixMilli()) / 1000)
}

// SetState makes state the only one that a channel shows.
func (m *Set) SetState(channel, state string) {
	m.States.DeletePartialMatch(prometheus.Labels{"channel": channel})
	m.States.WithLabelValues(channel, state).Set(1)
}

// SetEncoders shows the encoders of a channel in the place of those that it showed, and returns their names. An
// encoder that pushes to both origins counts by its better push.
func (m *Set) SetEncoders(channel string, shown []string, list []failover.Info) (names []string) {
	for _, e := range list {
		if slices.Contains(names, e.Name) {
			continue
		}
		names = append(names, e.Name)
		m.healthy.WithLabelValues(channel, e.Name).Set(one(slices.ContainsFunc(list, func(x failover.Info) bool { return x.Name == e.Name && x.Health == failover.Healthy })))
		m.onAir.WithLabelValues(channel, e.Name).Set(one(slices.ContainsFunc(list, func(x failover.Info) bool { return x.Name == e.Name && x.OnAir })))
	}
	for _, name := range shown {
		if !slices.Contains(names, name) {
			m.healthy.DeleteLabelValues(channel, name)
			m.onAir.DeleteLabelValues(channel, name)
		}
	}
	return names
}

// SetLeader shows whether this origin leads a channel, as long as that is live.
func (m *Set) SetLeader(channel string, leads, live bool) {
	if live {
		m.leader.WithLabelValues(channel).Set(one(leads))
	} else {
		m.leader.DeleteLabelValues(channel)
	}
}

func one(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
