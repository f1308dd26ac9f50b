package apps

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"weir/edge/internal/personal"
	"weir/edge/internal/playlistio"
	"weir/internal/protocol/api"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
	"weir/origin/catalog"
)

const (
	site     = "http://tv.example.com"
	password = "a+b/c d%;"
)

// A rig is a Server whose edge has a real catalogue as its origin. The subscribers' names say what they may watch: all, or
// the titles whose names contain theirs.
type rig struct {
	*testing.T
	*Server
	origin web.Handler // nil: it is down
	zone   *time.Location
	asked  int // how often a package was
	site   string
}

func newRig(t *testing.T, encrypted ...string) *rig {
	c := catalog.Contents{Encrypted: directory.Encrypted{}}
	for _, title := range encrypted {
		c.Encrypted[title] = "cbcs"
	}
	for i := range 130 {
		c.Channels = append(c.Channels, catalog.Channel{Name: fmt.Sprintf("%s-%d", []string{"red", "blue"}[i%2], i), CatchUp: 25 * time.Hour,
			Listing: catalog.Listing{Number: i + 1, StreamID: i + 1, Tags: []string{[]string{"Red & Co", "Blue"}[i%2]}, GuideID: fmt.Sprint("a&b'", i)}})
	}
	for i := range 240 {
		name := fmt.Sprintf("%s-video-%d", []string{"red", "blue"}[i%2], i)
		f := catalog.Film{Name: name, Duration: time.Hour, Listing: catalog.Listing{Image: "/vod/" + name + "/poster.jpg", Description: "\x00/ \x7f", Facts: api.Facts{Year: 2010, Rating: 7.5, AgeRating: "PG"}}}
		if i >= 200 {
			f.Series, f.Season, f.Episode, f.Tags = []string{"Dragons", "Blue Planet"}[i%4/3], i%3, i, []string{"Drama"}
		}
		c.Films = append(c.Films, f)
	}
	origin, err := catalog.New(catalog.Options{Contents: func() *catalog.Contents { return &c },
		Cut: func(context.Context, string, string, time.Time, time.Time) error { return nil }, Published: func(string) (time.Time, bool) { return time.Now(), false }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { origin.Close() })
	r := &rig{T: t, origin: origin.Viewers(nil), zone: time.UTC, site: site}
	r.start("")
	return r
}

func (r *rig) start(file string) {
	r.Server = New(Options{Edge: r, Links: true, Lineups: NewFollower(r, file, slog.New(slog.DiscardHandler)), Writer: personal.New("", "", 0, nil),
		Xtream: func() *time.Location { return r.zone }})
}

func (r *rig) viewer(name string) *Viewer {
	part := strings.TrimPrefix(strings.TrimRight(name, "0123456789"), "all")
	return &Viewer{Site: r.site, Prefix: "/s/" + name, Reach: part, Opens: func(path string) bool { r.asked++; return strings.Contains(path, part) }}
}

func (r *rig) Subscribers() bool { return true }

func (r *rig) Login(_ *web.Request, name, given string) (*Account, error) {
	if given != password {
		return nil, refusal(http.StatusForbidden, "subscriber_unknown", "wrong")
	}
	return &Account{Viewer: *r.viewer(name), Subscriber: subscriber.Subscriber{Name: name}, Playing: func() int { return 0 }}, nil
}

func (r *rig) AdmitGuide() error { return nil }

func (r *rig) Admit(_ context.Context, req *web.Request) (*Viewer, error) {
	return r.viewer(strings.Split(req.Path, "/")[2]), nil
}

func (r *rig) Fetch(ctx context.Context, path string) (*web.Response, error) {
	if r.origin == nil {
		return nil, web.Errorf(http.StatusBadGateway, "down")
	}
	return r.origin.Serve(ctx, &web.Request{Method: "GET", Path: path, Host: "origin", Header: web.NewHeader("Accept-Encoding", "gzip")})
}

func (r *rig) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	return web.Text(http.StatusOK, "served "+req.Path), nil
}

func (r *rig) text(resp *web.Response, err error) string {
	r.Helper()
	switch {
	case err != nil:
		return fmt.Sprint(web.StatusOf(err))
	case resp == nil:
		return "the origin's"
	case resp.Status == http.StatusFound:
		return "to " + resp.Get("Location")
	}
	text, err := playlistio.TextOf(r.Context(), resp, 1<<30)
	if err != nil {
		r.Fatal(err)
	}
	return string(text)
}

// get returns the text for a URL in which PASS stands for the password.
func (r *rig) get(target string) string {
	r.Helper()
	raw, query, _ := strings.Cut(strings.ReplaceAll(target, "PASS", escape(password)), "?")
	path, sent, err := web.ParsePath(raw)
	req := &web.Request{Method: "GET", Path: path, Sent: sent, Query: query}
	kind := r.KindOf(req)
	if kind == None || err != nil {
		return "not for apps"
	}
	return r.text(r.Respond(r.Context(), kind, req))
}

func (r *rig) api(name, action string) string {
	return r.get("/player_api.php?username=" + name + "&password=PASS&action=" + action)
}

func (r *rig) browse(name, path string) string {
	return r.text(r.Browse(r.Context(), &web.Request{Method: "GET"}, path, r.viewer(name)))
}

func (r *rig) id(dir string) string {
	l, err := r.opts.Lineups.Get(r.Context())
	if err != nil {
		r.Fatal(err)
	}
	return digits(l.Find(dir).ID)
}

func (r *rig) has(text string, parts ...string) {
	r.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			r.Errorf("%q is not in\n%.1500s", part, text)
		}
	}
}

// No list, page or EPG names what the subscriber's packages lack, and each has all that they include.
func TestASubscriberSeesOnlyTheirPackages(t *testing.T) {
	r := newRig(t)
	l, _ := r.opts.Lineups.Get(t.Context())
	series := func(name string) string {
		return digits(l.Series[slices.IndexFunc(l.Series, func(s *lineup.Set) bool { return s.Name == name })].ID)
	}
	for _, c := range []struct {
		text, each string
		n          int
	}{
		{r.api("red", "get_live_streams"), `"stream_type":"live"`, 65},
		{r.api("red", "get_live_streams&category_id="+digits(l.Group("Blue").ID)), `"stream_id"`, 0},
		{r.api("red", "get_live_categories"), `"category_name"`, 1},
		{r.api("red", "get_vod_streams&category_id=1"), site + "/s/red/vod/red-video-", 100},
		{r.api("red", "get_series"), `"series_id"`, 1},
		{r.api("red", "get_series_info&series_id="+series("Dragons")), `"episode_num"`, 20},
		{r.api("red", "get_series_info&series_id="+series("Blue Planet")), `"episodes":{}`, 1},
		{r.api("red", "get_vod_info&vod_id="+r.id("/vod/blue-video-1/")), `{"info":[]}`, 1},
		{r.api("red", "get_short_epg&stream_id=1"), `"start_timestamp"`, 4},
		{r.api("red", "get_simple_data_table&stream_id=2"), `"epg_listings":[]`, 1},
		{r.get("/get.php?username=red&password=PASS"), "#EXTINF", 185},
		{r.get("/get.php?username=red&password=PASS"), "#KODIPROP:mimetype=video/mp2t\n#EXTINF", 65},
		{r.get("/get.php?username=red&password=PASS"), `.ts?utc={utc}&utcend={utcend}"`, 65},
		{r.get("/xmltv.php?username=red&password=PASS"), "<channel ", 65},
		{r.get("/s/red/lineup.json"), site + "/s/red/live/red-", 65},
		{r.browse("red", "/playlist.m3u"), "\n" + site + "/s/red/", 185},
		{r.browse("red", "/guide.xml"), "<channel ", 65},
		{r.browse("red", "/catalog.json"), `/index.m3u8"`, 2*65 + 35},
		{r.browse("red", "/catalog.json"), `/steady.m3u8"`, 65},
		{r.browse("red", "/catalog/2.json"), `"duration"`, 85},
		{r.browse("red", "/catalog/index.json"), `"name":"red-`, 185},
		{r.browse("red", "/catalog/series/dragons/1.json"), `"duration"`, 20},
	} {
		if n := strings.Count(c.text, c.each); n != c.n || strings.Contains(strings.ToLower(c.text), "blue") || strings.Contains(c.text, personal.Hole) {
			t.Errorf("%d of %s, want %d and nothing blue:\n%.600s", n, c.each, c.n, c.text)
		}
	}
	for path, want := range map[string]string{"/catalog/3.json": "404", "/catalog/tags/blue/1.json": "404", lineup.Path: "404", "/catalog/other.json": "404",
		"/catalog/live/blue-1.json": "404", "/catalog/epg/blue-1.json": "404", "/vod/blue-video-1/poster.jpg": "404",
		"/catalog/vod/red-video-0.json": "the origin's", "/vod/red-video-0/poster.jpg": "the origin's"} {
		if got := r.browse("red", path); got != want {
			t.Errorf("%s: %.100s, want %s", path, got, want)
		}
	}
}

// The viewers' page and other apps cannot tell a subscriber's catalogue from the origin's.
func TestWithAllTitlesTheCatalogueIsTheOrigins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		for _, path := range []string{"/catalog.json", "/catalog/2.json", "/catalog/4.json", "/catalog/channels/2.json", "/catalog/films/1.json",
			"/catalog/tags/drama/1.json", "/catalog/series/dragons/1.json", "/catalog/index.json"} {
			var got, want any
			if json.Unmarshal([]byte(r.browse("all", path)), &got) != nil || json.Unmarshal([]byte(r.text(r.Fetch(t.Context(), path))), &want) != nil {
				t.Errorf("%s is no JSON", path)
			} else if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s: %.800s", path, diff)
			}
		}
		if r.browse("all", GuidePath) != r.text(r.Fetch(t.Context(), GuidePath)) {
			t.Error("the EPG differs")
		}
		if r.browse("all", "/playlist.m3u") != strings.ReplaceAll(r.text(r.Fetch(t.Context(), "/playlist.m3u")), "http://origin", site+"/s/all") {
			t.Error("the list differs")
		}
	})
}

// The second subscriber with the same packages gets their own URLs, and the edge does not filter again.
func TestListsAreFilteredOnceForASetOfPackages(t *testing.T) {
	r := newRig(t)
	for _, get := range []func(name string) string{
		func(name string) string { return r.api(name, "get_vod_streams") },
		func(name string) string { return r.get("/get.php?username=" + name + "&password=PASS") },
		func(name string) string { return r.browse(name, "/playlist.m3u") },
	} {
		first, asked := get("red1"), r.asked
		if second := get("red2"); r.asked != asked || second == first || second != strings.ReplaceAll(first, "red1", "red2") {
			t.Errorf("%d more looks at the packages, and\n%.300s", r.asked-asked, second)
		}
	}
}

// Each way in which an app writes a URL leads to the same media, and weir's own paths are left alone.
func TestMediaURLsBecomeWeirsOwn(t *testing.T) {
	r := newRig(t)
	const span = "/s/all/live/red-0/@1795637700-1795639500/" // 2026-11-25 20:15 UTC
	video := r.id("/vod/red-video-0/")
	for from, want := range map[string]string{
		"/live/all/PASS/1.ts":  "served /s/all/live/red-0/index.ts",
		"//live/all/PASS/1.ts": "served /s/all/live/red-0/index.ts",
		"//player_api.php?action=get_vod_info&username=all&password=PASS": `{"info":[]}`,
		"/all/PASS/1":                                          "served /s/all/live/red-0/index.ts",
		"/live/all/PASS/1.m3u8":                                "to " + site + "/s/all/live/red-0/ts.m3u8",
		"/movie/all/PASS/" + video + ".mkv":                    "served /s/all/vod/red-video-0/video.mkv",
		"/movie/all/PASS/" + video + ".avi":                    "served /s/all/vod/red-video-0/video.mp4",
		"/movie/all/PASS/" + video + ".jpg":                    "served /s/all/vod/red-video-0/poster.jpg",
		"/series/all/PASS/" + video + ".m3u8":                  "to " + site + "/s/all/vod/red-video-0/ts.m3u8",
		"/timeshift/all/PASS/30/2026-11-25:20-15/1.ts":         "served " + span + "index.ts",
		"/timeshift/all/PASS/30/2026-11-25%2020:15:00/1":       "served " + span + "index.ts",
		"/timeshift/all/PASS/30/2026-11-25_20-15-00/1.ts":      "served " + span + "index.ts",
		"/timeshift/all/PASS/30/1795637700/1.m3u8":             "to " + site + span + "ts.m3u8",
		"/live/all/PASS/1.ts?utc=1795637700&utcend=1795639500": "served " + span + "index.ts",
		"/streaming/timeshift.php?username=all&password=PASS&stream=1&start=2026-11-25:20-15&duration=30": "served " + span + "index.ts",
		"/s/all/live/red-0/archive-1795637700-1800.m3u8":                                                  "to " + span + "index.m3u8",

		"/timeshift/all/PASS/30/2026-13-25:20-15/1.ts": "400",
		"/timeshift/all/PASS/NaN/1795637700/1.ts":      "400",
		"/live/blue/PASS/1.m3u8":                       "404",
		"/live/all/PASS/undefined.ts":                  "404",
		"/live/all/PASS/999.mp4":                       "404",
		"/other/video/999.mp4":                         "not for apps",
		"/live/all/PASS/999.ts":                        "404",
		"/movie/all/PASS/1/2":                          "404",
		"/live/all/wrong/1.ts":                         "403",
		"/live/news/hd/index.m3u8":                     "not for apps",
		"/live/news/hd/1a2b-17.ts":                     "not for apps",
		"/vod/sintel/1.ts":                             "not for apps",
		"/s/all/vod/sintel/0/1.ts":                     "not for apps",
	} {
		if got := r.get(from); got != want {
			t.Errorf("%s: %s, want %s", from, got, want)
		}
	}
	poster := &web.Request{Method: "GET", Path: timeshiftPath, Query: "username=all&password=" + escape(password) + "&stream=" + video + ".jpg"}
	if resp, err := r.Respond(t.Context(), Media, poster); err != nil || !strings.HasPrefix(resp.Get("Cache-Control"), "private") {
		t.Errorf("a shared cache may keep a poster: %v", err)
	}
	r.zone = nil
	if got := r.get("/live/all/PASS/1.ts") + ", " + r.api("all", ""); got != "not for apps, not for apps" {
		t.Errorf("while the API is off: %s", got)
	}
}

// An encrypted title is neither MPEG-TS nor a file, so apps receive its HLS, whatever they request.
func TestAppsReceiveHLSOfEncryptedTitles(t *testing.T) {
	r := newRig(t, "/live/red-128", "/vod/red-video-198")
	video := r.id("/vod/red-video-198/")
	r.has(r.get("/live/all/PASS/129.ts"), "to "+site+"/s/all/live/red-128/ts.m3u8")
	r.has(r.get("/timeshift/all/PASS/30/1795637700/129.ts"), "red-128/@1795637700-1795639500/ts.m3u8")
	r.has(r.get("/movie/all/PASS/"+video+".mp4"), "to "+site+"/s/all/vod/red-video-198/ts.m3u8")
	r.has(r.get("/movie/all/PASS/"+video+".jpg"), "poster.jpg")
	r.has(r.api("all", "get_vod_info&vod_id="+video), `"container_extension":"m3u8"`)
	r.has(r.get("/get.php?username=all&password=PASS"), "/129.m3u8\n", "/129.m3u8?utc=", "/128.ts\n", "/"+video+".m3u8\n")
	r.has(r.get("/s/all/lineup.json"), "red-128/ts.m3u8", "red-126/index.ts")
}

// An app that sends the EPG's start back without a zone gets that programme.
func TestAllTimesAreInOneZone(t *testing.T) {
	r := newRig(t)
	r.zone = time.FixedZone("Asia/Kolkata", 19800)
	var epg struct {
		Listings []struct {
			Start string
			End   string
			Stop  string `json:"stop_timestamp"`
			Unix  string `json:"start_timestamp"`
		} `json:"epg_listings"`
	}
	if err := json.Unmarshal([]byte(r.api("all", "get_short_epg&stream_id=1&limit=1")), &epg); err != nil || len(epg.Listings) != 1 {
		t.Fatal(err, epg)
	}
	p := epg.Listings[0]
	r.has(p.Start, ":30:00")
	r.has(p.End, p.Stop)
	r.has(r.get("/streaming/timeshift.php?username=all&password=PASS&stream=1&duration=1&start="+escape(p.Start)), "/@"+p.Unix+"-")
	r.has(r.get("/xmltv.php?username=all&password=PASS"), `start="`+regexp.MustCompile(`\D`).ReplaceAllString(p.Start, "")+` +0530"`)
	r.has(r.api("all", "get_account_info"), `"timezone":"Asia/Kolkata"`)
}

// Apps join the server's url and port to request streams.
func TestTheServersIPv6AddressHasBrackets(t *testing.T) {
	r := newRig(t)
	for site, want := range map[string]string{"http://[2001:db8::1]:8090": "[2001:db8::1]", "https://[2001:db8::80]": "[2001:db8::80]", "http://tv.example:81": "tv.example"} {
		r.site = site
		r.has(r.api("all", "get_account_info"), `"url":"`+want+`"`)
	}
}

// An edge that restarts while its origins are down still has the lists and the IDs.
func TestTheLineupOutlastsARestart(t *testing.T) {
	r, file := newRig(t), filepath.Join(t.TempDir(), "state", "lineup.json.gz")
	r.start(file)
	before := r.api("red", "get_vod_streams")
	r.origin = nil
	r.start(file)
	if r.api("red", "get_vod_streams") != before || len(before) < 1000 {
		t.Errorf("after the restart: %.200s", r.api("red", "get_vod_streams"))
	}
	r.has(r.browse("red", "/catalog.json"), `"url":"/live/red-0/steady.m3u8"`, `"low_latency_url":"/live/red-0/index.m3u8"`)
	r.start("")
	r.has(r.api("red", "get_vod_streams"), "502")
	r.origin = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(503, "starting"), nil })
	r.start("")
	r.has(r.api("red", "get_vod_streams"), "503")
}

// An origin that is not weir's keeps its own /lineup.json and its own archive.
func TestAnotherOriginKeepsItsPaths(t *testing.T) {
	r := newRig(t)
	r.origin = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(200, "{}"), nil })
	for _, path := range []string{"/lineup.json", "/news/archive-1795637700-1800.m3u8"} {
		req := &web.Request{Method: "GET", Path: path}
		if _, err := r.Respond(t.Context(), r.KindOf(req), req); err != ErrForeign {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func FuzzMedia(f *testing.F) {
	f.Add("/timeshift/u/p/30/2026-11-25:20-15/1.ts", "")
	f.Add("/u/p%2F/1", "utc=1795637700")
	f.Add(timeshiftPath, "username=u&password=%&stream=1.m3u8&start=1795637700&duration=1e99")
	own := regexp.MustCompile(`^/live/news/(@\d{10}-\d{10}/)?(index\.ts|ts\.m3u8)$`)
	f.Fuzz(func(t *testing.T, raw, query string) {
		path, _, err := web.ParsePath(raw)
		if err != nil || !isXtream(path) {
			return
		}
		if m, err := parseMedia(&web.Request{Path: path, Query: query}); err == nil {
			if to, err := m.path(&lineup.Entry{Dir: "/live/news/"}, query, time.UTC); err == nil && !own.MatchString(to) {
				t.Errorf("it leads to %q", to)
			}
		}
	})
}
