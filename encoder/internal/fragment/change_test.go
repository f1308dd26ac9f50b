package fragment

import (
	"bytes"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// stream is a second of a transport stream with video of a codec.
func stream(t *testing.T, codec string, args ...string) []byte {
	t.Helper()
	all := []string{"-nostdin", "-v", "error", "-f", "lavfi", "-i", "testsrc2=size=160x90:rate=25:d=1", "-c:v", codec, "-pix_fmt", "yuv420p", "-g", "10"}
	out, err := exec.CommandContext(t.Context(), "ffmpeg", append(append(all, args...), "-f", "mpegts", "-")...).Output()
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// A source that goes on in another codec is noticed at once: FFmpeg goes on to copy, and players would get what they
// cannot decode. One that goes on as it was is not disturbed. Behind MPEG-2 FFmpeg finds no other codec, and ends what
// it writes: an input that brings nothing is read anew, too.
func TestAChangeOfTheCodecIsNoticed(t *testing.T) {
	tier.Long(t)
	codecs := map[string][]byte{
		"H.264":  stream(t, "libx264", "-preset", "veryfast"),
		"H.265":  stream(t, "libx265", "-preset", "ultrafast", "-x265-params", "log-level=error"),
		"MPEG-2": stream(t, "mpeg2video"),
	}
	for from, before := range codecs {
		if from == "MPEG-2" {
			continue
		}
		for to, after := range codecs {
			// The probe must end before the change, or a newer FFmpeg takes the second codec for that of the stream.
			args := strings.Fields("-nostdin -v quiet -f mpegts -analyzeduration 500000 -i pipe:0 -c copy")
			cmd := exec.CommandContext(t.Context(), "ffmpeg", append(append(args, Flags(200*time.Millisecond)...), "pipe:1")...)
			cmd.Stdin = bytes.NewReader(slices.Concat(before, before, after, after))
			out, err := cmd.Output()
			if err != nil {
				t.Fatal(err)
			}
			r := NewReader(bytes.NewReader(out))
			h, err := r.Header()
			if err != nil {
				t.Fatal(err)
			}
			chunks, first := 0, -1
			for ; ; chunks++ {
				c, err := r.Next()
				if errors.Is(err, io.EOF) {
					break
				}
				if err != nil {
					t.Fatal(err)
				}
				if first < 0 && h.Changed(&c) {
					first = chunks
				}
			}
			if first < 0 && from != to {
				first = chunks // FFmpeg 7 writes nothing of H.264 behind H.265, so its output has to end at the change
			}
			if from == to && first >= 0 || from != to && (first < 7 || first > 14) {
				t.Errorf("%s, then %s: changed at chunk %d of %d", from, to, first, chunks)
			}
		}
	}
}
