package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/operations/admin"
)

// awaitProblem waits until a node lists so many machines with their use, and a problem that matches want.
func (r *running) awaitProblem(t *testing.T, machines int, want string) {
	t.Helper()
	c, err := api.New(api.Options{URL: "http://" + r.Addrs().Admin, Credential: r.core.Admin.Credential})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the problem "+want, func() bool {
		all, err := c.Machines(t.Context())
		for _, m := range all.Machines {
			if m.Use == nil || m.Use.Cores == 0 {
				return false
			}
		}
		return err == nil && len(all.Machines) == machines && regexp.MustCompile(want).MatchString(fmt.Sprint(all.Problems))
	})
}

// holdConnection opens a connection that sends nothing.
func holdConnection(t *testing.T, addr string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func TestServeWarnsBeforeAndAfterItRefusesConnections(t *testing.T) {
	t.Parallel()
	n := startServe(t, func(c *config.Serve) { c.Edge.Limits.Connections = 1 })
	first := holdConnection(t, n.Addrs().Viewers)
	n.awaitProblem(t, 1, "100 % of the allowed connections[^{]*raise edge.limits.connections")
	holdConnection(t, n.Addrs().Viewers)
	n.awaitProblem(t, 1, "1 connection was refused[^{]*raise edge.limits.connections")
	status, text := ask(t, "GET", "http://"+n.Addrs().Admin+"/-/ready")
	var ready api.Status
	err := json.Unmarshal([]byte(text), &ready)
	if err != nil || status != 200 || strings.Count(fmt.Sprint(ready.Warnings), "edge.limits.connections") != 1 ||
		!ready.Problems.Contains(problem.Problem{Code: problem.RecentLosses, Subject: "connections"}) {
		t.Errorf("/-/ready: %d %s", status, text)
	}
	first.Close()
	eventually(t, "the connection counts no more", func() bool {
		_, text := ask(t, "GET", "http://"+n.Addrs().Admin+"/metrics")
		return strings.Contains(text, `weir_http_open_connections{listener="viewers"} 0`) &&
			strings.Contains(text, `weir_node_recent_losses{cause="connections",key="edge.limits.connections"} 1`)
	})
}

// An operator who looks after the origin has returned still learns of its outage.
func TestAnEdgeReportsViewersWhomItsOriginFailed(t *testing.T) {
	t.Parallel()
	c := originConfig()
	c.Listen = testport.Loopback(t, 1)()
	e := startEdge(t, edgeConfig("http://"+c.Listen))
	ask(t, "GET", "http://"+e.Addrs().Viewers+"/live/news/1.ts")
	startOrigin(t, c)
	e.awaitProblem(t, 1, "1 request was answered with 502 or 504")
}

// The viewer has received 200, so no count of statuses shows this failure.
func TestAnEdgeReportsAResponseThatItCutShort(t *testing.T) {
	t.Parallel()
	fail := make(chan struct{})
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/vod/film/1.ts" || r.Header.Get("Range") != "" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Cache-Control", "max-age=60")
		w.Header().Set("Content-Length", "200000")
		_, _ = w.Write(make([]byte, 100_000))
		<-fail
	}))
	defer origin.Close()
	e := startEdge(t, edgeConfig(origin.URL))
	resp, err := http.Get("http://" + e.Addrs().Viewers + "/vod/film/1.ts")
	close(fail)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if n, err := io.Copy(io.Discard, resp.Body); err == nil {
		t.Fatalf("%s with %d bytes looks complete", resp.Status, n)
	}
	e.awaitProblem(t, 1, "1 response was cut short")
}

func TestAnOriginReportsTheProblemsOfItsPeer(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	b.more = "limits: {connections: 1}"
	a.start(pairKey)
	a.awaitProblem(t, 1, "the other origin is away")
	b.start(pairKey)
	holdConnection(t, b.Addrs().Viewers)
	holdConnection(t, b.Addrs().Viewers)
	a.awaitProblem(t, 2, `refused[^{]*raise limits.connections 1 \[peer\]`)

	c := edgeConfig("http://" + a.Addrs().Viewers)
	c.Admin.Origins = []string{"http://" + a.Addrs().Admin, "http://" + b.Addrs().Admin}
	c.Admin.OriginToken = adminToken
	startEdge(t, c).awaitProblem(t, 3, `raise limits.connections 1 \[`+b.Addrs().Admin)
}

func TestOnlyOperatorsReadTheMachines(t *testing.T) {
	t.Parallel()
	var token string
	n := startServe(t, func(c *config.Serve) { token = c.Edge.Admin.Token })
	f := func(url, bearer string, allowed bool) {
		t.Helper()
		got := visit(t, "GET", "http://"+url, "", "Via", "1.1 proxy", "Authorization", "Bearer "+bearer)
		if strings.HasPrefix(got, "200") != allowed || strings.Contains(got, token) {
			t.Errorf("%s: %s", url, got)
		}
	}
	f(n.Addrs().Admin+api.MachinesPath, token, true)
	f(n.Addrs().Admin+api.MachinesPath, "wrong", false)
	f(n.Addrs().Admin+api.MachinesPath, "", false)
	f(n.Addrs().Viewers+api.MachinesPath, "", false)
	f(n.Addrs().Viewers+admin.PeerMachinePath, "", false)
}

// An operator who looks at one edge learns of all edges, and of the origins of its fleet.
func TestAnEdgeReportsTheProblemsOfItsClusterAndFleet(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	database := pgserver.Start(t).URL
	var origins, edges []*running
	for i := range 2 {
		c := originConfig()
		c.Database = database
		c.Fleet.Name, c.Fleet.Listen = fmt.Sprint("origin", i), "127.0.0.1:0"
		c.Ingest.Connections = 1
		c.Admin.Token = adminToken
		origins = append(origins, startOrigin(t, c))
	}
	for i := range 3 {
		c := edgeConfig("http://" + origins[0].Addrs().Viewers)
		c.Name, c.Cluster.Secret = fmt.Sprint("edge", i), "cluster-secret-16"
		c.Admin.Origins = []string{"http://" + origins[0].Addrs().Admin}
		c.Admin.OriginToken = adminToken
		c.Limits.Connections = 20
		if i > 0 {
			c.Cluster.Join = []string{edges[0].Addrs().Gossip}
		}
		edges = append(edges, startEdge(t, c))
	}
	for range 21 {
		holdConnection(t, edges[1].Addrs().Viewers)
		holdConnection(t, edges[2].Addrs().Viewers)
		holdConnection(t, origins[1].Addrs().Ingest)
	}
	edges[0].awaitProblem(t, 5, `refused[^{]*raise limits.connections 2 \[edge1 edge2\]`)
	edges[0].awaitProblem(t, 5, `refused[^{]*raise ingest.connections 1 \[origin1\]`)
}
