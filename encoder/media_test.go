package encoder

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
	"weir/internal/format/cmaf"
	"weir/playlist"
)

// clip has FFmpeg make a file. The words V and A stand for a test pattern and a tone.
func clip(t *testing.T, name, args string) string {
	t.Helper()
	tier.Long(t)
	name = filepath.Join(t.TempDir(), name)
	args = strings.NewReplacer("V ", "-f lavfi -i testsrc2=size=320x180:rate=25 ", "A ", "-f lavfi -i sine=sample_rate=48000 ").Replace(args)
	if out, err := exec.Command("ffmpeg", append(strings.Fields("-nostdin -v error "+args), name)...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", args, err, out)
	}
	return name
}

// decodes returns what ffprobe finds in a segment by itself, as a player does that switches renditions there.
func (h *house) decodes(rendition string, s playlist.Segment) string {
	h.t.Helper()
	_, init := h.get("/live/c/" + rendition + "/" + s.Map.URI)
	_, media := h.get("/live/c/" + rendition + "/" + s.URI)
	cmd := exec.Command("ffprobe", "-v", "error", "-count_frames", "-of", "csv=p=0", "-show_entries",
		"stream=codec_name,width,height,pix_fmt,color_transfer,field_order,nb_read_frames:stream_side_data=rotation", "-")
	cmd.Stdin = strings.NewReader(init + media)
	out, err := cmd.CombinedOutput()
	if err != nil {
		h.t.Fatalf("%s: %v: %s", rendition, err, out)
	}
	return strings.TrimSpace(string(out))
}

// isFill reports whether a segment of video is one held frame, as between two streams.
func (h *house) isFill(channel, rendition string, s playlist.Segment) bool {
	h.t.Helper()
	_, media := h.get("/live/" + channel + "/" + rendition + "/" + s.URI)
	info, err := cmaf.InspectSegment([]byte(media), nil)
	return err == nil && info.Samples == 1
}

// turned returns an MP4 file whose track header has a rotation matrix, as those of telephones have.
func turned(t *testing.T, cos, sin int32) string {
	name := clip(t, "a.mp4", "V A -t 2.2 -preset ultrafast -g 50")
	file, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := binary.Encode(file[bytes.Index(file, []byte("tkhd"))+44:], binary.BigEndian, []int32{cos << 16, sin << 16, 0, -sin << 16, cos << 16}); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, file, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// The best rendition is one that every player can play, upright and progressive, whatever the source. The operator
// reads why a source is not copied.
func TestTheTopRenditionIsPlayable(t *testing.T) {
	t.Parallel()
	f := func(file, codec, want, note string) {
		t.Helper()
		h := newHouse(t)
		c := h.channel(file, "source", "180p")
		c.Codec, c.Tune = codec, "film"
		h.set(c)
		h.until("a segment is published", func() bool { m := h.media("180p"); return m != nil && len(m.Segments) > 0 })
		if got := h.decodes("180p", h.media("180p").Segments[0]); got != want {
			t.Errorf("%s, want %s", got, want)
		}
		s, _ := h.e.Status("c")
		if notes := strings.Join(s.Inputs[0].Notes, "; "); !strings.Contains(notes, note) || note == "" && notes != "" {
			t.Errorf("notes %q, want %q", notes, note)
		}
	}
	source := func(args string) string {
		return clip(t, "a.ts", "V A -t 2.2 -c:a aac -c:v libx264 -preset ultrafast -g 50 "+args)
	}
	const plain = "h264,320,180,yuv420p,unknown,progressive,50"
	f(source(""), "h264", plain, "")
	f(source("-an"), "h264", plain, "has no audio")
	f(source("-vf setfield=tff -flags +ilme+ildct"), "h264", plain, "interlaced")
	f(source("-pix_fmt yuv422p10le"), "h264", plain, "avc1.7a")
	f(source("-r 100"), "h264", "h264,320,180,yuv420p,unknown,progressive,100", "more than 60 frames")
	f(turned(t, -1, 0), "h264", plain, "rotated")
	f(turned(t, 0, 1), "h264", "h264,180,320,yuv420p,unknown,progressive,50", "rotated")
	hdr := source("-c:v libx265 -pix_fmt yuv420p10le -vf setparams=color_primaries=bt2020:color_trc=smpte2084:colorspace=bt2020nc")
	f(hdr, "hevc", "hevc,320,180,yuv420p10le,smpte2084,progressive,50", "")
	tier.FFmpegWith(t, "filter", "zscale")
	f(hdr, "h264", "h264,320,180,yuv420p,bt709,progressive,50", "hvc1")
}

// Broadcasters send open GOPs, whose first frames need the segment before: a player could not switch to them.
func TestOpenGOPsAreEncoded(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.set(h.channel(clip(t, "a.ts", "V A -t 20 -c:a aac -c:v libx264 -preset veryfast -x264-params open-gop=1:b-adapt=0:keyint=24"), "source", "180p"))
	h.until("a note names them", func() bool {
		s, _ := h.e.Status("c")
		return strings.Contains(fmt.Sprint(s.Inputs[0].Notes), "GOPs are open")
	})
	m := h.publishes("180p", 2)
	if got := h.decodes("180p", m.Segments[len(m.Segments)-1]); got != "h264,320,180,yuv420p,unknown,progressive,50" {
		t.Error(got)
	}
}

// A card that passed the probe refuses a channel, as NVENC does when its sessions are used up. Viewers get it all the same.
func TestSoftwareStandsInForHardware(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.e.env.tools.Hardware, h.e.env.tools.Device = ffmpeg.VAAPI, filepath.Join(t.TempDir(), "renderD128")
	h.set(h.channel("test:160x90", "90p"))
	if s := h.shows("by software", 0); s.Restarts != 1 || !slices.Contains(s.Command, "libx264") {
		t.Errorf("%+v", s)
	}
}

// The backup of a copied channel is smaller and has no audio. Every rendition continues, in its codec.
func TestACopiedChannelKeepsItsRenditions(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	const x264 = " -c:v libx264 -preset ultrafast -g 50"
	h.set(h.channel(clip(t, "a.ts", "V A -t 4 -c:a ac3 -metadata:s:a language=deu"+x264)+" "+clip(t, "b.ts", "V -t 30 -s 160x90"+x264), "copy"))
	h.shows("the backup", 1)
	h.publishes("180p", 2)
	for rendition, want := range map[string]string{"180p": "h264,160,90,", "deu": "aac,", "deu-ac3": "ac3,"} {
		m := h.publishes(rendition, 1)
		if got := h.decodes(rendition, m.Segments[len(m.Segments)-1]); !strings.HasPrefix(got, want) {
			t.Errorf("%s is %s, want %s", rendition, got, want)
		}
	}
	if s, err := h.origin.Stream("c"); err != nil || len(s.Renditions) != 3 {
		t.Errorf("%+v, %v", s.Renditions, err)
	}
}

// Key frames within a segment make short chunks, and the next ones are divided. Players get every frame, in parts of even length.
func TestPartsOfACopyAreEven(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.set(h.channel(clip(t, "a.mp4", "V A -t 30 -preset veryfast -g 25"), "copy"))
	var last playlist.Segment
	h.until("a segment has parts", func() bool {
		m := h.publishes("180p", 1)
		last = m.Segments[len(m.Segments)-1]
		return len(last.Parts) > 1
	})
	var parts []time.Duration
	for _, p := range last.Parts {
		parts = append(parts, p.Duration)
	}
	if got := fmt.Sprint(h.decodes("180p", last), parts); got != "h264,320,180,yuv420p,unknown,progressive,50[320ms 320ms 320ms 320ms 320ms 320ms 80ms]" {
		t.Error(got)
	}
}

// Viewers who join while the slate is on air learn the bit rates that the renditions will have.
func TestASlateIsListedWithTheLaddersBitRates(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.set(h.channel("slate", "180p: 900kbit/s", "90p: 300kbit/s"))
	h.until("the variants have them, with 128 kbit/s of audio", func() bool {
		_, text := h.get("/live/c/index.m3u8")
		return strings.Contains(text, "AVERAGE-BANDWIDTH=1030000") && strings.Contains(text, "AVERAGE-BANDWIDTH=428000")
	})
}

// An operator replaces the input by a smaller one. Viewers go on in the rendition that they have.
func TestRenditionsOutliveAReload(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.set(h.channel("test:320x180", "copy"))
	h.publishes("180p", 0)
	h.set(h.channel("test:160x90", "copy"))
	if m := h.publishes("180p", 3); h.media("90p") != nil || m.Segments[len(m.Segments)-1].Gap {
		t.Errorf("%+v", m)
	}
}

// A camera's timestamps jitter, and its video is the top rendition. Players can switch to an encoded one at each
// segment: it has the same frames at the same times.
func TestEncodedRenditionsKeepTheTimesOfACopiedOne(t *testing.T) {
	t.Parallel()
	steady := clip(t, "a.ts", "V A -t 6.2 -c:v libx264 -preset ultrafast -b:v 200k -g 25 -bf 2 -c:a aac")
	h := newHouse(t)
	c := h.channel(clip(t, "b.ts", "-i "+steady+" -c copy -bsf:v setts=pts=PTS+0.009*sin(PTS*PTS)/TB:dts=DTS-0.01/TB"), "source", "180p", "90p")
	c.Segment = time.Second
	h.set(c)
	h.until("the film has ended", func() bool { m := h.media("90p"); return m != nil && m.EndList && h.media("180p").EndList })
	frames := func(rendition string) (times []time.Duration, keys []int) {
		m := h.media(rendition)
		_, film := h.get("/live/c/" + rendition + "/" + m.Segments[0].Map.URI)
		for _, s := range m.Segments {
			_, media := h.get("/live/c/" + rendition + "/" + s.URI)
			film += media
		}
		cmd := exec.Command("ffprobe", "-v", "error", "-of", "csv=p=0", "-show_entries", "frame=key_frame,pts_time", "-")
		cmd.Stdin = strings.NewReader(film)
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(err)
		}
		for i, line := range strings.Fields(string(out)) {
			fields := strings.Split(line, ",")
			at, err := time.ParseDuration(fields[1] + "s")
			if err != nil {
				t.Fatal(err)
			}
			times = append(times, at)
			if fields[0] == "1" {
				keys = append(keys, i)
			}
		}
		return times, keys
	}
	copied, copiedKeys := frames("180p")
	encoded, encodedKeys := frames("90p")
	same := func(a, b time.Duration) bool { return (a - b).Abs() < 100*time.Microsecond } // time bases round differently
	if len(copiedKeys) != 7 || !slices.Equal(copiedKeys, encodedKeys) || !slices.EqualFunc(copied, encoded, same) {
		t.Errorf("key frames %v and %v, at\n%v\n%v", copiedKeys, encodedKeys, copied, encoded)
	}
}

// The audio of a file starts 2.5 s after its video. Viewers get silence until then, and audio segments from the first on.
func TestAudioThatStartsLateIsPadded(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.set(h.channel(clip(t, "a.mkv", "V -itsoffset 2.5 A -t 30 -c:v libx264 -preset ultrafast -g 25 -c:a aac"), "90p"))
	video, audio := h.publishes("90p", 1).Segments[0], h.publishes("audio", 0).Segments[0]
	if audio.Gap || audio.ProgramDateTime.Sub(video.ProgramDateTime).Abs() > 100*time.Millisecond || (audio.Duration-video.Duration).Abs() > 200*time.Millisecond {
		t.Errorf("the first segments are %+v and %+v", video, audio)
	}
}
