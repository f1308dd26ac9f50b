package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/token"
)

// An operator checks an issuer's token against the keys that the edge has kept by itself.
func TestATokenIsExplainedByTheKeptKeySet(t *testing.T) {
	t.Chdir(t.TempDir())
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	if code, _, errs := weir(t, "", "token", "keygen", "--out", "k1"); code != 0 {
		t.Fatal(errs)
	}
	public, err := os.ReadFile("k1.pub.pem")
	must(err)
	key, err := token.ParseKey("k1", token.ES256, public)
	must(err)
	set, err := token.FormatKeySet(key)
	must(err)

	const url = "https://login.example/keys"
	must(os.WriteFile("edge.yaml", []byte("origins: [http://o:8080]\ncluster: {state_dir: state}\ntokens: {key_sets: [{url: "+url+"}]}\n"), 0o600))
	cfg, _, err := loadEdge("edge.yaml")
	must(err)
	must(os.MkdirAll(filepath.Dir(cfg.KeySetFile(url)), 0o700))
	must(os.WriteFile(cfg.KeySetFile(url), set, 0o600))

	_, raw, _ := weir(t, "", "token", "sign", "--key", "k1.pem", "--path", "/")
	if code, _, errs := weir(t, "", "token", "explain", strings.TrimSpace(raw), "--config", "edge.yaml", "--path", "/vod/a.m3u8"); code != 0 {
		t.Error(errs)
	}
}
