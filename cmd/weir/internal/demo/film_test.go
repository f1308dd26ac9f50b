package demo

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/viewerapi"
	"weir/playlist"
)

// With the token of the demo's link, the catalogue says what is on, and soon has all that the app shows.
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
	var home viewerapi.Home
	lacksGuide := func(c viewerapi.Title) bool {
		return c.Event == nil && (c.Now == nil || c.Next == nil || c.Now.End-c.Now.Start <= 2*filmSeconds)
	}
	want := viewerapi.Counts{Channels: 7, Movies: 8, Series: 1}
	for end := time.Now().Add(8 * ample); home.Counts != want || slices.ContainsFunc(home.OnNow, lacksGuide); time.Sleep(200 * time.Millisecond) {
		home = viewerapi.Home{}
		read(base+viewerapi.Root+"home", &home)
		if time.Now().After(end) {
			t.Fatalf("Home has only %+v", home)
		}
	}
	for _, title := range slices.Concat(home.OnNow, home.New) {
		size, _, err := image.DecodeConfig(bytes.NewReader(fetch(t, base+title.Image)))
		if upright := size.Height > size.Width; err != nil || upright == (title.Kind == viewerapi.Live) {
			t.Errorf("the image of %s has %dx%d pixels: %v", title.Name, size.Width, size.Height, err)
		}
	}
	var earlier viewerapi.Broadcast
	read(fmt.Sprint(base, viewerapi.Root, "programme?channel=alpine&at=", time.Now().Add(-5*time.Hour).Unix()), &earlier)
	if len(media(t, base+earlier.Programme.URL).Segments) == 0 {
		t.Errorf("%+v does not play", earlier.Programme)
	}
	film, err := playlist.ParseMultivariant(fetch(t, base+"/vod/"+filmName+"/index.m3u8"))
	if err != nil || len(film.Variants) != 2 || len(film.Renditions) != 4 {
		t.Errorf("%+v, %v; want two sizes, and sound and subtitles in two languages", film, err)
	}
	for path, part := range map[string]string{"/vod/" + filmName + "/poster.jpg": "\xff\xd8", "/vod/" + filmName + "/chapters.json": "Middle",
		"/vod/" + filmName + "/thumbnails.vtt": "#xywh=", "/guide.xml": "Colour bars", "/playlist.m3u": base + "/vod/" + filmName + "/ts.m3u8"} {
		if !strings.Contains(string(fetch(t, base+path)), part) {
			t.Errorf("%s lacks %q", path, part)
		}
	}
}
