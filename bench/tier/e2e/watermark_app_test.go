package e2e

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// A subscriber watches a copied channel while it gets its watermark, and then segments of two encoders by turns.
func TestTheAppPlaysOnWhenAChannelGetsAWatermark(t *testing.T) {
	story(t, tier.App, tier.Timing)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary, Config: `origin: {catalog: {max_age: 1s}, encoder: {hardware: "off"}}`, OnlyWarnings: true})
	weir := commandsOf(t, n)
	weir("channel", "add", "news", "--input", "test:320x180@10", "--set", "preset=ultrafast")
	ann := linkIn(n, weir("subscribers", "add", "ann"))
	visitor{address: "127.0.0.1"}.awaits(t, ann+"/live/news/index.m3u8", http.StatusOK, "#EXTM3U")
	app := spectate(t, ann) // the only channel plays at once
	app.playsOn(30)
	app.Holds(`!void (window.faults = [], ['error', 'emptied'].forEach((name) => ` + theVideo + `.addEventListener(name, () => faults.push(name))))`)
	weir("channel", "set", "news", "--watermark", "--yes")
	position := func() float64 { return chromium.Await[[1]float64](app.Page, "["+theVideo+".currentTime]")[0] }
	played := &progress{name: "the app", position: position, said: func() string { return "" }}
	allPlay(t, 30, played)
	tier.AtMost(t, "the app's longest stall with a watermark", played.stall, time.Second)
	if faults := chromium.Await[string](app.Page, `JSON.stringify(faults)`); faults != "[]" {
		t.Errorf("the video has had the events %s", faults)
	}
	c, err := n.API.Channel(t.Context(), "news")
	if err != nil || c.Encoder.Watermark != "on" && !strings.Contains(c.Encoder.Unmarked, "slower than the input") {
		t.Errorf("the channel has no watermark: %+v: %v", c.Encoder, err)
	}
	tier.AtMost(t, "watermarks that a busy machine has cost the app", strings.Count(n.Log(), "without its watermark"), 0)
}
