package node

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
)

const (
	annSecret    = "ann-token-0123456789"
	readerSecret = "reader-token-0123456789"
)

// called sends a request to a node's API as ann, and demands a status.
func called[T any](t *testing.T, n *running, status int, method, path, body string) (response T) {
	t.Helper()
	if got := say(t, method, "http://"+n.Addrs().Admin+path, annSecret, body, &response); got != status {
		t.Fatalf("%s %s %s: %d %+v, want %d", method, path, body, got, response, status)
	}
	return response
}

// changesAt returns the operators and objects of a node's changes.
func changesAt(t *testing.T, n *running) (all []string) {
	t.Helper()
	for _, c := range called[api.Changes](t, n, 200, "GET", api.ChangesPath, "").Changes {
		all = append(all, c.By+": "+c.Object)
	}
	return all
}

func namedTokens() []config.AdminToken {
	return []config.AdminToken{{Name: "ann", Secret: annSecret, MayInvite: true}, {Name: "bob", Secret: readerSecret, ReadOnly: true}}
}

// A link that one edge made plays at another, is listed and revoked there, and stays in the lists over a restart.
func TestLinksInACluster(t *testing.T) {
	t.Parallel()
	media, _ := webServer(t, "media")
	public, private := tokenKey(t, "k1")
	dir := t.TempDir()
	join := func(name string, seeds ...string) *running {
		c := edgeConfig(media)
		c.Name, c.Admin.Tokens, c.Player.Serve = name, namedTokens(), true
		c.Cluster.Secret, c.Cluster.Join, c.Cluster.StateDir = "cluster-secret-16", seeds, filepath.Join(dir, name)
		c.Tokens.Keys, c.Tokens.Audience = []config.TokenKey{public}, "tv"
		if name == "edge1" {
			c.Issue.Key, c.Issue.Issuer, c.PublicURL = config.IssueKey{ID: "k1", Key: private}, "weir", "https://tv.example.com"
		}
		return startEdge(t, c)
	}
	e1 := join("edge1")
	e2 := join("edge2", e1.Addrs().Gossip)
	eventually(t, "the edges find each other", func() bool { return len(e1.edge.Components().Peers()) == 1 && len(e2.edge.Components().Peers()) == 1 })
	plays := func(url string, want int) {
		t.Helper()
		if got, text := ask(t, "GET", strings.Replace(url, "https://tv.example.com", "http://"+e2.Addrs().Viewers, 1)); got != want {
			t.Errorf("%s: %d %s, want %d", url, got, text, want)
		}
	}
	if e := called[api.Error](t, e2, 409, "POST", api.LinksPath, `{"all": true}`); !strings.Contains(e.Text, "issue.key") {
		t.Error(e.Text)
	}
	for body, field := range map[string]string{`{}`: "", `{"all": true, "video": "a"}`: "", `{"channel": "../vod"}`: "channel", `{"video": "A"}`: "video",
		`{"all": true, "ttl": 0}`: "ttl", `{"all": true, "ttl": 4e8}`: "ttl", `{"all": true, "streams": 101}`: "streams", `{"all": true, "subject": "a\nb"}`: "subject"} {
		if e := called[api.Error](t, e1, 400, "POST", api.LinksPath, body); field != "" && (len(e.Fields) != 1 || e.Fields[0].Field != field) {
			t.Errorf("%s: %+v", body, e)
		}
	}
	news := called[api.Link](t, e1, 201, "POST", api.LinksPath, `{"channel": "news", "subject": "carol", "ttl": 3600}`)
	sintel := called[api.Link](t, e1, 201, "POST", api.LinksPath, `{"video": "sintel", "streams": 1}`)
	all := called[api.Link](t, e1, 201, "POST", api.LinksPath, `{"all": true, "subject": "dave"}`)
	jwt := regexp.MustCompile(`eyJ[\w.-]+`)
	if got, want := jwt.ReplaceAllString(strings.ReplaceAll(fmt.Sprint(*news.URLs, *all.URLs), "https://tv.example.com", ""), "T"),
		"{/t/T/live/news/index.m3u8 /t/T/live/news/index.mpd /t/T/live/news/steady.m3u8 /t/T/live/news/steady.mpd /t/T/live/news/simple.mpd /t/T/live/news/ts.m3u8 "+
			"/play/live/news?token=T /embed/live/news?token=T /t/T/playlist.m3u} {      /play/?token=T  /t/T/playlist.m3u}"; got != want ||
		news.Expires.Sub(news.Made).Round(time.Minute) != time.Hour || news.Warning != "" {
		t.Errorf("%+v has the URLs %s, want %s", news, got, want)
	}
	anything := strings.Replace(all.URLs.M3U, "playlist.m3u", "vod/sintel/index.m3u8", 1)
	for _, url := range []string{news.URLs.HLS, sintel.URLs.HLS, anything} {
		plays(url, 200)
	}
	plays(strings.Replace(news.URLs.HLS, "/news/", "/news2/", 1), 403)

	if x := called[api.Revocation](t, e2, 200, "DELETE", api.LinksPath+"/"+news.ID, ""); !x.Until.After(news.Expires) || x.Until.After(news.Expires.Add(2*time.Hour)) {
		t.Errorf("%+v", x)
	}
	called[api.Error](t, e2, 404, "DELETE", api.LinksPath+"/MISTYPED", "")
	plays(news.URLs.HLS, 403)
	plays(sintel.URLs.HLS, 200)
	for body, unknown := range map[string]bool{`{"subject": "dvae"}`: true, `{"subject": "dave"}`: false, `{"token": "` + sintel.URLs.Player + `"}`: false} {
		if x := called[api.Revocation](t, e1, 200, "POST", api.RevocationsPath, body); (x.Unknown != "") != unknown {
			t.Errorf("%s: %+v", body, x)
		}
	}
	called[api.Error](t, e1, 400, "POST", api.RevocationsPath, `{"subject": "`+all.URLs.Player+`"}`)
	plays(sintel.URLs.HLS, 403)
	plays(anything, 403)
	called[api.Revocation](t, e2, 200, "POST", api.RevocationsPath, `{"subject": "dave", "lift": true}`)
	called[api.Purge](t, e2, 200, "POST", api.PurgePath, `{"url": "`+news.URLs.HLS+`"}`)
	for _, path := range []string{api.LinksPath, api.ChangesPath, api.RevocationsPath, api.PurgePath} {
		if status, text := ask(t, "GET", "http://"+e2.Addrs().Admin+path, "Authorization", "Bearer "+readerSecret); status != 200 || jwt.MatchString(text) {
			t.Errorf("a reader gets %d, or finds a token in %s", status, text)
		}
	}
	before := changesAt(t, e2)
	if !slices.Equal(before[:2], []string{"ann: url /live/news/index.m3u8", "ann: subject dave"}) || len(before) != 20 || !slices.Equal(before, changesAt(t, e1)) {
		t.Errorf("the edges list %q and %q", before, changesAt(t, e1))
	}

	e1.stop()
	if err := e1.wait(t); err != nil {
		t.Fatal(err)
	}
	e1 = join("edge1", e2.Addrs().Gossip)
	eventually(t, "the changes are back", func() bool { return slices.Equal(before, changesAt(t, e2)) })
	for query, want := range map[string]string{"": "3 dave false  true carol true", "?offset=1&limit=1": "3  true", "?channel=news": "1 carol true", "?q=CAR": "1 carol true"} {
		list := called[api.Links](t, e2, 200, "GET", api.LinksPath+query, "")
		got := fmt.Sprint(list.Total)
		for _, l := range list.Links {
			got += fmt.Sprint(" ", l.Subject, " ", l.Revoked)
		}
		if got != want {
			t.Errorf("%q lists %s, want %s", query, got, want)
		}
	}
}

// Where viewers need no token, a link is the plain URL, with the host name that the operator's browser used.
func TestLinksWithoutTokensArePlain(t *testing.T) {
	t.Parallel()
	c := edgeConfig("http://" + unusedAddr(t))
	c.Admin.Tokens = namedTokens()
	e := startEdge(t, c)
	site := "http://" + e.Addrs().Viewers
	want := api.LinkURLs{
		HLS:        site + "/vod/sintel/index.m3u8",
		DASH:       site + "/vod/sintel/index.mpd",
		SteadyDASH: site + "/vod/sintel/steady.mpd",
		TSHLS:      site + "/vod/sintel/ts.m3u8",
		M3U:        site + "/playlist.m3u",
	}
	if l := called[api.Link](t, e, 200, "POST", api.LinksPath, `{"video": "sintel"}`); l.ID != "" || *l.URLs != want {
		t.Errorf("%+v", l.URLs)
	}
}

// An edge reaches an origin's admin listener by HTTPS with a private CA. Reloads turn that on, renew the certificate,
// and withdraw a token.
func TestAdminTLSAndTokensAreReloaded(t *testing.T) {
	t.Parallel()
	dir, month := t.TempDir(), time.Now().Add(30*24*time.Hour)
	ca, next := newAuthority(t, dir, "ca"), newAuthority(t, dir, "next")
	ca.pair("admin", "origin1.example", month)
	next.pair("viewers", "tv.example.com", month)
	write(t, filepath.Join(dir, "admin.keys"), "\ufeff# who\r\nann "+annSecret+"\r\nbob "+readerSecret+" read-only\r\n")
	file := filepath.Join(dir, "origin.yaml")
	configure := func(keys string) {
		write(t, file, "listen: 127.0.0.1:0\ningest: {listen: 127.0.0.1:0}\nstore: {memory: 64MiB}\ndrain: {delay: 0s}\n"+
			"tls: {listen: 127.0.0.1:0, cert_file: viewers.pem, key_file: viewers.key}\nadmin: {listen: 127.0.0.1:0, tokens_file: admin.keys, "+keys+"}\n")
	}
	load := func() (*config.Origin, error) { c, _, err := config.LoadOrigin(file); return c, err }
	configure("")
	cfg, err := load()
	if err != nil {
		t.Fatal(err)
	}
	o := startOrigin(t, cfg, func(o *Options[config.Origin]) { o.Reread = load })
	reload := func(want ...string) {
		t.Helper()
		if done, err := o.Reload(); err != nil || !slices.Equal(done.Live, want) || len(done.Restart) > 0 {
			t.Fatalf("%+v, %v; want %q", done, err, want)
		}
	}
	edge, _, err := config.LoadEdge(write(t, filepath.Join(dir, "edge.yaml"), "listen: 127.0.0.1:0\norigins: [http://"+o.Addrs().Viewers+"]\ndrain: {delay: 0s}\n"+
		"admin: {listen: 127.0.0.1:0, tokens_file: admin.keys, origins: [https://"+o.Addrs().Admin+"], origin_ca_file: ca.pem, origin_token_file: "+
		write(t, filepath.Join(dir, "ann.token"), annSecret)+"}\n"))
	if err != nil {
		t.Fatal(err)
	}
	e := startEdge(t, edge)
	sees := func(want string) {
		t.Helper()
		if n := called[api.Node](t, e, 200, "GET", api.NodePath, ""); !strings.Contains(n.OriginError+n.URLs.HTTP, want) {
			t.Errorf("%+v, want %q", n, want)
		}
	}
	sees("HTTP response to HTTPS client")
	configure("tls: {cert_file: admin.pem, key_file: admin.key}")
	reload("admin.tls.cert_file", "admin.tls.key_file")
	sees("http://tv.example.com:")
	if status, _ := ask(t, "GET", "http://"+o.Addrs().Admin+"/-/healthy", "Host", "origin1.example"); status != http.StatusOK {
		t.Errorf("the certificate's name gets %d", status)
	}
	if got := o.counter(t, "weir_tls_certificate_expiry_seconds"); got != float64(2*month.Unix()) {
		t.Errorf("the two certificates expire at %v together", got)
	}
	write(t, filepath.Join(dir, "admin.keys"), "ann "+readerSecret+"\n")
	reload("admin.tokens_file")
	sees("refuses this edge")
	next.pair("admin", "origin1.example", month)
	reload("admin.tls.cert_file")
	sees("unknown authority")
	configure("tls: {as_viewers: true}")
	reload("admin.tls.cert_file", "admin.tls.key_file", "admin.tls.as_viewers")
	resp, err := next.client(false, "").Get("https://" + o.Addrs().Admin + "/-/healthy")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.TLS.PeerCertificates[0].DNSNames[0] != "tv.example.com" {
		t.Errorf("the listener shows %v", resp.TLS.PeerCertificates[0].DNSNames)
	}
}

// Each origin of a pair lists the changes of both, also those from before they met, and after a restart.
func TestAPairListsAllChanges(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	key := strings.Repeat("k", 32)
	objects := func(s *pairSite) string {
		var all api.Changes
		say(t, "GET", "http://"+s.Addrs().Admin+api.ChangesPath, adminToken, "", &all)
		return fmt.Sprint(len(all.Changes), all.Missing)
	}
	for _, s := range []*pairSite{a, b} {
		s.start(key)
		say(t, "POST", "http://"+s.Addrs().Admin+api.ChannelsPath+"/news/end", adminToken, "", nil)
		s.halt()
	}
	a.start(key)
	b.start(key)
	eventually(t, "both origins list both changes", func() bool { return objects(a) == "2 []" && objects(b) == "2 []" })
}

// Whatever a read-only token requests, it finds none of the node's secrets.
func TestReadersFindNoSecret(t *testing.T) {
	tier.LongIfRaced(t)
	t.Parallel()
	tier.Need(t, "ffmpeg")
	c := originConfig()
	c.Admin.Tokens, c.Ingest.RequireKey, c.Ingest.RTMP, c.Store.Dir, c.Encoder.Hardware = namedTokens(), true, "127.0.0.1:0", t.TempDir(), "off"
	o := startOrigin(t, c)
	closed := unusedAddr(t)
	key := called[api.Publisher](t, o, 201, "POST", api.PublishersPath, `{"name": "news", "channels": ["news"]}`).Secret
	called[api.Channel](t, o, 200, "PUT", api.ChannelsPath+"/news/encoder", `{"input": ["http://user:hidden1@`+closed+`/a.ts?key=hidden2", "rtmp://`+closed+`/live/hidden3x"]}`)
	called[api.Error](t, o, 400, "PUT", api.ChannelsPath+"/sport/encoder", `{"input": ["nonsense://user:hidden4@`+closed+`"]}`)
	eventually(t, "an input fails", func() bool { return strings.Contains(o.log.String(), "refused") })
	paths := []string{"/debug/config", "/debug/streams"}
	for _, s := range api.Sections() {
		for _, op := range s.Operations {
			if path, ok := strings.CutPrefix(op.Route, "GET "); ok && path != api.KeySetPath { // only edges have that
				paths = append(paths, regexp.MustCompile(`\{\w+\}`).ReplaceAllString(path, "news"))
			}
		}
	}
	secret := regexp.MustCompile(`.{0,80}(hidden\d|token-0123|` + key + `)`)
	for _, path := range paths {
		if _, text := ask(t, "GET", "http://"+o.Addrs().Admin+path, "Authorization", "Bearer "+readerSecret); secret.MatchString(text) {
			t.Errorf("%s shows %s", path, secret.FindString(text))
		}
	}
}
