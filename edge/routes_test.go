package edge

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/cache"
	"weir/edge/audience"
	"weir/edge/internal/request"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/web"
)

// site is an origin that says who it is and what it was asked for.
func site(name string, pairs ...string) *fake {
	if pairs == nil {
		pairs = []string{"Cache-Control", "max-age=3600"}
	}
	return &fake{answer: func(_ context.Context, req *web.Request) (*web.Response, error) {
		return web.NewResponse(200, web.String(name+" "+req.Path), pairs...), nil
	}}
}

// edgesSecret opens what origins seal for the edges of tests.
const edgesSecret = "the subscribers' secret"

func originsOf(handlers ...web.Handler) (list []Origin) {
	for i, h := range handlers {
		list = append(list, Origin{Name: fmt.Sprint("o", i+1), Handler: h, Secrets: []string{edgesSecret}})
	}
	return list
}

func setRoutes(t testing.TB, e *Edge, routes ...Route) {
	t.Helper()
	commit, err := e.PrepareRoutes(routes)
	if err != nil {
		t.Fatal(err)
	}
	commit()
}

// viaHost returns the body of the response for a host and a path, or its status unless that is 200.
func viaHost(t testing.TB, e *Edge, host, target string, pairs ...string) string {
	t.Helper()
	req := newRequest("GET", target, pairs...)
	req.Host = host
	var err error
	if req.Path, req.Sent, err = web.ParsePath(req.Path); err != nil {
		t.Fatal(err)
	}
	g := ask(t, e, req)
	if g.Get("Weir-Route") != "" {
		t.Errorf("%s%s: the viewer receives Weir-Route", host, target)
	}
	if g.Status != 200 {
		return fmt.Sprint(g.Status)
	}
	return g.text
}

// After a restart each route finds its own objects on the disk, and one with another source finds none.
func TestRoutesStayApartOnTheDisk(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		disk, a, b, flat := disktest.NewFake(), site("a"), site("b"), site("flat")
		filler := Route{Name: "filler", Paths: []string{"/fill/"}, Origins: originsOf(site(strings.Repeat("x", 64<<10)))}
		for run, source := range []string{"", "", "another bucket"} {
			c, err := cache.New(cache.Options{Bytes: 4 << 20, Disk: &cache.Disk{Dir: "/cache", Max: 64 << 20, FS: disk.FS()}})
			if err != nil {
				t.Fatal(err)
			}
			e, routes := newEdge(t, Options{Cache: c}, flat), append(twoHosts(a, b), filler)
			routes[1].Source = source
			setRoutes(t, e, routes...)
			for _, name := range []string{"a", "b", "flat", "a", "b", "flat"} {
				want(t, name, viaHost(t, e, name+".example", "/x/1.ts"), name+" /x/1.ts")
			}
			for i := 0; run == 0 && i < 800; i++ { // what was requested twice leaves memory for the disk
				viaHost(t, e, "", fmt.Sprintf("/fill/%d.ts", i/3))
				synctest.Wait()
			}
			c.Close()
		}
		want(t, "requests", fmt.Sprint(a.count(), b.count(), flat.count()), "1 2 1")
	})
}

func twoHosts(a, b web.Handler) []Route {
	return []Route{{Name: "a", Hosts: []string{"a.example", "www.a.example"}, Origins: originsOf(a)}, {Name: "b", Hosts: []string{"b.example"}, Origins: originsOf(b)}}
}

// Viewers of two hosts get their own host's object on every edge, and each origin gets one request.
func TestHostsShareObjectsOnlyWithinARoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, flat := site("a"), site("b"), site("flat")
		edges, _ := cluster(t, 3, owned("e3"), Options{}, flat)
		for _, e := range edges {
			setRoutes(t, e, twoHosts(a, b)...)
		}
		all := func() {
			for _, e := range edges {
				for host, name := range map[string]string{"a.example": "a", "WWW.a.example:443": "a", "b.example": "b", "c.example": "flat"} {
					want(t, host, viaHost(t, e, host, "/x/1.ts", "Weir-Route", "b"), name+" /x/1.ts")
				}
			}
		}
		all()
		want(t, "requests", fmt.Sprint(a.count(), b.count(), flat.count()), "1 1 1")
		want(t, "requests of route a", counted(edges[0], "weir_edge_requests_total", "a"), 2)
		want(t, "Weir-Route at the origin", a.last().Header.Has("Weir-Route"), false)
		o, ok := edges[0].opts.Cache.Lookup(cache.Query{Key: "/x/1.ts"}) // as on the disks of edges without routes
		if !ok {
			t.Fatal("the default route has another key")
		}
		o.Release()

		location, err := edges[0].Locate("https://b.example/x/1.ts")
		want(t, "route of the URL", fmt.Sprint(location.Route, err), "b<nil>")
		for _, e := range edges {
			want(t, "purge", e.Purge(cache.Purge{Scope: cache.URL, Value: PurgeKey(location.Path, location.Query)}), nil)
		}
		all()
		want(t, "requests after a purge", fmt.Sprint(a.count(), b.count(), flat.count()), "2 2 2")
	})
}

// An owner or a shield that lacks a route is passed over for that route, and stays in use for the others.
func TestAPeerWithOtherRoutesNeverAnswers(t *testing.T) {
	others := map[string]func(other *Edge, wrong web.Handler) web.Handler{
		"no routes":    func(other *Edge, _ web.Handler) web.Handler { return other.PeerHandler() },
		"other name":   withRoute(t, Route{Name: "z", Hosts: []string{"a.example"}}),
		"other source": withRoute(t, Route{Name: "a", Hosts: []string{"a.example"}, Source: "another bucket"}),
		"other strip":  withRoute(t, Route{Name: "a", Hosts: []string{"a.example"}, Strip: "/x"}),
		"no echo of the route": func(*Edge, web.Handler) web.Handler {
			return web.HandlerFunc(answering(200, "flat /x/1.ts", request.NodeField, "e2"))
		},
	}
	for name, peer := range others {
		for _, shield := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				a, flat, wrong := site("a"), site("flat"), site("wrong")
				edges, rings := cluster(t, 2, owned("e2"), Options{}, flat)
				rings[0].peers["e2"].Handler = peer(edges[1], wrong)
				e := edges[0]
				if shield {
					e = newEdge(t, Options{Peers: &ring{self: "e1", owner: func(string) string { return "e1" }}, Shield: rings[0]}, flat)
				}
				setRoutes(t, e, Route{Name: "a", Hosts: []string{"a.example"}, Origins: originsOf(a)})
				want(t, name, viaHost(t, e, "a.example", "/x/1.ts"), "a /x/1.ts")
				want(t, name+": requests to other origins", flat.count()+wrong.count(), 0)
				want(t, name+": default route", viaHost(t, e, "c.example", "/x/1.ts"), "flat /x/1.ts")
				want(t, name+": answered by the peer", counted(e, "weir_edge_upstream_requests_total", "origin", "2xx"), 1)
				want(t, name+": failed peers", len(rings[0].failures()), 0)
			})
		}
	}
}

// An owner without a default route is not taken for failed by edges that have one.
func TestAPeerWithOnlyRoutesStaysInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges, rings := cluster(t, 2, owned("e2"), Options{}, site("flat"))
		edges[1].router.defaultOrigins = func() []Origin { return nil }
		setRoutes(t, edges[1], twoHosts(site("a"), site("b"))...)
		want(t, "default route", viaHost(t, edges[0], "c.example", "/1.ts"), "flat /1.ts")
		want(t, "refused", counted(edges[1], "weir_edge_peer_requests_total", "refused"), 1)
		want(t, "failed peers", len(rings[0].failures()), 0)
	})
}

func withRoute(t *testing.T, r Route) func(*Edge, web.Handler) web.Handler {
	return func(other *Edge, wrong web.Handler) web.Handler {
		r.Origins = originsOf(wrong)
		setRoutes(t, other, r)
		return other.PeerHandler()
	}
}

func TestEachRouteHasItsOwnTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := site("o")
		src, sign := signer(t)
		e := newEdge(t, Options{}, origin)
		setRoutes(t, e, Route{Name: "paid", Paths: []string{"/live/paid/"}, Tokens: src, Origins: originsOf(origin)},
			Route{Name: "web", Paths: []string{"/web/"}, Strip: "/web", QueryAll: true, Origins: originsOf(origin)})
		valid := sign(time.Hour, "/live/paid/")
		for _, c := range [][2]string{
			{"/t/" + valid + "/live/paid/1.ts", "o /live/paid/1.ts"}, {"/live/paid/1.ts", "403"}, {"/live/free/1.ts", "o /live/free/1.ts"},
			{"/t/x/live/paid/1.ts", "403"}, {"/t/x/t/y/live/paid/1.ts", "403"}, {"/live;URISigningPackage=x/paid/1.ts", "403"},
			{"/live/free/../paid/1.ts", "400"}, {"/live/Paid/1.ts", "400"}, {"/t/x/live//paid/1.ts", "400"},
			{"/t/" + valid + "/web/a.html", "o /a.html"}, {"/web", "o /"}, {"/web/-/directory", "404"},
		} {
			want(t, c[0], viaHost(t, e, "edge", c[0]), c[1])
		}
		want(t, "requests", origin.count(), 4)
		viaHost(t, e, "edge", "/w%65b/a%2fb")
		want(t, "the viewer's spelling without the prefix", origin.last().Sent, "/a%2fb")
	})
}

func TestARouteGivesObjectsALifetime(t *testing.T) {
	for _, c := range []struct {
		override bool
		said     []string
		cookie   bool
		requests int // in 100 s
	}{
		{false, []string{"ETag", `"1"`}, false, 2}, {false, []string{"Cache-Control", "public"}, false, 2},
		{false, []string{"Cache-Control", "max-age=3600"}, false, 1}, {true, []string{"Cache-Control", "max-age=3600"}, false, 2},
		{true, []string{"Cache-Control", "no-cache"}, false, 2}, {true, []string{"Cache-Control", "private"}, false, 10},
		{true, []string{"ETag", `"1"`}, true, 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			origin, e := site("o", c.said...), newEdge(t, Options{})
			setRoutes(t, e, Route{Name: "r", TTL: 55 * time.Second, Override: c.override, QueryAll: true, Origins: originsOf(origin)})
			for range 10 {
				viaHost(t, e, "edge", "/a.html", map[bool][]string{true: {"Cookie", "a=b"}}[c.cookie]...)
				time.Sleep(10 * time.Second)
			}
			want(t, fmt.Sprint(c), origin.count(), c.requests)
		})
	}
}

// One route's dead origins use up only its own retries, and are reported by its name.
func TestDeadOriginsOfOneRouteHarmNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dead, good := &fake{answer: unreachable}, site("good")
		e := newEdge(t, Options{})
		setRoutes(t, e, Route{Name: "dead", Paths: []string{"/dead/"}, Origins: originsOf(dead, dead)},
			Route{Name: "good", Paths: []string{"/good/"}, Origins: originsOf(&fake{answer: answering(500, "")}, good)})
		for i := range 50 {
			want(t, "dead", viaHost(t, e, "edge", fmt.Sprintf("/dead/%d.ts", i)), "502")
			want(t, "good", viaHost(t, e, "edge", fmt.Sprintf("/good/%d.ts", i)), fmt.Sprintf("good /good/%d.ts", i))
		}
		want(t, "withheld of dead", counted(e, "weir_edge_retries_total", "withheld", "dead") > 0, true)
		want(t, "withheld of good", counted(e, "weir_edge_retries_total", "withheld", "good"), 0)
		want(t, "up", fmt.Sprint(e.OriginsUp()), "2 4")
		want(t, "gauge", counted(e, "weir_edge_origins_up", "good"), 2)
		want(t, "warnings", fmt.Sprint(e.Warnings()), "[route dead: no origin responds]")
		want(t, "no route", viaHost(t, e, "edge", "/other/1.ts"), "404")
		want(t, "refused", counted(e, "weir_edge_refused_total", "no_route"), 1)
	})
}

func TestRoutesChangeWhileViewersWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(time.Second)
			return media(ctx, req)
		}}
		a, other := site("a"), site("other")
		e := newEdge(t, Options{}, site("flat"))
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go func() { want(t, "probes", e.RunProbes(ctx), nil) }()
		routes := twoHosts(a, slow)
		routes[1].ProbePath = "/health"
		setRoutes(t, e, routes...)
		viaHost(t, e, "a.example", "/1.ts")
		running := e.router.named()[0]
		probes := func() int {
			slow.mu.Lock()
			defer slow.mu.Unlock()
			return len(slices.DeleteFunc(slices.Clone(slow.asked), func(r *web.Request) bool { return r.Path != "/health" }))
		}

		_, err := e.PrepareRoutes(append(routes, Route{Name: "c", Hosts: []string{"B.example"}}))
		want(t, "overlap", strings.Contains(fmt.Sprint(err), "routes b and c"), true)
		waiting := make(chan string)
		go func() { waiting <- viaHost(t, e, "b.example", "/1.ts") }()
		time.Sleep(time.Second / 2)
		setRoutes(t, e, Route{Name: "a", Hosts: []string{"a.example", "new.example"}, Origins: originsOf(other)})
		want(t, "a request of the removed route", <-waiting, "bytes of /1.ts")
		want(t, "the changed route runs on", e.router.named()[0], running)
		want(t, "cached", viaHost(t, e, "new.example", "/1.ts"), "a /1.ts")
		want(t, "new origin", viaHost(t, e, "a.example", "/2.ts"), "other /2.ts")
		want(t, "removed", viaHost(t, e, "b.example", "/1.ts"), "flat /1.ts")
		time.Sleep(time.Minute)
		want(t, "probes of the removed route", probes(), 1)
	})
}

// Two hosts with one path are two channels: neither's playlist counts as an older version of the other's.
func TestChannelsOfTwoHostsAreApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const path = "/live/news/v/index.m3u8"
		a, b := newStudio(), newStudio()
		a.put(path, windowOf(500, 5), "Cache-Control", "max-age=3600")
		b.put(path, windowOf(10, 5), "Cache-Control", "max-age=3600")
		counter := audience.New(audience.Options{Edge: "e1"})
		e := newEdge(t, Options{Audience: counter})
		routes := twoHosts(a, b)
		for i := range routes {
			routes[i].Playlists = &AwareOptions{NoPrefetch: true}
		}
		setRoutes(t, e, routes...)
		want(t, "a", viaHost(t, e, "a.example", path), windowOf(500, 5))
		want(t, "b", viaHost(t, e, "b.example", path), windowOf(10, 5))
		b.put(path, windowOf(11, 5), "Cache-Control", "max-age=3600")
		time.Sleep(5 * time.Second)
		want(t, "a live playlist stays fresh", viaHost(t, e, "b.example", path), windowOf(11, 5))
		b.cut("/live/news/v", 11, 5)
		viaHost(t, e, "b.example", "/live/news/v/seg12.ts")
		var watched []string
		for _, c := range counter.Count().Channels {
			watched = append(watched, fmt.Sprint(c.Name, " ", c.Viewers))
		}
		want(t, "viewers", fmt.Sprint(watched), "[news@b 1]")
	})
}

// BenchmarkHitByRoute is the segment of BenchmarkHit, on one of many routes.
func BenchmarkHitByRoute(b *testing.B) {
	for _, n := range []int{1, 100} {
		b.Run(fmt.Sprint("routes=", n), func(b *testing.B) {
			e, req := hitCase(b, 1<<20, "/live/news/v/seg-00001234.m4s", "video/mp4")
			routes := []Route{{Name: "live", Hosts: []string{req.Host}, Paths: []string{"/live/"}, Tokens: e.opts.Tokens, Origins: e.opts.Origins()}}
			for i := 1; i < n; i++ {
				routes = append(routes, Route{Name: fmt.Sprint("r", i), Hosts: []string{req.Host, fmt.Sprintf("*.h%d.example", i)}, Paths: []string{fmt.Sprintf("/live/c%d/", i)}})
			}
			setRoutes(b, e, routes...)
			hit(b, e, req, 1<<20)
			b.ReportAllocs()
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					hit(b, e, req, 1<<20)
				}
			})
		})
	}
}
