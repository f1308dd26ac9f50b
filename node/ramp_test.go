package node

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/edge/cluster"
)

// lacks returns what one edge sees another lack of its weight, in percent; -1: it does
// not see it as one that lives.
func (r *running) lacks(name string) int {
	_, body, err := try("GET", "http://"+r.Addrs().Admin+"/debug/cluster")
	if err != nil {
		return -1
	}
	var said struct{ Members []cluster.Member }
	if json.Unmarshal([]byte(body), &said) != nil {
		return -1
	}
	for _, m := range said.Members {
		if m.Name == name && m.State == cluster.Alive {
			return m.Lacks
		}
	}
	return -1
}

// An edge comes to its share bit by bit once it serves, and hands it on bit by bit
// while it drains and serves still: cluster.ramp and drain.delay.
func TestShareOfKeysRampsUpAndDown(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	var edges []*running
	for i := range 2 {
		c := edgeConfig("http://" + unusedAddr(t))
		c.Name, c.Cluster.Secret, c.Cluster.Ramp = fmt.Sprintf("edge%d", i), "cluster-secret-16", 3*time.Second
		c.Drain.Delay = 8 * time.Second
		if i > 0 {
			c.Drain.Delay = 0
			c.Cluster.Join = []string{edges[0].Addrs().Gossip}
		}
		edges = append(edges, startEdge(t, c))
		eventually(t, "it has its share", func() bool { return edges[i].lacks(c.Name) == 0 })
	}
	eventually(t, "the other has heard it", func() bool { return edges[0].lacks("edge1") == 0 })
	edges[0].stop()
	eventually(t, "a part of its share is handed on", func() bool { n := edges[1].lacks("edge0"); return n > 0 && n < 100 })
	if code, _, err := try("GET", "http://"+edges[0].Addrs().Viewers+"/x.ts"); err != nil || code != 502 {
		t.Errorf("it serves no more: %d %v", code, err) // there is no origin
	}
	if err := edges[0].wait(t); err != nil {
		t.Error(err)
	}
}
