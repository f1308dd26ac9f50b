package edge

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/request"
	"weir/internal/protocol/contentkey"
	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// The subscriber's only package is a pass. No origin tells the edge of its end.
func TestAllThatAPassOpensEndsWithIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(t)
		end := time.Now().Add(time.Minute)
		ann := r.put(subscriber.Subscriber{Name: "ann", Packages: []string{subscriber.Pass{Package: "basic", Ends: end.Unix()}.Item()}})[0]
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			text, ok := lineuptest.Documents(`{"channels": [{"dir": "/live/news/", "id": 1, "title": "News"}], "videos": []}`)[req.Path]
			if !ok {
				return media(ctx, req)
			}
			return web.NewResponse(200, web.String(text), request.CatalogField, "/", "Cache-Control", "max-age=3600"), nil
		}}
		e := newEdge(t, Options{Subscribers: r.Copy, Xtream: func() *time.Location { return time.UTC }}, origin)
		route := e.router.defaultRoute
		var q parsedRequest
		req := newRequest("GET", ann+"/live/news/index.ts")
		if err := route.access.Parse(req, &q.Request); err != nil {
			t.Fatal(err)
		}
		if err := route.access.Enter(req, &q.Request); err != nil {
			t.Fatal(err)
		}
		if got := route.access.EndOfRight(&q.Request); !got.Equal(end) {
			t.Errorf("a CDN's URLs would last until %v, want %v", got, end)
		}
		endless := route.viewers.progressive.watcher.watch(t.Context(), req, &q)
		defer endless.Close()
		f := func(reason string) {
			t.Helper()
			for _, path := range []string{ann + "/live/news/hd/1.m4s", ann + "/live/news/index.m3u8", "/live/ann/pw/1.ts"} {
				if g := get(t, e, path); (g.Status == 200) != (reason == "") || !strings.HasPrefix(g.text, reason) {
					t.Errorf("%s: %d %.80s, want %q", path, g.Status, g.text, reason)
				}
			}
			list := get(t, e, "/player_api.php?username=ann&password=pw&action=get_live_streams")
			if list.Status != 200 || strings.Contains(list.text, "News") != (reason == "") {
				t.Errorf("with the reason %q, the app's list is %d %s", reason, list.Status, list.text)
			}
			if err := context.Cause(endless.Context()); (err == nil) != (reason == "") || err != nil && web.ReasonOf(err) != reason {
				t.Errorf("the endless response has ended by %v, want %q", err, reason)
			}
		}
		time.Sleep(time.Minute - time.Second)
		f("")
		time.Sleep(time.Second + watchEvery)
		f("subscriber_pass_ended")
		for _, name := range []string{"index.mpd", contentkey.Name(contentkey.ID{1}), contentkey.LicenseName} {
			if g := get(t, e, ann+"/live/news/"+name); !strings.HasPrefix(g.text, "subscriber_pass_ended") {
				t.Errorf("%s after the pass: %d %s", name, g.Status, g.text)
			}
		}
		if g := get(t, e, ann+"/live/film/hd/1.m4s"); !strings.HasPrefix(g.text, "subscriber_package") {
			t.Errorf("a title that the pass never had: %d %s", g.Status, g.text)
		}
	})
}

// A former customer buys only a pass. Their IPTV app must take the account for active, and their old package stays closed.
func TestAFormerCustomerWatchesByAPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(t)
		end := time.Now().Add(time.Hour).Unix()
		films := subscriber.Change{Op: subscriber.SetPackage, Package: subscriber.Package{Name: "films", Channels: []string{"film"}}}
		r.batches <- (&subscriber.Change{Op: subscriber.Commit, Cursor: "0"}).Append(films.Append(nil))
		<-r.applied
		ann := r.put(subscriber.Subscriber{Name: "ann", Expires: time.Now().Add(-time.Hour).Unix(),
			Packages: []string{"films", subscriber.Pass{Package: "basic", Ends: end}.Item()}})[0]
		e := newEdge(t, Options{Subscribers: r.Copy, Xtream: func() *time.Location { return time.UTC }}, &fake{answer: media})
		f := func(path string, want ...string) {
			t.Helper()
			for _, part := range want {
				if g := get(t, e, path); !strings.Contains(g.text, part) {
					t.Errorf("%s: %d %s, want %s", path, g.Status, g.text, part)
				}
			}
		}
		const login = "/player_api.php?username=ann&password=pw"
		f(login, `"status":"Active"`, fmt.Sprintf(`"exp_date":"%d"`, end))
		f(ann+"/live/news/hd/1.m4s", "bytes of")
		f(ann+"/live/film/hd/1.m4s", "subscriber_expired")
		f(ann+"/live/other/hd/1.m4s", "subscriber_package")
		time.Sleep(time.Hour)
		f(login, `"status":"Expired"`)
		f(ann+"/live/news/hd/1.m4s", "subscriber_expired")
	})
}
