package edgenode

import (
	"testing"

	"weir/node/config"
)

// A viewer must take a quarter of a rendition's bitrate, or what a reload makes of that.
func TestMinRateIsShareOfBitrate(t *testing.T) {
	cfg := config.DefaultEdge()
	bitrate := int64(0)
	rate := minRate(func(string) int64 { return bitrate }, func() *config.Edge { return cfg })
	if n := rate("/live/news/hi/1.m4s"); n != 0 {
		t.Errorf("%d of a bitrate that is not known", n)
	}
	bitrate = 1_000_000
	if n := rate("/live/news/hi/1.m4s"); n != 250_000 {
		t.Errorf("%d, want a quarter", n)
	}
	next := *cfg
	next.Clients.MinRatePercent = 0
	cfg = &next
	if n := rate("/live/news/hi/1.m4s"); n != 0 {
		t.Errorf("%d, want none", n)
	}
}
