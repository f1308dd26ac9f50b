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
	"net/http/httptest"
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

	"weir/bench/fixture/testport"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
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
	needsNoRight  bool // so caches may store what they receive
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
	if resp.ContentLength < 0 && resp.Header.Get("Content-Type") == "video/mp2t" { // it may be endless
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
		if !v.needsNoRight && !isPrivate(r) {
			t.Errorf("with the right, %s: %v", maskedText(s.address), r.Header)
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

// isPrivate reports whether a response forbids all shared caches to store it.
func isPrivate(r outcome) bool {
	control := r.Header.Get("Cache-Control")
	return (strings.HasPrefix(control, "private") || control == "no-store") && r.Header.Get("CDN-Cache-Control") == ""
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
		for _, pattern := range []string{`(?m)^([^#\s]+)$`, `-MAP:URI="([^"]+)`, `-MEDIA:.*URI="([^"]+)`, `-KEY:.*URI="([^"]*\.key[^"]*)`,
			`-MEDIA:TYPE=SUBTITLES.*URI="([^"]+)`, `(?s:.*)-PART:.*URI="([^"]+)`} {
			next = append(next, step{address: first(pattern)})
		}
	case strings.HasPrefix(r.body, "WEBVTT"):
		next = []step{{address: first(`(?m)^([^#\s]+)#xywh=`)}}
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
			"proxy_buffering off;", "proxy_cache weir; proxy_cache_key $uri;")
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

// walkAll walks the paths through all caches.
func (v visitor) walkAll(t *testing.T, caches map[string]string, paths []string) (steps []step) {
	var mu sync.Mutex // guards steps
	var walks sync.WaitGroup
	for _, cache := range caches {
		walks.Go(func() {
			for _, path := range paths {
				some := v.walk(t, step{address: cache + v.prefix + path + v.query})
				mu.Lock()
				steps = append(steps, some...)
				mu.Unlock()
			}
		})
	}
	walks.Wait()
	return steps
}

// haveMet checks that a walk has come to a URL for each pattern.
func haveMet(t *testing.T, steps []step, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		kind := regexp.MustCompile(pattern)
		if !slices.ContainsFunc(steps, func(s step) bool { return kind.MatchString(s.address) }) {
			t.Errorf("the walk has met no %s", kind)
		}
	}
}

// isRefused repeats the steps of another, and checks that each is refused for a reason.
func (v visitor) isRefused(t *testing.T, steps []step, reason string) {
	t.Helper()
	for _, s := range steps {
		if r := v.send(t, s.address, s.body); r.StatusCode != http.StatusForbidden || !strings.HasPrefix(r.body, reason) {
			t.Errorf("without the right, %s: %d %.60q", maskedText(s.address), r.StatusCode, r.body)
		}
	}
	t.Logf("%d requests were repeated", len(steps))
}

// addEncodedVideo adds the video green, with a poster, thumbnails and subtitles.
func addEncodedVideo(t *testing.T, weir func(...string) string) {
	t.Helper()
	video, subtitles := filepath.Join(t.TempDir(), "green.mp4"), filepath.Join(t.TempDir(), "green.de.srt")
	plays(t, start(t, "ffmpeg making a video", "ffmpeg", "-nostdin", "-v", "error", "-f", "lavfi", "-i", "color=green:s=160x90:d=2", video), smokeBound, false)
	if err := os.WriteFile(subtitles, []byte("1\n00:00:00,100 --> 00:00:01,500\nHallo\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	weir("vod", "add", video)
	weir("vod", "subtitles", "add", "green", subtitles)
}

// Every kind of viewer requests every kind of URL through each cache. Then they lose their right, or another comes without
// it, and no cache may have anything for them.
func TestEveryURLThroughASharedCacheWithAndWithoutTheRight(t *testing.T) {
	story(t, tier.Edge)
	n, weir := servedVideos(t, edgeWithCountries(t)+`origin: {catalog: {max_age: 1s}, encoder: {hardware: "off"}, vod: {ladder: [90p], preset: ultrafast}}`)
	weir("channel", "add", "cam", "--input", "test:160x90")
	addEncodedVideo(t, weir)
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
	home.awaits(t, n.Viewers+bob+"/vod/green/index.m3u8", http.StatusOK, "SUBTITLES")
	home.awaits(t, n.Viewers+bob+"/live/cam/index.m3u8", http.StatusOK, "")
	home.awaits(t, n.Viewers+bob+"/playlist.m3u", http.StatusOK, "/live/tv/")
	home.awaits(t, n.Viewers+bob+"/guide.xml", http.StatusOK, "<tv")

	var media []string
	for dir, files := range map[string]string{
		"/live/tv/": "index.m3u8 steady.m3u8 ts.m3u8 index.mpd steady.mpd simple.mpd index.ts", span: "index.m3u8 ts.m3u8 index.mpd index.ts",
		"/vod/red/": "index.m3u8 ts.m3u8 index.mpd steady.mpd index.ts video.mp4 video.mkv", "/vod/blue/": "index.m3u8 index.mpd",
		"/vod/green/": "index.m3u8 thumbnails.vtt", "/live/cam/": "index.m3u8",
	} {
		for file := range strings.FieldsSeq(files) {
			media = append(media, dir+file)
		}
	}
	everything := append(strings.Fields("/playlist.m3u /guide.xml /catalog.json /catalog/index.json /catalog/live/tv.json /lineup.json /discover.json /vod/green/poster.jpg"), media...)
	idOf := func(action string) string {
		list := home.awaits(t, n.Viewers+"/player_api.php?username=ann&password=secret12&action="+action, http.StatusOK, "stream_id")
		return regexp.MustCompile(`"name":"(?i:tv|red)".*?"stream_id":(\d+)`).FindStringSubmatch(list.body)[1]
	}
	channel, movie, login := idOf("get_live_streams"), idOf("get_vod_streams"), "?username=ann&password=secret12"
	xtream := []string{"/player_api.php" + login + "&action=get_live_streams", "/get.php" + login, "/xmltv.php" + login,
		"/live/ann/secret12/" + channel + ".ts", "/live/ann/secret12/" + channel + ".m3u8", "/movie/ann/secret12/" + movie + ".mp4",
		"/movie/ann/secret12/" + movie + ".mkv", fmt.Sprintf("/timeshift/ann/secret12/0.07/%d/%s.ts", began, channel)}

	// try walks the paths as one visitor, calls lose, and repeats each request as another.
	try := func(name string, with visitor, paths []string, lose func(), without visitor, reason string) {
		t.Run(name, func(t *testing.T) {
			steps := with.walkAll(t, caches, paths)
			if name != "Xtream" {
				haveMet(t, steps, `init`, `\.m4s`, `\d\.ts`, `\.key`, `\.clearkey`, `\.p\d+\.m4s`, `\d\.vtt`, `\d\.jpg`)
			}
			lose()
			if with.query != "" {
				for i := range steps {
					steps[i].address, _, _ = strings.Cut(steps[i].address, "?")
				}
			}
			without.isRefused(t, steps, reason)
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

	for _, video := range []string{"blue", "green", "red"} {
		weir("rights", "set", "--video", video, "--free", "--countries", "DE")
	}
	weir("rights", "set", "--channel", "cam", "--free", "--countries", "DE")
	weir("rights", "set", "--channel", "tv", "--free") // it airs red, and so has its countries
	home.awaits(t, n.Viewers+"/live/tv/index.m3u8", http.StatusOK, "")
	try("territory", home, media, nothing, abroad, "territory")

	// The plain caches do store what is open to all, so the refusals above are not for want of trying. The recipes
	// follow the edge at once when it closes a title.
	t.Run("open, then closed", func(t *testing.T) {
		const video = "/vod/white/index.m3u8" // no cache has any of it yet
		dir := filepath.Join(t.TempDir(), "white")
		readyMade(t, dir, "color=white:r=25:d=2", "160x90")
		weir("vod", "add", dir)
		weir("rights", "set", "--video", "white", "--free")
		abroad.awaits(t, n.Viewers+video, http.StatusOK, "")
		segments := map[string]string{}
		for name, cache := range caches {
			steps := visitor{address: inFrance, needsNoRight: true}.walk(t, step{address: cache + video})
			i := slices.IndexFunc(steps, func(s step) bool { return strings.HasSuffix(s.address, ".m4s") })
			if i < 0 {
				t.Fatalf("%s: no segment among %v", name, steps)
			}
			segments[name] = steps[i].address
		}
		weir("rights", "reset", "--video", "white")
		abroad.awaits(t, n.Viewers+video, http.StatusForbidden, "token_missing")
		customer := visitor{address: inGermany, fields: []string{"Cookie", "weir_token=" + lasting}}
		for name, segment := range segments {
			if strings.HasPrefix(name, "plain") {
				if r := abroad.send(t, segment, ""); r.StatusCode != http.StatusOK {
					t.Errorf("%s has not stored a free segment: %d", name, r.StatusCode)
				}
				continue
			}
			abroad.isRefused(t, []step{{address: segment}}, "token_missing")
			if r := customer.send(t, segment, ""); r.StatusCode != http.StatusOK || r.Header.Get("X-Cache") != "HIT" || !isPrivate(r) {
				t.Errorf("%s repeats what it has stored while the video was free: %d %v", name, r.StatusCode, r.Header)
			}
		}
	})
}

// The same holds on an edge without tokens, where only the operator's service decides who may watch.
func TestEveryURLThroughASharedCacheWithAHook(t *testing.T) {
	story(t, tier.Edge)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var session struct{ Address string }
		if err := json.NewDecoder(r.Body).Decode(&session); err != nil || session.Address != inGermany {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(service.Close)
	n, weir := servedVideos(t, fmt.Sprintf(`{public: true, edge: {clients: {trusted_proxies: [127.0.0.1/32]},
		hooks: {authorize: %q, on_failure: refuse, timeout: 10s}}}`, service.URL))
	weir("encryption", "set", "cbcs", "--video", "blue")
	weir("schedule", "set", "tv", "red", "--dvr", "1h", "--segment-duration", "2s")
	caches, home := cachesOfEdges(t, n), visitor{address: inGermany}
	home.awaits(t, n.Viewers+"/vod/blue/index.mpd", http.StatusOK, "clearkey")
	home.awaits(t, n.Viewers+"/live/tv/index.m3u8", http.StatusOK, "")

	steps := home.walkAll(t, caches, strings.Fields(`/live/tv/index.m3u8 /live/tv/index.mpd /live/tv/index.ts
		/vod/red/index.m3u8 /vod/red/ts.m3u8 /vod/red/video.mp4 /vod/blue/index.m3u8 /vod/blue/index.mpd`))
	haveMet(t, steps, `init`, `\.m4s`, `\d\.ts`, `\.key`, `\.clearkey`)
	visitor{address: inFrance}.isRefused(t, steps, "session_refused")
}
