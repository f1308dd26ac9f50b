package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/tier"
)

// A jury is one Chromium in which dash.js, Shaka and hls.js play side by side.
type jury struct{ *browser }

// openJury starts a Chromium that resolves no host name. It ends with the test, or by close.
func openJury(t *testing.T, flags ...chromedp.ExecAllocatorOption) jury {
	t.Helper()
	mux := judge(t, nil, "")
	for path, file := range map[string]string{
		"/jury":     "judge-shaka/jury.html",
		"/shaka.js": "../../../ui/node_modules/shaka-player/dist/shaka-player.compiled.js",
		"/dash.js":  "judge-shaka/node_modules/dashjs/dist/modern/umd/dash.all.min.js",
	} {
		if _, err := os.Stat(file); err != nil {
			t.Fatalf("a player is not installed (make deps): %v", err)
		}
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file) })
	}
	return jury{open(t, serve(t, mux)+"/jury", append(flags, chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.*"))...)}
}

// A juror is one player of a jury.
type juror struct {
	*browser
	name string
	seat int

	restarts bool // its channel's encoder does
	mayJump  bool // its test counts the jumps as a figure
	steered  bool // it changes its pathway
}

// A finding is how a juror's playback stands.
type finding struct {
	Errors    []string
	Buffer    string // what it holds, for a failure's message
	Stalls    int
	Latency   float64 // seconds behind live
	Date      float64 // Unix seconds of the frame that it shows of a channel
	Encrypted bool    // it uses a key system
	Time      float64
	Ended     bool
	Height    int
	Frames    int // of video that it has decoded
	Audio     int // bytes that it has decoded
}

// play starts "dashjs", "shaka" or "hlsjs" on a URL. The settings are a JavaScript object without its braces.
func (j jury) play(engine, url, settings string) juror {
	j.t.Helper()
	seat := evaluate[int](j.browser, fmt.Sprintf("seat(%q, %q, {%s})", engine, url, settings))
	if strings.Contains(url, ".mpd") {
		if text, err := get(j.t.Context(), url); err == nil { // a player reports an MPD that it cannot load
			tier.ValidMPD(j.t, []byte(text))
		}
	}
	j.t.Cleanup(func() {
		if j.t.Failed() {
			manifest, err := get(context.Background(), url)
			j.t.Logf("%s is now (%v):\n%.6000s", maskedText(url), err, maskedText(manifest))
		}
	})
	return juror{browser: j.browser, name: engine + " on " + maskedText(url), seat: seat}
}

// ask returns the value of a JavaScript expression, in which player and video are the juror's.
func ask[T any](j juror, expression string) T {
	j.t.Helper()
	return evaluate[T](j.browser, fmt.Sprintf("(({player, video}) => (%s))(jurors[%d])", expression, j.seat))
}

// outwaited matches what hls.js reports, and survives, when an encoder takes longer to restart than a blocking reload may
// wait (HLSbis 6.2.5.2).
var outwaited = regexp.MustCompile(`status 503.*: (level|audioTrack)LoadError$`)

// jumped ends what hls.js reports when it jumps over a part, as it does over one that it has not loaded in time.
const jumped = "bufferSeekOverHole"

// dropped matches what hls.js reports, and survives, for a segment that arrives before the first playlist of a new pathway.
// It drops that segment, and takes its worker's empty result for the new pathway's if the playlist is there by then.
var dropped = regexp.MustCompile(`Found no media in main playlist.*fragParsingError$`)

// excuses reports whether a slow machine or a change of pathway explains an error of this player in particular.
func (j juror) excuses(e string) bool {
	return j.restarts && outwaited.MatchString(e) || j.mayJump && strings.HasSuffix(e, jumped) || j.steered && dropped.MatchString(e)
}

// finding fails the test if the player has reported an error that a slow machine does not explain.
func (j juror) finding() finding {
	j.t.Helper()
	f := evaluate[finding](j.browser, fmt.Sprintf("verdict(jurors[%d])", j.seat))
	if faults := slices.DeleteFunc(playerFaults(f.Errors), j.excuses); len(faults) > 0 {
		j.t.Fatalf("%s at %.1f s, after %d frames: %s", j.name, f.Time, f.Frames, maskedText(fmt.Sprintf("%q", faults)))
	}
	return f
}

// until waits for a finding.
func (j juror) until(what string, holds func(finding) bool) (f finding) {
	j.t.Helper()
	eventually(j.t, 15*time.Second, j.name+": "+what, func() error {
		f = j.finding()
		if !holds(f) {
			return fmt.Errorf("%+v", f)
		}
		return nil
	})
	return f
}

// playsOn waits until the player has decoded so many more frames and more audio, and its time has advanced.
func (j juror) playsOn(frames int) finding {
	j.t.Helper()
	from := j.until("the first frame", func(f finding) bool { return f.Frames > 0 })
	return j.until(fmt.Sprint(frames, " more frames"), func(f finding) bool {
		return f.Frames >= from.Frames+frames && f.Audio > from.Audio && f.Time > from.Time
	})
}

// leave stops a player that has reported no error.
func (j juror) leave() {
	j.t.Helper()
	j.finding()
	evaluate[bool](j.browser, fmt.Sprintf("(async (j) => { await j.stop(); j.video.remove(); return true; })(jurors[%d])", j.seat))
}
