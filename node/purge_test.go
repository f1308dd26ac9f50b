package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"weir/bench/tier"
	"weir/edge/purge"
	"weir/internal/protocol/api"
	"weir/node/config"
)

const purgeToken = "0123456789abcdef"

// purgeBody asks an edge for a purge.
func purgeBody(t *testing.T, r *running, body string) (int, api.Purge, string) {
	t.Helper()
	req, err := http.NewRequest("POST", "http://"+r.Addrs().Admin+api.PurgePath, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+purgeToken)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	var p api.Purge
	_ = json.Unmarshal(text, &p)
	return resp.StatusCode, p, string(text)
}

// versions is an origin whose answers say which version of all there is now.
func versions(t *testing.T) (url string, version, asked *atomic.Int64) {
	version, asked = new(atomic.Int64), new(atomic.Int64)
	version.Store(1)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		w.Header().Set("Cache-Control", "max-age=3600, stale-if-error=3600")
		w.Header().Set("Cache-Tag", "all, show-7")
		w.Header().Set("ETag", fmt.Sprintf(`"%d"`, version.Load()))
		fmt.Fprintf(w, "v%d", version.Load())
	}))
	t.Cleanup(s.Close)
	return s.URL, version, asked
}

// Three edges have what a channel published, the origin has something else now, and an
// operator tells one of them: when the call is back no viewer of any of them gets what
// was there before, and the origin was asked for each object once.
func TestPurgeReachesAllEdges(t *testing.T) {
	t.Parallel()
	url, version, asked := versions(t)
	dir := filepath.Join(t.TempDir(), "cache")
	var edges []*running
	for i := range 3 {
		c := edgeConfig(url)
		c.Name, c.Admin.Token = fmt.Sprintf("edge%d", i), purgeToken
		c.Cluster.Secret = "cluster-secret-16"
		if i > 0 {
			c.Cluster.Join = []string{edges[0].Addrs().Gossip}
			c.Cache.Disk = config.Disk{Dir: fmt.Sprint(dir, i), Max: 256 * config.MiB}
		}
		edges = append(edges, startEdge(t, c))
	}
	for _, e := range edges {
		eventually(t, "the edges find each other", func() bool {
			code, body, err := try("GET", "http://"+e.Addrs().Admin+"/-/ready")
			return err == nil && code == 200 && strings.Contains(body, `"members": 3`)
		})
	}
	const objects = 12
	path := func(i int) string { return fmt.Sprintf("/live/news/v/%d.ts", i) }
	all := func(want string) {
		t.Helper()
		for i := range objects {
			for _, e := range edges {
				if _, got := ask(t, "GET", "http://"+e.Addrs().Viewers+path(i)); got != want {
					t.Fatalf("%s of %s: %q, want %q", path(i), e.Name(), got, want)
				}
			}
		}
	}
	all("v1")
	for i, body := range []string{`{"channel": "news"}`, `{"prefix": "/live/news/v"}`, `{"tag": "show-7"}`, `{"everything": true}`, `{"tag": "all", "soft": true}`} {
		version.Add(1)
		before := asked.Load()
		code, p, text := purgeBody(t, edges[i%3], `{"wait": 60, `+body[1:])
		if code != 200 || !p.Done || len(p.Members) != 3 || p.Node != edges[i%3].Name() || p.Warning != "" {
			t.Fatalf("%s: %d %s", body, code, text)
		}
		all(fmt.Sprintf("v%d", version.Load()))
		if n := asked.Load() - before; n != objects {
			t.Errorf("%s: the origin was asked %d times for %d objects", body, n, objects)
		}
	}
	version.Add(1)
	if code, p, text := purgeBody(t, edges[1], `{"url": "http://cdn.example/live/news/v/0.ts?x=1", "wait": 60}`); code != 200 || p.Value != path(0) {
		t.Errorf("%d %s", code, text)
	}
	if _, got := ask(t, "GET", "http://"+edges[2].Addrs().Viewers+path(0)); got != fmt.Sprintf("v%d", version.Load()) {
		t.Errorf("the URL that was purged is %s", got)
	}
	if _, got := ask(t, "GET", "http://"+edges[2].Addrs().Viewers+path(1)); got == fmt.Sprintf("v%d", version.Load()) {
		t.Error("another URL was purged too")
	}
	resp, err := http.Get("http://" + edges[0].Addrs().Viewers + path(2))
	if err != nil || resp.Header.Get("Cache-Tag") != "" {
		t.Errorf("viewers are told tags: %v %v", err, resp.Header)
	}
	_ = resp.Body.Close()
	for _, e := range edges {
		_, text := ask(t, "GET", "http://"+e.Addrs().Admin+api.PurgePath)
		var list api.Purges
		if err := json.Unmarshal([]byte(text), &list); err != nil || len(list.Purges) != 6 || list.Purges[0].Scope != "url" || list.Purges[5].Scope != "channel" {
			t.Errorf("%s lists %s", e.Name(), text)
		}
	}
	if state, err := os.ReadFile(filepath.Join(dir+"1", purge.LedgerFile)); err != nil || len(state) == 0 {
		t.Errorf("what was heard is not kept for a restart: %v", err)
	}
}

// A member that cannot be asked is named, the call is back in time, and gossip does the rest.
func TestPurgeNamesEdgesThatHaveNotAppliedIt(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	url, _, _ := versions(t)
	c := edgeConfig(url)
	c.Name, c.Admin.Token, c.Cluster.Secret = "edge0", purgeToken, "cluster-secret-16"
	e := startEdge(t, c)
	other := edgeConfig(url)
	other.Name, other.Cluster.Secret, other.Cluster.Join = "edge1", "cluster-secret-16", []string{e.Addrs().Gossip}
	other.Cluster.AdvertisePeers = unusedAddr(t) // it gossips, and cannot be asked
	deaf := startEdge(t, other)
	eventually(t, "they find each other", func() bool {
		_, body, err := try("GET", "http://"+e.Addrs().Admin+"/-/ready")
		return err == nil && strings.Contains(body, `"members": 2`)
	})
	code, p, text := purgeBody(t, e, `{"url": "/a", "wait": 0}`)
	if code != 202 || p.Done || len(p.Members) != 2 || !p.Members[0].Applied || p.Members[1].Applied {
		t.Fatalf("%d %s", code, text)
	}
	eventually(t, "gossip brings it", func() bool {
		code, _ := ask(t, "GET", "http://"+deaf.Addrs().Admin+api.PurgePath+"/"+p.ID)
		return code == 200
	})
}

// An edge alone purges, refuses what reaches nothing or comes without the token, and what
// it purged does not come back from its disk after a restart.
func TestPurgeWithoutCluster(t *testing.T) {
	url, version, asked := versions(t)
	c := edgeConfig(url)
	c.Name, c.Admin.Token = "edge0", purgeToken
	c.Cache.Disk = config.Disk{Dir: filepath.Join(t.TempDir(), "cache"), Max: 256 * config.MiB}
	e := startEdge(t, c)
	if code, _ := ask(t, "POST", "http://"+e.Addrs().Admin+api.PurgePath); code != 401 {
		t.Errorf("without the token: %d", code)
	}
	for _, body := range []string{``, `{}`, `{"url": "/a", "tag": "x"}`, `{"url": "a"}`, `{"prefix": "/a?b"}`, `{"prefix": "x"}`, `{"channel": "No"}`,
		`{"tag": "a b"}`, `{"url": "/a", "wait": 61}`, `{"soft": true}`, `{"all": true}`,
		`{"url": "/` + strings.Repeat("a", 1100) + `"}`, `{"prefix": "` + strings.Repeat("/a", 40) + `"}`} {
		if code, _, text := purgeBody(t, e, body); code != 400 || !strings.Contains(text, "bad_request") {
			t.Errorf("%.60s: %d %s", body, code, text)
		}
	}
	get := func(want string) {
		t.Helper()
		if _, got := ask(t, "GET", "http://"+e.Addrs().Viewers+"/live/news/v/1.ts"); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	get("v1")
	get("v1")
	version.Add(1)
	get("v1")
	if code, p, text := purgeBody(t, e, `{"url": "/live/news/v/1.ts"}`); code != 200 || !p.Done || len(p.Members) != 1 {
		t.Errorf("%d %s", code, text)
	}
	get("v2")
	get("v2")
	// A URL as a player shows it has its viewer's token in it.
	version.Add(1)
	if code, p, text := purgeBody(t, e, `{"url": "https://tv.example/t/aaa.bbb.ccc/live/news/v/1.ts?token=ddd.eee.fff"}`); code != 200 || p.Value != "/live/news/v/1.ts" {
		t.Errorf("%d %s", code, text)
	}
	get("v3")
	version.Store(2)
	if code, p, text := purgeBody(t, e, `{"prefix": "/t/aaa.bbb.ccc/live/news/"}`); code != 200 || p.Value != "/live/news/" {
		t.Errorf("%d %s", code, text)
	}
	for _, body := range []string{`{"prefix": "/t/aaa.bbb.ccc"}`, `{"prefix": "/t/aaa.bbb.ccc/"}`, `{"url": "https://tv.example/t/aaa.bbb.ccc/live/../../x"}`} {
		if code, _, text := purgeBody(t, e, body); code != 400 || strings.Contains(text, "aaa.bbb") {
			t.Errorf("%s: %d %s", body, code, text)
		}
	}
	get("v2")
	get("v2")
	if said := e.log.String(); strings.Contains(said, "aaa.bbb.ccc") || strings.Contains(said, "ddd.eee.fff") {
		t.Error("a token is in the log")
	}
	if n := asked.Load(); n != 4 {
		t.Errorf("the origin was asked %d times", n)
	}
	// What goes to the disk at the end comes back, and what is purged after that does not.
	again := func() {
		t.Helper()
		e.stop()
		if err := e.wait(t); err != nil {
			t.Fatal(err)
		}
		e = startEdge(t, c)
	}
	version.Add(1)
	again()
	get("v2")
	if code, _, text := purgeBody(t, e, `{"prefix": "/live"}`); code != 200 {
		t.Error(code, text)
	}
	again()
	get("v3")
}
