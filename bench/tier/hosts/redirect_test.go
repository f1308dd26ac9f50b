package hosts

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"

	"weir/bench/tier"
	"weir/internal/transport/certificate"
)

// The operator has a wildcard certificate on the first machine. A join and one setting send viewers to a new edge, also
// those of Xtream URLs. They stay while the certificate is not for the edge's name.
func TestAJoinedEdgeTakesViewersUnderAWildcardCertificate(test *testing.T) {
	t := story(test)
	needHosts(t)
	s := newService(t)
	first, edge, v := s.machine("origin1"), s.machine("edge2"), s.newcomer("viewer")
	s.file("hosts", fmt.Sprintf("127.0.0.1 localhost\n%s tv.example.com origin1.example.com\n%s edge2.example.com edge2.example.net\n", first.addr, edge.addr))
	for _, m := range []*machine{first, edge, v.machine} {
		m.names = filepath.Join(s.dir, "hosts")
	}
	v.flags = []string{"--cacert", s.certify("*.example.com")}
	path := s.airNews(first, "domain: tv.example.com\nedge: {xtream: {serve: true}, tls: {cert_file: cert.pem, key_file: key.pem}}")
	edge.boot("join", first.invite("edge"), "--foreground")
	const site = "https://tv.example.com"
	v.comesTo(site, site+path)

	first.weir("settings", "set", "steering.host_pattern={name}.example.net")
	first.weir("cluster", "drain")
	first.reports("https://edge2.example.net is not reached: players refuse its certificate")
	must(t, v.startsAt(site, site+path))

	first.weir("settings", "set", "steering.host_pattern={name}.example.com")
	v.comesTo("https://edge2.example.com", site+path)
	var channels []struct {
		ID int `json:"stream_id"`
	}
	list, err := v.curl(site + "/player_api.php?action=get_live_streams&username=ann&password=" + password)
	must(t, err)
	must(t, json.Unmarshal([]byte(list), &channels))
	for _, form := range []string{"m3u8", "ts"} {
		v.comesTo("https://edge2.example.com", fmt.Sprintf("%s/live/ann/%s/%d.%s", site, password, channels[0].ID, form))
	}
}

// A viewer plays from the zone of their country. While its edge is behind a closed port, or dead, they play elsewhere.
func TestViewersStartInTheirCountryWhileItsEdgeIsReached(test *testing.T) {
	t := story(test)
	needHosts(t)
	s := newService(t)
	first, edge := s.machine("origin1"), s.machine("edge2")
	dutch, other := s.newcomer("dutch"), s.newcomer("other")
	link := first.url(s.airNews(first, fmt.Sprintf("edge: {tokens: {countries_file: %q}}", s.locate(dutch.addr, "NL"))))
	first.weir("settings", "set", "steering.zones={zone: ams, countries: [NL]}")
	here, there := first.url(""), edge.url("")
	dutch.comesTo(here, link)

	const closed = "tcp dport 8090 drop"
	must(t, rules(edge.host, closed))
	edge.boot("join", first.invite("edge"), "--foreground", "--zone", "ams")
	first.reports(there + " is not reached")
	must(t, dutch.startsAt(here, link))

	must(t, rules(edge.host))
	dutch.comesTo(there, link)
	must(t, other.startsAt(here, link))

	must(t, rules(edge.host, closed))
	first.reports("none go to edge2")
	must(t, dutch.startsAt(here, link))

	must(t, rules(edge.host))
	dutch.comesTo(there, link)
	must(t, edge.cmd.Process.Kill())
	dutch.comesTo(here, link)
}

// airNews starts the first machine with a tiny channel, and returns the path at which a subscriber plays it.
func (s *service) airNews(m *machine, config string) string {
	s.Helper()
	tier.Need(s, "ffmpeg")
	clip := filepath.Join(s.dir, "clip.mp4")
	const options = "-nostdin -v error -f lavfi -i testsrc2=size=160x90:rate=10 -t 20 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 10"
	must(s, run("ffmpeg", append(strings.Fields(options), clip)...))
	s.configure(m, fmt.Sprintf("%s\norigin: {channels: {news: {input: 'loop:%s'}}}\n", config, clip))
	m.boot("serve")
	return m.subscribe("ann") + "/live/news/index.m3u8"
}

// certify writes a self-signed cert.pem and its key.pem, and returns the path of the first.
func (s *service) certify(name string) string {
	s.Helper()
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 3, 0)}
	pair, err := certificate.New(template, nil)
	must(s, err)
	s.file("cert.pem", string(pair.CertPEM))
	s.file("key.pem", string(pair.KeyPEM))
	return filepath.Join(s.dir, "cert.pem")
}

// locate returns the path of a database that knows the country of one address.
func (s *service) locate(address, country string) string {
	s.Helper()
	db, err := mmdbwriter.New(mmdbwriter.Options{IncludeReservedNetworks: true})
	must(s, err)
	_, network, err := net.ParseCIDR(address + "/32")
	must(s, err)
	must(s, db.Insert(network, mmdbtype.Map{"country": mmdbtype.Map{"iso_code": mmdbtype.String(country)}}))
	var file bytes.Buffer
	_, err = db.WriteTo(&file)
	must(s, err)
	s.file("countries.mmdb", file.String())
	return filepath.Join(s.dir, "countries.mmdb")
}

// reports waits until weir cluster status has some words.
func (m *machine) reports(want string) {
	m.Helper()
	eventually(m, m.name+" reports "+want, func() error {
		if out, err := m.try("cluster", "status"); !strings.Contains(out, want) {
			return fmt.Errorf("%s (%v)", out, err)
		}
		return nil
	})
}

// A newcomer is a viewer's host, whose program is curl.
type newcomer struct{ *machine }

func (s *service) newcomer(name string) newcomer {
	m := s.machine(name)
	m.program = "curl"
	return newcomer{m}
}

func (v newcomer) curl(args ...string) (string, error) {
	return v.try(slices.Concat(v.flags, []string{"-sS", "--noproxy", "*", "-m", "20"}, args)...)
}

// startsAt returns an error unless a link, after its redirects, is served at a site.
func (v newcomer) startsAt(site, link string) error {
	got, err := v.curl("-LI", "-o", "/dev/null", "-w", "%{http_code} %{url_effective}", link)
	if err == nil && !strings.HasPrefix(got, "200 "+site+"/") {
		return fmt.Errorf("got %s, want 200 at %s", got, site)
	}
	return err
}

func (v newcomer) comesTo(site, link string) {
	v.Helper()
	eventually(v, v.name+" starts at "+site, func() error { return v.startsAt(site, link) })
}
