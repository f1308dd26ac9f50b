package e2e

import (
	"fmt"
	"io"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/playlist"
)

const (
	// smokeBound only catches a hang.
	smokeBound = 30 * time.Second
	// smokeRate is the frames a second of every smoke story, and so the frames of a segment.
	smokeRate = 10
	// smokeAudio is a source for FFmpeg's lavfi. smokeCodecs encodes segments of one second.
	smokeAudio  = "sine=frequency=440:sample_rate=24000"
	smokeCodecs = "-threads 1 -c:v libx264 -preset ultrafast -tune zerolatency -pix_fmt yuv420p -g 10 -sc_threshold 0 -c:a aac -aac_coder fast -b:a 24k"
)

// smokeHouse builds s with segments of one second, and an origin that gives up on no upload or input however
// starved the machine is. defaults adds to channels.defaults.
func smokeHouse(t *testing.T, s site, defaults string) *house {
	t.Helper()
	tier.Need(t, "ffmpeg", "ffprobe")
	s.ingest += ", stall_timeout: 10m"
	s.origin += "encoder: {hardware: off}\nchannels: {defaults: {target_duration: 1s, hold: 5m, stall: 10m, retention: 1h, " + defaults + "}}\n"
	return s.build(t)
}

// smokeFFmpeg returns a command whose arguments are the words of options, then more.
func smokeFFmpeg(options string, more ...string) *exec.Cmd {
	return exec.Command("ffmpeg", slices.Concat(strings.Fields("-nostdin -hide_banner -nostats -v error "+options), more)...)
}

// smokeSource returns FFmpeg's options that encode a test pattern of a size, and a tone. input is for both.
func smokeSource(input, size string) string {
	return fmt.Sprintf("%s -f lavfi -i testsrc2=size=%s:rate=%d %[1]s -f lavfi -i %[4]s %[5]s ", input, size, smokeRate, smokeAudio, smokeCodecs)
}

// pushHLS returns FFmpeg's options that push the rendition "main" of a channel.
func (h *house) pushHLS(channel, kind, connections string) string {
	return fmt.Sprintf(" -f hls -hls_time 1 -hls_segment_type %s -method PUT -http_persistent %s %s/ingest/k/%s/%s/index.m3u8",
		kind, connections, h.ingest, publishKey, channel)
}

// A steppedEncoder is an FFmpeg that gets its frames from the test, so that the test decides when each segment is
// pushed, whatever the speed of the machine.
type steppedEncoder struct {
	*process
	frames io.Writer
	sent   int
}

func (h *house) steppedEncoder(channel, kind, connections string) *steppedEncoder {
	h.t.Helper()
	// It lists only its newest segment: a restarted origin would wait for older ones until hold is over.
	cmd := smokeFFmpeg(fmt.Sprintf("-probesize 32 -f rawvideo -pixel_format gray -video_size 64x36 -framerate %d -i - -f lavfi -i %s %s -hls_list_size 1",
		smokeRate, smokeAudio, smokeCodecs) + h.pushHLS(channel, kind, connections))
	frames, err := cmd.StdinPipe()
	if err != nil {
		h.t.Fatal(err)
	}
	return &steppedEncoder{process: launch(h.t, "ffmpeg pushing "+channel, cmd), frames: frames}
}

// pushUpTo has FFmpeg push its first n segments. It finishes one when the next has begun.
func (e *steppedEncoder) pushUpTo(n int) {
	e.t.Helper()
	for ; e.sent < n*smokeRate+smokeRate/2; e.sent++ {
		if _, err := e.frames.Write(slices.Repeat([]byte{byte(e.sent)}, 64*36)); err != nil {
			e.t.Fatalf("%s: %v", e.name, err)
		}
	}
}

// An auditor reloads one media playlist, and holds each version to the rulebook.
type auditor struct {
	h     *house
	url   string
	rules bench.Rulebook
	media []playlist.Segment // all that it has seen listed, without gaps
}

// await reloads the playlist until it has listed n segments of media.
func (a *auditor) await(n int) {
	t := a.h.t
	t.Helper()
	eventually(t, smokeBound, fmt.Sprintf("%d segments in %s", n, maskedText(a.url)), func() error {
		m, err := a.h.media(a.url, "")
		if err != nil {
			return err
		}
		if broken := a.rules.Check(m); len(broken) > 0 {
			t.Fatalf("%s breaks the rules: %q", maskedText(a.url), broken)
		}
		for _, s := range m.Segments {
			if !s.Gap && !slices.ContainsFunc(a.media, func(seen playlist.Segment) bool { return seen.URI == s.URI }) {
				a.media = append(a.media, s)
			}
		}
		if len(a.media) < n {
			return fmt.Errorf("there are %d", len(a.media))
		}
		return nil
	})
}

// fetch returns the bytes of a segment from the auditor's node.
func (a *auditor) fetch(s playlist.Segment) string {
	a.h.t.Helper()
	body, err := a.h.get(strings.TrimSuffix(a.url, path.Base(a.url)) + s.URI)
	if err != nil {
		a.h.t.Fatalf("%s of %s: %v", s.URI, maskedText(a.url), err)
	}
	return body
}

// smokePlayer starts an FFmpeg that decodes url from its first segment on, stops at the first error, and prints
// a line for each frame. It waits for a live playlist however long that stalls.
func smokePlayer(t *testing.T, url, options string) *process {
	t.Helper()
	return launch(t, "ffmpeg playing", smokeFFmpeg("-xerror -threads 1 -analyzeduration 500000 -live_start_index 0 -max_reload 100000 -m3u8_hold_counters 100000 -i "+
		url+" "+options+" -fps_mode passthrough -flush_packets 1 -f framecrc -"))
}

// framesOf returns how many frames of an output stream a smokePlayer has decoded.
func framesOf(player *process, stream int) int {
	return strings.Count(player.tail(4<<20), fmt.Sprintf("\n%d,", stream))
}

// decodedAll waits for the end of a smokePlayer, which must have decoded so many frames of video, and audio.
func decodedAll(t *testing.T, player *process, frames int) {
	t.Helper()
	code := player.wait(smokeBound)
	if video, audio := framesOf(player, 0), framesOf(player, 1); code != 0 || video != frames || audio == 0 {
		t.Errorf("%s: exit code %d after %d frames of video and %d of audio, want %d of video", player.name, code, video, audio, frames)
	}
}

// decodedLive is decodedAll for a playlist that gets no further segment. FFmpeg 7 and later do not end while they wait
// for one, so the player must have printed no error instead.
func decodedLive(t *testing.T, player *process, frames int) {
	t.Helper()
	eventually(t, smokeBound, "the player has decoded all", func() error {
		if video, audio := framesOf(player, 0), framesOf(player, 1); video != frames || audio == 0 {
			return fmt.Errorf("%d frames of video and %d of audio, want %d of video", video, audio, frames)
		}
		return nil
	})
	player.kill()
	if code, said := player.wait(smokeBound), noFrame.FindString(player.tail(4<<20)); code > 0 || said != "" {
		t.Errorf("%s: exit code %d: %s", player.name, code, said)
	}
}

// noFrame matches a line of a smokePlayer that is neither a frame nor of the header.
var noFrame = regexp.MustCompile(`(?m)^[^#\d\n].*`)

var meanVolume = regexp.MustCompile(`mean_volume: (\S+) dB`)

// hearsTheTone fails the test unless the first second at url has audio, and that is not silence.
func hearsTheTone(t *testing.T, url string) {
	t.Helper()
	p := launch(t, "ffmpeg listening", smokeFFmpeg("-v info -analyzeduration 500000 -live_start_index 0 -i "+url+" -map 0:a:0 -t 1 -af volumedetect -f null -"))
	code := p.wait(smokeBound)
	found := meanVolume.FindStringSubmatch(p.tail(4 << 20))
	if code != 0 || found == nil {
		t.Fatalf("FFmpeg finds no audio in %s: exit code %d", maskedText(url), code)
	}
	if dB, err := strconv.ParseFloat(found[1], 64); err != nil || dB < -40 {
		t.Errorf("the audio of %s is silent: %s", maskedText(url), found[0])
	}
}

// showsFrames waits until the page has decoded two more seconds of video. Unlike the time of the
// video element, the count of frames does not grow by a seek.
func (b *browser) showsFrames() (p playback) {
	b.t.Helper()
	from := b.playback().Frames
	eventually(b.t, smokeBound, "two seconds of video", func() error {
		p = b.playback()
		from = min(from, p.Frames)
		if p.Frames < from+2*smokeRate { // the count restarts when the page loads the stream again
			return fmt.Errorf("%+v", p)
		}
		return nil
	})
	return p
}
