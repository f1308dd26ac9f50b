package hosts

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/chromium"
	"weir/bench/fixture/kodi"
	"weir/bench/fixture/xvfb"
	"weir/bench/tier"
)

// A program is a real player among the viewers of a surge.
type program struct {
	name   string
	open   func(link string)
	played func() float64 // seconds, from any point on
}

func readyPrograms(t testing.TB) []program {
	return []program{readyChromium(t), readyVLC(t), readyMPV(t), readyKodi(t)}
}

// followPrograms fails unless each program plays on through some events, and until ctx is done. They report their position only roughly.
func followPrograms(ctx context.Context, t testing.TB, programs []program, events ...func()) {
	var from []float64
	var since []time.Time
	for _, p := range programs {
		from = append(from, p.played())
		since = append(since, time.Now())
	}
	for _, happen := range events {
		happen()
	}
	<-ctx.Done()
	for i, p := range programs {
		played := p.played() - from[i]
		passed := time.Since(since[i]).Seconds()
		t.Logf("%s has played %.1f s in %.1f s", p.name, played, passed)
		if played < passed-2 {
			t.Errorf("%s has stalled", p.name)
		}
	}
}

// timePlayed counts the seconds for which a page's video has moved. The app plays at 0.92 to fill its buffer, so the
// position alone would show that as a stall.
const timePlayed = `window.played ??= (() => {
	const played = {seconds: 0, slowest: 1, waits: 0};
	const video = document.querySelector("video");
	let [position, speed] = [video.currentTime, video.playbackRate];
	video.ontimeupdate = video.onratechange = () => {
		played.seconds += (video.currentTime - position) / speed;
		[position, speed] = [video.currentTime, video.playbackRate];
		played.slowest = Math.min(played.slowest, speed);
	};
	video.onwaiting = () => played.waits++;
	return played;
})()`

func readyChromium(t testing.TB) program {
	page := chromium.Visit(t, "about:blank")
	open := func(link string) {
		site, _, _ := strings.Cut(link, "/s/")
		for _, edge := range []string{".1:", ".2:", ".3:"} {
			page.Allow(strings.Replace(site, ".1:", edge, 1))
		}
		page.Go(link)
		page.Holds(`localStorage.getItem("weir-account")`)
		page.Go(site + "/play/live/match")
	}
	return program{"Chromium", open, func() float64 {
		page.Holds(`document.querySelector("video")?.currentTime`)
		played := chromium.Await[struct{ Seconds, Slowest, Waits float64 }](page, timePlayed)
		t.Logf("Chromium has waited %v times, and its lowest speed was %v", played.Waits, played.Slowest)
		return played.Seconds
	}}
}

// logged starts a program, and returns a function that finds the last number that it has written after a label.
func logged(t testing.TB, cmd *exec.Cmd, label string) func() float64 {
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	must(t, err)
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	tier.Launch(t, cmd)
	return func() float64 {
		text, err := os.ReadFile(out.Name())
		must(t, err)
		all := regexp.MustCompile(label+`\s*:\s*([\d.]+)`).FindAllSubmatch(text, -1)
		if len(all) == 0 {
			t.Fatalf("%v does not play: %.2000s", cmd.Args, text)
		}
		n, err := strconv.ParseFloat(string(all[len(all)-1][1]), 64)
		must(t, err)
		return n
	}
}

// vlcArguments are those of unshare, since VLC refuses to run as root.
func vlcArguments() []string {
	return []string{"--map-user=1", "--map-group=1", "vlc", "--intf=oldrc", "--rc-fake-tty", "--vout=dummy", "--aout=dummy"}
}

func readyVLC(t testing.TB) program {
	tier.Need(t, "vlc")
	cmd := exec.Command("unshare", vlcArguments()...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
	return startVLC(t, cmd)
}

func startVLC(t testing.TB, cmd *exec.Cmd) program {
	stdin, err := cmd.StdinPipe()
	must(t, err)
	frames := logged(t, cmd, "buffers played")
	tell := func(words ...any) {
		_, err := fmt.Fprintln(stdin, words...)
		must(t, err)
	}
	return program{"VLC", func(link string) { tell("add", link+"/live/match/index.ts") }, func() float64 {
		tell("stats")
		time.Sleep(300 * time.Millisecond)
		return frames() * 1024 / 48000 // of AAC
	}}
}

func readyMPV(t testing.TB) program {
	tier.Need(t, "mpv")
	var position func() float64
	open := func(link string) {
		cmd := exec.Command("mpv", "--no-config", "--vo=null", "--ao=null", "--term-status-msg=position: ${=time-pos}", link+"/live/match/ts.m3u8")
		cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
		position = logged(t, cmd, "position")
	}
	return program{"mpv", open, func() float64 { return position() }}
}

func readyKodi(t testing.TB) program {
	k := kodi.Start(t, kodi.Options{Env: []string{"DISPLAY=" + xvfb.Start(t, 320, 180).Display}})
	open := func(link string) {
		k.Must("Player.Open", kodi.Object{"item": kodi.Object{"file": link + "/live/match/index.ts"}}, nil)
	}
	return program{"Kodi", open, func() float64 {
		var at struct {
			Time struct{ Minutes, Seconds, Milliseconds float64 }
		}
		if err := k.Call("Player.GetProperties", kodi.Object{"playerid": 1, "properties": []string{"time"}}, &at); err != nil {
			t.Errorf("Kodi does not play: %v", err)
		}
		return 60*at.Time.Minutes + at.Time.Seconds + at.Time.Milliseconds/1000
	}}
}
