package node

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/cmd/weir/config"
	"weir/origin/policy"
)

const firstPullKey = "the-first-pull-key"

func guardedOrigin(t *testing.T) *config.Origin {
	c := originConfig()
	c.Admin.Token, c.Store.Dir, c.Store.KeepFree = adminToken, t.TempDir(), 16*config.MiB
	c.Access.Mode, c.Access.Keys = config.AccessPullKey, []config.Secret{{Name: "edges", Secret: firstPullKey}}
	return c
}

// The edge reaches one origin by admin.origins, and that one the other through their fleet.
func TestAnEdgeReplacesThePullKeyOfAFleet(t *testing.T) {
	tier.Long(t)
	pg := pgserver.Start(t)
	var origins []*running
	for i := range 2 {
		c := guardedOrigin(t)
		c.Database, c.Fleet.Name, c.Fleet.Listen = pg.URL, fmt.Sprint("origin", i), "127.0.0.1:0"
		origins = append(origins, startOrigin(t, c))
	}
	first := walker{t, origins[0], adminToken}
	eventually(t, "both origins are alive", func() bool { return strings.Count(fmt.Sprint(first.call("GET fleet")), "state:alive") == 2 })
	c := edgeConfig("http://" + origins[1].Addrs().Viewers)
	c.OriginKey, c.Cluster.StateDir = firstPullKey, t.TempDir()
	c.Admin.Token, c.Admin.OriginToken, c.Admin.Origins = adminToken, adminToken, []string{"http://" + origins[0].Addrs().Admin}
	edge := startEdge(t, c)

	if got := (walker{t, edge, adminToken}).call(`POST secrets/pull/replace {"grace": 0}`); strings.Count(fmt.Sprint(got), "name:pull") != 3 {
		t.Fatal(got)
	}
	for _, o := range origins {
		eventually(t, "the former key is refused", func() bool {
			status, _ := ask(t, "GET", "http://"+o.Addrs().Viewers+"/live/news/index.m3u8", "Weir-Pull-Key", firstPullKey)
			return status == http.StatusForbidden
		})
	}
	if status, body := ask(t, "GET", "http://"+edge.Addrs().Viewers+"/live/news/index.m3u8"); status != http.StatusNotFound {
		t.Errorf("the origin does not admit the edge: %d %s", status, body)
	}
}

func TestAChannelsPastIsNotServedInTheClearAfterItsRecordIsLost(t *testing.T) {
	tier.Long(t)
	c := originConfig()
	c.Admin.Token, c.Store.Dir, c.Store.KeepFree, c.Channels.Defaults.DVR = adminToken, t.TempDir(), 16*config.MiB, time.Hour
	o := startOrigin(t, c)
	walker{t, o, adminToken}.call(`PUT encryption/channels/news {"encryption": "cbcs"}`)
	pushClip(t, o.Addrs().Ingest, "", "news")
	keyTags(t, o.Addrs().Viewers)
	restartWithout := func(names ...string) {
		o.end(t)
		for _, name := range names {
			if err := os.Remove(filepath.Join(c.Store.Dir, name)); err != nil {
				t.Fatal(err)
			}
		}
		o = startOrigin(t, c)
	}

	restartWithout("records.db")
	keyTags(t, o.Addrs().Viewers)

	restartWithout("records.db", policy.WitnessName)
	if status, body := ask(t, "GET", "http://"+o.Addrs().Viewers+"/live/news/main/index.m3u8"); status != http.StatusServiceUnavailable {
		t.Errorf("without the second copy: %d %s", status, body)
	}
	if _, ready := ask(t, "GET", "http://"+o.Addrs().Admin+"/-/ready"); !strings.Contains(ready, "which titles are encrypted are lost") {
		t.Error(ready)
	}
}
