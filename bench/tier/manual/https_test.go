package manual

import (
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"weir/bench/fixture/testca"
)

const (
	httpsPage = "docs/https.md"
	proxyPage = "docs/proxy.md"
)

func httpsLogged(m *Machine, p *Process, text string) {
	m.Helper()
	m.Eventually("the log says "+text, func() error {
		if !strings.Contains(p.Log(), text) {
			return fmt.Errorf("it has:\n%s", p.Log())
		}
		return nil
	})
}

func httpsListen(m *Machine, address string) net.Listener {
	ln, err := net.Listen("tcp", address)
	m.Must(err)
	return ln
}

func TestHTTPSWithOwnCertificates(t *testing.T) {
	On(t, httpsPage, func(m *Machine) {
		m.Keys()
		const live = "/etc/letsencrypt/live/tv.example.com"
		m.Sh(`echo "weir:x:$(id -g):" >>/etc/group; mkdir -p /etc/letsencrypt/renewal-hooks/deploy ` + live)
		certbot := "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=tv -addext subjectAltName=DNS:tv.example.com " +
			"-out " + live + "/fullchain.pem -keyout " + live + "/privkey.pem 2>/dev/null"
		play := "curl -fsS -i --cacert " + live + "/fullchain.pem https://tv.example.com/playlist.m3u"
		m.Sh(certbot)
		m.Run(m.Block("sh", "renewal-hooks"))
		m.Contains(m.Sh("stat -c %a /etc/weir/privkey.pem"), "640")
		own := m.Block("yaml", "cert_file")
		node := m.Serve(own, "public: true")
		m.Get("http://tv.example.com:8090/playlist.m3u", "#EXTM3U")
		wantStatus(m, "http://tv.example.com/", 0)
		m.Contains(m.Sh(play), "HTTP/2 200", "#EXTM3U")

		m.Sh(certbot + "; /etc/letsencrypt/renewal-hooks/deploy/weir")
		m.Must(syscall.Kill(node.PID, syscall.SIGHUP))
		httpsLogged(m, node, "reload: applied")
		m.Contains(m.Sh(play), "#EXTM3U")

		if out, code := m.Try("curl -sS --cacert " + live + "/fullchain.pem --resolve radio.example.com:443:127.0.0.1 https://radio.example.com/"); code == 0 {
			m.Errorf("a name without a certificate works: %s", out)
		}
		httpsLogged(m, node, "value=radio.example.com")
		m.Contains(m.Check("edge", m.Section("edge", own, `edge: {tls: {listen: ":443"}}`), "origins: [http://origin1:8080]", "cluster: {secret_file: /etc/weir/cluster.key}", "steering: {public: https://edge1.example.com}"),
			"certificates for tv.example.com, and none for edge1.example.com")
		node.Stop(syscall.SIGKILL)

		m.Serve(own, m.Block("yaml", "http3: true"), "public: true", "ports: {http: none}")
		wantStatus(m, "http://tv.example.com:8090/", 0)
		m.Contains(m.Sh(play), `h3=":443"; ma=86400`)
	})
}

func TestServeWithADomain(t *testing.T) {
	On(t, httpsPage, func(m *Machine) {
		ca := testca.Start(m, testca.Options{Dial: new(net.Dialer).DialContext})
		m.Write("ca.yaml", fmt.Sprintf("edge: {tls: {acme: {ca: %s, ca_file: %s}}}", ca.URL, ca.CAFile))
		command := "weir serve --domain tv.example.com --config ca.yaml"
		ca.Away.Store(true)
		node := m.Start(command)
		site, code, _ := strings.Cut(m.greeted(node), "/#login=")
		m.Contains(site, "https://tv.example.com:9180")
		m.Contains(node.Log(), "you accept the authority's terms")
		httpsLogged(m, node, "no certificate from the CA")
		m.Get("http://127.0.0.1:9180/-/ready", "tv.example.com has no certificate yet")
		statusSays(m, "tv.example.com has no certificate yet")
		ca.Away.Store(false)
		httpsLogged(m, node, "certificate in force")
		if strings.Contains(node.Log(), "email") {
			m.Error("it asks for an email address")
		}

		laptop := m.Host("edge2")
		laptop.Sh("export CURL_CA_BUNDLE=" + ca.RootFile)
		login := laptop.Sh(`curl -fsS ` + site + `/api/v1/login -H 'Content-Type: application/json' -d '{"code": "` + code + `"}' | jq -j .token`)
		m.Contains(laptop.Sh(`curl -fsS -H "Authorization: Bearer `+login+`" `+site+`/api/v1/node`), `"https://tv.example.com"`, `"rtmps://tv.example.com:1936"`)
		laptop.refuses("curl -fsS "+site+"/api/v1/channels", "401")
		laptop.refuses("curl -fsS "+site+"/metrics", "401")
		laptop.refuses("curl -fsS http://tv.example.com:9180/")
		laptop.Sh("WEIR_ADMIN=" + site + " WEIR_TOKEN=" + login + " WEIR_CA=" + ca.RootFile + " weir publisher add studio news")
		m.Contains(m.Sh("weir login"), site+"/#login=")

		// The certificate is kept, and publishers get it too.
		node.Stop(syscall.SIGKILL)
		ca.Away.Store(true)
		node = m.Start(command + " --public")
		m.Contains(laptop.Sh("curl -fsS https://tv.example.com/playlist.m3u"), "#EXTM3U")
		m.Contains(laptop.Sh("curl -fsS http://tv.example.com:8090/playlist.m3u"), "http://tv.example.com:8090/guide.xml") // as apps have stored it
		conn, err := tls.Dial("tcp", "tv.example.com:1936", &tls.Config{RootCAs: ca.Roots})
		m.Must(err)
		m.Must(conn.Close())
		if n := ca.Orders.Load(); n != 1 {
			m.Errorf("%d orders", n)
		}

		// With a certificate of the operator's own, here a wildcard, none is ordered.
		node.Stop(syscall.SIGTERM)
		m.Sh(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=own -addext 'subjectAltName=DNS:*.example.com' -keyout own.key -out own.pem`)
		m.Write("own.yaml", "domain: tv.example.com\nedge: {tls: {cert_file: own.pem, key_file: own.key}}")
		node = m.Start("weir serve --config own.yaml --public --state own")
		m.Contains(m.greeted(node), site+"/#login=")
		m.Contains(laptop.Sh("curl -fsS --cacert own.pem https://tv.example.com/playlist.m3u "+site+"/-/ready"), "#EXTM3U", `"ready"`)
		m.Get("http://127.0.0.1:9180/api/v1/node", `"https://tv.example.com"`, `"rtmps://tv.example.com:1936"`)
	})
}
