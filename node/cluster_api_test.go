package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/operations/status"
)

// edgesOf starts n edges in one cluster before an origin, and waits until they
// know each other.
func edgesOf(t *testing.T, n int, origin string, change func(i int, c *config.Edge)) []*running {
	t.Helper()
	var edges []*running
	for i := range n {
		c := edgeConfig(origin)
		c.Name, c.Admin.Token = fmt.Sprintf("e%d", i+1), adminToken
		c.Cluster.Secret = "cluster-secret-16"
		if i > 0 {
			c.Cluster.Join = []string{edges[0].Addrs().Gossip}
		}
		if change != nil {
			change(i, c)
		}
		edges = append(edges, startEdge(t, c))
	}
	for _, e := range edges {
		eventually(t, "the edges find each other", func() bool {
			code, body, err := try("GET", "http://"+e.Addrs().Admin+"/-/ready")
			return err == nil && code == 200 && strings.Contains(body, fmt.Sprintf(`"members": %d`, n))
		})
	}
	return edges
}

func clusterOf(t *testing.T, e *running) (c api.Cluster) {
	t.Helper()
	if code := say(t, "GET", "http://"+e.Addrs().Admin+api.ClusterPath, "", "", &c); code != 200 {
		t.Fatal(code)
	}
	return c
}

func memberOf(c api.Cluster, name string) api.Member {
	for _, m := range c.Members {
		if m.Name == name {
			return m
		}
	}
	return api.Member{}
}

// An operator drains an edge: balancers hear that it is not ready, its peers
// give its keys to others, and its viewers are served as before. A reload
// does not change that.
func TestDrainAndUndrainEdge(t *testing.T) {
	tier.Long(t)
	origin, asked := webServer(t, "here")
	var r *rereader
	var edges []*running
	for i := range 2 {
		c := edgeConfig(origin)
		c.Name, c.Admin.Token, c.Cluster.Secret = fmt.Sprintf("e%d", i+1), adminToken, "cluster-secret-16"
		c.Cluster.Weight = 10 + 20*i
		if i > 0 {
			c.Cluster.Join = []string{edges[0].Addrs().Gossip}
		}
		edges = append(edges, startEdge(t, c, func(o *Options[config.Edge]) {
			o.Version = "v1.2.3"
			if i == 1 {
				r = &rereader{cfg: c}
				o.Reread = r.read
			}
		}))
	}
	e1, e2 := edges[0], edges[1]
	e := "http://" + e2.Addrs().Admin
	var c api.Cluster
	eventually(t, "both say that they agree", func() bool {
		c = clusterOf(t, e1)
		return len(c.Members) == 2 && c.Agree == api.Agreed && memberOf(c, "e2").Vitals != nil
	})
	m := memberOf(c, "e2")
	if c.Node != "e1" || !c.On || !c.Ready || c.Draining || len(c.Hash) != 16 || m.State != "alive" || m.Weight != 30 || m.Share != 0.75 || m.Protocol != 1 ||
		m.Peer != e2.Addrs().Peers || m.Gossip != e2.Addrs().Gossip || m.Trouble != "" || !memberOf(c, "e1").Self {
		t.Errorf("%+v", c)
	}
	if v := m.Vitals; v.Version != "v1.2.3" || !v.Ready || v.Hash != c.Hash || v.ClockSkew.Duration().Abs() > time.Second || v.RoundTrip <= 0 || v.Load < 0 {
		t.Errorf("%+v", v)
	}

	var d api.Drained
	if code := say(t, "POST", e+api.ClusterPath+"/drain", "", "", nil); code != 401 {
		t.Errorf("drained without the token: %d", code)
	}
	if code := say(t, "POST", e+api.ClusterPath+"/drain", adminToken, "", &d); code != 200 || d.Remaining == nil ||
		d != (api.Drained{Node: "e2", Draining: true, Told: true, Remaining: d.Remaining}) {
		t.Fatalf("%d %+v", code, d)
	}
	isDrained := func() {
		t.Helper()
		if code, body := ask(t, "GET", e+"/-/ready"); code != 503 || !strings.Contains(body, `"draining"`) || !strings.Contains(body, "weir cluster undrain") || e2.Ready() {
			t.Errorf("%d %s", code, body)
		}
		if e2.counter(t, "weir_node_draining") != 1 || e2.counter(t, "weir_node_ready") != 0 || e2.counter(t, "weir_cluster_key_share") != 0 {
			t.Error("metrics do not say that it drains")
		}
		eventually(t, "the other gives its keys to others", func() bool {
			c := clusterOf(t, e1)
			m := memberOf(c, "e2")
			return m.State == "draining" && m.Share == 0 && memberOf(c, "e1").Share == 1 && m.Vitals != nil && !m.Vitals.Ready
		})
		before := asked.Load()
		for i := range 8 {
			if code, body := ask(t, "GET", fmt.Sprintf("http://%s/live/%d-%d.ts", e2.Addrs().Viewers, before, i)); code != 200 || body != "here" {
				t.Errorf("its viewer got %d %s", code, body)
			}
		}
		if n := e1.counter(t, "weir_edge_peer_requests_total"); n < 8 {
			t.Errorf("it asked its peer %v times for what it does not own", n)
		}
	}
	isDrained()
	r.set(func(c *config.Edge) { c.Log.Level = "debug" })
	if _, err := e2.Reload(); err != nil {
		t.Fatal(err)
	}
	isDrained()
	say(t, "POST", e+api.ClusterPath+"/drain", adminToken, "", &d)
	if !d.Draining {
		t.Errorf("drained twice: %+v", d)
	}
	d = api.Drained{}
	if code := say(t, "POST", e+api.ClusterPath+"/undrain", adminToken, "", &d); code != 200 || d != (api.Drained{Node: "e2", Ready: true, Told: true}) {
		t.Fatalf("%d %+v", code, d)
	}
	eventually(t, "all is as it was", func() bool {
		c := clusterOf(t, e1)
		m := memberOf(c, "e2")
		return m.Share == 0.75 && c.Agree == api.Agreed && m.Vitals != nil && m.Vitals.Ready
	})
	if code, body := ask(t, "GET", e+"/-/ready"); code != 200 || !strings.Contains(body, `"ready"`) || e2.counter(t, "weir_node_draining") != 0 {
		t.Errorf("%d %s", code, body)
	}
	if !strings.Contains(e2.log.String(), "drained by an operator") || !strings.Contains(e2.log.String(), "undrained by an operator") {
		t.Error("the log does not say so")
	}
	for _, e := range edges {
		if n := e.counter(t, "weir_cluster_peer_failures_total"); n != 0 {
			t.Errorf("%s marked a peer as failing %v times", e.Name(), n)
		}
	}
}

// Who stops is not taken back: load balancers would send it viewers whom it refuses.
func TestStoppingEdgeCannotBeUndrained(t *testing.T) {
	rest := make(chan struct{})
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.(http.Flusher).Flush()
		<-rest
	}))
	defer origin.Close()
	defer close(rest)
	c := edgeConfig(origin.URL)
	c.Name, c.Admin.Token, c.Cluster.Bind = "e1", adminToken, ""
	c.Drain = config.Drain{Timeout: time.Minute}
	e := startEdge(t, c)
	admin := "http://" + e.Addrs().Admin
	var d api.Drained
	if code := say(t, "POST", admin+api.ClusterPath+"/drain", adminToken, "", &d); code != 200 || !d.Draining || !d.Told {
		t.Errorf("alone: %d %+v", code, d)
	}
	if c := clusterOf(t, e); c.On || !c.Draining || c.Ready || len(c.Members) != 1 || c.Members[0].State != "draining" || c.Members[0].Share != 1 {
		t.Errorf("%+v", c)
	}
	resp, err := http.Get("http://" + e.Addrs().Viewers + "/live/a.ts") // keeps the edge draining
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	e.stop()
	eventually(t, "it is told to stop", func() bool { _, body := ask(t, "GET", admin+"/-/ready"); return strings.Contains(body, "told to stop") })
	for _, what := range []string{"/undrain", "/drain"} {
		var no api.Error
		if code := say(t, "POST", admin+api.ClusterPath+what, adminToken, "", &no); code != 409 || no.Reason != "stopping" {
			t.Errorf("%s: %d %+v", what, code, no)
		}
	}
}

// Where another zone is the shield the way that is shown is the one that a question goes.
func TestOwnerRouteIncludesShield(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	origin, _ := webServer(t, "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\na.ts\n")
	edges := edgesOf(t, 4, origin, func(i int, c *config.Edge) {
		c.Cluster.Zone, c.Cluster.Shield = [...]string{"eu", "eu", "us", "us"}[i], "us"
	})
	named := map[string]*running{}
	for _, e := range edges {
		named[e.Name()] = e
	}
	for i := range 8 {
		target := fmt.Sprintf("/live/x/main/seg%d.ts", i)
		var o api.Ownership
		if code := say(t, "GET", "http://"+edges[0].Addrs().Admin+api.ClusterPath+"/owner?url="+target, "", "", &o); code != 200 || o.Shield != "us" {
			t.Fatalf("%d %+v", code, o)
		}
		owner, shield := o.Owners[0], o.Owners[2]
		want := slices.Compact([]string{"e1", owner.Name, shield.Name})
		if !slices.Equal(o.Way, want) || shield.Shield != 1 || shield.Rank != 0 || shield.Zone != "us" || o.Owners[3].Shield != 2 || o.Owners[1].Rank != 2 {
			t.Fatalf("%+v", o)
		}
		count := func(name, upstream string) float64 {
			return named[name].counter(t, "weir_edge_upstream_requests_total", "upstream", upstream)
		}
		asked, fetched := count(owner.Name, "shield"), count(shield.Name, "origin")
		if code, _ := ask(t, "GET", "http://"+edges[0].Addrs().Viewers+target); code != 200 {
			t.Fatal(code)
		}
		if count(owner.Name, "shield") != asked+1 || count(shield.Name, "origin") != fetched+1 || count(owner.Name, "origin") != 0 {
			t.Errorf("%s did not go by way of %v", target, o.Way)
		}
	}
}

// A shield that is a zone of nobody, as by a slip of the pen, is no harm, and is told of.
func TestShieldZoneWithoutEdgesIsWarnedOf(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	origin, _ := webServer(t, "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\na.ts\n")
	e := edgesOf(t, 2, origin, func(_ int, c *config.Edge) { c.Cluster.Zone, c.Cluster.Shield = "eu", "uss" })[0]
	if code, _ := ask(t, "GET", "http://"+e.Addrs().Viewers+"/live/x/main/seg1.ts"); code != 200 {
		t.Error(code)
	}
	if code, said := ask(t, "GET", "http://"+e.Addrs().Admin+"/-/ready"); code != 200 || !strings.Contains(said, `no edge of zone \"uss\" is alive`) {
		t.Errorf("%d %s", code, said)
	}
}

// Who owns an object is the same whichever edge is asked, and it is the edge
// that asks the origin: the operator can go and look there.
func TestReportedOwnerAsksTheOrigin(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	origin, _ := webServer(t, "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\na.ts\n")
	edges := edgesOf(t, 3, origin, func(i int, c *config.Edge) {
		if i == 2 {
			c.Cluster.Zone = "far"
		}
	})
	owner := func(e *running, target string) (o api.Ownership) {
		t.Helper()
		if code := say(t, "GET", "http://"+e.Addrs().Admin+api.ClusterPath+"/owner?url="+url.QueryEscape(target), "", "", &o); code != 200 {
			t.Fatal(target, code)
		}
		return o
	}
	filled := func(e *running) float64 {
		return e.counter(t, "weir_edge_upstream_requests_total", "upstream", "origin")
	}
	for i := range 12 {
		target := fmt.Sprintf("/live/x/main/seg%d.ts", i)
		a, b := owner(edges[0], target), owner(edges[1], target)
		if a.Hashed != target || a.Key != target || a.Kind != "segment" || len(a.Owners) != 3 || a.Why != "the object itself" {
			t.Fatalf("%+v", a)
		}
		for i := range 2 {
			x, y := a.Owners[i], b.Owners[i]
			if x.Name != y.Name || x.Score != y.Score || x.Rank != i+1 || x.Why == "" || x.Self == y.Self {
				t.Fatalf("%+v and %+v", x, y)
			}
		}
		if far := a.Owners[2]; far.Name != "e3" || far.Rank != 0 || far.State != "other_zone" || far.Why == "" {
			t.Errorf("%+v", far)
		}
		first := edges[slices.IndexFunc(edges, func(e *running) bool { return e.Name() == a.Owners[0].Name })]
		before := filled(first)
		if code, _ := ask(t, "GET", "http://"+edges[0].Addrs().Viewers+target); code != 200 {
			t.Fatal(code)
		}
		if filled(first) != before+1 {
			t.Errorf("%s: %s owns it and asked the origin %v times", target, first.Name(), filled(first)-before)
		}
	}
	for i := range 8 {
		list := fmt.Sprintf("/live/x%d/main/index.m3u8", i)
		o := owner(edges[0], "https://tv.example/t/aaa.bbb.ccc"+list+"?_HLS_part=0&_HLS_msn=5")
		if o.Path != list || o.Query != "_HLS_msn=5&_HLS_part=0" || o.Hashed != list || o.Key != list+"?_HLS_msn=5&_HLS_part=0" || o.Why == "the object itself" ||
			o.Owners[0].Name != owner(edges[1], list).Owners[0].Name {
			t.Errorf("%+v", o)
		}
	}
	for _, bad := range []string{"", "?url=", "?url=live", "?url=/a/../../b", "?url=/live/i.m3u8?_HLS_msn=x"} {
		var no api.Error
		if code := say(t, "GET", "http://"+edges[0].Addrs().Admin+api.ClusterPath+"/owner"+bad, "", "", &no); code != 400 || no.Reason == "" || no.Reason == "internal" {
			t.Errorf("%q: %d %+v", bad, code, no)
		}
	}
	if code := say(t, http.MethodGet, "http://"+edges[0].Addrs().Admin+"/api/v1/channels", "", "", new(api.Error)); code != 404 {
		t.Errorf("an edge has channels: %d", code)
	}
}

// An edge that is about to be switched off gets no viewers when an upgrade or a reboot has started it again. It finds its
// cluster, and so knows whether it is the last edge.
func TestADrainOutlastsAStop(t *testing.T) {
	tier.Long(t)
	origin, _ := webServer(t, "here")
	var second *config.Edge
	edges := edgesOf(t, 2, origin, func(_ int, c *config.Edge) {
		c.Cluster.StateDir = t.TempDir()
		second = c
	})
	e1, e2 := edges[0], edges[1]
	order := func(verb string) {
		t.Helper()
		if code := say(t, "POST", "http://"+e1.Addrs().Admin+api.ClusterPath+"/members/"+verb, adminToken, "", nil); code != 200 {
			t.Fatalf("%s: %d", verb, code)
		}
	}
	startAgain := func(state string, ready int) {
		t.Helper()
		e2.stop()
		if err := e2.wait(t); err != nil {
			t.Fatal(err)
		}
		e2 = startEdge(t, second)
		eventually(t, "the other edge sees it as "+state, func() bool {
			m := memberOf(clusterOf(t, e1), "e2")
			return m.State == state && m.Gossip == e2.Addrs().Gossip
		})
		eventually(t, "both know each other", func() bool { return len(clusterOf(t, e2).Members) == 2 })
		if code, body := ask(t, "GET", "http://"+e2.Addrs().Admin+"/-/ready"); code != ready {
			t.Fatalf("as %s it responds with %d %s", state, code, body)
		}
	}
	order("e2/drain?until_stop=true")
	startAgain("alive", 200)

	order("e2/drain")
	startAgain("draining", 503)
	s, err := status.Summarize(t.Context(), []*api.Client{e1.core.OwnClient()})
	if err != nil || !slices.Equal(s.Drained, []string{"edge e2"}) {
		t.Errorf("the status names %v: %v", s.Drained, err)
	}

	order("e1/drain")
	startAgain("draining", 200)
	if code, body := ask(t, "GET", "http://"+e2.Addrs().Viewers+"/live/1.ts"); code != 200 || body != "here" {
		t.Errorf("a viewer of the last edges gets %d %s", code, body)
	}

	order("e2/undrain")
	eventually(t, "it owns the keys", func() bool { return memberOf(clusterOf(t, e1), "e2").Share == 1 })
	startAgain("alive", 200)
}
