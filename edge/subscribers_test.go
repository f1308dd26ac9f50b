package edge

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/audience"
	"weir/edge/internal/request"
	"weir/edge/internal/visits"
	"weir/edge/subscribers"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/protocol/streams"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
	"weir/token"
)

// A register is the origin's end of the feed.
type register struct {
	*subscribers.Copy
	keys    *subscriber.Keys
	batches chan []byte
	applied chan struct{}
	n       int
	lineup  func() *lineup.Lineup
}

func newRegister(t testing.TB) *register {
	const secret = "the secret of the register"
	r := &register{keys: subscriber.NewKeys(secret), batches: make(chan []byte), applied: make(chan struct{})}
	r.lineup = func() *lineup.Lineup { return nil }
	feed := web.HandlerFunc(func(ctx context.Context, _ *web.Request) (*web.Response, error) {
		select {
		case b := <-r.batches:
			return web.NewResponse(http.StatusOK, web.Bytes(b), "Content-Type", subscriber.FeedType), nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	})
	r.Copy = subscribers.New(subscribers.Options{Secret: secret, Origins: func() []Origin { return []Origin{{Name: "o1", Handler: feed}} },
		Lineup: func() *lineup.Lineup { return r.lineup() }, Changed: func() { r.applied <- struct{}{} }})
	var running sync.WaitGroup
	running.Go(func() { _ = r.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return r
}

// put sets subscribers who have the channels news and sport, and returns the link of each.
func (r *register) put(all ...subscriber.Subscriber) (links []string) {
	b := (&subscriber.Change{Op: subscriber.SetPackage, Package: subscriber.Package{Name: "basic", Channels: []string{"news", "sport"}}}).Append(nil)
	for _, s := range all {
		s.Hash = r.keys.Hash(s.Name, "pw")
		if s.Packages == nil {
			s.Packages = []string{"basic"}
		}
		b, links = (&subscriber.Change{Op: subscriber.SetSubscriber, Subscriber: s}).Append(b), append(links, "/s/"+r.keys.Code(s.Hash).Text())
	}
	r.n++
	r.batches <- (&subscriber.Change{Op: subscriber.Commit, Cursor: fmt.Sprint(r.n)}).Append(b)
	<-r.applied
	return links
}

func TestSubscribersWatchBesideTokensAndTheirLinksStayOnTheEdge(t *testing.T) {
	r := newRegister(t)
	links := r.put(subscriber.Subscriber{Name: "ann"}, subscriber.Subscriber{Name: "bob", Suspended: true}, subscriber.Subscriber{Name: "cat", Expires: 1})
	ann := links[0]
	src, sign := signer(t)
	raw := "/t/" + sign(time.Hour, "/live/")
	var log strings.Builder
	for _, all := range []bool{false, true} {
		origin := &fake{answer: media}
		with := func(o Options) *Edge {
			o.Subscribers, o.QueryAll, o.Log = r.Copy, all, slog.New(slog.NewTextHandler(&log, nil))
			return newEdge(t, o, origin)
		}
		closed, both, public := with(Options{}), with(Options{Tokens: src}), with(Options{Public: true})
		const segment = "/live/news/hd/1.m4s"
		for _, c := range []struct {
			e            *Edge
			path, reason string
		}{
			{closed, ann + segment, ""},
			{closed, "/s/" + strings.ToUpper(ann[3:]) + segment, ""},
			{closed, segment, "token_missing"},
			{closed, raw + segment, "token_missing"},
			{closed, ann + "/live/film/hd/1.m4s", "subscriber_package"},
			{closed, ann + "/private.txt", "subscriber_package"},
			{closed, ann + "/live/news/..;/film/1.m4s", "bad_path"},
			{closed, ann + "/live/news/%401700000000/1.m4s", ""},
			{closed, ann + "/live/news%2F..%2Ffilm/1.m4s", "bad_path"},
			{closed, ann + "//live/film/1.m4s", "bad_path"},
			{closed, ann + "/live/news2/hd/1.m4s", "subscriber_package"},
			{closed, ann + "/vod/news/hd/1.m4s", "subscriber_package"},
			{closed, ann + "/live/film/@1700000000-1700000060/index.m3u8", "subscriber_package"},
			{closed, ann + "/live/film/index.ts", "subscriber_package"},
			{closed, ann + "/vod/film/video.mp4", "subscriber_package"},
			{closed, ann + "/live/news/hd/weir-1-2.ts", "bad_path"},
			{closed, ann + subscriber.FeedPath, "this path is for edges only"},
			{closed, links[1] + segment, "subscriber_suspended"},
			{closed, links[2] + segment, "subscriber_expired"},
			{closed, ann[:len(ann)-1] + segment, "subscriber_unknown"},
			{both, ann + segment, ""},
			{both, raw + "/live/film/hd/1.m4s", ""},
			{both, ann + raw + "/live/film/hd/1.m4s", "subscriber_package"},
			{both, raw + ann + segment, "bad_path"},
			{both, segment, "token_missing"},
			{public, ann + segment, ""},
			{public, segment, ""},
		} {
			req := newRequest("GET", "/", "Referer", "http://edge"+ann+"/")
			req.Path, req.Sent, _ = web.ParsePath(c.path)
			g := ask(t, c.e, req)
			if (g.Status == 200) != (c.reason == "") || !strings.HasPrefix(g.text, c.reason) {
				t.Errorf("query all %t, %s: %d %.80s, want %q", all, c.path, g.Status, g.text, c.reason)
			}
			if sent := fmt.Sprint(origin.last()); strings.Contains(sent, ann[3:]) {
				t.Errorf("the origin received %s", sent)
			}
		}
		if origin.count() != 5 || counted(closed, "weir_edge_refused_total", "subscriber_package") != 7 {
			t.Errorf("the origin received %d requests, want one for each edge and object", origin.count())
		}
	}
	if text := log.String(); strings.Contains(text, ann[3:len(ann)-1]) || !strings.Contains(text, "subscriber_unknown") {
		t.Errorf("the log has a link, or no refusal:\n%s", text)
	}
}

func TestALinkChoosesTheRouteOfItsPath(t *testing.T) {
	r := newRegister(t)
	ann := r.put(subscriber.Subscriber{Name: "ann"})[0]
	other := &fake{answer: media}
	e := newEdge(t, Options{Subscribers: r.Copy}, &fake{answer: unreachable})
	src, _ := signer(t)
	origins := []Origin{{Name: "other", Handler: other}}
	commit, err := e.PrepareRoutes([]Route{{Name: "same", Paths: []string{"/live/news/"}, Origins: origins, Subscribers: true},
		{Name: "own", Paths: []string{"/live/sport/"}, Origins: origins, Tokens: src}, {Name: "open", Paths: []string{"/ads/"}, Origins: origins}})
	if err != nil {
		t.Fatal(err)
	}
	commit()
	for path, want := range map[string]int{ann + "/live/news/1.m4s": 200, "/live/news/1.m4s": 403, ann + "/live/sport/1.m4s": 403, ann + "/ads/1.m4s": 200, "/ads/1.m4s": 200} {
		if g := get(t, e, path); g.Status != want || want == 200 && strings.HasPrefix(other.last().Path, "/s/") {
			t.Errorf("%s: %d %s", path, g.Status, g.text)
		}
	}
}

func TestAnAppsMediaComeFromTheRouteOfTheirOwnPath(t *testing.T) {
	r := newRegister(t)
	r.put(subscriber.Subscriber{Name: "ann"})
	first, other := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
		text, ok := lineuptest.Documents(`{"channels": [{"dir": "/live/news/", "id": 1}, {"dir": "/live/sport/", "id": 2}], "videos": []}`)[req.Path]
		if !ok {
			return media(ctx, req)
		}
		return web.NewResponse(200, web.String(text), request.CatalogField, "/", "Cache-Control", "max-age=60"), nil
	}}, &fake{answer: media}
	e := newEdge(t, Options{Subscribers: r.Copy, Xtream: func() *time.Location { return time.UTC }}, first)
	src, _ := signer(t)
	origins := []Origin{{Name: "other", Handler: other}}
	commit, err := e.PrepareRoutes([]Route{{Name: "same", Paths: []string{"/live/news/"}, Origins: origins, Subscribers: true},
		{Name: "own", Paths: []string{"/live/sport/"}, Origins: origins, Tokens: src}})
	if err != nil {
		t.Fatal(err)
	}
	commit()
	if g := get(t, e, "/live/ann/pw/1.ts"); g.Status != 200 || other.count() == 0 {
		t.Errorf("%d %s, and the route's origin has received %d requests", g.Status, g.text, other.count())
	}
	if g := get(t, e, "/live/ann/pw/2.ts"); !strings.HasPrefix(g.text, "token_missing") {
		t.Errorf("a channel whose route has tokens of its own: %d %s", g.Status, g.text)
	}
}

// An app may write a password into any path, also at an edge that has no subscribers.
func TestARefusalLogsOnlyWhatIsHarmlessOfItsPath(t *testing.T) {
	for path, want := range map[string]string{"/playlist/ann/tulips/m3u_plus": "/playlist/***", "/live/news/hd/index.m3u8": "/live/news/hd/index.m3u8"} {
		var log strings.Builder
		o := Options{Log: slog.New(slog.NewTextHandler(&log, nil))}
		o.Tokens, _ = signer(t)
		get(t, newEdge(t, o, &fake{answer: media}), path)
		if !strings.Contains(log.String(), "path="+want+" ") {
			t.Errorf("the log lacks %s: %s", want, &log)
		}
	}
}

// judging does for some seconds what a node does, and calls each in every one.
func judging(plays *streams.Plays, judge *streams.Judge, seconds int, each func()) {
	for range seconds {
		each()
		time.Sleep(time.Second)
		synctest.Wait()
		due := plays.DueOf(time.Now(), func(streams.ID) bool { return true })
		plays.Judged(due, judge.Count(due, false, time.Now()), time.Now())
	}
}

func TestWhichRequestsAreAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(t)
		src, _, sign := signerOf(t)
		for i, c := range []struct {
			method, second string
			token, byPlays bool
			want           string
		}{
			{"GET", "/live/sport/hd/1.m4s", false, false, "subscriber_streams"},
			{"GET", "/live/sport/hd/index.m3u8", false, false, "subscriber_streams"},
			{"GET", "/live/sport/index.mpd", false, false, "subscriber_streams"},
			{"GET", "/live/news/audio/1.m4s", false, false, ""},
			{"HEAD", "/live/sport/hd/1.m4s", false, false, ""},
			{"GET", "/live/sport/index.m3u8", false, false, ""},
			{"GET", "/live/sport/preview.jpg", false, false, ""},
			{"GET", "/live/sport/hd/1.m4s", true, false, ""},
			{"GET", "/live/sport/hd/1.m4s", true, true, "token_streams"},
		} {
			plays := streams.NewPlays(100, 1)
			e := newEdge(t, Options{Subscribers: r.Copy, Tokens: src, Plays: plays, TokenPlays: func() bool { return c.byPlays }}, &fake{answer: media})
			prefix := r.put(subscriber.Subscriber{Name: fmt.Sprint("ann", i), Streams: 1})[0]
			if c.token {
				prefix = "/t/" + sign(token.Claims{Subject: "ann", Streams: 1, Expires: time.Now().Add(time.Hour), Paths: []string{"/"}})
			}
			var first got
			judging(plays, streams.NewJudge(100), 30, func() {
				first = get(t, e, prefix+"/live/news/hd/1.m4s")
				time.Sleep(time.Millisecond)
				ask(t, e, newRequest(c.method, prefix+c.second))
			})
			if (first.Status == 200) != (c.want == "") || !strings.HasPrefix(first.text, c.want) {
				t.Errorf("%+v: the first stream gets %d %s", c, first.Status, first.text)
			}
		}
	})
}

func TestARunningResponseEndsWithItsRight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(t)
		src, key, sign := signerOf(t)
		var revoked token.Revocations
		verifier, err := token.New(token.Options{Keys: []token.Key{key}, Revoked: &revoked})
		if err != nil {
			t.Fatal(err)
		}
		src.Store(verifier)
		plays, judge, viewers := streams.NewPlays(100, 1), streams.NewJudge(100), audience.New(audience.Options{})
		e := newEdge(t, Options{Subscribers: r.Copy, Tokens: src, Plays: plays, Audience: viewers}, &fake{answer: media})
		open := func(prefix string) *watch {
			var q parsedRequest
			req := newRequest("GET", prefix+"/live/news/index.ts")
			err := e.router.defaultRoute.access.Parse(req, &q.Request)
			if err == nil {
				err = e.router.defaultRoute.access.Enter(req, &q.Request)
			}
			if err != nil {
				t.Fatal(err)
			}
			w := e.router.defaultRoute.viewers.progressive.watcher.watch(t.Context(), req, &q)
			t.Cleanup(w.Close)
			return w
		}
		is := func(w *watch, want string) {
			t.Helper()
			if err := context.Cause(w.Context()); (err == nil) != (want == "") || err != nil && web.ReasonOf(err) != want {
				t.Errorf("the response has ended by %v, want %q", err, want)
			}
		}
		for want, change := range map[string]subscriber.Subscriber{"": {MaxHeight: 1080}, "subscriber_suspended": {Suspended: true},
			"subscriber_expired": {Expires: 1}, "subscriber_package": {Packages: []string{}}, "token_rendition": {MaxHeight: 360}} {
			change.Name = "ann" + want
			w := open(r.put(subscriber.Subscriber{Name: change.Name, MaxHeight: 720})[0])
			r.put(change)
			judging(plays, judge, 1, w.Progress)
			is(w, want)
		}
		w := open("/t/" + sign(token.Claims{Expires: time.Now().Add(3 * time.Second), Paths: []string{"/"}}))
		judging(plays, judge, 4, w.Progress)
		is(w, "token_expired")

		w = open("/t/" + sign(token.Claims{Subject: "eve", Expires: time.Now().Add(time.Hour), Paths: []string{"/"}}))
		judging(plays, judge, 1, w.Progress)
		is(w, "")
		now := time.Now()
		if _, err := revoked.Add(token.Revocation{By: token.BySubject, Value: "eve", Before: now, Made: now, Until: now.Add(time.Hour)}, now); err != nil {
			t.Fatal(err)
		}
		judging(plays, judge, 1, w.Progress)
		is(w, "token_revoked")

		bob := r.put(subscriber.Subscriber{Name: "bob", Streams: 1})[0]
		paused := open(bob)
		judging(plays, judge, 5, paused.Progress)
		second := open(bob)
		judging(plays, judge, 40, second.Progress)
		is(paused, "")
		if some, all := viewers.List(func(*visits.Visit) bool { return true }, 10); all != 1 || some[0].Subject != "bob" || some[0].Channel != "/live/news" {
			t.Errorf("the sessions are %+v", some)
		}
		judging(plays, judge, 8, func() { paused.Progress(); second.Progress() })
		is(paused, "")
		is(second, "subscriber_streams")
	})
}

// BenchmarkAdmission is a hit on a segment for each of 10,000 viewers in turn, on an edge that counts them.
func BenchmarkAdmission(b *testing.B) {
	const viewers = 10_000
	r := newRegister(b)
	src, _, sign := signerOf(b)
	for _, kind := range []string{"token", "token-streams", "subscriber"} {
		var all []subscriber.Subscriber
		var prefixes []string
		for i := range viewers {
			c := token.Claims{Subject: fmt.Sprint("customer", i), IssuedAt: time.Now(), Expires: time.Now().Add(time.Hour), Paths: []string{"/live/"}}
			if kind == "token-streams" {
				c.Streams = 2
			}
			all, prefixes = append(all, subscriber.Subscriber{Name: c.Subject, Streams: 2}), append(prefixes, "/t/"+sign(c))
		}
		if kind == "subscriber" {
			prefixes = r.put(all...)
		}
		e := newEdge(b, Options{Tokens: src, Subscribers: r.Copy, Plays: streams.NewPlays(1<<20, 1), Streams: streams.NewByAddress(1 << 20),
			Audience: audience.New(audience.Options{})}, &fake{answer: media})
		requests := make([]*web.Request, viewers)
		for i, prefix := range prefixes {
			requests[i] = newRequest("GET", prefix+"/live/news/hd/1.m4s", "User-Agent", fmt.Sprint(strings.Repeat("Mozilla/5.0 ", 8), i))
			ask(b, e, requests[i])
		}
		b.Run(kind, func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				req := requests[i%viewers]
				req.Came = time.Now()
				resp, ok := atOnce(e, req)
				if !ok || resp.Status != 200 {
					b.Fatal(resp)
				}
				resp.Body.Close()
			}
		})
	}
}
