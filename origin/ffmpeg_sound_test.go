package origin

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/playlist"
)

// soundArgs returns the arguments by which FFmpeg makes HLS of a test picture and a sound; pace stands before each
// input. In output, URL stands for to, and ~ for a space within an argument.
func soundArgs(pace, sound, output, to string) []string {
	// Without -max_interleave_delta FFmpeg also holds back its pictures for 10 s, which is an ordinary stall.
	words := strings.Fields(pace + " -f lavfi -i testsrc2=size=160x90:rate=25 " + pace + " -f lavfi -i " + sound + " -map 0 -map 1" +
		" -c:v libx264 -preset ultrafast -tune zerolatency -pix_fmt yuv420p -g 25 -c:a aac -max_interleave_delta 100000 -f hls -hls_time 1 " + output)
	for i := range words {
		words[i] = strings.NewReplacer("~", " ", "URL", to).Replace(words[i])
	}
	return words
}

// pushes has FFmpeg push a test picture and a sound as an encoder of channel c, until the test ends.
func (s *station) pushes(encoder, sound, output string) {
	s.Helper()
	args := soundArgs("-re", sound, "-method PUT "+output, s.base+"/ingest/c@"+encoder)
	cmd := exec.CommandContext(s.Context(), "ffmpeg", append([]string{"-nostdin", "-v", "error"}, args...)...)
	var said bytes.Buffer
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() {
		_ = cmd.Wait()
		if s.Failed() { // it was killed
			s.Logf("FFmpeg of %s: %s", encoder, &said)
		}
	})
}

// await waits until a condition holds.
func (s *station) await(what string, holds func(StreamInfo) bool) {
	s.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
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

// lostSounds are the ways in which the sound of an FFmpeg ends while its pictures go on, and the faults that they are.
var lostSounds = []struct{ name, sound, output, fault string }{
	{"muxed TS", "sine=d=2", "URL/v/index.m3u8", "no sound"},
	{"silence in fMP4", "sine=d=2,apad", "-hls_segment_type fmp4 URL/v/index.m3u8", "silent"},
	{"audio rendition", "sine=d=2", "-var_stream_map v:0,agroup:g,name:v~a:0,agroup:g,name:en -master_pl_name master.m3u8 URL/%v/index.m3u8", "rendition en stalled"},
}

// The sound of the FFmpeg on air ends or falls silent while its pictures go on. Viewers get the other encoder's.
// An FFmpeg that the machine holds up has stalled too, so further changes are figures here; the next test counts them.
func TestAnotherFFmpegTakesOverWhenSoundEnds(t *testing.T) {
	tier.In(t, tier.Timing)
	tier.Long(t)
	t.Parallel()
	for _, c := range lostSounds {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newStation(t, Options{Defaults: Channel{Window: time.Minute, Silent: time.Second}})
			s.pushes("a", c.sound, c.output)
			s.await("a is published", func(StreamInfo) bool { return s.get("/live/c/v/index.m3u8").status == 200 })
			s.pushes("b", "sine=f=880", c.output) // with the same bytes it could continue without a discontinuity
			s.await("a is off air for its fault", func(info StreamInfo) bool {
				return slices.ContainsFunc(info.Encoders, func(e EncoderInfo) bool { return e.Name == "a" && !e.OnAir && e.Fault == c.fault })
			})
			next := s.media("v").Next()
			s.await("b is published", func(StreamInfo) bool { return s.media("v").Next() > next })
			tier.AtMost(t, c.name+": failovers", s.metric("weir_origin_failovers_total"), 1)
			tier.AtMost(t, c.name+": discontinuities", discontinuities(s.media("v")), 1)
		})
	}
}

// The same with what FFmpeg has written beforehand, pushed on time: the encoder changes once, for that reason, and
// viewers get one discontinuity.
func TestSoundThatEndsCostsOneDiscontinuity(t *testing.T) {
	tier.Long(t)
	const seconds = 8
	for _, c := range lostSounds {
		t.Run(c.name, func(t *testing.T) {
			write := func(sound string) string {
				dir := t.TempDir()
				if err := os.Mkdir(filepath.Join(dir, "v"), 0o700); err != nil {
					t.Fatal(err)
				}
				ffmpeg(t, soundArgs("", sound, fmt.Sprint("-t ", seconds, " -hls_list_size 0 ", c.output), dir)...)
				return dir
			}
			a, b := write(c.sound), write("sine=f=880")
			underClock(t, Options{Defaults: Channel{Window: time.Minute, Silent: time.Second}}, func(r *rig) {
				for n := range seconds {
					r.replay("a", a, n)
					time.Sleep(300 * time.Millisecond)
					r.replay("b", b, n)
					time.Sleep(700 * time.Millisecond)
				}
				changes, m := changeOfEncoder.FindAllString(r.log.String(), -1), r.media("v")
				if !slices.Equal(changes, []string{`reason="encoder a: ` + c.fault + `"`}) || r.metric("weir_origin_failovers_total") != 1 ||
					discontinuities(m) != 1 || m.Segments[len(m.Segments)-1].Discontinuity {
					r.Errorf("%s\n%s", changes, r.get("/live/c/v/index.m3u8").body)
				}
			})
		})
	}
}

// replay pushes segment n of each rendition that FFmpeg wrote into dir, and the playlist that ends with it.
func (r *rig) replay(encoder, dir string, n int) {
	r.Helper()
	put := func(path, body string) {
		if _, err := r.send("PUT", "/ingest/c@"+encoder+"/"+path, strings.NewReader(body)); err != nil {
			r.Errorf("PUT %s: %v", path, err)
		}
	}
	for _, pattern := range []string{"master.m3u8", "*/init*.mp4"} {
		if files, _ := fs.Glob(os.DirFS(dir), pattern); n == 0 && len(files) > 0 {
			put(files[0], read(r.T, dir, files[0]))
		}
	}
	lists, _ := fs.Glob(os.DirFS(dir), "*/index.m3u8")
	for _, list := range lists {
		text := read(r.T, dir, list)
		m, err := playlist.ParseMedia([]byte(text))
		if err != nil {
			r.Fatal(err)
		}
		if n < len(m.Segments) {
			uri := m.Segments[n].URI
			path := filepath.Join(filepath.Dir(list), uri)
			put(path, read(r.T, dir, path))
			put(list, text[:strings.Index(text, uri)]+uri+"\n")
		}
	}
}
