package e2e

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"

	"weir/bench/fixture/served"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/api"
)

// Viewers come from these addresses of the loopback interface, and caches from 127.0.0.1.
const inGermany, inFrance = "127.0.0.2", "127.0.0.3"

// edgeWithCountries returns the section edge of a config, which trusts caches on this machine and knows those two addresses.
func edgeWithCountries(t *testing.T) string {
	t.Helper()
	db, err := mmdbwriter.New(mmdbwriter.Options{DatabaseType: "Test", IncludeReservedNetworks: true})
	if err != nil {
		t.Fatal(err)
	}
	for address, code := range map[string]mmdbtype.String{inGermany: "DE", inFrance: "FR"} {
		network := &net.IPNet{IP: net.ParseIP(address).To4(), Mask: net.CIDRMask(32, 32)}
		if err := db.Insert(network, mmdbtype.Map{"country": mmdbtype.Map{"iso_code": code}}); err != nil {
			t.Fatal(err)
		}
	}
	var text bytes.Buffer
	if _, err := db.WriteTo(&text); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "countries.mmdb")
	if err := os.WriteFile(file, text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("edge: {xtream: {serve: true}, clients: {trusted_proxies: [127.0.0.1/32]}, tokens: {countries_file: %q}}\n", file)
}

// A visitor sends requests from one address, with their credentials in one place. They follow no redirect.
type visitor struct {
	address       string
	prefix, query string // of the first URL of each form
	fields        []string
}

// An outcome is a response with the start of its body.
type outcome struct {
	*http.Response
	body string
}

// send sends a GET, or with a body a POST.
func (v visitor) send(t *testing.T, address, body string) outcome {
	t.Helper()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(t.Context(), method, address, strings.NewReader(body))
	if err != nil {
		return outcome{&http.Response{}, err.Error()}
	}
	for pair := range slices.Chunk(v.fields, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(v.address)}}
	resp, err := (&http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true, ResponseHeaderTimeout: patience(time.Minute)}).RoundTrip(req)
	if err != nil {
		return outcome{&http.Response{}, err.Error()}
	}
	defer resp.Body.Close()
	most := int64(4 << 20)
	if resp.Header.Get("Accept-Ranges") == "none" { // it is endless
		most = 188
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, most))
	if err != nil {
		return outcome{&http.Response{}, err.Error()}
	}
	return outcome{resp, string(text)}
}

// awaits waits until a URL has a status and a text for the visitor.
func (v visitor) awaits(t *testing.T, address string, status int, text string) (r outcome) {
	t.Helper()
	eventually(t, smokeBound, maskedText(address), func() error {
		r = v.send(t, address, "")
		if r.StatusCode != status || !strings.Contains(r.body, text) {
			return fmt.Errorf("%d %.300q, want %d with %q", r.StatusCode, r.body, status, text)
		}
		return nil
	})
	return r
}

// A step is a request that a player has made.
type step struct{ address, body string }

// walk requests a URL twice, so that a cache may store and use the response, and then what it leads a player to.
func (v visitor) walk(t *testing.T, s step) []step {
	t.Helper()
	var r outcome
	for range 2 {
		r = v.send(t, s.address, s.body)
		if r.StatusCode != http.StatusOK && r.StatusCode != http.StatusFound {
			t.Errorf("with the right, %s: %d %.200q", maskedText(s.address), r.StatusCode, r.body)
			return nil
		}
	}
	all := []step{s}
	base, _ := url.Parse(s.address) // it has been requested
	for _, next := range leadsTo(r) {
		to, err := base.Parse(next.address)
		if err != nil {
			t.Error(err)
			continue
		}
		all = append(all, v.walk(t, step{to.String(), next.body})...)
	}
	return all
}

// leadsTo returns the first of each kind of thing that a response names.
func leadsTo(r outcome) (next []step) {
	first := func(pattern string) string {
		if m := regexp.MustCompile(pattern).FindStringSubmatch(r.body); m != nil {
			return strings.ReplaceAll(m[1], "&amp;", "&")
		}
		return ""
	}
	switch {
	case r.StatusCode == http.StatusFound:
		next = []step{{address: r.Header.Get("Location")}}
	case strings.Contains(r.body, "#EXT-X-"):
		for _, pattern := range []string{`(?m)^([^#\s]+)$`, `-MAP:URI="([^"]+)`, `-MEDIA:.*URI="([^"]+)`, `-KEY:.*URI="([^"]*\.key[^"]*)`} {
			next = append(next, step{address: first(pattern)})
		}
	case strings.Contains(r.body, "<MPD"):
		fill := strings.NewReplacer("$RepresentationID$", first(`<Representation [^>]*?\bid="([^"]+)`), "$Time$", cmp.Or(first(`<S t="(\d+)`), "0"), "$Number$", firstNumber(first))
		next = []step{{address: fill.Replace(first(`initialization="([^"]+)`))}, {address: fill.Replace(first(`\bmedia="([^"]+)`))}}
		if id, _ := hex.DecodeString(strings.ReplaceAll(first(`default_KID="([^"]+)`), "-", "")); len(id) > 0 {
			next = append(next, step{first(`>([^<>]*weir\.clearkey[^<>]*)<`), `{"type": "temporary", "kids": ["` + base64.RawURLEncoding.EncodeToString(id) + `"]}`})
		}
	}
	return slices.DeleteFunc(next, func(s step) bool { return s.address == "" })
}

// firstNumber returns the number of a segment that an MPD has. That of simple.mpd follows from the clock.
func firstNumber(first func(pattern string) string) string {
	if seconds, err := strconv.ParseInt(first(`/slot-\d+-(\d+)-`), 10, 64); err == nil {
		return fmt.Sprint(time.Now().Unix()/seconds - 2)
	}
	return cmp.Or(first(`startNumber="(\d+)`), "1")
}

// cachesOfEdges returns the URLs of four caches in front of an edge. The plain ones store all that Cache-Control allows,
// whatever credentials the request had, and leave the query out of the key.
func cachesOfEdges(t *testing.T, n *served.Node) map[string]string {
	tier.Need(t, "nginx", "varnishd")
	edge, next := strings.TrimPrefix(n.Viewers, "http://"), testport.Loopback(t, 4)
	host, port, _ := strings.Cut(edge, ":")
	all := map[string]string{}
	add := func(name string, run func(dir, listen string)) {
		listen := next()
		run(t.TempDir(), listen)
		all[name] = "http://" + listen
		visitor{address: inGermany}.awaits(t, all[name]+"/weir-time", http.StatusOK, "")
	}
	varnish := func(dir string, change ...string) string {
		return recipe(t, dir, "varnish-edge.vcl", append(change, `"192.0.2.20"`, `"`+host+`"`, `"8090"`, `"`+port+`"`)...)
	}
	add("nginx", func(dir, listen string) { runNginx(t, dir, listen, "nginx-edge.conf", "192.0.2.20:8090", edge) })
	add("varnish", func(dir, listen string) { runVarnish(t, dir, listen, varnish(dir)) })
	add("plain nginx", func(dir, listen string) {
		runNginx(t, dir, listen, "nginx-edge.conf", "192.0.2.20:8090", edge, "set $weir_cache ask;", `set $weir_cache "";`,
			"proxy_buffering off;", "proxy_cache weir; proxy_cache_key $uri; proxy_buffer_size 1k; proxy_buffers 8 1k;")
	})
	add("plain varnish", func(dir, listen string) {
		file := filepath.Join(dir, "plain.vcl")
		text := fmt.Sprintf(`vcl 4.1;
			backend edge { .host = "%s"; .port = "%s"; }
			sub vcl_recv { if (req.method == "GET") { return (hash); } }
			sub vcl_hash { hash_data(regsub(req.url, "\?.*", "")); return (lookup); }`, host, port)
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		runVarnish(t, dir, listen, file)
	})
	return all
}

// Every kind of viewer requests every kind of URL through each cache. Then they lose their right, or another comes without
// it, and no cache may have anything for them.
func TestEveryURLThroughASharedCacheWithAndWithoutTheRight(t *testing.T) {
	story(t, tier.Edge)
	n, weir := servedVideos(t, edgeWithCountries(t)+"origin: {catalog: {max_age: 1s}}")
	weir("encryption", "set", "cbcs", "--video", "blue")
	weir("schedule", "set", "tv", "red", "--dvr", "1h", "--segment-duration", "2s")
	began, caches := time.Now().Unix()+2, cachesOfEdges(t, n)

	subscribe := func(name string) string {
		s, err := n.API.Subscriber(t.Context(), http.MethodPut, name, map[string]string{"password": "secret12"})
		if err != nil {
			t.Fatal(err)
		}
		return s.Link
	}
	sign := func(subject string) string {
		link, err := n.API.MakeLink(t.Context(), api.LinkRequest{All: true, Subject: subject})
		if err != nil {
			t.Fatal(err)
		}
		text, _ := json.Marshal(link) // it was read from JSON
		return regexp.MustCompile(`eyJ[\w.-]+`).FindString(string(text))
	}
	ann, bob, lasting, revoked := subscribe("ann"), subscribe("bob"), sign("cat"), sign("dan")
	home, abroad := visitor{address: inGermany}, visitor{address: inFrance}
	span := fmt.Sprintf("/live/tv/@%d-%d/", began, began+4)
	home.awaits(t, n.Viewers+bob+span+"index.mpd", http.StatusOK, `type="static"`)
	home.awaits(t, n.Viewers+bob+"/vod/blue/index.mpd", http.StatusOK, "clearkey")
	home.awaits(t, n.Viewers+bob+"/playlist.m3u", http.StatusOK, "/live/tv/")

	var media []string
	for dir, files := range map[string]string{
		"/live/tv/": "index.m3u8 steady.m3u8 ts.m3u8 index.mpd steady.mpd simple.mpd index.ts", span: "index.m3u8 ts.m3u8 index.mpd index.ts",
		"/vod/red/": "index.m3u8 ts.m3u8 index.mpd steady.mpd index.ts video.mp4 video.mkv", "/vod/blue/": "index.m3u8 index.mpd",
	} {
		for file := range strings.FieldsSeq(files) {
			media = append(media, dir+file)
		}
	}
	everything := append(strings.Fields("/playlist.m3u /guide.xml /catalog.json /catalog/index.json /catalog/live/tv.json /lineup.json /discover.json"), media...)
	idOf := func(action string) string {
		list := home.awaits(t, n.Viewers+"/player_api.php?username=ann&password=secret12&action="+action, http.StatusOK, "stream_id")
		return regexp.MustCompile(`"name":"(?i:tv|red)".*?"stream_id":(\d+)`).FindStringSubmatch(list.body)[1]
	}
	channel, movie, login := idOf("get_live_streams"), idOf("get_vod_streams"), "?username=ann&password=secret12"
	xtream := []string{"/player_api.php" + login + "&action=get_live_streams", "/get.php" + login, "/xmltv.php" + login,
		"/live/ann/secret12/" + channel + ".ts", "/live/ann/secret12/" + channel + ".m3u8", "/movie/ann/secret12/" + movie + ".mp4",
		"/movie/ann/secret12/" + movie + ".mkv", fmt.Sprintf("/timeshift/ann/secret12/0.07/%d/%s.ts", began, channel)}

	// try walks the paths through all caches as one visitor, calls lose, and repeats each request as another.
	try := func(name string, with visitor, paths []string, lose func(), without visitor, reason string) {
		t.Run(name, func(t *testing.T) {
			var steps []step
			var mu sync.Mutex // guards steps
			var walks sync.WaitGroup
			for _, cache := range caches {
				walks.Go(func() {
					for _, path := range paths {
						some := with.walk(t, step{address: cache + with.prefix + path + with.query})
						mu.Lock()
						steps = append(steps, some...)
						mu.Unlock()
					}
				})
			}
			walks.Wait()
			lose()
			for _, s := range steps {
				if with.query != "" {
					s.address, _, _ = strings.Cut(s.address, "?")
				}
				if r := without.send(t, s.address, s.body); r.StatusCode != http.StatusForbidden || !strings.HasPrefix(r.body, reason) {
					t.Errorf("without the right, %s: %d %.60q", maskedText(s.address), r.StatusCode, r.body)
				}
			}
			for _, kind := range []string{`init`, `\.m4s`, `\d\.ts`, `\.key`, `\.clearkey`} {
				if name != "Xtream" && !slices.ContainsFunc(steps, func(s step) bool { return regexp.MustCompile(kind).MatchString(s.address) }) {
					t.Errorf("the walk has met no %s", kind)
				}
			}
			t.Logf("%d requests were refused", len(steps))
		})
	}
	nothing := func() {}
	try("cookie", visitor{address: inGermany, fields: []string{"Cookie", "weir_token=" + lasting}}, everything, nothing, home, "token_missing")
	try("bearer", visitor{address: inGermany, fields: []string{"Authorization", "Bearer " + lasting}}, everything, nothing, home, "token_missing")
	try("query", visitor{address: inGermany, query: "?token=" + lasting}, everything, nothing, home, "token_missing")
	try("path", visitor{address: inGermany, prefix: "/t/" + revoked}, everything, func() { weir("token", "revoke", "--subject", "dan") }, home, "token_revoked")
	suspend := func(name, link string) func() {
		return func() {
			weir("subscribers", "suspend", name)
			home.awaits(t, n.Viewers+link, http.StatusForbidden, "suspended")
		}
	}
	try("Xtream", home, xtream, suspend("ann", ann), home, "subscriber_suspended")
	try("link", visitor{address: inGermany, prefix: bob}, everything, suspend("bob", bob), home, "subscriber_suspended")

	weir("rights", "set", "--video", "blue", "--free", "--countries", "DE")
	weir("rights", "set", "--video", "red", "--free", "--countries", "DE")
	weir("rights", "set", "--channel", "tv", "--free") // it airs red, and so has its countries
	home.awaits(t, n.Viewers+"/live/tv/index.m3u8", http.StatusOK, "")
	try("territory", home, media, nothing, abroad, "territory")
}
