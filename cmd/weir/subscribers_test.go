package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// An operator compares the secret on two machines without seeing it, and learns that a backup lacks it.
func TestCheckAndBackupKnowTheSecretOfSubscribers(t *testing.T) {
	const secret = "0123456789abcdef0123"
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"s.secret": secret, "edge.yaml": "origins: [http://origin1:8080]\n", "origin.yaml": "listen: 127.0.0.1:0\ningest: {require_key: true}\n",
		"stored.yaml": "store: {dir: data, keep_free: 16MiB}\n"} {
		if filepath.Ext(name) == ".yaml" {
			text += "subscribers: {secret_file: s.secret}\n"
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	db, err := records.Open(records.Options{File: "data/records.db"})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	id := "has the ID " + subscriber.NewKeys(secret).ID()
	for line, wants := range map[string][]string{"check edge.yaml": {id}, "check origin.yaml": {id, "nowhere to keep subscribers"},
		"backup copy --config stored.yaml": {"s.secret too"}} {
		var out strings.Builder
		code := run(t.Context(), env{out: &out, err: &out}, strings.Fields(line))
		for _, want := range wants {
			if code != exitOK || !strings.Contains(out.String(), want) || strings.Contains(out.String(), secret) {
				t.Errorf("weir %s: %d, without %q:\n%s", line, code, want, &out)
			}
		}
	}
}
