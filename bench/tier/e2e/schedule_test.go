package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// Two origins that know nothing of each other air a red and a blue film, which differ in size, frame rate and ladder.
// Viewers with a token for the channel alone watch through an edge, from one film into the next and while the origin
// that served them is killed. The restarted origin lists what the other does.
func TestAScheduledChannelPlaysFromFilmToFilm(t *testing.T) {
	story(t, tier.Origin, tier.Timing)
	tier.Need(t, "ffmpeg")
	h := &house{t: t, dir: t.TempDir(), admin: map[string]string{}, nodes: map[string]*process{}}
	h.file("admin.token", "e2e-admin-token-0123456789\n")
	h.weir("token", "keygen", "--alg", "ES256", "--id", "k1", "--out", filepath.Join(h.dir, "k1"))
	h.token = strings.TrimSpace(h.weir("token", "sign", "--key", filepath.Join(h.dir, "k1.pem"), "--alg", "ES256", "--id", "k1", "--path", "/live/tv/", "--ttl", "1h"))
	readyMade(t, filepath.Join(h.dir, "red"), "color=red:r=25:d=4", "320x180", "160x90")
	readyMade(t, filepath.Join(h.dir, "blue"), "color=blue:r=30:d=3.8", "256x144")
	port := testport.Loopback(t, 8)
	var origins, ingests []string
	operate := func(node string, args ...string) string {
		return h.weir(append(args, "--admin", h.admin[node], "--admin-token", filepath.Join(h.dir, "admin.token"))...)
	}
	run := func(kind, name string) {
		h.run(name, kind, "--config", filepath.Join(h.dir, name+".yaml"))
		h.eventually(20*time.Second, name+" ready", func() error { _, err := h.get(h.admin[name] + "/-/ready"); return err })
	}
	for _, name := range []string{"o1", "o2"} {
		view, ingest, admin := port(), port(), port()
		origins, ingests, h.admin[name] = append(origins, "http://"+view), append(ingests, "http://"+ingest), "http://"+admin
		h.file(name+".yaml", fmt.Sprintf("listen: %s\ningest: {listen: %s}\nadmin: {listen: %s, token_file: admin.token}\nstore: {dir: %s, keep_free: 64MiB}\n"+
			"channels:\n  tv: {segment_duration: 2s, dvr: 1h}\n", view, ingest, admin, name))
		run("origin", name)
		operate(name, "vod", "add", filepath.Join(h.dir, "red"))
		operate(name, "vod", "add", filepath.Join(h.dir, "blue"))
		text, err := os.ReadFile(filepath.Join(h.dir, name+".yaml"))
		if err != nil {
			t.Fatal(err)
		}
		h.file(name+".yaml", strings.Replace(string(text), "tv: {", "tv: {schedule: [red, blue, absent], ", 1))
		if err := h.nodes[name].cmd.Process.Signal(syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
	}
	inStep := func() {
		h.eventually(20*time.Second, "the origins list the same", func() error {
			a, err := h.get(origins[0] + "/live/tv/320x180/index.m3u8")
			if b, _ := h.get(origins[1] + "/live/tv/320x180/index.m3u8"); err == nil && a != b {
				return fmt.Errorf("one has\n%s\nthe other\n%s", a, b)
			}
			return err
		})
	}
	inStep()
	view, admin := port(), port()
	h.edges, h.admin["edge"] = []string{"http://" + view}, "http://"+admin
	h.file("edge.yaml", fmt.Sprintf("listen: %s\norigins: [%s]\ntokens: {keys: [{id: k1, alg: ES256, file: k1.pub.pem}]}\nadmin: {listen: %s}\n", view, strings.Join(origins, ", "), admin)+patientFetch())
	run("edge", "edge")
	url, began := h.url(0, "tv"), time.Now().Truncate(time.Second)

	b := openPlayers(t)
	w := watch(t, url)
	frames := filepath.Join(h.dir, "frames")
	ffmpeg := start(t, "ffmpeg playing", "ffmpeg", "-nostdin", "-v", "error", "-xerror", "-i", url, "-t", "9", "-map", "0:v:0", "-vf", "scale=1:1", "-fps_mode", "passthrough",
		"-enc_time_base", "1:1000",
		"-pix_fmt", "rgb24", "-f", "rawvideo", frames, "-t", "9", "-map", "0:a:0", "-f", "null", "-")
	b.playAcrossDiscontinuities(url)
	b.seesFilmsChange(1)
	victim := "o1"
	if served := `weir_playout_responses_total{code="200",kind="segment"}`; h.metric("o2", served) > h.metric("o1", served) {
		victim = "o2"
	}
	h.nodes[victim].kill()
	judgeFilmChanges(t, b.seesFilmsChange(2))
	b.close()
	run("origin", victim)
	inStep()
	plays(t, ffmpeg, 30*time.Second, true)
	// Nine seconds have a whole round of 100 red and 114 blue frames.
	pixels, err := os.ReadFile(frames)
	var red, blue int
	for i := 0; i+2 < len(pixels); i += 3 {
		red, blue = red+int(pixels[i]/200), blue+int(pixels[i+2]/200)
	}
	if err != nil || red < 95 || blue < 109 || red+blue != len(pixels)/3 || red+blue > 255 {
		t.Errorf("FFmpeg showed %d red and %d blue frames of %d: %v", red, blue, len(pixels)/3, err)
	}
	w.verdict(t)
	w.lacks(t, "#EXT-X-GAP")

	span := "@" + strconv.FormatInt(began.Unix(), 10) + "-" + strconv.FormatInt(began.Unix()+5, 10)
	h.eventually(20*time.Second, "catch-up", func() error { _, err := h.get(h.url(0, "tv/"+span)); return err })
	plays(t, start(t, "ffmpeg catching up", "ffmpeg", "-nostdin", "-v", "error", "-xerror", "-i", h.url(0, "tv/"+span),
		"-enc_time_base:v", "1:1000", "-f", "null", "-"), 30*time.Second, true)
	if _, err := h.get(h.edges[0] + "/t/" + h.token + "/vod/red/index.m3u8"); err == nil || !strings.Contains(err.Error(), "403") {
		t.Errorf("the channel's token and a film: %v", err)
	}
	push, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, ingests[0]+"/ingest/tv/index.m3u8", strings.NewReader("#EXTM3U\n"))
	if resp, err := http.DefaultClient.Do(push); err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusConflict {
		t.Errorf("an encoder pushed to the channel: %v, %v", resp, err)
	}
	ready, _ := h.get(h.admin["o1"] + "/-/ready")
	guide, _ := h.get(origins[0] + "/guide.xml")
	for want, got := range map[string]string{`tv +scheduled .* (red, then blue|blue, then red) at`: operate("o1", "channel", "list"),
		`(?s)on air +(red|blue) until .*next .*warning +absent is left out`: operate("o1", "channel", "show", "tv"),
		`channels.tv.schedule: absent is left out`:                          ready, `channel="tv.weir"><title>blue`: guide} {
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%.2000s\ndoes not match %s", got, want)
		}
	}
}

// readyMade makes a folder of HLS as FFmpeg writes it: fragmented MP4 of a second, with B-frames and edit lists,
// and the audio apart.
func readyMade(t *testing.T, dir, picture string, sizes ...string) {
	t.Helper()
	args := []string{"-nostdin", "-v", "error", "-f", "lavfi", "-i", picture, "-f", "lavfi", "-i", "sine=r=48000", "-shortest", "-map", "1:a", "-c:a", "aac"}
	streams := "a:0,agroup:sound,language:en,default:yes"
	for i, size := range sizes {
		args = append(args, "-map", "0:v", fmt.Sprint("-s:v:", i), size, fmt.Sprint("-b:v:", i), fmt.Sprint(200/(i+1), "k"))
		streams += fmt.Sprintf(" v:%d,agroup:sound", i)
	}
	args = append(args, "-c:v", "libx264", "-preset", "superfast", "-force_key_frames", "expr:gte(t,n_forced)", "-f", "hls", "-hls_time", "1", "-hls_playlist_type", "vod",
		"-hls_segment_type", "fmp4", "-var_stream_map", streams, "-master_pl_name", "index.m3u8", filepath.Join(dir, "%v", "index.m3u8"))
	plays(t, start(t, "ffmpeg making a film", "ffmpeg", args...), 30*time.Second, false)
}

// seesFilmsChange waits until both players of film.html have gone from one film to the other so many more times, or
// have failed, and returns what they say of all their playback.
func (b *browser) seesFilmsChange(times int) (viewers []filmViewer) {
	b.t.Helper()
	var before []int
	eventually(b.t, 30*time.Second, "both players show the changes of film", func() (err error) {
		if viewers, err = chromedp.Run(b.ctx, chromedp.Evaluate[[]filmViewer](`viewers.map(v => v())`)); err != nil {
			return err
		}
		for i, v := range viewers {
			isBlue := func(width int) bool { return width == 256 }
			changes := max(0, len(slices.CompactFunc(slices.Clone(v.Widths), func(a, b int) bool { return isBlue(a) == isBlue(b) }))-1)
			if len(before) == i {
				before = append(before, changes)
			}
			if changes < before[i]+times && !v.Failed {
				err = fmt.Errorf("%+v", viewers)
			}
		}
		return err
	})
	return viewers
}

// judgeFilmChanges fails the test if a player met a hole, jumped or failed. Running dry for two seconds is a figure.
func judgeFilmChanges(t *testing.T, viewers []filmViewer) {
	t.Helper()
	// hls.js aborts its own requests when it changes variant. A player that waits with media in its buffer waits
	// for the processor. Chromium's own begins three segments before the end and reloads after two, which leaves
	// a busy machine less than a second.
	harmless := regexp.MustCompile(`^aborted|with media in its buffer|^stalled for [01]\.`)
	for i, v := range viewers {
		player := []string{"Chromium's own player", "hls.js"}[i]
		t.Logf("%s: %d frames in %.1f s, %q", player, v.Frames, v.Time, v.Amiss)
		hiccups, faults := v.sorted()
		tier.AtMost(t, player+": long stalls", len(slices.DeleteFunc(hiccups, harmless.MatchString)), 0)
		if len(faults) > 0 {
			t.Errorf("%s: %q", player, faults)
		}
	}
}
