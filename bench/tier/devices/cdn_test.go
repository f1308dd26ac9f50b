package devices

import (
	"testing"

	"weir/bench/internal/fixture/nginxcdn"
	"weir/bench/tier"
)

// Apps get a channel's segments by the signed URLs in its playlist, and those of a video by redirects.
func TestAppsPlayThroughASigningCDN(t *testing.T) {
	s := newStation(t, "news: {input: [publish]}")
	tier.Launch(t, s.publisher(first, "news"))
	nginx := nginxcdn.For(t, s.Node)
	s.addVideo("sintel", first, length)
	s.awaitSegments("news", 5)
	t.Run("channel", func(t *testing.T) {
		nginx.Carries(func() {
			watch(t, apps, func(v *viewer) {
				v.open(s.url(v.t, title{channel: "news"}, v.device))
				v.sees(first, "the channel")
				v.sees(first, "more of the channel")
			})
		}, `^/live/news/`)
	})
	t.Run("video", func(t *testing.T) {
		nginx.Carries(func() {
			watch(t, apps, func(v *viewer) { v.watchVideo(s.url(v.t, title{video: "sintel"}, v.device)) })
		}, `^/vod/sintel/`)
	})
}
