package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/format/timedtext"
)

// In the video of this story the brightness rises every 1.5 s, and a cue for each step says its number. So most cues
// cross a segment's end.
const subtitleStep = 1500 * time.Millisecond

// steppedInput returns FFmpeg's arguments for that video with audio, and writes its subtitles into a file.
func (h *house) steppedInput(file, label string) []string {
	text := []byte("WEBVTT\n")
	for n := range 5 * time.Minute / subtitleStep { // as long as the channel runs
		text = timedtext.Cue{Start: n * subtitleStep, End: (n + 1) * subtitleStep, Text: fmt.Sprint(label, " ", int(n))}.Append(text)
	}
	h.file(file, string(text))
	return []string{"-nostdin", "-v", "error", "-f", "lavfi", "-i", "color=size=160x90:rate=10,format=yuv420p,geq=lum='16+22*floor(T/1.5+0.01)':cb=128:cr=128",
		"-f", "lavfi", "-i", "sine=sample_rate=48000"}
}

// shows seeks to a time, and waits until the video has the step that lies so far into its period, and the cue says so.
func (j juror) shows(period float64, into time.Duration, label string) {
	j.t.Helper()
	ask[float64](j, fmt.Sprintf("(video.pause(), video.currentTime = %f)", period+into.Seconds()))
	want := fmt.Sprintf("step %d: %s %[1]d", int(into/subtitleStep), label)
	eventually(j.t, 10*time.Second, fmt.Sprintf("%s shows %q after %v", j.name, want, into), func() error {
		got := ask[string](j, `(() => {
			const c = document.createElement('canvas').getContext('2d');
			c.drawImage(video, 0, 0);
			const drawn = (cue) => player.getTTMLRenderingDiv?.().children[cue.cueID]?.textContent.trim(); // dash.js draws TTML itself
			const cues = [...video.textTracks].filter((x) => x.mode != 'disabled').flatMap((x) => [...x.cues ?? []]);
			const texts = cues.filter((x) => x.startTime <= video.currentTime && video.currentTime < x.endTime).map((x) => x.text ? x.getCueAsHTML().textContent : drawn(x));
			return video.seeking ? 'seeking' : 'step ' + Math.round(c.getImageData(8, 8, 1, 1).data[1] * 219 / 255 / 22) + ': ' + texts.join(' and ');
		})()`)
		j.finding()
		if got != want {
			return fmt.Errorf("it shows %q", got)
		}
		return nil
	})
}

// Viewers of DASH read each cue with the frames that it belongs to: in a channel before and after its encoder restarts,
// and in a video whose subtitles were added later. The steady MPD has them as TTML.
func TestDASHSubtitlesAreOnTime(t *testing.T) {
	story(t, tier.Players)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary, Config: `{public: true, origin: {encoder: {hardware: "off"}, vod: {ladder: [90p], preset: ultrafast, segment: 2s},
  channels: {news: {window: 5m, retention: 10m}}}}`})
	h, weir := &house{t: t, dir: t.TempDir()}, commandsOf(t, n)
	key := regexp.MustCompile(`(?m)^\S+$`).FindString(weir("publisher", "add", "studio", "*"))
	x264 := []string{"-c:v", "libx264", "-preset", "ultrafast", "-bf", "2", "-g", "20", "-sc_threshold", "0", "-c:a", "aac"}
	ffmpeg := func(args []string, more ...string) *process {
		return start(t, "ffmpeg", "ffmpeg", append(args, more...)...)
	}
	push := func(label, seconds string) *process {
		args := append([]string{"-re"}, h.steppedInput(label+".vtt", label)...)
		args = append(args, "-i", filepath.Join(h.dir, label+".vtt"), "-map", "0", "-map", "1", "-map", "2", "-c:s", "webvtt", "-t", seconds, "-max_interleave_delta", "500000")
		return ffmpeg(append(args, x264...), "-f", "hls", "-hls_time", "2", "-hls_segment_type", "fmp4", "-master_pl_name", "master.m3u8", "-method", "PUT",
			"-var_stream_map", "v:0,agroup:a,s:0,sgroup:subs,language:eng,name:hi a:0,agroup:a,name:en", n.Ingest+"/ingest/k/"+key+"/news/%v/index.m3u8")
	}
	first := push("first", "10")
	video := filepath.Join(h.dir, "sintel.mp4")
	ffmpeg(append(h.steppedInput("added.vtt", "added"), x264...), "-t", "10", video).wait(20 * time.Second)
	weir("vod", "add", video)
	weir("vod", "subtitles", "add", "sintel", filepath.Join(h.dir, "added.vtt"), "--as", "en")
	first.wait(20 * time.Second)
	push("second", "300")

	live := n.Viewers + "/live/news/index.mpd"
	periodStart := regexp.MustCompile(`<Period [^>]*start="PT([\d.]+)S"`)
	var periods []float64
	h.eventually(30*time.Second, "two periods", func() error {
		text, err := h.get(live)
		periods = nil
		for _, m := range periodStart.FindAllStringSubmatch(text, -1) {
			at, _ := strconv.ParseFloat(m[1], 64)
			periods = append(periods, at)
		}
		if err != nil || len(periods) != 2 || float64(time.Now().Unix())-periods[1] < 20 { // players seek no nearer than 8 s to the end
			return fmt.Errorf("%v in\n%s", err, text)
		}
		return nil
	})
	j := openJury(t)
	for _, engine := range []string{"shaka", "dashjs"} {
		watch := func(url string, labels []string, periods ...float64) {
			p := j.play(engine, url, "")
			p.playsOn(1)
			ask[bool](p, "(player.selectTextTrack ? player.selectTextTrack(player.getTextTracks()[0]) : player.setTextTrack(0), true)")
			p.until("the first cue", func(finding) bool { // Shaka loses subtitles that it is loading when the viewer seeks
				return ask[bool](p, "[...video.textTracks].some((x) => x.cues?.length > 0)")
			})
			order := slices.All(periods)
			if engine == "dashjs" { // paused, it can miss its target or its cues when it seeks into a period that it has loaded ahead
				order = slices.Backward(periods)
			}
			for i, period := range order {
				for _, into := range []time.Duration{5950, 6050, 7450, 7550, 8050} { // players cannot reach the first segments of a window
					p.shows(period, into*time.Millisecond, labels[i])
				}
			}
			p.leave()
		}
		for _, mpd := range []string{"index.mpd", "steady.mpd"} {
			watch(n.Viewers+"/live/news/"+mpd, []string{"first", "second"}, periods...)
			watch(n.Viewers+"/vod/sintel/"+mpd, []string{"added"}, 0)
		}
	}
}
