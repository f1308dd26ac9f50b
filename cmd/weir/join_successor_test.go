package main

import (
	"crypto/tls"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// configWithCertificate returns a config file whose certificate for tv.example.com has a common name.
func configWithCertificate(m *member, name, more string) string {
	dir := m.TempDir()
	m.must(exec.Command("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN="+name,
		"-addext", "subjectAltName=DNS:tv.example.com", "-keyout", dir+"/tls.key", "-out", dir+"/tls.pem").Run())
	file := filepath.Join(dir, "weir.yaml")
	m.must(os.WriteFile(file, []byte("edge: {tls: {cert_file: tls.pem, key_file: tls.key}}\n"+more), 0o600))
	return file
}

func (m *member) certificate() string {
	conn, err := tls.Dial("tcp", m.address("viewers_tls"), &tls.Config{InsecureSkipVerify: true})
	m.must(err)
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0].Subject.CommonName
}

// The first machine is lost. The edge gets the other origin's certificate, and follows the config that it has inherited.
func TestTheSecondOriginSucceedsTheFirstMachine(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "openssl")
	const anyPort = "--https=127.0.0.1:0"
	first, second := newMember(t), newMember(t)
	first.start("serve", anyPort, "--config", configWithCertificate(first, "former", "public: true"))
	second.start("join", first.invite("origin"), anyPort, "--name", "origin2", "--config", configWithCertificate(second, "renewed", ""))
	edge := newMember(t).start("join", first.invite("edge"), anyPort)
	second.until("in_sync", func() string { return second.get("admin", "/-/ready") })
	edge.until("former", edge.certificate)
	var listed api.Membership
	first.must(json.Unmarshal([]byte(first.do("machines", "--json")), &listed))

	first.kill()
	second.says("origin2 has the service's config", "leave", listed.Self, "--force")
	edge.until("renewed", edge.certificate)
	edge.serves("/playlist.m3u", "#EXTM3U")

	file := filepath.Join(second.state, "keys", "inherited.yaml")
	text, err := os.ReadFile(file)
	second.must(err)
	second.must(os.WriteFile(file, []byte(strings.Replace(string(text), `public: "true"`, "public: false", 1)), 0o600))
	second.must(second.cmd.Process.Signal(syscall.SIGHUP))
	edge.serves("/playlist.m3u", "token_missing")
	second.serves("/playlist.m3u", "token_missing")
}
