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
	"weir/internal/protocol/api"
	"weir/node/config"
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

// signingEdge is an edge whose key of links can be replaced.
func signingEdge(t *testing.T) *config.Edge {
	media, _ := webServer(t, "media")
	c := issuing(t, media)
	c.Cluster.StateDir = t.TempDir()
	return c
}

// Else a stolen token would outlive the key that was replaced because of it.
func TestARefreshedTokenEndsWithTheKeyOfTheFirst(t *testing.T) {
	e := startEdge(t, signingEdge(t))
	w := walker{t, e, adminToken}
	const news, segment = `{"path": ["/live/news/"]}`, "/live/news/1.ts"
	refreshed := func(raw string) string { return signs(t, e, shopKey, fmt.Sprintf(`{"refresh": " %s"}`, raw)).Token }
	first := signs(t, e, shopKey, news).Token
	w.call(`POST secrets/links/replace {}`)
	former, current := refreshed(first), refreshed(signs(t, e, shopKey, news).Token)
	plays(t, e, former, segment, http.StatusOK)
	during := e.counter(t, "weir_node_former_secrets", "secret", "links")
	w.call(`POST secrets/links/end {}`)
	plays(t, e, former, segment, http.StatusForbidden)
	plays(t, e, current, segment, http.StatusOK)
	if after := e.counter(t, "weir_node_former_secrets"); during != 1 || after != 0 {
		t.Errorf("%v former secrets during the grace, and %v after it", during, after)
	}
}

func TestALinkIsListedWithTheEndOfItsKey(t *testing.T) {
	e := startEdge(t, signingEdge(t))
	w := walker{t, e, adminToken}
	w.call(`POST links {"channel": "former"}`)
	w.call(`POST secrets/links/replace {}`)
	w.call(`POST links {"channel": "current"}`)
	w.call(`POST secrets/links/end {}`)
	var got api.Links
	say(t, "GET", "http://"+e.Addrs().Admin+api.LinksPath, adminToken, "", &got)
	if len(got.Links) != 2 {
		t.Fatal(got)
	}
	for _, l := range got.Links {
		if l.Expires.After(time.Now()) != (l.Channel == "current") {
			t.Errorf("the link of the %s key expires at %v", l.Channel, l.Expires)
		}
	}
}

// That edge would refuse all former links at its next fetch.
func TestAKeySetThatHasTheKeyOfLinksStopsItsReplacement(t *testing.T) {
	c := signingEdge(t)
	publisher := startEdge(t, c)
	follows := *c
	follows.Cluster.StateDir, follows.Tokens.Keys = t.TempDir(), nil
	follows.Tokens.KeySets = []config.KeySet{{URL: "http://" + publisher.Addrs().Admin + api.KeySetPath, Issuer: c.Issue.Issuer}}
	e := startEdge(t, &follows)
	plays(t, e, signs(t, e, shopKey, `{"path": ["/live/news/"]}`).Token, "/live/news/1.ts", http.StatusOK)
	var refusal api.Error
	status := say(t, "POST", "http://"+e.Addrs().Admin+api.SecretsPath+"/links/replace", adminToken, "{}", &refusal)
	if status != http.StatusConflict || !strings.Contains(refusal.Text, "tokens.key_sets") {
		t.Errorf("%d %+v", status, refusal)
	}
}

func TestALoneOriginThatWasAwayLearnsThePullKeyFromItsEdge(t *testing.T) {
	tier.Long(t)
	oc := guardedOrigin(t)
	oc.Listen, oc.Admin.Listen = unusedAddr(t), unusedAddr(t)
	c := edgeConfig("http://" + oc.Listen)
	c.OriginKey, c.Cluster.StateDir = firstPullKey, t.TempDir()
	c.Admin.Token, c.Admin.OriginToken, c.Admin.Origins = adminToken, adminToken, []string{"http://" + oc.Admin.Listen}
	edge := startEdge(t, c)
	walker{t, edge, adminToken}.call(`POST secrets/pull/replace {"force": true}`)
	startOrigin(t, oc)
	eventually(t, "the origin admits the edge", func() bool {
		status, _ := ask(t, "GET", "http://"+edge.Addrs().Viewers+"/live/news/index.m3u8")
		return status == http.StatusNotFound
	})
}
