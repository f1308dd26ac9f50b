package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"weir/bench/fixture/videos"
	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// A service is weir serve with the subscriber ann, whose package has the channel news, the movie sintel and a series.
// It lacks the channel and the video that are called premium.
type service struct {
	*served.Node
	t       *testing.T
	link    string    // with the scheme and the host
	started time.Time // of news, to the second
}

const annsPassword = "s3+cret"

func (s *service) must(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func startService(t *testing.T) *service {
	tier.Need(t, "ffmpeg")
	file, ctx := filepath.Join(t.TempDir(), "clip.mp4"), t.Context()
	if out, err := smokeFFmpeg(smokeSource("", "160x90")+"-t 6", file).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s := &service{t: t, Node: served.Start(t, served.Options{Weir: weirBinary, Config: `
edge: {log: {level: debug}}
origin:
  catalog: {max_age: 1s}
  vod: {preset: ultrafast, ladder: [90p]}
  channels: {news: {title: News 24, tags: [News], stream_id: 17, target_duration: 1s, stall: 10m}}
`})}
	key, err := s.API.AddPublisher(ctx, api.PublisherRequest{Name: "studio", Channels: []string{"news"}})
	s.must(key, err)
	launch(t, "ffmpeg pushing", smokeFFmpeg(smokeSource("-re", "160x90")+"-f hls -hls_time 1 -method PUT", s.Ingest+"/ingest/k/"+key.Secret+"/news/index.m3u8"))
	for name, l := range map[string]api.Listing{"sintel": {Title: new("Sintel"), Tags: &[]string{"Kids"}}, "premium": {Title: new("premium")},
		"pilot": {Title: new("Pilot"), FactChanges: api.FactChanges{Series: new("Dragons"), Season: new(1), Episode: new(2)}}} {
		if out, err := s.Command("vod", "add", file, name).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		s.must(s.API.EditListing(ctx, "film", name, l))
	}
	list := "#EXTINF:-1,premium\nhttp://127.0.0.1:1/live/user/password/18.ts\n#EXTINF:-1,premium 2\nhttp://127.0.0.1:1/live/user/password/17.ts\n"
	s.must(s.API.Import(ctx, api.ImportRequest{List: base64.StdEncoding.EncodeToString([]byte(list))}))
	s.must(s.API.AddProgrammes(ctx, "news", api.Programme{Title: "At Eight", Start: time.Now().Add(-time.Minute), End: time.Now().Add(time.Hour)}))
	s.must(s.API.Package(ctx, http.MethodPut, "basic", map[string][]string{"groups": {"news", "kids"}, "series": {"Dragons"}}))
	ann, err := s.API.Subscriber(ctx, http.MethodPut, "ann", api.SubscriberRequest{Password: new(annsPassword), Packages: &[]string{"basic"},
		Streams: new(20), Expires: new("2099-01-01T00:00:00Z")})
	s.must(ann, err)
	s.link = s.Viewers + ann.Link[strings.Index(ann.Link, "/s/"):]
	eventually(t, smokeBound, "the subscriber's titles, and three segments", func() error {
		index, err := get(ctx, s.link+"/catalog/index.json")
		if err != nil || strings.Count(index, `"name"`) != 4 {
			return fmt.Errorf("%v %s", err, index)
		}
		master, _ := get(ctx, s.link+"/live/news/index.m3u8")
		media, err := get(ctx, s.link+"/live/news/"+regexp.MustCompile(`(?m)^\w.*`).FindString(master))
		if strings.Count(media, "#EXTINF") < 3 {
			return fmt.Errorf("%v %s", err, media)
		}
		s.started, err = time.Parse(time.RFC3339, regexp.MustCompile(`DATE-TIME:(.*)`).FindStringSubmatch(media)[1])
		s.started = s.started.Truncate(time.Second).Add(time.Second)
		return err
	})
	return s
}

// plays fails the test unless FFmpeg decodes ten frames at a URL.
func (s *service) plays(url string) {
	s.t.Helper()
	p := launch(s.t, "ffmpeg playing", smokeFFmpeg("-xerror -analyzeduration 500000 -i "+url+" -map 0:v:0 -frames:v 10 -f framecrc -"))
	if code := p.wait(smokeBound); code != 0 || framesOf(p, 0) != 10 {
		s.t.Errorf("%s: exit code %d after %d frames: %s", url, code, framesOf(p, 0), p.tail(500))
	}
}

// A client of the Xtream Codes API that others wrote logs in, lists the subscriber's package and nothing else, and all its
// URLs play. So do those of get.php, of a media server's tuner, and of Flussonic's and Kodi's catch-up.
func TestAnXtreamAppListsAndPlays(t *testing.T) {
	story(t, tier.Players)
	tier.Need(t, "node")
	s := startService(t)
	judge := exec.CommandContext(t.Context(), "node", "judge-xtream/judge.mjs", s.Viewers, "Ann", annsPassword, fmt.Sprint(s.started.Unix()))
	out, err := judge.CombinedOutput()
	var seen struct{ Summary, Live, CatchUp, Movie, Poster, Episode string }
	if err != nil || json.Unmarshal(out, &seen) != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if want := "ann Active 20 2099-01-01T00:00:00.000Z\nNews: 17 News 24 true\nKids: Sintel 6\nOther: Dragons Season 1 2 Pilot\nAt Eight At Eight"; seen.Summary != want {
		t.Errorf("the app shows\n%s\nwant\n%s", seen.Summary, want)
	}

	login := url.Values{"username": {"ann"}, "password": {annsPassword}}
	resp, err := http.PostForm(s.Viewers+"/get.php?type=m3u_plus&output=hls", login)
	s.must(resp, err)
	list, _ := io.ReadAll(resp.Body)
	resp.Body.Close()
	entries := regexp.MustCompile(`(?m)^http.*`).FindAllString(string(list), -1)
	attribute := func(name string) string {
		_, rest, _ := strings.Cut(string(list), name+`="`)
		value, _, _ := strings.Cut(rest, `"`)
		return value
	}
	if len(entries) != 3 || entries[0] != s.Viewers+"/live/ann/s3%2Bcret/17.m3u8" {
		t.Fatalf("get.php:\n%s", list)
	}
	var tuner struct{ LineupURL string }
	var tuned []struct{ GuideNumber, GuideName, URL string }
	text, _ := get(t.Context(), s.link+"/discover.json")
	s.must(text, json.Unmarshal([]byte(text), &tuner))
	text, _ = get(t.Context(), tuner.LineupURL)
	if json.Unmarshal([]byte(text), &tuned) != nil || len(tuned) != 1 {
		t.Fatalf("the tuner's lineup: %s", text)
	}
	made, err := s.API.MakeLink(t.Context(), api.LinkRequest{Channel: "news"})
	s.must(made, err)
	token := regexp.MustCompile(`eyJ[\w.-]+`).FindString(made.URLs.HLS)
	start := fmt.Sprint(s.started.Unix())
	for _, url := range []string{seen.Live, seen.CatchUp, seen.Movie, seen.Episode, entries[0], entries[2], tuned[0].URL,
		strings.NewReplacer("{utc}", start, "{utcend}", fmt.Sprint(s.started.Unix()+2)).Replace(attribute("catchup-source")),
		s.link + "/live/news/index.m3u8?utc=" + start + "&lutc=" + start,
		s.Viewers + "/t/" + token + "/news/archive-" + start + "-2.m3u8",
		s.Viewers + "/live/news/archive-" + start + "-2.m3u8?token=" + token} {
		s.plays(url)
	}
	for url, part := range map[string]string{seen.Poster: "\xff\xd8", attribute("tvg-logo"): "\xff\xd8", attribute("url-tvg"): "At Eight", s.link: "/vod/sintel/",
		s.link + "/guide.xml": "At Eight", s.link + "/catalog.json": "At Eight", s.link + "/lineup_status.json": "ScanPossible"} {
		if text, err := get(t.Context(), url); !strings.Contains(text, part) || strings.Contains(text, "premium") {
			t.Errorf("%s: %v %.500s", url, err, text)
		}
	}

	// The imported channel has kept its ID, and the other did not get that of news.
	s.must(s.API.Subscriber(t.Context(), http.MethodPut, "bob", api.SubscriberRequest{Password: new("password"), Packages: &[]string{"all"}}))
	eventually(t, smokeBound, "the imported ID", func() error {
		text, err := get(t.Context(), s.Viewers+"/player_api.php?action=get_live_streams&username=bob&password=password")
		if !strings.Contains(text, `"name":"premium","stream_type":"live","stream_id":18,`) {
			return fmt.Errorf("%v %s", err, text)
		}
		return nil
	})
	for url, want := range map[string]string{"/live/ann/s3+cret/18.m3u8": "no_such_stream", "/ann/s3+cret-not/17": "subscriber_unknown", "/discover.json": "token_missing",
		"/movie/ann/s3+cret/undefined.mp4": "no_such_stream", "/catalog/lineup.json": "token_missing", s.link[len(s.Viewers):] + "/catalog/lineup.json": "no_such_page"} {
		if r := send(t, "GET", s.Viewers+url, nil); r.status < 400 || !strings.HasPrefix(string(r.body), want) {
			t.Errorf("%s: %d %s, want %s", url, r.status, r.body, want)
		}
	}
	s.must(s.API.Subscriber(t.Context(), http.MethodPatch, "ann", api.SubscriberRequest{Suspended: new(true)}))
	eventually(t, smokeBound, "a disabled account without lists", func() error {
		account, _ := get(t.Context(), s.Viewers+"/player_api.php?"+login.Encode())
		if r := send(t, "GET", s.Viewers+"/player_api.php?action=get_series&"+login.Encode(), nil); r.status != 403 || !strings.Contains(account, `"Disabled"`) {
			return fmt.Errorf("%d, %s", r.status, account)
		}
		return nil
	})
	metrics, err := get(t.Context(), s.Admin+"/metrics")
	if !strings.Contains(metrics, `weir_edge_app_requests_total{kind="catchup"} 3`) {
		t.Errorf("the catch-up URLs were not counted: %v", err)
	}
	if told := regexp.MustCompile(`.*(s3.{1,3}cret|` + s.link[strings.LastIndex(s.link, "/")+1:] + `).*`).FindString(s.Log() + metrics); told != "" {
		t.Errorf("a password or a link is in the log or the metrics: %s", told)
	}
}

// A subscriber opens the viewers' page, mistypes their password, logs in, sees their package, watches, and logs out.
func TestASubscriberLogsInToTheViewersPage(t *testing.T) {
	story(t, tier.App)
	s := startService(t)
	p := chromium.Visit(t, s.Viewers)
	p.Fill("Name", "Ann ")
	p.Fill("Password", "wrong")
	p.Keys(kb.Enter)
	p.Shows("The name or the password is wrong")
	p.Accessible()
	p.Screenshots("login")
	p.Fill("Password", annsPassword)
	p.Click("Log in")
	p.Shows("News 24", "At Eight", "Sintel", "ann")
	p.Holds(`!document.body.innerText.includes('premium') && document.querySelector('.poster img')?.naturalWidth > 0 && !JSON.stringify(localStorage).includes('cret')`)
	p.Screenshots("catalogue")
	p.Go(s.Viewers + "/play/vod/premium")
	p.Shows("Your subscription does not include this")
	p.Go(s.Viewers + "/play/")
	p.Click("Account")
	p.Click("Log out")
	p.Shows("Log in to watch")

	p.Go(s.Viewers + "/play/live/news")
	p.Fill("Name", "ann")
	p.Fill("Password", annsPassword)
	p.Click("Log in")
	p.Plays()
	ann, err := s.API.NewPassword(t.Context(), "ann")
	s.must(ann, err)
	p.Shows("Log in to watch")

	p.Go(s.Viewers + ann.Link)
	p.Shows("News 24", "Account ann")
	p.Holds(`location.pathname === '/play/' && !location.hash`)
}

// The lists of a large service are quick for a subscriber who has never requested them, once another has.
func TestListsOfALargeService(t *testing.T) {
	story(t, tier.Edge)
	tier.In(t, tier.Timing)
	state, ctx := t.TempDir(), t.Context()
	videos.List(t, filepath.Join(state, "origin"), 50_000)
	config := "edge: {xtream: {serve: true}}\norigin:\n  catalog: {max_age: 1h}\n  ingest: {max_channels: 5000}\n  channels:\n"
	for i := range 5000 {
		config += fmt.Sprintf("    c%d: {title: Channel %[1]d, tags: [Group %d], logo: 'https://tv.example.com/logos/%[1]d.png'}\n", i, i%50)
	}
	s := &service{t: t, Node: served.Start(t, served.Options{Weir: weirBinary, State: state, Config: config})}
	var links []string
	for i := range 8 {
		a, err := s.API.Subscriber(ctx, http.MethodPut, fmt.Sprint("user", i), api.SubscriberRequest{Password: new("password")})
		s.must(a, err)
		links = append(links, a.Link[strings.Index(a.Link, "/s/"):])
	}
	const login = "?username=USER&password=password"
	for _, list := range []struct {
		name, path, each string
		n                int
	}{
		{"get_live_streams", "/player_api.php" + login + "&action=get_live_streams", `"stream_id"`, 5000},
		{"get_vod_streams", "/player_api.php" + login + "&action=get_vod_streams", `"stream_id"`, 50_000},
		{"get.php", "/get.php" + login, "#EXTINF", 55_000},
		{"playlist.m3u", "LINK/playlist.m3u", "#EXTINF", 55_000},
	} {
		urlOf := func(i int) string {
			return s.Viewers + strings.NewReplacer("USER", fmt.Sprint("user", i), "LINK", links[i]).Replace(list.path)
		}
		eventually(t, 2*time.Minute, list.name, func() error {
			resp, err := http.Get(urlOf(len(links) - 1))
			s.must(resp, err)
			defer resp.Body.Close()
			if text, err := io.ReadAll(resp.Body); strings.Count(string(text), list.each) != list.n {
				return fmt.Errorf("%v: %.200s", err, text)
			}
			return nil
		})
		for _, coding := range []string{"gzip", "identity"} {
			var took []float64
			for i := range links {
				req, _ := http.NewRequestWithContext(ctx, "GET", urlOf(i), nil)
				req.Header.Set("Accept-Encoding", coding)
				began := time.Now()
				resp, err := http.DefaultClient.Do(req)
				s.must(resp, err)
				n, err := io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
				if err != nil || resp.StatusCode != 200 {
					t.Fatalf("%s: %d %v", list.name, resp.StatusCode, err)
				}
				took = append(took, time.Since(began).Seconds()*1000)
				if i == 0 {
					t.Logf("%s, %s: %d bytes, the first in %.0f ms", list.name, coding, n, took[0])
				}
			}
			slices.Sort(took)
			tier.AtMost(t, "ms for "+list.name+", "+coding, took[len(took)/2], 50)
		}
	}
}
