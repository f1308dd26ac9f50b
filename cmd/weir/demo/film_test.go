package demo

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/playlist"
)

// With the token of the demo's link, the catalogue says what is on, and soon lists a film with all that the page shows.
// The demo leaves no files.
func TestTheDemoHasAGuideAndAFilm(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	s := begin(t, Options{FFmpeg: "ffmpeg", Edges: 1})
	defer func() {
		s.stop()
		s.ends()
		if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
			t.Errorf("left behind: %v, %v", left, err)
		}
	}()
	base := s.says(`watch +(http://\S+)/play/`) + "/t/" + s.says(`\?token=(\S+)`)
	read := func(url string, into any) {
		t.Helper()
		if err := json.Unmarshal(fetch(t, url), into); err != nil {
			t.Fatal(err)
		}
	}
	var page struct {
		Channels []struct{ Now, Next struct{ Title string } }
		Films    []struct{ URL, Poster string }
	}
	for end := time.Now().Add(3 * ample); len(page.Films) == 0; time.Sleep(200 * time.Millisecond) {
		read(base+"/catalog.json", &page)
		if time.Now().After(end) {
			t.Fatalf("no film in %+v", page)
		}
	}
	if len(page.Channels) != 1 || page.Channels[0].Now.Title == "" || page.Channels[0].Next.Title == "" {
		t.Errorf("channels %+v", page.Channels)
	}
	film, err := playlist.ParseMultivariant(fetch(t, base+page.Films[0].URL))
	if err != nil || len(film.Variants) != 2 || len(film.Renditions) != 4 {
		t.Errorf("%+v, %v; want two sizes, and sound and subtitles in two languages", film, err)
	}
	for path, part := range map[string]string{page.Films[0].Poster: "\xff\xd8", "/vod/" + filmName + "/chapters.json": "Middle",
		"/vod/" + filmName + "/thumbnails.vtt": "#xywh=", "/guide.xml": "Colour bars", "/playlist.m3u": base + "/vod/" + filmName + "/ts.m3u8"} {
		if !strings.Contains(string(fetch(t, base+path)), part) {
			t.Errorf("%s lacks %q", path, part)
		}
	}
}
