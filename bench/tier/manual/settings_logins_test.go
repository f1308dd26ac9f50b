package manual

import (
	"regexp"
	"strings"
	"testing"
)

// An operator with a token of their own changes an origin through an edge, by HTTPS with a private CA.
func TestTheAdminListener(t *testing.T) {
	On(t, "docs/logins.md", func(m *Machine) {
		m.Sh(`mkdir -p /etc/weir && cd /etc/weir && openssl rand -hex 32 | tee admin.token > origin-admin.token &&
			openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=origin1 -addext subjectAltName=DNS:origin1 -keyout admin.key -out admin.crt &&
			cp admin.crt ca.crt && cd -`)
		m.Run(m.Block("sh", "admin.keys"))
		named, login := m.Block("yaml", "tokens_file"), m.Block("sh", "weir login")
		m.Check("serve", named)
		m.Save(Read(m, nodesPage).Block(m, "yaml", "origin_ca_file"), "/etc/weir/edge.yaml")
		m.Sh("printf '%s\\n' '" + strings.TrimPrefix(m.Merged(m.Section("edge", named)), "admin:") + "' 'origins: [http://origin1:8080]' >> /etc/weir/edge.yaml")
		m.Start("weir edge --public --config /etc/weir/edge.yaml")
		m.Contains(m.Run(login), "http://127.0.0.1:9190/#login=")
		m.Save(Read(m, "docs/reference/admin-access.md").Block(m, "yaml", "cert_file"), "/etc/weir/origin.yaml")
		m.Sh("printf 'ingest: {require_key: true}\\nstore: {dir: /tmp/store, keep_free: 16MiB}\\n' >> /etc/weir/origin.yaml")
		m.Start("weir origin --public --config /etc/weir/origin.yaml")
		m.Contains(m.Run(login), "https://origin1:9180/#login=")

		const as = `WEIR_ADMIN=http://127.0.0.1:9190 WEIR_TOKEN=$(awk '$1 == "%s" {print $2}' /etc/weir/admin.keys) weir publisher add studio news`
		out, _ := m.Try(strings.Replace(as, "%s", "grafana", 1))
		m.Contains(out, "read-only")
		m.Sh(strings.Replace(as, "%s", "shop", 1))
		refusal := m.Sh("curl -sS http://127.0.0.1:9190/api/v1/changes")
		m.Contains(refusal, "admin.trust_local")
		changes := m.getAs("/etc/weir/admin.token", "http://127.0.0.1:9190/api/v1/changes")
		m.Contains(changes, `"by": "shop"`, `"via": "admin"`, `"object": "studio"`)

		m.Sh("echo 'a walk by the river' > password.txt")
		add := m.Block("sh", "weir operators add")
		add.Text = strings.TrimSpace(add.Text) + " < password.txt"
		m.Contains(m.Run(add), "carol can log in")
		const logIn = `curl -sS -H 'Content-Type: application/json' -d '{"name": "carol", "password": "a walk by the river"}' http://127.0.0.1:9190/api/v1/login`
		m.Contains(m.Sh(logIn), "weir-login.")
		m.Sh("echo 'another long password' | weir operators set carol --password --read-only")
		m.Contains(m.Sh(logIn), "wrong_password")
		m.Contains(m.Sh("weir operators list"), "carol", "read-only")

		const direct = "weir publisher list --admin-token /etc/weir/admin.token --admin "
		m.Contains(m.Sh(direct+"https://origin1:9180 --admin-ca /etc/weir/ca.crt"), "studio")
		m.Contains(m.Sh(direct+"http://origin1:9180"), "studio") // this machine, by its address
		out, _ = m.Try("env -u WEIR_CA " + direct + "https://origin1:9180")
		m.Contains(out, "name its CA by --admin-ca")
		out, _ = m.Host("edge2").Try(direct + "http://origin1:9180")
		m.Contains(out, "HTTP request to an HTTPS server")
	})
}

// The operator of a server without a screen opens the link of weir login on their own computer.
func TestALoginLinkForAnotherMachine(t *testing.T) {
	On(t, "docs/logins.md", func(m *Machine) {
		m.greeted(m.Serve(regexp.MustCompile("ports: {admin[^`]+").FindString(m.Page.Prose)))
		site, code, _ := strings.Cut(strings.TrimSpace(m.Sh("weir login 2>/dev/null")), "/#login=")
		logIn := `curl -sS -H 'Content-Type: application/json' -d '{"code": "` + code + `"}' ` + site + "/api/v1/login"
		m.Contains(m.Host("edge2").Sh(logIn), "weir-login.")
		m.Contains(m.Sh("weir login 2>&1"), "http://127.0.0.1:9180/#login=")
	})
}

// getAs returns the body of a GET with the admin token in a file.
func (m *Machine) getAs(tokenFile, url string) string {
	m.Helper()
	return m.Sh(`curl -fsS -H "Authorization: Bearer $(cat ` + tokenFile + `)" '` + url + `'`)
}
