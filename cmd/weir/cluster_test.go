package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/commandauth"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node"
	"weir/node/config"
)

// runEdge runs a whole edge that joins another, if one is given.
func runEdge(t *testing.T, name, join string, more ...func(*config.Edge)) node.Addrs {
	t.Helper()
	c := config.DefaultEdge()
	c.Overload.ProcessorPercent = 0 // the test and all its nodes are one process
	c.Name, c.Origins = name, []string{"http://" + unusedAddr(t)}
	c.Listen, c.Admin.Listen, c.Cluster.Bind, c.Cluster.Peers = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	c.Cluster.Secret, c.Admin.Token = "cluster-secret-16", adminToken
	if join != "" {
		c.Cluster.Join = []string{join}
	}
	c.Cache.Memory, c.Cache.MaxObject = 64*config.MiB, 16*config.MiB
	c.Drain = config.Drain{Timeout: 5 * time.Second}
	for _, f := range more {
		f(c)
	}
	n, err := node.NewEdge(node.Options[config.Edge]{Config: c, Version: "v9"})
	return running(t, n, err)
}

// A night with a cluster: an operator looks, asks who owns an object, drains an
// edge, sees that the other has taken over, and takes it back.
func TestAnOperatorAndACluster(t *testing.T) {
	tier.Long(t)
	one := runEdge(t, "e1", "")
	two := runEdge(t, "e2", one.Gossip, func(c *config.Edge) { c.Cluster.StateDir = t.TempDir() })
	file := filepath.Join(t.TempDir(), "admin.token")
	if err := os.WriteFile(file, []byte(adminToken+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := func(a node.Addrs, text string, more ...string) (int, string, string) {
		t.Helper()
		return weir(t, "", append(append(strings.Fields(text), more...), "--admin", "http://"+a.Admin)...)
	}
	// Once an edge tells of its own, it is asked: what was asked a moment ago may still be shown.
	settles := func(a node.Addrs, want ...string) {
		t.Helper()
		var out string
		for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			_, out, _ = cmd(a, "cluster status")
			if containsAll(squeezed(out), want) {
				return
			}
		}
		t.Fatalf("never %q in\n%s", want, out)
	}
	does := func(a node.Addrs, want, text string, more ...string) string {
		t.Helper()
		code, out, errs := cmd(a, text, more...)
		if code != 0 || errs != "" || !strings.Contains(squeezed(out), want) {
			t.Errorf("weir %s: exit code %d, want %q in\n%s%s", text, code, want, out, errs)
		}
		return out
	}
	settles(one, "agreement yes:", "e1 alive - 10 50% 0% v9 - ", "e2 alive - 10 50% 0% v9 +", "state ready")
	if code, _, errs := cmd(one, "cluster status --check"); code != 0 || errs != "" {
		t.Errorf("%d %s", code, errs)
	}
	var o api.Ownership
	if err := json.Unmarshal([]byte(does(one, "", "cluster owner /live/a/b.ts --json")), &o); err != nil || len(o.Owners) != 2 || o.Path != "/live/a/b.ts" {
		t.Error(o, err)
	}
	does(two, "segment /live/a/b.ts\nranked by /live/a/b.ts (the object itself)\nroute "+strings.Join(slices.Compact([]string{"e2", o.Owners[0].Name}), " -> ")+" -> the origins\n\nRANK EDGE SCORE WEIGHT ZONE STATE WHY\n1 "+o.Owners[0].Name, "cluster owner http://x.example/live/a/b.ts?x=1")
	does(two, "next if "+o.Owners[0].Name+" fails", "cluster owner /live/a/b.ts")
	if code, _, errs := cmd(one, "cluster owner a/b"); code != 1 || !strings.Contains(errs, "neither a path") {
		t.Errorf("%d %s", code, errs)
	}

	if code, _, errs := cmd(two, "cluster drain"); code != 1 || !strings.Contains(errs, "give its admin token by WEIR_TOKEN or --admin-token FILE") {
		t.Errorf("%d %s", code, errs)
	}
	// Nothing is under way, so it does not wait.
	does(two, "e2 is drained: not ready, owns no keys, still serves its viewers.\nweir cluster undrain undoes that.\ne2 has no viewers left.\n", "cluster drain --wait 1h --admin-token", file)
	settles(one, "e1 alive - 10 100%", "e2 draining - 10 0%", "no viewers left", "agreement yes:")
	settles(two, "state draining: not ready", "e1 alive - 10 100%")
	if code, _, _ := cmd(one, "cluster status --check"); code != 1 {
		t.Errorf("a drained member is no fault: %d", code)
	}
	does(two, `"draining": false`, "cluster undrain --json --admin-token", file)
	settles(one, "e2 alive - 10 50%", "agreement yes:")
	does(two, "e2 is undrained", "cluster undrain --admin-token", file)

	// What an origin's operator asks an edge for by mistake, and the reverse, is told apart.
	if code, _, errs := cmd(one, "channel list"); code != 1 || !strings.Contains(errs, "is not in this node's API; there are /api/v1/cluster,") || !strings.HasSuffix(errs, "the admin listener of an origin?)\n") {
		t.Errorf("%d %s", code, errs)
	}
	origin, _ := runOrigin(t)
	if code, _, errs := cmd(origin, "cluster status"); code != 1 || !strings.Contains(errs, "there are /api/v1/channels,") {
		t.Errorf("%d %s", code, errs)
	}
}

// A script that restarts edges waits until each is ready, whether they form a cluster or not.
func TestAnEdgeAloneFailsNoCheck(t *testing.T) {
	origin := httptest.NewServer(http.NotFoundHandler())
	defer origin.Close()
	one := runEdge(t, "e1", "", func(c *config.Edge) { c.Cluster, c.Origins = config.DefaultEdge().Cluster, []string{origin.URL} })
	code, out, errs := weir(t, "", "cluster", "status", "--check", "--admin", "http://"+one.Admin)
	if code != 0 || errs != "" || !containsAll(squeezed(out), []string{"state ready\n", "agreement alone:", "e1 alive - 10 100%"}) {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}

// squeezed has one space where columns have many.
func squeezed(s string) string {
	var b strings.Builder
	for line := range strings.Lines(s) {
		b.WriteString(strings.Join(strings.Fields(line), " ") + "\n")
	}
	return b.String()
}

func containsAll(s string, want []string) bool {
	for _, w := range want {
		if !strings.Contains(s, w) {
			return false
		}
	}
	return true
}

// What is wrong with a cluster is said in words, beside the member.
func TestAClustersTroublesAreSaid(t *testing.T) {
	tier.Long(t)
	answers := map[string]any{
		api.ClusterPath: api.Cluster{Node: "e1", Zone: "eu", On: true, Hash: "1", Agree: api.Disagreed, Members: []api.Member{
			{Name: "e1", Self: true, State: "alive", Zone: "eu", Weight: 10, Share: 1, Vitals: &api.Vitals{Hash: "1", Load: 0.034}},
			{Name: "e2", State: "alive", Zone: "eu", Vitals: &api.Vitals{Hash: "2", Level: 2, Load: 0.93, ClockSkew: api.Seconds(-3 * time.Second)}},
			{Name: "e3", State: "failing", Why: "requests to it failed", Trouble: "connection refused", Zone: "eu"},
			{Name: "e4", State: "other_zone", Zone: "us", Vitals: &api.Vitals{Hash: "3"}},
		}},
		api.ClusterPath + "/keys": api.Keys{Node: "e1", Silent: []string{"e9"}, Keys: []api.Key{
			{Mark: "0000beef", Own: true, Used: []string{"a"}, Known: []string{"a", "b", "c", "d", "e", "f", "g", "h"}},
			{Mark: "00000001", Missing: []string{"b", "c"}},
		}},
		api.ClusterPath + "/owner": api.Ownership{Node: "e1", Kind: "segment", Key: "/a.ts", Hashed: "/a.ts", Why: "itself", Shield: "us", Way: []string{"e1", "e2", "e4"},
			Owners: []api.Claim{{Name: "e2", Rank: 1, Score: 9, State: "alive", Why: "high"}, {Name: "e4", Shield: 1, Score: 2, Zone: "us", State: "other_zone", Why: "shield"}}},
		api.ClusterPath + "/drain": api.Drained{Node: "e1", Draining: true, Lasts: true, Warning: "nobody heard it"},
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answers[r.URL.Path])
	}))
	defer s.Close()
	f := func(text string, wantErr string, want ...string) {
		t.Helper()
		code, out, errs := weir(t, "", append(strings.Fields(text), "--admin", s.URL)...)
		if code != 0 || !containsAll(squeezed(out), want) || errs != wantErr {
			t.Errorf("%s: %d, want %q in\n%s%s", text, code, want, out, errs)
		}
	}
	f("cluster status", "", "agreement no: members see different owners", "state starting",
		"e1 alive eu 10 100% 3.4% - - - - -",
		"e2 alive eu 0 0% 93% - -3.000s - - overloaded: refuses some requests; sees other owners: 2; its clock is wrong: beyond 30 s its requests are refused",
		"e3 failing eu 0 0% - - - - - requests to it failed; connection refused",
		"e4 other_zone us 0 0% 0% - +0.000s - - -")
	f("cluster owner /a.ts", "", "route e1 -> e2 -> e4 -> the origins", "1 e2 9.00 0 - alive high", "S1 e4 2.00 0 us other_zone shield")
	f("cluster keys", "", "0000beef yes a a, b, c, d, e, f and 2 more -", "00000001 - - - b, c", "Not known: e9.")
	f("cluster drain", "", "e1 is drained", "No other edge knows yet (nobody heard it)")

	shielded := answers[api.ClusterPath].(api.Cluster)
	shielded.Shield = "us"
	answers[api.ClusterPath] = shielded
	f("cluster status", "", "shield zone us: its owners are tried before the origins")

	answers[api.ClusterPath+"/keys"] = api.Keys{Node: "e1", Silent: []string{"e1"}}
	f("cluster keys", "", "No member reports a secret")
}

// What waits for an edge before it restarts the next one waits for as long as /-/ready warns
// that this one is not in its cluster, and is told why.
func TestStatusCheckFailsWhereReadyWarns(t *testing.T) {
	tier.Long(t)
	one := runEdge(t, "e1", "")
	f := func(a node.Addrs, want string) {
		t.Helper()
		var errs, ready string
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			var code int
			code, _, errs = weir(t, "", "cluster", "status", "--check", "--admin", "http://"+a.Admin)
			if resp, err := commandauth.Get(http.DefaultClient, "http://"+a.Admin+"/-/ready"); err == nil {
				text, _ := io.ReadAll(resp.Body)
				_ = resp.Body.Close()
				ready = string(text)
			}
			if strings.Contains(errs, want) && strings.Contains(ready, want) && code == 1 {
				return
			}
			if code == 0 {
				t.Errorf("it passes, while /-/ready says %s", ready)
				return
			}
		}
		t.Errorf("want %q in\n%s%s", want, errs, ready)
	}
	f(runEdge(t, "e2", one.Gossip, func(c *config.Edge) { c.Cluster.Secret = "another-secret-16" }), "another secret than cluster.secret_file")
	f(runEdge(t, "e3", unusedAddr(t)), "alone in the cluster: none of cluster.join answers")
	f(runEdge(t, "e1", one.Gossip), "not admitted to the cluster: the edge at "+one.Gossip+" has the same name")
}
