package hlsinput

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/format/audio"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

func testdata(name string) []byte {
	return must(os.ReadFile("../../../internal/format/cmaf/testdata/" + name))
}

// fragmented returns an origin whose /list has files of MP4 in a row, each as an init segment and a segment.
func fragmented(files ...[]byte) *origin {
	o, text := &origin{files: map[string]string{}}, "#EXTM3U\n"
	for i, p := range files {
		at := bytes.Index(p, []byte("moof")) - 4
		o.files[fmt.Sprint("/init", i)], o.files[fmt.Sprint("/", i)] = string(p[:at]), string(p[at:])
		text += fmt.Sprintf("#EXT-X-MAP:URI=\"init%d\"\n#EXTINF:1,\n%[1]d\n", i)
	}
	o.files["/list"] = text + "#EXT-X-ENDLIST\n"
	return o
}

// FFmpeg decodes the same from the units as from the MP4, and reads the same times.
func TestSamplesOfMP4BecomeElementaryStreams(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	run := func(input []byte, command string) string {
		words := strings.Fields(command)
		cmd := exec.CommandContext(t.Context(), words[0], append([]string{"-v", "error"}, words[1:]...)...)
		cmd.Stdin, cmd.Stderr = bytes.NewReader(input), os.Stderr
		return string(must(cmd.Output()))
	}
	made := func(flags string) []byte {
		name := filepath.Join(t.TempDir(), "a.mp4")
		run(nil, "ffmpeg -f lavfi -i testsrc=s=64x64:d=1 -f lavfi -i sine=d=1 -pix_fmt yuv420p -g 10 -bf 2 "+flags+" "+name)
		return must(os.ReadFile(name))
	}
	files := map[string][]byte{
		"edit lists":       made("-output_ts_offset 3 -movflags frag_keyframe+delay_moov+default_base_moof"),
		"negative offsets": made("-an -movflags frag_keyframe+empty_moov+default_base_moof+negative_cts_offsets"),
		"implicit base":    made("-c:a libmp3lame -movflags frag_keyframe+empty_moov+omit_tfhd_offset"),
	}
	for _, name := range []string{"hevc.mp4", "ac3.mp4", "eac3.mp4"} {
		files[name] = testdata(name)
	}
	formats := map[mpegts.Coding]string{mpegts.H264: "h264", mpegts.HEVC: "hevc", mpegts.ADTS: "aac", mpegts.MPEGAudio: "mp3", mpegts.AC3: "ac3", mpegts.EAC3: "eac3"}
	for name, file := range files {
		to := &sink{}
		same(t, name, to.read(t, fragmented(file).source("/list"), time.Hour), io.EOF)
		for i, s := range to.streams[0] {
			var stream []byte
			times := strings.Fields(run(file, fmt.Sprintf("ffprobe -select_streams %d -show_entries packet=pts_time -of default=nw=1:nk=1 -", i)))
			for _, u := range to.units {
				if u.PID != s.PID {
					continue
				}
				var want float64
				must(fmt.Sscan(times[0], &want))
				// With negative composition offsets FFmpeg delays the presentation, where weir advances the decoding.
				want -= map[string]float64{"negative offsets": 0.04, "hevc.mp4": 0.08}[name]
				stream, times = append(stream, u.Data...), times[1:]
				if abs(mpegts.Since(u.PTS, int64(want*second))) > second/10000 || mpegts.Since(u.PTS, u.DTS) < 0 {
					t.Fatalf("%s, stream %d: PTS %d, DTS %d, want %g s", name, i, u.PTS, u.DTS, want)
				}
			}
			same(t, name+": missing samples", len(times), 0)
			same(t, name, run(stream, "ffmpeg -f "+formats[s.Coding]+" -i - -fps_mode passthrough -f md5 -"), run(file, fmt.Sprintf("ffmpeg -ignore_editlist 1 -i - -map 0:%d -fps_mode passthrough -f md5 -", i)))
		}
	}
}

// aac returns an MP4 with one frame of AAC.
func aac(config string, frame []byte) []byte {
	init := must(cmaf.WriteInit([]cmaf.Entry{{Name: "mp4a", Timescale: 48000, Channels: 2, Object: 0x40, Config: []byte(config)}}))
	const epoch = 1 << 47 // packagers count from 1970
	return append(init, must(cmaf.WriteFragment(1, epoch, []cmaf.Frame{{Duration: 2048, Size: uint32(len(frame)), Key: true}}, frame))...)
}

// Players need to know that audio is HE-AAC, which ADTS cannot say.
func TestAACKeepsItsConfiguration(t *testing.T) {
	for config, coding := range map[string]mpegts.Coding{"\x11\x90": mpegts.ADTS, "\x11\xb8": mpegts.ADTS, "\x2b\x11\x88\x00": mpegts.LATM, "\xeb\x09\x88\x00": mpegts.LATM} {
		frame, to := bytes.Repeat([]byte("12345"), 102), &sink{}
		same(t, "end", to.read(t, fragmented(aac(config, frame)).source("/list"), time.Hour), io.EOF)
		same(t, "coding", to.streams[0][0].Coding, coding)
		same(t, "time", to.units[0].PTS, 1<<47/8*15&clockMask)
		var got string
		must(0, new(audio.Splitter).Write(to.units[0].Data, func(p audio.Piece) { got = string(p.Config.Entry.Config) + string(p.Data) }))
		same(t, "configuration and frame", got, config+string(frame))
	}
}

func TestEachInitSegmentAppliesToItsSegments(t *testing.T) {
	to := &sink{}
	same(t, "end", to.read(t, fragmented(testdata("h264-aac.mp4"), testdata("hevc.mp4")).source("/list"), time.Hour), io.EOF)
	counts := map[mpegts.Coding]int{}
	for _, u := range to.units {
		counts[u.stream.Coding]++
	}
	same(t, "frames", fmt.Sprint(counts[mpegts.H264], counts[mpegts.ADTS], counts[mpegts.HEVC]), "10 20 10")
}

// The caller can still hand such a source to FFmpeg.
func TestWhatOnlyFFmpegReadsIsRefusedBeforeAnyUnit(t *testing.T) {
	f := func(name string, o *origin) {
		synctest.Test(t, func(t *testing.T) {
			o.lists = separate().lists
			o.files["/variant"] = "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1,RESOLUTION=2x2\nlist\n#EXT-X-STREAM-INF:BANDWIDTH=1,RESOLUTION=1x1\nv/list\n"
			o.files["/rendition"] = strings.Replace(separateIndex, "en/list", "list", 1)
			for _, address := range []string{"/list", "/variant", "/rendition"} {
				to := &sink{}
				if err := to.read(t, o.source(address), time.Minute); !errors.Is(err, ErrUnsupported) || len(to.streams) > 0 {
					t.Errorf("%s as %s: %v after %v", name, address, err, to.streams)
				}
			}
		})
	}
	for _, name := range []string{"av1.mp4", "vp9.mp4", "flac.mp4", "opus.mp4", "cenc.mp4"} {
		f(name, fragmented(testdata(name)))
	}
	f("a channel layout of its own", fragmented(aac("\x11\x80", []byte("1"))))
	f("SAMPLE-AES", &origin{files: map[string]string{"/list": "#EXTM3U\n#EXT-X-KEY:METHOD=SAMPLE-AES,URI=\"k\"\n#EXTINF:2,\n1\n"}})
}
