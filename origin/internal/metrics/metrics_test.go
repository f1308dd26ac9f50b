package metrics

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func newSet() (*Set, *prometheus.Registry) {
	reg := prometheus.NewRegistry()
	return New(Options{Registerer: reg, InUse: func() int64 { return 0 }}), reg
}

// scrape returns the text of each metric with all its series, by its name without weir_origin_.
func scrape(t *testing.T, reg *prometheus.Registry) map[string]string {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for _, f := range families {
		all[strings.TrimPrefix(f.GetName(), "weir_origin_")] = f.String()
	}
	return all
}

// use changes every collector that a channel writes to.
func use(m *Set, channel string) {
	for _, v := range []*prometheus.CounterVec{m.Segments, m.Discontinuities, m.Parts, m.PartsUnfit, m.Repeated, m.Filler, m.Gathered, m.Uploads, m.Refusals, m.Deletes} {
		v.WithLabelValues(channel).Inc()
	}
	for _, v := range []*prometheus.CounterVec{m.Gaps, m.TooLong, m.RangesIgnored} {
		v.WithLabelValues(channel, "why").Inc()
	}
	for _, v := range []*prometheus.GaugeVec{m.Warnings, m.Renditions, m.Ranges} {
		v.WithLabelValues(channel).Inc()
	}
	m.Delay.Observe(1)
	m.PartDelay.Observe(1)
	m.PublishedAt(channel, time.Unix(1, 0))
	m.SetState(channel, "ended")
	m.Live.Renderings.Inc()
}

// Operators see the faults of an encoder that is not on air, but none of its segments as published.
func TestAHiddenChannelCountsOnlyWhatItsEncoderDoes(t *testing.T) {
	m, reg := newSet()
	m.Begin("news", "live")
	before := scrape(t, reg)
	hidden := m.Hidden()
	hidden.ShowGaps(m, true)
	use(hidden, "news")
	var changed []string
	for name, text := range scrape(t, reg) {
		if text != before[name] {
			changed = append(changed, name)
		}
	}
	slices.Sort(changed)
	want := strings.Fields(`chunks_repeated_total date_ranges_ignored_total deletes_total filler_chunks_total gaps_total part_delay_seconds
		parts_too_long_total publish_delay_seconds refusals_total segments_gathered_total segments_too_long_total uploads_total`)
	if !slices.Equal(changed, want) {
		t.Errorf("changed: %v\nwant:    %v", changed, want)
	}
}

// An encoder that comes or goes neither creates nor resets the series of its channel.
func TestAHiddenChannelBeginsAndForgetsNoSeries(t *testing.T) {
	m, reg := newSet()
	m.Begin("news", "live")
	use(m, "news")
	before := scrape(t, reg)
	h := m.Hidden()
	h.Begin("news", "live")
	h.Begin("sport", "live")
	h.Forget("news")
	if after := scrape(t, reg); !maps.Equal(after, before) {
		t.Errorf("before: %v\nafter:  %v", before, after)
	}
}

// The series of a channel go with it, also those that its hidden channels wrote to.
func TestForgetDeletesAllSeriesOfAChannel(t *testing.T) {
	m, reg := newSet()
	m.Begin("news", "live")
	use(m, "news")
	use(m.Hidden(), "news")
	m.Forget("news")
	for name, text := range scrape(t, reg) {
		if strings.Contains(text, `"channel"`) {
			t.Errorf("%s is left: %s", name, text)
		}
	}
}
