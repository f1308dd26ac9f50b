package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/testport"
	"weir/bench/tier"
)

// One channel loops a file, and another one is the HLS of another weir. A reload changes the ladder of the second, and
// begins an event that ends by itself; another reload takes it away. Viewers of the first see nothing of it.
func TestAReloadTouchesTheChannelsThatChange(t *testing.T) {
	t.Parallel()
	tier.Need(t, "ffmpeg")
	red, blue := reel(t, "red"), reel(t, "blue")
	port := testport.Loopback(t, 3)
	view, ingest, admin := port(), port(), port()
	h := build(t, 1)
	h.file("other.yaml", fmt.Sprintf("listen: %s\ningest: {listen: %s}\nadmin: {listen: %s}\nchannels: {news: {input: 'loop:%s', ladder: copy}}\n", view, ingest, admin, blue))
	start(t, "another weir", weirBinary, "origin", "--config", filepath.Join(h.dir, "other.yaml"))
	was := h.read("origin.yaml")
	reload := func(channels string) {
		h.file("origin.yaml", was+"channels:\n  defaults: {preset: ultrafast}\n  steady: {input: 'loop:"+red+"', ladder: [180p]}\n"+channels)
		if err := h.nodes["origin"].cmd.Process.Signal(syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
	}
	news := "  news: {input: 'http://" + view + "/live/news/index.m3u8', ladder: "
	reload(news + "copy}\n")
	for channel, colour := range map[string]string{"steady": "red", "news": "blue"} {
		h.eventually(20*time.Second, channel, func() error { _, err := h.get(h.url(0, channel)); return err })
		look(t, h.url(0, channel)).waitFor(colour, 15*time.Second)
	}
	steady, changed := measure(t, h.origin+"/live/steady/180p/index.m3u8"), measure(t, h.origin+"/live/news/180p/index.m3u8")
	w := watchBy(t, bench.Rulebook{}, h.origin+"/live/steady/index.m3u8", h.url(0, "steady"), h.url(0, "news"))

	end := time.Now().Add(18 * time.Second)
	reload(news + "[180p, 90p]}\n  event: {input: 'test:320x180@25', ladder: [180p], end: '" + end.UTC().Format(time.RFC3339) + "'}\n")
	h.eventually(20*time.Second, "the ladder of news", func() error {
		text, err := h.get(h.url(0, "news"))
		if err == nil && !strings.Contains(text, "90p/index.m3u8") {
			err = fmt.Errorf("it is %s", maskedText(text))
		}
		return err
	})
	var last time.Time
	h.eventually(30*time.Second, "the end of the event", func() error {
		m, err := h.media(h.edges[0]+"/t/"+h.token+"/live/event/", "180p/index.m3u8")
		if err != nil || !m.EndList {
			return fmt.Errorf("%d segments, %w", len(m.Segments), err)
		}
		s := m.Segments[len(m.Segments)-1]
		last = s.ProgramDateTime.Add(s.Duration)
		return nil
	})
	if off := last.Sub(end).Abs(); off > 2*time.Second {
		t.Errorf("what the event shows last is of %v, its end was %v", last, end)
	}
	reload(news + "[180p, 90p]}\n")
	time.Sleep(3 * time.Second)
	steady.end()
	changed.end()
	t.Logf("steady: %d segments, at most %.2f s from one to the next; changed: %.2f s", steady.segments, steady.latest.Seconds(), changed.latest.Seconds())
	if steady.discontinuities != 0 || len(steady.late) > 0 {
		t.Errorf("a channel that did not change had %d discontinuities, and waited %v for a segment", steady.discontinuities, steady.latest)
	}
	if changed.discontinuities != 1 {
		t.Errorf("%d discontinuities for a change of the ladder", changed.discontinuities)
	}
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
