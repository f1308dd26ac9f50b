package main

import (
	"errors"
	"os"
	"strings"
	"testing"

	"weir/internal/storage/records"
)

func TestCheckNamesWhatIsWrongWithContentKeys(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"secret": "\uFEFF" + strings.Repeat("5e", 32) + "\r\n", "short": "5e5e", "auth": "Authorization: Bearer 4f1c\r\n", "lines": "4f1c\n4f1c"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		code      int
		drm, want string
	}{
		{0, "drm: {}", "only edges on this machine receive the keys"},
		{0, "drm: {secret_file: secret}", "The secret of content keys has the ID"},
		{0, "drm: {public: true}", "has to check its viewers"},
		{0, "drm: {key_server: {url: 'https://keys.example/v2', header_file: auth, widevine_url: 'https://drm.example/wv?a=1'}}", "valid"},
		{0, "drm: {key_server: {url: 'https://keys.example/v2?token=5e5e'}}", "https://keys.example/v2?***"},
		{1, "drm: {key_server: {url: 'http://keys.example/v2?token=5e5e'}}", "use https"},
		{1, "drm: {key_server: {url: 'keys.example/v2?token=5e5e'}}", "is not a URL"},
		{1, "drm: {key_server: {url: 'https://keys.example/v2?token=5e5e 5e'}}", "%20"},
		{1, "drm: {key_server: {url: 'https://weir:5e5e@keys.example/v2'}}", "header_file"},
		{1, "drm: {secret_file: lost}", "lost does not exist: restore it, or make the first secret with openssl rand -hex 32; without it, channel news"},
		{1, "drm: {secret_file: short}", "a secret is 32 to"},
		{0, "database: postgres://weir@127.0.0.1:1/weir", "valid"},
		{1, "drm: {rotate: 5s}", "whole seconds from 10s"},
		{1, "drm: {key_server: {url: 'http://keys.example/v2'}}", "use https"},
		{1, "drm: {key_server: {header_file: auth}}", "drm.key_server.url: is missing"},
		{1, "drm: {key_server: {url: 'https://keys.example', header_file: lines}}", "must have one line"},
		{1, "drm: {key_server: {url: 'https://keys.example', systems: [Widevine]}}", "did you mean widevine"},
		{1, "drm: {key_server: {url: 'https://keys.example', fairplay_url: drm.example}}", "fairplay_url: is not a URL"},
	} {
		if err := os.WriteFile("origin.yaml", []byte("public: true\nstore: {dir: store}\nchannels: {news: {encryption: cbcs}}\n"+c.drm), 0o600); err != nil {
			t.Fatal(err)
		}
		code, out, errs := weir(t, "", "check", "origin.yaml")
		if all := out + errs; code != c.code || !strings.Contains(all, c.want) || strings.Contains(all, "4f1c\n") || strings.Contains(all, "5e5e") {
			t.Errorf("%s: exit code %d, want %d and %q in\n%s", c.drm, code, c.code, c.want, errs)
		}
	}
	// systemd runs this before it reloads an encoder machine, which may share its config with origins and has no secret.
	if err := os.WriteFile("fleet.yaml", []byte("public: true\ndatabase: postgres://weir@127.0.0.1:1/weir\nchannels: {news: {encryption: cbcs}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, errs := weir(t, "", "check", "fleet.yaml"); code != 1 || !strings.Contains(errs, "the origins of a fleet need the same secret") {
		t.Errorf("an origin that has no store for the fleet's secret: exit code %d\n%s", code, errs)
	}
	if code, _, errs := weir(t, "", "check", "--kind", "encoder", "fleet.yaml"); code != 0 {
		t.Errorf("an encoder machine: exit code %d\n%s", code, errs)
	}
	if _, err := os.Stat("store"); err == nil {
		t.Error("weir check has made a store")
	}
}

func TestCheckMissesTheSecretOfTitlesThatOnlyTheAPIEncrypts(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(os.Mkdir("store", 0o700), os.WriteFile("origin.yaml", []byte("public: true\nstore: {dir: store}"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if code, _, errs := weir(t, "", "check", "origin.yaml"); code != 0 || strings.Contains(errs, "encrypted") {
		t.Errorf("before a title is encrypted: exit code %d\n%s", code, errs)
	}
	db, err := records.Open(records.Options{File: "store/records.db"})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.Write(t.Context(), records.Change{Kind: "drm", Key: "plan", Value: []byte(`{"secret":"1a2b3c4d","eras":[{"keys":"one"}]}`)}); err != nil {
		t.Fatal(err)
	}
	if code, _, errs := weir(t, "", "check", "origin.yaml"); code != 1 || !strings.Contains(errs, "drm.secret does not exist") {
		t.Errorf("exit code %d\n%s", code, errs)
	}
}
