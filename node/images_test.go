package node

import (
	"fmt"
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

func logoFile() string {
	var b strings.Builder
	_ = png.Encode(&b, image.NewNRGBA(image.Rect(0, 0, 4, 4)))
	return b.String()
}

// guideWithLogo returns an EPG of one channel, whose logo is on a site.
func guideWithLogo(channel, site string) string {
	const layout = "20060102150405 -0700"
	return fmt.Sprintf(`<tv><channel id="%s"><display-name>%[1]s</display-name><icon src="%s/%[1]s.png"/></channel>`+
		`<programme channel="%[1]s" start="%[3]s" stop="%s"><title>Noon</title></programme></tv>`,
		channel, site, time.Now().Format(layout), time.Now().Add(time.Hour).Format(layout))
}

// logoSite serves the EPG of the channel sport, and a logo at every other path.
func logoSite(t *testing.T) (url string, fetches *atomic.Int32) {
	fetches = &atomic.Int32{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/guide.xml" {
			fmt.Fprint(w, guideWithLogo("sport", "http://"+r.Host))
			return
		}
		fetches.Add(1)
		fmt.Fprint(w, logoFile())
	}))
	t.Cleanup(s.Close)
	return s.URL, fetches
}

func (w walker) walkImages() {
	site, _ := logoSite(w.T)
	at := fmt.Sprint(w.call("POST images %s", logoFile())["path"])
	w.calls(`
		POST images/fetch {"url": "%s/a.png"}
		GET images?image=%s
		DELETE images/%s`, site, at, path.Base(at))
}

// Viewers get logos from weir. An EPG in a file has no host of its own, so it cannot lead weir to a private one, and apps
// get that URL.
func TestAnOriginServesTheLogosThatItsCatalogueNames(t *testing.T) {
	t.Parallel()
	s := loneSite(t)
	site, fetches := logoSite(t)
	s.write("guide.xml", guideWithLogo("kids", site))
	s.storeClip("sintel", 1)
	s.operated(fmt.Sprintf("channels: {news: {logo: '%s/news.png'}, sport: {}, kids: {}}", site),
		fmt.Sprintf("catalog: {url: 'https://tv.example', guide: ['%s/guide.xml', '%s']}", site, filepath.Join(s.dir, "guide.xml")))
	eventually(t, "the video has its poster", func() bool {
		_, err := s.EditListing(t.Context(), "film", "sintel", api.Listing{Poster: new(site + "/sintel.png")})
		return err == nil
	})
	eventually(t, "the list has all images", func() bool {
		_, list := s.view("/playlist.m3u")
		return strings.Count(list, `tvg-logo="https://tv.example`+lineup.ImageDir) == 3 && strings.Contains(list, site+"/kids.png")
	})
	for _, list := range []string{"/catalog.json", lineup.Path, "/guide.xml"} {
		if _, text := s.view(list); !strings.Contains(text, lineup.ImagePath(site+"/sport.png")) || strings.Count(text, site) != 1 || fetches.Load() > 0 {
			t.Errorf("%s after %d fetches: %s", list, fetches.Load(), text)
		}
	}
	for name, want := range map[string]int{"news": 200, "sport": 200, "sintel": 200, "kids": 404, "unlisted": 404} {
		if status, text := s.view(lineup.ImagePath(site + "/" + name + ".png")); status != want || (text == logoFile()) != (want == 200) {
			t.Errorf("%s: %d %q", name, status, text)
		}
	}
	if fetches.Load() != 3 {
		t.Errorf("%d fetches", fetches.Load())
	}
}
