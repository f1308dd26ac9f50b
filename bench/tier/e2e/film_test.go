package e2e

import (
	"bytes"
	"fmt"
	"image/png"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// A film is pushed as it is, by the shortest command that does so, and watched to its end in hls.js and
// in Chromium's own player. Its key frames are where x264 put them: at each cut, and 10 s apart
// where there is none, so that segments last from 2 to 10 s. Viewers see all of it, without a
// stall, a jump or an error, and no playlist lists a gap or a discontinuity.
func TestAFilmWithItsOwnKeyFramesPlaysToItsEnd(t *testing.T) {
	story(t, tier.Origin, tier.Timing)
	tier.Need(t, "ffmpeg")
	film := makeFilm(t)
	port := testport.Loopback(t, 5)
	origin, ingest, edge, admins := port(), port(), port(), []string{port(), port()}
	start(t, "origin", weirBinary, "origin", "--listen", origin, "--ingest", ingest, "--admin", admins[0])
	config := filepath.Join(t.TempDir(), "edge.yaml")
	if err := os.WriteFile(config, []byte("listen: "+edge+"\n"+patientFetch()), 0o600); err != nil {
		t.Fatal(err)
	}
	start(t, "edge", weirBinary, "edge", "--config", config, "--admin", admins[1], "--origin", "http://"+origin)
	for _, addr := range admins {
		eventually(t, 20*time.Second, addr+" ready", func() error { _, err := get(t.Context(), "http://"+addr+"/-/ready"); return err })
	}
	url := "http://" + edge + "/live/test/index.m3u8"
	b := openPlayers(t)
	encoder := start(t, "ffmpeg pushing a film", "ffmpeg", "-re", "-i", film, "-c", "copy", "-f", "hls", "-method", "PUT", "http://"+ingest+"/ingest/test/index.m3u8")
	w := watchBy(t, bench.Rulebook{Follows: true}, strings.Replace(url, edge, origin, 1), url)

	// Viewers come when the channel has been on for a little. Chromium's own player begins three
	// segments before the end and reloads the playlist once in a target duration: while those
	// three are short and the next lasts 10 s, it runs dry on any server.
	eventually(t, 30*time.Second, "20 s are listed", func() error {
		m, err := mediaOf(t, strings.Replace(url, "index.m3u8", "main/index.m3u8", 1))
		if err != nil {
			return err
		}
		var listed time.Duration
		for _, s := range m.Segments {
			listed += s.Duration
		}
		if listed < 20*time.Second {
			return fmt.Errorf("%v in %d segments", listed, len(m.Segments))
		}
		return nil
	})
	if _, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](fmt.Sprintf("play(%q)", url))); err != nil {
		t.Fatal(err)
	}
	if code := encoder.wait(50 * time.Second); code != 0 {
		t.Errorf("FFmpeg ended with exit code %d", code)
	}
	b.seesTheEnd()
	w.verdict(t)
	w.lacks(t, "#EXT-X-GAP", "#EXT-X-DISCONTINUITY")
}

// makeFilm makes 38 s of film: three short scenes, one of 20 s, four short ones, and a last one
// that is magenta halfway down its right edge. x264 is not told where to put key frames.
func makeFilm(t *testing.T) (path string) {
	t.Helper()
	scenes, names := "", ""
	for i, scene := range []string{"testsrc2=d=2.2", "smptebars=d=2.1", "rgbtestsrc=d=2.2", "testsrc=d=20",
		"testsrc2=d=2.1", "smptebars=d=2.1", "testsrc2=d=2.1", "smptebars=d=2.1", "rgbtestsrc=d=3"} {
		scenes += fmt.Sprintf("%s:size=320x180:rate=25[%d];", scene, i)
		names += fmt.Sprintf("[%d]", i)
	}
	scenes = strings.Replace(scenes, "[8]", ",negate[8]", 1)
	path = filepath.Join(t.TempDir(), "film.mp4")
	p := start(t, "ffmpeg making a film", "ffmpeg", "-nostdin", "-v", "error",
		"-f", "lavfi", "-i", scenes+names+"concat=n=9,format=yuv420p", "-f", "lavfi", "-i", "sine=frequency=440:beep_factor=4:sample_rate=48000",
		"-map", "0:v", "-map", "1:a", "-shortest", "-c:v", "libx264", "-c:a", "aac", path)
	if code := p.wait(30 * time.Second); code != 0 {
		t.Fatalf("make a film: exit code %d", code)
	}
	return path
}

// openPlayers opens film.html, which waits to be told what to play.
func openPlayers(t *testing.T) *browser {
	t.Helper()
	const player = "../../../ui/node_modules/hls.js/dist/hls.min.js"
	if _, err := os.Stat(player); err != nil {
		t.Fatalf("hls.js is not there (make deps): %v", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, "film.html") })
	mux.HandleFunc("/hls.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, player) })
	page := httptest.NewServer(mux)
	t.Cleanup(page.Close)
	return open(t, page.URL)
}

// A filmViewer is what film.html says of one of its two players.
type filmViewer struct {
	Time   float64  `json:"time"` // seconds played
	Frames int      `json:"frames"`
	Amiss  []string `json:"amiss"` // stalls, jumps and errors
	Failed bool     `json:"failed"`
	Widths []int    `json:"widths"` // of the video, at each change
}

// sorted splits what was amiss into what a slow machine explains and what it does not.
func (v filmViewer) sorted() (hiccups, faults []string) {
	for i, what := range v.Amiss {
		nudged := i > 0 && strings.HasPrefix(v.Amiss[i-1], "bufferNudgeOnStall") && strings.HasPrefix(what, "jumped")
		if !v.Failed && (nudged || strings.HasPrefix(what, "stalled") || hiccup.MatchString(what)) {
			hiccups = append(hiccups, what)
		} else {
			faults = append(faults, what)
		}
	}
	return hiccups, faults
}

// seesTheEnd waits until both players show the film's last scene, and fails the test where
// one jumped or met an error on the way there. Stalls are figures.
func (b *browser) seesTheEnd() {
	b.t.Helper()
	defer b.screenshot("end")
	players, ended := []string{"Chromium's own player", "hls.js"}, make([]bool, 2)
	eventually(b.t, 30*time.Second, "both players show the last scene", func() error {
		shot, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		if err != nil {
			return err
		}
		picture, err := png.Decode(bytes.NewReader(shot))
		if err != nil {
			return err
		}
		viewers, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]filmViewer](`viewers.map(v => v())`))
		if err != nil {
			return err
		}
		for i, v := range viewers {
			red, green, blue, _ := picture.At(310+320*i, 90).RGBA()
			if ended[i] || !v.Failed && (red < 0xc000 || green > 0x4000 || blue < 0xc000) {
				continue
			}
			ended[i] = true
			b.t.Logf("%s: %d frames in %.1f s, %q", players[i], v.Frames, v.Time, v.Amiss)
			hiccups, faults := v.sorted()
			tier.AtMost(b.t, players[i]+": stalls", len(hiccups), 0)
			if len(faults) > 0 {
				b.t.Errorf("%s: %q", players[i], faults)
			}
			if want := int(v.Time * 25 * 0.9); v.Frames < want {
				b.t.Errorf("%s showed %d frames in %.1f s of 25 a second", players[i], v.Frames, v.Time)
			}
		}
		if slices.Contains(ended, false) {
			return fmt.Errorf("%+v", viewers)
		}
		return nil
	})
}
