package main

import (
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"weir/node/config"
)

// The node's user reads personal data without a token, however the node was started. Nobody does so through a proxy.
func TestTheNodesUserReadsWithoutAToken(t *testing.T) {
	f := func(admin, command string, wantCode int, want ...string) {
		t.Helper()
		code, out, errs := weir(t, "", append(strings.Fields(command), "--admin", admin)...)
		if code != wantCode || !containsAll(out+errs, want) {
			t.Errorf("%s at %s: %d %s%s", command, admin, code, out, errs)
		}
	}
	one := runEdge(t, "e1", "")
	two := runEdge(t, "e2", "", func(c *config.Edge) {
		c.Admin.Token, c.Admin.Tokens = "", []config.AdminToken{{Name: "ann", Secret: adminToken}}
	})
	for _, admin := range []string{one.Admin, two.Admin, strings.Replace(one.Admin, "127.0.0.1", "localhost", 1)} {
		f("http://"+admin, "sessions list", 0, "0 sessions")
		f("http://"+admin, "token revoked", 0)
		f("http://"+admin, "sessions end --subject bob", 1, "--admin-token")
	}
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: one.Admin}) // and no field that gives the proxy away
	}})
	defer proxy.Close()
	f(proxy.URL, "sessions list", 1, "--admin-token", "admin.trust_local")
	f(proxy.URL, "cluster status", 1, "--admin-token", "admin.trust_local")
}
