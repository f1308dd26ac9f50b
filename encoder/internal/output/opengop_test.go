package output

import (
	"bytes"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/transmux"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

// ffmpegOutput fails the test if FFmpeg reports an error.
func ffmpegOutput(t *testing.T, input []byte, args string) []byte {
	t.Helper()
	var said bytes.Buffer
	cmd := exec.Command("ffmpeg", strings.Fields("-v error "+args+" -")...)
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil || said.Len() > 0 {
		t.Fatalf("ffmpeg %s: %v: %s", args, err, &said)
	}
	return out
}

// frameChecksums decodes video as strictly as Chromium does.
func frameChecksums(t *testing.T, file []byte) (sums []string) {
	t.Helper()
	const args = "-threads 1 -err_detect explode -xerror -i - -vf setpts=N/TB -fps_mode passthrough -f framemd5"
	for line := range strings.Lines(string(ffmpegOutput(t, file, args))) {
		if !strings.HasPrefix(line, "#") {
			sums = append(sums, strings.TrimSpace(strings.Split(line, ",")[5]))
		}
	}
	return sums
}

// gopFrames is the length of a broadcast's GOPs.
const gopFrames = 24

// A broadcast is 12 GOPs of real video, in chunks of two frames.
type broadcast struct {
	header *fragment.Header
	chunks []fragment.Chunk
	keys   []int    // the chunks that begin a GOP
	frames []string // checksums
}

func newBroadcast(t *testing.T, codec string) *broadcast {
	const source = "-f lavfi -i testsrc2=s=96x64:r=12 -t 24 -g 24 -threads 1 -c:v "
	stream := ffmpegOutput(t, nil, source+codec+" -f mpegts")
	b := &broadcast{frames: frameChecksums(t, stream)}
	write := func(h *fragment.Header, c fragment.Chunk) {
		if c.Key {
			b.keys = append(b.keys, len(b.chunks))
		}
		b.header = h
		b.chunks = append(b.chunks, c)
	}
	m := transmux.New(transmux.Options{Chunk: 160 * time.Millisecond, Write: write, Report: func(transmux.Event) {}})
	d := mpegts.NewDemuxer(m, mpegts.DemuxerOptions{Broadcast: true})
	d.Write(stream, time.Unix(1, 0))
	d.Flush()
	m.Flush()
	return b
}

// send has the chunks from one to before another on air, as one stream.
func (b *broadcast) send(out *Output, from, to int) {
	out.AwaitEdge()
	zero := time.Now().Add(-b.chunks[from].Start)
	s := out.Begin(b.header, []Rendition{{Name: "video", Kind: cmaf.Video, Rate: 1e6}}, zero.Add(fragment.Zero), false)
	defer s.End()
	for _, c := range b.chunks[from:to] {
		time.Sleep(time.Until(zero.Add(c.End())))
		s.Write(c)
	}
}

// watch decodes all that a viewer receives while air runs. It checks that each frame is one of the broadcast, and that
// none is missing from the key frame of a GOP on.
func (b *broadcast) watch(t *testing.T, timelines, wholeFrom int, air func(*station)) {
	file := slices.Clone(b.header.Tracks[0].Init)
	opts := withStore(t)
	synctest.Test(t, func(t *testing.T) {
		s := newStation(t, opts)
		air(s)
		time.Sleep(2 * time.Second)
		all := s.segments("video")
		for _, x := range all {
			file = append(file, x.body...)
		}
		last := all[len(all)-1]
		for i, x := range all[1:] {
			if x.timeline != all[i].timeline {
				b.checkResets(t, x.body)
			}
		}
		if got := int(last.timeline-all[0].timeline) + 1; got != timelines {
			t.Errorf("%d timelines, want %d", got, timelines)
		}
		var parts []byte
		for _, p := range last.Parts {
			parts = append(parts, s.get("video/"+p.URI)...)
		}
		if !bytes.Equal(parts, last.body) {
			t.Errorf("the %d parts of the last segment differ from it", len(last.Parts))
		}
	})
	var shown []int
	for _, sum := range frameChecksums(t, file) {
		shown = append(shown, slices.Index(b.frames, sum))
	}
	var want []int
	for _, sum := range b.frames[wholeFrom*gopFrames:] {
		want = append(want, slices.Index(b.frames, sum))
	}
	if slices.Contains(shown, -1) || !slices.Equal(shown[max(0, len(shown)-len(want)):], want) {
		t.Errorf("frames are damaged (-1), or missing after frame %d: %v", want[0], shown)
	}
}

// checkResets checks that a segment does not begin with an open GOP.
func (b *broadcast) checkResets(t *testing.T, segment []byte) {
	t.Helper()
	if open, err := cmaf.NewRestarter(b.header.Tracks[0].Init, segment); open != nil || err != nil {
		t.Errorf("the segment begins with an open GOP, or: %v", err)
	}
}

// checkJoints joins runs of a broadcast that end within a GOP and begin with a later GOP than its first.
func checkJoints(t *testing.T, codec string) {
	b := newBroadcast(t, codec)
	t.Run("reconnects", func(t *testing.T) {
		b.watch(t, 2, 7, func(s *station) {
			out, _ := s.encoder("")
			b.send(out, 0, b.keys[2]+5)
			time.Sleep(5 * time.Second) // three still frames
			b.send(out, b.keys[2], b.keys[3]+4)
			b.send(out, b.keys[5], b.keys[6]+7)
			time.Sleep(61 * time.Second) // a discontinuity
			b.send(out, b.keys[7], len(b.chunks))
		})
	})
	t.Run("standby", func(t *testing.T) {
		b.watch(t, 1, 5, func(s *station) {
			main, _ := s.encoder("main")
			backup, _ := s.encoder("backup")
			var sending sync.WaitGroup
			sending.Go(func() { b.send(main, 0, b.keys[4]+5) })
			time.Sleep(3 * time.Second)
			b.send(backup, 0, len(b.chunks))
			sending.Wait()
		})
	})
}

// Video with intra refresh cannot reset a decoder. Its still frames must at least leave the reference frames alone, so
// that a feed which goes on where it stopped still decodes.
func TestStillFramesOfIntraRefreshDoNoDamage(t *testing.T) {
	b := newBroadcast(t, "libx264 -x264-params intra-refresh=1:scenecut=0:b-adapt=0:bframes=2")
	b.watch(t, 1, 4, func(s *station) {
		out, _ := s.encoder("")
		b.send(out, 0, b.keys[3])
		time.Sleep(5 * time.Second)
		b.send(out, b.keys[3], len(b.chunks))
	})
}

const openH264 = "libx264 -x264-params open-gop=1:scenecut=0:b-adapt=0:"

// Chromium stopped with a decoding error at the first joint.
func TestJointsOfOpenGOPsDecodeInH264(t *testing.T) { checkJoints(t, openH264+"bframes=3") }

const openHEVC = "libx265 -preset ultrafast -x265-params log-level=error:scenecut=0:"

// FFmpeg reported "Duplicate POC" for each still frame, and from 7.1 on also if they were BLA frames.
func TestJointsOfOpenGOPsDecodeInHEVC(t *testing.T) { checkJoints(t, openHEVC+"pools=none") }

func TestJointsDecodeWithOtherCodingToolsOfHEVC(t *testing.T) {
	tier.Long(t)
	for _, params := range []string{
		"pools=none:bframes=7:b-adapt=0:rc-lookahead=10:ref=4:sao=1:hash=1",
		"pools=none:bframes=4:b-adapt=0:temporal-layers=1:log2-max-poc-lsb=16",
		"pools=none:bframes=4:b-adapt=0:temporal-mvp=0:repeat-headers=1:opt-qp-pps=1",
		"pools=2:bframes=4:b-adapt=0:ctu=16:wpp=1:slices=2",
		"pools=none:open-gop=0",
	} {
		t.Run(params, func(t *testing.T) { checkJoints(t, openHEVC+params) })
	}
}

func TestJointsDecodeWithOtherCodingTools(t *testing.T) {
	tier.Long(t)
	for _, params := range []string{
		"bframes=2:b-pyramid=none",
		"bframes=7:b-pyramid=strict:ref=6:direct=temporal",
		"bframes=3:cabac=0:qp=4",
		"bframes=3:interlaced=1:slices=2",
		"bframes=3:open-gop=0",
	} {
		t.Run(params, func(t *testing.T) { checkJoints(t, openH264+params) })
	}
}
