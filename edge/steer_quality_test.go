package edge

import (
	"encoding/json"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/placement"
	"weir/token"
)

const threeRungs = `#EXTM3U
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="en",URI="en/index.m3u8"
#EXT-X-STREAM-INF:BANDWIDTH=2000,RESOLUTION=1280x720,CODECS="avc1.64001f,mp4a.40.2",AUDIO="a"
mid/index.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=5000,RESOLUTION=1920x1080,CODECS="avc1.640028,mp4a.40.2",AUDIO="a"
high/index.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=4000,RESOLUTION=1920x1080,CODECS="hvc1.1.6.L120.90,mp4a.40.2",AUDIO="a"
hevc/index.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=500,RESOLUTION=640x360,CODECS="avc1.42c01e,mp4a.40.2",AUDIO="a"
low/index.m3u8
`

func studioOfRungs() *studio {
	s := newStudio()
	s.put("/live/news/index.m3u8", threeRungs, "Cache-Control", "max-age=2")
	s.put("/live/news/steady.m3u8", strings.ReplaceAll(threeRungs, "index", "steady"), "Cache-Control", "max-age=2")
	s.put("/vod/film/index.m3u8", threeRungs, "Cache-Control", "max-age=2")
	s.put("/live/radio/index.m3u8", ladder, "Cache-Control", "max-age=2")
	return s
}

var serverURI = regexp.MustCompile(`SERVER-URI="([^"]+)"`)

// A steeredPage is a player in a page, which reloads its steering manifest.
type steeredPage struct {
	t       *testing.T
	e       *Edge
	next    *url.URL
	pathway string
}

func openPage(t *testing.T, e *Edge, address string) *steeredPage {
	t.Helper()
	u, _ := url.Parse(address)
	g := ask(t, e, requestTo(u.Host, u.RequestURI(), "Origin", "http://page.example"))
	server := serverURI.FindStringSubmatch(g.text)
	if server == nil {
		t.Fatalf("%s is not steered: %d\n%s", address, g.Status, g.text)
	}
	next, _ := u.Parse(server[1])
	return &steeredPage{t, e, next, placement.EntryPathway}
}

// reload returns the URIs that the preferred pathway replaces.
func (p *steeredPage) reload() map[string]string {
	p.t.Helper()
	g := ask(p.t, p.e, requestTo(p.next.Host, p.next.RequestURI()+"&_HLS_pathway="+p.pathway, "Origin", "http://page.example"))
	var m manifest
	if err := json.Unmarshal([]byte(g.text), &m); err != nil {
		p.t.Fatalf("%d %s: %v", g.Status, g.text, err)
	}
	p.next, _ = p.next.Parse(m.Reload)
	p.pathway = m.Priority[0]
	for _, c := range m.Clones {
		if c.ID == p.pathway {
			return c.Replacement.Variants
		}
	}
	return nil
}

func capAt(height int) QualityPolicy {
	return QualityPolicy{Auto: true, Caps: map[string]int{"news": height}}
}

// hls.js ignores CMSD. It plays a lower rendition in the place of the higher ones, and returns when the cap is lifted.
func TestAPageIsSteeredBelowACeiling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, set := governed(t, Options{}, studioOfRungs())
		wait(governEvery)
		const dir = "http://tv.example:8090/live/news/"
		early, steady := openPage(t, e, dir+"index.m3u8"), openPage(t, e, dir+"steady.m3u8")
		want(t, "without a cap", len(early.reload()), 0)

		set(capAt(720))
		want(t, "at 720p, where HEVC has no substitute", early.reload(), map[string]string{"high": dir + "mid/index.m3u8"})
		want(t, "the steady form", steady.reload(), map[string]string{"high/steady.m3u8": dir + "mid/steady.m3u8"})
		late, first := openPage(t, e, dir+"index.m3u8"), early.pathway
		want(t, "a player that has started at 720p", len(late.reload()), 0)
		early.reload()
		want(t, "the pathway stays", early.pathway, first)

		set(capAt(360))
		want(t, "at 360p", early.reload(), map[string]string{"high": dir + "low/index.m3u8", "mid": dir + "low/index.m3u8"})
		want(t, "the pathway is new", early.pathway != first, true)
		want(t, "the later player", late.reload(), map[string]string{"mid": dir + "low/index.m3u8"})

		set(QualityPolicy{Auto: true})
		early.reload()
		want(t, "after the cap", early.pathway, placement.EntryPathway)
	})
}

func TestALoweredPathwayKeepsTheTokenAndItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tokens, _, sign := signerOf(t)
		e, set := governed(t, Options{Tokens: tokens}, studioOfRungs())
		wait(governEvery)
		limited := sign(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/live/news/"}, Most: token.Quality{Height: 720}})
		inPath, inQuery := "http://e/t/"+limited+"/live/news/%s", "http://e/live/news/%s?token="+limited
		for _, form := range []string{inPath, inQuery} {
			set(QualityPolicy{Auto: true})
			p := openPage(t, e, strings.Replace(form, "%s", "index.m3u8", 1))
			set(capAt(360))
			want(t, "substitutes", p.reload(), map[string]string{"mid": strings.Replace(form, "%s", "low/index.m3u8", 1)})
		}
		want(t, "without a token", get(t, e, "/live/news/weir-steering.json?list=index.m3u8").Status, 403)
	})
}

func TestALoweredPathwayLeadsToThePlayersEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges := threeEdges()[:1]
		e, set := governed(t, Options{Steering: steeringOf(edges)}, studioOfRungs())
		wait(governEvery)
		p := openPage(t, e, "http://tv.example:8090/live/news/index.m3u8")
		p.reload()
		usual := p.pathway
		set(capAt(720))
		for range 2 {
			want(t, "substitutes", p.reload(), map[string]string{"high": "http://e1.example:8090/live/news/mid/index.m3u8"})
			_, base, _ := strings.Cut(p.pathway, ".")
			want(t, "the usual pathway", base, usual)
		}
		set(QualityPolicy{Auto: true})
		p.reload()
		want(t, "after the cap", p.pathway, usual)
	})
}

// All others get the playlist as the origin wrote it.
func TestOnlyScriptsThatCanFollowAreSteeredForQuality(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, set := governed(t, Options{}, studioOfRungs())
		wait(governEvery)
		const news, page = "/live/news/index.m3u8", "http://page.example"
		f := func(what string, steered bool, path string, header ...string) {
			t.Helper()
			g := ask(t, e, requestTo("tv.example", path, header...))
			want(t, what, []any{g.Status, serverURI.MatchString(g.text)}, []any{200, steered})
		}
		f("a script", true, news, "Origin", page)
		f("an app", false, news)
		f("weir's player", false, news+"?weir_cmsd=1", "Origin", page)
		f("a video element", false, news, "Sec-Fetch-Mode", "no-cors")
		f("one without TLS", false, news, "Referer", page)
		f("Safari", false, news, "Origin", page, "X-Playback-Session-Id", "1")
		f("a proxy", false, news, "Origin", page, "X-Real-Ip", "192.0.2.1")
		f("a balancer that ends TLS", false, news, "Origin", "https://page.example")
		f("a video", false, "/vod/film/index.m3u8", "Origin", page)
		f("one rung", false, "/live/radio/index.m3u8", "Origin", page)
		set(QualityPolicy{})
		f("quality.auto is off", false, news, "Origin", page)
	})
}
