package node

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// A copy of a login is useless at every node with the same admin token, whichever link the nodes have.
func TestALogoutHoldsOnAllLinkedNodes(t *testing.T) {
	tier.Long(t)
	cfg := originConfig()
	cfg.Admin.Token = adminToken
	origin := startOrigin(t, cfg)
	other, _ := webServer(t, "no origin of weir")
	edge := func(upstream string, change func(*config.Edge)) *running {
		c := edgeConfig(upstream)
		c.Admin.Token = adminToken
		change(c)
		return startEdge(t, c)
	}
	media := "http://" + origin.Addrs().Viewers
	cluster := edgesOf(t, 2, other, func(i int, c *config.Edge) {
		if i == 0 {
			c.Origins = []string{media}
		}
	})
	nodes := map[string]*running{
		"the origin":                origin,
		"an edge that only fetches": edge(media, func(*config.Edge) {}),
		"an edge in a cluster":      cluster[0],
		"an edge that runs the origins": edge(other, func(c *config.Edge) {
			c.Admin.Origins, c.Admin.OriginToken = []string{"http://" + origin.Addrs().Admin}, adminToken
		}),
	}
	for _, e := range []*running{nodes["an edge that only fetches"], cluster[0]} {
		eventually(t, "the edge knows that its origin is weir", func() bool { return e.edge.edge.TakesReports(media) })
	}
	call := func(n *running, method, path, token string, response any) int {
		return say(t, method, "http://"+n.Addrs().Admin+path, token, "{}", response)
	}
	logOut := func(at *running) (token string, status int, out api.LoggedOut) {
		var login api.Login
		call(at, "POST", api.LoginPath, adminToken, &login)
		for name, n := range nodes {
			if status := call(n, "GET", api.NodePath, login.Token, nil); status != http.StatusOK {
				t.Fatalf("%s responds to a new login with %d", name, status)
			}
		}
		status = call(at, "POST", "/api/v1/logout", login.Token, &out)
		return login.Token, status, out
	}
	for where, at := range nodes {
		token, status, out := logOut(at)
		if status != http.StatusOK || out.Name != api.AdminName {
			t.Errorf("a logout at %s: %d %+v", where, status, out)
		}
		for name, n := range nodes {
			if status := call(n, "GET", api.NodePath, token, nil); status != http.StatusUnauthorized {
				t.Errorf("after a logout at %s, %s responds with %d", where, name, status)
			}
		}
		eventually(t, "the edge that has only its cluster refuses it too", func() bool {
			return call(cluster[1], "GET", api.NodePath, token, nil) == http.StatusUnauthorized
		})
	}

	origin.stop()
	if err := origin.wait(t); err != nil {
		t.Fatal(err)
	}
	delete(nodes, "the origin")
	_, status, out := logOut(cluster[0])
	name := "origin " + origin.Addrs().Viewers
	if status != http.StatusAccepted || !slices.Equal(out.Unconfirmed, []string{name}) || !strings.Contains(out.Warning, name) {
		t.Errorf("a logout while the origin is away: %d %+v", status, out)
	}
}
