package edge

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"weir/edge/internal/live"
	"weir/edge/reach"
	"weir/edge/steering"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// A tierOfEdges has the edges e1, e2 and so on, whose gossip says for ever that all are idle.
type tierOfEdges struct {
	fleet
	t      testing.TB
	origin *studio
	tables map[string]*reach.Table
	gauges map[string]*gauge
}

const matchPath = "/live/news/index.m3u8"

func noDNS(context.Context, string) ([]netip.Addr, error) { return nil, errors.New("no such host") }

func newTierOfEdges(t testing.TB, n int, o Options) *tierOfEdges {
	r := &tierOfEdges{fleet: fleet{}, t: t, origin: newStudio(), tables: map[string]*reach.Table{}, gauges: map[string]*gauge{}}
	r.origin.put(matchPath, ladder)
	r.origin.list("/live/news/hi/index.m3u8", 1, 3)
	for i := range n {
		name := fmt.Sprint("e", i+1)
		table := &reach.Table{Self: steering.Edge{Name: name}, Secrets: reach.Secrets{"secret"}, Rush: new(reach.Rush)}
		table.Entrance = reach.Entrance{Host: name, Ports: []string{"80"}, Names: reach.NewNames(noDNS)}
		for j := range n {
			if other := fmt.Sprint("e", j+1); j != i {
				table.Others = append(table.Others, reach.Target{Edge: steering.Edge{Name: other, Weight: 10}, Sites: []string{"http://" + other}})
			}
		}
		r.tables[name], r.gauges[name] = table, new(gauge)
		o.Node, o.Usage, o.Redirects = name, r.gauges[name].usage, func() *reach.Table { return table }
		r.fleet[name] = awareEdge(t, live.PlaylistsOptions{}, o, r.origin)
	}
	return r
}

func (r *tierOfEdges) load(percent int, names ...string) {
	for _, name := range names {
		r.gauges[name].set(r.fleet[name], int64(percent))
		r.tables[name].Self.Used = percent
	}
}

// start requests a target at e1 and follows redirects, as a player does: without its header fields.
// It returns the edges on its way and the last status.
func (r *tierOfEdges) start(target string, pairs ...string) string {
	r.t.Helper()
	way := ""
	req := requestTo("e1", target, pairs...)
	for range 10 {
		way += req.Host + " "
		g := ask(r.t, r, req)
		if g.Status != http.StatusFound {
			return fmt.Sprint(way, g.Status)
		}
		to, err := url.Parse(g.Get("Location"))
		if err != nil || to.Path != req.Path || !strings.Contains(g.Get("Cache-Control"), "no-store") {
			r.t.Fatalf("the redirect has %v", g.Flatten())
		}
		req = requestTo(to.Host, to.RequestURI())
	}
	return way + "loop"
}

func TestEveryFormOfAStartIsRedirected(t *testing.T) {
	for _, path := range []string{matchPath, "/live/news/steady.m3u8", "/live/news/ts.m3u8", "/live/news/index.mpd", "/live/news/index.ts",
		"/live/news/@1700000000-1700000600/index.m3u8", "/vod/film/index.m3u8", "/vod/film/index.mpd", "/vod/film/video.mp4", "/vod/film/video.mkv"} {
		r := newTierOfEdges(t, 2, Options{})
		r.load(60, "e1")
		g := ask(t, r.fleet["e1"], requestTo("forged.example", path+"?a=%20b"))
		want(t, "Location", g.Get("Location"), "http://e2"+path+"?a=%20b&weir_via=0")
		want(t, "CORS", g.Get(web.AllowOrigin), "*")
		want(t, "requests to the origin", r.origin.total(), 0)
		want(t, "counted", counted(r.fleet["e1"], "weir_edge_redirects_total", "placed"), 1.0)
	}
}

func TestRunningViewersAreNotRedirected(t *testing.T) {
	r := newTierOfEdges(t, 2, Options{})
	r.origin.list("/live/radio/index.m3u8", 1, 3) // another packager's, which is a media playlist
	running := []string{"/live/news/hi/index.m3u8", "/live/radio/index.m3u8", "/live/news/index.mpd", "/live/news/hi/1.ts"}
	for _, load := range []int{40, 60, 95} {
		r.load(load, "e1")
		for _, path := range running {
			if way := r.start(path); strings.Contains(way, "e2") || strings.Contains(way, "503") {
				t.Errorf("%s at %d %%: %s", path, load, way)
			}
		}
	}
	want(t, "a second device with DASH", r.start("/live/news/index.mpd", "User-Agent", "another")[:5], "e1 e2")
	want(t, "a second device", r.start(matchPath), "e1 e2 200")
	r.origin.list("/live/sport/hi/index.m3u8", 1, 3)
	want(t, "a new viewer of one rendition", r.start("/live/sport/hi/index.m3u8"), "e1 e2 200")
}

func TestCredentialsSurviveARedirect(t *testing.T) {
	register := newRegister(t)
	link := register.put(subscriber.Subscriber{Name: "ann"})[0]
	tokens, sign := signer(t)
	good := sign(time.Hour, "/live/")
	r := newTierOfEdges(t, 2, Options{Tokens: tokens, Subscribers: register.Copy})
	r.tables["e1"].Self.Closed = true
	want(t, "link", r.start(link+matchPath), "e1 e2 200")
	want(t, "path", r.start("/t/"+good+matchPath), "e1 e2 200")
	want(t, "query", r.start(matchPath+"?token="+good), "e1 e2 200")
	want(t, "cookie", r.start(matchPath+"?token=old", "Cookie", "weir_token="+good), "e1 e2 200")
	want(t, "bearer", r.start(matchPath, "Authorization", "Bearer "+good), "e1 e2 200")
	want(t, "a page's cookie", r.start(matchPath, "Cookie", "weir_token="+good, "Origin", "http://www.e1"), "e1 200")
	want(t, "a CDN", r.start(link+matchPath, "CDN-Loop", "other"), "e1 200")
	want(t, "none", r.start(matchPath), "e1 403")
}

func TestRedirectsOnStaleGossipEnd(t *testing.T) {
	r := newTierOfEdges(t, 2, Options{})
	r.load(95, "e1", "e2")
	want(t, "both are full", r.start(matchPath), "e1 e2 503")

	r = newTierOfEdges(t, 2, Options{})
	r.load(60, "e1")
	r.load(95, "e2")
	want(t, "only the first has room", r.start(matchPath), "e1 e2 e1 200")

	r = newTierOfEdges(t, 6, Options{})
	r.load(95, "e1", "e2", "e3", "e4", "e5", "e6")
	want(t, "edges on the way", strings.Count(r.start(matchPath), "e"), 1+maxHops)
}

// A thousand viewers come before the edge has measured any load. Its uplink of 1 Gbit/s is half full with 125 of 4 Mbit/s.
func TestARushSpreadsBeforeItShowsInTheLoad(t *testing.T) {
	f := func(bitrate, least, most int) {
		t.Helper()
		r := newTierOfEdges(t, 3, Options{})
		r.origin.put(matchPath, strings.Replace(ladder, "BANDWIDTH=2", fmt.Sprint("BANDWIDTH=", bitrate), 1))
		r.tables["e1"].Rush.Advance(0, 1e9/8)
		at := map[string]int{}
		for i := range 1000 {
			req := requestTo("e1", matchPath)
			req.Remote = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 1)
			site, _, _ := strings.Cut(ask(t, r, req).Get("Location"), matchPath)
			at[site]++
		}
		if at[""] < least || at[""] > most || min(at["http://e2"], at["http://e3"]) < (1000-most)*3/8 {
			t.Errorf("at %d bit/s: %v", bitrate, at)
		}
	}
	f(4_000_000, 125, 150)
	f(25_000_000, 20, 35)
	f(128_000, 1000, 1000)
}

func TestAViewerStartsInTheZoneOfTheirNetwork(t *testing.T) {
	r := newTierOfEdges(t, 3, Options{})
	first := r.tables["e1"]
	first.Zones = steering.NewZones([]steering.Area{{Zone: "ams", Networks: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}}, nil)
	want(t, "the zone is lost", r.start(matchPath), "e1 200")
	first.Others[1].Zone = "ams"
	want(t, "it has room", r.start(matchPath), "e1 e3 200")
	first.Others[1].Used = 90
	want(t, "it is full", r.start(matchPath), "e1 200")
}

func TestARedirectDoesNotSplitTheCache(t *testing.T) {
	r := newTierOfEdges(t, 1, Options{QueryAll: true})
	location, err := r.fleet["e1"].Locate(matchPath + "?a=1&weir_via=0")
	if err != nil || location.Query != "a=1" {
		t.Errorf("%+v, %v", location, err)
	}
}

func TestOnlyTheListedEdgeHasTheProofThatTheAppExpects(t *testing.T) {
	r := newTierOfEdges(t, 2, Options{})
	var list struct {
		Edges []struct{ URL, Check, Proof string }
	}
	g := ask(t, r, requestTo("e1", "/live/news/"+sparesName))
	if err := json.Unmarshal([]byte(g.text), &list); err != nil || len(list.Edges) != 1 {
		t.Fatalf("%s: %v", g.text, err)
	}
	s := list.Edges[0]
	want(t, "URL", s.URL, "http://e2")
	want(t, "its proof", ask(t, r, requestTo("e2", s.Check)).text, s.Proof)
	want(t, "another edge has it", ask(t, r, requestTo("e1", s.Check)).text == s.Proof, false)
	r.tables["e2"].Entrance.Host = "moved"
	want(t, "it has it at another host", ask(t, r, requestTo("e2", s.Check)).text == s.Proof, false)
}

func TestRoomElsewhereCountsOnlyIfViewersCanGoThere(t *testing.T) {
	r := newTierOfEdges(t, 2, Options{})
	r.load(80, "e1")
	f := func(room bool, pairs ...string) {
		t.Helper()
		for range recentStarts {
			r.start(matchPath, pairs...)
		}
		want(t, "room", r.fleet["e1"].shared.placement.Governor.RoomElsewhere(70), room)
	}
	f(false, "Via", "1.1 cdn")
	f(true)
	r.tables["e1"].Others[0].Used = 70
	f(false)
}
