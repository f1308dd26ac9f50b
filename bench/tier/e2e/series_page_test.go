package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// A viewer finds an episode of the library, and plays it with the subtitles that lay beside its file. The operator then
// changes subtitles and posters by the page and by commands, uploads a folder, and reads what the library ignores.
func TestABrowserPlaysAnEpisodeWithTheSubtitlesBesideIt(t *testing.T) {
	story(t, tier.App)
	tier.Need(t, "ffmpeg")
	dir := t.TempDir()
	write := func(name, text string) string {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	ffmpeg := func(name, args string) string {
		t.Helper()
		path := write(name, "")
		if said, err := exec.CommandContext(t.Context(), "ffmpeg", append(strings.Fields("-v error -y -f lavfi -i "+args), path)...).CombinedOutput(); err != nil {
			t.Fatalf("ffmpeg: %v: %s", err, said)
		}
		return path
	}
	const show, night = "library/Dragons/", "library/Dragons/Season 2/Dragons S02E01 The Long Night"
	ffmpeg(show+"Season 1/Dragons S01E01 Hatching.mkv", "color=red:s=160x90:r=10:d=1")
	ffmpeg(night+".mkv", "color=blue:s=160x90:r=10:d=8")
	ffmpeg("library/Sintel (2010)/Sintel (2010).mkv", "testsrc2=s=160x90:r=10:d=1")
	ffmpeg(show+"poster.png", "testsrc=s=200x300 -frames:v 1")
	ffmpeg(show+"banner.jpg", "testsrc=s=200x300 -frames:v 1")
	write(night+".de.srt", "1\r\n00:00:05,000 --> 00:00:06,000\r\nGr\xfc\xdfe aus K\xf6ln\r\n")
	write(show+"Season 1/Dragons S01E01 Hatching.nfo", "<episodedetails><title>Cut sh")
	write(show+"tvshow.nfo", "<tvshow><title>Драконы</title></tvshow>")
	n := served.Start(t, served.Options{Weir: weirBinary, Args: []string{"--public"}, Config: `origin: {catalog: {max_age: 1s}, encoder: {hardware: "off"},
 vod: {ladder: [90p], preset: superfast, segment: 2s, settle: 1s, library: ` + filepath.Join(dir, "library") + `}}`})
	var episode string
	eventually(t, time.Minute, "the library's videos", func() error {
		all, err := n.API.AssetsAndFilms(t.Context())
		if err == nil && len(all.Films) < 3 {
			return os.ErrNotExist
		}
		for _, f := range all.Films {
			if f.Subtitles != nil {
				episode = f.Name
			}
		}
		return err
	})

	s := spectate(t, n.Viewers+"/play/")
	cards := func(want string) {
		t.Helper()
		s.Holds(`[...document.querySelectorAll('main a b')].map((b) => b.textContent).sort().join() === '` + want + `'`)
	}
	cards("Sintel,Драконы")
	s.Holds(`document.querySelector('.card[href*=series] img')?.naturalHeight === 300`)
	s.Screenshots("catalogue")
	s.Click("Драконы")
	cards("1. Hatching")
	s.Click("Season 2")
	cards("1. The Long Night")
	s.Screenshots("series")
	s.Click("Search")
	s.Fill("Search", "драконы s0")
	s.Shows("Hatching", "The Long Night")
	s.Hides("Sintel")
	s.Fill("Search", "long night")
	cards("The Long Night")
	s.Click("The Long Night")
	s.Shows("Драконы · S2 E1")
	s.Holds(senses)
	s.Holds(`video.currentTime > 0.1 && !void video.pause()`)
	// The choice holds although the video is seeking.
	s.Holds(`!void addEventListener('mediashowsubtitlesrequest', () => video.currentTime = 5.5, true)`)
	s.choose("captions", "Deutsch")
	s.Holds(`subtitle() === 'Grüße aus Köln'`)
	if start := chromium.Await[float64](s.Page, `[...video.textTracks].find((t) => t.mode === 'showing').cues[0].startTime - video.buffered.start(0)`); start < 4.98 || start > 5.02 {
		t.Errorf("the cue starts %v s after the first frame, want 5", start)
	}
	s.Screenshots("episode")

	weir := func(want string, args ...string) {
		t.Helper()
		if said, err := n.Command(args...).CombinedOutput(); err != nil || !strings.Contains(strings.Join(strings.Fields(string(said)), " "), want) {
			t.Errorf("weir %q: %v\n%s", args, err, said)
		}
	}
	signs := write("It.Follows.en.forced.vtt", "WEBVTT\n\n00:01.000 --> 00:02.000\nBakery\n")
	weir("de Deutsch sidecar - 0s 0 en.forced English (forced) operator", "vod", "subtitles", "add", episode, signs)
	weir("/catalog/images/", "vod", "poster", "--series", "Драконы", ffmpeg("other.png", "smptebars=s=200x320 -frames:v 1"))
	s.Go(n.LoginLink())
	s.Click("Videos")
	s.Click("Series")
	s.Shows("Драконы")
	s.Screenshots("all-series")
	s.Click("Драконы")
	s.Shows("Season 1", "Hatching", "Season 2")
	s.Fill("Description", "Two dragons grow up.")
	// Another operator rates the series while the form is open.
	if _, err := n.API.EditSeries(t.Context(), "Драконы", api.SeriesChange{AgeRating: new("12")}); err != nil {
		t.Fatal(err)
	}
	s.Holds(`(performance.clearResourceTimings(), true)`)
	s.Holds(`performance.getEntriesByType('resource').filter((r) => r.name.includes('/catalog/series/')).length > 1`)
	s.Click("Save")
	s.Shows("The details are saved.")
	if saved, err := n.API.EditSeries(t.Context(), "Драконы", api.SeriesChange{}); err != nil || saved.AgeRating != "12" || saved.Description == "" {
		t.Errorf("%+v, %v", saved, err)
	}
	s.Screenshots("one-series")
	s.Accessible()
	s.Click("The Long Night")
	s.Holds(`document.querySelector('video').play().then(() => document.querySelector('video track'))`)
	// The page's policy allows the URL that hls.js gives a track.
	s.Holds(`[document.querySelector('video track')].some((e) => (e.track.mode = 'showing') && e.readyState > 1)`)
	s.Click("Add subtitles…")
	s.Choose("File", write("ru.srt", "1\n00:00:01,000 --> 00:00:02,000\n\xcf\xf0\xe8\xe2\xe5\xf2\n"))
	s.Fill("Encoding", "windows-1251")
	s.Fill("Language", "Russian")
	s.Click("Add")
	s.Shows("Русский", "English (forced)")
	s.Click("Shift…")
	s.Fill("Seconds later than in their file", "-60.5")
	s.Click("Shift")
	s.Shows("shown 60.5 s earlier", "1 before the start of the video")
	weir("de Deutsch sidecar - -500ms 0", "vod", "subtitles", "shift", episode, "de", "--later", "1m")
	s.Click("Use a URL…")
	s.Fill("Poster URL", "/vod/"+episode+"/series.jpg")
	s.Click("Use it")
	s.Hides("Use it")
	weir("/series.jpg", "catalog", "show", "film", episode)
	s.Click("Upload a poster…")
	s.Choose("Image", filepath.Join(dir, "other.png"))
	s.Click("Upload")
	s.Hides("JPEG, PNG, WebP or GIF.")
	s.Shows("The poster is saved.")
	weir("/poster.jpg", "catalog", "show", "film", episode) // viewers see the one that was set last
	s.Screenshots("files")
	s.Accessible()
	s.Click("Remove…")
	s.Click("Remove")
	s.Hides("Deutsch")
	weir("LOST CUES ru Русский operator - 0s 0", "vod", "subtitles", "remove", episode, "en.forced")
	weir("series Драконы season 2 episode 7", "catalog", "set", "film", episode, "--episode", "7")

	const heat = "Heat (1995)/"
	ffmpeg(heat+"Heat.1995.1080p.BluRay.x264-GROUP.mkv", "color=green:s=160x90:r=10:d=1")
	ffmpeg(heat+"folder.jpg", "testsrc=s=200x300 -frames:v 1")
	write(heat+"Subs/English.srt", "1\n00:00:00,000 --> 00:00:01,000\nHello\n")
	write(heat+"Featurettes/How It Was Made.mkv", "x")
	s.Click("Videos")
	s.Click("Upload videos")
	s.Choose("Folder", filepath.Join(dir, heat))
	s.Shows("The folder has 1 video", "heat-1995 · 1 subtitle file · poster", "Featurettes", "It is an extra")
	s.Screenshots("folder")
	s.Accessible()
	s.Click("Upload")
	s.Click("Folders")
	s.Shows("Hatching.nfo", "It is broken XML", "banner.jpg")
	s.Holds(`/Published\s+3\b/i.test(document.body.innerText)`)
	s.Screenshots("ignored")
	s.Accessible()
	n.AwaitLog(`"video is ready" film=heat-1995`)
	all, err := n.API.AssetsAndFilms(t.Context())
	var got []string
	for _, f := range all.Films {
		if f.Name == "heat-1995" {
			got = append([]string{f.Title}, f.Subtitles...)
		}
	}
	if err != nil || len(all.Films) != 4 || strings.Join(got, " ") != "Heat en" {
		t.Errorf("%+v, %v", all, err)
	}

	s.Click("Schedules")
	s.Click("Add a scheduled channel")
	s.Click("Add the series Драконы")
	s.Shows("A series: all its episodes")
	s.Fill("Name", "dragons")
	s.Click("Put on air")
	s.Shows("Now and next", "The Long Night", "A series: all its episodes")
	s.Screenshots("series-on-air")
}
