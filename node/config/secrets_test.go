package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A cluster whose secret is about to change has a file of several lines; what
// it cannot mean is told by line, and never with a secret.
func TestClusterSecrets(t *testing.T) {
	good := func(text string, want ...string) {
		t.Helper()
		if got, err := ParseClusterSecrets("f", []byte(text)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
	good("0123456789abcdef\n", "0123456789abcdef")
	good("# now\nedges 0123456789abcdef\n\n# soon\n0123456789abcdeg # x\n", "0123456789abcdef", "0123456789abcdeg")
	bad := func(text, want string) {
		t.Helper()
		if got, err := ParseClusterSecrets("f", []byte(text)); err == nil || got != nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "0123") {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
	bad("# none\n", "no secret")
	bad("0123456789abcde\n", "f:1")
	bad("0123456789abcdef\na b 0123456789abcdeg\n", "f:2")
	bad("0123456789abcdef\n0123456789abcdef\n", "f:2")
	bad("0123456789abcdea\n0123456789abcdeb\n0123456789abcdec\n0123456789abcded\n0123456789abcdee\n", "f:5")
}

// A seed is an address, or a name of SRV records, which bring their ports.
func TestSeeds(t *testing.T) {
	f := func(s string, ok bool) {
		t.Helper()
		if err := checkSeed(s); (err == nil) != ok {
			t.Errorf("%q: %v", s, err)
		}
	}
	f("edge2.example:7946", true)
	f("[2001:db8::2]:7946", true)
	f("_gossip._tcp.edges.example", true)
	f("_gossip._udp.weir.default.svc.cluster.local", true)
	f("_gossip._tcp.edges.example:7946", false)
	f("_gossip._sctp.edges.example", false)
	f("_gossip._tcp.", false)
	f("_gossip.edges.example", false)
	f("edge2.example", false)
}

// A secret that everybody on the machine may read is worth a warning, and no
// more: the operator may know why.
func TestReadableSecretIsWarnedOf(t *testing.T) {
	dir := write(t, "origin.yaml", "admin: {token_file: t}\n", "t", "0123456789abcdef\n")
	if err := os.Chmod(filepath.Join(dir, "t"), 0o644); err != nil {
		t.Fatal(err)
	}
	_, warn, err := LoadOrigin(filepath.Join(dir, "origin.yaml"))
	if err != nil || len(warn) != 1 || warn[0].Key != "admin.token_file" || warn[0].Line != 1 || !strings.Contains(warn[0].Text, "chmod o-rwx") {
		t.Error(err, warn)
	}
}

// An edge without a cluster keeps its revocations, links and certificates there.
func TestAStateDirectoryNeedsNoCluster(t *testing.T) {
	f := func(cluster string, warnings int) {
		t.Helper()
		dir := write(t, "edge.yaml", "origins: [http://o:1]\ncluster: {"+cluster+"}\n")
		_, warn, err := LoadEdge(filepath.Join(dir, "edge.yaml"))
		n := 0
		for _, p := range warn {
			if p.Key == "cluster.state_dir" {
				n++
			}
		}
		if err != nil || n != warnings {
			t.Errorf("%s: %v, %v", cluster, err, warn)
		}
	}
	f("state_dir: s", 0)
	f("state_dir: s, bind: 127.0.0.1:7946, peers: 127.0.0.1:8091, join: [_gossip._tcp.edges.example]", 0)
}
