package devices

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// A subscriber's segments come from two encoders by turns, and their player does not notice.
func TestAWatermarkedChannelPlays(t *testing.T) {
	tier.In(t, tier.Timing)
	s := newStation(t, "news: {input: [publish], watermark: true}")
	tier.Launch(t, s.publisher(first, "news"))
	s.awaitSegments("news", 5)
	watch(t, apps, func(v *viewer) {
		subscriber, err := s.API.Subscriber(v.t.Context(), http.MethodPut, strings.ToLower(v.device.name), map[string]any{})
		must(v.t, err)
		v.open(listed(v.t, s.Viewers+subscriber.Link+"/playlist.m3u", title{}))
		v.sees(first, "the channel")
		from := v.judged
		for range 4 {
			v.sees(first, "more of the channel")
		}
		tier.AtMost(v.t, "the longest time for which "+v.device.name+" shows one second", v.room.record()[from:v.judged].standstill(), 2*time.Second)
		v.hasDecodedAll()
	})
	c, err := s.API.Channel(t.Context(), "news")
	must(t, err)
	if c.Encoder.Watermark != "on" && !strings.Contains(c.Encoder.Unmarked, "slower than the input") {
		t.Errorf("the channel has no watermark: %+v", c.Encoder)
	}
	tier.AtMost(t, "watermarks that a busy machine has cost", strings.Count(s.Log(), "without its watermark"), 0)
}

// decodingError matches what FFmpeg's decoders, which all apps use, and VLC's demuxer say of damaged media.
var decodingError = regexp.MustCompile(`(?i).*(error while decoding|concealing|corrupt|invalid NAL|non-existing [SP]PS|missing (reference|picture)|decode_slice_header|TS discontinuity).*`)

// hasDecodedAll checks the player's log.
func (v *viewer) hasDecodedAll() {
	v.t.Helper()
	logs, err := filepath.Glob(filepath.Join(v.room.dir, "log*"))
	must(v.t, err)
	if p, ok := v.player.(*mediaCentre); ok {
		logs = append(logs, p.kodi.LogFile())
	}
	for _, log := range logs {
		text, err := os.ReadFile(log)
		must(v.t, err)
		if said := decodingError.FindAll(text, 5); said != nil {
			v.t.Errorf("the player has said %q", said)
		}
	}
}
