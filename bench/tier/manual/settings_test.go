package manual

import (
	"fmt"
	"net"
	"syscall"
	"testing"

	"weir/bench/fixture/testca"
)

func TestChangeTheSettingsOfARunningService(t *testing.T) {
	On(t, "docs/settings.md", func(m *Machine) {
		ca := testca.Start(m, testca.Options{Dial: new(net.Dialer).DialContext})
		m.Sh(fmt.Sprintf(`echo 'edge: {tls: {acme: {ca: "%s", ca_file: "%s"}}}' >weir.yaml`, ca.URL, ca.CAFile))
		const command = "weir serve --public --config weir.yaml"
		serve := m.Start(command)
		m.greeted(serve)
		m.Contains(m.Run(m.Block("sh", "settings unset")), "7d", "iptv.example", "--public (read-only)")
		m.refuses("weir settings set public=false", "--public sets it")
		m.Contains(m.Run(m.Block("sh", "settings export")), "dvr: 7d")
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
		m.Run(m.Block("sh", "domain="))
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
