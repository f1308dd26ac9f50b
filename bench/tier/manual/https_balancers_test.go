package manual

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
)

// balancedViewer returns the config of edges that want tokens, and a function with which the viewer at 10.0.0.4 asks
// for the channel, with a token that is bound to an address. It returns the status and the body.
func balancedViewer(m *Machine) (config string, ask func(base, address string, flags ...string) string) {
	m.Origin()
	m.Channel("news")
	m.Sh("weir token keygen --alg HS256 --id k1 --out k1")
	return "tokens: {keys: [{id: k1, alg: HS256, file: k1.secret}]}", func(base, address string, flags ...string) string {
		out, _ := m.Host("origin2").Try(fmt.Sprintf(`curl -s --cacert /run/desk/tv.pem -w 'status %%{http_code}' %s "%s/t/$(weir token sign --alg HS256 --id k1 `+
			`--key /run/desk/k1.secret --path /live/ --ip %s)/live/news/index.m3u8"`, strings.Join(flags, " "), base, address))
		return out
	}
}

// Behind HAProxy an edge sees the viewer's address, a viewer cannot claim another, and a restart costs no request.
func TestBalancersProxyProtocol(t *testing.T) {
	On(t, proxyPage, func(m *Machine) {
		tokens, ask := balancedViewer(m)
		m.Sh("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=edge -addext subjectAltName=DNS:edge -keyout tv.key -out tv.pem")
		config := m.Block("yaml", "proxy_protocol")
		m.Contains(m.Check("serve", config), "listen: :9180")
		var edges []*Process
		for _, host := range []string{"edge2", "edge3"} {
			edges = append(edges, m.Host(host).Edge(m.Section("edge", config), tokens,
				`tls: {listen: ":443", cert_file: tv.pem, key_file: tv.key}`, `admin: {listen: ":9180", token_file: admin.token}`))
		}
		m.Save(m.Block("haproxy", ""), "haproxy.cfg")
		balancer := m.Start("haproxy -f haproxy.cfg")
		m.Eventually("HAProxy", func() error { return balancedStatus(ask("https://edge", "10.0.0.4"), 200) })
		m.Contains(ask("https://edge", "10.0.0.1"), "status 403", "address")
		m.Contains(ask("http://edge2:8090", "10.0.0.4"), "status 200")
		m.Contains(ask("http://edge2:8090", "10.0.0.4", "--haproxy-protocol"), "status 400")
		m.Sh("curl -sf --haproxy-protocol -o /dev/null -X OPTIONS http://edge2:8090/live/news/index.m3u8; ! curl -s http://edge2:8090/")
		m.Get("http://edge2:9180/metrics", `listener="viewers",protocol="proxy"} 1`, `listener="viewers",protocol="no_proxy"} 1`)
		m.Contains(edges[0].Log(), "name the load balancer in proxy_protocol", "take its address out of proxy_protocol")

		m.Must(syscall.Kill(edges[0].PID, syscall.SIGTERM))
		for after := 0; after < 4; {
			m.Must(balancedStatus(ask("https://edge", "10.0.0.4"), 200))
			if _, ended := edges[0].Ended(); ended {
				after++
			}
		}
		m.Contains(balancer.Log(), "edge2 is DOWN, reason: Layer7 wrong status, code: 503")
	})
}

func TestBalancersHTTPProxy(t *testing.T) {
	On(t, proxyPage, func(m *Machine) {
		tokens, ask := balancedViewer(m)
		m.Host("edge2").Edge(m.Section("edge", m.Block("yaml", "trusted_proxies"), "edge: {clients: {trusted_proxies: [10.0.0.1]}}"), tokens)
		m.Sh("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=tv -addext subjectAltName=DNS:tv.example.com -keyout tv.key -out tv.pem")
		changes := strings.NewReplacer("127.0.0.1:8090", "edge2:8090", "/etc/ssl/example.com/fullchain.pem", "tv.pem", "/etc/ssl/example.com/privkey.pem", "tv.key")
		m.Sh("mkdir -p /var/lib/nginx /var/log/nginx")
		m.Write("nginx.conf", "user root; pid /run/nginx.pid; events {} http {\n"+changes.Replace(m.Block("nginx", "upstream").Text)+"}")
		m.Sh("nginx -c /run/desk/nginx.conf")
		m.Eventually("nginx", func() error { return balancedStatus(ask(proxyHost, "10.0.0.4"), 200) })
		for _, base := range []string{proxyHost, "http://edge2:8090"} {
			m.Contains(ask(base, "192.0.2.1", "-H 'X-Forwarded-For: 192.0.2.1'"), "status 403", "address")
		}
	})
}

func balancedStatus(answer string, want int) error {
	if !strings.HasSuffix(answer, fmt.Sprint("status ", want)) {
		return fmt.Errorf("want status %d: %s", want, answer)
	}
	return nil
}
