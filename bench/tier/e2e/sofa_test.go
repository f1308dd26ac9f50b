package e2e

import (
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// A smallService has three channels with a past, a movie, a series with subtitles, and the subscriber ann.
type smallService struct {
	*served.Node
	options served.Options
	link    string // ann's
}

func startSmallService(t *testing.T) *smallService {
	t.Helper()
	return startSmallServiceWithEPG(t, "")
}

// startSmallServiceWithEPG also reads a file of XMLTV, unless the path is empty.
func startSmallServiceWithEPG(t *testing.T, path string) *smallService {
	t.Helper()
	tier.Need(t, "ffmpeg")
	s := &smallService{options: served.Options{Weir: weirBinary, State: t.TempDir(), OnlyWarnings: true, Config: `
origin:
  drain: {delay: 0s, timeout: 1s}
  catalog: {max_age: 1s, guide: [` + path + `]}
  encoder: {hardware: "off"}
  vod: {ladder: [90p], preset: ultrafast, settle: 1s, library: ` + smallLibrary(t) + `}
  channels:
    one: {title: One, number: 1, dvr: 2d, schedule: [harbour]}
    two: {title: Two, number: 2, guide_id: two, dvr: 2d, schedule: [harbour]}
    nature: {title: Nature, number: 31, dvr: 2d, schedule: [harbour]}
`}}
	s.Node = served.Start(t, s.options)
	ann, err := s.API.Subscriber(t.Context(), http.MethodPut, "ann", map[string]any{"password": "secret12"})
	if err != nil {
		t.Fatal(err)
	}
	s.link = ann.Link
	s.awaits(t, s.Viewers, "/catalog/viewer/v1/series", `"episodes":2`)
	for _, channel := range []string{"one", "two", "nature"} {
		s.awaits(t, s.Viewers, "/live/"+channel+"/index.m3u8", "#EXTM3U")
	}
	s.Stop()
	backdateSchedules(t, s.State)
	s.Node = served.Start(t, s.options)
	s.awaits(t, s.Viewers, fmt.Sprint("/catalog/viewer/v1/programme?channel=one&at=", time.Now().Unix()-86400), "/@")
	return s
}

// awaits waits until an edge's response to ann has a text.
func (s *smallService) awaits(t *testing.T, edge, path, want string) {
	t.Helper()
	eventually(t, 3*time.Minute, want+" in "+path, func() error {
		text, err := get(t.Context(), edge+s.link+path)
		if err == nil && !strings.Contains(text, want) {
			return fmt.Errorf("it is %.1000s", text)
		}
		return err
	})
}

func smallLibrary(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	const season = "Dragons/Season 1/"
	if err := os.MkdirAll(filepath.Join(dir, season), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, seconds := range map[string]int{"Harbour": 1200, season + "Dragons S01E01 Hatching": 300, season + "Dragons S01E02 First Flight": 300} {
		path := filepath.Join(dir, name)
		source := fmt.Sprint("gradients=s=160x90:r=2:c0=0x1b6ca8:c1=0xf2a65a:seed=1:d=", seconds)
		said, err := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-f", "lavfi", "-i", source,
			"-pix_fmt", "yuv420p", "-preset", "ultrafast", path+".mkv").CombinedOutput()
		if err != nil {
			t.Fatalf("ffmpeg: %v: %s", err, said)
		}
		if name == "Harbour" {
			continue
		}
		for language, text := range map[string]string{"de": "Guten Tag", "es": "Buenos días"} {
			if err := os.WriteFile(path+"."+language+".srt", []byte("1\n00:00:00,000 --> 00:05:00,000\n"+text+"\n"), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	return dir
}

// backdateSchedules makes the scheduled channels of a stopped node look as if they had always aired.
func backdateSchedules(t *testing.T, state string) {
	t.Helper()
	err := filepath.WalkDir(state, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.Name() != "journal.json" {
			return err
		}
		journal, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(path, regexp.MustCompile(`"born":\d+`).ReplaceAll(journal, []byte(`"born":0`)), 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// joinEdge adds an edge on another machine, and returns its URL.
func (s *smallService) joinEdge(t *testing.T) string {
	t.Helper()
	invitation, err := s.Command("invite", "edge", "--address", "127.0.0.1").Output()
	if err != nil {
		t.Fatal(err)
	}
	words := strings.Fields(string(invitation))
	edge := served.Start(t, served.Options{Weir: weirBinary, Join: words[len(words)-1], Args: []string{"--name", "edge2"}, OnlyWarnings: true})
	s.awaits(t, edge.Viewers, "/catalog/viewer/v1/home", "Dragons")
	return edge.Viewers
}

// A remoteKey is what a television sends for a key. Those that a keyboard lacks have only a code.
type remoteKey struct {
	name, text string
	code       int64
}

var (
	keyLeft      = remoteKey{name: "ArrowLeft", code: 37}
	keyUp        = remoteKey{name: "ArrowUp", code: 38}
	keyRight     = remoteKey{name: "ArrowRight", code: 39}
	keyDown      = remoteKey{name: "ArrowDown", code: 40}
	keyOK        = remoteKey{name: "Enter", text: "\r", code: 13}
	keyBack      = remoteKey{code: 461}
	keyChannelUp = remoteKey{code: 427}
	keyPlay      = remoteKey{code: 415}
	keyPause     = remoteKey{code: 19}
	keyRewind    = remoteKey{code: 412}
	keyForward   = remoteKey{code: 417}
)

// A viewersDevice is a browser with the screen of a television or a phone.
type viewersDevice struct {
	spectator
	t    *testing.T
	name string
}

func newTelevision(t *testing.T) viewersDevice {
	t.Helper()
	p := chromium.Visit(t, "about:blank", chromedp.UserAgent("Mozilla/5.0 (Web0S; Linux/SmartTV) Chrome/79.0.3945.79"))
	p.Do(chromedp.EmulateViewport(1920, 1080))
	return viewersDevice{spectator{p}, t, "tv"}
}

func newPhone(t *testing.T) viewersDevice {
	t.Helper()
	p := chromium.Visit(t, "about:blank")
	p.Resize(390)
	return viewersDevice{spectator{p}, t, "phone"}
}

func (d viewersDevice) push(keys ...remoteKey) {
	d.t.Helper()
	for _, key := range keys {
		for _, event := range []input.DispatchKeyEventParams{{Type: "keyDown", Text: key.text}, {Type: "keyUp"}} {
			event.Key = key.name
			event.WindowsVirtualKeyCode = key.code
			if _, err := chromedp.Call(d.Tab, input.DispatchKeyEvent, event); err != nil {
				d.t.Fatal(err)
			}
		}
	}
}

// focusedText is the label or the text of what has the focus, also within a menu.
const focusedText = `[document.activeElement.shadowRoot?.activeElement ?? document.activeElement]
	.map((e) => e === document.body ? '' : e.getAttribute('aria-label') ?? e.textContent)[0]`

// focuses waits until the focus is on a text.
func (d viewersDevice) focuses(text string) {
	d.t.Helper()
	d.Holds(fmt.Sprintf(`%s.includes(%q)`, focusedText, text))
}

// selects pushes an arrow until the focus is on a text, and then OK.
func (d viewersDevice) selects(arrow remoteKey, text string) {
	d.t.Helper()
	var passed []string
	for range 12 {
		at := chromium.Await[[]string](d.Page, `[`+focusedText+`]`)[0]
		if strings.Contains(at, text) {
			d.push(keyOK)
			return
		}
		passed = append(passed, at)
		d.push(arrow)
	}
	d.t.Fatalf("%s does not reach %q, but %q", arrow.name, text, passed)
}

// opens goes up to the menu, and right to a section.
func (d viewersDevice) opens(section string) {
	d.t.Helper()
	d.Holds(`document.querySelector('.masthead nav') && document.activeElement !== document.body`)
	d.push(keyUp, keyUp, keyUp, keyUp)
	d.selects(keyRight, section)
}

const thePlayback = `document.querySelector('weir-video').playback`

// watches waits until a title plays from a URL with a text.
func (d viewersDevice) watches(title, url string) {
	d.t.Helper()
	d.ShowsIn(".player h1", title)
	d.Holds(fmt.Sprintf(`%s.url.includes(%q)`, thePlayback, url))
	d.playsOn(1)
}

// reads waits for a subtitle. If none comes, the error has the state of the tracks.
func (d viewersDevice) reads(text string) {
	d.t.Helper()
	d.Holds(fmt.Sprintf(`[%s].some(({textTracks: [...tracks], currentTime}) => {
		if (tracks.some((t) => t.mode === 'showing' && t.activeCues[0]?.text === %q)) return true
		const states = tracks.map((t) => ({label: t.label, mode: t.mode, cues: t.cues?.length, active: t.activeCues?.[0]?.text}))
		throw new Error(JSON.stringify({currentTime, states}))
	})`, theVideo, text))
}

// pausesAt pauses, and returns the position in whole seconds.
func (d viewersDevice) pausesAt() int {
	d.t.Helper()
	d.push(keyPause)
	return chromium.Await[[]int](d.Page, `[`+theVideo+`].map((v) => v.paused && !v.seeking && [Math.floor(v.currentTime)])[0]`)[0]
}

// beganAt checks the position of the first frame that has played.
func (d viewersDevice) beganAt(want int) {
	d.t.Helper()
	if got := chromium.Await[[]int](d.Page, `[Math.round(`+theVideo+`.played.start(0))]`)[0]; got != want {
		d.t.Errorf("on the %s the video began at %d s, want %d s", d.name, got, want)
	}
}

// examine saves what the screen shows, and has axe-core check it.
func (d viewersDevice) examine(view string) {
	d.t.Helper()
	d.Holds(`document.getAnimations().every((a) => !(a instanceof CSSTransition))`)
	if os.Getenv("WEIR_SCREENSHOTS") != "" {
		(&browser{t: d.t, ctx: d.Tab}).screenshot("player-" + view + "-" + d.name)
	}
	d.Accessible()
}

func (d viewersDevice) logIn() {
	d.t.Helper()
	d.Fill("Name", "ann")
	d.Fill("Password", "secret12")
	d.Click("Log in")
}
