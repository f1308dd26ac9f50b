package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// inputStall is the stall of a channel that is to fail over: so long that a camera which only waits for a
// processor stays on air. Figures are measured with the default.
func inputStall() time.Duration { return lasting(6*time.Second, 0) }

// A channel has three inputs: a publisher, a sender, and a slate. The publisher dies, the sender freezes, comes back
// and turns black, and the publisher returns. Viewers see the next one each time, soon and without a discontinuity, and
// no buffer runs dry.
func TestViewersOutliveTheSourcesOfAChannel(t *testing.T) {
	story(t, tier.Encoder, tier.Timing)
	tier.Need(t, "ffmpeg", "ffprobe")
	port := testport.Loopback(t, 2)
	rtmp, udp := port(), port()
	slate := filepath.Join(t.TempDir(), "slate.png")
	if code := start(t, "ffmpeg painting", "ffmpeg", "-nostdin", "-v", "error", "-f", "lavfi", "-i", "color=yellow:size=320x180", "-frames:v", "1", slate).wait(10 * time.Second); code != 0 {
		t.Fatal("there is no slate")
	}
	h := site{edges: 1, ingest: ", rtmp: " + rtmp, origin: fmt.Sprintf(`
channels:
  news:
    input: [publish, udp://%s, slate:%s]
    ladder: [180p, 90p]
    preset: ultrafast
    low_latency: false
    black: 3s
    return_after: 4s
    stall: %v
    retention: 10m
`, udp, slate, inputStall())}.build(t)
	push := func() *camera { return film(t, "red", "flv", "rtmp://"+rtmp+"/live/news?key="+publishKey) }
	first := push()
	second := film(t, "blue", "mpegts", "udp://"+udp+"?pkt_size=1316")
	v := newViewers(t, h, "red")
	first.kill()
	v.seeSoon("blue", "the publisher is killed")
	second.freeze()
	v.see("yellow", "the sender is frozen", 7*time.Second)
	second.thaw()
	v.see("blue", "it goes on", 10*time.Second)
	second.cover(true)
	v.see("yellow", "it is black", 10*time.Second)
	second.cover(false)
	v.see("blue", "it is no longer black", 10*time.Second)
	back := time.Now()
	push()
	v.see("red", "the publisher is back", 12*time.Second)
	if took := time.Since(back); took < 4*time.Second {
		t.Errorf("a publisher that is back was taken after %v, sooner than return_after", took)
	}
	tier.AtMost(t, "seconds of the longest stall of hls.js", v.verdict(), 0.5)
}

// The same in low latency, with the source as the top rendition, and the other kinds of input: a publisher by SRT is
// killed, the video of an HLS source freezes, and a file takes over. Players have only a second in hand, and go on.
//
// It runs alone: only a stall tells that a publisher by SRT is dead. The default stall takes a camera that waits for a
// processor for dead too, and during a longer one the blocking requests of hls.js time out.
func TestLowLatencyViewersOutliveSRTAndHLSSources(t *testing.T) {
	tier.Long(t)
	tier.In(t, tier.Encoder, tier.Timing)
	tier.Need(t, "ffmpeg", "ffprobe")
	dir, srt := t.TempDir(), testport.Loopback(t, 1)()
	partner := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(partner.Close)
	second := film(t, "blue", "hls", "-hls_time", "1", "-hls_flags", "temp_file", filepath.Join(dir, "a.m3u8"))
	file := reel(t, "lime")
	eventually(t, 20*time.Second, "the HLS source", func() error { _, err := get(t.Context(), partner.URL+"/a2.ts"); return err })
	h := site{edges: 1, ingest: ", srt: {listen: " + srt + "}", origin: fmt.Sprintf(`
channels:
  news: {input: [publish, "%s/a.m3u8", "loop:%s"], ladder: [source, 180p, 90p], preset: ultrafast, frozen: 2s, return_after: 1s, retention: 10m}
`, partner.URL, file)}.build(t)
	first := film(t, "red", "mpegts", "-muxdelay", "0", "srt://"+srt+"?streamid=news?key="+publishKey)
	v := newViewers(t, h, "red")
	first.kill()
	v.seeSoon("blue", "the publisher is killed")
	second.holdStill(true)
	v.see("lime", "the picture of the HLS source is frozen", 20*time.Second)
	v.verdict()
}
