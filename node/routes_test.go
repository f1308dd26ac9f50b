package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"weir/node/config"
	"weir/origin"
	"weir/token"
)

// A route's origin receives only that route's key, and its viewers need its tokens, through every reload.
func TestReloadsAddChangeAndRemoveRoutes(t *testing.T) {
	server := func(name string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Cache-Control", "max-age=600")
			fmt.Fprint(w, name, " ", r.Header.Get(origin.PullKeyHeader))
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	k1, sign1 := tokenKey(t, "k")
	k2, sign2 := tokenKey(t, "k")
	k3, sign3 := tokenKey(t, "k")
	cfg := edgeConfig(server("flat"))
	cfg.OriginKey, cfg.Tokens.Keys = "key-of-flat", []config.TokenKey{k1}
	src := &rereader{cfg: cfg}
	e := startEdge(t, cfg, func(o *Options[config.Edge]) { o.Reread = src.read })
	route := config.Route{Name: "b", Hosts: []string{"b.example"}, Origins: []string{server("b")}, Tokens: config.RouteTokens{Keys: []config.TokenKey{k2}}}
	reload := func(routes ...config.Route) error {
		src.set(func(c *config.Edge) { c.Routes = routes })
		_, err := e.Reload()
		return err
	}
	f := func(host string, k token.Key, path, want string) {
		t.Helper()
		code, body := ask(t, "GET", "http://"+e.Addrs().Viewers+"/t/"+tokenFor(t, k, "/")+path, "Host", host)
		if code != http.StatusOK {
			body = fmt.Sprint(code)
		}
		if body != want {
			t.Errorf("%s%s: %q, want %q", host, path, body, want)
		}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	f("b.example", sign1, "/1.ts", "flat key-of-flat")
	must(reload(route))
	f("b.example", sign2, "/1.ts", "b ")
	f("b.example", sign1, "/1.ts", "403")
	f("a.example", sign2, "/1.ts", "403")

	route.OriginKey, route.Tokens.Keys = "key-of-b", []config.TokenKey{k3}
	twin := route
	twin.Name = "twin"
	if reload(route, twin) == nil {
		t.Error("overlapping routes were applied")
	}
	f("b.example", sign2, "/2.ts", "b ")
	must(reload(route))
	f("b.example", sign2, "/1.ts", "403")
	f("b.example", sign3, "/1.ts", "b ") // from the cache
	f("b.example", sign3, "/3.ts", "b key-of-b")

	src.set(func(c *config.Edge) { c.Origins = nil })
	route.Tokens = config.RouteTokens{Open: true}
	must(reload(route))
	f("a.example", sign1, "/1.ts", "404")
	f("b.example", sign1, "/3.ts", "b key-of-b")

	src.set(func(c *config.Edge) { c.Origins = cfg.Origins })
	must(reload())
	f("b.example", sign3, "/3.ts", "403")
	f("b.example", sign1, "/3.ts", "flat key-of-flat")
	if n := e.counter(t, "weir_edge_requests_total", "route", "b"); n != 0 {
		t.Errorf("the removed route still has %v requests in the metrics", n)
	}
}
