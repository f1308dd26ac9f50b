package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// serveOf checks a weir.yaml. Each flag is KEY=VALUE.
func serveOf(t *testing.T, text string, flags ...string) (c *Serve, said string) {
	t.Helper()
	all := []Flag{{Name: "--state", Key: "state", Values: []string{"/state"}}}
	for _, f := range flags {
		key, value, _ := strings.Cut(f, "=")
		all = append(all, Flag{Name: "--flag", Key: key, Values: []string{value}})
	}
	dir := write(t, "weir.yaml", text, "token", "a-token-of-the-operator-0123456789\n")
	keys, err := NewKeys()
	if err != nil {
		t.Fatal(err)
	}
	h := host{memory: 4 * GiB, disk: func(string) int64 { return int64(20 * GiB) }}
	c, warn, err := loadServe(filepath.Join(dir, "weir.yaml"), all, keys, h)
	warn = slices.DeleteFunc(warn, func(p Problem) bool { return p.Key == "origin.encoder.ffmpeg" }) // the machine may lack it
	said = warn.Error()
	if err != nil {
		said = err.Error()
	}
	return c, strings.ReplaceAll(said, dir+"/", "")
}

func TestServeIsClosedByDefault(t *testing.T) {
	c, said := serveOf(t, "")
	o, e := &c.Origin, &c.Edge
	if said != "" || len(c.Warnings()) > 0 {
		t.Errorf("it complains: %s %q", said, c.Warnings())
	}
	if !o.Ingest.Keyed() || len(o.Ingest.Publishers) > 0 || !e.Tokens.On() || !e.Issue.Key.Key.CanSign() || e.Admin.Token == "" || !Loopback(e.Admin.Listen) {
		t.Errorf("something is open:\n%s", c.Effective())
	}
	if !Loopback(o.Listen) || o.Access.Mode != AccessPullKey || e.OriginKey != o.Access.Keys[0].Secret {
		t.Errorf("viewers can get around the edge:\n%s", c.Effective())
	}
	if shown := string(c.Effective()); strings.Contains(shown, e.Admin.Token) || strings.Contains(shown, e.OriginKey) || strings.Contains(shown, "PRIVATE") {
		t.Errorf("a secret is shown:\n%s", shown)
	}
	c, _ = serveOf(t, "public: true")
	if c.Edge.Tokens.On() || !c.Origin.Ingest.Keyed() || len(c.Warnings()) > 0 {
		t.Errorf("public should open to viewers alone, without a warning: %q\n%s", c.Warnings(), c.Effective())
	}
}

func TestShortKeysSetTheListeners(t *testing.T) {
	f := func(text, want string, flags ...string) {
		t.Helper()
		c, said := serveOf(t, text, flags...)
		i, e := &c.Origin.Ingest, &c.Edge
		if got := strings.Join([]string{e.Listen, e.TLS.Listen, i.RTMP, i.RTMPS, i.SRT.Listen, i.Listen, e.Admin.Listen}, ","); got != want || said != "" {
			t.Errorf("%s %q: %s, want %s; %s", text, flags, got, want, said)
		}
	}
	f("", ":8090,,:1935,,:9710,:8081,127.0.0.1:9180")
	f("domain: tv.example.com", ":80,:443,:1935,:1936,:9710,:8081,:9180")
	f("domain: tv.example.com\nports: {admin: '127.0.0.1:9180', rtmps: none}", ":80,:443,:1935,,:9710,:8081,127.0.0.1:9180")
	f("domain: tv.example.com\nedge: {admin: {tls: {as_viewers: false}}}", ":80,:443,:1935,:1936,:9710,:8081,127.0.0.1:9180")
	f("ports: {http: 8000, rtmp: '10.0.0.1:1', srt: none, admin: 9000}", ":8000,,10.0.0.1:1,,,:8081,127.0.0.1:9000")
	f("edge: {listen: ':1'}\norigin: {admin: {listen: '127.0.0.1:2'}}", ":1,,:1935,,:9710,:8081,127.0.0.1:2")
	f("edge: {listen: ':1'}\nports: {rtmp: 2}", ":3,,:4,,:9710,:8081,:5", "ports.http=3", "ports.rtmp=4", "ports.admin=:5")
}

// IPTV apps have stored port 8090, and must not lose the service when it gets a domain.
func TestADomainKeepsTheUsualPort(t *testing.T) {
	for text, want := range map[string]string{"": ":8090", "ports: {http: 80}": "", "ports: {http: none}": "", "edge: {listen: ':8000'}": ""} {
		c, said := serveOf(t, "domain: tv.example.com\n"+text)
		if c.Edge.AlsoListen != want || said != "" {
			t.Errorf("%q also listens on %q, want %q; %s", text, c.Edge.AlsoListen, want, said)
		}
		shared, _, err := c.ServiceKeys("keys")
		if _, follow := shared["ports.http"]; follow != (want == "") || err != nil {
			t.Errorf("%q: joined machines receive %v: %v", text, shared, err)
		}
	}
}

func TestErrorsOfServeHaveTheirLineAndFullKey(t *testing.T) {
	f := func(text, want string, flags ...string) {
		t.Helper()
		if _, said := serveOf(t, text, flags...); !strings.HasPrefix(said, want) || strings.Contains(said, "\n") {
			t.Errorf("%s %q:\n got %s\nwant %s", text, flags, said, want)
		}
	}
	f("domian: x", "weir.yaml:1: domian: unknown key, did you mean domain?")
	f("domain: https://tv.example.com", `weir.yaml:1: domain: "https://tv.example.com" is not a DNS name`)
	f("\nchannels: {}", "weir.yaml:2: channels: this is a key of an origin's config: put it below origin:")
	f("origin:\n  channels:\n    news: {window: 2m}", "weir.yaml:3: origin.channels.news.retention: 1m contradicts window 2m")
	f("edge:\n  cache: {young: 1GiB, memory: 256MiB}", "weir.yaml:2: edge.cache.young: 1GiB contradicts")
	f("edge:\n\n  admin: {token_file: missing}", "weir.yaml:3: edge.admin.token_file: open missing")
	f("origin:\n\n  admin: {token_file: missing}", "weir.yaml:3: origin.admin.token_file: open missing")
	f("origin: {log: {level: warn}}\nedge: {log: {format: json}}", "weir.yaml:1: origin.log: the process has one log")
	f("ports: {http: 1}\nedge: {listen: ':2'}", "weir.yaml:1: ports.http: says the same as edge.listen on line 2")
	f("ports: {http: 99999}", `weir.yaml:1: ports.http: "99999" is not allowed`)
	f("\nports: {rtmp: 8090}", "weir.yaml:2: ports.rtmp: :8090 takes the port of")
	f("\nports: {http: 1935}", "weir.yaml:2: ports.http: :1935 takes the port of")
	f("ports: {admin: none}", "weir.yaml:1: ports.admin: cannot be none")
	f("ports: {rtmps: 1936}", "weir.yaml:1: ports.rtmps: :1936 needs the certificate of HTTPS")
	f("", "--flag: ports.https: :443 needs a certificate: give domain", "ports.https=443")
	f("email: a@example.com", "weir.yaml:1: email: does nothing")
	f("origin: {listen: none, tls: {}}", "weir.yaml:1: origin.listen: ")
	f("public: true\nedge: {tokens: {keys: [{id: k, alg: HS256, file: token}]}}", "weir.yaml:1: public: contradicts edge.tokens")
	f("domain: tv.example.com\nedge: {tls: {acme: {agree_terms: false}}}", "weir.yaml:2: edge.tls.acme.agree_terms: must be true")
}

func TestTheDefaultBoundYieldsToADVRThatIsAskedFor(t *testing.T) {
	for text, want := range map[string]string{
		"":                                      "2h0m0s 10GiB",
		"origin: {channels: {news: {dvr: 7d}}}": "2h0m0s 0B",
		"origin: {store: {max: 1TiB}}":          "2h0m0s 1TiB",
		"origin: {channels: {defaults: {dvr: 1d}}}": fmt.Sprint(24*time.Hour, " 0B"),
	} {
		if c, said := serveOf(t, text); fmt.Sprint(c.Origin.Channels.Defaults.DVR, " ", c.Origin.Store.Max) != want || said != "" {
			t.Errorf("%s: %s and %s, want %s; %s", text, c.Origin.Channels.Defaults.DVR, c.Origin.Store.Max, want, said)
		} else if derived := c.Origin.HasDefaultMax(); derived != (text == "") { // a bound that the operator has chosen is no fault
			t.Errorf("%s: store.max counts as derived: %v", text, derived)
		}
	}
}

// An operator's own keys count, and the links that weir serve has signed before go on working.
func TestOwnKeysStandBesideThoseOfTheStateDirectory(t *testing.T) {
	c, said := serveOf(t, `origin: {admin: {token_file: token}, log: {level: warn}}
edge:
  tokens: {keys: [{id: shop, alg: HS256, file: token}]}
  issue: {key: {id: shop, alg: HS256, file: token}}
  origins: [http://origin2:8080]`, "edge.log.format=json")
	e := &c.Edge
	got := fmt.Sprint(e.Admin.Token, e.Log, e.Issue.Key.ID, e.Tokens.Keys[0].ID, e.Tokens.Keys[1].ID, e.Origins)
	if want := "a-token-of-the-operator-0123456789{warn json false []}shopshoplinks[http://127.0.0.1:0 http://origin2:8080]"; got != want || said != "" {
		t.Errorf("got %s\nwant %s\n%s", got, want, said)
	}
}

// Each commented key of the package's weir.yaml works when it is switched on.
func TestThePackagesConfigForServeIsValid(t *testing.T) {
	text, err := os.ReadFile("../../deploy/package/etc/weir.yaml")
	if err != nil {
		t.Fatal(err)
	}
	all := strings.ReplaceAll(string(text), "@LOCALSTATEDIR@", "/var")
	for _, on := range []string{"\n#  ", "\n#domain", "\n#email", "\n#public", "\n#ports", "\n#origin", "\n#edge"} {
		all = strings.ReplaceAll(all, on, strings.Replace(on, "#", "", 1))
	}
	if c, said := serveOf(t, all); said != "" || c.Domain == "" || len(c.Edge.CORS.Origins) != 1 {
		t.Errorf("%s\n%s", said, all)
	}
}

func TestDetectKnowsTheConfigOfServe(t *testing.T) {
	for _, c := range [][3]string{
		{"a.yaml", "domain: tv.example.com", KindServe}, {"a.yaml", "origin: {}", KindServe}, {"weir.yaml", "# empty", KindServe},
		{"weir.yaml", "origins: [http://o]", KindEdge}, {"a.yaml", "origin: [http://o]", KindEdge}, {"a.yaml", "", ""},
	} {
		if got, err := Detect(filepath.Join(write(t, c[0], c[1]), c[0])); got != c[2] || err != nil {
			t.Errorf("%q: %q, %v", c, got, err)
		}
	}
}
