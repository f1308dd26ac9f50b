package config

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Secrets come from openssl rand -base64 as often as from -hex, and are taken wherever no URL holds them.
func TestSecretsMayBeBase64(t *testing.T) {
	const secret = "q83+/vLw0Jz5Zs8mXoQ4h1N2c7y/GkTbRrUeWiP+aD0="
	if got, err := ParseSecret("f", []byte(secret+"\n"), minCluster); err != nil || got != secret {
		t.Error(got, err)
	}
	if got, err := ParseClusterSecrets("f", []byte("old "+secret+"\n")); err != nil || len(got) != 1 || got[0] != secret {
		t.Error(got, err)
	}
	if got, err := ParseSecrets("f", []byte("edges "+secret+"\n")); err != nil || got[0].Secret != secret {
		t.Error(got, err)
	}
	for _, bad := range []string{"hunter2+hunter2", "hunter2hunter2="} { // of a publisher: it stands in the path
		if _, err := ParsePublishers("f", []byte("a "+bad+" *\n")); err == nil {
			t.Errorf("%s may publish", bad)
		}
	}
	for _, bad := range []string{"hunter2=hunter2hunter2", "hunter2,hunter2hunter2", "================"} {
		if got, err := ParseSecret("f", []byte(bad), minCluster); err == nil {
			t.Errorf("%s: %s", bad, got)
		}
	}
}

// A platform has a line for each of its customers: 16 MiB of them. What is larger is refused
// by its name and the bound.
func TestKeyFilesHaveRoomForManyLines(t *testing.T) {
	file := filepath.Join(t.TempDir(), "publishers.keys")
	f := func(size int64) error {
		t.Helper()
		text := append(bytes.Repeat([]byte("#"+strings.Repeat(" comment", 127)+"......\n"), int(size>>10)), "studio 4f1c2b9a8e7d sport-*\n"...)
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		s := newSource("")
		if all := readWith(s, "ingest.keys_file", file, ParsePublishers); s.err() == nil && len(all) != 1 {
			t.Errorf("%d bytes: %v", size, all)
		}
		return s.err()
	}
	if err := f(2 << 20); err != nil { // more than any other file
		t.Error(err)
	}
	if err := f(16 << 20); err == nil || !strings.Contains(err.Error(), file+" is larger than 16MiB") {
		t.Error(err)
	}
}
