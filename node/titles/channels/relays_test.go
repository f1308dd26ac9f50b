package channels

import (
	"fmt"
	"testing"

	"weir/node/config"
)

// A channel that relays a protected title must be protected too, and one that relays another service must not.
func TestAnInputIsAPartIfItIsATitleOfThisService(t *testing.T) {
	l := &Lineup{Config: func() *config.Origin { return &config.Origin{PublicURL: "https://tv.example/weir"} },
		Edge: func() *config.Edge { return &config.Edge{PublicURL: "https://watch.example"} }}
	for input, want := range map[string]string{
		"http://127.0.0.1:8080/live/news/index.m3u8":                          "[{/live/news false 0}]",
		"https://tv.example/weir/vod/sintel/index.m3u8":                       "[{/vod/sintel false 0}]",
		"HTTPS://me:pw@TV.example/t/token/live/news/index.m3u8":               "[{/live/news false 0}]",
		"https://watch.example/s/link/live/news/index.ts":                     "[{/live/news false 0}]",
		"https://watch.example/live/news/timeshift_rel-3600.m3u8":             "[{/live/news true 0}]",
		"https://watch.example/s/link/news/archive-1800000000-now.m3u8":       "[{/live/news true 0}]",
		"https://watch.example/live/ann/secret/7.ts":                          "[{ false 7}]",
		"http://watch.example:8090/ann/secret/7":                              "[{ false 7}]",
		"https://watch.example/movie/ann/secret/7.mp4":                        "[{ false 7}]",
		"https://watch.example/timeshift/ann/secret/60/2027-01-05:20-15/7.ts": "[{ true 7}]",
		"https://watch.example/streaming/timeshift.php?username=ann&stream=7": "[{ true 7}]",
		"https://other.example/live/news/index.m3u8":                          "[]",
		"https://other.example/live/ann/secret/7.ts":                          "[]",
		"http://127.0.0.1:9981/stream/channelnumber/5":                        "[]",
		"srt://127.0.0.1:9000":                                                "[]",
	} {
		if got := fmt.Sprint(l.relaysAmong([]string{input})); got != want {
			t.Errorf("%s: %s, want %s", input, got, want)
		}
	}
}

// Else a channel that relays one of this service would lack its age ratings.
func TestARelayIsRecognisedBelowTheSubPathOfAnIPv6Address(t *testing.T) {
	const site = "https://[2001:db8::1]/weir"
	l := &Lineup{Config: func() *config.Origin { return &config.Origin{PublicURL: site} }}
	if got := l.relaysAmong([]string{site + "/live/news/index.m3u8"}); len(got) != 1 || got[0].Title != "/live/news" {
		t.Errorf("got %+v", got)
	}
}
