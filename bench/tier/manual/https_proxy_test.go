package manual

import (
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

const (
	proxyHost  = "https://tv.example.com"
	proxyAdmin = "https://admin.example.com"
)

// The recipe for nginx serves viewers and operators, at the root and below a path, also with nginx's own limit of 1 MiB.
func TestProxyNginx(t *testing.T) {
	On(t, proxyPage, func(m *Machine) {
		tier.Need(m, "nginx")
		p := behindProxy(m)
		m.Sh(`mount -t tmpfs tmpfs /etc/ssl; mkdir -p /etc/ssl/example.com /var/lib/nginx /var/log/nginx
openssl req -config /dev/null -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=example.com \
	-addext 'subjectAltName=DNS:*.example.com' -keyout /etc/ssl/example.com/privkey.pem -out ca.pem
cp ca.pem /etc/ssl/example.com/fullchain.pem`)
		m.Write("nginx.conf", "user root; daemon off; pid /run/nginx.pid; events {} http { include /run/desk/weir.conf; }")
		const start = "nginx -c /run/desk/nginx.conf"

		m.Save(m.Block("nginx", "upstream"), "weir.conf")
		nginx := m.Start(start)
		p.logIn()
		p.upload("sintel")
		p.watch(proxyHost)
		nginx.Stop(syscall.SIGTERM)

		m.Save(m.Block("nginx", "/tv/"), "path.conf")
		m.Sh(`sed -i -e 's|location / { proxy_pass http://weir; }|include /run/desk/path.conf;|' -e /client_max_body_size/d weir.conf`)
		nginx = m.Start(start)
		p.moveTo(proxyHost + "/tv")
		p.upload("spring")
		p.watch(proxyHost + "/tv")
		nginx.Stop(syscall.SIGTERM)
		if log := m.Sh("cat /var/log/nginx/*"); strings.Contains(log, "lips") || strings.Contains(log, p.link) {
			m.Errorf("nginx has logged a password or a link:\n%s", log)
		}

		// With nothing but proxy_pass, nginx names neither the host nor the viewer.
		m.Write("weir.conf", "server { listen 80; location /tv/ { proxy_pass http://127.0.0.1:8090/; } }")
		m.Sh("sed -i /trusted_proxies/d " + serveConfig)
		m.Start(start)
		p.reload()
		m.Get("http://tv.example.com/tv"+p.link, "\n"+proxyHost+"/tv"+p.link+"/live/news/")
		m.Get("http://127.0.0.1:8090"+p.link, "\nhttp://127.0.0.1:8090"+p.link+"/live/news/")
	})
}

// So does the recipe for Caddy, which gets a limit on the way.
func TestProxyCaddy(t *testing.T) {
	On(t, proxyPage, func(m *Machine) {
		tier.Need(m, "caddy")
		p := behindProxy(m)
		// The machine has no way to a public authority, so Caddy is its own.
		m.Write("Caddyfile", "{\nlocal_certs\nskip_install_trust\nadmin off\nstorage file_system /run/desk/caddy\n}\nimport weir.caddy\n")
		m.Sh("ln -s caddy/pki/authorities/local/root.crt ca.pem")
		const start = "caddy run --config Caddyfile"

		m.Save(m.Block("caddyfile", "admin.example.com"), "weir.caddy")
		caddy := m.Start(start)
		p.logIn()
		p.upload("sintel")
		p.watch(proxyHost)
		caddy.Stop(syscall.SIGKILL)

		m.Save(m.Block("caddyfile", "handle_path"), "path.caddy")
		m.Sh(`sed -i -e 's|reverse_proxy 127.0.0.1:8090|import path.caddy|' -e 's|reverse_proxy 127.0.0.1:9180|request_body {\nmax_size 300KB\n}\n&|' weir.caddy`)
		m.Start(start)
		p.moveTo(proxyHost + "/tv")
		p.upload("spring")
		p.watch(proxyHost + "/tv")
	})
}

// A proxied is a weir serve with the page's config, a channel and a subscriber. Its proxy's authority is in ca.pem.
type proxied struct {
	*Machine
	link    string // the subscriber's, without the site
	browser *chromium.Page
}

const (
	proxiedPassword = "tu%2Flips" // a proxy must not decode it
	proxiedToken    = `-H "Authorization: Bearer $(cat /var/lib/weir/keys/admin.token)"`
)

func behindProxy(m *Machine) *proxied {
	m.Save(m.Block("yaml", "public_url"), serveConfig)
	m.Sh(`printf '  xtream: {serve: true}\norigin: {catalog: {max_age: 1s}, encoder: {hardware: "off"}}\n' >> ` + serveConfig)
	m.Start("weir serve --config " + serveConfig)
	m.Sh("weir channel add news --input test:160x90@5")
	added := m.Sh(`curl -fsS -X PUT ` + proxiedToken + ` -d '{"password": "tu/lips", "packages": ["all"]}' http://127.0.0.1:9180/api/v1/subscribers/ann`)
	p := &proxied{Machine: m, link: regexp.MustCompile(`/s/\w+`).FindString(added)}
	m.Contains(m.Sh("weir subscribers add bob --packages all"), proxyHost+"/s/")
	m.smallFilm("small.mp4", 2)
	for name, size := range map[string]int{"sintel": 1 << 20, "spring": 3 << 20} { // a free box makes them large, and not slow
		m.Sh(fmt.Sprintf(`{ cat small.mp4; xxd -r -p <<<%08x; printf free; head -c %d /dev/urandom; } > %s.mp4`, size+8, size, name))
	}
	return p
}

// curl returns a command that trusts the proxy.
func (p *proxied) curl(args string) string { return "curl -sS --cacert /run/desk/ca.pem " + args }

// awaitProxy waits until the proxy passes requests on for both its names.
func (p *proxied) awaitProxy() {
	for _, url := range []string{proxyAdmin + "/-/healthy", proxyHost + "/"} {
		p.Eventually("the proxy", func() error {
			out, _ := p.Try(p.curl("-o /dev/null -w 'TLS %{ssl_verify_result}, exit %{exitcode}' " + url))
			return missingFrom(out, "TLS 0, exit 0")
		})
	}
}

func (p *proxied) reload() {
	p.Sh(`curl -fsS -X POST ` + proxiedToken + ` http://127.0.0.1:9180/-/reload`)
}

func (p *proxied) moveTo(site string) {
	p.Sh("sed -i 's|public_url: .*|public_url: " + site + "|' " + serveConfig)
	p.reload()
	p.awaitProxy()
}

// logIn opens the operator's page, which shows a stranger nothing.
func (p *proxied) logIn() {
	p.awaitProxy()
	for _, path := range []string{"subscribers", "channels"} {
		p.Contains(p.Sh(p.curl("-w ' status %{http_code}' "+proxyAdmin+"/api/v1/"+path)), "status 401")
	}
	p.Sh("export WEIR_CA=/run/desk/ca.pem")
	link := strings.TrimSpace(p.Run(p.Block("sh", "weir login --admin")))
	p.Contains(link, proxyAdmin+"/#login=")
	p.browser = chromium.Visit(p.T, link, chromedp.IgnoreCertErrors)
	p.browser.Shows("news")
}

// upload adds a video by the command, and the same file under another name by the page.
func (p *proxied) upload(name string) {
	p.Sh("weir vod add " + name + ".mp4 --admin " + proxyAdmin + " --admin-token /var/lib/weir/keys/admin.token")
	b := p.browser
	b.Go(proxyAdmin + "/#/videos")
	b.Click("Upload videos")
	b.Choose("Files", "/run/desk/"+name+".mp4")
	b.Value("Name")
	b.Fill("Name", name+"-by-page")
	b.Click("Upload")
	p.Eventually("the page's upload", func() error { return missingFrom(p.Sh("weir vod list"), name+"-by-page") })
}

var absoluteURL = regexp.MustCompile(`https?://[^\s"<]+`)

// follow checks that each URL in a text begins with site, and that it leads to a response.
func (p *proxied) follow(site, text string) {
	p.Helper()
	urls := absoluteURL.FindAllString(text, -1)
	if len(urls) == 0 {
		p.Fatalf("there is no URL in %s", text)
	}
	for _, url := range urls {
		url = strings.NewReplacer("&amp;", "&", `\u0026`, "&").Replace(url)
		if !strings.HasPrefix(url, site+"/") {
			p.Errorf("%s does not begin with %s", url, site)
		} else if !strings.Contains(url, "{utc}") {
			// An endless stream ends with its pipe.
			out, _ := p.Try(p.curl("-L -D header '" + url + "' 2>/dev/null | head -c 1 >/dev/null; cat header"))
			p.Contains(url+" responds with "+out, "HTTP/2 200")
		}
	}
}

// watch uses every kind of URL that weir hands out: as apps, as FFmpeg and as a browser.
func (p *proxied) watch(site string) {
	get := func(path string) string { return p.Sh(p.curl("-f '" + site + path + "'")) }
	for _, want := range [][2]string{{"", "/vod/sintel/"}, {"/live/news/index.mpd", "<MPD"}} {
		p.Eventually("the titles", func() error {
			out, _ := p.Try(p.curl(site + p.link + want[0]))
			return missingFrom(out, want[1])
		})
	}
	const login = "?username=ann&password=" + proxiedPassword
	for _, path := range []string{p.link, p.link + "/lineup.json", p.link + "/discover.json", "/get.php" + login, "/get.php" + login + "&output=m3u8"} {
		p.follow(site, get(path))
	}
	for _, path := range regexp.MustCompile(`"(?:url|poster)":"(/[^"]+)"`).FindAllStringSubmatch(get(p.link+"/catalog.json"), -1) {
		p.follow(site, site+p.link+path[1])
	}
	p.follow(site, regexp.MustCompile(`<UTCTiming[^>]*value="http[^>]*>`).FindString(get(p.link+"/live/news/index.mpd")))
	p.Contains(get("/player_api.php"+login), `"url":"tv.example.com"`, `"server_protocol":"https"`, `"port":"443"`)
	p.follow(site, p.Sh(p.curl(`-f `+proxiedToken+` -d '{"channel": "news"}' `+proxyAdmin+"/api/v1/links")))
	catchUp := p.Sh(p.curl("-o /dev/null -w '%{redirect_url}' " + site + p.link + "/news/timeshift_rel-4.m3u8"))
	p.Contains(catchUp, site+p.link+"/live/news/@")
	p.playsFilm(site+p.link+"/vod/sintel/index.m3u8", 2)

	// weir sees the viewer's address, and a viewer cannot claim another.
	p.Sh(p.curl("--interface 10.0.0.1 -H 'X-Forwarded-For: 192.0.2.1' " + site + p.link + "/live/news/index.m3u8"))
	var sessions string
	p.Eventually("the viewer's session", func() error {
		sessions = p.Sh(`curl -fsS ` + proxiedToken + ` http://127.0.0.1:9180/api/v1/sessions`)
		return missingFrom(sessions, "10.0.0.1")
	})
	if strings.Contains(sessions, "192.0.2.1") {
		p.Errorf("the sessions are %s", sessions)
	}

	b := p.browser
	b.Go(site)
	b.Fill("Name", "ann")
	b.Fill("Password", "tu/lips")
	b.Click("Log in")
	b.Holds(`document.querySelector('.poster img')?.naturalWidth > 0`)
	b.Click("Account")
	b.Click("Log out")
	b.Shows("Log in to watch")
	b.Go(site + p.link)
	b.Holds(fmt.Sprintf(`location.href === %q`, site+"/play/"))
	b.Holds(`(document.querySelector('a[href$="/live/news"]').click(), true)`)
	b.Holds(fmt.Sprintf(`location.href === %q`, site+"/play/live/news"))
	b.Plays()
}
