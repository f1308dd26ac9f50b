package transmux

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

func runFFmpeg(t testing.TB, in []byte, args string) []byte {
	t.Helper()
	var said bytes.Buffer
	args = strings.NewReplacer("V ", "-f lavfi -i testsrc2=size=160x96:rate=25 ", "A ", "-f lavfi -i sine=r=48000 ").Replace(args)
	cmd := exec.Command("ffmpeg", strings.Fields("-v error "+args+" -")...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(in), &said
	out, err := cmd.Output()
	if err != nil || said.Len() > 0 {
		t.Fatalf("%s: %v: %s", args, err, &said)
	}
	return out
}

// A period is what a Muxer writes under one header.
type period struct {
	header *fragment.Header
	chunks []fragment.Chunk
}

func (p *period) file() []byte {
	file := slices.Clone(p.header.Init)
	for _, c := range p.chunks {
		file = append(file, c.Bytes...)
	}
	return file
}

// remuxed returns what a Muxer makes of a transport stream. alter may stand between it and the Demuxer.
func remuxed(stream []byte, alter func(*Muxer) mpegts.Sink) (list []period, changes []string) {
	m := New(Options{Chunk: 310 * time.Millisecond, RealTime: true,
		Report: func(e Event) {
			if e.Kind == Changed {
				changes = append(changes, e.Text)
			}
		},
		Write: func(h *fragment.Header, c fragment.Chunk) {
			if len(list) == 0 || list[len(list)-1].header != h {
				list = append(list, period{header: h})
			}
			list[len(list)-1].chunks = append(list[len(list)-1].chunks, c)
		}})
	var sink mpegts.Sink = m
	if alter != nil {
		sink = alter(m)
	}
	d := mpegts.NewDemuxer(sink, mpegts.DemuxerOptions{Broadcast: true})
	for i, datagram := range slices.Collect(slices.Chunk(stream, 1316)) {
		d.Write(datagram, time.Unix(1, 0).Add(time.Duration(i)*10*time.Millisecond))
	}
	d.Flush()
	m.Flush()
	return list, changes
}

// checksums returns that of each frame of video as FFmpeg decodes it.
func checksums(t *testing.T, file []byte) (list []string) {
	t.Helper()
	for line := range strings.Lines(string(runFFmpeg(t, file, "-i - -map 0:v -fps_mode passthrough -f framecrc"))) {
		if fields := strings.Fields(line); line[0] != '#' {
			list = append(list, fields[5])
		}
	}
	return list
}

// recut passes on video in units that end within its slices, as from a multiplexer that does not align them.
type recut struct {
	*Muxer
	rest []byte
}

func (r *recut) Unit(u *mpegts.Unit) {
	if u.PID != 0x100 {
		r.Muxer.Unit(u)
		return
	}
	x, keep := *u, len(u.Data)-1-int(u.DTS/3600%8)
	x.Data, r.rest = append(r.rest, u.Data[:keep]...), slices.Clone(u.Data[keep:])
	r.Muxer.Unit(&x)
}

// Viewers get the very frames that the source has, at their times, however they are coded and packed.
func TestVideoIsCopiedFrameForFrame(t *testing.T) {
	tier.Long(t)
	const x264, x265 = "-c:v libx264 -preset superfast -g 25 ", "-c:v libx265 -preset ultrafast -g 25 -x265-params log-level=error"
	for _, x := range []struct{ encoder, want string }{
		{x264 + "-bf 3", "avc1.64000b 160x96 1.00 SDR"},
		{x264 + "-flags +ildct -vf setsar=16/11", "avc1.640015 160x96 1.45 SDR interlaced"},
		{x264 + "-x264-params open-gop=1:slices=6:aud=1", "avc1.64000b 160x96 1.00 SDR"},
		{x264 + "-x264-params intra-refresh=1:bframes=0:ref=1:nal-hrd=cbr:bitrate=900:vbv-bufsize=900", "avc1.64000d 160x96 1.00 SDR"},
		{x265, "hvc1.1.6.L30.90 160x96 1.00 SDR"},
		{x265 + ":atc-sei=18:transfer=bt2020-10 -pix_fmt yuv420p10le", "hvc1.2.4.L30.90 160x96 1.00 HLG"},
		{"-c:v mpeg2video -bf 2 -flags +ildct -aspect 16:9", "mp4v 160x96 1.07 SDR"},
	} {
		t.Run(x.encoder, func(t *testing.T) {
			t.Parallel()
			stream := runFFmpeg(t, nil, "V A -t 3 "+x.encoder+" -c:a aac -f mpegts")
			want := checksums(t, stream)
			list, _ := remuxed(stream, nil)
			if len(list) != 1 {
				t.Fatalf("%d headers", len(list))
			}
			track := list[0].header.Tracks[0]
			got := fmt.Sprintf("%s %dx%d %.2f %s", track.Codec, track.Width, track.Height, track.Shape, strings.Replace(track.VideoRange+"SDR", "SDRSDR", "SDR", 1)[:3])
			if track.Interlaced {
				got += " interlaced"
			}
			if got != x.want {
				t.Errorf("%s, want %s", got, x.want)
			}
			if got := checksums(t, list[0].file()); len(got) != 75 || !slices.Equal(got, want) {
				t.Errorf("%d frames, which differ from the source's %d", len(got), len(want))
			}
			keys := slices.DeleteFunc(slices.Clone(list[0].chunks), func(c fragment.Chunk) bool { return c.Track != 0 || !c.Key })
			if len(keys) < 3 {
				t.Errorf("%d key frames", len(keys))
			}
			other, _ := remuxed(stream, func(m *Muxer) mpegts.Sink { return &recut{Muxer: m} })
			for i, c := range other[0].chunks[:len(other[0].chunks)-2] { // the last frame lacks its end
				if !bytes.Equal(c.Bytes, list[0].chunks[i].Bytes) {
					t.Fatalf("chunk %d differs where units are not aligned", i)
				}
			}
		})
	}
}

// A broadcaster or an ad stitcher changes something in the middle of a stream. That costs viewers no frame, and one
// discontinuity only where a header has to change.
func TestAChangeCostsNoFrame(t *testing.T) {
	tier.Long(t)
	const usual = "V A -t 2 -c:v libx264 -preset superfast -g 25 -bf 2 -c:a aac -metadata:s:a language=eng -f mpegts "
	first := runFFmpeg(t, nil, usual+"-output_ts_offset 95440") // the 33 bits wrap in the second part
	for change, want := range map[string]string{
		"":                      "",
		"-mpegts_start_pid 500": "",
		"-mpegts_service_id 7 -mpegts_pmt_start_pid 99 -mpegts_start_pid 257": "",
		"-s 128x72":                      "the source changed its video to avc1.64000a 128x72, shown 1.67:1",
		"-aspect 4:3":                    "the source changed its video to avc1.64000b 160x96, shown 1.33:1",
		"-c:v mpeg2video":                "the source changed its video to mp4v.61 160x96, shown 1.67:1",
		"-ac 2":                          "the source changed its audio format",
		"-ar 44100":                      "the source changed its audio format",
		"-c:a ac3":                       "the source changed its audio format",
		"-map 0 -map 1 -map 1":           "the source changed its audio tracks",
		"-metadata:s:a language=deu":     "the source changed its audio tracks",
		"-disposition:a visual_impaired": "the source changed its audio tracks",
		"-output_ts_offset 50":           "the source's timestamps jumped",
	} {
		t.Run(change, func(t *testing.T) {
			t.Parallel()
			second := runFFmpeg(t, nil, usual+"-output_ts_offset 95442 -mpegts_flags initial_discontinuity "+change)
			list, changes := remuxed(slices.Concat(first, second), nil)
			if strings.Join(changes, "; ") != want || len(list) != 1+len(changes) {
				t.Errorf("%d headers, for %q", len(list), changes)
			}
			var got []string
			var audio time.Duration
			for _, p := range list {
				got = append(got, checksums(t, p.file())...)
				for _, c := range p.chunks {
					if c.Track == 1 {
						audio += c.Duration
					}
				}
			}
			if want := append(checksums(t, first), checksums(t, second)...); !slices.Equal(got, want) || (audio-4*time.Second).Abs() > 60*time.Millisecond {
				t.Errorf("%d frames of %d, and %v of audio", len(got), len(want), audio)
			}
		})
	}
}

// Whatever a source sends, each chunk is a fragment of its header that says the truth about itself, a header starts with
// a key frame, and no track goes back or has a hole.
func FuzzTransportStream(f *testing.F) {
	samples, err := os.ReadDir("../../../internal/format/mpegts/testdata")
	if err != nil {
		f.Fatal(err)
	}
	for _, sample := range samples {
		if p, err := os.ReadFile("../../../internal/format/mpegts/testdata/" + sample.Name()); err == nil && strings.HasSuffix(sample.Name(), ".ts") {
			f.Add(p[:min(len(p), 24<<10)])
		}
	}
	f.Fuzz(func(t *testing.T, stream []byte) {
		list, _ := remuxed(stream, nil)
		for _, p := range list {
			init, err := cmaf.ParseInit(p.header.Init)
			if err != nil || !p.chunks[0].Key {
				t.Fatal(err, p.chunks[0].Key)
			}
			ends := map[int]time.Duration{}
			for _, c := range p.chunks {
				info, err := cmaf.InspectSegment(c.Bytes, init)
				if err != nil || len(info.Tracks) != 1 || info.Tracks[0].Samples != c.Samples || info.Tracks[0].Independent != c.Key {
					t.Fatalf("%+v, %v", info, err)
				}
				if end, ok := ends[c.Track]; ok && c.Start != end || c.Start < 0 || c.Duration <= 0 || c.Duration > time.Minute {
					t.Fatalf("track %d: %v from %v, after %v", c.Track, c.Duration, c.Start, end)
				}
				ends[c.Track] = c.End()
			}
		}
	})
}

// lossy loses the start of a unit now and then, and so the unit.
type lossy struct {
	*Muxer
	frames int
	lost   []int
}

func (l *lossy) Unit(u *mpegts.Unit) {
	if u.PID == 0x100 {
		u.Lost = slices.Contains(l.lost, l.frames-1)
		l.frames++
		if slices.Contains(l.lost, l.frames-1) {
			return
		}
	}
	l.Muxer.Unit(u)
}

// Copied video with B-frames and GOPs of 2 s loses a frame just after a key frame, and then a key frame. Viewers get no
// discontinuity, a frame at least every second, and nothing that a strict decoder stops at.
func TestALossAmongBFramesCostsNoDiscontinuity(t *testing.T) {
	tier.Long(t)
	for _, encoder := range []string{"libx264 -sc_threshold 0", "libx265 -x265-params log-level=error:open-gop=0:scenecut=0"} {
		stream := runFFmpeg(t, nil, "V A -t 10 -preset superfast -g 50 -c:a aac -c:v "+encoder+" -f mpegts")
		list, changes := remuxed(stream, func(m *Muxer) mpegts.Sink {
			m.opts.Copied = func() bool { return true }
			return &lossy{Muxer: m, lost: []int{53, 150}}
		})
		if len(list) != 1 || slices.ContainsFunc(list[0].chunks, func(c fragment.Chunk) bool { return c.Duration > 1400*time.Millisecond }) {
			t.Fatalf("%s: a chunk is too long, or %q", encoder, changes)
		}
		if frames := bytes.Count(runFFmpeg(t, list[0].file(), "-err_detect explode -xerror -i - -map 0:v -fps_mode passthrough -f framecrc"), []byte("\n0,")); frames != 250-47-50+3 {
			t.Errorf("%s: %d frames", encoder, frames)
		}
	}
}

// Sources with open GOPs also send IDR frames, as at a scene cut. The still frame after a loss is then followed by frames
// that refer to those which were dropped.
func TestAnOpenGOPAfterAStillFrameGetsANewHeader(t *testing.T) {
	stream := runFFmpeg(t, nil, "V -t 4 -c:v libx264 -preset superfast -g 48 -x264-params open-gop=1:b-adapt=0 -f mpegts")
	list, changes := remuxed(stream, func(m *Muxer) mpegts.Sink {
		m.opts.Copied = func() bool { return true }
		return &lossy{Muxer: m, lost: []int{9}}
	})
	if len(list) != 2 || !list[1].chunks[0].OpensGOP() {
		t.Fatalf("%d headers, want a second one at the open GOP: %q", len(list), changes)
	}
}

// Some encoders send I-frames without saying that decoding can start there. Chromium would wait for a key frame for ever.
func TestAnIFrameGetsARecoveryPoint(t *testing.T) {
	stream := runFFmpeg(t, nil, "V -t 3 -c:v libx264 -preset superfast -g 24 -x264-params open-gop=1:b-adapt=0 -bsf:v filter_units=remove_types=6 -f mpegts")
	list, _ := remuxed(stream, nil)
	open := 0
	for _, c := range list[0].chunks {
		if c.OpensGOP() {
			open++
		}
	}
	if n := strings.Count(string(list[0].file()), recoveryPoint); open != 3 || n != open {
		t.Errorf("%d recovery points in %d open GOPs", n, open)
	}
	if !slices.Equal(checksums(t, list[0].file()), checksums(t, stream)) {
		t.Error("the frames differ from the source's")
	}
}
