package manual

import (
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"weir/bench/fixture/testca"
)

const settingsPage = "docs/settings.md"

func TestChangeTheSettingsOfARunningService(t *testing.T) {
	On(t, settingsPage, func(m *Machine) {
		ca := testca.Start(m, testca.Options{Dial: new(net.Dialer).DialContext})
		m.Sh(fmt.Sprintf(`echo 'edge: {tls: {acme: {ca: "%s", ca_file: "%s"}}}' >weir.yaml`, ca.URL, ca.CAFile))
		const command = "weir serve --public --config weir.yaml"
		serve := m.Start(command)
		m.greeted(serve)
		m.Run(m.Block("sh", "settings set"))
		m.Sh("weir settings set catalog.guide=https://epg.example/guide.xml.gz 'encoder.source_hosts={host: iptv.example, connections: 2}'")
		m.Contains(m.Run(m.Block("sh", "settings unset")), "7d", "iptv.example", "--public (read-only)")
		m.refuses("weir settings set public=false", "--public sets it")
		m.Run(m.Block("sh", "settings export"))
		m.Contains(m.Sh("weir settings export --for origin"), "dvr: 7d")
		m.Contains(m.Sh("weir check settings.yaml"), "iptv.example")

		serves := func(name string) {
			m.Eventually("HTTPS at "+name, func() error {
				out, _ := m.Try(fmt.Sprintf("curl -sSi --cacert %s --connect-to ::127.0.0.1: https://%s/catalog/index.m3u", ca.RootFile, name))
				return missingFrom(out, "HTTP/2 ")
			})
		}
		other := httpsListen(m, ":443")
		m.refuses("weir settings set domain=tv.example.com", "domain: needs ports 80 and 443")
		other.Close()
		m.Sh("weir settings set domain=epg.example")
		serves("epg.example")
		m.Run(Read(m, httpsPage).Block(m, "sh", "domain="))
		serves("tv.example.com")
		m.Sh("curl -sS 127.0.0.1:8090")

		// A port that is taken at the next start keeps only the domain from being served.
		serve.Stop(syscall.SIGTERM)
		other = httpsListen(m, ":443")
		m.greeted(m.Start(command))
		m.answers("http://127.0.0.1:9180/-/ready", 200, "needs ports 80 and 443")
		other.Close()
		serves("tv.example.com")

		m.Sh("weir settings unset domain && weir settings set domain=tv.example.com") // while weir still has the ports
		serves("tv.example.com")
		m.Sh("weir settings unset domain")
		m.Eventually("port 443 closes", func() error {
			out, _ := m.Try("curl -s https://tv.example.com; echo code $?")
			return missingFrom(out, "code 7")
		})
		m.Sh("weir settings set domain=tv.example.com")
		serves("tv.example.com")
	})
}

func TestServeReloadsBothSectionsOrNeither(t *testing.T) {
	On(t, settingsPage, func(m *Machine) {
		m.Save(m.Block("yaml", "The config file"), "/etc/weir/weir.yaml")
		m.Sh("mount -t tmpfs tmpfs /srv; mkdir /srv/videos")
		m.Program("systemctl", `[ "$*" = "reload weir" ]`) // reload, below, sends the unit's signal
		m.Contains(m.Run(m.Block("sh", "Check and reload")), "valid", "dvr: ")
		m.Sh("test ! -e /var/lib/weir; sed -i '1a public: true' /etc/weir/weir.yaml")
		partnerServes(m, nil)
		node := m.Start("weir serve --config /etc/weir/weir.yaml")
		m.Get("http://edge1:8000/live/news/index.m3u8", "#EXT-X-STREAM-INF")
		reload := func(edit, logged string) {
			m.Helper()
			m.Sh(fmt.Sprintf("sed -i '%s' /etc/weir/weir.yaml; kill -HUP %d", edit, node.PID))
			httpsLogged(m, node, logged)
		}
		reload(`s/^public: true/public: false/; s/ news:/&\n      title: Nine/; s/http: 8000/http: 8001/; $a\  clients: {rate: lots}`, "weir.yaml:21: edge.clients.rate")
		if strings.Contains(m.Get("http://edge1:8000/playlist.m3u", "news"), "Nine") {
			m.Error("a part of a wrong config is applied")
		}
		reload(`/lots/d`, "need a restart")
		m.Contains(node.Log(), "origin.channels.news.title", "edge.tokens.keys", "keys=[edge.listen]")
		m.answers("http://edge1:8000/playlist.m3u", 403, "token_missing")
		reload(`s|^state: .*|state: /srv|`, "only a restart can change it")
		m.Get("http://127.0.0.1:9180/metrics", `weir_node_reloads_total{result="applied"} 1`, `weir_node_reloads_total{result="refused"} 2`, "weir_node_pending_restart 1")
		m.Contains(m.Sh("sed -i /^state/d /etc/weir/weir.yaml; weir token verify --config /etc/weir/weir.yaml "+
			"$(weir token sign --key /var/lib/weir/keys/links.pem --path /live/)"), `"kid": "links"`)
	})
}

func TestReplaceASecret(t *testing.T) {
	On(t, "docs/secrets.md", func(m *Machine) {
		m.Start("weir serve")
		m.Sh("weir secret replace pull")
		m.Contains(m.Run(m.Block("sh", "weir secret replace")), "pull.key", "links.pem", "subscribers.secret", " until ")
		m.Contains(m.Run(m.Block("sh", "weir secret end")), "links.pem")
	})
}
