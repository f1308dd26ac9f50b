package catalog

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

func TestEpisodesAreListedInOrderUnderTheirSeries(t *testing.T) {
	episode := func(name, series string, season, number int) Film {
		return Film{Name: name, Listing: Listing{Tags: []string{"Drama"}, Facts: api.Facts{Series: series, Season: season, Episode: number}}}
	}
	films := []Film{episode("special", "The Show", 0, 1), episode("e10", "the show", 1, 10), episode("s2", "The Show", 2, 1), episode("e2", "The Show", 1, 2),
		episode("secret", "The Show", 1, 1), {Name: "zebra"}, {Name: "ant"}}
	films[1].Title, films[2].SeriesImage, films[4].SeriesImage, films[4].Hidden = "Ten", "/vod/s2/series.jpg", "/vod/secret/series.jpg", true
	r := newRig(t, Contents{Films: films})
	names := func(path string) (all string) {
		for _, f := range r.page(path).Films {
			all += f.Name + " "
		}
		return all
	}
	same(t, names("/catalog.json"), "ant e2 e10 s2 special zebra ")
	series := seriesEntry{Name: "the-show", Title: "The Show", Poster: "/vod/s2/series.jpg", URL: "/catalog/series/the-show/1.json"}
	for _, path := range []string{"/catalog.json", "/catalog/vod/e10.json", series.URL} {
		same(t, fmt.Sprint(r.page(path).Series), fmt.Sprint([]seriesEntry{series}))
	}
	same(t, names(series.URL), "e2 e10 s2 special ")
	same(t, r.Episodes("THE SHOW")[0].Name, "secret")
	for path, want := range map[string]string{
		"/catalog/index.json": `{"name":"special","title":"Episode 1","tags":["Drama"],"series":"the-show","season":0,"episode":1}`,
		"/playlist.m3u":       `group-title="The Show" media="true" media-dir="/The Show/Season 1",The Show S01E02` + "\n",
	} {
		if _, text := r.get(path); !strings.Contains(text, want) {
			t.Errorf("%s lacks %s:\n%s", path, want, text)
		}
	}

	r.must(r.EditVersion(KindFilm, "zebra", "", Edit{FactChanges: api.FactChanges{Series: new("The Show"), Season: new(1), Episode: new(3)}}))
	same(t, web.StatusOf(r.EditVersion(KindFilm, "ant", "", Edit{FactChanges: api.FactChanges{Rating: new(11.0)}})), http.StatusBadRequest)
	s, err := r.EditSeries("the-show", api.SeriesChange{Title: new("Renamed")})
	r.must(err)
	same(t, fmt.Sprint(s.Name, s.Seasons, s.Count), "renamed2 6")
	r.open() // the edits outlast a restart
	same(t, names("/catalog/series/renamed/1.json"), "e2 zebra e10 s2 special ")
	_, err = r.EditSeries("renamed", api.SeriesChange{Hidden: new(true), Version: s.Version})
	r.must(err)
	_, err = r.EditSeries("renamed", api.SeriesChange{Hidden: new(false), Version: s.Version})
	same(t, web.ReasonOf(err), "changed")
	resp, _ := r.get("/catalog/series/renamed/1.json")
	same(t, resp.Status, http.StatusNotFound)
	same(t, r.AllSeries()[0].Hidden, true)
}

// A schedule still finds a renamed series, and a new episode joins it although its folder has the first title.
func TestARenamedSeriesKeepsItsSchedulesAndItsFolder(t *testing.T) {
	episode := func(n int) Film {
		return Film{Name: fmt.Sprint("e", n), Listing: Listing{Facts: api.Facts{Series: "The Show", Season: 1, Episode: n}}}
	}
	r := newRig(t, Contents{Films: []Film{episode(1)}})
	rename := func(from, to string) {
		t.Helper()
		_, err := r.EditSeries(from, api.SeriesChange{Title: &to})
		r.must(err)
	}
	has := func(title string, episodes int, names ...string) {
		t.Helper()
		same(t, len(r.AllSeries()), 1)
		same(t, r.AllSeries()[0].Title, title)
		for _, name := range names {
			same(t, len(r.Episodes(name)), episodes)
		}
	}
	rename("the-show", "Second")
	rename("second", "Third")
	has("Third", 1, "the-show", "second", "third")
	r.change(func(c *Contents) { c.Films = []Film{episode(1), episode(2)} })
	has("Third", 2, "the-show", "second", "third")
	r.must(r.EditVersion(KindFilm, "e1", "", Edit{Hidden: new(true)}))
	same(t, strings.Join(r.lineup().Find("/vod/e2/").Former, ", "), "Second, The Show") // for packages
	same(t, strings.Join(r.lineup().Find("/vod/e1/").SeriesDigests, " "),
		lineup.SeriesDigest("Third")+" "+lineup.SeriesDigest("Second")+" "+lineup.SeriesDigest("The Show"))
	rename("third", "THE SHOW")
	r.open()
	has("THE SHOW", 2, "the-show", "second", "third")
}

// A daily show keeps only its newest episodes, and gets another title.
func TestASeriesKeepsItsPosterWhileEpisodesComeAndGo(t *testing.T) {
	episodes := func(name string) []Film {
		return []Film{{Name: name, Listing: Listing{Facts: api.Facts{Series: "News", Season: 1, Episode: 1}}}}
	}
	r := newRig(t, Contents{Films: episodes("monday")})
	f := func(title, want string) {
		t.Helper()
		s, err := r.Series(title)
		r.must(err)
		same(t, s.Poster, want)
	}
	r.must(r.SetSeriesPoster("News", "/catalog/images/1"))
	r.change(func(c *Contents) { c.Films = episodes("tuesday") })
	f("news", "/catalog/images/1")
	_, err := r.EditSeries("News", api.SeriesChange{Title: new("Tonight")})
	r.must(err)
	f("tonight", "/catalog/images/1")
	r.must(r.SetSeriesPoster("Tonight", ""))
	f("tonight", "")
}
