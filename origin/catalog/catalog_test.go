package catalog

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// A rig is a catalogue with the origin around it.
type rig struct {
	testing.TB
	*Catalog
	dir      string
	library  Library
	registry prometheus.Registerer
	stop     func()

	mu       sync.Mutex
	contents *Contents
	follows  bool
	lag      time.Duration // of what is published
	cutErr   error
	cuts     []string
}

func newRig(t testing.TB, c Contents) *rig {
	r := &rig{TB: t, dir: t.TempDir(), contents: &c}
	r.open()
	return r
}

func (r *rig) open() {
	if r.Catalog != nil {
		r.must(r.Close())
	}
	var err error
	r.Catalog, err = New(Options{Dir: r.dir, Library: r.library, Registerer: r.registry, Cut: r.cut,
		Contents: func() *Contents {
			r.mu.Lock()
			defer r.mu.Unlock()
			return r.contents
		},
		Published: func(string) (time.Time, bool) { return time.Now().Add(-r.lag), r.follows }})
	r.must(err)
	r.Cleanup(func() { r.must(r.Close()) })
}

// run runs the catalogue under a fake clock, until stop or the end of the test.
func (r *rig) run() {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { r.Run(ctx) })
	r.stop = func() { cancel(); running.Wait() }
	r.Cleanup(r.stop)
	synctest.Wait()
}

func (r *rig) change(edit func(*Contents)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.contents = new(*r.contents)
	edit(r.contents)
}

func (r *rig) cut(_ context.Context, name, channel string, start, end time.Time) (err error) {
	r.change(func(c *Contents) {
		if err = r.cutErr; err == nil {
			r.cuts = append(r.cuts, start.UTC().Format("15:04-")+end.UTC().Format("15:04 at ")+time.Now().UTC().Format("15:04:05"))
			c.Films = append(slices.Clip(c.Films), Film{Name: name, Channel: channel, Start: start, Duration: end.Sub(start)})
		}
	})
	return err
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) get(path string, fields ...string) (*web.Response, string) {
	next := web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(418, ""), nil })
	resp, err := r.Viewers(next).Serve(r.Context(), &web.Request{Method: "GET", Path: path, Host: "origin:8080", Header: web.NewHeader(fields...)})
	if err != nil {
		resp = web.ErrorResponse(err)
	}
	if resp.Body == nil {
		return resp, ""
	}
	text, err := web.ReadAll(r.Context(), resp.Body, 1<<30)
	r.must(err)
	return resp, string(text)
}

func (r *rig) page(path string) (p page) {
	r.Helper()
	_, text := r.get(path)
	r.must(json.Unmarshal([]byte(text), &p))
	return p
}

func same[T comparable](t testing.TB, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

// at returns a time on the day when the fake clock begins.
func at(minutes int) time.Time { return time.Date(2000, 1, 1, 0, minutes, 0, 0, time.UTC) }

func programme(title string, from, to int) Programme {
	return Programme{Title: title, Start: at(from), End: at(to)}
}

func source(all ...Programme) func(from, to time.Time) []Programme {
	return func(from, to time.Time) []Programme {
		return slices.DeleteFunc(slices.Clone(all), func(p Programme) bool { return !p.Start.Before(to) || !p.End.After(from) })
	}
}

func news(all ...Programme) Contents {
	return Contents{Channels: []Channel{{Name: "news", CatchUp: 3 * time.Hour, Keeps: 3 * time.Hour, Programmes: []func(from, to time.Time) []Programme{source(all...)}}}}
}

func library(n int) []Film {
	films := make([]Film, n)
	for i, k := range rand.New(rand.NewPCG(1, 2)).Perm(n) {
		name := fmt.Sprint("film-", i)
		films[i] = Film{Name: name, Duration: 90 * time.Minute, Listing: Listing{Title: fmt.Sprint("The Long Night, Episode ", k), Image: "/vod/" + name + "/poster.jpg",
			Description: strings.Repeat("What it is about. ", 15), Tags: []string{fmt.Sprint("Genre ", k%20), "Films"}}}
	}
	return films
}

// An app that follows the links of /catalog.json sees all that is not hidden, once and in order.
func TestPagesLeadToEverything(t *testing.T) {
	r := newRig(t, Contents{Films: append(library(250), Film{Name: "secret", Listing: Listing{Hidden: true}}), Channels: []Channel{
		{Name: "a", Listing: Listing{Tags: []string{"C++", "films", "Films"}}}, {Name: "b", Listing: Listing{Number: 7, Tags: []string{"C#", "Новости"}}},
		{Name: "secret", Listing: Listing{Hidden: true, Tags: []string{"secret"}}}}})
	walk := func(path string) (titles []string) {
		for path != "" {
			p := r.page(path)
			for _, c := range p.Channels {
				titles = append(titles, c.Title)
			}
			for _, f := range p.Films {
				titles = append(titles, f.Title)
			}
			path = p.Next
		}
		return titles
	}
	want := []string{"b", "a"}
	for i := range 250 {
		want = append(want, fmt.Sprint("The Long Night, Episode ", i))
	}
	same(t, fmt.Sprint(walk("/catalog.json")), fmt.Sprint(want))
	same(t, fmt.Sprint(walk("/catalog/channels/1.json")), fmt.Sprint(want[:2]))
	same(t, fmt.Sprint(walk("/catalog/films/1.json")), fmt.Sprint(want[2:]))
	tags := r.page("/catalog.json").Tags
	same(t, len(tags), 24)
	same(t, tags[0], tagEntry{"films", "/catalog/tags/films/1.json", 251})
	for _, tag := range tags {
		same(t, len(walk(tag.URL)), tag.Count)
		same(t, web.EscapePath(tag.URL), tag.URL)
	}
	for _, path := range []string{"/catalog.json", "/playlist.m3u", "/guide.xml"} {
		if _, text := r.get(path); strings.Contains(text, "secret") {
			t.Errorf("%s shows what is hidden", path)
		}
	}
	for _, path := range []string{"/catalog/", "/catalog/4.json", "/catalog/0.json", "/catalog/02.json", "/catalog/2", "/catalog/tags/1.json", "/catalog/tags/secret/1.json"} {
		resp, _ := r.get(path)
		same(t, resp.Status, 404)
	}
	resp, _ := r.get("/live/a/index.m3u8")
	same(t, resp.Status, 418)
	same(t, testutil.ToFloat64(r.metrics.requests.WithLabelValues("json", "404")), 7)
}

// No cache shows a programme that is over, and either origin confirms what the other has sent.
func TestAnswersExpireWithTheProgramme(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news(programme("A", -5, 2), programme("B", 2, 3), programme("C", 600, 660))
		c.MaxAge = time.Hour
		r, other := newRig(t, c), newRig(t, c)
		f := func(now, next string, maxAge int) {
			t.Helper()
			resp, text := r.get("/catalog.json")
			same(t, resp.Get("Cache-Control"), fmt.Sprintf("max-age=%d, stale-if-error=604800", maxAge))
			if strings.Contains(text, `"now"`) != (now != "") || !strings.Contains(text, `"next":{"title":"`+next) || now != "" && !strings.Contains(text, `"now":{"title":"`+now) {
				t.Errorf("want %q and then %q: %s", now, next, text)
			}
		}
		f("A", "B", 120)
		time.Sleep(119500 * time.Millisecond)
		f("A", "B", 1)
		time.Sleep(500 * time.Millisecond)
		f("B", "C", 60)
		time.Sleep(time.Minute)
		f("", "C", 3600)
		for _, path := range []string{"/catalog.json", "/playlist.m3u", "/guide.xml"} {
			plain, text := r.get(path)
			zipped, packed := r.get(path, "Accept-Encoding", "gzip")
			z, err := gzip.NewReader(strings.NewReader(packed))
			r.must(err)
			unpacked, _ := io.ReadAll(z)
			same(t, string(unpacked), text)
			time.Sleep(2 * time.Minute)
			resp, _ := other.get(path, "If-None-Match", plain.Get("ETag"))
			same(t, resp.Status, 304)
			resp, _ = other.get(path, "If-None-Match", zipped.Get("ETag"))
			same(t, resp.Status, 200)
		}
		r.change(func(c *Contents) { c.Unavailable = errors.New("not yet") })
		resp, _ := r.get("/guide.xml")
		same(t, resp.Status, 503)
	})
}

// The API wins over the config, that over a schedule, and that over the file; a restart forgets nothing.
func TestPrecedenceOfSources(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news(programme("config", 10, 40))
		c.Films = []Film{{Name: "bunny", Listing: Listing{Title: "Bunny"}}}
		c.Channels[0].Programmes = append(c.Channels[0].Programmes, source(Programme{Film: "bunny", Start: at(5), End: at(50)}))
		c.Channels[0].GuideID, c.Channels[0].Image = "n.example", "https://config/logo"
		c.Channels = append(c.Channels, Channel{Name: "news-hd", Listing: Listing{GuideID: "n.example"}})
		c.Guide = filepath.Join(t.TempDir(), "guide.xml")
		r := newRig(t, c)
		r.must(os.WriteFile(c.Guide, []byte(`<tv><channel id="n.example"><display-name>Filed</display-name><icon src="https://file/logo"/></channel>
			<programme channel="n.example" start="200001010000" stop="200001010100"><title>file</title></programme></tv>`), 0o600))
		r.run()
		f := func(want string) {
			t.Helper()
			l, _ := r.Listing(KindChannel, "news")
			all, _ := r.Programmes("news", at(0), at(60))
			got := l.Title + " " + l.Image
			for _, p := range all {
				got += fmt.Sprintf(", %d %s", p.Start.Minute(), p.Title)
			}
			same(t, got, want)
		}
		f("Filed https://config/logo, 0 file, 5 Bunny, 10 config, 40 Bunny, 50 file")
		p := r.page("/catalog.json")
		same(t, p.Channels[0].GuideID+" "+p.Channels[1].GuideID+" "+p.Channels[1].Now.Title, "n.example news-hd.weir file")
		same(t, len(r.Warnings()), 0)
		r.must(r.EditVersion(KindChannel, "news-hd", "", Edit{GuideID: new("typo")}))
		time.Sleep(2 * time.Second)
		same(t, strings.HasSuffix(fmt.Sprint(r.Warnings()), "(1): news-hd (typo)]"), true)
		r.must(r.EditVersion(KindChannel, "news", "", Edit{Title: new("API")}))
		r.must(r.EditVersion(KindChannel, "news", "", Edit{Image: new("/vod/bunny/poster.jpg")}))
		r.must(r.SetProgrammes("news", []Programme{programme("replaced", 15, 25)}))
		r.must(r.SetProgrammes("news", []Programme{programme("told", 20, 30)}))
		r.stop()
		r.open()
		f("API /vod/bunny/poster.jpg, 0 file, 5 Bunny, 10 config, 15 replaced, 20 told, 30 config, 40 Bunny, 50 file")
		if all, _ := r.Programmes("news", at(55), at(56)); len(all) != 1 || !all[0].Start.Equal(at(50)) {
			t.Errorf("what is on at 0:55 began at 0:50: %v", all)
		}
		r.must(r.Reset(KindChannel, "news"))
		r.must(r.RemoveProgrammes("news", at(29), at(31)))
		f("Filed https://config/logo, 0 file, 5 Bunny, 10 config, 15 replaced, 20 config, 40 Bunny, 50 file")
		time.Sleep(time.Hour)
		var counted census
		counted.update(r.view(), time.Now())
		same(t, strings.HasSuffix(counted.warningOfIDs(), "(2): news (n.example), news-hd (typo)"), true)
	})
}

func TestBadEditsAreRefused(t *testing.T) {
	r := newRig(t, news())
	f := func(err error, status int) {
		t.Helper()
		if err == nil || web.StatusOf(err) != status || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("got %v, want %d", err, status)
		}
	}
	f(r.EditVersion(KindFilm, "news", "", Edit{}), 404)
	f(r.Reset(KindChannel, "sport"), 404)
	f(r.SetProgrammes("sport", []Programme{programme("A", 0, 1)}), 404)
	for _, image := range []string{"javascript:alert(1)", "//other.example/a.png", `/\other.example`, "logo.png", "https://me:hunter2@a.example/a.png", "https://a.example/\n"} {
		f(r.EditVersion(KindChannel, "news", "", Edit{Image: &image}), 400)
	}
	f(r.EditVersion(KindChannel, "news", "", Edit{GuideID: new(`a"b`)}), 400)
	f(r.EditVersion(KindChannel, "news", "", Edit{Tags: &[]string{" "}}), 400)
	f(r.SetProgrammes("news", []Programme{programme("A", 1, 1)}), 400)
	f(r.SetProgrammes("news", []Programme{programme("", 0, 1)}), 400)
	f(r.SetProgrammes("news", []Programme{programme("A", 0, 2), programme("B", 1, 3)}), 400)
	same(t, r.values(), 0)
}

func TestTheList(t *testing.T) {
	c := news()
	c.Channels[0].Listing = Listing{Title: `News, "24"`, Number: 1, Image: "https://a.example/a,b c.png", Tags: []string{"A;B", "HD"}}
	c.Channels[0].CatchUp = 25 * time.Hour
	c.Films = []Film{{Name: "e", Duration: 1500 * time.Millisecond, Listing: Listing{Title: "E=mc2", Image: "/vod/e/poster.jpg"}}}
	r := newRig(t, c)
	want := `#EXTM3U url-tvg="$/guide.xml" x-tvg-url="$/guide.xml"
#EXTINF:-1 tvg-id="news.weir" tvg-name="News` + "\u201a" + ` ”24”" tvg-chno="1" tvg-logo="https://a.example/a%2Cb%20c.png" group-title="A` + "\u037e" + `B;HD" catchup="default" catchup-days="2" catchup-source="$/live/news/@{utc}-{utcend}/ts.m3u8",News, ”24”
$/live/news/ts.m3u8
#EXTINF:2 tvg-name="E=mc2" tvg-logo="$/vod/e/poster.jpg" media="true",E=mc2
$/vod/e/ts.m3u8
`
	f := func(base string) {
		t.Helper()
		resp, text := r.get("/playlist.m3u")
		same(t, text, strings.ReplaceAll(want, "$", base))
		same(t, resp.Get("Weir-Catalog"), base)
	}
	f("http://origin:8080")
	for i := range 20 {
		_, err := r.listedView().respond(&web.Request{Method: "GET", Path: listPath, Host: fmt.Sprint("host", i), Header: web.NewHeader("Accept-Encoding", "gzip")}, "m3u")
		r.must(err)
	}
	same(t, len(r.listedView().template().gzipped), maxHosts)
	_, err := r.listedView().respond(&web.Request{Method: "GET", Path: listPath, Host: `a" b`}, "m3u")
	same(t, web.StatusOf(err), 400)
	r.change(func(c *Contents) { c.URL = "https://tv.example/" })
	f("https://tv.example")
	if _, text := r.get("/guide.xml"); strings.Count(text, "<programme ") != 25+48 {
		t.Errorf("a channel with catch-up and no guide needs a programme for each hour:\n%s", text)
	}
}

// A viewer who names a new host in each request gets the right list, makes the origin render none, and displaces none.
func TestNewHostsCostNoRendering(t *testing.T) {
	r := newRig(t, Contents{Films: library(300)})
	v, n := r.listedView(), 0
	ask := func() *web.Response {
		n++
		resp, err := v.respond(&web.Request{Method: "GET", Path: listPath, Host: fmt.Sprint("host", n), Header: web.NewHeader("Accept-Encoding", "gzip")}, "m3u")
		r.must(err)
		return resp
	}
	for range maxHosts {
		same(t, ask().Get("Content-Encoding"), "gzip")
	}
	if allocs := testing.AllocsPerRun(10, func() { ask() }); allocs > 100 {
		t.Errorf("a new host costs %v allocations: the list of 300 films was rendered", allocs)
	}
	same(t, v.template().gzipped["http://host1"] != nil, true)
	other, resp := ask(), ask()
	want := v.m3u(fmt.Sprint("http://host", n))
	same(t, resp.Get("ETag") != other.Get("ETag"), true)
	same(t, resp.Body.Len(), int64(len(want)))
	text, err := web.ReadAll(t.Context(), resp.Body, 1<<30)
	r.must(err)
	same(t, bytes.Equal(text, want), true)
	for off := len(want) - 400; off < len(want); off++ { // as a socket or a range may ask
		if part, _ := resp.Body.View(int64(off)); len(part) == 0 || !bytes.HasPrefix(want[off:], part) {
			t.Fatalf("at %d: %q", off, part)
		}
	}
}

// m3u renders the whole list at once.
func (v *view) m3u(base string) []byte {
	m := &lineup.M3U{Base: base}
	m.Head()
	for _, c := range v.all.channels {
		m.Add(c.inList())
	}
	for _, f := range v.all.films {
		m.Add(f.inList())
	}
	return m.Bytes()
}

// Whatever a title says, it adds no line, attribute or element.
func FuzzTextStaysText(f *testing.F) {
	f.Add("a\" tvg-logo=\"/x\", media=true\r\n#EXTINF:-1,b\nhttp://other.example/\u2028")
	f.Add("</title><b>&amp; ]]> \x00\x1b\xff\ufffe")
	f.Add("Dub {$lang}")
	entry := regexp.MustCompile(`^#EXTINF:-1 tvg-id="news.weir" tvg-name="[^",]+" group-title="x[^",;]*",[^"]+$`)
	entries := newRig(f, Contents{}).entries
	f.Fuzz(func(t *testing.T, text string) {
		now := time.Now()
		c := news(Programme{Title: text, Subtitle: text, Description: text, Categories: []string{text}, Start: now.Add(-time.Hour), End: now.Add(time.Hour)})
		c.Channels[0].Listing, c.Channels[0].CatchUp = Listing{Title: text, Description: text, Tags: []string{"x" + text}}, 0
		v := newView(sources{contents: &c}, entries, nil, nil).withChannels().withLists(&filmList{})
		lines := strings.Split(string(v.m3u("")), "\n")
		if len(lines) != 4 || !entry.MatchString(lines[1]) || strings.Contains(lines[1], "media=") || strings.Contains(lines[1], "{$") || strings.Contains(lines[1], "\r") {
			t.Errorf("%q", lines)
		}
		var tv struct {
			Titles []string `xml:"programme>title"`
		}
		var written bytes.Buffer
		if err := v.xmltv(t.Context(), &written, now.Truncate(time.Hour), true); err != nil {
			t.Fatal(err)
		}
		guide := written.Bytes()
		if err := xml.Unmarshal(guide, &tv); err != nil || len(tv.Titles) != 1 || text != "" && tv.Titles[0] != oneLine(text) || bytes.Count(guide, []byte("\n")) != 6 {
			t.Errorf("%v: %s", err, guide)
		}
		if page, _ := v.page(&v.all, pagesPath, 1, now); !json.Valid(page) || bytes.Contains(page, []byte("<")) {
			t.Errorf("%s", page)
		}
	})
}

// BenchmarkPage asks for compressed answers of a catalogue with 10,000 films, of which 1,000 are edited, and 100
// channels with a week of programmes.
func BenchmarkPage(b *testing.B) {
	c := Contents{Films: library(10_000)}
	r := newRig(b, c)
	r.must(r.entries.update(func() (changes, error) {
		all := changes{}
		for i := range 1000 {
			all[KindFilm.key(c.Films[i].Name)] = &value{Edit: &Edit{Title: new(fmt.Sprint("Été ", i))}}
		}
		return all, nil
	}))
	var week []Programme
	for t := time.Now(); len(week) < 7*24; t = t.Add(time.Hour) {
		week = append(week, Programme{Title: "A programme", Description: c.Films[0].Description, Start: t, End: t.Add(time.Hour)})
	}
	r.change(func(c *Contents) {
		for i := range 100 {
			c.Channels = append(c.Channels, Channel{Name: fmt.Sprint("channel-", i), Programmes: news(week...).Channels[0].Programmes})
		}
	})
	for _, path := range []string{"/catalog.json", "/catalog/50.json", "/playlist.m3u", "/guide.xml"} {
		for _, changed := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s,changed=%v", strings.ReplaceAll(path[1:], "/", "-"), changed), func(b *testing.B) {
				for b.Loop() {
					if changed {
						r.change(func(*Contents) {})
					}
					resp, _ := r.get(path, "Accept-Encoding", "gzip")
					same(b, resp.Status, 200)
				}
			})
		}
	}
}
