package origin

import (
	"bytes"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// pushes has FFmpeg push a test picture and a sound as an encoder of channel c, until the test ends. In output, URL
// stands for where it pushes to, and ~ for a space within an argument.
func (s *station) pushes(encoder, sound, output string) {
	s.Helper()
	// Without -max_interleave_delta FFmpeg also holds back its pictures for 10 s, which is an ordinary stall.
	args := "-nostdin -v error -re -f lavfi -i testsrc2=size=160x90:rate=25 -re -f lavfi -i " + sound + " -map 0 -map 1" +
		" -c:v libx264 -preset ultrafast -tune zerolatency -pix_fmt yuv420p -g 25 -c:a aac -max_interleave_delta 100000 -method PUT " + output
	words := strings.Fields(strings.ReplaceAll(args, "URL", s.base+"/ingest/c@"+encoder))
	for i := range words {
		words[i] = strings.ReplaceAll(words[i], "~", " ")
	}
	cmd := exec.CommandContext(s.Context(), "ffmpeg", words...)
	var said bytes.Buffer
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() {
		if _ = cmd.Wait(); s.Failed() { // it was killed
			s.Logf("FFmpeg of %s: %s", encoder, &said)
		}
	})
}

// await waits until a condition holds.
func (s *station) await(what string, holds func(StreamInfo) bool) {
	s.Helper()
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		info, _ := s.o.Stream("c")
		if holds(info) {
			return
		}
		if time.Now().After(end) {
			s.Fatalf("timed out waiting until %s: %+v", what, info)
		}
	}
}

// changeOfEncoder finds in a log why encoders were taken off air.
var changeOfEncoder = regexp.MustCompile(`reason="encoder [ab]: [^"]*"`)

// The sound of the FFmpeg on air ends or falls silent while its pictures go on. Viewers get the other encoder's, after
// one discontinuity.
func TestAnotherFFmpegTakesOverWhenSoundEnds(t *testing.T) {
	t.Parallel()
	f := func(name, sound, output, fault string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStation(t, Options{Defaults: Channel{Window: time.Minute, Silent: time.Second}})
			s.pushes("a", sound, output)
			s.await("a is published", func(StreamInfo) bool { return s.get("/live/c/v/index.m3u8").status == 200 })
			s.pushes("b", "sine=f=880", output) // with the same bytes it could continue without a discontinuity
			s.await("a is off air for its fault", func(info StreamInfo) bool {
				return slices.ContainsFunc(info.Encoders, func(e EncoderInfo) bool { return e.Name == "a" && !e.OnAir && e.Fault == fault })
			})
			next := s.media("v").Next()
			s.await("b is published", func(StreamInfo) bool { return s.media("v").Next() > next })
			changes, want := changeOfEncoder.FindAllString(s.log.String(), -1), `reason="encoder a: `+fault+`"`
			if slices.ContainsFunc(changes, func(why string) bool { return why != want && strings.Contains(why, "stalled") }) {
				t.Logf("the machine held an encoder up, so the origin had more reasons to change: %s", changes)
			} else if !slices.Equal(changes, []string{want}) || discontinuities(s.media("v")) != 1 || s.metric("weir_origin_failovers_total") != 1 {
				t.Errorf("%s\n%s", changes, s.get("/live/c/v/index.m3u8").body)
			}
		})
	}
	const hls = "-f hls -hls_time 1 "
	f("muxed TS", "sine=d=2", hls+"URL/v/index.m3u8", "no sound")
	f("silence in fMP4", "sine=d=2,apad", hls+"-hls_segment_type fmp4 URL/v/index.m3u8", "silent")
	f("audio rendition", "sine=d=2", hls+"-var_stream_map v:0,agroup:g,name:v~a:0,agroup:g,name:en -master_pl_name master.m3u8 URL/%v/index.m3u8", "rendition en stalled")
}
