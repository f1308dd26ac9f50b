package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/edge/subscribers"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/token"
)

// An operator sees through any edge who watches through all of them, and throws somebody out.
func TestAnOperatorAndTheSessions(t *testing.T) {
	tier.Long(t)
	private, public, err := token.GenerateKey(token.ES256, "k1")
	if err != nil {
		t.Fatal(err)
	}
	signer, _ := token.ParseKey("k1", token.ES256, private)
	key, _ := token.ParseKey("k1", token.ES256, public)
	with := func(c *config.Edge) {
		c.Hooks.Sessions = true
		c.Tokens.Keys = []config.TokenKey{{ID: "k1", Alg: "ES256", Key: key}}
	}
	one := runEdge(t, "e1", "", with)
	two := runEdge(t, "e2", one.Gossip, with)
	file := filepath.Join(t.TempDir(), "admin.token")
	if err := os.WriteFile(file, []byte(adminToken+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	watch := func(at, subject, path string) int {
		t.Helper()
		raw, err := token.Sign(signer, token.Claims{Subject: subject, Session: subject + "-tv", Expires: time.Now().Add(time.Hour), IssuedAt: time.Now(), Paths: []string{"/"}})
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.Get("http://" + at + "/t/" + raw + path)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp.StatusCode
	}
	watch(one.Viewers, "ann", "/live/news/1.ts") // there is no origin: she waits for it all the same
	watch(two.Viewers, "bob", "/live/sport/1.ts")
	lists := func(args string, want ...string) {
		t.Helper()
		var out string
		for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			_, out, _ = weir(t, "", append(strings.Fields("sessions list "+args), "--admin", "http://"+one.Admin, "--admin-token", file)...)
			if containsAll(squeezed(out), want) {
				return
			}
		}
		t.Fatalf("%s: never %q in\n%s", args, want, out)
	}
	lists("", "/live/news ann ann-tv 127.0.0.1 e1", "/live/sport bob bob-tv 127.0.0.1 e2", "2 sessions")
	lists("--subject bob", "/live/sport bob", "1 sessions")
	lists("--search SPORT", "/live/sport bob", "1 sessions")
	lists("--channel /live/film", "0 sessions")
	if code, out, errs := weir(t, "", "sessions", "end", "--subject", "bob", "--admin", "http://"+one.Admin, "--admin-token", file); code != 0 || !strings.Contains(out, "subject bob: revoked") {
		t.Errorf("%d %s%s", code, out, errs)
	}
	if status := watch(two.Viewers, "ann", "/live/sport/1.ts"); status == 403 {
		t.Error("somebody else is thrown out")
	}
	alone := runEdge(t, "e3", "")
	if code, out, errs := weir(t, "", "sessions", "list", "--admin", "http://"+alone.Admin, "--admin-token", file); code != 0 || !strings.Contains(out, "0 sessions") {
		t.Errorf("an edge without hooks: %d %s%s", code, out, errs)
	}
}

func TestAListOfSessionsSaysThatThereAreMore(t *testing.T) {
	var out strings.Builder
	if err := printSessions(env{out: &out, err: &out}, &api.Sessions{All: 500_000, Sessions: make([]api.Session, 2)}); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "2 of 500000 sessions: find the others with --subject") {
		t.Error(out.String())
	}
}

// Two shops have a customer 1001, and the operator means one of them.
func TestEndingTheTokensOfSeveralAccountsNeedsYes(t *testing.T) {
	var revoked atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var reply any = api.Sessions{All: 2, Sessions: []api.Session{{Issuer: "shop", Subject: "1001"}, {Issuer: "reseller", Subject: "1001"}}}
		if r.Method == http.MethodPost {
			revoked.Add(1)
			reply = map[string]any{"value": "1001", "done": true}
		}
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(reply); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	for _, whom := range []string{"--subject", "--session"} {
		revoked.Store(0)
		code, _, errs := weir(t, "", "sessions", "end", whom, "1001", "--admin", server.URL)
		if code != 1 || revoked.Load() != 0 || !strings.Contains(errs, "this shuts out 2 accounts: confirm with --yes") {
			t.Errorf("%s: %d after %d revocations: %s", whom, code, revoked.Load(), errs)
		}
		if code, _, errs := weir(t, "", "sessions", "end", whom, "1001", "--yes", "--admin", server.URL); code != 0 || revoked.Load() != 1 {
			t.Errorf("%s with --yes: %d after %d revocations: %s", whom, code, revoked.Load(), errs)
		}
	}
}

func TestEndingASubscriberAndTokensOfOneNamePrintsOneDocument(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var reply any = map[string]any{"value": "ann", "done": true}
		if r.Method == http.MethodGet {
			reply = api.Sessions{Sessions: []api.Session{{Issuer: subscribers.Issuer}, {Issuer: "shop"}}}
		}
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(reply); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "admin.token")
	if err := os.WriteFile(file, []byte(adminToken+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	code, out, errs := weir(t, "", "sessions", "end", "--subject", "ann", "--json", "--admin", server.URL, "--admin-token", file)
	var got struct{ Block, Revocation struct{ Value string } }
	if err := json.Unmarshal([]byte(out), &got); err != nil || code != 0 || got.Block.Value != "ann" || got.Revocation.Value != "ann" {
		t.Errorf("%d, %v: %s%s", code, err, out, errs)
	}
}
