package origin

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/playlist"
)

// ffmpeg runs FFmpeg in a directory of the test's and returns the directory.
func ffmpeg(t testing.TB, args ...string) string {
	t.Helper()
	dir := t.TempDir()
	cmd := exec.Command("ffmpeg", append([]string{"-nostdin", "-hide_banner", "-v", "error"}, args...)...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg: %v\n%s", err, out)
	}
	return dir
}

func lavfi(seconds int) []string {
	return []string{"-f", "lavfi", "-i", "testsrc2=size=320x180:rate=25", "-f", "lavfi", "-i", "sine=440:sample_rate=48000",
		"-t", fmt.Sprint(seconds), "-c:v", "libx264", "-preset", "ultrafast", "-g", "50", "-keyint_min", "50", "-sc_threshold", "0", "-bf", "2",
		"-c:a", "aac"}
}

func read(t testing.TB, dir, name string) string {
	t.Helper()
	p, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(p)
}

// decodes lets FFmpeg decode a file, to which a warning is an error, and returns how many
// pictures there were.
func decodes(t testing.TB, what string, file []byte) int {
	t.Helper()
	return decodesOnly(t, what, file)
}

func decodesOnly(t testing.TB, what string, file []byte, args ...string) int {
	t.Helper()
	args = append([]string{"-v", "error", "-xerror", "-i", "pipe:0"}, args...)
	cmd := exec.Command("ffmpeg", append(args, "-f", "null", "-", "-progress", "pipe:1")...)
	cmd.Stdin = bytes.NewReader(file)
	var out, fault bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &fault
	frames := 0
	if err := cmd.Run(); err != nil || fault.Len() > 0 {
		t.Errorf("%s does not decode: %v %s", what, err, fault.String())
	}
	for line := range strings.Lines(out.String()) {
		_, _ = fmt.Sscanf(line, "frame=%d", &frames)
	}
	return frames
}

// PL-04, PL-05: an encoder whose segments are longer than the target duration loses its
// viewers nothing as long as there are key frames within: they come out in pieces, each of
// which plays by itself, and the target duration stays.
func TestASegmentTooLongIsDividedAtItsKeyFrames(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	ts := ffmpeg(t, append(lavfi(12), "-f", "hls", "-hls_time", "4", "-hls_list_size", "0", "-hls_segment_filename", "x%d.ts", "index.m3u8")...)
	mp4 := ffmpeg(t, append(lavfi(12), "-f", "mp4", "-movflags", "frag_keyframe+empty_moov+default_base_moof", "a.mp4")...)
	init, chunks := fragments(t, read(t, mp4, "a.mp4"))
	if len(chunks) != 6 {
		t.Fatalf("%d chunks", len(chunks))
	}
	f := func(name, section string, segments []string) {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Options{Defaults: Channel{TargetDuration: 2 * time.Second}})
			ext, words := ".ts", []string(nil)
			if section != "" {
				r.put("init.mp4", section)
				ext, words = ".m4s", []string{"map=init.mp4"}
			}
			for i, s := range segments {
				r.put(fmt.Sprint("x", i, ext), s)
				words = append(words, fmt.Sprint("x", i, ext, ":4.000000"))
				r.put("index.m3u8", strings.Replace(list(0, words...), "DURATION:2", "DURATION:4", 1))
			}
			m := r.media("main")
			if len(m.Segments) != 6 || m.TargetDuration != 2 || discontinuities(m) != 0 {
				t.Fatal(r.get("/live/c/main/index.m3u8").body)
			}
			var total time.Duration
			frames := 0
			for _, s := range m.Segments {
				total += s.Duration
				body := r.get("/live/c/main/" + s.URI).body
				if section != "" {
					body = section + body
				}
				n := decodes(t, s.URI, []byte(body))
				frames += n
				if n != 50 || s.Duration != 2*time.Second || s.Gap {
					t.Errorf("%s lasts %v and has %d pictures", s.URI, s.Duration, n)
				}
			}
			if total != 12*time.Second || frames != 300 {
				t.Errorf("%v, %d pictures", total, frames)
			}
			if n := r.metric("weir_origin_segments_too_long_total", "c", "split"); n != 3 {
				t.Errorf("%v segments were counted as split", n)
			}
			if n := r.metric("weir_origin_gaps_total"); n != 0 {
				t.Errorf("%v gaps", n)
			}
			r.logged("published in pieces", "channel=c", "pieces=2", "target_duration")
			if !m.IndependentSegments {
				t.Error("the pieces do not begin with key frames")
			}
			r.close()
		})
	}
	f("TS", "", []string{read(t, ts, "x0.ts"), read(t, ts, "x1.ts"), read(t, ts, "x2.ts")})
	f("fMP4", init, []string{chunks[0] + chunks[1], chunks[2] + chunks[3], chunks[4] + chunks[5]})
}

// fragments takes a fragmented file apart: its init segment, and its moof and mdat pairs.
func fragments(t testing.TB, p string) (init string, chunks []string) {
	t.Helper()
	for start, at := 0, 0; at+8 <= len(p); {
		name := p[at+4 : at+8]
		if name == "moof" && init == "" {
			init, start = p[:at], at
		}
		at += int(binary.BigEndian.Uint32([]byte(p[at:])))
		if name == "mdat" {
			chunks = append(chunks, p[start:at])
			start = at
		}
	}
	return init, chunks
}

// A segment that is too long and has one key frame has nothing to be cut at: it is published as it
// is, and the target duration with it.
func TestASegmentWithoutKeyFramesWithinStaysWhole(t *testing.T) {
	tier.Long(t)
	dir := ffmpeg(t, append(lavfi(8), "-g", "100", "-keyint_min", "100", "-f", "hls", "-hls_time", "4", "-hls_list_size", "0", "-hls_segment_filename", "x%d.ts", "index.m3u8")...)
	r := newRig(t, Options{Defaults: Channel{TargetDuration: 2 * time.Second}})
	r.put("y.ts", "G")
	r.put("x0.ts", read(t, dir, "x0.ts"))
	r.put("index.m3u8", list(0, "y.ts", "x0.ts:4.0"))
	m := r.media("main")
	if len(m.Segments) != 2 || m.Segments[0].Gap || m.Segments[1].Gap || m.TargetDuration != 6 {
		t.Error(r.get("/live/c/main/index.m3u8").body)
	}
	if n := r.metric("weir_origin_segments_too_long_total", "c", "raised"); n != 1 {
		t.Errorf("%v segments raised the target duration", n)
	}
	r.close()
}

// FFmpeg really pushes segments that are too long: viewers see short ones.
func TestFFmpegPushesSegmentsThatAreTooLong(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := newStation(t, Options{Defaults: Channel{TargetDuration: 2 * time.Second}})
	s.encode(t.Context(), 8, 1, 440, "-hls_time", "4", s.base+"/ingest/c/index.m3u8")
	s.settle()
	m := s.media("main")
	if len(m.Segments) != 4 || m.TargetDuration != 2 || discontinuities(m) != 0 {
		t.Error(s.get("/live/c/main/index.m3u8").body)
	}
	s.decode("main")
	s.decodePieces(m)
}

func (s *station) decodePieces(m *playlist.Media) {
	s.Helper()
	for _, seg := range m.Segments {
		if n := decodes(s, seg.URI, []byte(s.get("/live/c/main/"+seg.URI).body)); n != 50 {
			s.Errorf("%s has %d pictures", seg.URI, n)
		}
	}
}
