package e2e

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// A publisher reconnects, and later weir restarts. FFmpeg, which reads one init segment and drops times that it has had,
// shows each publisher through an edge. The channel keeps its timeline and its period, and its dates stay true.
func TestAChannelKeepsItsTimelineAcrossAReconnectAndARestart(t *testing.T) {
	story(t, tier.Encoder, tier.Timing)
	tier.Need(t, "ffmpeg")
	rtmp := testport.Loopback(t, 1)()
	h := site{edges: 1, ingest: ", rtmp: " + rtmp, origin: `
store: {dir: data}
drain: {delay: 0s}
channels:
  news: {input: [publish], stall: 1m, window: 3m, retention: 5m}
`}.build(t)
	push := func(colour string) *camera {
		return film(t, colour, "flv", "rtmp://"+rtmp+"/live/news?key="+publishKey)
	}
	camera, video := push("red"), h.origin+"/live/news/180p/index.m3u8"
	awaitListed(t, video, 3)
	audit, player := watchBy(t, bench.Rulebook{}, h.url(0, "news")), look(t, h.url(0, "news"))
	player.waitFor("red", 20*time.Second)

	camera.kill()
	time.Sleep(2 * time.Second) // the outage
	camera = push("blue")
	player.waitFor("blue", 30*time.Second)
	awaitFurther(t, video, 2)

	h.nodes["origin"].end(20 * time.Second)
	camera.kill()
	h.run("origin", "origin", "--config", filepath.Join(h.dir, "origin.yaml"))
	h.eventually(20*time.Second, "the origin", func() error { _, err := h.get(h.admin["origin"] + "/-/ready"); return err })
	push("lime")
	player.waitFor("lime", 30*time.Second)
	awaitFurther(t, video, 2)
	audit.verdict(t)

	for _, name := range []string{"180p", "audio"} {
		m := awaitListed(t, h.origin+"/live/news/"+name+"/index.m3u8", 1)
		for _, s := range m.Segments {
			if s.Discontinuity || s.Gap {
				t.Fatalf("%s does not go on at %s:\n%s", name, s.URI, m.Append(nil))
			}
		}
		last := m.Segments[len(m.Segments)-1]
		tier.AtMost(t, "age of the end of the newest segment of "+name, time.Since(last.ProgramDateTime.Add(last.Duration)).Abs(), 4*time.Second)
	}
	if mpd, err := h.get(h.origin + "/live/news/index.mpd"); err != nil || strings.Count(mpd, "<Period ") != 1 {
		t.Errorf("%v\n%s", err, mpd)
	}
}
