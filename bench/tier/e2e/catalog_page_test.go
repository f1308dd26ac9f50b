package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/tier"
)

// markup is a title that would run a script if a page took it for HTML.
const markup = "<img src=x onerror=alert(1)>"

// senses gives a title's page a function for each thing that a viewer notices.
const senses = `(() => {
	window.video = document.querySelector('video');
	const context = new AudioContext(), ear = context.createAnalyser();
	context.createMediaElementSource(video).connect(ear).connect(context.destination);
	window.heard = (hertz) => {
		const levels = new Float32Array(ear.frequencyBinCount);
		ear.getFloatFrequencyData(levels);
		const loudest = Math.max(...levels);
		return loudest > -70 && Math.abs(levels.indexOf(loudest) * context.sampleRate / ear.fftSize - hertz) < 50;
	};
	window.colour = (image, x, y) => {
		const canvas = document.createElement('canvas').getContext('2d');
		canvas.drawImage(image, -x, -y);
		const [red, , blue] = canvas.getImageData(0, 0, 1, 1).data;
		return red > blue + 100 ? 'red' : blue > red + 100 ? 'blue' : 'other';
	};
	window.subtitle = () => [...video.textTracks].filter((t) => t.mode === 'showing').flatMap((t) => [...t.activeCues || []]).map((c) => c.text).join();
	video.loop = true; // a slow machine must not reach the end
	return true;
})()`

// A file that weir vod add has taken is in the catalogue with its poster. Through an edge that wants tokens, a viewer
// plays it, seeks, uses each menu and the keyboard, and still browses when the origin is dead.
func TestABrowserPlaysAFilmFromTheCatalogue(t *testing.T) {
	story(t, tier.App)
	tier.Need(t, "ffmpeg")
	h := playerHouse(t, `
vod: {preset: ultrafast, segment: 2s, ladder: [180p, 90p]}
catalog: {max_age: 1s, films: [{name: tones, title: "`+markup+`"}]}
`)
	h.onDisk(t)
	other := h.push(t, "other")
	h.weir("vod", "add", h.twoLanguages(), "--admin", h.admin["origin"], "--admin-token", filepath.Join(h.dir, "admin.token"))
	h.awaitListed("other", 1)
	other.kill()
	token := h.sign("--path /vod/tones/ --ttl 1h")
	prefix, catalogue := "/t/"+token, h.edges[0]+"/play/?token="+token
	s := spectate(t, catalogue)
	const listed = `[...new Set([...document.querySelectorAll('.card b')].map((b) => b.textContent))].join() === '` + markup + `' && document.querySelector('.poster img')?.naturalWidth > 0`
	s.Holds(listed)
	s.Click("Play")
	s.ShowsIn("h1", markup)
	s.Holds(`document.referrer === ''`)
	s.usesEveryControl(h)

	s.Go(catalogue)
	s.Holds(listed)
	if index, err := h.get(h.edges[0] + prefix + "/catalog/index.json"); !strings.Contains(index, `"tones"`) || strings.Contains(index, `"other"`) {
		t.Errorf("the catalogue must have only what the link allows: %v %s", err, index)
	}
	whole := h.edges[0] + "/t/" + h.sign("--path /catalog/ --ttl 1h") + "/catalog/index.json"
	if index, err := h.get(whole); !strings.Contains(index, `"other"`) {
		t.Errorf("a token for the catalogue itself lacks a channel: %v %s", err, index)
	}
	list, err := h.get(h.edges[0] + prefix + "/playlist.m3u")
	if err != nil || !strings.Contains(list, "\n"+h.edges[0]+prefix+"/vod/tones/ts.m3u8\n") || strings.Contains(list, h.origin) {
		t.Errorf("the list: %v\n%s", err, maskedText(list))
	}
	h.nodes["origin"].kill()
	eventually(t, time.Minute, "a stale catalogue", func() error {
		r := send(t, "GET", whole, nil)
		if status := r.header.Get("Cache-Status"); r.status != 200 || !strings.Contains(status, "ttl=-") {
			return fmt.Errorf("%d, %s", r.status, status)
		}
		return nil
	})
	if again, err := h.get(h.edges[0] + prefix + "/playlist.m3u"); again != list {
		t.Errorf("the list without an origin: %v\n%s", err, maskedText(again))
	}
	s.Go(catalogue)
	s.Holds(listed)
}

// usesEveryControl plays the video of twoLanguages, whose page is open.
func (s spectator) usesEveryControl(h *house) {
	s.Holds(senses)
	s.Holds(`video.currentTime > 0.3 && colour(video, 20, 20) === 'red' && heard(440) && subtitle() === ''`)
	s.Click("Details")
	s.ShowsIn("nav", "0:00 Dawn", "0:20 "+markup)
	s.Click("Close")

	s.choose("rendition", "90p")
	s.Holds(`video.videoHeight === 90`)
	s.choose("rendition", "180p")
	s.Holds(`video.videoHeight === 180`)
	s.press("play-button")
	s.Holds(`video.paused`)
	x, y := s.point(control("time-range"), 0.78)
	s.Holds(`(() => {
		const preview = ` + control("time-range") + `.shadowRoot.querySelector('media-preview-thumbnail'), [x, y] = preview.mediaPreviewCoords;
		const sprite = preview.shadowRoot.querySelector('img');
		return sprite.checkVisibility({visibilityProperty: true}) && sprite.naturalWidth > 0 && colour(sprite, x + 20, y + 20) === 'blue';
	})()`)
	s.Do(chromedp.MouseClickXY(x, y))
	s.choose("captions", "Deutsch")
	s.Holds(`Math.abs(video.currentTime - 31) < 1 && !video.seeking && colour(video, 20, 20) === 'blue' && subtitle() === 'Es ist Nacht.'`)
	s.press("audio-track-menu-button")
	s.Screenshots("video")
	s.pick("audio-track", "Deutsch")
	s.Keys("k")
	s.Holds(`heard(1320)`)
	s.Keys("f")
	s.Holds(`document.fullscreenElement?.contains(video)`)
	s.Keys("fk")
	s.Holds(`!document.fullscreenElement && video.paused`)
	s.Click("Details")
	s.Click("0:00 Dawn")
	s.Holds(`video.currentTime < 0.1 && colour(video, 20, 20) === 'red' && subtitle() === 'Es wird Tag.'`)

	// A video goes on where it was when its edge returns, with the same audio and subtitles.
	s.Click("Details")
	s.Click("0:20")
	s.Holds(`video.currentTime === 20 && !video.seeking`)
	h.nodes["e1"].kill()
	s.Holds(`video.dispatchEvent(new Event('error'))`) // all of so short a video is buffered
	s.Holds(`!void video.addEventListener('loadeddata', () => { window.resumed = video.currentTime; })`)
	h.restartEdge()
	s.Holds(`Math.abs(resumed - 20) < 0.2 && video.paused`)
	s.press("play-button")
	s.Holds(`heard(1320) && subtitle() === 'Es ist Nacht.'`)
}

// twoLanguages makes tones.mkv: 20 s of red, then 20 s of blue, each a chapter with a German subtitle. The English audio
// has 440 Hz and the German 1320 Hz.
func (h *house) twoLanguages() string {
	h.t.Helper()
	h.file("de.srt", "1\n00:00:00,000 --> 00:00:19,000\nEs wird Tag.\n\n2\n00:00:21,000 --> 00:00:39,000\nEs ist Nacht.\n")
	h.file("chapters.txt", ";FFMETADATA1\n[CHAPTER]\nTIMEBASE=1/1\nSTART=0\nEND=20\ntitle=Dawn\n[CHAPTER]\nTIMEBASE=1/1\nSTART=20\nEND=40\ntitle="+
		strings.ReplaceAll(markup, "=", `\=`)+"\n")
	cmd := exec.CommandContext(h.t.Context(), "ffmpeg", strings.Fields(`-v error
		-f lavfi -i color=red:s=320x180:r=10:d=20[a];color=blue:s=320x180:r=10:d=20[b];[a][b]concat
		-f lavfi -i sine=440:d=40 -f lavfi -i sine=1320:d=40 -i de.srt -i chapters.txt -map 0 -map 1 -map 2 -map 3 -map_chapters 4
		-c:v libx264 -preset ultrafast -c:a flac -c:s srt -disposition:s:0 0 -default_mode passthrough
		-metadata:s:a:0 language=eng -metadata:s:a:1 language=ger -metadata:s:s:0 language=ger tones.mkv`)...)
	cmd.Dir = h.dir
	if said, err := cmd.CombinedOutput(); err != nil {
		h.t.Fatalf("ffmpeg: %v: %s", err, said)
	}
	return filepath.Join(h.dir, "tones.mkv")
}
