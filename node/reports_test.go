package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/control/reports"
)

// No node has admin.origins, and the edges are in no cluster and have the same name.
func TestEachNodeShowsTheWarningsOfAll(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const encoderKey = "key-of-the-encoder-machine"
	c := guardedOrigin(t)
	c.Ingest.Publishers = []config.Publisher{{Name: "box", Secret: encoderKey}, {Name: "customer", Secret: "key-of-a-customer"}}
	c.VOD.Encoders = []string{"box"}
	origin := startOrigin(t, c, func(o *Options[config.Origin]) { o.Warnings = warnsOf("rain") })
	pushClip(t, origin.Addrs().Ingest, encoderKey, "news")
	nodes := []*running{origin}
	for _, name := range []string{"hail", "snow"} {
		c := edgeConfig("http://" + origin.Addrs().Viewers)
		c.Name, c.OriginKey = "twin", firstPullKey
		nodes = append(nodes, startEdge(t, c, func(o *Options[config.Edge]) { o.Warnings = warnsOf(name) }))
		awaitText(t, nodes[len(nodes)-1].Addrs().Viewers, "/live/news/index.m3u8", "#EXTM3U") // that shows the origin to be a weir
	}
	c = originConfig()
	c.Encoder.Origins, c.Encoder.Key = []string{"http://" + origin.Addrs().Ingest}, encoderKey
	encoder, err := NewEncoder(Options[config.Origin]{Config: c, Warnings: warnsOf("fog")})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range append(nodes, start(t, encoder, &record{}, nil)) {
		for _, warning := range []string{"rain", "hail", "snow", "fog"} {
			n.awaitProblem(t, 4, warning+" 1")
		}
	}
	for who, r := range map[string][3]string{
		"a viewer of an edge": {nodes[1].Addrs().Viewers, "Accept", "*/*"},
		"a viewer of a CDN":   {origin.Addrs().Viewers, "Weir-Pull-Key", firstPullKey},
		"a publisher":         {origin.Addrs().Ingest, "Authorization", "Bearer key-of-a-customer"},
	} {
		if status, body := ask(t, "GET", "http://"+r[0]+reports.OriginPath+"?all", r[1], r[2]); status == http.StatusOK {
			t.Errorf("%s receives %s", who, body)
		}
	}
}

// No node has alerts, and the edge has no admin.origins.
func TestAnEdgeLearnsOfPastProblemsFromAnOriginThatHasRestarted(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	began, o := time.Now().Truncate(time.Second), guardedOrigin(t)
	o.Store.Dir, o.Subscribers.Secret = t.TempDir(), pairKey
	hasRain := func(n *running) func() bool {
		return func() bool {
			all, err := n.core.PastProblems(t.Context(), began, time.Now())
			return err == nil && slices.ContainsFunc(all, func(p api.ReportProblem) bool {
				return p.Code == "source_failing" && p.Kind == api.OfMachine && p.Subject != "" && p.Text == "rain"
			})
		}
	}
	origin := startOrigin(t, o, func(o *Options[config.Origin]) { o.Warnings = warnsOf("rain") })
	time.Sleep(30 * time.Second) // it does not look before
	eventually(t, "the origin's first look", hasRain(origin))
	origin.stop()
	if err := origin.wait(t); err != nil {
		t.Fatal(err)
	}
	c := edgeConfig("http://" + startOrigin(t, o).Addrs().Viewers)
	c.OriginKey, c.Subscribers.Secret, c.Cluster.StateDir = firstPullKey, pairKey, t.TempDir()
	edge := startEdge(t, c)
	eventually(t, "the problem at the edge", hasRain(edge))
	r, err := edge.edge.Components().Report().Report(t.Context(), nil)
	if err != nil || len(r.Problems) == 0 || r.Generated {
		t.Errorf("the report is %+v: %v", r, err)
	}
}

func TestAnotherServerHearsNothingOfReports(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == reports.OriginPath {
			t.Errorf("it receives %s %s", r.Method, r.URL)
		}
		http.NotFound(w, r)
	}))
	t.Cleanup(other.Close)
	origin := startOrigin(t, guardedOrigin(t))
	c := edgeConfig("http://" + origin.Addrs().Viewers)
	c.Origins, c.OriginKey = append(c.Origins, other.URL), firstPullKey
	edge := startEdge(t, c, func(o *Options[config.Edge]) { o.Warnings = warnsOf("hail") })
	origin.awaitProblem(t, 2, "hail")
	edge.awaitProblem(t, 2, "hail")
}

func TestAnEdgeWithAnotherSecretIsNoticed(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	o := guardedOrigin(t)
	o.Subscribers.Secret = pairKey
	origin := startOrigin(t, o)
	c := edgeConfig("http://" + origin.Addrs().Viewers)
	c.OriginKey, c.Subscribers.Secret, c.Cluster.StateDir = firstPullKey, "another-"+pairKey, t.TempDir()
	startEdge(t, c)
	origin.awaitProblem(t, 1, `differ in subscribers.secret_file, .*the edge at 127.0.0.1`)
}

func warnsOf(text string) func() problem.List {
	return func() problem.List { return problem.List{problem.New(problem.SourceFailing, text, text)} }
}

// Each weir serve has made its own keys, so the links of one fail at the other.
func TestTwoMachinesWithTheirOwnKeysWarn(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	var nodes []*running
	for i := range 2 {
		nodes = append(nodes, startServe(t, func(c *config.Serve) {
			e := &c.Edge
			e.Name, e.Cluster.Secret = fmt.Sprint("tv", i), "cluster-secret-16"
			e.Cluster.Bind, e.Cluster.Peers = "127.0.0.1:0", "127.0.0.1:0"
			if i > 0 {
				e.Cluster.Join = []string{nodes[0].Addrs().Gossip}
				e.Player.Serve, e.Admin.MayDiffer = false, []string{"player.serve"}
			}
		}))
	}
	for _, n := range nodes {
		n.awaitProblem(t, 2, `differ in tokens.keys, [^{]* 2 \[.*differ in subscribers.secret_file, [^{]* 2 \[`)
		if n.counter(t, "weir_node_difference") != 2 || strings.Count(n.log.String(), "nodes differ in what must agree") != 2 {
			t.Errorf("want two differences in the metric and the log:\n%s", n.log)
		}
	}
}

// The difference in player.serve shows when the nodes have been compared for long enough.
func TestReplacedSecretsAreNoDifference(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	var first *config.Edge
	serve := startServe(t, func(c *config.Serve) {
		first = &c.Edge
		first.Cluster.Secret, first.Cluster.Bind, first.Cluster.Peers = "cluster-secret-16", "127.0.0.1:0", "127.0.0.1:0"
	})
	c := edgeConfig("http://" + serve.Addrs().Origin)
	c.OriginKey, c.Tokens.Keys, c.Subscribers.Secret = first.OriginKey, first.Tokens.Keys, first.Subscribers.Secret
	c.Cluster.Secret, c.Cluster.Join, c.Cluster.StateDir = first.Cluster.Secret, []string{serve.Addrs().Gossip}, t.TempDir()
	startEdge(t, c)
	eventually(t, "a cluster of two", func() bool { return len(serve.core.Reports.Neighbours()) == 1 })
	for _, kind := range []string{"links", "subscribers", "pull"} {
		walker{t, serve, first.Admin.Token}.call("POST secrets/%s/replace {}", kind)
	}
	serve.awaitProblem(t, 2, `differ in player.serve, [^{]* 2 \[`)
	if serve.counter(t, "weir_node_difference") != 1 || serve.counter(t, "weir_node_former_secrets") != 3 {
		t.Errorf("want one difference, and three former secrets:\n%s", serve.log)
	}
}
