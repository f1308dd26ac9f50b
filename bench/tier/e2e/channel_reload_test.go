package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/playlist"
)

// One channel loops a file, and another one is the HLS of another weir. A reload changes the ladder of the second, and
// begins an event that ends by itself; another reload takes it away. Viewers of the first see nothing of it.
func TestAReloadTouchesTheChannelsThatChange(t *testing.T) {
	story(t, tier.Encoder, tier.Timing)
	tier.Need(t, "ffmpeg")
	red, blue := reel(t, "red"), reel(t, "blue")
	port := testport.Loopback(t, 3)
	view, ingest, admin := port(), port(), port()
	h := build(t, 1)
	h.file("other.yaml", fmt.Sprintf("listen: %s\ningest: {listen: %s}\nadmin: {listen: %s}\nchannels: {news: {input: 'loop:%s', ladder: copy, stall: 1m}}\n", view, ingest, admin, blue))
	start(t, "another weir", weirBinary, "origin", "--config", filepath.Join(h.dir, "other.yaml"))
	h.eventually(20*time.Second, "the other weir", func() error { _, err := h.get("http://" + view + "/live/news/index.m3u8"); return err })
	was := h.read("origin.yaml")
	reload := func(channels string) {
		h.file("origin.yaml", was+"channels:\n  defaults: {preset: ultrafast, stall: 1m}\n  steady: {input: 'loop:"+red+"', ladder: [180p]}\n"+channels)
		h.hangUp(t, "origin")
	}
	news := "  news: {input: 'http://" + view + "/live/news/index.m3u8', ladder: "
	reload(news + "copy}\n")
	for channel, colour := range map[string]string{"steady": "red", "news": "blue"} {
		h.eventually(20*time.Second, channel, func() error { _, err := h.get(h.url(0, channel)); return err })
		look(t, h.url(0, channel)).waitFor(colour, 15*time.Second)
	}
	steady, changed := measure(t, h.origin+"/live/steady/180p/index.m3u8"), measure(t, h.origin+"/live/news/180p/index.m3u8")
	w := watchBy(t, bench.Rulebook{}, h.origin+"/live/steady/index.m3u8", h.url(0, "steady"), h.url(0, "news"))

	eventUntil := func(end time.Time) {
		reload(news + "[180p, 90p]}\n  event: {input: 'test:320x180@25', ladder: [180p], end: '" + end.UTC().Format(time.RFC3339) + "'}\n")
	}
	eventUntil(time.Now().Add(time.Hour)) // it must not be over before it is on air
	h.eventually(20*time.Second, "the ladder of news", func() error {
		text, err := h.get(h.url(0, "news"))
		if err == nil && !strings.Contains(text, "90p/index.m3u8") {
			err = fmt.Errorf("it is %s", maskedText(text))
		}
		return err
	})
	event := h.rendition(0, "event", "180p")
	awaitListed(t, event, 1)
	end := time.Now().Add(5 * time.Second).Truncate(time.Second)
	eventUntil(end)
	due := end.Add(max(0, time.Since(end))) // a slow reload may be in force only after the end
	m := awaitMedia(t, event, "the end of the event", func(m *playlist.Media) bool { return m.EndList })
	if early := time.Until(end); early > 2*time.Second {
		t.Errorf("the event was over %v before its end", early)
	}
	last := m.Segments[len(m.Segments)-1]
	if late := last.ProgramDateTime.Sub(due); last.ProgramDateTime.IsZero() || late > time.Duration(m.TargetDuration)*time.Second {
		t.Errorf("the last segment of the event begins at %v, its end was due at %v", last.ProgramDateTime, due)
	}
	tier.AtMost(t, "between the last frame of an event and its end", last.ProgramDateTime.Add(last.Duration).Sub(end).Abs(), 2*time.Second)
	reload(news + "[180p, 90p]}\n")
	awaitFurther(t, h.origin+"/live/steady/180p/index.m3u8", 3)
	steady.endsWith(t, "a channel that did not change", 0)
	changed.endsWith(t, "a change of the ladder", 1)
	tier.AtMost(t, "late segments of a channel that did not change", len(steady.late), 0)
	if said := h.nodes["origin"].tail(1 << 20); strings.Contains(said, "ingest refused") {
		t.Error("what an event ended with came too late")
	}
	w.verdict(t)
}

// read returns a file of the house.
func (h *house) read(name string) string {
	h.t.Helper()
	text, err := os.ReadFile(filepath.Join(h.dir, name))
	if err != nil {
		h.t.Fatal(err)
	}
	return string(text)
}
