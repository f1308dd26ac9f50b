package seam

import (
	"bytes"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/cmaf"
)

func TestSegmentInfoSurvivesItsHeaderField(t *testing.T) {
	for _, m := range []SegmentInfo{{Format: "f"}, {Format: "f", First: true}, {First: true}, {Format: "f", First: true, Continues: true, At: 9000*time.Hour + time.Nanosecond}} {
		if got := ParseSegmentInfo(m.String()); got != m {
			t.Errorf("%+v, want %+v", got, m)
		}
	}
	for _, field := range []string{"", "%", "continues=soon", "breaks=1&format=" + strings.Repeat("f", maxSegmentInfo)} {
		if got := ParseSegmentInfo(field); got != (SegmentInfo{}) {
			t.Errorf("%q says %+v", field, got)
		}
	}
}

// encoded returns the init segment and the first segment of a second of FFmpeg's.
func encoded(t testing.TB, source, codec string) (init, segment []byte) {
	t.Helper()
	args := "-nostdin -v error -f lavfi -i " + source + " -t 1 " + codec + " -f mp4 -movflags delay_moov+default_base_moof+skip_trailer -frag_duration 2000000 -"
	file, err := exec.Command("ffmpeg", strings.Fields(args)...).Output()
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(file, []byte("moof")) - 4
	return file[:at], file[at:]
}

// A viewer hears silence and sees the next picture for as long as the hole lasts, and no decoder complains.
func TestFillerDecodesAndMeetsBothEnds(t *testing.T) {
	tier.Long(t)
	f := func(source, codec string) {
		t.Helper()
		init, next := encoded(t, source, codec)
		filler, err := NewFiller(init, next)
		if err != nil {
			t.Fatal(codec, err)
		}
		from, to := int64(filler.Timescale), int64(filler.Timescale)*4321/1000
		segments, err := filler.Segments(from, to, 2)
		if err != nil || len(segments) != 2 {
			t.Fatal(codec, err, len(segments))
		}
		parsed, _ := cmaf.ParseInit(init)
		for _, segment := range segments {
			info, err := cmaf.InspectSegment(segment, parsed)
			if err != nil || int64(info.Tracks[0].BaseTime) != from || !info.Tracks[0].Independent {
				t.Fatalf("%s: %+v, %v, want it to begin at %d", codec, info, err, from)
			}
			from += int64(info.Tracks[0].Duration)
		}
		if from != to {
			t.Errorf("%s: it ends at %d, want %d", codec, from, to)
		}
		output := "-f s16le -"
		if filler.held {
			output = "-fps_mode passthrough -f rawvideo -pix_fmt gray -"
		}
		cmd := exec.Command("ffmpeg", strings.Fields("-v error -xerror -err_detect explode -i - "+output)...)
		var said bytes.Buffer
		cmd.Stdin, cmd.Stderr = bytes.NewReader(slices.Concat(init, segments[0], segments[1])), &said
		raw, err := cmd.Output()
		switch {
		case err != nil || said.Len() > 0:
			t.Errorf("%s: %v: %s", codec, err, &said)
		case filler.held && len(raw) != 2*64*36, !filler.held && (len(raw) < 3*2*int(filler.Timescale) || slices.Max(raw) > 0):
			t.Errorf("%s: it decodes to %d bytes of at most %d", codec, len(raw), slices.Max(append(raw, 0)))
		}
	}
	f("testsrc2=s=64x36", "-c:v libx264 -preset veryfast")
	f("sine=r=48000", "-c:a aac")
	f("sine=r=44100", "-c:a aac -ac 6")
	f("sine=r=48000", "-c:a ac3 -ac 6")
	f("sine=r=48000", "-c:a eac3 -ac 2")
	f("sine=r=48000", "-c:a mp2 -ac 2")

	if init, _ := encoded(t, "sine=r=48000", "-c:a flac -strict experimental"); Format([][]byte{init}) != "" {
		t.Error("audio without silence has a format, so its timeline would go on over a hole")
	}
}

// The segment comes from the network.
func FuzzFiller(f *testing.F) {
	init, err := cmaf.WriteInit([]cmaf.Entry{{Name: "mp4a", Timescale: 48000, Channels: 2, Object: 0x40, Config: []byte{0x11, 0x90}}})
	if err != nil {
		f.Fatal(err)
	}
	next, err := cmaf.WriteFragment(1, 96000, []cmaf.Frame{{Duration: 1024, Size: 1, Key: true}}, []byte{1})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(init, next, int64(0), int64(96000))
	f.Add(init, next[:40], int64(5), int64(-1))
	f.Fuzz(func(t *testing.T, init, next []byte, from, to int64) {
		_ = cmaf.CopyShifted(new(bytes.Buffer), bytes.NewReader(next), to)
		if filler, err := NewFiller(init, next); err == nil {
			if all, _ := filler.Segments(from, to, 3); len(all) > 3 {
				t.Errorf("%d segments, want at most 3", len(all))
			}
		}
	})
}
