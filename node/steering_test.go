package node

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/node/config"
)

// An edge that is asked to stop sends its players away while it still serves them: they
// hear it from this edge, and from the others.
func TestDrainingEdgeSteersPlayersAway(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	var edges []*running
	for i := range 2 {
		c := edgeConfig("http://" + unusedAddr(t))
		c.Name, c.Cluster.Secret, c.Cluster.Ramp = fmt.Sprintf("edge%d", i), "cluster-secret-16", 0
		c.Steering.Public = fmt.Sprintf("http://127.0.0.%d:8090", i+1)
		c.Drain.Delay = time.Duration(1-i) * 5 * time.Second
		if i > 0 {
			c.Cluster.Join = []string{edges[0].Addrs().Gossip}
		}
		edges = append(edges, startEdge(t, c))
	}
	first := func(e int) string {
		_, body, _ := try("GET", "http://"+edges[e].Addrs().Viewers+"/weir-steering.json?via=edge0.x&_HLS_pathway=_entry")
		_, body, _ = strings.Cut(body, `"PATHWAY-PRIORITY":["`)
		body, _, _ = strings.Cut(body, `"`)
		return body
	}
	eventually(t, "players of edge0 stay", func() bool { return first(0) == "_entry" && first(1) == "_entry" })
	edges[0].stop()
	eventually(t, "players of edge0 leave", func() bool { return strings.HasPrefix(first(0), "edge1.") && first(1) == first(0) })
}

// Players of one network report stalls to edge0 and none to edge1. Both edges learn of it by gossip and
// send some of that network's players from edge0 to edge1, until a reload switches that off.
func TestStallsOnOneEdgeMovePlayersOfThatNetwork(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	origin, _ := webServer(t, "a segment")
	var edges []*running
	var sources []*rereader
	for i := range 2 {
		c := edgeConfig(origin)
		c.Name, c.Cluster.Secret, c.Cluster.Ramp = fmt.Sprintf("edge%d", i), "cluster-secret-16", 0
		c.Steering.Public = fmt.Sprintf("http://127.0.0.%d:8090", i+1)
		c.Clients.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		c.Public = true
		if i > 0 {
			c.Cluster.Join = []string{edges[0].Addrs().Gossip}
		}
		src := &rereader{cfg: c}
		edges, sources = append(edges, startEdge(t, c, func(o *Options[config.Edge]) { o.Reread = src.read })), append(sources, src)
	}
	get := func(edge int, client, target string) string {
		_, body, _ := try("GET", "http://"+edges[edge].Addrs().Viewers+target, "X-Forwarded-For", client)
		return body
	}
	// moved returns how many of forty players on edge0 an edge sends away.
	moved := func(edge int, network string) (n int) {
		for i := range 40 {
			m := get(edge, fmt.Sprintf("%s.0.%d", network, i), "/live/a/weir-steering.json?via=edge0.x&_HLS_pathway=_entry")
			if strings.Contains(m, `"PATHWAY-PRIORITY":["edge1.`) && strings.Contains(m, "left=edge0") {
				n++
			}
		}
		return n
	}
	for edge := range edges {
		eventually(t, "players are sent away", func() bool {
			for i := range 20 {
				get(0, fmt.Sprintf("198.18.0.%d", i), fmt.Sprintf("/live/a/hi/1.m4s?CMCD=bs%%2Csid%%3D%%22a%d%%22", i))
				get(1, fmt.Sprintf("198.18.1.%d", i), fmt.Sprintf("/live/a/hi/1.m4s?CMCD=sid%%3D%%22b%d%%22", i))
			}
			if moved(edge, "198.18") > 0 {
				return true
			}
			time.Sleep(500 * time.Millisecond)
			return false
		})
		if n := moved(edge, "198.19"); n > 0 {
			t.Errorf("edge%d sends %d players of another network away", edge, n)
		}
		if edges[edge].counter(t, "weir_edge_steered_total", "why", "stalls") == 0 {
			t.Errorf("edge%d has counted no move", edge)
		}
	}
	if log := edges[0].log.String(); !strings.Contains(log, "stall more on this edge") || !strings.Contains(log, "198.18.0.0/16") {
		t.Errorf("the log does not name the network:\n%s", log)
	}
	sources[1].set(func(c *config.Edge) { c.Steering.ByQuality = false })
	if done, err := edges[1].Reload(); err != nil || len(done.Restart) > 0 {
		t.Fatal(done, err)
	}
	if n := moved(1, "198.18"); n > 0 {
		t.Errorf("%d players are sent away after it was switched off", n)
	}
}
