package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/edge/keys"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/token"
)

// revokeBy asks an edge to take tokens back.
func revokeBy(t *testing.T, r *running, body string) (int, api.Revocation, string) {
	t.Helper()
	req, err := http.NewRequest("POST", "http://"+r.Addrs().Admin+api.RevocationsPath, strings.NewReader(body))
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
	var x api.Revocation
	_ = json.Unmarshal(text, &x)
	return resp.StatusCode, x, string(text)
}

// A customer is thrown out at one edge: when the call is back no edge serves them, nor does
// one that joins later, nor one that was away, nor all of them after a restart.
func TestRevocationReachesAllEdges(t *testing.T) {
	t.Parallel()
	media, _ := webServer(t, "media")
	key, signer := tokenKey(t, "k1")
	signed := func(subject string) string {
		t.Helper()
		raw, err := token.Sign(signer, token.Claims{Subject: subject, Expires: time.Now().Add(time.Hour), IssuedAt: time.Now(), Paths: []string{"/"}})
		if err != nil {
			t.Fatal(err)
		}
		return raw
	}
	dir := t.TempDir()
	var seed string
	join := func(i int) *running {
		t.Helper()
		c := edgeConfig(media)
		c.Name, c.Admin.Token, c.Cluster.Secret = fmt.Sprintf("edge%d", i), purgeToken, "cluster-secret-16"
		c.Tokens.Keys = []config.TokenKey{key}
		if seed != "" {
			c.Cluster.Join = []string{seed}
		}
		if i == 0 {
			c.Tokens.RevokedFile = filepath.Join(dir, "revoked.json")
		}
		e := startEdge(t, c)
		if seed == "" {
			seed = e.Addrs().Gossip
		}
		return e
	}
	members := func(e *running, n int) {
		t.Helper()
		eventually(t, "the edges find each other", func() bool {
			code, body, err := try("GET", "http://"+e.Addrs().Admin+"/-/ready")
			return err == nil && code == 200 && strings.Contains(body, fmt.Sprintf(`"members": %d`, n))
		})
	}
	plays := func(e *running, raw string) int {
		t.Helper()
		status, text := ask(t, "GET", "http://"+e.Addrs().Viewers+"/t/"+raw+"/live/a.ts")
		if status == 403 && !strings.HasPrefix(text, "token_revoked:") {
			t.Errorf("%s: %s", e.Name(), text)
		}
		return status
	}
	edges := []*running{join(0), join(1)}
	members(edges[0], 2)
	members(edges[1], 2)
	ann, bob := signed("ann"), signed("bob")
	for _, e := range edges {
		if a, b := plays(e, ann), plays(e, bob); a != 200 || b != 200 {
			t.Fatal(a, b)
		}
	}
	began := time.Now()
	code, x, text := revokeBy(t, edges[1], `{"subject": "ann", "wait": 60}`)
	if code != 200 || !x.Done || len(x.Members) != 2 || x.By != "subject" {
		t.Fatalf("%d %s", code, text)
	}
	t.Logf("known to all after %v", time.Since(began))
	for _, e := range edges {
		if a, b := plays(e, ann), plays(e, bob); a != 403 || b != 200 {
			t.Errorf("%s: ann %d, bob %d", e.Name(), a, b)
		}
	}

	late := join(2)
	if got := plays(late, ann); got != 403 {
		t.Errorf("the first request at an edge that joins gets %d", got)
	}
	members(late, 3)

	file := filepath.Join(dir, "revoked.json")
	eventually(t, "it is written down", func() bool { text, _ := os.ReadFile(file); return strings.Contains(string(text), `"ann"`) })
	alone := edgeConfig(media)
	alone.Tokens.Keys, alone.Tokens.RevokedFile = []config.TokenKey{key}, file
	alone.Admin.Token = purgeToken
	e := startEdge(t, alone)
	if a, b := plays(e, ann), plays(e, bob); a != 403 || b != 200 {
		t.Errorf("after a restart: ann %d, bob %d", a, b)
	}
	if code, x, text := revokeBy(t, e, `{"subject": "ann", "lift": true}`); code != 200 || !x.Before.IsZero() || plays(e, ann) != 200 {
		t.Errorf("%d %s", code, text)
	}
	if _, text := ask(t, "GET", "http://"+e.Addrs().Admin+api.RevocationsPath, "Authorization", "Bearer "+purgeToken); !strings.Contains(text, `"value": "ann"`) {
		t.Error(text)
	}

	for _, body := range []string{`{}`, `{"subject": "a", "token": "b"}`, `{"subject": "a", "for": 0}`, `{"subject": "a", "for": 1e9}`, `{"subject": "a", "wait": 61}`,
		`{"subject": "a", "lift": true, "before": "2026-01-01T00:00:00Z"}`, `{"sub": "a"}`, `{"subject": "` + strings.Repeat("a", 513) + `"}`} {
		if code, _, text := revokeBy(t, e, body); code != 400 || !strings.Contains(text, "bad_request") {
			t.Errorf("%.60s: %d %s", body, code, text)
		}
	}
}

// A file of revocations that cannot be read is no empty one: the edge does not start, and says
// what to do.
func TestBrokenRevocationFileIsReportedAtStart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "revoked.json")
	if err := os.WriteFile(file, []byte(`[{"by":"subject"`), 0o600); err != nil {
		t.Fatal(err)
	}
	c := edgeConfig("http://" + unusedAddr(t))
	key, _ := tokenKey(t, "k1")
	c.Tokens.Keys, c.Tokens.RevokedFile = []config.TokenKey{key}, file
	n, err := NewEdge(Options[config.Edge]{Config: c})
	if err == nil || !strings.Contains(err.Error(), file) || !strings.Contains(err.Error(), "tokens.revoked_file") {
		t.Errorf("%v", err)
	}
	if n != nil {
		_ = n.Close()
	}
}

// What was revoked weeks ago is in nobody's ledger any more, and two edges that are started
// together know nothing: they hear of it from the one that does, also if each asks the other
// first.
func TestJoiningEdgesPullOldRevocations(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	now := time.Now()
	old := token.Revocation{By: token.BySubject, Value: "ann", Before: now, Until: now.Add(time.Hour), Made: now.Add(-time.Hour)}
	text, err := json.Marshal([]token.Revocation{old})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "revoked.json")
	if err := os.WriteFile(file, append([]byte("\uFEFF"), text...), 0o600); err != nil { // somebody looked at it with Notepad
		t.Fatal(err)
	}
	key, _ := tokenKey(t, "k1")
	var edges []*running
	for i := range 3 { // the one that knows comes last
		c := edgeConfig("http://" + unusedAddr(t))
		c.Name, c.Admin.Token, c.Cluster.Secret = fmt.Sprintf("edge%d", i), purgeToken, "cluster-secret-16"
		c.Tokens.Keys = []config.TokenKey{key}
		if i > 0 {
			c.Cluster.Join = []string{edges[0].Addrs().Gossip}
		}
		if i == 2 {
			c.Tokens.RevokedFile = file
		}
		edges = append(edges, startEdge(t, c))
		if i == 1 {
			eventually(t, "the first two find each other", func() bool {
				_, text := ask(t, "GET", "http://"+edges[0].Addrs().Admin+"/-/ready")
				return strings.Contains(text, `"members": 2`)
			})
			time.Sleep(1100 * time.Millisecond) // and ask each other
		}
	}
	for _, e := range edges {
		eventually(t, e.Name()+" hears of it", func() bool {
			_, text := ask(t, "GET", "http://"+e.Addrs().Admin+api.RevocationsPath, "Authorization", "Bearer "+purgeToken)
			return strings.Contains(text, `"value": "ann"`)
		})
	}
}

// Where the disk takes nothing the operator learns that a restart forgets what they revoked, and it is
// written as soon as it can be.
func TestUnsavedRevocationIsReported(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, secret := range []string{"", "cluster-secret-16"} { // without a cluster, and as the only member of one
		revocationIsNotWritten(t, secret)
	}
}

func revocationIsNotWritten(t *testing.T, secret string) {
	dir := filepath.Join(t.TempDir(), "later")
	c := edgeConfig("http://" + unusedAddr(t))
	c.Cluster.Secret = secret
	key, _ := tokenKey(t, "k1")
	c.Tokens.Keys, c.Tokens.RevokedFile, c.Admin.Token = []config.TokenKey{key}, filepath.Join(dir, "revoked.json"), purgeToken
	e := startEdge(t, c)
	code, x, text := revokeBy(t, e, `{"subject": "ann"}`)
	if code != 200 || !x.Done || !strings.Contains(x.Unsaved, "later") {
		t.Errorf("%d %s", code, text)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it is written down", func() bool { _, err := os.Stat(c.Tokens.RevokedFile); return err == nil })
	saved := func() []token.Revocation {
		r, err := keys.NewRevocations(keys.RevocationsOptions{File: func() string { return c.Tokens.RevokedFile }})
		if err != nil {
			t.Fatal(err)
		}
		return r.Set.All(time.Now())
	}
	var second api.Revocation
	code, second, text = revokeBy(t, e, `{"subject": "bob"}`)
	if code != 200 || second.Unsaved != "" || len(saved()) != 2 {
		t.Errorf("%d %s", code, text)
	}
}
