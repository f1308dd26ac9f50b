package ladder

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
)

func settings(t *testing.T) *Settings {
	tools, _, err := ffmpeg.Detect(t.Context(), "ffmpeg", "off", ffmpeg.Sandbox{})
	if err != nil {
		t.Fatal(err)
	}
	return &Settings{Codec: "h264", Preset: "ultrafast", Segment: 2 * time.Second, Chunk: 333 * time.Millisecond, Tools: tools}
}

func TestNoVideoIsScaledUp(t *testing.T) {
	s := &Settings{Codec: "h264", Preset: "veryfast", Segment: 2 * time.Second, Chunk: time.Second, Tools: &ffmpeg.Tools{}}
	f := func(ladder string, m Media, want string) {
		t.Helper()
		words := strings.Split(ladder, " ")
		if len(words) == 1 {
			var err error
			if words, err = Expand(ladder); err != nil {
				t.Fatal(err)
			}
		}
		l, err := Parse(words)
		if err != nil {
			t.Fatal(err)
		}
		p, err := New(&l, &m, s)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, x := range p.Tracks {
			name := x.Name
			if x.Copied {
				name += "*"
			}
			got = append(got, name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %s, want %s", ladder, strings.Join(got, " "), want)
		}
	}
	video := func(w, h int, codec string) *VideoInfo {
		return &VideoInfo{Width: w, Height: h, Codec: codec, FrameRate: 25}
	}
	en, de := AudioInfo{Language: "en", Codec: "mp4a.40.2", Channels: 2}, AudioInfo{Language: "de", Codec: "ac-3", Channels: 6}
	f("1080p", Media{video(1920, 1080, "avc1.640028"), []AudioInfo{en}}, "1080p* 720p 480p 360p 240p 160p en")
	f("1080p", Media{video(1920, 1080, "hvc1.1.6"), []AudioInfo{en, de}}, "1080p 720p 480p 360p 240p 160p en de en-ac3 de-ac3*")
	f("720p", Media{video(1920, 1080, "avc1.640028"), []AudioInfo{en, en}}, "720p 480p 360p 240p 160p en en-2")
	f("1080p", Media{video(720, 576, "mp4v.61"), nil}, "576p 480p 360p 240p 160p audio")
	f("1080p 480p", Media{video(608, 1080, "avc1.64001f"), nil}, "608p 480p audio")
	f("audio", Media{video(1920, 1080, "avc1.640028"), []AudioInfo{de}}, "de de-ac3*")
	f("copy", Media{nil, []AudioInfo{en}}, "en*")
	hd, stereo, plus := video(1920, 1080, "avc1.640028"), AudioInfo{Language: "de", Codec: "mp4a.40.2"}, AudioInfo{Language: "en", Codec: "ec-3"}
	f("copy", Media{video(720, 576, "mp4v.61"), []AudioInfo{en}}, "576p en*")
	f("copy", Media{hd, nil}, "1080p*")
	f("copy", Media{hd, []AudioInfo{de}}, "1080p* de de-ac3*")
	f("copy", Media{hd, []AudioInfo{stereo, de}}, "1080p* de* de-2 de-ac3* de-2-ac3")
	f("audio", Media{hd, []AudioInfo{de, plus}}, "de en de-ac3* en-ac3") // a group has one codec

	s.Published = Published{Height: 576, Audio: true, Dolby: AC3}
	f("copy", Media{hd, nil}, "1080p* audio audio-ac3")
	s.Slate = true
	f("1080p", Media{hd, []AudioInfo{en}}, "576p 480p 360p 240p 160p en en-ac3")
	s.Published = Published{Audio: true, AudioOnly: true}
	f("copy", Media{hd, []AudioInfo{en}}, "en*")
}

func TestLaddersThatMakeNoSense(t *testing.T) {
	for _, words := range []string{"", "copy 720p", "audio 720p", "source", "720p 720p", "721p", "720p:1bit/s", "5000p", "720"} {
		if _, err := Parse(strings.Fields(words)); err == nil {
			t.Errorf("%q is taken", words)
		}
	}
}

// Each plan is one that FFmpeg can follow: for landscape and portrait video, with square pixels and
// without, in SDR and HDR, with and without audio, and for each codec that is there.
func TestFFmpegFollowsThePlan(t *testing.T) {
	tier.Long(t)
	s := settings(t)
	dir := t.TempDir()
	make := func(name string, args ...string) string {
		t.Helper()
		path := dir + "/" + name + ".mp4"
		args = append(append([]string{"-nostdin", "-v", "error"}, args...), "-t", "1", "-preset", "ultrafast", "-movflags", "frag_keyframe+delay_moov", path)
		if out, err := exec.Command("ffmpeg", args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", name, err, out)
		}
		return path
	}
	sdr := make("sdr", "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=25", "-f", "lavfi", "-i", "sine", "-c:v", "libx264", "-pix_fmt", "yuv420p", "-c:a", "aac")
	mute := make("mute", "-f", "lavfi", "-i", "testsrc2=size=180x320:rate=25", "-vf", "setsar=16/11", "-c:v", "libx264", "-pix_fmt", "yuv420p")
	hdr := make("hdr", "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=25", "-f", "lavfi", "-i", "sine", "-c:v", "libx265", "-x265-params", "log-level=error", "-pix_fmt", "yuv420p10le",
		"-color_primaries", "bt2020", "-color_trc", "smpte2084", "-colorspace", "bt2020nc", "-c:a", "ac3", "-ac", "6")
	stereo := []AudioInfo{{Codec: "mp4a.40.2", Channels: 2}}
	for _, x := range []struct {
		name, file, codec string
		m                 Media
		tracks            int
	}{
		{"copied top", sdr, "h264", Media{&VideoInfo{Width: 320, Height: 180, FrameRate: 25, Codec: "avc1.42c00d"}, stereo}, 3},
		{"upright, without audio", mute, "h264", Media{&VideoInfo{Width: 180, Height: 320, FrameRate: 30000. / 1001, Codec: "hvc1"}, nil}, 3},
		{"HDR to H.264", hdr, "h264", Media{&VideoInfo{Width: 320, Height: 180, FrameRate: 25, Codec: "hvc1", Range: "PQ"}, []AudioInfo{{Codec: "ac-3", Channels: 6}}}, 4},
		{"HDR to HEVC", hdr, "hevc", Media{&VideoInfo{Width: 320, Height: 180, FrameRate: 25, Codec: "hvc1", Range: "PQ"}, []AudioInfo{{Codec: "ac-3", Channels: 6}}}, 4},
		{"AV1", sdr, "av1", Media{&VideoInfo{Width: 320, Height: 180, FrameRate: 25, Codec: "avc1"}, stereo}, 3},
	} {
		t.Run(x.name, func(t *testing.T) {
			if x.file == hdr && x.codec == "h264" {
				tier.FFmpegWith(t, "filter", "zscale")
			}
			own := *s
			own.Codec = x.codec
			l, err := Parse([]string{Source, "180p", "90p"})
			if err != nil {
				t.Fatal(err)
			}
			p, err := New(&l, &x.m, &own)
			if err != nil {
				t.Fatal(err)
			}
			if len(p.Tracks) != x.tracks {
				t.Errorf("%+v", p.Tracks)
			}
			in, err := os.Open(x.file)
			if err != nil {
				t.Fatal(err)
			}
			defer in.Close()
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			cmd := exec.CommandContext(ctx, "ffmpeg", p.Args...)
			cmd.Stdin = in
			progress, err := os.Create(t.TempDir() + "/progress")
			if err != nil {
				t.Fatal(err)
			}
			defer progress.Close()
			cmd.ExtraFiles = []*os.File{progress}
			var errs strings.Builder
			cmd.Stderr = &errs
			out, err := cmd.Output()
			if err != nil || len(out) < 1000 {
				t.Errorf("%v, %d bytes: %s\n%s", err, len(out), strings.Join(p.Args, " "), errs.String()[max(0, errs.Len()-800):])
			}
		})
	}
}

// What an encoder keeps back for better video is latency: the tune would be in vain with these options.
func TestZeroLatencyKeepsNoFrameBack(t *testing.T) {
	l, err := Parse([]string{"360p"})
	if err != nil {
		t.Fatal(err)
	}
	for tune, kept := range map[string]bool{"": true, "film": true, ZeroLatency: false} {
		p, err := New(&l, &Media{Video: &VideoInfo{Width: 640, Height: 360, FrameRate: 30}}, &Settings{Codec: "h264", Tune: tune, Segment: 2 * time.Second, Chunk: time.Second, Tools: &ffmpeg.Tools{}})
		if err != nil {
			t.Fatal(err)
		}
		if args := strings.Join(p.Args, " "); strings.Contains(args, "lookahead") != kept || strings.Contains(args, "-thread_type slice") == kept {
			t.Errorf("tune %q: %s", tune, args)
		}
	}
}

// A player's menu offers no captions that the card has dropped, and the operator reads how to get them.
func TestCaptionsAreDeclaredOnlyWhereTheyAreWritten(t *testing.T) {
	l, err := Parse([]string{Source, "360p", "180p"})
	if err != nil {
		t.Fatal(err)
	}
	m := &Media{&VideoInfo{Width: 640, Height: 360, FrameRate: 25, Codec: "avc1.64001e", Captions: true}, []AudioInfo{{}}}
	card := &ffmpeg.Tools{Hardware: ffmpeg.VAAPI, DropsCaptions: true}
	for tools, written := range map[*ffmpeg.Tools]bool{card: false, card.Software(): true, {Hardware: ffmpeg.VAAPI}: true} {
		p, err := New(&l, m, &Settings{Codec: "h264", Segment: time.Second, Chunk: time.Second, Tools: tools})
		if err != nil {
			t.Fatal(err)
		}
		if !p.Tracks[0].Captions || p.Tracks[1].Captions != written || strings.Contains(strings.Join(p.Notes, ""), "encoder.hardware") == written {
			t.Errorf("%+v: %+v, %q", tools, p.Tracks, p.Notes)
		}
	}
}
