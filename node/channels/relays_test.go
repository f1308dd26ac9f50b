package channels

import (
	"testing"

	"weir/node/config"
)

// A channel that relays a protected title must be protected too, and one that relays another service must not.
func TestAnInputIsAPartIfItIsATitleOfThisService(t *testing.T) {
	cfg := &config.Origin{PublicURL: "https://tv.example/weir"}
	for input, want := range map[string]string{
		"http://127.0.0.1:8080/live/news/index.m3u8":            "/live/news",
		"https://tv.example/weir/vod/sintel/index.m3u8":         "/vod/sintel",
		"HTTPS://me:pw@TV.example/t/token/live/news/index.m3u8": "/live/news",
		"https://other.example/live/news/index.m3u8":            "",
		"srt://127.0.0.1:9000":                                  "",
	} {
		if got := titleOf(cfg, input); got != want {
			t.Errorf("%s: %q, want %q", input, got, want)
		}
	}
}
