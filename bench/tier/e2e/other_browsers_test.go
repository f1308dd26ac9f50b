package e2e

import (
	"fmt"
	"image"
	"image/png"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/served"
	"weir/bench/internal/fixture/webdriver"
	"weir/bench/tier"
)

func TestFirefoxPlaysTheApp(t *testing.T) {
	story(t, tier.Players)
	playsTheApp(t, webdriver.Firefox, map[string]bool{"aes-128": true, "cbcs": true, "cenc": true})
}

func TestWebKitPlaysTheApp(t *testing.T) {
	story(t, tier.Players)
	playsTheApp(t, webdriver.WebKit, map[string]bool{"aes-128": true, "cbcs": false, "cenc": false})
}

// playsTheApp has a subscriber watch each kind of title in a browser. decrypts says which schemes that one has.
func playsTheApp(t *testing.T, start func(testing.TB) *webdriver.Browser, decrypts map[string]bool) {
	s := startLadderService(t)
	browser := start(t)
	scene := func(name string, play func(drivenViewer)) {
		t.Run(name, func(t *testing.T) {
			v := drivenViewer{browser.For(t), t, s}
			defer v.leave()
			play(v)
		})
	}
	browser.Go(s.Viewers + s.link)
	browser.Holds(`document.body.innerText.includes('Harbour')`)
	browser.Holds(fmt.Sprintf(`fetch(%q, {method: 'POST', body: JSON.stringify({languages: {subtitles: 'es', at: Date.now()}})})
		.then((response) => response.ok)`, s.link+mainMemory))
	s.awaits(t, s.Viewers, mainMemory, `"subtitles":"es"`)
	browser.Go(s.Viewers + "/play/")
	browser.Holds(`Object.values(localStorage).join().includes('"subtitles":"es"')`)

	scene("the profile's subtitles", drivenViewer.getsTheProfilesSubtitles)
	scene("the place of subtitles", drivenViewer.readsSubtitles)
	scene("a seek", drivenViewer.seeks)
	scene("a new source", drivenViewer.playsOnWithANewSource)
	scene("catch-up", drivenViewer.catchesUp)
	for scheme, can := range decrypts {
		scene(scheme, func(v drivenViewer) {
			v.open("live/" + scheme)
			if can {
				v.plays()
			} else {
				v.Holds(`document.body.innerText.includes('This browser cannot decrypt the stream')`)
			}
		})
	}
	scene("low latency", func(v drivenViewer) {
		v.open("live/news?latency=lowest")
		v.plays()
		v.Holds(`performance.getEntriesByType('resource').some(({name}) => name.includes('_HLS_part='))`)
		v.changesQuality()
	})
	scene("steady", func(v drivenViewer) {
		tier.Await(v.t, "a playlist as long as the steady distance", func() error {
			text, err := get(v.t.Context(), s.Viewers+s.link+"/live/news/90p/index.m3u8")
			if err == nil && strings.Count(text, "#EXTINF") < 8 {
				return errNotYet
			}
			return err
		})
		v.open("live/news?latency=steady")
		v.plays()
		v.Holds(thePlayback + `.latency > 6 && !` + thePlayback + `.hls.value.lowLatencyMode`)
	})
	scene("DASH", func(v drivenViewer) {
		v.open("live/news?format=dash&latency=steady")
		v.plays()
		v.Holds(thePlayback + `.shaka.value`)
		v.changesQuality()
	})
}

// startLadderService returns a service with the channel news in two qualities, and the video Harbour with subtitles,
// which is red for its first half and then blue. The channel past has always shown it, and so has one for each scheme.
func startLadderService(t *testing.T) *smallService {
	t.Helper()
	tier.Need(t, "ffmpeg")
	library := t.TempDir()
	said, err := smokeFFmpeg("-f lavfi -i color=c=0x0000c0:s=160x90:r=10:d=240,drawbox=t=fill:c=0xc00000:enable='lt(t,120)' -f lavfi -i "+smokeAudio+
		" -shortest "+smokeCodecs, filepath.Join(library, "Harbour.mkv")).CombinedOutput()
	if err != nil {
		t.Fatalf("ffmpeg: %v: %s", err, said)
	}
	for language, text := range map[string]string{"de": "Guten Tag,\nliebe Leute", "es": "Buenos días,\nqueridos amigos"} {
		if err := os.WriteFile(filepath.Join(library, "Harbour."+language+".srt"), []byte("1\n00:00:00,000 --> 00:04:00,000\n"+text+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	s := &smallService{options: served.Options{Weir: weirBinary, State: t.TempDir(), OnlyWarnings: true, Config: `
origin:
  drain: {delay: 0s, timeout: 1s}
  catalog: {max_age: 1s}
  encoder: {hardware: "off"}
  vod: {ladder: copy, settle: 1s, library: ` + library + `}
  channels:
    news: {input: ["test:320x180@10"], ladder: [180p, 90p], preset: ultrafast, stall: 10m}
    past: {dvr: 2d, schedule: [harbour]}
    aes-128: {encryption: aes-128, schedule: [harbour]}
    cbcs: {encryption: cbcs, schedule: [harbour]}
    cenc: {encryption: cenc, schedule: [harbour]}
`}}
	s.Node = served.Start(t, s.options)
	ann, err := s.API.Subscriber(t.Context(), http.MethodPut, "ann", map[string]any{"password": "secret12"})
	if err != nil {
		t.Fatal(err)
	}
	s.link = ann.Link
	s.awaits(t, s.Viewers, "/live/past/index.m3u8", "#EXTM3U")
	s.Stop()
	backdateSchedules(t, s.State)
	s.Node = served.Start(t, s.options)
	s.awaits(t, s.Viewers, fmt.Sprint("/catalog/viewer/v1/programme?channel=past&at=", time.Now().Unix()-86400), "/@")
	return s
}

// A drivenViewer uses the viewers' app in Firefox or WebKit.
type drivenViewer struct {
	*webdriver.Browser
	t       *testing.T
	service *smallService
}

func (v drivenViewer) open(title string) {
	v.t.Helper()
	v.Go(v.service.Viewers + "/play/" + title)
}

// leave ends the playback. After a failure it first notes how that stands.
func (v drivenViewer) leave() {
	if v.t.Failed() {
		v.look("failure")
		v.t.Log(webdriver.Eval[string](v.Browser, `[`+theVideo+`].map((v) => JSON.stringify({text: document.body.innerText, time: v?.currentTime,
			paused: v?.paused, state: v?.readyState, error: v?.error?.message, tracks: [...v?.textTracks ?? []].map((t) => t.label + ' ' + t.mode)}))[0]`))
	}
	v.Holds(`!document.querySelector('weir-video')?.close()`)
}

// plays waits until the video has no message over it, and has shown ten more frames with sound.
func (v drivenViewer) plays() {
	v.t.Helper()
	v.Holds(`window.frames0 = Infinity`)
	v.Holds(`[` + theVideo + `].some((video) => {
		const n = video.getVideoPlaybackQuality().totalVideoFrames // which restarts with each load
		window.frames0 = Math.min(frames0, n)
		const audible = !video.muted && (video.mozHasAudio ?? video.audioTracks.length)
		return n >= frames0 + 10 && audible && video.played.length && !video.paused && !document.querySelector('.message')
	})`)
}

// click clicks at a share of the width of one of the player's controls.
func (v drivenViewer) click(name string, share float64) {
	v.t.Helper()
	v.Holds(control(name) + `.getBoundingClientRect().width`)
	at := webdriver.Eval[image.Point](v.Browser, fmt.Sprintf(`[%s.getBoundingClientRect()]
		.map((box) => ({x: Math.round(box.x + %v * box.width), y: Math.round(box.y + box.height / 2)}))[0]`, control(name), share))
	v.Point(at)
	v.Click()
}

// look returns what the page shows. It keeps that for a failure, or with WEIR_SCREENSHOTS.
func (v drivenViewer) look(name string) image.Image {
	v.t.Helper()
	picture := v.Screenshot()
	if os.Getenv("WEIR_SCREENSHOTS") == "" && !v.t.Failed() {
		return picture
	}
	file, err := os.Create(filepath.Join(artefacts(v.t), name+".png"))
	if err != nil {
		v.t.Fatal(err)
	}
	defer file.Close()
	if err := png.Encode(file, picture); err != nil {
		v.t.Fatal(err)
	}
	return picture
}

// sees waits until the picture is red or blue.
func (v drivenViewer) sees(colour string) {
	v.t.Helper()
	tier.Await(v.t, "a "+colour+" picture", func() error {
		picture := v.look(colour)
		size := picture.Bounds().Size()
		red, _, blue, _ := picture.At(size.X/4, size.Y*2/5).RGBA()
		if colour == "red" && red > blue+0x4000 || colour == "blue" && blue > red+0x4000 {
			return nil
		}
		return fmt.Errorf("it has %#x of red and %#x of blue", red, blue)
	})
}

const spanishShows = `[...` + theVideo + `.textTracks].some((t) => t.mode === 'showing' && t.activeCues[0]?.text.startsWith('Buenos días'))`

// WebKit turns subtitles off whenever a track is added, as at the start and when content steering changes the edge.
func (v drivenViewer) getsTheProfilesSubtitles() {
	v.open("vod/harbour?start=0")
	v.plays()
	v.Holds(spanishShows)
	v.Holds(`new Promise((added) => {
		` + theVideo + `.textTracks.addEventListener('addtrack', added)
		` + theVideo + `.append(Object.assign(document.createElement('track'), {kind: 'subtitles', label: 'Further', src: 'data:,WEBVTT'}))
	})`)
	v.plays()
	v.Holds(spanishShows)
}

// greenSubtitles gives subtitles a colour that nothing else on the screen has.
const greenSubtitles = `[...document.styleSheets].at(-1).insertRule('video::cue { color: lime }') + 1`

// Subtitles keep a margin, move above the controls while those show, and have the size that the viewer has chosen.
// The controls fade while the mouse rests on the picture.
func (v drivenViewer) readsSubtitles() {
	v.open("vod/harbour?start=0")
	v.plays()
	v.Holds(control("play-button"))
	v.Holds(greenSubtitles)
	height := webdriver.Eval[int](v.Browser, `innerHeight`)
	v.Point(image.Pt(300, 200))
	v.findsSubtitles("margin", func(text image.Rectangle) bool { return text.Max.Y > height*85/100 && text.Max.Y < height*96/100 })

	v.Holds(`!` + theVideo + `.pause()`)
	controls := webdriver.Eval[int](v.Browser, `Math.floor(document.querySelector('.screen-actions').getBoundingClientRect().top)`)
	normal := v.findsSubtitles("controls", func(text image.Rectangle) bool { return text.Max.Y <= controls && text.Max.Y > controls-height/5 })

	v.Holds(`!localStorage.setItem('weir-subtitle-size', 'huge')`)
	defer v.Holds(`!localStorage.removeItem('weir-subtitle-size')`)
	v.open("vod/harbour?start=0")
	v.plays()
	v.Holds(greenSubtitles)
	v.Holds(`!` + theVideo + `.pause()`)
	v.findsSubtitles("huge", func(text image.Rectangle) bool { return text.Max.Y <= controls && text.Dx() > normal.Dx()*3/2 })
}

// findsSubtitles waits until the bounds of all that is green on the screen are right, and returns them.
func (v drivenViewer) findsSubtitles(name string, right func(image.Rectangle) bool) (text image.Rectangle) {
	v.t.Helper()
	tier.Await(v.t, "the subtitles, for "+name, func() error {
		picture := v.look(name)
		text = image.Rectangle{}
		for y := range picture.Bounds().Dy() {
			for x := range picture.Bounds().Dx() {
				if red, green, blue, _ := picture.At(x, y).RGBA(); green > 2*max(red, blue)+0x2000 {
					text = text.Union(image.Rect(x, y, x+1, y+1))
				}
			}
		}
		if !right(text) {
			return fmt.Errorf("they are at %v of %v", text, picture.Bounds())
		}
		return nil
	})
	return text
}

func (v drivenViewer) seeks() {
	v.open("vod/harbour?start=0")
	v.plays()
	v.Holds(`!` + theVideo + `.pause()`) // so that the controls stay
	v.sees("red")
	v.click("time-range", 0.6)
	v.Holds(`Math.abs(` + theVideo + `.currentTime - 144) < 10 && !` + theVideo + `.seeking`)
	v.click("play-button", 0.5)
	v.plays()
	v.sees("blue")
	v.Holds(spanishShows)
}

// hls.js answers media that the browser refuses with a new MediaSource. The viewer need not wait for another load.
// It then seeks within the first segment, which WebKitGTK may never finish.
func (v drivenViewer) playsOnWithANewSource() {
	v.open("vod/harbour?start=0")
	v.plays()
	v.Holds(`new Promise((attached) => {
		const hls = window.engine = ` + thePlayback + `.hls.value
		hls.once('hlsMediaAttached', () => attached(window.pausedThen = [` + theVideo + `.paused]))
		hls.recoverMediaError()
	})`)
	if webdriver.Eval[bool](v.Browser, `pausedThen[0]`) {
		v.t.Fatal("the video is paused")
	}
	v.plays()
	if webdriver.Eval[bool](v.Browser, `engine !== `+thePlayback+`.hls.value`) {
		v.t.Error("the video has stood until the player loaded it again")
	}
}

func (v drivenViewer) catchesUp() {
	at := time.Now().Unix() - 86400
	v.open(fmt.Sprint("live/past?start=", at))
	v.plays()
	v.Holds(fmt.Sprintf(`%s.url.includes('/@') && Math.abs(%[1]s.date - %d) < 600`, thePlayback, at))
}

// changesQuality plays each rendition in turn, and the browser must take all their media. A player also does this by
// itself, soon after a start and on a busy processor. WebKit refuses a track whose ID changes, and the picture freezes.
func (v drivenViewer) changesQuality() {
	v.t.Helper()
	v.Holds(`[SourceBuffer.prototype.appendBuffer].map((append) => SourceBuffer.prototype.appendBuffer = function (data) {
		this.onerror = () => window.refused = true
		append.call(this, data)
	})`)
	for _, height := range []int{90, 180, 90} {
		v.Holds(fmt.Sprintf(`[document.querySelector('weir-video').videoRenditions]
			.some((all) => (all.selectedIndex = [...all].findIndex((r) => r.height === %d)) >= 0)`, height))
		v.Holds(fmt.Sprintf(`window.refused || %s.videoHeight === %d`, theVideo, height))
		if webdriver.Eval[bool](v.Browser, `!!window.refused`) {
			v.t.Fatalf("the browser has refused the media of %dp", height)
		}
	}
	v.plays()
}
