package config

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func loadACME(t *testing.T, yaml string) (*Edge, Problems, error) {
	t.Helper()
	dir := write(t, "edge.yaml", "origins: [http://127.0.0.1:8080]\n"+yaml, "cluster.key", "0123456789abcdef0123\n", "junk", "no base64, and no PEM!\n")
	return LoadEdge(filepath.Join(dir, "edge.yaml"))
}

func acmeWith(keys string) string {
	return "tls: {listen: ':443', acme: {email: ops@example.com, agree_terms: true, " + keys + "}}\n"
}

func TestACMEMistakesAreNamed(t *testing.T) {
	f := func(yaml, want string) {
		t.Helper()
		if _, _, err := loadACME(t, yaml); err == nil || len(problems(t, err)) != 1 || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v\nwant one problem with %q", err, want)
		}
	}
	f("tls: {listen: ':443', acme: {names: [a.example], email: ops@example.com, dir: d}}", "tls.acme.agree_terms: must be true")
	f("tls: {listen: ':443', acme: {names: [a.example], agree_terms: true, dir: d}}", "tls.acme.email: is missing")
	f("tls: {listen: ':443', acme: {names: [a.example], email: ops, agree_terms: true, dir: d}}", "not an email address")
	f("tls: {acme: {names: [a.example], email: ops@example.com, agree_terms: true, dir: d}}", "give tls.listen")
	f(acmeWith("names: [a.example]"), "tls.acme.dir: is missing")
	f(acmeWith("dir: d, names: ['*.example.com']"), "wildcard")
	f(acmeWith("dir: d, names: [192.0.2.1]"), "is an address")
	f(acmeWith("dir: d, names: ['https://a.example']"), "without scheme or port")
	f(acmeWith("dir: d, names: [../a]"), "not a DNS name")
	f(acmeWith("dir: d, names: [bücher.example]"), "xn--bcher-kva.example")
	f(acmeWith("dir: d, names: [a.example, A.example.]"), "listed twice")
	f(acmeWith("dir: d, names: [a.example], ca: 'http://ca.example/dir'"), "an https URL")
	f(acmeWith("dir: d, names: [a.example], ca_file: junk"), "tls.acme.ca_file")
	f(acmeWith("dir: d, names: [a.example], eab_key_id: k"), "both eab_key_id and eab_key_file")
	f(acmeWith("dir: d, names: [a.example], eab_key_id: k, eab_key_file: junk"), "tls.acme.eab_key_file")
	f(acmeWith("dir: d, names: [a.example]")+"cluster: {join: ['127.0.0.1:7947'], bind: '127.0.0.1:7946', peers: '127.0.0.1:8091'}", "needs cluster.secret_file")
}

func TestACMEWarnings(t *testing.T) {
	f := func(yaml, want string) {
		t.Helper()
		_, warnings, err := loadACME(t, yaml)
		if err != nil || (want == "") != (len(warnings) == 0) || !strings.Contains(warnings.Error(), want) {
			t.Errorf("got %v, %v\nwant %q", warnings, err, want)
		}
	}
	const cluster = "cluster: {secret_file: cluster.key, state_dir: state}\n"
	f(acmeWith("names: [a.example]")+cluster, "")
	f(acmeWith("names: [a.example]")+"cluster: {secret_file: cluster.key}", "tls.acme.dir: is not given")
	f(acmeWith("names: [a.example]")+cluster+"steering: {public: 'https://A.example:8443'}", "drop the port 8443")
	f(acmeWith("names: [a.example]")+cluster+"steering: {public: 'https://A.Example.'}", "")
	f(acmeWith("dir: d, names: [a.example]")+"share_port: true", "join the processes in a cluster")
	f(acmeWith("names: [a.example]")+cluster+"share_port: true\nname: a", "")
	f(acmeWith("names: [a.example]")+cluster+"steering: {public: 'https://b.example'}", "certificates for a.example, and none for b.example")
}

// ACME comes and goes by a restart, and until then the node keeps the certificates that it has.
func TestACMEBeginsWithARestart(t *testing.T) {
	files, one, two := DefaultEdge(), DefaultEdge(), DefaultEdge()
	files.TLS.Listen, files.TLS.CertFile = ":443", "a.pem"
	one.TLS.Listen, one.TLS.ACME.Names = ":443", []string{"a.example"}
	two.TLS.Listen, two.TLS.ACME.Names = ":443", []string{"a.example", "b.example"}
	if live, restart := Split(Diff(files, one)); len(live) > 0 || len(restart) != 2 {
		t.Errorf("from files to ACME: live %v, restart %v", live, restart)
	}
	if live, _ := Split(Diff(one, two)); !slices.Equal(live, []string{"tls.acme.names"}) {
		t.Errorf("one more name: live %v", live)
	}
}

// An operator who starts from the files in deploy is warned of nothing that they did not write.
func TestManualsRaiseNoWarning(t *testing.T) {
	if _, warnings, err := LoadOrigin("../../deploy/origin.yaml"); err != nil || len(warnings) > 0 {
		t.Errorf("origin.yaml: %v, %v", warnings, err)
	}
	if _, warnings, err := LoadEdge("../../deploy/edge.yaml"); err != nil || len(warnings) > 0 {
		t.Errorf("edge.yaml: %v, %v", warnings, err)
	}
}
