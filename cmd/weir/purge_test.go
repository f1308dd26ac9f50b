package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node"
	"weir/node/config"
)

// edgeBefore runs a whole edge before an origin, and returns where it listens and the file
// of its token.
func edgeBefore(t *testing.T, origin string, keys ...config.TokenKey) (a node.Addrs, tokenFile string) {
	t.Helper()
	c := config.DefaultEdge()
	c.Overload.ProcessorPercent = 0 // the test and all its nodes are one process
	c.Name, c.Listen, c.Admin.Listen, c.Origins = "edge1", "127.0.0.1:0", "127.0.0.1:0", []string{origin}
	c.Cache.Memory, c.Cache.MaxObject = 64*config.MiB, 16*config.MiB
	c.Drain = config.Drain{Timeout: 5 * time.Second}
	c.Admin.Token, c.Tokens.Keys = adminToken, keys
	n, err := node.NewEdge(node.Options[config.Edge]{Config: c})
	return running(t, n, err), adminTokenFile(t)
}

// An operator takes something back: viewers get what the origin has now, and the list
// says what was done.
func TestAnOperatorPurges(t *testing.T) {
	var version atomic.Int64
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		w.Header().Set("Cache-Tag", "show-7")
		fmt.Fprint(w, version.Load())
	}))
	defer origin.Close()
	a, file := edgeBefore(t, origin.URL)
	admin := []string{"--admin", "http://" + a.Admin}
	keyed := append(admin, "--admin-token", file)
	on := func(cmd string, more ...string) []string { return append(strings.Fields(cmd), more...) }
	if code, out, _ := weir(t, "", on("purge list", admin...)...); code != 0 || !strings.Contains(out, "No purges") {
		t.Error(code, out)
	}
	for _, cmd := range []string{"url /live/news/v/1.ts", "url http://cdn.example/live/news/v/1.ts", "prefix /live --soft", "channel news", "tag show-7", "everything --yes"} {
		path := "http://" + a.Viewers + "/live/news/v/1.ts"
		_, was := fetch(t, path)
		version.Add(1)
		if _, now := fetch(t, path); now != was {
			t.Errorf("before %s: %s became %s", cmd, was, now)
		}
		code, out, errs := weir(t, "", on("purge "+cmd, keyed...)...)
		if code != 0 || errs != "" || !strings.Contains(out, "edge1: applied\n") || !strings.Contains(out, "purged, on 1 of 1 edges (edge1-") {
			t.Errorf("%s: exit code %d\n%s%s", cmd, code, out, errs)
		}
		if _, now := fetch(t, path); now != fmt.Sprint(version.Load()) {
			t.Errorf("after %s: %s", cmd, now)
		}
	}
	if code, out, _ := weir(t, "", on("purge list", admin...)...); code != 0 || strings.Count(out, "1 of 1  -") != 6 ||
		!strings.Contains(out, "prefix /live (soft)") || !strings.Contains(out, "channel news") {
		t.Errorf("%d\n%s", code, out)
	}
	// What is shown can be purged again, and what other caches take for a pattern is no success.
	for _, as := range []string{"url /a%3Fb.ts", "url /a%2525.ts", "prefix /a%23", "url /%C3%BC/a+b.ts"} {
		if code, out, errs := weir(t, "", on("purge "+as, keyed...)...); code != 0 || !strings.Contains(out, "\n"+as+" purged") {
			t.Errorf("%s: exit code %d\n%s%s", as, code, out, errs)
		}
	}
	for cmd, want := range map[string]string{"url /b/*": "prefix /b/ purges", "prefix /b*": "prefix /b purges", "url http://x.example/b/c_*.ts": "prefix http://x.example/b/ purges", "url *": "prefix / purges"} {
		if code, out, errs := weir(t, "", on("purge "+cmd, keyed...)...); code != 2 || out != "" || !strings.Contains(errs, "no wildcards: weir purge "+want) {
			t.Errorf("%s: exit code %d\n%s%s", cmd, code, out, errs)
		}
	}
	if code, out, errs := weir(t, "", on("purge url /b/%2A?y=*", keyed...)...); code != 0 {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
	code, out, _ := weir(t, "", on("purge tag x --json", keyed...)...)
	var p api.Purge
	if err := json.Unmarshal([]byte(out), &p); err != nil || code != 0 || !p.Done || p.Value != "x" || p.Scope != "tag" {
		t.Errorf("%d %v\n%s", code, err, out)
	}
	if code, out, errs := weir(t, "", on("purge url /a", admin...)...); code != 1 || out != "" || !strings.Contains(errs, "give its admin token by WEIR_TOKEN or --admin-token FILE") {
		t.Errorf("without the token: %d %s%s", code, out, errs)
	}
	if code, _, errs := weir(t, "", on("purge url a", keyed...)...); code != 1 || !strings.Contains(errs, "neither a path that begins with / nor a URL") {
		t.Errorf("%d %s", code, errs)
	}
}

// An edge that does not follow is named, and the command fails; what follows meanwhile
// is shown once each.
func TestAPurgeThatNotAllFollowFails(t *testing.T) {
	tier.Long(t)
	var looks atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		second := r.Method == "GET" && looks.Add(1) > 1
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(api.Purge{ID: "e1-1-1", Node: "e1", Scope: "url", Value: "/a", Warning: "not on its disk",
			Members: []api.PurgeMember{{Name: "e1", Applied: true}, {Name: "e2", Applied: second}, {Name: "e3"}}})
	}))
	defer s.Close()
	code, out, errs := weir(t, "", "purge", "url", "/a", "--wait", "4s", "--admin", s.URL)
	if want := "e1: applied\ne2: applied\nurl /a purged, on 2 of 3 edges (e1-1-1)\n"; code != 1 || out != want {
		t.Errorf("%d\n%s, want\n%s", code, out, want)
	}
	if !strings.Contains(errs, "e1: not on its disk") || !strings.Contains(errs, "not applied after 4s: e3.") {
		t.Error(errs)
	}
}

// Support throws a customer out, looks at the list, and lets them in again.
func TestAnOperatorRevokes(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	if code, _, errs := weir(t, "", "token", "keygen", "--out", "k1"); code != 0 {
		t.Fatal(errs)
	}
	media := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "media") }))
	defer media.Close()
	key, err := readKey("k1.pub.pem", "", "auto")
	if err != nil {
		t.Fatal(err)
	}
	a, file := edgeBefore(t, media.URL, config.TokenKey{ID: "k1", Alg: "ES256", Key: key})
	keyed := []string{"--admin", "http://" + a.Admin, "--admin-token", file}
	_, url, errs := weir(t, "", "token", "sign", "--key", "k1.pem", "--path", "/", "--subject", "ann", "--url", "http://"+a.Viewers+"/live/a.ts")
	if errs != "" {
		t.Fatal(errs)
	}
	plays := func(want int) {
		t.Helper()
		if status, text := fetch(t, strings.TrimSpace(url)); status != want {
			t.Errorf("%d %s, want %d", status, text, want)
		}
	}
	says := func(want string, args ...string) {
		t.Helper()
		warning := ""
		if args[1] == "revoke" { // this edge has no directory
			warning = "warning: " + api.ErrNoDirectory.Error() + "\n"
		}
		if code, out, errs := weir(t, "", append(args, keyed...)...); code != 0 || errs != warning || !strings.Contains(out, want) {
			t.Errorf("%q: %d\n%s%s", args, code, out, errs)
		}
	}
	plays(200)
	says("No tokens are revoked", "token", "revoked")
	says("subject ann: revoked, for tokens signed before 2", "token", "revoke", "--subject", "ann")
	plays(403)
	says("ann", "token", "revoked")
	says("subject ann: lifted", "token", "revoke", "--subject", "ann", "--lift")
	plays(200)
	says(`"value": "j1"`, "token", "revoke", "--jti", "j1", "--json")
}

// What a restart of the edge will forget the operator hears of, and a script by the exit code.
func TestARevocationThatIsNotWrittenFailsTheCommand(t *testing.T) {
	edge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"by": "subject", "value": "ann", "members": [{"name": "edge1", "applied": true}], "done": true, "unsaved": "no space left"}`)
	}))
	defer edge.Close()
	code, out, errs := weir(t, "", "token", "revoke", "--subject", "ann", "--admin", edge.URL)
	if code != 1 || !strings.Contains(out, "subject ann") || !strings.Contains(errs, "a restart of the edge loses it (tokens.revoked_file: no space left)") {
		t.Errorf("%d\n%s%s", code, out, errs)
	}
}
