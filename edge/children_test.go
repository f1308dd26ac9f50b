package edge

import (
	"context"
	"fmt"
	"net/http"
	pathpkg "path"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/request"
	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// A horror film ran on a family channel for an hour. Here the name of a segment is its second since the film's start.
func TestAChildGetsNoSegmentOfARatedProgramme(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, horror := newRegister(t), time.Now().Add(-2*time.Hour).Unix()
		parent := r.put(subscriber.Subscriber{Name: "ann"})[0]
		e := newEdge(t, Options{Subscribers: r.Copy}, &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			documents := lineuptest.Documents(fmt.Sprintf(`{"videos": [], "channels": [{"dir": "/live/sport/", "id": 1, "age_rating": "6"},
				{"dir": "/live/news/", "id": 2, "age_rating": "6", "stricter": [{"start": %d, "end": %d, "age": 18}]}]}`, horror, horror+3600))
			if text, ok := documents[req.Path]; ok {
				return web.NewResponse(http.StatusOK, web.String(text), request.CatalogField, "1"), nil
			}
			resp, err := media(ctx, req)
			second, _ := strconv.ParseInt(strings.TrimSuffix(pathpkg.Base(req.Path), ".m4s"), 10, 64)
			resp.Header.Set("Weir-Aired", fmt.Sprint(horror+second))
			return resp, err
		}})
		r.lineup = e.Lineup
		go func() { _ = e.RunLineup(t.Context()) }()
		time.Sleep(5 * time.Second)
		ann := r.Holder(strings.TrimPrefix(parent, subscriber.LinkPrefix), time.Now())
		child := r.LinkOf(ann, &subscriber.Child{AgeLimit: 6})
		for range 2 { // fetched, and from the cache
			for second, want := range map[int]int{-2: 200, 0: 403, 1800: 403, 3550: 200, 3600: 200} {
				g := get(t, e, fmt.Sprintf("%s/live/news/hd/%d.m4s", child, second))
				if g.Status != want || want == 403 && !strings.HasPrefix(g.text, "age_limit:") {
					t.Errorf("second %d: %d %s", second, g.Status, g.text)
				}
			}
		}
		says(t, e, parent+"/live/news/hd/1800.m4s", 200, "")
		says(t, e, child+"/live/sport/hd/1800.m4s", 200, "")

		for channel, want := range map[string]bool{"news": false, "sport": true} {
			var q parsedRequest
			req, control := newRequest("GET", child+"/live/"+channel+"/hd/3600.m4s"), e.router.defaultRoute.access
			if control.Parse(req, &q.Request) != nil || control.Authorize(req, &q.Request) != nil {
				t.Fatal(channel, "is refused")
			}
			if got := q.MaySign(pathpkg.Dir(q.Path) + "/"); got != want {
				t.Errorf("a CDN may send all of %s to the child: %t", channel, got)
			}
		}
	})
}
