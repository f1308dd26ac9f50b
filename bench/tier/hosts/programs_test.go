package hosts

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/kodi"
	"weir/bench/internal/fixture/xvfb"
	"weir/bench/tier"
	"weir/internal/base/backoff"
)

// A program is a real player.
type program struct {
	name   string
	open   func(link string) // plays the channel match
	played func() float64    // seconds, from any point on, without those that it has skipped
}

// longestStep is the most by which a position advances between two reports, in seconds. More is a jump.
const longestStep = 1.5

// followPrograms returns a function that fails if a program has stalled for longer than a bound since this call. Programs
// report their position only roughly.
func followPrograms(t testing.TB, programs []program) (judge func(step string, bound time.Duration)) {
	var from []float64
	var since []time.Time
	for _, p := range programs {
		from = append(from, p.played())
		since = append(since, time.Now())
	}
	return func(step string, bound time.Duration) {
		for i, p := range programs {
			played := p.played() - from[i]
			passed := time.Since(since[i]).Seconds()
			t.Logf("%s: %s has played %.1f s in %.1f s", step, p.name, played, passed)
			if played < passed-bound.Seconds() {
				t.Errorf("%s: %s has stalled for more than %v", step, p.name, bound)
			}
		}
	}
}

// timePlayed counts the seconds for which a page's video has moved. The app plays at 0.92 to fill its buffer, so the
// position alone would show that as a stall.
var timePlayed = fmt.Sprintf(`window.played ??= (() => {
	const played = {seconds: 0};
	const video = document.querySelector("video");
	let [position, speed] = [video.currentTime, video.playbackRate];
	video.ontimeupdate = video.onratechange = () => {
		const step = video.currentTime - position;
		if (step > 0 && step <= %v) played.seconds += step / speed;
		[position, speed] = [video.currentTime, video.playbackRate];
	};
	return played;
})()`, longestStep)

// readyChromium returns weir's app, which may request these sites.
func readyChromium(t testing.TB, sites ...string) program {
	page := chromium.Visit(t, "about:blank", chromedp.IgnoreCertErrors)
	for _, site := range sites {
		page.Allow(site)
	}
	open := func(link string) {
		site, _, _ := strings.Cut(link, "/s/")
		page.Go(link)
		page.Holds(`localStorage.getItem("weir-account")`)
		page.Go(site + "/play/live/match")
	}
	return program{"Chromium", open, func() float64 {
		page.Holds(`document.querySelector("video")?.currentTime`)
		return chromium.Await[struct{ Seconds float64 }](page, timePlayed).Seconds
	}}
}

// logged starts a program, and returns a function that finds the numbers that it has written after a label.
func logged(t testing.TB, cmd *exec.Cmd, label string) func() []float64 {
	out, err := os.CreateTemp(t.ArtifactDir(), "player-*.log") // go test -artifacts keeps it
	must(t, err)
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	process := tier.Launch(t, cmd)
	return func() (numbers []float64) {
		eventually(t, "the first report of "+cmd.String(), func() error {
			text, err := os.ReadFile(out.Name())
			must(t, err)
			if ended, _ := process.Ended(); ended {
				t.Fatalf("%v has ended: %s", cmd, text[max(0, len(text)-2000):])
			}
			for _, found := range regexp.MustCompile(label+`\s*:\s*([\d.]+)`).FindAllSubmatch(text, -1) {
				n, err := strconv.ParseFloat(string(found[1]), 64)
				must(t, err)
				numbers = append(numbers, n)
			}
			if len(numbers) == 0 {
				return fmt.Errorf("it says %.2000s", text)
			}
			return nil
		})
		return numbers
	}
}

// distanceOver sums up the steps between positions, without jumps.
func distanceOver(positions []float64) (seconds float64) {
	for i := 1; i < len(positions); i++ {
		if step := positions[i] - positions[i-1]; 0 < step && step <= longestStep {
			seconds += step
		}
	}
	return seconds
}

// readyVLC returns a VLC that plays a file of the channel. It refuses to run as root.
func readyVLC(t testing.TB, file string, flags ...string) program {
	tier.Need(t, "vlc")
	args := strings.Fields("--map-user=1 --map-group=1 vlc --intf=oldrc --rc-fake-tty --vout=dummy --aout=dummy --play-and-exit")
	cmd := exec.Command("unshare", append(args, flags...)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
	stdin, err := cmd.StdinPipe()
	must(t, err)
	var frames func() []float64
	open := func(link string) {
		cmd.Args = append(cmd.Args, link+"/live/match/"+file)
		frames = logged(t, cmd, "buffers played")
	}
	return program{"VLC with " + file, open, func() float64 {
		_, _ = fmt.Fprintln(stdin, "stats") // frames reports a VLC that has ended
		time.Sleep(300 * time.Millisecond)
		return slices.Max(frames()) * 1024 / 48000 // of AAC
	}}
}

func readyMPV(t testing.TB, file string, flags ...string) program {
	tier.Need(t, "mpv")
	var positions func() []float64
	open := func(link string) {
		cmd := exec.Command("mpv", "--no-config", "--vo=null", "--ao=null", "--term-status-msg=position: ${=time-pos}", link+"/live/match/"+file)
		cmd.Args = append(cmd.Args, flags...)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
		positions = logged(t, cmd, "position")
	}
	return program{"mpv with " + file, open, func() float64 { return distanceOver(positions()) }}
}

func readyKodi(t testing.TB, file string, env ...string) program {
	k := kodi.Start(t, kodi.Options{Env: append(env, "DISPLAY="+xvfb.Start(t, 320, 180).Display)})
	var mu sync.Mutex // guards positions
	var positions []float64
	follow := func() {
		for backoff.Sleep(t.Context(), time.Second/4) {
			var at struct {
				Time struct{ Minutes, Seconds, Milliseconds float64 }
			}
			if k.Call("Player.GetProperties", kodi.Object{"playerid": 1, "properties": []string{"time"}}, &at) != nil {
				continue // it does not play, which counts as a stall
			}
			mu.Lock()
			positions = append(positions, 60*at.Time.Minutes+at.Time.Seconds+at.Time.Milliseconds/1000)
			mu.Unlock()
		}
	}
	open := func(link string) {
		k.Must("Player.Open", kodi.Object{"item": kodi.Object{"file": link + "/live/match/" + file}}, nil)
		var following sync.WaitGroup
		following.Go(follow)
		t.Cleanup(following.Wait)
	}
	return program{"Kodi with " + file, open, func() float64 {
		mu.Lock()
		defer mu.Unlock()
		return distanceOver(positions)
	}}
}
