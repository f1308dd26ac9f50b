package muxed_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/mpegts/streamtest"
	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/output/playback"
	"weir/origin/internal/response"
)

// A folder is a title that FFmpeg has written.
type folder struct {
	dir      string
	memo     media.Memo
	read     atomic.Int64 // segments
	rendered atomic.Int64 // chunks
}

func (f *folder) Inc() { f.rendered.Add(1) }

var aMinute = media.Caching{Life: media.Lifetime{All: "max-age=60"}}

func (f *folder) Describe(context.Context) (*media.Presentation, media.Caching, error) {
	text, _ := os.ReadFile(filepath.Join(f.dir, hls.Index))
	p, err := hls.ParsePresentation(text)
	return p, aMinute, err
}

func (f *folder) List(_ context.Context, track string, _ media.Query) (l *media.Listing, _ media.Caching, err error) {
	l = media.Once(&f.memo, track, func() *media.Listing {
		text, _ := os.ReadFile(filepath.Join(f.dir, track, hls.Index))
		l, err = hls.ParseListing(track, text)
		return l
	})
	return l, aMinute, err
}

func (f *folder) Open(_ context.Context, track, name string) (media.File, error) {
	p, err := os.ReadFile(filepath.Join(f.dir, track, name))
	if err != nil {
		return media.File{}, response.NoFile(name, 0)
	}
	return media.File{Header: response.MediaHeader("video/mp4", "1"), Left: time.Hour, Body: &response.Piecewise{Size: int64(len(p)),
		ReadAt: func(_ context.Context, into []byte, off int64) (int, error) {
			if off == 0 && !strings.HasPrefix(name, "init") {
				f.read.Add(1)
			}
			return copy(into, p[off:]), nil
		}}}, nil
}

// viewers returns the handler of an origin that has the folder as /vod/sintel.
func (f *folder) viewers() web.Handler {
	return new(progressive.Group).Viewers(&playback.Mount{Renderings: f, Count: func(response.Kind, int, error) {},
		Find: func(_ context.Context, _, _, rest string) (media.Source, string, error) { return f, rest, nil }})
}

func (f *folder) edit(t *testing.T, file string, change func(string) string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(f.dir, file))
	if err != nil || os.WriteFile(filepath.Join(f.dir, file), []byte(change(string(text))), 0o600) != nil {
		t.Fatalf("edit %s: %v", file, err)
	}
}

// joinFirstSegments makes one segment of the first two of a track.
func (f *folder) joinFirstSegments(t *testing.T, track string) {
	t.Helper()
	var second string
	f.edit(t, track+"/index1.m4s", func(text string) string { second = text; return "" })
	f.edit(t, track+"/index0.m4s", func(text string) string { return text + second })
	f.edit(t, track+"/index.m3u8", func(text string) string {
		return strings.Replace(text, "1.000000,\nindex0.m4s\n#EXTINF:1.000000,\nindex1.m4s", "2,\nindex0.m4s", 1)
	})
}

func run(t testing.TB, dir, command string) string {
	t.Helper()
	args := strings.Fields(command)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "␣", " ")
	}
	var said bytes.Buffer
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir, cmd.Stderr = dir, &said
	out, err := cmd.Output()
	if err != nil || said.Len() > 0 {
		t.Fatalf("%s: %v\n%s", command, err, &said)
	}
	return string(out)
}

const (
	h264     = " -map 0:v -c:v libx264 -preset superfast -g 10 -sc_threshold 0"
	mp4      = " -hls_segment_type fmp4"
	together = " -var_stream_map v:0,a:0"
	apart    = " -var_stream_map v:0,agroup:x␣a:0,agroup:x,language:de"
)

// encode makes four seconds, with 40 frames of video, in segments of a second.
func encode(t testing.TB, options string) *folder {
	t.Helper()
	f := &folder{dir: t.TempDir()}
	run(t, f.dir, "ffmpeg -nostdin -v error -f lavfi -i testsrc2=s=160x90:r=10:d=4 -f lavfi -i sine=r=48000:d=4 -hls_time 1 -hls_playlist_type vod -master_pl_name index.m3u8 "+
		options+" -f hls %v/index.m3u8")
	return f
}

func get(t testing.TB, h web.Handler, file string, fields ...string) (*web.Response, []byte) {
	t.Helper()
	resp, err := h.Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: "/vod/sintel/" + file, Header: web.NewHeader(fields...)})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Close()
	p, err := web.ReadAll(t.Context(), resp.Body, 64<<20)
	if err != nil {
		t.Fatal(err)
	}
	return resp, p
}

// play has FFmpeg decode all of a file without a warning. It returns the streams, and the times of the frames of video and of
// the first audio in milliseconds.
func play(t *testing.T, p []byte, options string) (streams string, times [2][]int) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "file"), p, 0o600); err != nil {
		t.Fatal(err)
	}
	lines := strings.Fields(run(t, dir, "ffprobe -v error -show_entries stream=codec_name:stream_tags=language -of csv=p=0 file"))
	if p[0] == 0x47 { // they are listed in their programme too
		lines = lines[len(lines)/2:]
	}
	out := run(t, dir, "ffmpeg -nostdin -v warning -xerror "+options+" -i file -map 0:v? -map 0:a -fps_mode passthrough -enc_time_base:v 1:1000 -f framecrc -")
	hasVideo := strings.Contains(out, "#media_type 0: video")
	for _, m := range regexp.MustCompile(`(?m)^([01]), +-?\d+, +(-?\d+),`).FindAllStringSubmatch(out, -1) {
		if at, _ := strconv.Atoi(m[2]); hasVideo && m[1] == "0" {
			times[0] = append(times[0], at)
		} else {
			times[1] = append(times[1], at/48)
		}
	}
	return strings.NewReplacer(",und", "", ", ", " ").Replace(strings.Join(lines, " ") + " "), times
}

// Whatever the segments are, viewers get all frames at their times, with audio in sync and named by its language.
func TestEveryKindOfSegmentBecomesAStreamAndAFile(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		options, streams string
		noFile           bool
	}{
		"two languages":            {h264 + " -map 1:a -map 1:a -c:a aac" + mp4 + apart + "␣a:1,agroup:x,language:fra,default:yes", "h264 aac,fra aac,deu ", false},
		"HEVC and AC-3":            {" -map 0:v -c:v libx265 -preset ultrafast -x265-params keyint=10:min-keyint=10:log-level=none -map 1:a -c:a ac3" + mp4 + together, "hevc ac3 ", false},
		"E-AC-3":                   {h264 + " -map 1:a -c:a eac3" + mp4 + apart, "h264 eac3,deu ", false},
		"MPEG-TS with MP3":         {h264 + " -map 1:a -c:a libmp3lame -b:a 64k" + together, "h264 mp3 ", false},
		"MPEG-TS that wraps":       {h264 + " -map 1:a -c:a aac -output_ts_offset 95440" + apart, "h264 aac,deu ", true},
		"several fragments":        {h264 + " -map 1:a -c:a aac" + mp4 + apart, "h264 aac,deu ", false},
		"byte ranges":              {h264 + " -map 1:a -c:a aac -hls_flags single_file" + mp4 + apart, "h264 aac,deu ", false},
		"cuts between key frames":  {h264 + " -g 15 -map 1:a -c:a aac -hls_flags split_by_time" + mp4 + together, "h264 aac ", false},
		"audio in longer segments": {h264 + " -bf 0 -map 1:a -c:a aac" + mp4 + apart, "h264 aac,deu ", false},
		"radio":                    {" -map 1:a -c:a aac -var_stream_map a:0" + mp4, "aac ", false},
	} {
		t.Run(name, func(t *testing.T) {
			f := encode(t, c.options)
			if name == "audio in longer segments" {
				run(t, f.dir, "ffmpeg -nostdin -v error -f lavfi -i sine=r=48000:d=4 -hls_time 2.5 -hls_playlist_type vod"+mp4+" -f hls 1/index.m3u8")
			}
			if name == "several fragments" {
				f.joinFirstSegments(t, "0")
			}
			for _, file := range []string{progressive.Stream, progressive.File, progressive.Matroska} {
				if file == progressive.Matroska && name == "cuts between key frames" {
					continue // FFmpeg gives the first frame of each a wrong time, and only MP4 has decode times to go by
				}
				resp, p := get(t, f.viewers(), file)
				if file != progressive.Stream && c.noFile {
					if resp.Status != http.StatusUnprocessableEntity || !bytes.Contains(p, []byte("play index.m3u8 or index.ts")) {
						t.Errorf("%s: %d %.200q", file, resp.Status, p)
					}
					continue
				}
				if resp.Status != http.StatusOK {
					t.Fatalf("%s: %d %s", file, resp.Status, p)
				}
				if v := streamtest.Judge(p); file == progressive.Stream && (v.Faults != nil || v.Flagged > 0 || (v.Lasts-4*time.Second).Abs() > 350*time.Millisecond) {
					t.Errorf("%+v", v)
				}
				streams, times := play(t, p, "")
				video, audio := times[0], times[1]
				if streams != c.streams || len(video) != 40 && name != "radio" || audio[len(audio)-1]-audio[0] < 3950 {
					t.Fatalf("%s has %q with %d frames of video, and audio from %d to %d ms", file, streams, len(video), audio[0], audio[len(audio)-1])
				}
				for i, at := range video {
					slack := 50 // the priming of audio
					if file == progressive.Stream && (name == "HEVC and AC-3" || name == "cuts between key frames") {
						slack += 200 // FFmpeg lists these segments as up to two frames shorter than they are
					}
					if off := at - 100*i - audio[0]; off < -50 || off > slack {
						t.Fatalf("%s: frame %d is %d ms off the audio", file, i, off)
					}
				}
			}
		})
	}
}

// The second half is the first again, and has a gap. Players see a video of 8 s that lacks one.
func TestTimesRunOnOverDiscontinuitiesAndGaps(t *testing.T) {
	f := encode(t, h264+" -map 1:a -c:a aac"+mp4+apart)
	for _, track := range []string{"0", "1"} {
		f.edit(t, track+"/index.m3u8", func(text string) string {
			again := strings.Replace(text[strings.Index(text, "#EXTINF"):], "index2.m4s", "#EXT-X-GAP\nindex2.m4s", 1)
			return strings.Replace(text, "#EXT-X-ENDLIST\n", "#EXT-X-DISCONTINUITY\n"+again, 1)
		})
	}
	for _, file := range []string{progressive.Stream, progressive.File, progressive.Matroska} {
		_, p := get(t, f.viewers(), file)
		if v := streamtest.Judge(p); file == progressive.Stream && (v.Faults != nil || v.Flagged > 0) {
			t.Errorf("%+v", v)
		}
		if _, times := play(t, p, ""); len(times[0]) != 70 || times[0][69]-times[0][0] != 7900 {
			t.Errorf("%s has frames at %v", file, times[0])
		}
	}
}

// An encoder returns with B-frames, so that its first frames are decoded before the last ones of its earlier run.
func TestDecodeTimesRunOnWhenTheEncodingChanges(t *testing.T) {
	f, next := encode(t, h264+" -bf 0 -map 1:a -c:a aac"+mp4+together), encode(t, h264+" -s 128x72 -map 1:a -c:a aac"+mp4+together)
	list, err := os.ReadFile(filepath.Join(next.dir, "0", hls.Index))
	if err != nil || os.Rename(filepath.Join(next.dir, "0"), filepath.Join(f.dir, "0", "next")) != nil {
		t.Fatal(err)
	}
	more := strings.NewReplacer(`"init`, `"next/init`, "\nindex", "\nnext/index").Replace(string(list[bytes.Index(list, []byte("#EXT-X-MAP")):]))
	f.edit(t, "0/index.m3u8", func(text string) string {
		return strings.Replace(text, "#EXT-X-ENDLIST\n", "#EXT-X-DISCONTINUITY\n"+more, 1)
	})
	_, p := get(t, f.viewers(), progressive.Stream)
	if v := streamtest.Judge(p); v.Faults != nil || v.Flagged > 0 || v.Units[0x100] != 80 {
		t.Errorf("%+v", v)
	}
	if resp, p := get(t, f.viewers(), progressive.File); resp.Status != http.StatusUnprocessableEntity || !bytes.Contains(p, []byte("init segment changes")) {
		t.Errorf("as a file: %d %.200q", resp.Status, p)
	}
}

// withSlate returns a recording whose second segment has other parameter sets on the same timeline.
func withSlate(t *testing.T, options string) *folder {
	options += " -bf 0 -map 1:a -c:a aac" + mp4 + apart
	f, slate := encode(t, h264+options), encode(t, h264+" -profile:v baseline"+options)
	if err := os.Rename(filepath.Join(slate.dir, "0"), filepath.Join(f.dir, "0", "slate")); err != nil {
		t.Fatal(err)
	}
	f.edit(t, "0/index.m3u8", func(text string) string {
		own := text[strings.Index(text, "#EXT-X-MAP"):strings.Index(text, "#EXTINF")]
		other := strings.Replace(own, `"init`, `"slate/init`, 1)
		return strings.NewReplacer("index0.m4s\n", "index0.m4s\n"+other, "index1.m4s\n", "slate/index1.m4s\n"+own).Replace(text)
	})
	return f
}

// The slate was on air for some seconds of a recording. Where that file could not be decoded, viewers get an error instead.
func TestARecordingWithTheSlateIsOneFile(t *testing.T) {
	if resp, p := get(t, withSlate(t, "").viewers(), progressive.File); resp.Status != http.StatusUnprocessableEntity {
		t.Errorf("without parameter sets in its key frames: %d %.200q", resp.Status, p)
	}
	f := withSlate(t, " -bsf:v dump_extra")
	for _, file := range []string{progressive.File, progressive.Matroska} {
		resp, p := get(t, f.viewers(), file)
		if resp.Status != http.StatusOK {
			t.Fatalf("%s: %d %.200q", file, resp.Status, p)
		}
		if _, times := play(t, p, ""); len(times[0]) != 40 {
			t.Errorf("%s has frames at %v", file, times[0])
		}
	}
}

// Edges of both origins of a pair join each other's chunks, and further viewers cost no remuxing.
func TestChunksAreTheSameOnEveryOriginAndMadeOnce(t *testing.T) {
	f := encode(t, h264+" -map 1:a -c:a aac"+mp4+apart)
	h := f.viewers()
	_, first := get(t, h, progressive.Stream)
	_, second := get(t, h, "0/"+progressive.Stream)
	if n := f.rendered.Load(); n != 4 || !bytes.Equal(first, second) {
		t.Errorf("%d chunks were made for two viewers of 4 segments", n)
	}
	if _, other := get(t, f.viewers(), progressive.Stream); !bytes.Equal(first, other) {
		t.Error("another origin has other bytes")
	}
	f.edit(t, "0/index1.m4s", func(string) string { return "damaged" })
	if _, p := get(t, f.viewers(), progressive.Stream); streamtest.Judge(p).Units[0x100] != 30 {
		t.Errorf("with a damaged segment: %+v", streamtest.Judge(p))
	}
}

func TestAFileHasRangesAndReadsOnlyTheirSegments(t *testing.T) {
	f := encode(t, h264+" -map 1:a -c:a aac"+mp4+apart)
	h := f.viewers()
	if resp, _ := get(t, h, progressive.File, "Range", "bytes=0-99"); resp.Status != http.StatusPartialContent || f.read.Load() != 2 {
		t.Errorf("%d after reading %d segments, want the first of each track", resp.Status, f.read.Load())
	}
	_, whole := get(t, h, progressive.File)
	for from := 0; from < len(whole); from += 7001 {
		to := min(from+9000, len(whole))
		if _, p := get(t, h, progressive.File, "Range", fmt.Sprintf("bytes=%d-%d", from, to-1)); !bytes.Equal(p, whole[from:to]) {
			t.Fatalf("the bytes from %d on differ", from)
		}
	}
	if err := os.WriteFile(filepath.Join(f.dir, "file"), whole, 0o600); err != nil {
		t.Fatal(err)
	}
	if flags := run(t, f.dir, "ffprobe -v error -read_intervals 2.45 -show_entries packet=flags -of csv=p=0 file"); strings.Contains(flags, "D") {
		t.Error("after a seek FFmpeg reads frames twice")
	}
	if _, times := play(t, whole, "-ss 2.45"); len(times[0]) < 15 || len(times[0]) > 17 || times[1][0] > 30 {
		t.Errorf("after a seek: video at %v, audio from %d ms", times[0], times[1][0])
	}
}

func TestWhatMPEGTSCannotCarryIsRefused(t *testing.T) {
	opus := encode(t, h264+" -map 1:a -c:a libopus -strict -2"+mp4+together)
	encrypted := encode(t, h264+" -map 1:a -c:a aac -hls_enc 1 -hls_enc_key 0123456789abcdef"+together)
	for want, f := range map[string]*folder{"(?i)opus": opus, "encrypted": encrypted} {
		if resp, p := get(t, f.viewers(), progressive.Stream); resp.Status != http.StatusUnprocessableEntity || !regexp.MustCompile(want+".*needs unencrypted H.264").Match(p) {
			t.Errorf("%s: %d %.300q", want, resp.Status, p)
		}
	}
}

// FFmpeg writes index.ts for a playlist of byte ranges, and that playlist has to play as before.
func TestAStoredFileKeepsItsName(t *testing.T) {
	f := encode(t, h264+" -map 1:a -c:a aac -hls_flags single_file"+together)
	stored, err := os.ReadFile(filepath.Join(f.dir, "0", progressive.Stream))
	if _, p := get(t, f.viewers(), "0/"+progressive.Stream); err != nil || !bytes.Equal(p, stored) {
		t.Errorf("%d bytes of %d: %v", len(p), len(stored), err)
	}
}
