package audience

import (
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/visits"
	"weir/internal/transport/web"
	"weir/token"
)

func TestAShortListHasTheNewestSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(Options{})
		for i := range 500 {
			time.Sleep(10 * time.Millisecond)
			c.Record(&Request{Now: time.Now(), Path: "/live/news/720p/1.m4s", Kind: Segment, Header: new(web.Header),
				Claims: &token.Claims{Session: fmt.Sprint(i)}, Client: netip.MustParseAddr("192.0.2.1")})
		}
		some, all := c.List(func(*visits.Visit) bool { return true }, 3)
		var got string
		for _, s := range some {
			got += s.Session + " "
		}
		if got != "499 498 497 " || all != 500 {
			t.Errorf("%sof %d", got, all)
		}
	})
}
