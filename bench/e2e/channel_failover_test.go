package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"weir/bench/testport"
	"weir/bench/tier"
)

// A channel has three inputs: a publisher, a sender, and a slate. The publisher dies, the sender freezes, comes back
// and turns black, and the publisher returns. Viewers see the next one each time, soon and with one discontinuity, and
// no buffer runs dry.
//
// It runs alone: beside another test it fills two slow cores, and misses its bounds.
func TestViewersOutliveTheSourcesOfAChannel(t *testing.T) {
	tier.Need(t, "ffmpeg")
	bestOfThree(t, func() (missed []string) {
		t.Run("run", func(t *testing.T) { missed = failOver(t) })
		return missed
	})
}

// failOver plays that once, and returns the time limits that it missed, as it may on a busy machine.
func failOver(t *testing.T) (missed []string) {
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
`, udp, slate)}.build(t)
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
	push()
	if took := v.see("red", "the publisher is back", 12*time.Second); took < 4*time.Second {
		t.Errorf("a publisher that is back was taken after %v, sooner than return_after", took)
	}
	missed, stops := v.verdict()
	if len(stops) > 0 && slices.Max(stops) > 0.5 {
		missed = append(missed, fmt.Sprintf("hls.js stood still for %.2f s", stops))
	}
	return missed
}

// The same in low latency, with the source as the top rendition, and the other kinds of input: a publisher by SRT is
// killed, the picture of an HLS source freezes, and a file takes over. Players have only a second in hand, and go on.
//
// It runs alone: beside another test it fills two slow cores, and misses its bounds.
func TestLowLatencyViewersOutliveSRTAndHLSSources(t *testing.T) {
	tier.Need(t, "ffmpeg")
	bestOfThree(t, func() (missed []string) {
		t.Run("run", func(t *testing.T) {
			dir, srt := t.TempDir(), testport.Loopback(t, 1)()
			partner := httptest.NewServer(http.FileServer(http.Dir(dir)))
			t.Cleanup(partner.Close)
			second := film(t, "blue", "hls", "-hls_time", "1", "-hls_flags", "temp_file", filepath.Join(dir, "a.m3u8"))
			file := reel(t, "lime")
			eventually(t, 20*time.Second, "the HLS source", func() error { _, err := get(t.Context(), partner.URL+"/a2.ts"); return err })
			h := site{edges: 1, ingest: ", srt: {listen: " + srt + "}", origin: fmt.Sprintf(`
channels:
  news: {input: [publish, "%s/a.m3u8", "loop:%s"], ladder: [source, 180p, 90p], preset: ultrafast, frozen: 2s, return_after: 1s}
`, partner.URL, file)}.build(t)
			first := film(t, "red", "mpegts", "-muxdelay", "0", "srt://"+srt+"?streamid=news?key="+publishKey)
			v := newViewers(t, h, "red")
			first.kill()
			v.seeSoon("blue", "the publisher is killed")
			second.holdStill(true)
			v.see("lime", "the picture of the HLS source is frozen", 20*time.Second)
			missed, _ = v.verdict()
		})
		return missed
	})
}
