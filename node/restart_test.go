package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// A customer who was cut off stays so after a restart, whichever directory the edge has, and when it gets another.
// Without a directory the command warns the operator.
func TestRevocationsSurviveARestartByDefault(t *testing.T) {
	tier.Long(t)
	key, _ := tokenKey(t, "k1")
	file := filepath.Join(t.TempDir(), "edge.yaml")
	if err := os.WriteFile(file, []byte("origins: [http://"+unusedAddr(t)+"]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, give := range map[string]func(c *config.Edge, dir string){
		"none":              func(*config.Edge, string) {},
		"cluster.state_dir": func(c *config.Edge, dir string) { c.Cluster.StateDir = dir },
		"viewers.dir":       func(c *config.Edge, dir string) { c.Viewers.Dir = dir },
		"cache.disk.dir":    func(c *config.Edge, dir string) { c.Cache.Disk.Dir = dir },
		"STATE_DIRECTORY":   func(_ *config.Edge, dir string) { t.Setenv("STATE_DIRECTORY", dir+":/other") },
	} {
		t.Setenv("STATE_DIRECTORY", "")
		c, _, err := config.LoadEdge(file)
		if err != nil {
			t.Fatal(err)
		}
		quick := edgeConfig()
		c.Listen, c.Admin, c.Cache, c.Drain = quick.Listen, quick.Admin, quick.Cache, quick.Drain
		c.Tokens.Keys, c.Admin.Token = []config.TokenKey{key}, purgeToken
		give(c, filepath.Join(t.TempDir(), "new"))
		e, keeps := startEdge(t, c), name != "none"
		code, x, text := revokeBy(t, e, `{"subject": "ann"}`)
		if code != 200 || x.Unsaved != "" || strings.Contains(x.Warning, "cluster.state_dir") == keeps || x.Until.Before(time.Now().AddDate(9, 0, 0)) {
			t.Errorf("%s: %d %s", name, code, text)
		}
		if _, text := ask(t, "GET", "http://"+e.Addrs().Admin+api.ViewerDaysPath); strings.Contains(text, "only in memory") == keeps {
			t.Errorf("%s: %s", name, text)
		}
		e.stop()
		_ = e.wait(t) // the cleanup reports it
		next := *c
		if name == "cache.disk.dir" {
			next.Cluster.StateDir = t.TempDir()
		}
		if _, text := ask(t, "GET", "http://"+startEdge(t, &next).Addrs().Admin+api.RevocationsPath, "Authorization", "Bearer "+purgeToken); strings.Contains(text, `"ann"`) != keeps {
			t.Errorf("%s: after a restart: %s", name, text)
		}
	}
}

// The operator empties the cache while the edge runs. The edge saves its revocations there again, and still starts.
func TestEdgeStartsAfterItsCacheWasEmptied(t *testing.T) {
	t.Parallel()
	key, _ := tokenKey(t, "k1")
	c := edgeConfig("http://" + unusedAddr(t))
	c.Tokens.Keys, c.Admin.Token, c.Cache.Disk.Dir = []config.TokenKey{key}, purgeToken, t.TempDir()
	e := startEdge(t, c)
	revokeBy(t, e, `{"subject": "ann"}`)
	// In one step, since RemoveAll fails if the edge saves a file meanwhile.
	if err := os.Rename(c.Cache.Disk.Dir, filepath.Join(t.TempDir(), "emptied")); err != nil {
		t.Fatal(err)
	}
	e.stop()
	_ = e.wait(t) // the cleanup reports it
	if _, text := ask(t, "GET", "http://"+startEdge(t, c).Addrs().Admin+api.RevocationsPath, "Authorization", "Bearer "+purgeToken); !strings.Contains(text, `"ann"`) {
		t.Errorf("after a restart: %s", text)
	}
}

// One edge of a cluster has a directory. It saves a revocation before it answers. The other edge does not warn,
// since its revocations are saved too.
func TestAnEdgeWithoutADirectoryReliesOnAnother(t *testing.T) {
	t.Parallel()
	key, _ := tokenKey(t, "k1")
	join := func(dir string, seeds ...string) *running {
		c := edgeConfig("http://" + unusedAddr(t))
		c.Name, c.Admin.Token, c.Tokens.Keys = fmt.Sprint("edge", len(seeds)), purgeToken, []config.TokenKey{key}
		c.Cluster.Secret, c.Cluster.Join, c.Cluster.StateDir = "cluster-secret-16", seeds, dir
		return startEdge(t, c)
	}
	dir := t.TempDir()
	first := join(dir)
	second := join("", first.Addrs().Gossip)
	eventually(t, "they find each other", func() bool { return first.core.Seat.Alive() == 2 })
	revokeBy(t, first, `{"subject": "ann", "wait": 60}`)
	if text, err := os.ReadFile(filepath.Join(dir, "revoked.json")); !strings.Contains(string(text), `"ann"`) {
		t.Errorf("not saved when the response came: %v %s", err, text)
	}
	eventually(t, "it knows that the other saves", func() bool {
		_, x, _ := revokeBy(t, second, `{"subject": "bob"}`)
		return x.Done && x.Warning == "" && x.Unsaved == ""
	})
}
