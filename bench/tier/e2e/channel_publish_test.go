package e2e

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// Encoders push to one port for all channels by RTMP, and to one by SRT. A wrong key is refused. The
// right one begins a channel, which viewers can play 3 s after its first key frame.
func TestPublishersBeginChannelsByRTMPAndSRT(t *testing.T) {
	story(t, tier.Encoder, tier.Timing)
	tier.Need(t, "ffmpeg")
	port := testport.Loopback(t, 2)
	rtmp, srt := port(), port()
	h := site{edges: 1, ingest: fmt.Sprintf(", rtmp: %s, srt: {listen: %s}", rtmp, srt),
		origin: "channels: {defaults: {ladder: [source, 180p, 90p], stall: 1m}}\n"}.build(t)
	push := map[string]func(colour, channel, key string) *camera{
		"rtmp": func(colour, channel, key string) *camera {
			return film(t, colour, "flv", "rtmp://"+rtmp+"/live/"+channel+"?key="+key)
		},
		"srt": func(colour, channel, key string) *camera {
			return film(t, colour, "mpegts", "-muxdelay", "0", "srt://"+srt+"?streamid="+channel+"?key="+key) // or it holds audio back
		},
	}
	for _, protocol := range []string{"rtmp", "srt"} {
		if code := push[protocol]("red", "bad", "not-"+publishKey).wait(10 * time.Second); code == 0 {
			t.Errorf("%s: a wrong key is taken", protocol)
		}
		channel := protocol + "1"
		publisher := push[protocol]("lime", channel, publishKey)
		var playable time.Time
		h.eventually(20*time.Second, "the playlist of "+channel, func() error {
			// An edge would remember for a second that the channel was not there.
			_, err := h.get(h.origin + "/live/" + channel + "/index.m3u8")
			playable = time.Now()
			return err
		})
		took := playable.Sub(h.connected(t, channel)) // its first key frame comes no sooner
		if protocol == "srt" {
			took -= 200 * time.Millisecond // the protocol delivers it after ingest.srt.latency
		}
		tier.AtMost(t, protocol+": from the first key frame to a playlist", took, 3*time.Second)
		w := watchBy(t, bench.Rulebook{}, h.url(0, channel))
		look(t, h.url(0, channel)).waitFor("lime", 10*time.Second)
		awaitFurther(t, h.rendition(0, channel, "180p"), 2) // for a segment with parts
		w.verdict(t)
		publisher.kill()
	}
	if _, err := h.get(h.origin + "/live/bad/index.m3u8"); err == nil {
		t.Error("a wrong key began a channel")
	}
}

// connected returns when the origin let the publisher of a channel in.
func (h *house) connected(t *testing.T, channel string) time.Time {
	t.Helper()
	m := regexp.MustCompile(`time=(\S+) \S+ msg="publisher connected" channel=` + channel + ` `).FindStringSubmatch(h.nodes["origin"].tail(1 << 20))
	if m == nil {
		t.Fatalf("the origin tells of no publisher of %s", channel)
	}
	at, err := time.Parse(time.RFC3339Nano, m[1])
	if err != nil {
		t.Fatal(err)
	}
	return at
}
