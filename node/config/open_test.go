package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// openness loads a node's file, and returns what refuses it.
func openness(t *testing.T, kind, text string) string {
	t.Helper()
	dir := write(t, "node.yaml", text, "k", strings.Repeat("5e", 32), "pull.keys", "edges 0123456789abcdef\n")
	var c interface{ CheckOpen() error }
	var err error
	if kind == KindEdge {
		c, _, err = LoadEdge(filepath.Join(dir, "node.yaml"))
	} else {
		c, _, err = LoadOrigin(filepath.Join(dir, "node.yaml"))
	}
	if err == nil {
		err = c.CheckOpen()
	}
	if err == nil {
		return ""
	}
	return strings.ReplaceAll(fmt.Sprint(err), dir+"/", "")
}

const (
	oneOrigin  = "origins: [http://o:8080]\n"
	onLoopback = "listen: 127.0.0.1:8000\n"
	someKeys   = "tokens: {keys: [{id: k, alg: HS256, file: k}]}"
	byACME     = `acme: {names: [tv.example.com], agree_terms: true, email: a@example.com, dir: acme}`
	routeTo    = "routes:\n- {name: films, paths: [/films/], origins: [http://files:80], "
)

// No stranger watches at a node whose operator has not said that everybody may.
func TestANodeThatIsOpenUnaskedIsRefused(t *testing.T) {
	f := func(kind, text, want string) {
		t.Helper()
		if got := openness(t, kind, text); !strings.Contains(got, want) || !strings.Contains(got, `"public: true"`) {
			t.Errorf("%s:\n%s\nis refused by %q, want %q and the line that opts in", kind, text, got, want)
		}
	}
	for kind, head := range map[string]string{KindOrigin: "\n", KindEdge: oneOrigin} {
		f(kind, head, "node.yaml:1: listen: other machines can reach :80")
		f(kind, head+"listen: 10.0.0.1:80\npublic: false", "node.yaml:2: listen: other machines can reach 10.0.0.1:80")
		f(kind, head+"listen: '[::]:80'", "listen: other")
		f(kind, head+onLoopback+`tls: {listen: ":443", http3: true, `+byACME+"}", "node.yaml:3: tls.listen: other")
		f(kind, head+onLoopback+"proxy_protocol: [127.0.0.1]", "proxy_protocol: other")
	}
	f(KindOrigin, "subscribers: {secret_file: k}", "listen: other")
	f(KindOrigin, "public: false\naccess: {mode: open}", "listen: other")
	f(KindOrigin, "subscribers: {secret_file: k}\naccess: {mode: open}", "listen: other")
	f(KindOrigin, "access:\n  # by tls.client_ca_file.\n  mode: open\n", "listen: other") // as the former sample has it
	f(KindEdge, oneOrigin+onLoopback+"clients: {trusted_proxies: [127.0.0.1]}", "clients.trusted_proxies: other")
	f(KindEdge, oneOrigin+"origin_key_file: pull.keys\nhooks: {sessions: true}", "listen: other")
	f(KindEdge, oneOrigin+routeTo+someKeys+"}", "listen: other")
	f(KindEdge, routeTo+someKeys+"}\n- {name: rest, origins: [http://o:8080]}", "node.yaml:3: routes[1]: other")
}

func TestANodeThatSaysWhoMayWatchIsAccepted(t *testing.T) {
	f := func(kind, text string) {
		t.Helper()
		if got := openness(t, kind, text); got != "" {
			t.Errorf("%s:\n%s\nis refused: %s", kind, text, got)
		}
	}
	for _, text := range []string{"public: true", onLoopback, "listen: '[::1]:80'", "access: {mode: open}",
		"public: true\nsubscribers: {secret_file: k}\naccess: {mode: open}",
		"access: {mode: pull-key, keys_file: pull.keys}", "access: {mode: cidr, cidrs: [10.0.0.0/8]}"} {
		f(KindOrigin, text)
	}
	for _, text := range []string{"public: true", onLoopback, someKeys, "subscribers: {secret_file: k}",
		"hooks: {authorize: 'https://shop.example/may'}", "public: true\n" + routeTo + someKeys + "}"} {
		f(KindEdge, oneOrigin+text)
	}
	f(KindEdge, routeTo+someKeys+"}")
	f(KindEdge, routeTo+"tokens: {open: true}}")
}

// An operator who adds keys to a public node must not be left to guess which of the two holds.
func TestPublicContradictsKeys(t *testing.T) {
	for _, c := range [][2]string{{KindOrigin, "access: {mode: pull-key, keys_file: pull.keys}"},
		{KindEdge, oneOrigin + someKeys}, {KindEdge, oneOrigin + "subscribers: {secret_file: k}"}} {
		if got := openness(t, c[0], "public: true\n"+c[1]); !strings.Contains(got, "node.yaml:1: public: contradicts") {
			t.Errorf("%s: %q", c, got)
		}
	}
}

func TestPublicDoesNotMakeAFileThatOfServe(t *testing.T) {
	for text, want := range map[string]string{"": KindServe, "domain: tv.example.com": KindServe, oneOrigin: KindEdge,
		"store: {dir: d}": KindOrigin, onLoopback: ""} {
		if got, err := Detect(filepath.Join(write(t, "node.yaml", "public: true\n"+text), "node.yaml")); got != want || err != nil {
			t.Errorf("%q is of the kind %q, want %q: %v", text, got, want, err)
		}
	}
}
