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
	"weir/cmd/weir/demo"
)

// markup is a title that would run a script if a page took it for HTML.
const markup = "<img src=x onerror=alert(1)>"

// senses gives the catalogue's page a function for each thing that a viewer notices.
const senses = `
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
	window.choose = (id, text) => {
		$(id).value = [...$(id).options].find((o) => o.text === text).value;
		$(id).dispatchEvent(new Event('change'));
	};
	video.loop = true; // a slow machine must not reach the end
	true`

// A file that weir vod add has taken is in the catalogue with its poster. Through an edge that wants tokens, a viewer
// plays it, seeks, reads subtitles and hears the second language, and still browses when the origin is dead.
func TestABrowserPlaysAFilmFromTheCatalogue(t *testing.T) {
	story(t, tier.Players)
	tier.Need(t, "ffmpeg")
	h := site{edges: 1, origin: `
vod: {preset: ultrafast, segment: 2s}
catalog: {max_age: 1s, films: [{name: tones, title: "` + markup + `"}]}
`}.build(t)
	h.onDisk(t)
	h.weir("vod", "add", h.twoLanguages(), "--admin", h.admin["origin"], "--admin-token", filepath.Join(h.dir, "admin.token"))
	prefix := "/t/" + strings.TrimSpace(h.weir("token", "sign", "--key", filepath.Join(h.dir, "k1.pem"), "--path", "/vod/tones/", "--ttl", "1h"))
	b := open(t, servePageOf(t, demo.Session{Edges: h.edges, Prefix: prefix})+"/player/catalog.html")
	do := func(script string) {
		t.Helper()
		if _, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool]("{"+script+"; true}")); err != nil {
			t.Fatalf("%s: %v", script, err)
		}
	}
	await := func(what, condition string) {
		t.Helper()
		eventually(t, time.Minute, what, func() error {
			state, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`(`+condition+`) ? '' : video.currentTime + ' s: ' + document.body.innerText`))
			if err == nil && state != "" {
				err = fmt.Errorf("not %s at %s", condition, state)
			}
			return err
		})
	}
	const listed = `document.querySelector('#films b')?.textContent === '` + markup + `' && document.querySelector('#films img')?.naturalWidth > 0`
	await("the title as text, and the poster", listed)
	do(senses)
	do(`document.querySelector('#films button').click()`)
	await("the first scene in English", `video.currentTime > 0.3 && colour(video, 20, 20) === 'red' && heard(440) && subtitle() === ''`)
	await("the chapters", `$('chapters').textContent === '0:00 Dawn0:20 `+markup+`'`)

	do(`video.pause(); $('seek').value = 31; $('seek').dispatchEvent(new Event('input'))`)
	await("a picture of the second scene on the time bar", `$('seek').dispatchEvent(new Event('input')) && !$('picture').hidden && (() => {
		const {backgroundImage, backgroundPositionX, backgroundPositionY} = $('picture').style;
		window.sprite ??= element('img', {crossOrigin: 'anonymous', src: JSON.parse(backgroundImage.slice(4, -1))});
		return sprite.naturalWidth > 0 && colour(sprite, 20 - parseInt(backgroundPositionX), 20 - parseInt(backgroundPositionY)) === 'blue';
	})()`)
	do(`$('seek').dispatchEvent(new Event('change')); choose('subtitles', 'Deutsch')`)
	await("the second scene with its subtitle", `Math.abs(video.currentTime - 31) < 0.1 && !video.seeking && colour(video, 20, 20) === 'blue' && subtitle() === 'Es ist Nacht.'`)
	b.screenshot("catalogue")

	do(`choose('sound', 'Deutsch'); video.play()`)
	await("the second language", `heard(1320)`)
	do(`video.pause(); $('chapters').firstChild.click()`)
	await("the first chapter with its subtitle", `video.currentTime < 0.1 && colour(video, 20, 20) === 'red' && subtitle() === 'Es wird Tag.'`)

	list, err := h.get(h.edges[0] + prefix + "/playlist.m3u")
	if err != nil || !strings.Contains(list, "\n"+h.edges[0]+prefix+"/vod/tones/index.m3u8\n") || strings.Contains(list, h.origin) {
		t.Errorf("the list: %v\n%s", err, maskedText(list))
	}
	h.nodes["origin"].kill()
	eventually(t, time.Minute, "a stale catalogue", func() error {
		r := send(t, "GET", h.edges[0]+prefix+"/catalog.json", nil)
		if status := r.header.Get("Cache-Status"); r.status != 200 || !strings.Contains(status, "ttl=-") {
			return fmt.Errorf("%d, %s", r.status, status)
		}
		return nil
	})
	if again, err := h.get(h.edges[0] + prefix + "/playlist.m3u"); again != list {
		t.Errorf("the list without an origin: %v\n%s", err, maskedText(again))
	}
	if _, err := chromedp.Run(b.ctx, chromedp.Reload()); err != nil {
		t.Fatal(err)
	}
	await("the catalogue without an origin", listed)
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
