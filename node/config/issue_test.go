package config

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"weir/token"
)

// A client's line says what its tokens may open, and what is wrong with it is told by line,
// never with a secret.
func TestIssueClients(t *testing.T) {
	all, err := ParseIssueClients("c.keys", []byte("shop hunter2hunter2 path=/live/news/ ttl=4h path=/vod/a%20b rate=100 # ours\nclub hunter3hunter3 path=/\n"))
	want := []IssueClient{
		{Name: "shop", Secret: "hunter2hunter2", Paths: []string{"/live/news/", "/vod/a b"}, TTL: 4 * time.Hour, Rate: 100},
		{Name: "club", Secret: "hunter3hunter3", Paths: []string{"/"}, TTL: 12 * time.Hour, Rate: 1000},
	}
	if d := cmp.Diff(want, all); d != "" || err != nil {
		t.Error(d, err)
	}
	if s := all[0].String(); s != "shop path=/live/news/ path=/vod/a%20b ttl=4h rate=100" {
		t.Error(s)
	}
	bad := func(text, want string) {
		t.Helper()
		if _, err := ParseIssueClients("c.keys", []byte(text)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", text, err)
		}
	}
	bad("# none\n", "c.keys: holds no client")
	bad("a hunter2hunter2\n", "c.keys:1: 2 words instead of 3")
	bad("a hunter2 path=/\n", "c.keys:1: a: a secret is 8 to 256")
	bad("a hunter2hunter2 ttl=4h\n", "c.keys:1: a: path is missing")
	bad("a hunter2hunter2 path=/live/../vod/\n", "c.keys:1: a: path:")
	bad("a hunter2hunter2 path=/live/%2e%2e/vod/\n", "c.keys:1: a: path:")
	bad("a hunter2hunter2 path=live/\n", "c.keys:1: a: path:")
	bad("a hunter2hunter2 /live/news/\n", `"/live/news/" is not an option: allowed are path, ttl, rate`)
	bad("a hunter2hunter2 path=/ ttl=1h ttl=2h\n", "ttl is given twice")
	bad("a hunter2hunter2 path=/ ttl=721h\n", "allowed is 1s to 30d")
	bad("a hunter2hunter2 path=/ ttl=5\n", "is not a duration")
	bad("a hunter2hunter2 path=/ rate=0\n", "allowed is 1 to 100000")
	bad("a hunter2hunter2 path=/\nb hunter2hunter2 path=/\n", "c.keys:2: b: the same secret as on line 1")
}

// Half of what it takes to sign tokens is an error that names the other half.
func TestHalfOfIssueIsAnError(t *testing.T) {
	private, public, err := token.GenerateKey(token.ES256, "k1")
	if err != nil {
		t.Fatal(err)
	}
	f := func(issue, want, warning string) {
		t.Helper()
		dir := write(t, "edge.yaml", "origins: [http://o:1]\ntokens: {keys: [{id: k0, alg: ES256, file: pub}]}\nissue: {"+issue+"}\n",
			"k", string(private), "pub", string(public), "c", "shop hunter2hunter2 path=/\n")
		c, warn, err := LoadEdge(filepath.Join(dir, "edge.yaml"))
		if want == "" && (err != nil || !c.Issue.Key.Key.CanSign() || len(c.Issue.Clients) != 1) || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", issue, err, want)
		}
		if err == nil && (!strings.Contains(string(c.Effective()), "# clients: shop") || strings.Contains(string(c.Effective()), "hunter2")) {
			t.Errorf("%s", c.Effective())
		}
		if said := warn.Error(); warning != "" && !strings.Contains(said, warning) || warning == "" && want == "" && strings.Contains(said, "issue.key:") {
			t.Errorf("%s: %s, want %q", issue, said, warning)
		}
	}
	f("key: {id: k1, alg: ES256, file: k}, clients_file: c", "", "k1 is not among tokens.keys")
	f("key: {id: k0, alg: ES256, file: k}, clients_file: c", "", "")
	f("clients_file: c", "issue.key", "")
	f("issuer: x", "issue.key", "")
	f("key: {id: k1, file: k}, clients_file: c", "alg is missing", "")
	f("key: {id: k1, alg: ES256, file: pub}, clients_file: c", "holds a public key", "")
	f("key: {id: k1, alg: EdDSA, file: k}, clients_file: c", "EdDSA takes Ed25519", "")

	dir := write(t, "edge.yaml", "origins: [http://o:1]\nissue: {key: {id: k1, alg: ES256, file: k}}\n", "k", string(private))
	if c, _, err := LoadEdge(filepath.Join(dir, "edge.yaml")); err != nil || !c.Issue.Key.Key.CanSign() {
		t.Errorf("a key for what follows signed URIs: %v", err)
	}
	for text, want := range map[string]string{
		"tokens: {keys: [{id: k1, alg: ES256, file: pub}], issuers: [cdn]}\nissue: {issuer: weir, key: {id: k1, alg: ES256, file: k}}\n": "tokens.issuers does not accept",
		"tokens: {keys: [{id: k1, alg: ES256, file: pub, issuer: cdn}]}\nissue: {issuer: weir, key: {id: k1, alg: ES256, file: k}}\n":    "is one of",
	} {
		dir := write(t, "edge.yaml", "origins: [http://o:1]\n"+text, "k", string(private), "pub", string(public))
		if _, _, err := LoadEdge(filepath.Join(dir, "edge.yaml")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
	c := DefaultEdge()
	c.Issue.Clients = []IssueClient{{Name: "shop"}}
	if err := c.Check(); err == nil || !strings.Contains(err.Error(), "issue.key") {
		t.Errorf("made in code: %v", err)
	}
}

// A public key may stand in the config itself; a private one or a secret may not.
func TestAPublicKeyMayStandInTheConfig(t *testing.T) {
	private, public, err := token.GenerateKey(token.ES256, "k1")
	if err != nil {
		t.Fatal(err)
	}
	f := func(key, want string) {
		t.Helper()
		dir := write(t, "edge.yaml", "origins: [http://o:1]\ntokens:\n  keys:\n    - id: k1\n      alg: ES256\n"+key, "k1.pub.pem", string(public))
		c, warn, err := LoadEdge(filepath.Join(dir, "edge.yaml"))
		if want == "" && (err != nil || len(warn) > 0 || c.Tokens.Keys[0].Key.ID != "k1" || c.Tokens.Keys[0].Key.CanSign()) {
			t.Errorf("%v %v", err, warn)
		}
		if want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", key, err, want)
		}
		if err != nil && strings.Contains(err.Error(), "MHcCAQ") {
			t.Error("the error tells the key")
		}
	}
	lines := func(pem []byte) string {
		return "      public_key: |\n        " + strings.ReplaceAll(strings.TrimSpace(string(pem)), "\n", "\n        ") + "\n"
	}
	f(lines(public), "")
	f(lines(private), "is a private key")
	f("      public_key: raw:0123456789abcdef\n", "is not a public key")
	f(lines(public)+"      file: k1.pub.pem\n", "give one of them")
	f("      public_key: \"-----BEGIN PUBLIC KEY-----\\nMFkw\\n-----END PUBLIC KEY-----\"\n", "public_key")
}
