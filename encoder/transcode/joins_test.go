package transcode

import (
	"bytes"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/format/cmaf"
)

// A viewer would see a jerk or hear the audio drift where two pieces meet.
func TestPiecesJoinWithEachFrameOnceAndTheAudioInTime(t *testing.T) {
	f := func(name, rate, args string, want func(int) int) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			film := transcode(t, clip(t, name, rate, args), quick())
			if seeks := slices.DeleteFunc(slices.Clone(film.plan.Pieces), func(x Piece) bool { return x.Seek == nil }); len(seeks) != 2 || film.warnings != nil {
				t.Errorf("%d pieces seek, want 2; warnings: %q", len(seeks), film.warnings)
			}
			v, group := film.watch("90p", film.audio()), int(math.Round(ratio(rate)))
			v.shows(t, rate, 6*group, want)
			v.beepsAt(t, beepAt)
			if want := []int{0, group, 2 * group, 3 * group, 4 * group, 5 * group}; !slices.Equal(v.keys(), want) {
				t.Errorf("key frames %v, want %v", v.keys(), want)
			}
			if top, low := film.read("108p/index.m3u8"), film.read("90p/index.m3u8"); top != low || strings.Count(top, "EXT-X-MAP") != 1 {
				t.Errorf("the renditions differ, or have several init segments:\n%s\n%s", top, low)
			}
		})
	}
	f("film.mkv", "24000/1001", x264+"-g 17 -c:a flac", same)
	f("late.mkv", "30000/1001", x264+"-g 17 -c:a flac -output_ts_offset 1000.0123", same)
	f("open-gops.mp4", "25/1", x264+"-x264-params open-gop=1:keyint=16:b-adapt=0:scenecut=0", same)
	f("clock-wraps.ts", "30000/1001", x264+"-x264-params open-gop=1:keyint=16:b-adapt=0:scenecut=0 -c:a ac3 -output_ts_offset 95439.5", same)
	f("dvd.vob", "25/1", "-c:v mpeg2video -b:v 1M -minrate 1M -maxrate 1M -bufsize 100k -bf 2 -g 12 -pix_fmt yuv420p -c:a mp2", same)
	// Frames 40 to 59 are missing across the first joint, and later every second one: the one before stays.
	f("varying.mp4", "25/1", x264+"-g 10 -vf select='not(between(n,40,59)+between(n,90,120)*mod(n,2))' -fps_mode vfr", func(i int) int {
		switch {
		case i >= 40 && i < 60:
			return 39
		case i >= 90 && i <= 120:
			return i &^ 1
		}
		return i
	})
}

// The tone would click wherever an encoder started anew.
func TestAudioDoesNotClickBetweenSegments(t *testing.T) {
	t.Parallel()
	s := quick()
	s.Ladder = []string{"audio"}
	film := transcode(t, clip(t, "radio.flac", "1/1", "-vn"), s)
	v := film.watch("", film.audio())
	v.beepsAt(t, beepAt)
	for i := 10000; i < 4*48000; i++ { // a sample of a sine follows from the two before it
		if d := v.audio[i] - 2*math.Cos(2*math.Pi*500/48000)*v.audio[i-1] + v.audio[i-2]; math.Abs(d) > 0.002 || i%96 == 0 && slices.Max(v.audio[i:i+96]) < 0.06 {
			t.Fatalf("a click or a hole at %.3f s", float64(i)/48000)
		}
	}
	film.has("index.m3u8", `CODECS="mp4a.40.2"`)
	film.has(film.audio()+"/index.m3u8", `(?s)^#EXTM3U[^,]*(#EXTINF:(0\.9|1\.0)\d+,\n\d.m4s\n){6}#EXT-X-ENDLIST`)
}

// A recording starts between two key frames and ends inside a frame. Its audio starts before its first frame.
func TestRecordingThatBeginsAndEndsAnywhere(t *testing.T) {
	t.Parallel()
	path := clip(t, "recording.ts", "25/1", x264+"-g 25 -sc_threshold 0 -bf 0 -c:a mp2 -muxrate 800k")
	change(t, path, func(b []byte) []byte { return b[188*200 : len(b)-188*200-77] })
	film := transcode(t, path, quick())
	v := film.watch("108p", film.audio())
	v.shows(t, "25/1", int(film.plan.Frames), func(i int) int { return 25 + i })
	v.beepsAt(t, beepAt-1)
}

func change(t testing.TB, path string, f func([]byte) []byte) {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, f(content), 0o644))
}

func TestTimestampsThatJumpLoseNothing(t *testing.T) {
	t.Parallel()
	path := clip(t, "twice.ts", "25/1", x264+"-g 25 -bf 0 -c:a mp2 -mpegts_flags initial_discontinuity")
	change(t, path, func(b []byte) []byte { return bytes.Repeat(b, 2) })
	film := transcode(t, path, quick())
	film.warns("timestamps jump")
	v := film.watch("90p", film.audio())
	numbers := make([]int, len(v.frames))
	for i, x := range v.frames {
		numbers[i] = x.number
	}
	numbers = slices.Compact(numbers)
	if len(numbers) < 299 || len(v.frames) > 305 || len(v.audio) < 11.9*48000 {
		t.Errorf("%d frames of which %d differ, and %d samples; want 300 and 12 s", len(v.frames), len(numbers), len(v.audio))
	}
}

// Broadcasters change the size of the video and the channels of the audio at a commercial break.
func TestFormatThatChangesMidwayKeepsTheTime(t *testing.T) {
	t.Parallel()
	first := clip(t, "a.ts", "25/1", x264+"-g 25 -bf 0 -t 3.2 -c:a ac3 -ac 6 -mpegts_flags initial_discontinuity -output_ts_offset 1")
	second, err := os.ReadFile(clip(t, "b.ts", "25/1", x264+"-g 25 -bf 0 -ss 3.2 -s 384x216 -c:a ac3 -ac 2 -mpegts_flags initial_discontinuity -output_ts_offset 4.2"))
	must(t, err)
	change(t, first, func(b []byte) []byte { return append(b, second...) })
	film := transcode(t, first, quick())
	v := film.watch("90p", film.audio())
	v.shows(t, "25/1", 150, func(i int) int {
		if i >= 78 && i <= 80 { // the filters lose the frames that they hold
			return v.frames[i].number
		}
		return i
	})
	if math.Abs(v.beep()-beepAt) > 0.025 { // and less than an audio frame
		t.Errorf("the beep is at %.4f s", v.beep())
	}
}

// Players stall where one of the two is missing.
func TestAudioAndVideoOfDifferentLengthsAreFilledUp(t *testing.T) {
	t.Parallel()
	film := transcode(t, clip(t, "short.mkv", "25/1", x264+"-g 10 -vf trim=start=1:end=3 -fps_mode passthrough -map 0 -map 1 -map 1 -c:a flac -filter:a:1 atrim=start=4:end=5"), quick())
	film.warns("the video ends at 0:00:03, and the audio at 0:00:06")
	v := film.watch("90p", film.plan.Tracks[3].Name)
	v.shows(t, "25/1", 150, func(i int) int { return min(74, max(25, i)) })
	v.beepsAt(t, beepAt)
	if v.audioAt > 0 {
		t.Errorf("the audio begins at %.3f s", v.audioAt)
	}
}

// The index of a file may lead to a later frame than it should.
func TestPieceThatSeeksTooFarBeginsEarlier(t *testing.T) {
	t.Parallel()
	path := clip(t, "film.mkv", "25/1", x264+"-g 25 -sc_threshold 0 -an")
	film := transcode(t, path, quick())
	n := slices.IndexFunc(film.plan.Pieces, func(x Piece) bool { return x.From == 50 })
	for _, seek := range []time.Duration{3500 * time.Millisecond, 5500 * time.Millisecond} {
		*film.plan.Pieces[n].Seek = seek
		must(t, os.RemoveAll(film.pieceDir(n)))
		must(t, EncodePiece(t.Context(), film.plan, n, Source{Path: path}, film.pieceDir(n), options(t)))
	}
	_, err := Assemble(t.Context(), film.plan, film.pieceDir, film.dir, Options{})
	must(t, err)
	v := film.watch("90p", film.audio())
	v.shows(t, "25/1", 150, same)
	film.warns("silence")
	if len(v.audio) < 6*48000 {
		t.Errorf("%d samples of silence", len(v.audio))
	}
}

func TestCopyDoesNotEncodeWhatPlayersPlay(t *testing.T) {
	f := func(name, args string, beep float64) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := clip(t, name, "24000/1001", args)
			film := transcode(t, path, Settings{Ladder: []string{"copy"}, Segment: time.Second})
			v := film.watch("108p", film.audio())
			v.shows(t, "24000/1001", 144, same)
			v.beepsAt(t, beep)
			const sum = " -map 0:v -fps_mode passthrough -f md5 pipe:1"
			was, _ := run(t, "", nil, "-i "+path+sum)
			is, _ := run(t, "", nil, "-i "+filepath.Join(film.dir, "108p/index.m3u8")+sum)
			if !bytes.Equal(was, is) || !film.plan.Tracks[1].Copied || film.warnings != nil {
				t.Errorf("the video has changed, or the audio was encoded: %+v, %q", film.plan.Tracks, film.warnings)
			}
			if init, err := cmaf.ParseInit([]byte(film.read("108p/init.mp4"))); err != nil || init.Tracks[0].Timescale != usualTimescale {
				t.Errorf("%+v, %v", init, err)
			}
			if !strings.Contains(film.read("108p/1.m4s"), "\x67\x64\x00") {
				t.Error("a segment has no sequence parameter set, which a channel of films needs")
			}
			film.has("thumbnails.vtt", "00:00:05.005 --> ")
			if independent := strings.Contains(film.read("index.m3u8"), "INDEPENDENT-SEGMENTS"); independent == strings.Contains(name, "open") {
				t.Errorf("INDEPENDENT-SEGMENTS: %v", independent)
			}
		})
	}
	f("film.mkv", x264+"-g 31 -c:a aac", beepAt)
	f("film.mp4", x264+"-g 31 -c:a aac", beepAt)
	f("open.ts", x264+"-x264-params open-gop=1:keyint=16:b-adapt=0:scenecut=0 -c:a aac", beepAt)
}

// A viewer whose player changes to a lower rendition would see frames twice, or none.
func TestEncodedRenditionsFollowTheKeyFramesOfACopiedOne(t *testing.T) {
	t.Parallel()
	s := quick()
	s.Ladder = []string{"source", "108p", "90p"}
	film := transcode(t, clip(t, "film.mp4", "24000/1001", x264+"-sc_threshold 0 -force_key_frames 0,0.5,1.25,2,2.2,3,4,4.5,5.2"), s)
	top, low := film.watch("108p", film.audio()), film.watch("90p", "")
	top.shows(t, "24000/1001", 144, same)
	top.beepsAt(t, beepAt)
	low.shows(t, "24000/1001", 144, same)
	if want := []int{0, 30, 72, 96, 125}; !film.plan.Tracks[0].Copied || !slices.Equal(low.keys(), want) {
		t.Errorf("key frames %v, want %v; warnings: %q", low.keys(), want, film.warnings)
	}
	if top, low := film.read("108p/index.m3u8"), film.read("90p/index.m3u8"); top != low {
		t.Errorf("the renditions differ:\n%s\n%s", top, low)
	}
}

func TestOtherCodecsJoinToo(t *testing.T) {
	for codec, name := range map[string]string{"hevc": "hvc1", "av1": "av01"} {
		t.Run(codec, func(t *testing.T) {
			t.Parallel()
			s := Settings{Ladder: []string{"108p: 200kbit/s"}, Codec: codec, Preset: "ultrafast", Segment: time.Second, Piece: 3 * time.Second}
			film := transcode(t, clip(t, "film.avi", "10/1", "-c:v mpeg4 -q:v 2 -bf 2 -g 6 -pix_fmt yuv420p -an"), s)
			v := film.watch("108p", "")
			v.shows(t, "10/1", 60, same)
			film.has("index.m3u8", `CODECS="`+name)
			if list := film.read("108p/index.m3u8"); strings.Count(list, "EXT-X-MAP") != 1 || strings.Count(list, "#EXTINF:1.000") != 6 {
				t.Error(list)
			}
		})
	}
}

// Another machine may have an FFmpeg that writes other parameter sets.
func TestPiecesOfAnotherEncoderGetTheirOwnInitSegment(t *testing.T) {
	t.Parallel()
	src := Source{Path: clip(t, "film.mkv", "25/1", x264+"-g 25 -an")}
	film := transcode(t, src.Path, quick())
	n := slices.IndexFunc(film.plan.Pieces, func(x Piece) bool { return x.From == 100 })
	film.plan.Settings.Preset = "ultrafast"
	must(t, os.RemoveAll(film.pieceDir(n)))
	must(t, EncodePiece(t.Context(), film.plan, n, src, film.pieceDir(n), options(t)))
	var err error
	film.warnings, err = Assemble(t.Context(), film.plan, film.pieceDir, film.dir, Options{})
	must(t, err)
	film.warns("90p changes its init segment")
	film.has("90p/index.m3u8", "3.m4s\n#EXT-X-MAP:URI=\"init-2.mp4\"\n")
	film.has("90p/init-2.mp4", "avcC")
}
