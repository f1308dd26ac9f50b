package e2e

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/tier"
)

// A sample is what a player said at one moment. Times are in seconds; -1: it could not tell.
type sample struct {
	At      float64 `json:"at"`      // since sampling began
	Latency float64 `json:"latency"` // the wall clock less that of the frame (EXT-X-PROGRAM-DATE-TIME)
	Target  float64 `json:"target"`  // what the player aims at
	Ahead   float64 `json:"ahead"`   // buffered ahead of the frame on screen
	Time    float64 `json:"time"`    // of the media
	Rate    float64 `json:"rate"`
}

// startSampling has the page note a sample each 250 ms. The page has the player as
// window.lowLatency: {date(): Date | null, target(): seconds}, or is weir's own.
const startSampling = `(() => {
	const video = document.getElementById('video'), rows = window.samples = [], began = performance.now();
	const player = window.lowLatency || { date: () => window.weir.hls && window.weir.hls.playingDate, target: () => window.weir.hls.targetLatency };
	setInterval(() => {
		const date = player.date(), t = video.currentTime, b = video.buffered;
		let ahead = -1;
		for (let i = 0; i < b.length; i++) if (b.start(i) <= t + 0.1 && b.end(i) >= t) ahead = b.end(i) - t;
		rows.push({ at: (performance.now() - began) / 1000, latency: date ? (Date.now() - date.getTime()) / 1000 : -1,
			target: player.target() || -1, ahead, time: t, rate: video.paused ? 0 : video.playbackRate });
	}, 250);
	return true;
})()`

func (b *browser) startSampling() {
	b.t.Helper()
	if _, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](startSampling)); err != nil {
		b.t.Fatalf("sample the page: %v", err)
	}
}

func (b *browser) samples() series {
	b.t.Helper()
	s, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]sample](`window.samples`))
	if err != nil {
		b.t.Fatalf("ask the page for its samples: %v", err)
	}
	return s
}

// sampleFor returns the samples from now until the player has played so much media.
func (b *browser) sampleFor(length time.Duration) (s series) {
	b.t.Helper()
	b.startSampling()
	if tier.Timed() {
		time.Sleep(length) // questions would disturb the page
	}
	eventually(b.t, length+30*time.Second, "playback goes on", func() error {
		s = b.samples()
		if s.played() < length.Seconds() {
			return fmt.Errorf("%.1f s in %d samples", s.played(), len(s))
		}
		return nil
	})
	return s
}

// A series is what a player said over time.
type series []sample

// played is how many seconds of media lie between the first sample and the last.
func (s series) played() float64 {
	if len(s) == 0 {
		return 0
	}
	return s[len(s)-1].Time - s[0].Time
}

// lost returns the shares of its time in which no media was played, and in which no sample was taken.
func (s series) lost() (unplayed, unsampled float64) {
	passed := s[len(s)-1].At - s[0].At
	return max(0, 1-s.played()/passed), max(0, 1-float64(len(s)-1)/(4*passed))
}

// latencies are those that were told, in ascending order.
func (s series) latencies() (sorted []float64) {
	for _, v := range s {
		if v.Latency != -1 {
			sorted = append(sorted, v.Latency)
		}
	}
	slices.Sort(sorted)
	return sorted
}

// quantile is of sorted values, NaN where there are none.
func quantile(sorted []float64, q float64) float64 {
	if len(sorted) == 0 {
		return math.NaN()
	}
	return sorted[min(len(sorted)-1, int(q*float64(len(sorted))))]
}

// A lowRun is one player's figures.
type lowRun struct {
	name       string
	series     series
	first      float64 // seconds from the stream's URL to the first frame
	stalls     int
	p50, p95   float64
	most       float64
	partTarget float64
}

func (r *lowRun) figures() {
	sorted := r.series.latencies()
	r.p50, r.p95, r.most = quantile(sorted, 0.5), quantile(sorted, 0.95), quantile(sorted, 1)
}

func (r *lowRun) String() string {
	target, length := -1.0, 0.0
	if n := len(r.series); n > 0 {
		target, length = r.series[n-1].Target, r.series[n-1].At
	}
	return fmt.Sprintf("%-24s part target %.3f s | first frame %.2f s | latency p50 %.3f p95 %.3f max %.3f s, aimed at %.3f | stalls %d | %d samples in %.0f s",
		r.name, r.partTarget, r.first, r.p50, r.p95, r.most, target, r.stalls, len(r.series), length)
}

// keep writes the series as a test artefact, one line a sample, and the figures with the
// machine's load to the log.
func (r *lowRun) keep(t *testing.T, file string) {
	t.Helper()
	var b bytes.Buffer
	fmt.Fprintf(&b, "# %s\nseconds,latency,target,ahead,rate\n", r)
	for _, s := range r.series {
		fmt.Fprintf(&b, "%.3f,%.3f,%.3f,%.3f,%.2f\n", s.At, s.Latency, s.Target, s.Ahead, s.Rate)
	}
	if err := os.WriteFile(filepath.Join(artefacts(t), file+".csv"), b.Bytes(), 0o644); err != nil {
		t.Error(err)
	}
	load, _ := os.ReadFile("/proc/loadavg")
	t.Logf("%s | load %s", r, bytes.TrimSpace(load))
}

// A bar is what a run has to reach.
type bar struct {
	p50, p95, first float64 // seconds; 0: anything will do
}

// report gives a run's figures to make timing.
func (r *lowRun) report(t *testing.T, b bar) {
	t.Helper()
	f := func(what string, got, most float64) {
		if most > 0 {
			tier.AtMost(t, r.name+": "+what, got, most)
		}
	}
	f("latency p50, s", r.p50, b.p50)
	f("latency p95, s", r.p95, b.p95)
	f("first frame, s", r.first, b.first)
	tier.AtMost(t, r.name+": stalls", r.stalls, 0)
	unplayed, unsampled := r.series.lost()
	f("share of time not played", unplayed, 0.03)
	f("share of samples missing", unsampled, 0.1)
}
