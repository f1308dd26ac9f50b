package main

import (
	"net"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/node/config"
	"weir/node/system/statedir"
)

// targetOf returns the URL and the token that a command uses, or its error. The environment is NAME=VALUE pairs.
func targetOf(f finder, kind, admin, tokenFile string, environment ...string) string {
	f.getenv = func(name string) string {
		for _, pair := range environment {
			if value, ok := strings.CutPrefix(pair, name+"="); ok {
				return value
			}
		}
		return ""
	}
	o, err := f.target(kind, admin, tokenFile)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(o.URL + " " + o.Token)
}

func fileWith(t *testing.T, dir, name, text string) string {
	t.Helper()
	name = filepath.Join(dir, name)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestATokenGoesOnlyToItsOwnNode(t *testing.T) {
	state, configs := t.TempDir(), t.TempDir()
	dir, err := statedir.Open(state)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	const local = "http://127.0.0.1:7000"
	if err := dir.Announce(statedir.Node{URL: local, TokenFile: fileWith(t, state, "t", "found\n")}); err != nil {
		t.Fatal(err)
	}
	here, given := finder{configs: configs, states: []string{"", t.TempDir(), state}}, fileWith(t, configs, "t", "\ufeffgiven\r\n")
	f := func(want, admin, tokenFile string, environment ...string) {
		t.Helper()
		for _, kind := range []string{"origin", "edge"} {
			if got := targetOf(here, kind, admin, tokenFile, environment...); got != want {
				t.Errorf("%s --admin %q --admin-token %q with %q: %s, want %s", kind, admin, tokenFile, environment, got, want)
			}
		}
	}
	f(local+" found", "", "")
	f(local+" found", "http://localhost:7000/", "")
	f(local+" found", "", "", "WEIR_ADMIN="+local)
	f(local+" given", "", given, "WEIR_TOKEN=env")
	f(local+" env", "", "", "WEIR_TOKEN=env")
	f("http://127.0.0.1:7001", "http://127.0.0.1:7001", "")
	f("http://edge1:7000", "http://edge1:7000", "")
	f("http://edge1:7000", "", "", "WEIR_ADMIN=http://edge1:7000")
	f("http://edge1:7000 env", "", "", "WEIR_ADMIN=http://edge1:7000", "WEIR_TOKEN=env")
	f("http://edge2:7000", "http://edge2:7000", "", "WEIR_ADMIN=http://edge1:7000", "WEIR_TOKEN=env")
	f(local+" found", local, "", "WEIR_ADMIN=http://edge1:7000", "WEIR_TOKEN=env")

	here.states = nil
	fileWith(t, configs, "weir.yaml", "state: "+state)
	f(local+" found", "", "")

	// A command that was told of a directory must not change another node instead.
	here.state = configs
	f("WEIR_STATE is "+configs+", and no weir serve runs on that directory", "", "")
}

func TestThePackagesTokenIsUsedWhileItsNodeListens(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	here := finder{configs: t.TempDir()}
	fileWith(t, here.configs, "admin.token", "package\n")
	fileWith(t, here.configs, "edge.yaml", "being_edited: 1\nadmin: {token_file: admin.token, listen: '"+ln.Addr().String()+"'}")
	f := func(kind, want string) {
		t.Helper()
		if got := targetOf(here, kind, "", ""); got != want {
			t.Errorf("%s: %s, want %s", kind, got, want)
		}
	}
	f("edge", "http://"+ln.Addr().String()+" package")
	f("origin", "http://127.0.0.1:9180")
	f("encoder", "http://127.0.0.1:9181")
	if err := ln.Close(); err != nil {
		t.Fatal(err)
	}
	f("edge", "http://127.0.0.1:9190")
}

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
