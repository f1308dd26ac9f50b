package manual

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/testca"
)

const servePage = "docs/serve.md"

// greeted waits for the greeting of weir serve, and returns its login link.
func (m *Machine) greeted(p *Process) string {
	m.Helper()
	httpsLogged(m, p, "#login=")
	return regexp.MustCompile(`http\S+#login=\S+`).FindString(p.Log())
}

// refuses runs commands that must fail with these words.
func (s *Shell) refuses(script string, want ...string) {
	s.m.Helper()
	out, code := s.Try(script)
	s.m.Contains(out, want...)
	if code == 0 {
		s.m.Errorf("%s\nshould have failed, and printed:\n%s", script, out)
	}
}

// answers waits until a URL gets a response with that status and text.
func (m *Machine) answers(address string, status int, text string) {
	m.Helper()
	m.Eventually(address, func() error {
		if got, body := m.Fetch(address); got != status || !strings.Contains(body, text) {
			return fmt.Errorf("want %d with %q, got %d: %.500s", status, text, got, body)
		}
		return nil
	})
}

const pushLive = `ffmpeg -v error -re -f lavfi -i testsrc=s=160x90:r=10 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 10 -f flv `

// A service is what an operator has made on a weir serve, and must not lose.
type service struct {
	m             *Machine
	key           string // of the channel news
	good, revoked string // tokens
}

// newService makes one, by commands that find the node on /var/lib/weir by themselves.
func newService(m *Machine) *service {
	m.Helper()
	link := func(subject string) string {
		hls := m.Sh(`curl -fsS -H "Authorization: Bearer $(cat /var/lib/weir/keys/admin.token)" 127.0.0.1:9180/api/v1/links \
			-d '{"all": true, "subject": "` + subject + `"}' | jq -r .urls.m3u`)
		return regexp.MustCompile(`ey[\w.-]+`).FindString(hls)
	}
	s := &service{m, strings.TrimSpace(m.Sh("weir publisher add studio news --json | jq -er .secret")), link("ann"), link("bob")}
	m.smallFilm("sintel.mp4", 2)
	m.Sh("weir vod add sintel.mp4; weir channel add lobby --input test:160x90 --ladder 240p; weir token revoke --subject bob")
	return s
}

// holds checks all of it at an edge, with a publisher that pushes to an origin.
func (s *service) holds(origin, edge string) {
	m := s.m
	m.Helper()
	m.answers(edge+"/t/"+s.good+"/vod/sintel/index.m3u8", 200, "#EXT-X-STREAM-INF")
	m.answers(edge+"/t/"+s.revoked+"/vod/sintel/index.m3u8", 403, "token_revoked")
	m.answers(edge+"/vod/sintel/index.m3u8", 403, "token_missing")
	push := m.Start(pushLive + "rtmp://" + origin + "/live/" + s.key)
	for _, channel := range []string{"lobby", "news"} {
		s.grows(edge + "/t/" + s.good + "/live/" + channel + "/index.m3u8")
	}
	push.Stop(syscall.SIGKILL)
}

// grows waits until a channel lists a segment that it did not have, and fetches that.
func (s *service) grows(multivariant string) {
	m := s.m
	m.Helper()
	last := func(list string) (address, text string) {
		text = m.Get(list, "#EXTM3U")
		uris := regexp.MustCompile(`(?m)^[^#\n].*`).FindAllString(text, -1)
		base, err := url.Parse(list)
		m.Must(err)
		if len(uris) == 0 {
			return "", text
		}
		next, err := base.Parse(uris[len(uris)-1])
		m.Must(err)
		return next.String(), text
	}
	rendition, _ := last(multivariant)
	was, _ := last(rendition)
	m.Eventually("a new segment of "+multivariant, func() error {
		is, text := last(rendition)
		if status, _ := m.Fetch(is); is == was || status != 200 {
			return fmt.Errorf("%s gets %d:\n%s", is, status, text)
		}
		return nil
	})
}

func TestServeFromAnEmptyDirectory(t *testing.T) {
	On(t, servePage, func(m *Machine) {
		m.Run(m.Block("sh", "weir serve\n"))
		node := m.Processes[0]
		site, code, _ := strings.Cut(m.greeted(node), "/#login=")
		m.Contains(node.Log(), "ssh -N -L 9180:127.0.0.1:9180", "viewers need a link", "/var/lib/weir")
		m.Contains(m.Sh(`curl -fsS `+site+`/api/v1/login -H 'Content-Type: application/json' -d '{"code": "`+code+`"}'`), `"token"`)

		// It is closed.
		m.answers("http://origin1:9180/", 0, "refused")
		origin := regexp.MustCompile(`origin_listen=(127.0.0.1:\d+)`).FindStringSubmatch(node.Log())[1]
		m.answers("http://"+origin+"/playlist.m3u", 403, "")
		m.refuses("timeout 60 " + pushLive + "rtmp://origin1/live/news")
		m.Contains(m.Sh("curl -sS -o /dev/null -w '%{http_code}' -X PUT -d x http://origin1:8081/ingest/news/0.ts"), "40")
		m.Contains(m.Sh("weir channel list --json | jq -c .channels"), "[]")

		s := newService(m)
		s.holds("origin1", "http://edge1:8090")
		m.Get("http://edge1:8090/play/", "<html")
		m.Get("http://127.0.0.1:9180/-/ready", `"store"`, `"origins"`)
		m.Get("http://127.0.0.1:9180/metrics", `weir_http_requests_total{code_class="2xx",listener="origin"`, `weir_http_requests_total{code_class="2xx",listener="viewers"`)
		config := m.getAs("/var/lib/weir/keys/admin.token", "http://127.0.0.1:9180/debug/config")
		m.Contains(config, "origin:")
		for secret := range strings.FieldsSeq(m.Sh("cd /var/lib/weir/keys; cat admin.token; cut -d' ' -f2 pull.key; sed -n 2p links.pem")) {
			if strings.Contains(node.Log(), secret) || strings.Contains(config, secret) {
				m.Errorf("a secret of %d characters is shown", len(secret))
			}
		}

		// Another user can look, and learns how to read personal data and to change something.
		m.Contains(m.Sh("sudo -u nobody weir viewers --json"), `"edges"`)
		m.Contains(m.Sh("weir token revoked"), "bob")
		m.refuses("sudo -u nobody weir token revoked", "run it with sudo")
		m.refuses("sudo -u nobody weir channel stop lobby", "run it with sudo")

		m.refuses("weir serve --http 8000", "another weir serve uses the state directory /var/lib/weir")
		m.refuses("weir serve --state second --admin 0 --ingest 0 --rtmp none --srt none", "address already in use", "--http PORT, or ports.http", "ss -ltnp")

		// All of it survives the loss of the disk, by a backup.
		m.Contains(m.Run(m.Block("sh", "weir backup")), "/var/lib/weir is backed up")
		node.Stop(syscall.SIGKILL)
		m.Sh("rm -r /var/lib/weir")
		m.Run(m.Block("sh", "weir restore"))
		m.Start("weir serve")
		s.holds("origin1", "http://edge1:8090")
	})
}

func TestServeAsAnOrdinaryUser(t *testing.T) {
	On(t, servePage, func(m *Machine) {
		m.Sh("install -d -o nobody /run/ann; export HOME=/run/ann; unset XDG_STATE_HOME; echo 'origin: {encoder: {ffmpeg: /missing}}' >/run/ann/weir.yaml")
		m.refuses("sudo -u nobody weir serve --state /run/desk/weir", "--state DIR", "install -d -m 750 -o nobody")
		m.refuses("sudo -u nobody weir serve --http 80", "--http PORT", "setcap")
		node := m.Start("sudo -u nobody weir serve --config /run/ann/weir.yaml")
		m.greeted(node)
		m.Contains(node.Log(), "/run/ann/.local/state/weir.", "FFmpeg is missing (/missing)", "apt-get install ffmpeg")
		m.Get("http://127.0.0.1:9180/-/ready", "FFmpeg is missing")
		m.Sh("sudo -u nobody weir publisher add studio news")
		m.refuses("weir serve --state /run/ann/.local/state/weir", "belongs to user nobody")

		// The package's token is not for whichever user has the port while the package's origin is stopped.
		m.Keys()
		m.Write("/etc/weir/origin.yaml", "admin: {token_file: admin.token}")
		m.refuses("weir publisher add other news", "found none")
	})
}

func TestServeWithADomain(t *testing.T) {
	On(t, servePage, func(m *Machine) {
		ca := testca.Start(m, testca.Options{Dial: new(net.Dialer).DialContext})
		m.Write("ca.yaml", fmt.Sprintf("edge: {tls: {acme: {ca: %s, ca_file: %s}}}", ca.URL, ca.CAFile))
		command := strings.TrimSpace(Use(m, servePage, "sh", "--domain")) + " --config ca.yaml"
		ca.Away.Store(true)
		node := m.Start(command)
		site, code, _ := strings.Cut(m.greeted(node), "/#login=")
		m.Contains(site, "https://tv.example.com:9180")
		m.Contains(node.Log(), "you accept the authority's terms")
		httpsLogged(m, node, "no certificate from the CA")
		m.Get("http://127.0.0.1:9180/-/ready", "tv.example.com has no certificate yet")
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

func TestServeReloadsBothSectionsOrNeither(t *testing.T) {
	On(t, servePage, func(m *Machine) {
		m.Save(m.Block("yaml", "public: true"), "/etc/weir/weir.yaml")
		m.Contains(m.Sh("weir check /etc/weir/weir.yaml; test ! -e /var/lib/weir"), "valid", "dvr: ")
		node := m.Start("weir serve --config /etc/weir/weir.yaml")
		m.Get("http://edge1:8000/live/news/index.m3u8", "#EXT-X-STREAM-INF")
		reload := func(edit, logged string) {
			m.Helper()
			m.Sh(fmt.Sprintf("sed -i '%s' /etc/weir/weir.yaml; kill -HUP %d", edit, node.PID))
			httpsLogged(m, node, logged)
		}
		reload(`s/^public: true/public: false/; s/news: {/news: {title: Nine, /; s/http: 8000/http: 8001/; $a\  clients: {rate: lots}`, "weir.yaml:11: edge.clients.rate")
		if strings.Contains(m.Get("http://edge1:8000/playlist.m3u", "news"), "Nine") {
			m.Error("a part of a wrong config is applied")
		}
		reload(`/lots/d`, "need a restart")
		m.Contains(node.Log(), "origin.channels.news.title", "edge.tokens.keys", "keys=[edge.listen]")
		m.answers("http://edge1:8000/playlist.m3u", 403, "token_missing")
		reload(`$a\state: /srv`, "only a restart can change it")
		m.Get("http://127.0.0.1:9180/metrics", `weir_node_reloads_total{result="applied"} 1`, `weir_node_reloads_total{result="refused"} 2`, "weir_node_pending_restart 1")
		m.Contains(m.Sh("sed -i /^state/d /etc/weir/weir.yaml; weir token verify --config /etc/weir/weir.yaml "+
			"$(weir token sign --key /var/lib/weir/keys/links.pem --path /live/)"), `"kid": "links"`)
	})
}

// One state directory gets a second edge and a second origin, and is then taken over by separate processes.
func TestTheStateOfServeGoesOnAsMachinesAreAdded(t *testing.T) {
	On(t, servePage, func(m *Machine) {
		block := func(hint string) Block { return m.Block("yaml", hint) }
		node := m.Start("weir serve")
		s := newService(m)
		m.Sh("mkdir -p /etc/weir; cd /etc/weir; umask 027; openssl rand -hex 32 >cluster.key; openssl rand -hex 32 >peer.key; cp /var/lib/weir/keys/{pull.key,links.pem,links.pub.pem,subscribers.secret} .; cd -")

		byHand := func(hint string) string { return Use(m, machinesPage, "yaml", hint) }
		node.Stop(syscall.SIGTERM)
		m.Write("/etc/weir/weir.yaml", byHand("origin2:8082"))
		node = m.Start("weir serve --config /etc/weir/weir.yaml")
		m.Keys()
		m.Write("edge2.yaml", strings.Replace(byHand("join:"), "/var/lib/weir", "/var/lib/edge2", 1)) // the hosts share their files
		edge2 := m.Host("edge2").Start("weir edge --config edge2.yaml")
		s.holds("origin1", "http://edge2:8090")
		m.answers("http://origin1:8080/vod/sintel/index.m3u8", 403, "")
		m.Contains(m.Sh("weir cluster status"), "edge2")
		edge2.Stop(syscall.SIGTERM)

		m.Write("origin2.yaml", byHand("origin1:8082"))
		origin2 := m.Host("origin2").Start("weir origin --config origin2.yaml --data /var/lib/origin2") // the hosts share their files
		m.Get("http://127.0.0.1:9180/-/ready", "in_sync")
		m.Eventually("origin2 has all", func() error {
			if out, _ := m.Host("origin2").Try("curl -sS 127.0.0.1:9180/-/ready; weir vod list --admin http://127.0.0.1:9180"); !strings.Contains(out, "in_sync") || !strings.Contains(out, "sintel") {
				return fmt.Errorf("it says %s", out)
			}
			return nil
		})
		s.holds("origin2", "http://edge1:8090")
		origin2.Stop(syscall.SIGTERM)
		node.Stop(syscall.SIGTERM)

		m.Save(block(`srt: {listen: ":9710"}`), "/etc/weir/origin.yaml")
		m.Save(block("origin_token_file"), "/etc/weir/edge.yaml")
		m.Start("weir origin --config /etc/weir/origin.yaml")
		m.Start("weir edge --config /etc/weir/edge.yaml")
		s.holds("origin1", "http://edge1:8090")
		m.Contains(m.getAs("/var/lib/weir/keys/admin.token", "http://127.0.0.1:9190/api/v1/links"), `"ann"`)
		m.Sh("weir backup copy; weir restore copy --data restored/origin; cmp {restored,/var/lib/weir}/keys/links.pem")
		m.Sh("weir channel stop lobby; weir token revoke --subject ann") // each finds its node and the token
		m.answers("http://edge1:8090/t/"+s.good+"/vod/sintel/index.m3u8", 403, "token_revoked")
	})
}

func TestServeJoinsAFleet(t *testing.T) {
	On(t, servePage, func(m *Machine) {
		node := m.Start("weir serve")
		s := newService(m)
		m.Write("database.url", pgserver.Start(m).URL)
		m.Write("/etc/weir/weir.yaml", "origin: {database_file: /run/desk/database.url}")
		m.Sh("chmod 600 database.url; weir store move --config /etc/weir/weir.yaml")
		node.Stop(syscall.SIGTERM)
		m.Start("weir serve --config /etc/weir/weir.yaml")
		s.holds("origin1", "http://edge1:8090")
		m.Contains(m.Sh("weir fleet status"), "-8083")
	})
}
