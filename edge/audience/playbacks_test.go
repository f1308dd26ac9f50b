package audience

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/cmcd"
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

// Each report rewrites a row at an origin. Every five minutes, a million viewers would keep its store busy for the whole match.
func TestOnlyALargeAudienceIsPassedOnSeldom(t *testing.T) {
	f := func(edges int, want string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c, began := New(Options{Edges: func() int { return edges }}), time.Now()
			var got []string
			for time.Since(began) <= 35*time.Minute {
				for i, name := range []string{"ann", "bob", "guest"} {
					c.Record(&Request{Now: time.Now(), Path: "/live/match/720p/1.m4s", Kind: Segment, Claims: &token.Claims{Subject: name},
						Subscriber: name != "guest", Client: netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}), Header: new(web.Header)})
				}
				c.Count()
				if all := c.TakePlaybacks(false); len(all) > 0 {
					got = append(got, fmt.Sprint(time.Since(began).Minutes(), all[0].Seldom))
				}
				time.Sleep(20 * time.Second)
			}
			if strings.Join(got, ", ") != want {
				t.Errorf("%d edges: %q", edges, got)
			}
		})
	}
	f(largeAudience/2, "0 false, 5 false, 10 false, 15 false, 20 false, 25 false, 30 false, 35 false")
	f(largeAudience/2+1, "0 false, 5 true, 35 true")
}
