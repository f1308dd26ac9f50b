package e2e

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench"
	"weir/bench/tier"
	"weir/playlist"
)

// watchStops has the page note for how many seconds its video stalled, each time.
const watchStops = `window.stops = []; { let at = video.currentTime, since = performance.now();
setInterval(() => { if (video.currentTime === at) return;
	const stood = (performance.now() - since) / 1000;
	if (stood > 0.2) stops.push(stood);
	at = video.currentTime; since = performance.now(); }, 20); } 1`

// viewers watch the channel news through an edge while its inputs change: FFmpeg, hls.js and the rulebook.
type viewers struct {
	t        *testing.T
	h        *house
	ffmpeg   *eye
	browser  *browser
	audit    *watcher
	segments *pace
}

// newViewers returns when both players show the first input, which has a colour.
func newViewers(t *testing.T, h *house, colour string) *viewers {
	t.Helper()
	h.eventually(20*time.Second, "the channel", func() error { _, err := h.get(h.url(0, "news")); return err })
	v := &viewers{t: t, h: h, audit: watchBy(t, bench.Rulebook{}, h.origin+"/live/news/index.m3u8", h.url(0, "news")), ffmpeg: look(t, h.url(0, "news"))}
	v.ffmpeg.waitFor(colour, 10*time.Second)
	v.segments = measure(t, h.origin+"/live/news/180p/index.m3u8")
	v.browser = open(t, servePage(t, h.edges, "/t/"+h.token+"/live/news/index.m3u8")+"/?engine=hls")
	v.browser.firstFrame(20 * time.Second)
	v.browser.advance(lasting(time.Second, 4*time.Second), 20*time.Second)
	if _, err := chromedp.Run(v.browser.ctx, chromedp.Evaluate[int](watchStops)); err != nil {
		t.Fatal(err)
	}
	return v
}

// see waits for the change to the input that has a colour.
func (v *viewers) see(colour, why string, bound time.Duration) (took time.Duration) {
	v.t.Helper()
	took = v.ffmpeg.waitFor(colour, bound)
	v.t.Logf("%s: viewers see %s after %.1f s", why, colour, took.Seconds())
	return took
}

// seeSoon is see after a source was killed.
func (v *viewers) seeSoon(colour, why string) {
	v.t.Helper()
	const soon = 5 * time.Second
	tier.AtMost(v.t, "from a killed source to the next", v.see(colour, why, soon), soon)
}

// verdict checks what viewers got. It returns the most seconds for which hls.js stalled.
func (v *viewers) verdict() (longestStall float64) {
	t, segments := v.t, v.segments
	t.Helper()
	p := v.browser.advance(8*time.Second, 20*time.Second)
	v.browser.screenshot("after-all")
	// A starved camera is taken for dead, which adds changes, and many that repeat media put the dates too far ahead for
	// one timeline. In encoder, TestTheNextInputTakesOver allows no discontinuity on any machine.
	tier.AtMost(t, "discontinuities at changes of input", segments.endsWithAtLeast(t, "the changes of input", 0), 0)
	stops, err := chromedp.Run(v.browser.ctx, chromedp.Evaluate[[]float64](`stops`))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("hls.js: %d frames, stalled for %.2f s", p.Frames, stops)
	tier.AtMost(t, "segments later than two target durations", len(segments.late), 0)
	tier.AtMost(t, "recoveries of hls.js", p.Recoveries, 0)
	if p.Moves > 0 {
		t.Errorf("hls.js had %d recoveries, %d moves, errors %q", p.Recoveries, p.Moves, p.Errors)
	}
	v.checkRenditions()
	v.audit.verdict(t)
	return slices.Max(append(stops, 0))
}

// checkRenditions demands that a player can switch renditions at each segment of the window, before and after a change
// of the input: they agree on their discontinuities, and begin with a key frame of the same time.
func (v *viewers) checkRenditions() {
	t, base := v.t, v.h.origin+"/live/news/"
	t.Helper()
	var all []*playlist.Media
	for _, name := range []string{"180p", "90p", "audio"} {
		m, err := mediaAt(t.Context(), base+name+"/index.m3u8")
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, m)
	}
	for _, broken := range bench.Together(all...) {
		t.Error(broken)
	}
	high, low := all[0], all[1]
	for n := max(high.MediaSequence, low.MediaSequence); n < min(high.Next(), low.Next()); n++ {
		a, b := firstFrameOf(t, base+"180p/", &high.Segments[n-high.MediaSequence]), firstFrameOf(t, base+"90p/", &low.Segments[n-low.MediaSequence])
		if (a - b).Abs() > 10*time.Millisecond {
			t.Errorf("segment %d begins at %v in one rendition and at %v in the other", n, a, b)
		}
	}
}

// firstFrameOf returns the presentation time of a segment's first frame, which has to be a key frame.
func firstFrameOf(t *testing.T, base string, s *playlist.Segment) time.Duration {
	t.Helper()
	init, err := get(t.Context(), base+s.Map.URI)
	if err != nil {
		t.Fatal(err)
	}
	media, err := get(t.Context(), base+s.URI)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("ffprobe", "-v", "error", "-show_entries", "packet=pts_time,flags", "-of", "csv=p=0", "-")
	cmd.Stdin = strings.NewReader(init + media)
	out, err := cmd.Output()
	seconds, flags, _ := strings.Cut(string(out), ",")
	at, notTime := time.ParseDuration(seconds + "s")
	if err != nil || notTime != nil || !strings.HasPrefix(flags, "K") {
		t.Errorf("%s does not begin with a key frame: %.40q, %v", s.URI, out, err)
	}
	return at
}
