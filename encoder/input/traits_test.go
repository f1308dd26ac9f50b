package input

import (
	"fmt"
	"testing"
)

// An import checks each of thousands of inputs several times, and accepts the same ones as the encoder.
func TestCheckAgreesWithParse(t *testing.T) {
	const stream = "https://iptv.example/live/user/Secret123/1.m3u8"
	for _, text := range []string{stream, "srt://:9000?mode=listener", "udp://239.0.0.1:1234?program=x", "http://a:b@:0/", "publish", "loop:a.mp4", ""} {
		in, want := Parse(text)
		x, err := Check(text)
		if fmt.Sprint(err) != fmt.Sprint(want) || x.Kind != in.Kind || err == nil && (x.Listens != in.Listens() || x.Remote != in.Remote()) {
			t.Errorf("%s: %+v, %v", text, x, err)
		}
	}
}
