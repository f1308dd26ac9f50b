package node

import (
	"fmt"
	"strings"
	"testing"

	"weir/node/config"
)

// Nodes that were set up by hand: the edge knows its limits, and has the channel and the snapshots from its admin.origins.
func TestAnEdgeJudgesWithWhatItsOriginKnows(t *testing.T) {
	cfg := originConfig()
	cfg.Admin.Token = adminToken
	origin := walker{t, startOrigin(t, cfg), adminToken}
	edgeCfg := edgeConfig("http://" + origin.node.Addrs().Viewers)
	edgeCfg.Admin.Token, edgeCfg.Overload.Bandwidth = adminToken, config.Size(10e6)
	edgeCfg.Admin.Origins, edgeCfg.Admin.OriginToken = []string{"http://" + origin.node.Addrs().Admin}, adminToken
	edge := walker{t, startEdge(t, edgeCfg), adminToken}
	origin.call(`PUT channels/final/encoder {"input": [], "start": "2099-05-25T19:00:00Z", "end": "2099-05-25T21:00:00Z"}`)

	got := fmt.Sprint(edge.call("GET headroom?channel=final&viewers=10&bitrate=5Mbit/s&ramp=3m"))
	for _, want := range []string{"Yes: the service can carry 11 viewers", "2099-05-25 21:00 UTC", "no encoder pushes the channel yet", "the origin makes no snapshots"} {
		if !strings.Contains(got, want) || strings.Contains(got, "weir cannot get") {
			t.Errorf("want %q, and no failed request: %s", want, got)
		}
	}
}
