package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestRTMPSIsChecked(t *testing.T) {
	f := func(load func(string, ...Flag) (*Origin, Problems, error), text, want string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "origin.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, err := load(file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
	f(LoadOrigin, "ingest: {rtmps: ':1936'}", "ingest.rtmps: :1936 needs a certificate: name its files")
	f(LoadOrigin, "ingest: {rtmps: ':1936'}\ntls: {cert_file: a.pem}", "tls.cert_file: needs its key")
	f(LoadOrigin, "ingest: {rtmps: '0.0.0.0:1936'}", "ingest.rtmps: 0.0.0.0:1936 can be reached from other machines")
	f(LoadOrigin, "ingest: {rtmp: ':1935', rtmps: ':1935'}", "takes the port of ingest.rtmp")
	f(LoadEncoder, "ingest: {rtmps: ':1936'}\ntls: {listen: ':443', acme: {names: [tv.example.com]}}", "weir encode orders none")
}

// The listener stays until a restart, so it keeps its certificate.
func TestRemovingRTMPSAndItsCertificateNeedsRestart(t *testing.T) {
	old := DefaultOrigin()
	old.Ingest.RTMPS, old.TLS.CertFile, old.TLS.KeyFile = ":1936", "a.pem", "a.key"
	if changes := Diff(old, DefaultOrigin()); len(changes) != 3 || slices.ContainsFunc(changes, func(c Change) bool { return c.Live }) {
		t.Errorf("%+v", changes)
	}
}
