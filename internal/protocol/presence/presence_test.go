package presence

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

func TestAnEdgeReportsTheViewersOfAMarkedChannelUntilItIsUnused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const path = "/live/news/index.m3u8"
		sent := make(chan Report, 100)
		r := &Reporter{Name: "edge", Life: t.Context, Send: func(_ context.Context, req *web.Request) bool {
			report, err := Parse(req.Query)
			if err != nil || req.Path != "/live/news/"+File {
				t.Errorf("%s: %v", req.Path, err)
			}
			sent <- report
			return true
		}}
		f := func(after time.Duration, want string) {
			t.Helper()
			began := time.Now()
			x := <-sent
			if got := fmt.Sprint(x.Streaming, x.Idle, len(x.Caches)); got != want || time.Since(began) != after {
				t.Errorf("%s after %v, want %s after %v", got, time.Since(began), want, after)
			}
		}
		r.Fetched("/live/other/index.m3u8", web.NewResponse(200, nil))
		first, second := r.Stream(path), r.Stream(path)
		r.Fetched(path, web.NewResponse(200, nil, Field, "?1"))
		f(checkEvery, "true 1h0m0s 0")
		first()
		f(Every, "true 1h0m0s 0")
		second()
		f(checkEvery, "false 1h0m0s 0")
		r.Served(path, "", time.Now())
		f(checkEvery, "false 100ms 0")
		for i := range 100 {
			r.Served(path, fmt.Sprint("cdn, peer", i), time.Now())
		}
		f(Every, "false 1.1s 16")
		time.Sleep(forgetAfter)
		if r.count.Load() != 0 || r.isStreaming("news") {
			t.Error("the channel is not forgotten")
		}
	})
}

func FuzzParse(f *testing.F) {
	f.Add("id=a&streaming=true&idle=20&cache=5:weir%3B+node%3Da")
	f.Add("id=a&idle=-1&cache=:")
	f.Fuzz(func(t *testing.T, query string) {
		r, err := Parse(query)
		if err != nil {
			return
		}
		again, err := Parse(r.Query())
		if err != nil || r.Idle < 0 || r.ID != again.ID || len(r.Caches) != len(again.Caches) {
			t.Errorf("%+v becomes %+v, %v", r, again, err)
		}
	})
}
