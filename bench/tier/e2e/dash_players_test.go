package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/load/swarm"
	"weir/bench/tier"
)

// keyPeriod is how often the keys of a keyedHouse rotate.
const keyPeriod = 10 * time.Second

// keyedHouse is a playerHouse with a store, whose token opens all titles. Its channels encode a test pattern unless
// their settings say otherwise, and its videos are encrypted by a scheme.
func keyedHouse(t *testing.T, videos string, channels ...string) *house {
	t.Helper()
	tier.Need(t, "ffmpeg")
	h := site{edges: 1, more: func(*house, int) string { return "player: {serve: true}\n" }, admin: ", token_file: admin.token", origin: fmt.Sprintf(`
store: {dir: data, keep_free: 16MiB}
encoder: {hardware: off}
drm: {rotate: %v, keys: audio-video}
vod: {preset: ultrafast, segment: 2s, ladder: [180p, 90p], encryption: %s}
channels:
  defaults: {dvr: 1h, preset: ultrafast, segment_duration: 2s, stall: 10m}
  %s
`, keyPeriod, videos, strings.Join(channels, "\n  "))}.build(t)
	h.token = h.sign("--path /live/ --path /vod/ --ttl 1h")
	return h
}

// pattern is a channel that weir encodes from a test pattern, with more settings.
func pattern(name, more string) string {
	return fmt.Sprintf(`%s: {input: ["test:160x90@10"], ladder: [90p], %s}`, name, more)
}

// operate runs a command against the origin's API.
func (h *house) operate(args ...string) string {
	h.t.Helper()
	return h.weir(append(args, "--admin", h.admin["origin"], "--admin-token", filepath.Join(h.dir, "admin.token"))...)
}

// link returns the first edge's URL of a path, with the house's token.
func (h *house) link(path string) string { return h.edges[0] + "/t/" + h.token + path }

// addTone makes a video of so many seconds.
func (h *house) addTone(name string, seconds int) {
	h.t.Helper()
	file := filepath.Join(h.dir, name+".mp4")
	plays(h.t, launch(h.t, "ffmpeg making a file", smokeFFmpeg(smokeSource(fmt.Sprint("-t ", seconds), "160x90"), file)), smokeBound, true)
	h.operate("vod", "add", file)
}

// A seating is a player and the manifest that it plays.
type seating struct{ engine, manifest, settings string }

var (
	dashjsOnDASH = seating{"dashjs", "index.mpd", ""}
	shakaOnDASH  = seating{"shaka", "index.mpd", ""}
	shakaOnHLS   = seating{"shaka", "index.m3u8", ""}
	hlsjsOnHLS   = seating{"hlsjs", "index.m3u8", ""}
)

// playAll seats players on the title or span in a directory.
func (j jury) playAll(directory string, seatings []seating) (all []juror) {
	j.t.Helper()
	for _, s := range seatings {
		all = append(all, j.play(s.engine, directory+s.manifest, s.settings))
	}
	return all
}

// reaches waits until the player shows a channel's frame of a date, and plays on from there.
func (j juror) reaches(date time.Time) finding {
	j.t.Helper()
	j.until("the frame of "+date.Format(time.TimeOnly), func(f finding) bool { return f.Date > float64(date.Unix()) })
	return j.playsOn(smokeRate)
}

// seesAll waits for the end of a video or span, of which the player must have decoded so many frames. It then leaves.
func (j juror) seesAll(frames int) {
	j.t.Helper()
	if f := j.until("the end", func(f finding) bool { return f.Ended }); f.Frames < frames || f.Audio == 0 {
		j.t.Errorf("%s ended after %d frames and %d bytes of audio, want %d frames", j.name, f.Frames, f.Audio, frames)
	}
	j.leave()
}

// Players of others watch a channel through an edge with a token, while its encoder restarts and its keys rotate. They
// then watch that again as catch-up, and a video. The origin sends each segment once, for HLS and DASH together.
func TestPlayersWatchLiveCatchUpAndAVideo(t *testing.T) {
	story(t, tier.Players)
	for scheme, seatings := range map[string][]seating{
		"none":      {dashjsOnDASH, shakaOnDASH, hlsjsOnHLS},
		"cbcs":      {dashjsOnDASH, shakaOnDASH, hlsjsOnHLS, shakaOnHLS},
		"cenc":      {dashjsOnDASH, shakaOnDASH, hlsjsOnHLS},
		"aes-128":   {hlsjsOnHLS, shakaOnHLS},
		"cbcs-cenc": {dashjsOnDASH, hlsjsOnHLS},
	} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			h := keyedHouse(t, scheme, pattern("news", "low_latency: false, encryption: "+scheme))
			h.addTone("tone", 5)
			h.awaitListed("news", 3)
			j := openJury(t)
			live := j.playAll(h.link("/live/news/"), seatings)
			for _, p := range live {
				if f := p.playsOn(smokeRate); f.Encrypted != strings.HasPrefix(scheme, "c") {
					t.Errorf("%s uses a key system: %v", p.name, f.Encrypted)
				}
			}

			from := time.Now().Add(-4 * time.Second)
			for i := range live {
				live[i].restarts = true
			}
			h.operate("channel", "stop", "news")
			h.operate("channel", "start", "news")
			h.eventually(smokeBound, "the restart", func() error {
				if h.metric("origin", "weir_origin_segments_filled_total") == 0 {
					return errNotYet
				}
				return nil
			})
			until := time.Now().Truncate(keyPeriod).Add(keyPeriod + 4*time.Second)
			for _, p := range live {
				p.reaches(until)
			}
			for _, p := range live {
				p.leave()
			}

			span := fmt.Sprintf("/live/news/@%d-%d/", from.Unix(), until.Unix())
			listed, err := h.media(h.link(span), "90p/index.m3u8")
			if err != nil {
				t.Fatal(err)
			}
			frames := 0
			for _, s := range listed.Segments {
				if s.Discontinuity {
					t.Errorf("the restart has left a discontinuity before %s", s.URI)
				}
				if !s.Gap {
					frames += int(s.Duration.Seconds() * smokeRate)
				}
			}
			onSpan := slices.Clone(seatings)
			if i := slices.Index(onSpan, shakaOnHLS); i >= 0 {
				onSpan[i].settings = shakaForSpans // see TestShakaEndsASpanInHLSOnlyIfItIgnoresUnevenDates
			}
			recorded := j.playAll(h.link(span), onSpan)
			for _, p := range recorded {
				ask[int](p, "video.defaultPlaybackRate = video.playbackRate = 2")
			}
			for _, p := range recorded {
				p.seesAll(frames - smokeRate) // players cut what overlaps at a discontinuity
			}
			sent, published := h.metric("origin", `weir_origin_answers_total{code_class="2xx",kind="segment"}`), h.metric("origin", "weir_origin_segments_total")
			if scheme == "cbcs-cenc" { // each format has its own
				published *= 2
			}
			if sent == 0 || sent > published {
				t.Errorf("the origin published %v segments, and sent %v", published, sent)
			}

			for _, p := range j.playAll(h.link("/vod/tone/"), seatings) {
				p.seesAll(5 * smokeRate)
			}
			h.neverCounted(t, "e1", "weir_http_panics_total")
			if r := send(t, http.MethodGet, h.edges[0]+"/live/news/index.mpd", nil); r.status != http.StatusForbidden {
				t.Errorf("the MPD without a token: %d", r.status)
			}
		})
	}
}

// hls.js and Shaka play the parts of encrypted channels, across a rotation of the keys.
func TestPlayersDecryptParts(t *testing.T) {
	story(t, tier.Players, tier.Timing)
	h := keyedHouse(t, "none", pattern("cbcs", "encryption: cbcs"), pattern("aes", "encryption: aes-128"))
	h.awaitListed("cbcs", 3)
	h.awaitListed("aes", 3)
	j := openJury(t)
	low := []seating{hlsjsOnHLS, {"shaka", "index.m3u8", "streaming: {lowLatencyMode: true}, manifest: {hls: {sequenceMode: true, ignoreManifestProgramDateTime: true}}"}}
	// The players take turns at each channel. A Shaka that a busy machine has delayed would otherwise get the cached
	// responses to the blocking reloads of hls.js, one part after the other, and never reach the live edge again.
	for _, channels := range [][]string{{"cbcs", "aes"}, {"aes", "cbcs"}} {
		evaluate[bool](j.browser, "(performance.clearResourceTimings(), performance.setResourceTimingBufferSize(1e4), true)")
		var all []juror
		for i, s := range low {
			p := j.play(s.engine, h.link("/live/"+channels[i]+"/"+s.manifest), s.settings)
			p.mayJump = true
			p.playsOn(1)
			all = append(all, p)
		}
		for i, p := range all {
			marks := `new Set(performance.getEntriesByType('resource').flatMap((r) => /live.` + channels[i] + `.90p.*\.p\d+\.(.+)\.m4s/.exec(r.name)?.[1] ?? [])).size`
			p.until("parts under two keys", func(finding) bool { return ask[int](p, marks) > 1 })
		}
		from := []finding{all[0].finding(), all[1].finding()}
		for i, p := range all {
			last := p.until("more than it had loaded under the first key", func(f finding) bool {
				return f.Frames > from[i].Frames+4*smokeRate && f.Audio > from[i].Audio
			})
			if low[i].engine == "hlsjs" {
				tier.AtMost(t, "jumps of hls.js in "+channels[i], strings.Count(fmt.Sprint(last.Errors), jumped), 0)
			}
			p.leave()
		}
	}
	if sent, published := h.metric("origin", `weir_origin_answers_total{code_class="2xx",kind="part"}`), h.metric("origin", "weir_origin_parts_total"); sent == 0 || sent > published {
		t.Errorf("the origin published %v parts, and sent %v", published, sent)
	}
}

// weir bench viewers watches encrypted titles through an edge as players do, with a token for each viewer.
func TestBenchViewersWatchDASHAndRequestKeys(t *testing.T) {
	story(t, tier.Players)
	h := keyedHouse(t, "cenc", pattern("news", "encryption: cbcs"))
	h.addTone("tone", 5)
	h.awaitListed("news", 3)
	delivered := func() float64 {
		const keys = `weir_edge_requests_total{code_class="2xx",kind="other",outcome=`
		return h.metric("e1", keys+`"hit"`) + h.metric("e1", keys+`"miss"`)
	}
	for _, c := range [][2]string{{"/live/news/index.mpd"}, {"/live/news/index.mpd", "--low-latency"}, {"/live/news/index.m3u8"}, {"/vod/tone/index.mpd"}, {"/vod/tone/index.m3u8"}} {
		before := delivered()
		// A busy machine may cause stalls, and with them the exit code 1.
		out, _ := exec.CommandContext(t.Context(), weirBinary, strings.Fields("bench viewers --count 3 --ramp 0s --for 4s --json --key "+
			filepath.Join(h.dir, "k1.pem")+" "+c[1]+" "+h.edges[0]+c[0])...).Output()
		var r swarm.Result
		if err := json.Unmarshal(out, &r); err != nil || r.Started != 3 || r.Seconds == 0 || len(r.Failures)+len(r.Broken)+len(r.GaveUp) > 0 {
			t.Errorf("%s: %v: %.1500s", c, err, out)
		}
		if keys := delivered() - before; keys < 6 {
			t.Errorf("%s: three viewers received %v keys for video and audio", c, keys)
		}
	}
}

// dash.js and Shaka play a schedule from one video into the other and back, with the token in the query. One of the
// videos is protected, and so the channel is.
func TestDASHPlayersWatchASchedule(t *testing.T) {
	story(t, tier.Players)
	h := keyedHouse(t, "none", "tv: {}", "pay: {}")
	readyMade(t, filepath.Join(h.dir, "red"), "color=red:s=320x180:r=10:d=4", "320x180")
	readyMade(t, filepath.Join(h.dir, "blue"), "color=blue:s=256x144:r=15:d=3.8", "256x144")
	h.operate("vod", "add", filepath.Join(h.dir, "red"))
	h.operate("vod", "add", filepath.Join(h.dir, "blue"))
	h.reload(t, "origin", "tv: {}\n  pay: {}", "tv: {schedule: [red, blue]}\n  pay: {schedule: [red, blue], encryption: cbcs}")
	j := openJury(t)
	var all []juror
	for _, channel := range []string{"tv", "pay"} {
		h.awaitListed(channel, 3)
		for _, engine := range []string{"dashjs", "shaka"} {
			all = append(all, j.play(engine, h.edges[0]+"/live/"+channel+"/index.mpd?token="+h.token, ""))
		}
	}
	for _, p := range all {
		ask[int](p, `(video.heights = [], video.addEventListener('resize', () => video.heights.push(video.videoHeight)), 0)`)
	}
	for _, p := range all {
		p.until("both videos in turn", func(finding) bool { return ask[bool](p, `/180.*144.*180|144.*180.*144/.test(video.heights)`) })
		p.playsOn(smokeRate)
	}
}
