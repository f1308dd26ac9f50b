package audience

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"weir/edge/internal/cmcd"
	"weir/internal/base/synctest"
	"weir/internal/transport/web"
	"weir/token"
)

func TestAPlaybackIsPassedOnAtItsStartAndEndAndSeldomBetween(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := New(Options{}), time.Now()
		fetch := func(name, path, report string) {
			header := web.NewHeader("User-Agent", "tv")
			r := &Request{Now: time.Now(), Path: path, Kind: Segment, Claims: &token.Claims{Subject: name}, Subscriber: name != "guest", Created: 7,
				Client: netip.MustParseAddr("192.0.2.1"), Header: &header}
			if report != "" {
				r.CMCD = cmcd.OfEvent(report)
			}
			c.Record(r)
		}
		var got strings.Builder
		take := func(stopping bool) {
			for _, p := range c.TakePlaybacks(stopping) {
				fmt.Fprintln(&got, time.Since(began), p.Subscriber, p.Title, p.CatchUp, p.Player, p.Last.Sub(p.Began), p.Ended, p.FirstFrame, p.Stalls)
			}
		}
		for second := 0; second < 500; second += 2 {
			if second <= 400 {
				fetch("Ann", "/live/news/720p/1.m4s", map[int]string{4: "v=2,msd=900", 20: "v=2,bs"}[second])
				fetch("guest", "/live/news/720p/1.m4s", "")
			}
			c.Count()
			take(false)
			time.Sleep(2 * time.Second)
		}
		fetch("bob", "/live/news/@1700000000/720p/1.m4s", "")
		take(true)
		const want = `0s 7 ann /live/news false tv 0s false 0s 0
4s 7 ann /live/news false tv 4s false 900ms 0
34s 7 ann /live/news false tv 34s false 900ms 1
5m34s 7 ann /live/news false tv 5m34s false 900ms 1
7m12s 7 ann /live/news false tv 6m40s true 900ms 1
8m20s 7 bob /live/news true tv 0s true 0s 0
`
		if got.String() != want {
			t.Error(got.String())
		}
	})
}
