package node

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/videos"
	"weir/internal/protocol/api"
	"weir/origin/catalog"
)

func TestTheListOfVideosIsSearchedAndPaged(t *testing.T) {
	t.Parallel()
	s, ctx := loneSite(t), t.Context()
	videos.List(t, filepath.Join(s.dir, "store"), 30)
	s.operated("channels: {defaults: {dvr: 1h}}")
	pushClip(t, s.Addrs().Ingest, "", "news")
	eventually(t, "the asset is cut", func() bool {
		_, err := s.MakeAsset(ctx, api.AssetRequest{Asset: "bulletin", Channel: "news"})
		return err == nil
	})
	if _, err := s.EditListing(ctx, "film", "video-00007", api.Listing{Title: new("The Big Sleep"), Hidden: new(true)}); err != nil {
		t.Fatal(err)
	}
	url := "http://" + s.Addrs().Admin + api.AssetsPath
	for query, want := range map[string]string{
		"limit=2":                 "31: bulletin=bulletin video-00000=Épisode 0",
		"order=newest&limit=2":    "31: bulletin=bulletin video-00029=Épisode 29",
		"offset=30":               "31: video-00029=Épisode 29",
		"offset=99":               "31:",
		"q=SLEEP+big":             "1: video-00007=The Big Sleep (hidden)",
		"q=%C3%A9pisode+9":        "3: video-00009=Épisode 9 video-00019=Épisode 19 video-00029=Épisode 29",
		"q=0002&offset=1&limit=1": "11: video-00020=Épisode 20",
	} {
		var page api.Assets
		say(t, "GET", url+"?"+query, "", "", &page)
		got := fmt.Sprint(page.Total, ":")
		for _, a := range page.Assets {
			got += " " + a.Name + "=" + a.CatalogTitle
		}
		for _, f := range page.Films {
			got += " " + f.Name + "=" + f.CatalogTitle + map[bool]string{true: " (hidden)"}[f.Hidden]
		}
		if got != want {
			t.Errorf("?%s is %q, want %q", query, got, want)
		}
	}
	for _, query := range []string{"limit=-1", "offset=x", "order=size", "q=" + strings.Repeat("x", 257)} {
		var e api.Error
		if status := say(t, "GET", url+"?"+query, "", "", &e); status != http.StatusBadRequest || len(e.Fields) != 1 || !strings.HasPrefix(query, e.Fields[0].Field) {
			t.Errorf("?%.20s is %d %+v", query, status, e)
		}
	}
	if all, err := s.AssetsAndFilms(ctx); err != nil || len(all.Films) != 30 || len(all.Assets) != 1 {
		t.Errorf("without a query there are %d titles and %d assets, %v", len(all.Films), len(all.Assets), err)
	}
}

func TestAnEditOfAnOutdatedListingIsRefused(t *testing.T) {
	t.Parallel()
	s, ctx := loneSite(t), t.Context()
	s.storeClip("sintel", 1)
	s.operated("channels: {news: {}}")
	for kind, name := range map[string]string{"film": "sintel", "channel": "news"} {
		read, err := s.Listing(ctx, kind, name)
		if err == nil {
			_, err = s.EditListing(ctx, kind, name, api.Listing{Title: new("First"), Version: read.Version})
		}
		if err != nil {
			t.Fatal(err)
		}
		_, err = s.EditListing(ctx, kind, name, api.Listing{Title: new("Second"), Version: read.Version})
		wantReason(t, err, "changed")
		if l, err := s.EditListing(ctx, kind, name, api.Listing{Hidden: new(true)}); err != nil || *l.Title != "First" {
			t.Errorf("an edit without a version gives %+v, %v", l, err)
		}
	}
	_, err := s.EditListing(ctx, "film", "sintel", api.Listing{Poster: new("javascript:1")})
	wantReason(t, err, "bad_request", "poster")
}

func TestTheGuideHasNowAndNextOfEachChannel(t *testing.T) {
	t.Parallel()
	s, now := loneSite(t), time.Now().Truncate(time.Second)
	s.operated(`channels: {a: {hidden: true}, b: {title: Zoo TV}, news: {number: 1, dvr: 1h, programmes: [{title: Filed, start: "00:00", length: 24h}]}}`)
	if _, err := s.AddProgrammes(t.Context(), "news", api.Programme{Title: "Added", Start: now.Add(-time.Hour), End: now.Add(time.Hour)}); err != nil {
		t.Fatal(err)
	}
	list := func(query string) (g api.Guide, names []string) {
		say(t, "GET", "http://"+s.Addrs().Admin+api.CatalogPath+"/channels"+query, "", "", &g)
		for _, c := range g.Channels {
			names = append(names, c.Name)
		}
		return g, names
	}
	g, names := list("")
	if news := g.Channels[0]; !slices.Equal(names, []string{"news", "b", "a"}) || !news.Now.Added || news.Next.Title != "Filed" || news.Next.Added || news.Keeps.Duration() != time.Hour {
		t.Errorf("the guide is %v, with %+v and %+v", names, news.Now, news.Next)
	}
	g, names = list("?q=zoo")
	if g.Total != 1 || names[0] != "b" || g.Channels[0].Now != nil {
		t.Errorf("a search gives %+v", g)
	}
}

// BenchmarkVideoList measures a page of 50 among 50,000 videos, by HTTP.
//
//	go test ./node -run '^$' -bench VideoList -benchtime 20x
func BenchmarkVideoList(b *testing.B) {
	dir := b.TempDir()
	videos.List(b, dir, 50_000)
	o := startFilmOrigin(b, filmStore(dir, nil))
	eventually(b, "the titles are read", func() bool { return o.counter(b, "weir_films") == 50_000 })
	for _, c := range []struct{ name, query string }{{"page", "offset=25000"}, {"search", "q=sode+49"}, {"after_a_change", ""}} {
		b.Run(c.name, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				if c.query == "" {
					if err := o.origin.Components().Catalog.EditVersion(catalog.KindFilm, "video-00001", "", catalog.Edit{Title: new(fmt.Sprint(i))}); err != nil {
						b.Fatal(err)
					}
				}
				if status, text, err := try("GET", "http://"+o.Addrs().Admin+api.AssetsPath+"?order=newest&limit=50&"+c.query); err != nil || strings.Count(text, `"film"`) != 50 {
					b.Fatal(status, err)
				}
			}
		})
	}
}
