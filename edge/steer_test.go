package edge

import (
	"context"
	"encoding/json"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/edge/internal/overload"
	"weir/edge/internal/placement"
	"weir/edge/steering"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
)

const ladder = "#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"a\",NAME=\"en\",URI=\"en/index.m3u8\"\n" +
	"#EXT-X-STREAM-INF:BANDWIDTH=2,AUDIO=\"a\"\nhi/index.m3u8\n#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO=\"a\"\nlo/index.m3u8\n"

// three edges, which the steering of each can change.
func threeEdges() []steering.Edge {
	return []steering.Edge{
		{Name: "e1", Run: "a", Host: "e1.example", Weight: 10}, {Name: "e2", Run: "a", Host: "e2.example", Weight: 10}, {Name: "e3", Run: "a", Host: "e3.example", Weight: 10},
	}
}

func steeringOf(edges []steering.Edge) *Steering {
	return &Steering{TTL: 10 * time.Second, Scheme: "http", Edges: func() []steering.Edge { return edges }}
}

// A fleet is edges by the hosts that players know them by.
type fleet map[string]*Edge

// launch makes an edge of each of edges, as they see each other.
func launch(t *testing.T, edges []steering.Edge, o Options, s web.Handler) fleet {
	f := fleet{}
	for _, at := range edges {
		o.Node, o.Steering = at.Name, steeringOf(edges)
		f[at.Host] = awareEdge(t, live.PlaylistsOptions{}, o, s)
	}
	return f
}

// Serve implements [web.Handler].
func (f fleet) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	host, _, _ := strings.Cut(req.Host, ":")
	return f[host].Serve(ctx, req)
}

// requestTo is a request as it comes to a host.
func requestTo(host, target string, pairs ...string) *web.Request {
	req := newRequest("GET", target, pairs...)
	req.Host = host
	return req
}

// asked asks a steering server as a player does, and holds its answer to the format.
func asked(t *testing.T, e web.Handler, req *web.Request) manifest {
	t.Helper()
	g := ask(t, e, req)
	var m manifest
	if err := json.Unmarshal([]byte(g.text), &m); err != nil || g.Status != 200 {
		t.Fatalf("%s?%s: %d %q: %v", req.Path, req.Query, g.Status, g.text, err)
	}
	if g.Get("Content-Type") != "application/vnd.apple.steering-list" || g.Get("Cache-Control") != "private, no-store" || g.Get("Access-Control-Allow-Origin") != "*" {
		t.Errorf("header %v", g.Flatten())
	}
	ids := slices.Clone(m.Priority)
	slices.Sort(ids)
	if m.Version != 1 || m.TTL < 1 || len(ids) == 0 || len(slices.Compact(ids)) != len(m.Priority) {
		t.Errorf("%s", g.text)
	}
	for _, c := range m.Clones {
		if c.Base != placement.EntryPathway || c.Replacement.Host == "" || !slices.Contains(m.Priority, c.ID) {
			t.Errorf("a clone of nothing, or for nothing: %s", g.text)
		}
	}
	return m
}

// next is how a player asks again (HLSbis 7.4).
func next(t *testing.T, req *web.Request, m manifest, pathway string) *web.Request {
	t.Helper()
	base := &url.URL{Scheme: "http", Host: req.Host, Path: req.Path, RawQuery: req.Query}
	u, err := base.Parse(m.Reload)
	if err != nil {
		t.Fatal(err)
	}
	return requestTo(u.Host, u.Path+"?"+u.RawQuery+"&_HLS_pathway="+pathway+"&_HLS_throughput=1000000")
}

// Players can parse the steering manifest (row CS-02), with and without quotes around the pathway in the
// request, and it needs no request to upstream (CS-03).
func TestCS02CS03PlayerStaysAtHealthyEdge(t *testing.T) {
	s := newStudio()
	e := launch(t, threeEdges(), Options{}, s)
	placed := map[string]int{}
	for i := range 60 {
		req := requestTo("e1.example:8090", "/live/a/weir-steering.json?_HLS_pathway=_entry&_HLS_throughput=5000000", "X-Playback-Session-Id", strings.Repeat("x", i))
		m := asked(t, e, req)
		first := m.Priority[0]
		placed[first]++
		if len(m.Priority) != 3 || len(m.Clones) != 2 || m.TTL != 10 {
			t.Fatalf("%+v", m)
		}
		for _, quoted := range []string{first, `%22` + first + `%22`, `"` + first + `"`} {
			req = next(t, req, m, quoted)
			m = asked(t, e, req)
			if m.Priority[0] != first {
				t.Fatalf("it was sent to %s, asked again by %s and is sent to %s", first, quoted, m.Priority[0])
			}
			// Where it plays from nobody could tell it that this has vanished.
			if host, _, _ := strings.Cut(req.Host, ":"); host == strings.Replace(strings.TrimSuffix(first, ".a"), placement.EntryPathway, "e1", 1)+".example" {
				t.Fatalf("it plays from %s and asks %s", first, host)
			}
		}
	}
	if placed[placement.EntryPathway] < 8 || placed["e2.a"] < 8 || placed["e3.a"] < 8 || s.total() != 0 {
		t.Errorf("placed %v", placed)
	}
	if n := len(asked(t, e, requestTo("e1.example", "/weir-steering.json?%zz&_HLS_pathway=%&via=a%26b%0A")).Priority); n == 0 {
		t.Error("no answer to a query that is none")
	}
}

// A draining edge sends its players away, including those that only reload the manifest there. The next
// edge knows where they came from, and may send them back.
func TestDrainingEdgeSteersPlayersAway(t *testing.T) {
	edges := threeEdges()
	f := launch(t, edges, Options{}, newStudio())
	for i := range 20 {
		req := requestTo("e1.example:8090", "/t/TOKEN/live/\u00e4/weir-steering.json?_HLS_pathway=_entry", "X-Playback-Session-Id", strings.Repeat("x", i))
		m := asked(t, f, req)
		for range 6 {
			plays := strings.Replace(m.Priority[0], placement.EntryPathway, "e1.a", 1)
			for i := range edges {
				edges[i].Closed = edges[i].Name == steering.EdgeOf(plays)
			}
			req = next(t, req, m, m.Priority[0])
			m = asked(t, f, req)
			now := strings.Replace(m.Priority[0], placement.EntryPathway, "e1.a", 1)
			if now == plays || len(m.Priority) != 2 || !strings.HasPrefix(m.Reload, "http://e") ||
				strings.Contains(m.Reload, steering.EdgeOf(plays)+".example") || strings.Contains(m.Reload, steering.EdgeOf(now)+".example") ||
				!strings.HasSuffix(m.Reload, ".example:8090/t/TOKEN/live/%C3%A4/weir-steering.json?via=e1.a") || req.Path != "/t/TOKEN/live/\u00e4/weir-steering.json" {
				t.Fatalf("%s drains: %+v", plays, m)
			}
		}
		clear(edges)
		copy(edges, threeEdges())
	}
}

// Players that use a host name shared by several edges are assigned to one edge, with the shared name as
// fallback.
func TestSteeringBehindSharedHostName(t *testing.T) {
	e := awareEdge(t, live.PlaylistsOptions{}, Options{Steering: steeringOf(threeEdges())}, newStudio())
	req := requestTo("live.example", "/live/a/weir-steering.json?_HLS_pathway=_entry")
	m := asked(t, e, req)
	if len(m.Priority) != 4 || m.Priority[3] != placement.EntryPathway || len(m.Clones) != 3 || m.Reload != "weir-steering.json?via=-" {
		t.Errorf("%+v", m)
	}
	if again := asked(t, e, next(t, req, m, m.Priority[0])); again.Priority[0] != m.Priority[0] {
		t.Errorf("%+v, then %+v", m, again)
	}
	alone := awareEdge(t, live.PlaylistsOptions{}, Options{Steering: steeringOf(nil)}, newStudio())
	if m := asked(t, alone, req); len(m.Priority) != 1 || m.Priority[0] != placement.EntryPathway {
		t.Errorf("nobody is known, and players are sent to %+v", m)
	}
}

// Players avoid a pathway that has failed for minutes. An edge that has restarted has a new ID, also as
// the entry; players that kept using it stay.
func TestRestartedEdgeHasANewPathwayID(t *testing.T) {
	edges := threeEdges()
	e := awareEdge(t, live.PlaylistsOptions{}, Options{Node: "e2", Steering: steeringOf(edges)}, newStudio())
	edges[0].Run, edges[2].Run = "b", "b"
	f := func(now string, want ...string) {
		t.Helper()
		m := asked(t, e, requestTo("e2.example", "/live/a/weir-steering.json?via=e1.a&_HLS_pathway="+now))
		slices.Sort(m.Priority[1:])
		if !slices.Equal(m.Priority, want) {
			t.Errorf("from %s: %q, want %q", now, m.Priority, want)
		}
	}
	f("e2.a", "e2.a", "e1.b", "e3.b")
	f("e3.a", "e3.a", "e1.b", "e2.a")
	f(placement.EntryPathway, placement.EntryPathway, "e2.a", "e3.b")
	edges = edges[:2] // where it has not heard of an edge yet, or no more, the player's word counts
	*e.opts.Steering = *steeringOf(edges)
	f("e3.a", "e3.a", "e1.b", "e2.a")
}

// What a player makes of a pathway clone by the steps of HLSbis 7.3 exists, with a token in the path and
// in the query (row CS-04).
func TestCS04PathwayClonesResolveToExistingObjects(t *testing.T) {
	s := newStudio()
	s.put("/live/a/index.m3u8", ladder, "Cache-Control", "max-age=2", "Content-Type", "application/vnd.apple.mpegurl")
	for _, r := range []string{"hi", "lo", "en"} {
		s.list("/live/a/"+r+"/index.m3u8", 1, 3)
	}
	tokens, sign := signer(t)
	f := launch(t, threeEdges(), Options{Tokens: tokens}, s)
	raw := sign(time.Hour, "/live/a/")
	for _, target := range []string{"/t/" + raw + "/live/a/index.m3u8", "/live/a/index.m3u8?token=" + raw} {
		text := ask(t, f, requestTo("e1.example", target)).text
		base, _ := url.Parse("http://e1.example" + target)
		var uris []string // the steering server's first
		for _, part := range strings.Split(strings.ReplaceAll(text, "\n", "\x00\""), `"`) {
			if p := strings.TrimSuffix(part, "\x00"); strings.Contains(p, ".m3u8") || strings.Contains(p, placement.SteeringName) {
				uris = append(uris, p)
			}
		}
		if len(uris) != 4 || strings.Count(text, "#EXT-X-CONTENT-STEERING:") != 1 || strings.Count(text, `PATHWAY-ID="`+placement.EntryPathway+`"`) != 3 {
			t.Fatalf("%q in %s", uris, text)
		}
		server, _ := base.Parse(uris[0])
		m := asked(t, f, requestTo("e1.example", server.RequestURI()))
		for _, c := range m.Clones {
			for _, uri := range uris[1:] {
				u, _ := base.Parse(uri)
				u.Host = c.Replacement.Host
				if g := ask(t, f, requestTo(u.Host, u.RequestURI())); g.Status != 200 || !strings.Contains(g.text, "#EXTINF") {
					t.Errorf("%s: %d %q", u, g.Status, g.text)
				}
			}
		}
		m = asked(t, f, next(t, requestTo("e1.example", server.RequestURI()), m, m.Priority[0]))
		if m.Version != 1 {
			t.Error("asked again it refuses the token")
		}
	}
	if g := ask(t, f, requestTo("e1.example", "/live/a/weir-steering.json")); g.Status != 403 {
		t.Errorf("without a token: %d", g.Status)
	}
}

// A player that asks too often gets Retry-After in whole seconds, which a page may read. Where steering
// is off the player gets 410 and does not ask again (row CS-05).
func TestCS05SteeringRateLimitAndGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clients := limit.New(limit.Rules{Address: limit.Rate{PerSecond: 0.5, Burst: 1}})
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Clients: clients, Steering: steeringOf(threeEdges())}, newStudio())
		asked(t, e, requestTo("e1.example", "/a/weir-steering.json"))
		g := get(t, e, "/a/weir-steering.json")
		if g.Status != 429 || g.Get("Retry-After") != "2" || !strings.Contains(g.Get("Access-Control-Expose-Headers"), "Retry-After") {
			t.Errorf("%d %v", g.Status, g.Flatten())
		}
		s := newStudio()
		off := awareEdge(t, live.PlaylistsOptions{}, Options{}, s)
		if g := get(t, off, "/a/weir-steering.json"); g.Status != 410 || s.total() != 0 {
			t.Errorf("%d", g.Status)
		}
	})
}

// An overloaded edge refuses new viewers, but still tells them where there is capacity.
func TestOverloadedEdgeStillSteers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges := threeEdges()
		edges[0].Used = 130
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Steering: steeringOf(edges), Usage: func() overload.Usage { return overload.Usage{Requests: 100, MaxRequests: 100} }}, newStudio())
		e.shared.shedder.Measure(time.Now())
		if g := get(t, e, "/live/a/index.m3u8"); g.Status != 503 {
			t.Errorf("not full: %d", g.Status)
		}
		if m := asked(t, e, requestTo("e1.example", "/live/a/weir-steering.json")); m.Priority[0] == placement.EntryPathway {
			t.Errorf("%+v", m)
		}
	})
}

// A player that is sent away because of stalls carries the name of that edge until it plays from there
// again. A name that is no edge's is not repeated.
func TestPlayerRemembersTheEdgeThatItLeft(t *testing.T) {
	verdict, client := steering.Verdict{Avoid: 100, Back: 100, Worse: true}, netip.MustParseAddrPort("198.18.0.1:4711")
	o := Options{Node: "e2", Steering: steeringOf(threeEdges()[:2])}
	o.Steering.Verdicts = func() steering.Verdicts {
		return steering.Verdicts{netip.MustParsePrefix("198.18.0.0/16"): {"e1": verdict}}
	}
	e := awareEdge(t, live.PlaylistsOptions{}, o, newStudio())
	ask := func(query string) (first, reload string) {
		t.Helper()
		req := requestTo("balancer.example", "/live/a/weir-steering.json?via=e1.a&"+query)
		req.Remote = client
		m := asked(t, e, req)
		return m.Priority[0], m.Reload
	}
	f := func(query, first, reload string) {
		t.Helper()
		if got, again := ask(query); got != first || again != "weir-steering.json?via=e1.a"+reload {
			t.Errorf("%s: sent to %s, to reload %s", query, got, again)
		}
	}
	f("_HLS_pathway=_entry", "e2.a", "&left=e1")
	f("left=e1&_HLS_pathway=e2.a", "e2.a", "&left=e1")
	f("left=nobody&_HLS_pathway=e2.a", "e2.a", "")
	for verdict = (steering.Verdict{Back: 90, Well: true}); verdict.Back > 0; verdict.Back -= 10 { // until it is its turn
		if first, _ := ask("left=e1&_HLS_pathway=e2.a"); first == placement.EntryPathway {
			break
		}
	}
	f("left=e1&_HLS_pathway=e2.a", placement.EntryPathway, "&left=e1")
	f("left=e1&_HLS_pathway=_entry", placement.EntryPathway, "")
}
