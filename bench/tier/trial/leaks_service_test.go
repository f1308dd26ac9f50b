package trial

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/keyserver"
	"weir/bench/fixture/testport"
	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
	"weir/internal/protocol/subscriber"
)

const (
	hiddenTitles = "hidden titles"
	customers    = "customers' data"
)

// A plantedService has a pair of origins, an edge and an encoder, with every feature that needs a secret.
type plantedService struct {
	*testing.T
	dir      string
	first    *machine
	roles    map[*machine]string
	needles  []needle
	outside  string // the host and port of all servers that are not weir
	origin   string // the URL at which caches fetch
	readOnly string // a token
	cdnKey   string // a pull key
	copies   string // the directory for those of snapshots
}

// plant returns a new value that belongs to a row of the table.
func (s *plantedService) plant(row string) string {
	return s.note(row, fmt.Sprintf("planted%02dx%sx%s", len(s.needles), regexp.MustCompile(`\W`).ReplaceAllString(strings.ToLower(row), ""), "0123456789abcdef"))
}

// note adds a value that weir has made.
func (s *plantedService) note(row, value string) string {
	s.Helper()
	if len(value) < 10 || secret.Named(row) == nil && row != hiddenTitles {
		s.Fatalf("%q is too short, or %s is no row of the table", value, row)
	}
	for _, n := range s.needles {
		if n.value == value {
			return value
		}
	}
	s.needles = append(s.needles, newNeedle(row, value))
	return value
}

// file writes a file beside the first machine's config, and returns its path.
func (s *plantedService) file(name, format string, args ...any) string {
	file := filepath.Join(s.first.dir, name)
	must(s, os.WriteFile(file, fmt.Appendf(nil, format+"\n", args...), 0o600))
	return file
}

func (s *plantedService) weir(args ...string) string {
	s.Helper()
	return s.first.run(binary, args...)
}

func newPlantedService(t *testing.T) *plantedService {
	s := &plantedService{T: t, dir: t.TempDir(), copies: t.TempDir(), roles: map[*machine]string{}}
	s.first = s.machine(api.PartOrigin)
	s.configure()
	s.first.start()
	s.first.ready()
	s.addTitles()
	s.addPeople()
	for _, role := range []string{api.PartOrigin, api.PartEdge, api.PartEncoder} {
		m := s.machine(role)
		invitation := s.note("invitations", s.weir("invite", role, "--address=127.0.0.1"))
		m.run(binary, append([]string{"join", invitation, "--name=joined-" + role, "--no-start"}, m.args[1:]...)...)
		m.start()
		m.ready()
	}
	s.first.asAdmin().await("GET /cluster", `{"members": [{"state": "alive"}, {"state": "alive"}, {"state": "alive"}]}`)
	s.harvest()
	s.weir("secret", "replace", "links", "--yes")
	s.weir("secret", "replace", "watermarks")
	return s
}

func (s *plantedService) machine(role string) *machine {
	m := newMachine(s.T, filepath.Join(s.dir, fmt.Sprint(role, len(s.roles))))
	m.args = append(m.args, "--log-level=debug", "--https="+testport.Loopback(s, 1)())
	s.roles[m] = role
	return m
}

// serveOutside starts the partner, the DRM vendor and a server that refuses all else, and repeats what it was asked.
func (s *plantedService) serveOutside() (certificate, key string) {
	const logins = "providers' logins"
	mux, inStream, inLogo := http.NewServeMux(), s.plant(logins), s.plant(logins)
	mux.Handle("/speke", new(keyserver.Server))
	mux.HandleFunc("/list.m3u", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "#EXTM3U\n#EXTINF:-1 tvg-logo=\"http://%s/logo.png?token=%s\",Partner\nhttp://%[1]s/ann/%[3]s/1.ts\n", r.Host, inLogo, inStream)
	})
	mux.HandleFunc("/epg.xml", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `<tv><channel id="paid"><display-name>paid</display-name><icon src="%[1]s"/><url>%[1]s</url></channel>
			<programme channel="paid" start="%s" stop="%s"><title>Final</title><icon src="%[1]s"/><image>%[1]s</image></programme></tv>`,
			"http://"+r.Host+"/a.png?"+r.URL.RawQuery, time.Now().UTC().Format("200601021504"), time.Now().UTC().Add(time.Hour).Format("200601021504"))
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { http.Error(w, r.RequestURI, http.StatusForbidden) })
	server := httptest.NewServer(mux)
	s.Cleanup(server.Close)
	s.outside = server.Listener.Addr().String()

	withTLS := httptest.NewTLSServer(nil)
	withTLS.Close()
	own := withTLS.TLS.Certificates[0]
	private, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	must(s, err)
	s.note("certificates' keys", string(private[len(private)-30:]))
	return s.file("tv.crt", "%s", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate[0]})),
		s.file("tv.key", "%s", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
}

func (s *plantedService) configure() {
	certificate, key := s.serveOutside()
	s.origin = "http://" + testport.Loopback(s, 1)()
	s.readOnly, s.cdnKey = s.plant("scripts' tokens"), s.plant(api.SecretPull)
	s.note("DRM vendor's keys", keyserver.Authorization)
	const others, bucket = "other origins' credentials", "[default]\naws_access_key_id = weir\naws_secret_access_key = %s"
	s.file("weir.yaml", `
edge:
  drain: {delay: 0s, timeout: 2s}
  xtream: {serve: true}
  admin: {tokens_file: %[3]q}
  issue: {clients_file: %q}
  tls: {cert_file: %q, key_file: %q, ticket_key_file: %q}
  tokens: {keys: [{id: shop, alg: HS256, file: %q}]}
  hooks: {events: "http://%[1]s/events", secret_file: %[9]q}
  routes:
    - {name: files, paths: [/files/], origins: ["http://%[1]s"], origin_key_file: %[10]q, origin_headers: {X-Key: %[11]s}}
origin:
  listen: %[2]s
  catalog: {max_age: 1s}
  encoder: {hardware: "off", capacity: 1000}
  channels: {defaults: {preset: ultrafast, stall: 10m, dvr: 0s}}
  ingest: {keys_file: %[12]q}
  drm: {key_server: {url: "http://%[1]s/speke?key=%[13]s", header_file: %[14]q}}
  backups:
    dir: %[15]q
    same_disk: true
    s3: {bucket: copies, endpoint: "http://%[1]s", region: here, credentials_file: %[16]q}`,
		s.outside, strings.TrimPrefix(s.origin, "http://"),
		s.file("admin.tokens", "viewer %s read-only\nbilling %s", s.readOnly, s.plant("scripts' tokens")),
		s.file("clients", "site %s path=/live/", s.plant("scripts' tokens")),
		certificate, key, s.file("tickets", "%s", s.plant("certificates' keys")),
		s.file("shop.key", "raw:%s", s.plant("tokens' keys")), s.file("hooks", "%s", s.plant("hooks' secret")),
		s.file("route.key", "%s", s.plant(others)), s.plant(others),
		s.file("publishers", "studio %s *", s.plant("stream keys")),
		s.plant("DRM vendor's keys"), s.file("vendor", keyserver.Authorization),
		s.copies, s.file("s3", bucket, s.plant("buckets' credentials")))
}

func (s *plantedService) addTitles() {
	const logins = "providers' logins"
	at := "http://" + s.outside
	pull := filepath.Join(s.first.state, "keys", "pull.key")
	keys, err := os.ReadFile(pull)
	must(s, err)
	must(s, os.WriteFile(pull, fmt.Appendf(keys, "cdn %s\n", s.cdnKey), 0o600))
	s.first.asAdmin().reload()
	s.weir("channel", "add", "marked", "--input=test:160x90@10", "--watermark", "--yes")
	s.weir("channel", "add", "paid", "--input=test:160x90@10")
	s.weir("channel", "set", "paid", fmt.Sprintf("outputs=rtmp://%s/live/%s", s.outside, s.plant("outputs' keys")))
	s.weir("encryption", "set", "cbcs", "--channel=paid")
	s.weir("channel", "add", "camera", fmt.Sprintf("--input=http://admin:%s@%s/cam/%s.ts", s.plant(logins), s.outside, s.plant(logins)))
	s.weir("source", "add", "partner", at+"/list.m3u?password="+s.plant(logins), "--no-epg")

	hidden := s.plant(hiddenTitles)
	s.weir("channel", "add", hidden, "--input=test:160x90@10")
	s.weir("catalog", "set", "channel", hidden, "--hidden", "--title="+s.plant(hiddenTitles), "--tag="+s.plant(hiddenTitles))
	s.weir("encryption", "set", "aes-128", "--channel="+hidden)
	s.weir("rights", "set", "--channel="+hidden, "--free")
	clip := filepath.Join(s.TempDir(), s.plant(hiddenTitles)+".mp4")
	must(s, exec.Command("ffmpeg", "-f", "lavfi", "-i", "testsrc2=s=160x90:r=10:d=2", "-pix_fmt", "yuv420p", clip).Run())
	s.weir("vod", "add", clip)
	s.weir("catalog", "set", "film", strings.TrimSuffix(filepath.Base(clip), ".mp4"), "--hidden", "--series="+s.plant(hiddenTitles))

	s.weir("settings", "set", "catalog.guide="+at+"/epg.xml?password="+s.plant(logins), "quality.caps="+hidden+":480p",
		"alerts.to="+at+"/hook/"+s.plant("alerts' recipients"), "alerts.heartbeat="+at+"/beat/"+s.plant("alerts' recipients"))
	s.weir("settings", "set", fmt.Sprintf("cdn.providers={name: spare, kind: weir, host: cdn.invalid, use: \"off\", key: %s, pull_key: %s}",
		s.plant("CDNs' keys"), s.plant("CDNs' keys")))
}

func (c apiClient) reload() {
	c.base = c.admin
	c.expect("POST /-/reload", "", `{}`)
}

func (s *plantedService) addPeople() {
	admin := s.first.asAdmin()
	s.note("operators' passwords", operatorPassword)
	s.weir("operators", "add", "carol")
	var publisher api.Publisher
	must(s, json.Unmarshal(admin.expect("POST /publishers", `{"name": "truck", "channels": ["*"]}`, `{}`), &publisher))
	s.note("stream keys", publisher.Secret)
	link := s.addCustomer(s.plant(customers), s.plant(customers))
	s.note(api.SecretSubscribers, strings.TrimPrefix(link, subscriber.LinkPrefix))
	admin.expect("POST /links", fmt.Sprintf(`{"channel": "marked", "subject": %q}`, s.plant(customers)), `{}`)

	recovery := s.weir("snapshots", "key", "show")
	s.note("recovery key", regexp.MustCompile(`AGE-SECRET-KEY-\w+`).FindString(recovery))
	s.weir("snapshots", "key", "confirm", s.file("recovery.key", "%s", recovery))
}

// addCustomer adds a subscriber who has watched on a device, and has named a profile like it. It returns their link.
func (s *plantedService) addCustomer(name, device string) string {
	var made api.Subscriber
	request := fmt.Sprintf(`{"password": %q}`, s.plant(api.SecretSubscribers))
	must(s, json.Unmarshal(s.first.asAdmin().expect("PUT /subscribers/"+name, request, `{}`), &made))
	link := s.first.pathOf(made.Link)
	s.first.asViewer(link).await("GET /profiles", `{"has_pin": false}`)
	s.first.asViewer(link).expect("POST /profiles", fmt.Sprintf(`{"name": %q}`, device[:20]), `{}`)
	s.note(customers, device[:20])
	s.first.until(name+" to have a playback", func() bool {
		s.play(s.first.view+link+"/live/marked/index.m3u8", "User-Agent", device+"/1.0")
		activity, _ := s.first.asAdmin().send("GET /subscribers/"+name+"/activity", "")
		return strings.Contains(string(activity), device[:20])
	})
	return link
}

// play requests a playlist, the last that it names, and so on. It returns all bodies.
func (s *plantedService) play(url string, fields ...string) []byte {
	text := s.fetch(url, fields...)
	lines := regexp.MustCompile(`(?m)^[^#\s]+`).FindAllString(string(text), -1)
	if !strings.Contains(url, ".m3u8") || !strings.Contains(string(text), "#EXTM3U") || lines == nil {
		return text
	}
	return append(text, s.play(url[:strings.LastIndexByte(url, '/')+1]+lines[len(lines)-1], fields...)...)
}

// harvest notes the secrets that the machines have made.
func (s *plantedService) harvest() {
	for m := range s.roles {
		files := filesIn(m.state)
		for name, row := range map[string]string{
			"keys/links.pem": api.SecretLinks, "keys/subscribers.secret": api.SecretSubscribers, "origin/drm.secret": api.SecretContent,
			"keys/pull.key": api.SecretPull, "keys/cluster.key": api.SecretCluster, "keys/peer.key": api.SecretPair, "keys/admin.token": api.SecretAdmin,
			"keys/encoder.key": "stream keys", "edge/secrets.key": "ledger of secrets",
		} {
			if block, _ := pem.Decode(files[name]); block != nil {
				s.note(row, string(block.Bytes[36:68])) // the scalar of a key of P-256
			} else if word := regexp.MustCompile(`\w{32,}`).Find(files[name]); word != nil {
				s.note(row, string(word))
			}
		}
		var keys struct {
			Service []byte `json:"service_key"`
			Own     []byte `json:"own_key"`
		}
		must(s, json.Unmarshal(files["keys/membership.json"], &keys))
		s.note("machine's key", string(keys.Own))
		if keys.Service != nil {
			s.note(api.SecretService, string(keys.Service))
		}
		for name, text := range files {
			if strings.HasPrefix(name, "edge/history-keys/") {
				s.note(customers, strings.TrimSpace(string(text)))
			}
		}
	}
	for _, key := range s.first.watermarkKeys() {
		s.note(api.SecretWatermarks, string(key.Codes[:]))
		s.note(api.SecretWatermarks, string(key.Pictures[:]))
	}
	for _, r := range s.first.records() {
		for _, hash := range regexp.MustCompile(`[\w+/]{40,}`).FindAll(r.Value, -1) {
			if r.Kind == "operator" {
				s.note("operators' passwords", string(hash))
			}
		}
	}
}
