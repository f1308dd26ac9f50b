package census

import (
	"math"
	"net/netip"
	"strconv"
	"testing"
	"time"

	"weir/edge/audience"
	"weir/internal/transport/web"
	"weir/token"
)

// evenSizes has segments of so many bytes.
type evenSizes int64

func (s evenSizes) Of(string, time.Time) audience.Size { return s }
func (s evenSizes) Bytes(time.Time) (int64, bool)      { return int64(s), true }

// Six viewers of 8 Mbit/s at three edges cost 6 MB a second. Their CDN is no channel, and their bytes are not the edges'.
func TestEveryEdgeHasTheBillOfACDN(t *testing.T) {
	inFleet(t, edgeNames(3), func(f *fleet) {
		names := f.names()
		time.Sleep(250 * time.Millisecond) // so that no request comes in the instant in which its edge counts
		for range 301 {                    // which is 601 s with the half after the last
			for v := range 6 {
				f.edge(names[v%3]).counter.Record(&audience.Request{Now: time.Now(), Path: "/live/news/720p/index.m3u8", Kind: audience.Segment,
					CDN: "main", Handout: audience.Handout{Sizes: evenSizes(2e6)},
					Header: new(web.Header), Claims: &token.Claims{Session: strconv.Itoa(v)}, Client: netip.MustParseAddr("192.0.2.1")})
			}
			time.Sleep(2 * time.Second)
		}
		if viewers, err := f.edge(names[0]).CDNViewers(t.Context()); err != nil || len(viewers) != 1 || viewers["main"] != 6 {
			t.Errorf("the viewers are %v, %v", viewers, err)
		}
		time.Sleep(time.Minute)
		for _, name := range names {
			days, _, err := f.edge(name).CDNDays("1990-01-01", "2090-01-01")
			if err != nil || len(days) != 1 || days[0].CDN != "main" || days[0].Peak != 6 || days[0].Bytes != 301*6*2e6 || math.Abs(days[0].Hours-601.0/600) > 1e-6 {
				t.Errorf("%s has %+v, %v", name, days, err)
			}
		}
		f.bill(6, 6*601*time.Second, 6*601*time.Second, 0)
	})
}
