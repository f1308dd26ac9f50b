package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/node"
	"weir/node/config"
)

// An operatorOfCDNs runs weir against one admin listener.
type operatorOfCDNs struct {
	t     *testing.T
	flags []string
	stdin string
}

// run returns all that a command prints, in which it expects some texts.
func (o operatorOfCDNs) run(command string, wantCode int, want ...string) string {
	o.t.Helper()
	code, out, errs := weir(o.t, o.stdin, append(strings.Fields(command), o.flags...)...)
	if code != wantCode || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(out+errs, text) }) {
		o.t.Errorf("weir %s: exit code %d, want %d and %q:\n%s%s", command, code, wantCode, want, out, errs)
	}
	return out + errs
}

// stored returns the entries with their secrets.
func (o operatorOfCDNs) stored() []config.CDNProvider {
	o.t.Helper()
	_, text, _ := weir(o.t, "", append([]string{"settings", "export", "--for", "edge"}, o.flags...)...)
	c, _, err := config.LoadEdge(fileWith(o.t, o.t.TempDir(), "edge.yaml", text+"origins: [http://origin]\n"))
	if err != nil {
		o.t.Fatal(err)
	}
	return c.CDN.Providers
}

func operatorOfOrigin(t *testing.T) operatorOfCDNs {
	origin, token := runOrigin(t)
	return operatorOfCDNs{t: t, flags: []string{"--admin", "http://" + origin.Admin, "--admin-token", token}}
}

var madeSecret = regexp.MustCompile(`[0-9a-f]{64}`)

func TestAnOperatorAddsACDNAndReplacesItsKeys(t *testing.T) {
	o := operatorOfOrigin(t)
	made := madeSecret.FindAllString(o.run("cdn set main --kind weir --host CDN.example.com/", exitOK,
		"Weir-CDN-Key: ", "Next: weir cdn check main", "warning: edges do not receive the setting cdn.providers"), -1)
	if len(made) != 2 {
		t.Fatalf("it has made %q", made)
	}
	expect := func(key string, pullKeys ...string) {
		t.Helper()
		if got := o.stored()[0]; got.Key != key || !slices.Equal(got.PullKey, pullKeys) || got.Host != "https://cdn.example.com" {
			t.Errorf("%v, want %s and %s", got, key, pullKeys)
		}
	}
	expect(made[1], made[0])

	o.stdin = "\xff\xfeb\x00u\x00n\x00n\x00y\x00-\x00k\x00e\x00y\x00\r\x00\n\x00" // as PowerShell saves it
	o.run("cdn set spare --kind Bunny --host spare.example.com --key-file -", exitOK)
	shown := o.run("cdn set main --use always --countries de,AT --monthly-limit 50TB --price 0.008", exitOK) +
		o.run("settings", exitOK, `"countries":["DE","AT"]`, `"monthly_limit":"50TB"`, `"use":"always"`, `"price":"0.008"`)
	if madeSecret.MatchString(shown) || strings.Contains(shown, "bunny-key") {
		t.Errorf("a secret is in\n%s", shown)
	}

	var next cdnChange
	_, out, _ := weir(t, "", append(strings.Fields("cdn set main --countries all --price none --new-pull-key --new-key --json"), o.flags...)...)
	if err := json.Unmarshal([]byte(out), &next); err != nil {
		t.Fatal(err)
	}
	expect(next.Key, next.PullKey, made[0])
	o.run("cdn set main --new-pull-key", exitUsage, "--drop-old-pull-key")
	o.run("cdn set main --drop-old-pull-key", exitOK)
	expect(next.Key, next.PullKey)

	o.run("cdn remove main", exitOK)
	if got := o.stored(); len(got) != 1 || got[0].Key != "bunny-key" {
		t.Errorf("%v is left", got)
	}
	o.run("cdn remove spare", exitOK)
	if got := o.run("settings export", exitOK); strings.Contains(got, "cdn") {
		t.Errorf("%s is left", got)
	}
}

func TestMistakesAboutACDNChangeNothing(t *testing.T) {
	o := operatorOfOrigin(t)
	o.run("cdn set mian --use off", exitUsage, "a new one needs --kind and --host")
	o.run("cdn set main --kind bunny --host cdn.example.com", exitUsage, "needs --key-file")
	o.run("cdn set main --kind bunny --host cdn.example.com --new-key", exitUsage, "for the kind weir")
	o.run("cdn set main --kind bunny --host cdn.example.com --key-file -", exitUsage, "it is empty")
	o.run("cdn set main --kind bunny --host cdn.example.com --key-file "+filepath.Join(t.TempDir(), "none"), exitUsage, "--key-file")
	o.run("cdn set main --kind akamai --host cdn.example.com", exitFail, "CDN main: kind: ")
	o.run("cdn remove main", exitFail, `there is no CDN "main"`)
	o.run("cdn --from 2026-12-01", exitUsage, "need --days")
	if out := o.run("cdn set main --kind weir --host cdn.example.com/tv", exitFail, "CDN main: host: has a path"); madeSecret.MatchString(out) {
		t.Errorf("it prints a secret that it has not stored: %s", out)
	}
	if got := o.stored(); len(got) > 0 {
		t.Errorf("%v is stored", got)
	}
}

func TestACDNThatIsSetAtTheOriginReachesItsEdge(t *testing.T) {
	const secret = "the-subscribers-secret"
	c := config.DefaultOrigin()
	c.Listen, c.Ingest.Listen, c.Admin.Listen = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	c.Store.Memory, c.Store.Dir, c.Store.KeepFree = 64*config.MiB, t.TempDir(), 16*config.MiB
	c.Drain = config.Drain{Timeout: 5 * time.Second}
	c.Admin.Token, c.Subscribers.Secret = adminToken, secret
	n, err := node.NewOrigin(node.Options[config.Origin]{Config: c})
	origin := running(t, n, err)
	edge := runEdge(t, "e1", "", func(c *config.Edge) {
		c.Origins, c.Subscribers.Secret, c.Admin.TrustLocal = []string{"http://" + origin.Viewers}, secret, true
	})
	o := operatorOfCDNs{t: t, flags: []string{"--admin", "http://" + origin.Admin, "--admin-token", adminTokenFile(t)}}
	host := "http://" + unusedAddr(t)
	made := madeSecret.FindAllString(o.run("cdn set main --kind weir --use off --host "+host, exitOK), -1)

	var shown string
	for deadline := time.Now().Add(time.Minute); !strings.Contains(shown, host); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("the edge has\n%s", shown)
		}
		_, shown = fetch(t, "http://"+edge.Admin+"/debug/config")
	}
	if slices.ContainsFunc(made, func(s string) bool { return strings.Contains(shown, s) }) {
		t.Errorf("the edge shows\n%s", shown)
	}
}

// operatorOfStubEdge runs weir against an edge that has some CDNs, of which only main passes a check.
func operatorOfStubEdge(t *testing.T, all api.CDNs) operatorOfCDNs {
	return operatorOfStub(t, func(r *http.Request) (int, any) {
		if r.URL.Path == api.CDNsPath {
			return http.StatusOK, all
		}
		var asked api.CDNCheckRequest
		_ = json.NewDecoder(r.Body).Decode(&asked) // the output shows what was not understood
		check := api.CDNCheck{CDN: asked.CDN, URL: asked.URL, Passed: true, Tests: []api.CDNTest{{Name: "segments are cached", Passed: true, Problem: "only briefly"}}}
		switch asked {
		case api.CDNCheckRequest{}:
			check.URL = "https://public.example"
		case api.CDNCheckRequest{CDN: "new"}:
			return http.StatusNotFound, api.Error{Reason: "no_such_cdn", Text: "no such CDN"}
		case api.CDNCheckRequest{CDN: "spare"}:
			check.Passed, check.Tests = false, []api.CDNTest{{Name: "unsigned requests are refused", Problem: "turn on token authentication"}}
		}
		return http.StatusOK, check
	})
}

func operatorOfStub(t *testing.T, respond func(*http.Request) (int, any)) operatorOfCDNs {
	stub := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, body := respond(r)
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body) // the command would report it
	}))
	t.Cleanup(stub.Close)
	return operatorOfCDNs{t: t, flags: []string{"--admin", stub.URL, "--admin-token", adminTokenFile(t)}}
}

func twoCDNs() api.CDNs {
	return api.CDNs{
		Currency: "EUR",
		CDNs: []api.CDN{
			{Name: "main", Use: "always", Countries: []string{"CA", "US"}, State: api.CDNReady, Viewers: 1200, MonthBytes: 40e12, MonthlyLimit: 50e12, MonthCost: new(320.0)},
			{Name: "spare", Use: "overflow", State: api.CDNFailed, Problem: "it serves unsigned requests"},
		},
		Days: []api.CDNDay{{Day: "2026-12-01", CDN: "main", Peak: 900, Hours: 1.5, Bytes: 3e9, Cost: new(0.024)}, {Day: "2026-12-02", CDN: "main", Hours: 1, Bytes: 2e9}},
	}
}

func TestCDNsAreListedWithTheirCostAndProblems(t *testing.T) {
	o := operatorOfStubEdge(t, twoCDNs())
	o.run("cdn", exitOK, "main   always in CA,US  ready   1200     40 TB       320.00 EUR  50 TB (80% used)", "spare: it serves unsigned requests", "bill may differ")
	o.run("cdn --days", exitOK, "2026-12-01  main  900   1.50   3 GB  0.02 EUR", "2.50 hours watched, 5 GB sent", "bill may differ")
	operatorOfStubEdge(t, api.CDNs{}).run("cdn", exitOK, "weir cdn set")
}

func TestTheCheckOfCDNsFailsIfOneTestDoes(t *testing.T) {
	o := operatorOfStubEdge(t, twoCDNs())
	o.run("cdn check", exitFail, "warn  segments are cached: only briefly", "FAIL  unsigned requests are refused: turn on token authentication")
	o.run("cdn check --json", exitFail, `"cdn": "main"`, `"cdn": "spare"`)
	o.run("cdn check main", exitOK, "has passed")
	o.run("cdn check https://tv.example.com", exitOK, "The CDN at https://tv.example.com has passed")
	o.run("cdn check new", exitFail, "within seconds")
	operatorOfStubEdge(t, api.CDNs{}).run("cdn check", exitOK, "https://public.example")
}
