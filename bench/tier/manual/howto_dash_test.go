package manual

import (
	"regexp"
	"testing"
)

func TestHowToPlayDASH(t *testing.T) {
	On(t, "docs/how-to/dash.md", func(m *Machine) {
		servePublic(m)
		m.Get("http://127.0.0.1:9180/-/ready")
		m.Sh("weir channel add news --input test:160x90@10")
		key := regexp.MustCompile(`(?m)^wk\w+`).FindString(m.Sh("weir publisher add studio sport"))
		m.Start("ffmpeg -v error -re -f lavfi -i color=s=160x90:r=10 -c:v libx264 -preset ultrafast -g 10 -f hls -hls_time 1 -method PUT " +
			"http://origin1:8081/ingest/k/" + key + "/sport/index.m3u8")
		m.Get(viewersLive+"news/index.mpd", "<MPD")
		m.Run(m.Block("sh", "bench viewers"))
		m.Get(viewersLive+"sport/index.m3u8", "#EXT-X-STREAM-INF")
		m.Contains(m.Run(m.Block("sh", "curl")), "MPEG-TS")
	})
}
