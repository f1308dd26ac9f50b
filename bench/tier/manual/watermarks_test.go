package manual

import (
	"net"
	"net/http"
	"regexp"
	"testing"
)

// A pirate passes on a subscriber's link. The page's commands name her from the restream and from a capture.
func TestWatermarks(t *testing.T) {
	On(t, "docs/watermarks.md", func(m *Machine) {
		m.Serve(`origin: {encoder: {hardware: "off", capacity: 1000}, channels: {defaults: {preset: ultrafast, stall: 10m}}}`)
		m.Sh("weir channel add news --input test:320x180@10")
		m.Sh("weir subscribers add bob")
		stream := "http://10.0.0.1:8090" + regexp.MustCompile(`/s/[^/\s]+`).FindString(m.Sh("weir subscribers add ann")) + "/live/news/ts.m3u8"
		m.Run(m.Block("sh", "--watermark"))
		m.Get("http://127.0.0.1:9180/api/v1/channels/news", `"watermark": "on"`)
		m.Get(stream, "#EXTM3U")

		l, err := net.Listen("tcp", "10.0.0.1:80")
		m.Must(err)
		defer l.Close()
		go func() { _ = http.Serve(l, http.RedirectHandler(stream, http.StatusFound)) }()
		m.Start("ffmpeg -nostdin -v error -i " + stream + " -c copy -t 80 capture.ts && touch captured")
		m.Contains(m.Run(m.Block("sh", "pirate.example")), "The video comes from subscriber ann.\nThat rests on ", "The segments are at ")
		m.Sh(`until [ -e captured ]; do sleep 1; done; printf 'carol\r\ndave\r\n' > customers.txt`)
		m.Contains(m.RunAll(), "comes from subscriber ann.")
	})
}
