package install

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"weir/bench/fixture/testca"
	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
	"weir/bench/tier/manual"
)

// The first screen of README.md leads from a checkout to a channel that plays.
func TestTheReadmeLeadsToTheDemo(t *testing.T) {
	install, run := manual.Use(t, "README.md", "sh", "apt install"), manual.Use(t, "README.md", "sh", "weir demo")
	// Not in parallel: the demo gives up if FFmpeg cannot encode its three renditions in time.
	m := Boot(t)
	// The machine has no Go. Deb has run make package on the host, and this make hands over the result.
	m.Copy(Deb(t), "/srv/")
	m.Run(`make() { [ "$*" = package ] && mkdir dist && cp /srv/*.deb dist; }` + "\n" + install)
	m.Start("exec >demo.out\n" + run)
	plays(m, strings.TrimSpace(m.Await(`grep '^ffplay ' demo.out | cut -d' ' -f2`)))
	says(t, m.Run(`curl -fsS "$(grep -om1 'http://[^ ]*' demo.out)"`), "/play/files/", "/start.js")
}

// A reader with a browser on another machine follows docs/quickstart.md, and then turns HTTPS on. Each time the channel
// plays in their own site, and weir has opened no other ports than the pages name.
func TestTheQuickstartLeadsToAPageThatPlays(t *testing.T) {
	tier.Long(t)
	const quickstart, https = "docs/quickstart.md", "docs/https.md"
	use := func(page, language, hint string) string { return manual.Use(t, page, language, hint) }
	install, push, status := use(quickstart, "sh", "apt install"), use(quickstart, "sh", "ffmpeg"), use(quickstart, "sh", "weir status")
	domain, own := use(https, "sh", "Turn on HTTPS"), use(https, "yaml", "cert_file")
	t.Parallel()
	tier.Need(t, "nft")
	m := withReader(t)
	m.Run("ip link add eth0 up type bridge; ip addr add 10.0.0.1/24 dev eth0")
	ca := standInForLetsEncrypt(t, m)
	opens := func(named string, want ...string) {
		t.Helper()
		open := strings.Fields(m.Run(`ss -Hltun | awk '$5 !~ /^127\./ {sub(/.*:/, "", $5); print $1 "/" $5}' | sort -u`))
		if !slices.Equal(open, want) {
			t.Errorf("other machines can reach %v", open)
		}
		for _, port := range open {
			says(t, named, " "+port[len("tcp/"):]+" ")
		}
	}
	text := manual.Read(t, quickstart).Prose
	_, steps, _ := strings.Cut(text, "\n## 2. Go live\n")
	steps, _, _ = strings.Cut(steps, "\n## ")

	var key string
	link := loginLink.FindString(typed(m, install))
	if !t.Run("HTTP", func(t *testing.T) {
		m := &Machine{t, m.pid}
		p := browse(t, m, link, nil, "127.0.0.1:9180", "10.0.0.1:8090") // the first is the tunnel
		p.Shows("Logged in as")
		clicks, copied := regexp.MustCompile(`(choose|Copy|and) \*\*(.+?)\*\*`).FindAllStringSubmatch(steps, -1), map[string]string{}
		if len(clicks) > 5 {
			t.Errorf("%d clicks until the channel plays", len(clicks))
		}
		for i, click := range clicks {
			if click[1] == "choose" {
				p.Click(click[2])
			} else {
				copied[click[2]] = p.Value(click[2])
			}
			if i == 0 {
				p.Holds(`document.activeElement.name === 'title'`)
				p.Keys("News")
			}
		}
		key = copied["Stream key"]
		if copied["Server"] != "rtmp://10.0.0.1:1935/live" {
			t.Fatalf("OBS is given %v", copied)
		}
		refused(m, "KEY=not-the-key\n"+push)
		m.Await("journalctl -u weir | grep 'WARN.*refused.*key'")
		m.Start("KEY=" + key + "\n" + push)
		p.Plays()
		p.embed("http://10.0.0.1:8090")
		says(t, typed(m, status), "1 live")
	}) {
		return
	}
	opens(text, "tcp/1935", "tcp/8081", "tcp/8090", "udp/9710")
	says(t, refused(m, "sudo -u reader cat /var/lib/weir/keys/admin.token"), "Permission denied")
	says(t, m.Run("stat -c '%U %a' /var/lib/weir/keys/{admin.token,links.pem,pull.key} | uniq -c"), "3 weir 600\n")

	// One key corrects the URLs of viewers and encoders.
	typed(m, regexp.MustCompile("sudo weir settings set public_url[^`]*").FindString(text))
	says(t, m.Await("(weir status || true) | grep -A1 http://tv.example.com:8090"), "rtmp://tv.example.com:1935")
	m.Run("weir settings unset public_url")

	link = loginLink.FindString(typed(m, domain))
	m.Await("curl -fsS https://tv.example.com/play/")
	m.Start("KEY=" + key + "\n" + strings.Replace(push, "rtmp://tv.example.com", "rtmps://tv.example.com:1936", 1))
	t.Run("HTTPS", func(t *testing.T) {
		p := browse(t, &Machine{t, m.pid}, link, ca, "tv.example.com:9180", "tv.example.com:443")
		p.Click("Channels")
		p.Click("News")
		p.Plays()
		p.embed("https://tv.example.com")
	})
	opens(text+manual.Read(t, https).Prose, "tcp/1935", "tcp/1936", "tcp/443", "tcp/80", "tcp/8081", "tcp/8090", "tcp/9180", "udp/9710")

	m.Write("/etc/weir/weir.yaml", own)
	m.Run(`cd /etc/weir; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=own \
			-addext subjectAltName=DNS:tv.example.com -keyout privkey.pem -out fullchain.pem
		chmod g+r privkey.pem; systemctl restart weir
		openssl s_client -connect tv.example.com:443 </dev/null | grep 'subject=CN *= *own'
		curl -fsS --cacert fullchain.pem https://tv.example.com/play/`)
	if n := ca.Orders.Load(); n != 1 {
		t.Errorf("%d certificates were ordered", n)
	}
}

var loginLink = regexp.MustCompile(`http\S+#login=\S+`)

// withReader boots a machine with the package in the directory of a user who has sudo, and for whom /etc/weir is closed.
func withReader(t *testing.T) *Machine {
	m := Boot(t)
	m.Run("useradd -m -d /srv/reader reader && echo 'reader ALL=NOPASSWD: ALL' >/etc/sudoers.d/reader")
	m.Copy(Deb(t), "/srv/reader/")
	const dropIns = "/etc/systemd/system/weir.service.d"
	m.Run("mkdir -p " + dropIns)
	m.Write(dropIns+"/test.conf", "[Service]\nEnvironment="+tier.IgnoreMachineKey+"=1\n")
	return m
}

// typed runs a block as that user.
func typed(m *Machine, block string) string {
	m.t.Helper()
	m.Write("/srv/reader/block", block)
	return m.Run("cd /srv/reader && runuser -u reader -- bash -euo pipefail block")
}

// standInForLetsEncrypt makes a test CA what the machine takes for Let's Encrypt, by its hosts file and trust store.
func standInForLetsEncrypt(t *testing.T, m *Machine) *testca.CA {
	const name = "acme-v02.api.letsencrypt.org"
	ca := testca.Start(t, testca.Options{Dial: m.Dial, Listener: m.Listen("127.0.0.1:0")})
	m.Copy(ca.CAFile, "/usr/local/share/ca-certificates/api.crt")
	m.Copy(ca.RootFile, "/usr/local/share/ca-certificates/root.crt")
	m.Run(`printf '127.0.0.1 tv.example.com\n127.0.0.2 ` + name + `\n' >>/etc/hosts
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=front -addext subjectAltName=DNS:` + name + ` \
			-keyout /run/front.key -out /usr/local/share/ca-certificates/front.crt
		cat /usr/local/share/ca-certificates/*.crt >>/etc/ssl/certs/ca-certificates.crt`)
	cert, err := tls.LoadX509KeyPair(m.Path("/usr/local/share/ca-certificates/front.crt"), m.Path("/run/front.key"))
	if err != nil {
		t.Fatal(err)
	}
	front := &httptest.Server{
		Listener: m.Listen("127.0.0.2:14000"), TLS: &tls.Config{Certificates: []tls.Certificate{cert}},
		Config: &http.Server{Handler: http.RedirectHandler(ca.URL, http.StatusFound)},
	}
	front.StartTLS()
	t.Cleanup(front.Close)
	// The edge takes port 443 of all the machine's addresses, so the machine's packet filter leads the CA's elsewhere.
	host(t, "", "nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", m.pid), "nft",
		"table ip ca { chain out { type nat hook output priority -100; ip daddr 127.0.0.2 tcp dport 443 dnat to 127.0.0.2:14000; }; }")
	return ca
}

// A browser has the operator's page open, and can visit the operator's own site.
type browser struct {
	*chromium.Page
	t    *testing.T
	m    *Machine
	site chan string // the site's next page
}

// browse opens a link. The browser reaches nothing but the site, and these addresses, which lead to the machine. With a
// ca, the site has HTTPS.
func browse(t *testing.T, m *Machine, link string, ca *testca.CA, addresses ...string) browser {
	pages := make(chan string, 1)
	mux := http.NewServeMux()
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<!doctype html>", <-pages) })
	site := httptest.NewUnstartedServer(mux)
	t.Cleanup(site.Close)
	var names, trusted string
	if ca == nil {
		site.Start()
	} else {
		site.StartTLS()
		// Chromium has no flag for another root, so it is given the key of weir's issuer, once that has been verified.
		conn, err := m.Dial(t.Context(), "tcp", "127.0.0.1:443")
		if err != nil {
			t.Fatal(err)
		}
		weir := tls.Client(conn, &tls.Config{ServerName: "tv.example.com", RootCAs: ca.Roots})
		defer weir.Close()
		if err := weir.Handshake(); err != nil {
			t.Fatal(err)
		}
		pin := func(key []byte) string {
			sum := sha256.Sum256(key)
			return base64.StdEncoding.EncodeToString(sum[:])
		}
		trusted = pin(site.Certificate().RawSubjectPublicKeyInfo) + "," + pin(weir.ConnectionState().VerifiedChains[0][1].RawSubjectPublicKeyInfo)
	}
	for _, a := range addresses {
		names += fmt.Sprintf("MAP %s %s, ", a, leadInto(t, m, strings.Replace(a, "tv.example.com", "10.0.0.1", 1)))
	}
	names += fmt.Sprintf("MAP www.site.example %s, MAP * ~NOTFOUND", site.Listener.Addr())
	return browser{chromium.Visit(t, link, chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules", names),
		chromedp.Flag("ignore-certificate-errors-spki-list", trusted),
		chromedp.Flag("disable-site-isolation-trials", true), // so that the script of embed reaches the iframe
	), t, m, pages}
}

// embed makes a link to the channel that the page shows, and plays its embed code in the site.
func (p browser) embed(viewers string) {
	p.Click("Make a link")
	p.Click("Make the link")
	says(p.t, p.Value("Player page"), viewers+"/play/live/news?token=")
	says(p.t, p.m.Run("curl -fsS "+p.Value("HLS URL")), "RESOLUTION=640x360")
	p.site <- p.Value("Embed code")
	const report = `if (window === top) addEventListener('message', ({data}) => { window.video = data; });
		else setInterval(v => (v = document.querySelector('video')) &&
			parent.postMessage({width: v.videoWidth, frames: v.getVideoPlaybackQuality().totalVideoFrames}, '*'), 100);`
	if _, err := chromedp.Call(p.Tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: report}); err != nil {
		p.t.Fatal(err)
	}
	p.Allow(viewers)
	scheme, _, _ := strings.Cut(viewers, ":")
	p.Go(scheme + "://www.site.example/")
	p.Holds(`window.video?.width === 640 && video.frames > 50`)
}

// leadInto returns an address of the host whose connections go on to an address of the machine.
func leadInto(t *testing.T, m *Machine, address string) net.Addr {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	go relay(ln, func() (net.Conn, error) { return m.Dial(t.Context(), "tcp", address) })
	return ln.Addr()
}
