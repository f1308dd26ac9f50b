package manual

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"weir/bench/tier"
)

// Both pushes are published in parts of a third of a second, and the page's check works on an origin
// that wants a key.
func TestLowLatencyPushesHaveParts(t *testing.T) {
	tier.In(t, tier.Timing)
	On(t, "docs/low-latency.md", func(m *Machine) {
		ffmpegFilm(m)
		m.Sh("PULL_KEY=0123456789abcdef; echo edges $PULL_KEY >pull.keys; chmod 600 pull.keys")
		m.Origin("access: {mode: pull-key, keys_file: pull.keys}")
		m.Edge("origin_key_file: pull.keys")
		m.Run(m.Block("sh", "-f dash"))
		m.Run(m.Block("sh", "-f fifo"))

		for _, rendition := range []string{"news/stream0", "news/stream1", "news/stream2", "sport/av"} {
			url := "http://edge1:8090/live/" + rendition + "/index.m3u8"
			ffmpegSegments(m, url)
			playlist := m.Get(url, "#EXT-X-PART:", "#EXT-X-PRELOAD-HINT", "PART-TARGET=")
			target, err := strconv.ParseFloat(regexp.MustCompile(`PART-TARGET=([\d.]+)`).FindStringSubmatch(playlist)[1], 64)
			if err != nil || target < 0.3 || target > 0.4 {
				m.Errorf("%s has no parts of a third of a second:\n%s", rendition, playlist)
			}
		}
		m.Get("http://edge1:8090/live/news/index.m3u8", "RESOLUTION=640x360", "RESOLUTION=426x240", "TYPE=AUDIO")

		// The request waits, unless a busy machine sends it late.
		check := m.Block("sh", "_HLS_msn")
		m.Eventually("a request that waits", func() error {
			out := m.Run(check)
			m.Contains(out, "PART-INF", "PRELOAD-HINT", "waited ")
			if strings.Contains(out, "waited 0.0") {
				return errors.New(out)
			}
			return nil
		})
		ffmpegUnwarned(m)
	})
}
