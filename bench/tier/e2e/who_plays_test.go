package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// startSport starts a service whose EPG says who plays, with a movie and a series that have backdrops. Its channel
// sport is on air and encrypted. It returns when the programme begins that is rated 18.
func startSport(t *testing.T) (s *service, rated time.Time) {
	tier.Need(t, "ffmpeg")
	dir, now := t.TempDir(), time.Now().UTC()
	s = &service{t: t}
	draw := func(name, args string) {
		path := filepath.Join(dir, name)
		s.must(nil, os.MkdirAll(filepath.Dir(path), 0o755))
		s.must(exec.CommandContext(t.Context(), "ffmpeg", append(strings.Fields("-v error -f lavfi -i "+args), path)...).Output())
	}
	draw("match.jpg", "smptebars=s=640x360 -frames:v 1")
	draw("library/Sintel (2010)/Sintel (2010).mkv", "testsrc2=s=160x90:r=10:d=1")
	draw("library/Sintel (2010)/fanart.jpg", "mandelbrot=s=960x540 -frames:v 1")
	draw("library/Dragons/Season 1/Dragons S01E01.mkv", "testsrc2=s=160x90:r=10:d=1")
	draw("library/Dragons/backdrop.png", "testsrc=s=800x450 -frames:v 1")
	partner := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(partner.Close)
	icon, epg := `<icon src="`+partner.URL+`/match.jpg"/>`, "<tv>"
	add := func(channel string, from, to time.Duration, elements string) {
		const layout = "20060102150405 -0700"
		epg += fmt.Sprintf(`<programme channel=%q start=%q stop=%q>%s</programme>`, channel, now.Add(from).Format(layout), now.Add(to).Format(layout), elements)
	}
	add("news", -time.Hour, -time.Second, "<title>Morning Show</title>")
	add("news", -time.Second, 5*time.Minute, "<title>Headlines in Five Minutes</title><category>News</category>"+icon)
	add("news", 5*time.Minute, time.Hour, `<title><![CDATA[<b>Tom &amp; Jerry</b><img src=x onerror=alert(1)>]]></title><sub-title>`+strings.Repeat("Long", 500)+
		`</sub-title><desc>&lt;p&gt;A cat&lt;script&gt;alert(1)&lt;/script&gt;&lt;/p&gt;</desc><icon src="javascript:alert(1)"/>`)
	add("news", time.Hour, 2*time.Hour, "<title>Fight Night</title><sub-title>Iron Ivan - Rovers</sub-title><rating><value>18</value></rating>"+icon)
	add("sport", -time.Minute, 2*time.Hour, "<title>First League</title><sub-title>Harbour Rovers - Hill United</sub-title><category>Football</category>"+icon)
	s.must(nil, os.WriteFile(filepath.Join(dir, "guide.xml"), []byte(epg+"</tv>"), 0o600))
	s.Node = served.Start(t, served.Options{Weir: weirBinary, Config: fmt.Sprintf(`
origin:
  catalog: {guide: "%s/guide.xml", max_age: 1s}
  encoder: {hardware: "off"}
  vod: {ladder: [90p], preset: ultrafast, settle: 1s, library: %q}
  channels:
    news: {title: News 24, number: 1, guide_id: news, age_rating: "6"}
    sport: {title: Sport One, number: 2, guide_id: sport, age_rating: "6", target_duration: 1s, stall: 10m, dvr: 3h, encryption: cbcs}
    final: {title: Cup Final, description: Lake Town meet the Old Boys., input: publish, start: %q}
`, partner.URL, filepath.Join(dir, "library"), now.Add(24*time.Hour).Format(time.RFC3339))})
	key, err := s.API.AddPublisher(t.Context(), api.PublisherRequest{Name: "studio", Channels: []string{"sport"}})
	s.must(key, err)
	launch(t, "ffmpeg pushing", smokeFFmpeg(smokeSource("-re", "160x90")+"-f hls -hls_time 1 -hls_segment_type fmp4 -method PUT", s.Ingest+"/ingest/k/"+key.Secret+"/sport/index.m3u8"))
	s.subscribeAnn()
	s.awaitViewed("home", "Harbour Rovers")
	s.awaitViewed("movies", "backdrop.jpg")
	s.awaitViewed("series", "series-backdrop.jpg")
	return s, now.Add(time.Hour)
}

func TestTheAppSaysWhoPlays(t *testing.T) {
	story(t, tier.App)
	s, rated := startSport(t)
	app := s.Viewers + "/play/"
	weir := func(args ...string) { s.must(s.Command(args...).Output()) }
	loaded := func(p *chromium.Page, selector string, width int) {
		p.Holds(fmt.Sprintf(`[...document.querySelectorAll(%q)].some((image) => image.naturalWidth === %d)`, selector, width))
	}
	p := chromium.Visit(t, s.link)

	t.Run("Home leads with what the operator has chosen", func(t *testing.T) {
		p := p.In(t)
		weir("catalog", "series", "Dragons", "--featured")
		s.awaitViewed("home", `"featured"`)
		p.Go(app)
		p.ShowsIn(".hero", "Dragons")
		loaded(p, ".hero-backdrop img", 800)
		weir("catalog", "set", "channel", "sport", "--featured")
		s.awaitViewed("home", `"featured":[{"kind":"live"`)
		p.Go(app)
		p.ShowsIn(".hero", "First League", "Harbour Rovers - Hill United", "Football")
		loaded(p, ".card .still", 640)
		inspect(p, "who-home", "Featured")
		p.Click("Live TV")
		inspect(p, "who-live", "Harbour Rovers - Hill United")
		p.Go(app + "?video=sintel-2010")
		loaded(p, ".hero-backdrop img", 960)
		inspect(p, "who-movie", "Sintel")
	})
	t.Run("an upcoming event names its start", func(t *testing.T) {
		p := p.In(t)
		p.Go(app)
		inspect(p, "who-upcoming", "Coming up", "Cup Final", "Tomorrow")
		p.Holds(`!document.getElementById('On-now/live/final') && !document.querySelector('[id$="live/final"] .watched')`)
		p.Go(app + "?view=search&q=old+boys")
		p.Shows("Cup Final", "Tomorrow")
	})
	t.Run("a search finds teams, and markup is left out", func(t *testing.T) {
		p := p.In(t)
		p.Go(app + "?view=search")
		p.Fill("Search", "rovers")
		inspect(p, "who-search", "Harbour Rovers - Hill United", "Iron Ivan")
		p.Fill("Search", "jerry")
		p.Click("Tom & Jerry")
		inspect(p, "who-markup", "A cat", "LongLong")
		p.Hides("alert")
	})
	t.Run("the focus enters the grid at what is on, and a short programme can be read", func(t *testing.T) {
		p := p.In(t)
		p.Do(chromedp.EmulateViewport(1920, 1080))
		p.Go(fmt.Sprint(app, "?view=guide&from=", time.Now().Add(-30*time.Minute).Unix()))
		p.Shows("Morning Show", "First League: Harbour Rovers - Hill United")
		p.Holds(`!void [...document.querySelectorAll('.chip')].pop().focus()`)
		keysReach(p, kb.ArrowDown, "Headlines in Five Minutes")
		p.Holds(`((b) => b.clientWidth > 100 && b.scrollWidth <= b.clientWidth)(document.activeElement.querySelector('b'))`)
		inspect(p, "who-guide")
	})
	t.Run("the player names the teams, and a recording has a frame", func(t *testing.T) {
		p := p.In(t)
		p.Go(app + "live/sport?autoplay=0")
		p.Holds(`document.querySelector('.screen-heading')?.textContent.includes('First League: Harbour Rovers - Hill United')`)
		eventually(t, time.Minute, "a recording", func() error {
			return s.Command("vod", "cut", "sport", "goal", "--start=-4s").Run()
		})
		s.awaitViewed("title?id=vod/goal", "/vod/goal/poster.jpg")
		p.Go(app + "?video=goal")
		loaded(p, ".hero-art img", 960)
		resp, err := http.Get(s.Viewers + "/vod/goal/poster.jpg")
		s.must(resp, err)
		resp.Body.Close()
		if resp.StatusCode != http.StatusUnauthorized && resp.StatusCode != http.StatusForbidden {
			t.Errorf("a stranger gets %s for the frame", resp.Status)
		}
	})
	t.Run("a television in Arabic leads with a live event, and its panels say who plays", func(t *testing.T) {
		start := time.Now().Add(-time.Minute)
		s.must(s.API.Define(t.Context(), "derby", map[string]any{"input": "publish", "title": "The Derby",
			"start": start.Format(time.RFC3339), "end": start.Add(time.Hour).Format(time.RFC3339)}))
		s.awaitViewed("home", `"featured":[{"kind":"live","name":"derby"`)
		tv := newTelevision(t)
		tv.atEachLoad(t, `Object.defineProperty(navigator, 'languages', {value: ['ar-EG']})`)
		tv.Go(s.link)
		tv.ShowsIn(".hero", "The Derby", "مباشر")
		tv.examine("who-home")
		tv.Go(app + "?view=guide")
		tv.Shows("Harbour Rovers")
		tv.Holds(`!void [...document.querySelectorAll('.chip')].pop().focus()`)
		tv.push(keyDown, keyDown)
		tv.focuses("Harbour Rovers")
		tv.Holds(`(([still, title]) => title.getBoundingClientRect().right <= still.getBoundingClientRect().left)(document.activeElement.children)`)
		tv.examine("who-guide")
		tv.Go(app + "live/sport")
		tv.Shows("Harbour Rovers")
		tv.push(keyUp)
		tv.ShowsIn(".side-panel", "Harbour Rovers", "مباشر")
		tv.examine("who-channels")
		tv.Go(app + "live/sport")
		tv.Shows("Harbour Rovers")
		tv.Click("التفاصيل")
		tv.ShowsIn(".side-about", "Harbour Rovers", "Football")
		tv.examine("who-about")
	})
	t.Run("a child learns nothing of a locked programme", func(t *testing.T) {
		p := p.In(t)
		p.Go(app + "?view=profiles")
		p.Click("Add profile")
		p.Fill("Name", "Tim")
		p.Click("For a child")
		p.Fill("New PIN", "2468")
		p.Fill("Repeat the new PIN", "2468")
		p.Click("Save")
		p.Click("Tim")
		p.Hides("Who is watching?")
		p.Go(fmt.Sprint(app, "?view=programme&channel=news&at=", rated.Unix()))
		inspect(p, "who-locked", "This is not for this profile")
		p.Holds(`!/Fight|Ivan/.test(document.body.textContent) && !document.querySelector('.hero .still')`)
		p.Go(app + "?view=search&q=rovers")
		p.Shows("Harbour Rovers")
		p.Hides("Ivan")
	})
}
