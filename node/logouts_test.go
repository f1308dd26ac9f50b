package node

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
)

func callAdmin(t *testing.T, n *running, method, path, token string, response any) int {
	t.Helper()
	return say(t, method, "http://"+n.Addrs().Admin+path, token, "{}", response)
}

// logOutAt makes a login that all nodes accept, and ends it.
func logOutAt(t *testing.T, at *running, nodes map[string]*running) (token string, status int, out api.LoggedOut) {
	t.Helper()
	var login api.Login
	callAdmin(t, at, "POST", api.LoginPath, adminToken, &login)
	for name, n := range nodes {
		if status := callAdmin(t, n, "GET", api.NodePath, login.Token, nil); status != http.StatusOK {
			t.Fatalf("%s responds to a new login with %d", name, status)
		}
	}
	status = callAdmin(t, at, "POST", "/api/v1/logout", login.Token, &out)
	return login.Token, status, out
}

// logoutsHold checks that a logout at each of nodes holds at all of them at once, and soon at those that are farther away.
func logoutsHold(t *testing.T, nodes map[string]*running, far ...*running) {
	t.Helper()
	for where, at := range nodes {
		token, status, out := logOutAt(t, at, nodes)
		if status != http.StatusOK || out.Name != api.AdminName {
			t.Errorf("a logout at %s: %d %+v", where, status, out)
		}
		for name, n := range nodes {
			if status := callAdmin(t, n, "GET", api.NodePath, token, nil); status != http.StatusUnauthorized {
				t.Errorf("after a logout at %s, %s responds with %d", where, name, status)
			}
		}
		for _, n := range far {
			eventually(t, n.Name()+" refuses it too", func() bool { return callAdmin(t, n, "GET", api.NodePath, token, nil) == http.StatusUnauthorized })
		}
	}
}

// The logins of one token differ only in the second of their expiry. An edge must not hand out the one that has just
// ended at its origin.
func TestALoginRightAfterALogoutElsewhereLasts(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	cfg := originConfig()
	cfg.Admin.Token = adminToken
	origin := startOrigin(t, cfg)
	c := edgeConfig("http://" + origin.Addrs().Viewers)
	c.Admin.Token = adminToken
	edge := startEdge(t, c)
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second))) // so that both logins fall into one second
	ended, _, _ := logOutAt(t, origin, nil)
	var login api.Login
	if status := callAdmin(t, edge, "POST", api.LoginPath, adminToken, &login); status != http.StatusOK || login.Token == ended {
		t.Errorf("the edge responds with %d, and its login is the one that has ended: %v", status, login.Token == ended)
	}
}

func TestALogoutHoldsInAPair(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	a.start(pairKey)
	b.start(pairKey)
	a.becomes("in_sync")
	b.becomes("in_sync")
	logoutsHold(t, map[string]*running{"a": a.running, "b": b.running})
	b.halt()
	if _, status, out := logOutAt(t, a.running, nil); status != http.StatusAccepted || len(out.Unconfirmed) != 1 {
		t.Errorf("while the other origin is away: %d %+v", status, out)
	}
}

func TestALogoutHoldsInAFleet(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	pg := pgserver.Start(t)
	nodes := map[string]*running{}
	for name, kind := range map[string]func(Options[config.Origin]) (*Node, error){"origin1": NewOrigin, "origin2": NewOrigin, "encoder1": NewEncoder} {
		c := originConfig()
		c.Database, c.Fleet.Name, c.Fleet.Listen, c.Admin.Token = pg.URL, name, "127.0.0.1:0", adminToken
		nodes[name] = startListener(t, new(listenerUnderTest), c, kind)
	}
	for _, n := range nodes {
		eventually(t, "all nodes are alive", func() bool {
			return strings.Count(fmt.Sprint(walker{t, n, adminToken}.call("GET fleet")), "state:alive") == len(nodes)
		})
	}
	logoutsHold(t, nodes)
}

// A copy of a login is useless at every node with the same admin token, whichever link the nodes have.
func TestALogoutHoldsOnAllLinkedNodes(t *testing.T) {
	tier.Long(t)
	cfg := originConfig()
	cfg.Admin.Token, cfg.Ingest.Publishers = adminToken, []config.Publisher{{Name: "studio", Secret: "the-studios-key"}}
	origin := startOrigin(t, cfg)
	encoder := originConfig()
	encoder.Admin.Token, encoder.Encoder.Origins, encoder.Encoder.Key = adminToken, []string{"http://" + origin.Addrs().Ingest}, "the-studios-key"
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
		"an encoder that only pushes": startListener(t, new(listenerUnderTest), encoder, NewEncoder),
		"the origin":                  origin,
		"an edge that only fetches":   edge(media, func(*config.Edge) {}),
		"an edge in a cluster":        cluster[0],
		"an edge that runs the origins": edge(other, func(c *config.Edge) {
			c.Admin.Origins, c.Admin.OriginToken = []string{"http://" + origin.Addrs().Admin}, adminToken
		}),
	}
	logoutsHold(t, nodes, cluster[1])

	origin.stop()
	if err := origin.wait(t); err != nil {
		t.Fatal(err)
	}
	delete(nodes, "the origin")
	_, status, out := logOutAt(t, cluster[0], nodes)
	name := "origin " + origin.Addrs().Viewers
	if status != http.StatusAccepted || !slices.Equal(out.Unconfirmed, []string{name}) || !strings.Contains(out.Warning, name) {
		t.Errorf("a logout while the origin is away: %d %+v", status, out)
	}
}
