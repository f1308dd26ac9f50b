package transcode

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// made returns a file that FFmpeg makes with these arguments.
func made(t testing.TB, name, args string) string {
	t.Helper()
	dir := t.TempDir()
	run(t, dir, nil, args+" "+name)
	return filepath.Join(dir, name)
}

// joined appends the other files to the first, as a recorder would have written them.
func joined(t testing.TB, first string, others ...string) string {
	t.Helper()
	for _, path := range others {
		content, err := os.ReadFile(path)
		must(t, err)
		change(t, first, func(b []byte) []byte { return append(b, content...) })
	}
	return first
}

// one are settings that make three pieces of a clip, in one rendition that is encoded to a quality.
func one(height string) Settings {
	s := quick()
	s.Ladder, s.Exact = []string{height}, true
	return s
}

// kbits returns the average rate of the first rendition of a film.
func (f *film) kbits() float64 {
	segments, err := filepath.Glob(filepath.Join(f.dir, f.plan.Tracks[0].Name, "*.m4s"))
	must(f.t, err)
	size := 0
	for _, path := range segments {
		size += len(f.read(strings.TrimPrefix(path, f.dir)))
	}
	return float64(size) / 125 / f.plan.Duration.Seconds()
}

func TestBitsFollowTheContent(t *testing.T) {
	const noise = "-f lavfi -i testsrc2=s=640x360:r=10:d=6,noise=c0s=30:c0f=t" + x264
	f := func(name, args, rendition, codec string, least, most float64) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := Settings{Ladder: []string{rendition}, Exact: true, Codec: codec, Preset: "superfast", Piece: 3 * time.Second, Segment: 3 * time.Second}
			film := transcode(t, made(t, "a.mkv", args), s)
			if rate := film.kbits(); rate < least || rate > most || strings.Count(film.read("360p/index.m3u8"), "EXT-X-MAP") != 1 {
				t.Errorf("%.0f kbit/s, want %v to %v and one init segment; warnings: %q", rate, least, most, film.warnings)
			}
		})
	}
	const slide = "-f lavfi -i smptebars=s=640x360:r=10:d=6 -c:v mjpeg -q:v 1" // the source's rate does not limit it
	for _, codec := range []string{"h264", "hevc", "av1"} {
		f("a slide in "+codec, slide, "360p", codec, 1, 30)
	}
	f("noise stays at the cap", noise+"-crf 10", "360p", "h264", 700, 1500)
	f("a poor source", noise+"-b:v 100k -maxrate 100k -bufsize 100k", "360p", "h264", 50, 250)
	f("a named rate", noise+"-b:v 100k -maxrate 100k -bufsize 100k", "360p: 600kbit/s", "h264", 450, 750)
}

func TestSourceOfTooHighALevelIsNotTheTopOfALadder(t *testing.T) {
	t.Parallel()
	for level, ladders := range map[string]map[string]bool{"4.2": {"240p": true}, "5.1": {"240p": false, "copy": true}} {
		path := made(t, "a.mp4", "-f lavfi -i color=s=192x108:r=10:d=2"+x264+"-level "+level)
		for word, copied := range ladders {
			p, err := planOf(t, Source{Path: path}, Settings{Ladder: []string{word}})
			must(t, err)
			if p.Tracks[0].Copied != copied {
				t.Errorf("level %s in %s: %+v, %q", level, word, p.Tracks[0], p.Warnings)
			}
		}
	}
}

// The release before this one may have encoded some of a job's pieces, which the others must fit.
func TestPlanOfTheFirstVersionIsFinishedAsItBegan(t *testing.T) {
	t.Parallel()
	src := Source{Path: clip(t, "a.mkv", "25/1", x264+"-g 25 -an")}
	p, err := planOf(t, src, quick())
	must(t, err)
	p.Version, p.Video.Colour, p.Tracks[1].Buffer = 1, nil, 0
	n, dir := slices.IndexFunc(p.Pieces, func(x Piece) bool { return x.From == 50 }), t.TempDir()
	must(t, EncodePiece(t.Context(), p, n, src, dir, options(t)))
	if _, log := run(t, dir, nil, "-i concat:1-init.mp4|1-0.m4s -f null -"); strings.Contains(log, "bt709") {
		t.Error("the piece states a colour, and the others of its plan do not:", log)
	}
	p.Version = planVersion + 1
	matches(t, fmt.Sprint(EncodePiece(t.Context(), p, n, src, t.TempDir(), options(t))), "run the same release everywhere")
}

// Players guess colours by the size of a rendition, and tone mapping needs to know them.
func TestColoursThatAFileLeavesOutAreFilledIn(t *testing.T) {
	f := func(name, size, args, want string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if strings.HasPrefix(name, "hdr") {
				tier.Long(t)
				tier.FFmpegWith(t, "filter", "zscale")
			}
			film := transcode(t, made(t, name, "-f lavfi -i color=0x20C040:s="+size+":r=5:d=0.4,format=rgb24 "+args), one("90p"))
			pixels, log := run(t, film.dir, nil, "-i 90p/index.m3u8 -frames:v 1 -vf format=rgb24,crop=1:1 -f rawvideo pipe:1")
			matches(t, log, `yuv420p\(tv, `+want+`[,)]`)
			if off := math.Abs(float64(pixels[0])-0x20) + math.Abs(float64(pixels[1])-0xc0); off > 6 && !strings.HasPrefix(name, "hdr") {
				t.Errorf("the colour is %x, want 20c040", pixels)
			}
		})
	}
	f("hd.mp4", "1280x720", "-vf scale=out_color_matrix=bt709"+x264, "bt709")
	f("sd.mp4", "640x360", x264, "smpte170m/bt709/bt709")
	f("tagged.mp4", "1280x720", "-colorspace bt470bg"+x264, "bt470bg/bt709/bt709")
	f("rgb.mkv", "640x360", "-c:v png", "bt709")
	f("full.avi", "640x360", "-c:v mjpeg -pix_fmt yuvj420p", "bt470bg/bt709/bt709")
	f("hdr.mkv", "320x180", "-vf format=yuv420p10le,setparams=color_trc=smpte2084 -c:v ffv1", "bt709")
}

// A recording starts with the end of another programme, whose square must stay one too.
func TestTheFastestPartDecidesTheAspectRatio(t *testing.T) {
	part := func(t *testing.T, width, length, offset int) string {
		return made(t, "a.ts", fmt.Sprintf("-f lavfi -i color=black:s=%dx144:r=25:d=%d,drawbox=40:32:80:80:white:fill,scale=176:144 -c:v mpeg2video -q:v 2 -mpegts_flags initial_discontinuity -output_ts_offset %d", width, length, offset))
	}
	for name, offsets := range map[string][]int{"in one go": {1, 3, 9}, "with jumps": {1, 100, 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := one("144p")
			s.Piece = 4 * time.Second
			film := transcode(t, joined(t, part(t, 192, 2, offsets[0]), part(t, 256, 6, offsets[1]), part(t, 192, 1, offsets[2])), s)
			film.has("index.m3u8", "RESOLUTION=256x144")
			_, log := run(t, film.dir, nil, "-i 144p/index.m3u8 -vf select='eq(n,0)+eq(n,47)+eq(n,51)+eq(n,150)+eq(n,197)+eq(n,201)',bbox=128 -f null -")
			const withBars, without = `x1:7[123] [^\n]* w:(79|80|81) h:80 .*`, `x1:(39|40) [^\n]* w:(79|80|81) h:80 .*`
			matches(t, log, "(?s)("+withBars+"){2}("+without+"){3}"+withBars)
		})
	}
}

// FFmpeg takes jumps and gaps out by the audio too, so the bars must follow its clock and not the video's.
func TestBarsFollowTheirPartsThroughJumpsAndGaps(t *testing.T) {
	t.Parallel()
	part := func(width, offset int) string {
		return made(t, "a.ts", fmt.Sprintf("-itsoffset 0.6 -f lavfi -i color=black:s=%dx144:r=25:d=2,drawbox=40:32:80:80:white:fill,scale=176:144 -f lavfi -i sine=d=2.6"+
			" -c:v mpeg2video -q:v 2 -fps_mode passthrough -mpegts_flags initial_discontinuity -output_ts_offset %d", width, offset))
	}
	film := transcode(t, joined(t, part(256, 1), part(192, 100), part(256, 108), part(256, 1)), one("144p"))
	_, log := run(t, film.dir, nil, "-i 144p/index.m3u8 -vf bbox=128 -f null -")
	matches(t, log, `x1:7[123] [^\n]* w:(79|80|81) h:80 `)
	if squeezed := regexp.MustCompile(` w:(6\d|10\d) h:80 `).FindAllString(log, -1); len(squeezed) > 0 {
		t.Errorf("%d frames are distorted", len(squeezed))
	}
}

// A recording starts with a commercial in SD, and goes on in HD.
func TestMostOfTheFileDecidesSizeFieldsAndColour(t *testing.T) {
	t.Parallel()
	const muxed = " -g 10 -bf 0 -mpegts_flags initial_discontinuity -output_ts_offset "
	path := joined(t, made(t, "a.ts", "-f lavfi -i color=s=320x240:r=50:d=1 -flags +ildct -colorspace bt470bg"+x264+muxed+"1"),
		made(t, "b.ts", "-f lavfi -i color=s=1280x72:r=50:d=5 -colorspace bt709"+x264+muxed+"2"))
	p, err := planOf(t, Source{Path: path}, Settings{Ladder: []string{"copy"}})
	must(t, err)
	if x := p.Tracks[0]; x.Copied || x.Size != (Size{1280, 72}) || x.FrameRate != 50 || p.Video.Colour.Matrix != "bt709" {
		t.Errorf("%+v in %+v", x, p.Video.Colour)
	}
}

func TestMostOfTheFileDecidesTheFrameRate(t *testing.T) {
	f := func(want Rate, pulldown bool, declared float64, parts ...[]float64) { // each is seconds, and then the steps between frames
		t.Helper()
		s, at := &stream{Type: "video"}, 0.0
		for _, part := range parts {
			for end, n := at+part[0], 0; at < end; n++ {
				pts := duration(at).Round(time.Millisecond)
				s.timing.add(s, &packet{pts: pts, dts: pts, hasPTS: true, timed: true, key: true})
				at += part[1+n%(len(part)-1)]
			}
		}
		if got, _ := s.timing.frameRate(declared); got != want && !pulldown || s.timing.isMostlyPulldown() != pulldown {
			t.Errorf("%v: %v frames a second, pulldown %v; want %v, %v", parts, got, !pulldown, want, pulldown)
		}
	}
	const field = 1001. / 60000
	f(Rate{30, 1}, false, 30, []float64{10, 1. / 30}, []float64{50, 0.04})
	f(Rate{60, 1}, false, 24, []float64{600, 1. / 24}, []float64{1, 1. / 60})
	f(Rate{60, 1}, false, 50, []float64{30, 0.02}, []float64{30, 1. / 60})
	f(Rate{25, 1}, false, 24, []float64{30, 1. / 24}, []float64{30, 0.04})
	f(Rate{25, 1}, false, 25, []float64{30, 0.04}, []float64{0.1, 0.01}, []float64{30, 0.04}) // a burst is no part
	f(Rate{30, 1}, false, 25, []float64{10, 0.04}, []float64{50, 1. / 30})
	f(Rate{20, 1}, false, 20, []float64{60, 0.05})
	f(movieRate, true, 1/field, []float64{10, 2 * field}, []float64{50, 2 * field, 3 * field})
	f(ntscRate, false, 0.5/field, []float64{50, 2 * field}, []float64{10, 2 * field, 3 * field})
}

// A viewer would see a jerk four times a second, or where two pieces meet.
func TestTelecineIsUndoneAlikeInAllPieces(t *testing.T) {
	const mpeg2 = " -c:v mpeg2video -q:v 2 -pix_fmt yuv420p -flags +ilme+ildct -g 15 -bf 2 -c:a ac3"
	for name, filters := range map[string]string{"top.vob": "telecine,setfield=tff", "bottom.mkv": "telecine=b:pattern=3223,setfield=bff"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := one("108p")
			s.Piece, s.Segment = time.Second, 1050*time.Millisecond // 25 frames, so that pieces start anywhere in the cycle
			film := transcode(t, clip(t, name, "24000/1001", "-vf "+filters+mpeg2), s)
			v := film.watch("108p", film.audio())
			v.shows(t, "24000/1001", 144, same)
			v.beepsAt(t, beepAt)
		})
	}
}

func TestFieldRateMakesAFrameOfEachField(t *testing.T) {
	t.Parallel()
	path, s := clip(t, "sport.ts", "60000/1001", "-vf trim=start_frame=1,setpts=PTS-STARTPTS,tpad=stop_mode=clone:stop=1,interlace=lowpass=0 -c:v mpeg2video -q:v 2 -pix_fmt yuv420p -flags +ildct+ilme -c:a mp2"), one("108p")
	p, err := planOf(t, Source{Path: path}, s)
	must(t, err)
	if p.Rate != ntscRate {
		t.Errorf("without the setting, the title has %v frames a second", p.Rate)
	}
	s.FieldRate = true
	film := transcode(t, path, s)
	film.has("index.m3u8", "FRAME-RATE=59.940")
	v := film.watch("108p", film.audio())
	for i := range v.frames { // the first stripe changes with every field, which no deinterlacer can tell from a fine pattern
		v.frames[i].number /= 2
	}
	v.shows(t, "60000/1001", 360, func(i int) int { return min(359, i+1) / 2 })
	v.beepsAt(t, beepAt)
}

func TestSideMattersRefuseNoFile(t *testing.T) {
	f := func(name, args, want string, edit func([]byte) []byte) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			run(t, dir, nil, "-f lavfi -i color=s=60x90 -frames:v 1 cover.jpg")
			piped := strings.HasPrefix(name, "piped") // the writer cannot go back to state the length
			if piped {
				args += " pipe:1"
			} else {
				args += " " + name
			}
			content, _ := run(t, dir, nil, "-f lavfi -i testsrc2=s=192x112:r=10:d=4 -f lavfi -i sine=r=48000:d=4 -i cover.jpg "+args)
			if piped {
				write(t, dir, name, string(content))
			}
			if edit != nil {
				change(t, filepath.Join(dir, name), edit)
			}
			s := one("112p")
			s.Burn, s.BurnIfThere = "de", true
			film := transcode(t, filepath.Join(dir, name), s)
			film.has("index.m3u8", want)
			if v := film.watch("", film.audio()); math.Abs(float64(len(v.audio))/48000-4) > 0.25 || slices.Max(v.audio) < 0.05 {
				t.Errorf("%d samples of audio, or silence", len(v.audio))
			}
			if strings.HasPrefix(name, "cover") && film.readImage("poster.jpg").Bounds().Dx() != 60 {
				t.Error("the poster is not the cover")
			}
		})
	}
	const video, audio, both = "RESOLUTION=192x112", `CODECS="mp4a.40.2"`, "-map 0 -map 1 "
	f("cover-first.mkv", "-map 2 -map 0 -map 1"+x264+"-c:v:0 copy", video, nil)
	f("cover-and-audio.mka", "-map 2 -map 1 -c:v copy -c:a flac", audio, nil)
	f("cover.mp3", "-map 1 -map 2 -c:v copy -disposition:v attached_pic", audio, nil)
	f("broken-cover.mp4", both+"-map 2"+x264+"-c:v:1 copy -disposition:v:1 attached_pic", video, func(b []byte) []byte {
		clear(b[bytes.LastIndex(b, []byte("\xff\xd8\xff"))+2:][:200])
		return b
	})
	f("old.rm", both+"-c:v rv20 -c:a ac3", video, nil)
	f("recording.wtv", both+"-r 25 -c:v mpeg2video -c:a mp2", video, nil)
	f("ten-channels.wav", "-f lavfi -i aevalsrc=0.2*sin(3000*t)|0|0|0|0|0|0|0|0|0:s=48000:d=4 -map 3", audio, nil)
	f("piped.avi", both+"-c:v mpeg4 -c:a mp2 -f avi", video, nil)
	f("piped.wav", "-map 1 -f wav", audio, nil)
	f("piped.mkv", both+x264+"-c:a mp2 -live 1 -f matroska", video, nil)
	f("unknown-length.mp4", both+x264+"-video_track_timescale 90000 -movflags frag_keyframe+empty_moov", video, func(b []byte) []byte {
		copy(b[bytes.Index(b, []byte("mdhd"))+20:], "\xff\xff\xff\xff")
		return b
	})
}

// Cameras and recorders export video without a container, and so without a length or timestamps.
func TestRawVideoKeepsAllItsFrames(t *testing.T) {
	for name, args := range map[string]string{"a.h264": "-c:v libx264 -preset superfast", "a.hevc": "-c:v libx265 -preset ultrafast"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			film := transcode(t, clip(t, name, "30000/1001", "-an -pix_fmt yuv420p -g 30 "+args), one("108p"))
			v := film.watch("108p", film.audio())
			v.shows(t, "30000/1001", 180, same)
		})
	}
}

// measured returns the loudness in LUFS and the highest sample in dB of a rendition.
func (f *film) measured(name string) (loudness, peak float64) {
	_, log := run(f.t, f.dir, nil, "-i "+name+"/index.m3u8 -af ebur128=peak=sample -f null -")
	m := regexp.MustCompile(`(?s).*I: +(\S+) LUFS.*Peak: +(\S+) dBFS`).FindStringSubmatch(log)
	loudness, _ = strconv.ParseFloat(m[1], 64)
	peak, _ = strconv.ParseFloat(m[2], 64)
	return loudness, peak
}

func TestStereoMixDoesNotClip(t *testing.T) {
	t.Parallel()
	film := transcode(t, made(t, "a.ac3", "-f lavfi -i aevalsrc=0.6*sin(2*PI*200*t):c=5.1:s=48000:d=2"), Settings{})
	if _, peak := film.measured("audio-0-aac"); peak > 0 || peak < -2 {
		t.Errorf("the mix peaks at %v dB", peak)
	}
}

// A viewer of a channel would reach for the remote control at each new programme.
func TestLoudnessIsLevelledByOneGainForEachTrack(t *testing.T) {
	t.Parallel()
	// A scene of the first track is so quiet that it does not count.
	path := made(t, "a.mkv", "-f lavfi -i aevalsrc='sin(2*PI*500*t)*if(lt(t,3),0.5,0.02)':c=5.1:s=48000:d=6 -f lavfi -i aevalsrc=0.005*sin(2*PI*500*t):d=6 -f lavfi -i anullsrc=d=6 -map 0 -map 1 -map 2 -c:a ac3")
	film := transcode(t, path, Settings{Loudness: -23})
	for _, name := range []string{"audio-0-aac", "audio-1-aac", "audio-3-ac3", "audio-4-ac3"} {
		if loudness, _ := film.measured(name); math.Abs(loudness+23) > 0.5 {
			t.Errorf("%s has %v LUFS", name, loudness)
		}
	}
	if v := film.watch("", "audio-0-aac"); math.Abs(slices.Max(v.audio[48000:96000])/slices.Max(v.audio[200000:250000])-25) > 2 {
		t.Error("the quiet scene has another gain than the loud one")
	}
	if v := film.watch("", "audio-2-aac"); slices.Max(v.audio) > 0.01 {
		t.Error("silence has become audible")
	}
	refused(t, Settings{Loudness: 23}.Check(), "loudness: 23 is not from -40 to -10")
}

func TestMonoTracksOfAStudioAreLeftAndRight(t *testing.T) {
	t.Parallel()
	film := transcode(t, made(t, "a.mxf", "-f lavfi -i color=s=192x108:r=25:d=1 -f lavfi -i anullsrc=r=48000:cl=mono:d=1 -f lavfi -i sine=r=48000:d=1 -map 0 -map 1 -map 2"), one("108p"))
	_, log := run(t, film.dir, nil, "-i "+film.audio()+"/index.m3u8 -af astats=measure_perchannel=Peak_level:measure_overall=none -f null -")
	matches(t, log, `(?s)Channel: 1\n[^\n]*dB: (-inf|-[6-9]\d|-1\d\d).*Channel: 2\n[^\n]*dB: -1\d\.`)
	if len(film.plan.Tracks) != 2 {
		t.Errorf("%+v", film.plan.Tracks)
	}
}

// A scheduled channel has surround audio only if all its titles have it in one codec.
func TestSurroundGivesEveryTitleTheSameSecondGroup(t *testing.T) {
	for name, args := range map[string]string{"stereo": "-c:a aac -ac 2", "other Dolby": "-c:a ac3 -ac 6", "silent": "-an"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := one("108p")
			s.Surround = "eac3"
			transcode(t, clip(t, "a.mkv", "5/1", "-t 1"+x264+args), s).has("index.m3u8", `,ec-3"`, `,mp4a.40.2"`)
		})
	}
	refused(t, Settings{Surround: "dts"}.Check(), "surround: ")
}
