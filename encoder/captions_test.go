package encoder

import (
	"bytes"
	"math/bits"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/playlist"
)

// withCaptions puts closed captions into a stream of H.264 that has one slice a frame: CEA-608 in messages as
// ATSC A/53 has them, two bytes a frame, each followed by two bytes of CEA-708.
func withCaptions(stream []byte, text string) (out []byte) {
	// Load, in the lowest row, and show; then clear.
	codes := append(append([]byte{0x14, 0x20, 0x14, 0x70}, text...), 0x14, 0x2f)
	codes = append(append(codes, make([]byte, 40)...), 0x14, 0x2c)
	for unit := range bytes.SplitSeq(stream, []byte{0, 0, 1}) {
		unit = bytes.TrimRight(unit, "\x00")
		if len(unit) == 0 { // start codes may have another zero
			continue
		}
		if kind := unit[0] & 31; kind == 1 || kind == 5 {
			pair := []byte{0, 0}
			if len(codes) >= 2 {
				pair, codes = codes[:2], codes[2:]
			}
			out = append(out, 0, 0, 1, 6, 4, 17, 0xb5, 0, 0x31, 'G', 'A', '9', '4', 3, 0x42, 0xff, 0xfc, odd(pair[0]), odd(pair[1]))
			out = append(append(out, dtvcc...), 0xff, 0x80)
		}
		out = append(append(out, 0, 0, 1), unit...)
	}
	return out
}

// dtvcc is caption data of CEA-708: cc_type 2, and two bytes that can be recognised.
const dtvcc = "\xfeZ8"

// odd adds the bit that makes a byte's ones odd.
func odd(b byte) byte {
	if bits.OnesCount8(b)%2 == 0 {
		b |= 0x80
	}
	return b
}

// Players offer the closed captions of a source, and show the same text, whether its video is copied or encoded.
func TestClosedCaptionsStayInTheVideo(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir := t.TempDir()
	run := func(args ...string) []byte {
		cmd := exec.Command("ffmpeg", append([]string{"-v", "error"}, args...)...)
		cmd.Dir = dir
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(args, err)
		}
		return out
	}
	film := run("-f", "lavfi", "-i", "testsrc2=size=320x180:rate=25:d=5", "-c:v", "libx264", "-preset", "ultrafast", "-pix_fmt", "yuv420p", "-g", "50", "-bf", "0", "-f", "h264", "-")
	if err := os.WriteFile(filepath.Join(dir, "a.h264"), withCaptions(film, "HELLO VIEWER"), 0o600); err != nil {
		t.Fatal(err)
	}
	run("-r", "25", "-i", "a.h264", "-f", "lavfi", "-i", "sine=d=5", "-c:v", "copy", "-c:a", "aac", "-metadata:s:a", "language=spa", "a.ts")
	h := newHouse(t)
	copied, encoded := h.channel(filepath.Join(dir, "a.ts"), "copy"), h.channel(filepath.Join(dir, "a.ts"), "180p")
	encoded.Name = "d"
	if err := h.e.Set([]Channel{copied, encoded}); err != nil {
		t.Fatal(err)
	}
	for _, channel := range []string{"c", "d"} {
		film, base := "", "/live/"+channel+"/180p/"
		for range soon / (100 * time.Millisecond) {
			if _, text := h.get(base + "index.m3u8"); strings.Contains(text, "#EXTINF") {
				m, err := playlist.ParseMedia([]byte(text))
				if err != nil {
					t.Fatal(err)
				}
				_, init := h.get(base + m.Segments[0].Map.URI)
				_, media := h.get(base + m.Segments[0].URI)
				film = init + media
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
		if err := os.WriteFile(filepath.Join(dir, channel+".mp4"), []byte(film), 0o600); err != nil {
			t.Fatal(err)
		}
		if shown := run("-f", "lavfi", "-i", "movie="+channel+".mp4[out0+subcc]", "-map", "0:s", "-f", "srt", "-"); !strings.Contains(string(shown), "HELLO VIEWER") {
			t.Errorf("%s shows %q", channel, shown)
		}
		if n := strings.Count(film, dtvcc); n < 50 {
			t.Errorf("%s has CEA-708 in %d of its 50 frames", channel, n)
		}
		if _, text := h.get("/live/" + channel + "/index.m3u8"); !regexp.MustCompile(`TYPE=CLOSED-CAPTIONS.*LANGUAGE="es"`).MatchString(text) || !strings.Contains(text, `CLOSED-CAPTIONS="cc"`) {
			t.Errorf("%s has no Spanish closed captions:\n%s", channel, text)
		}
	}
}

// A broadcast has French captions in its second field, which begin after some seconds. Players offer them too.
func TestCaptionsOfTheSecondFieldAreDeclared(t *testing.T) {
	t.Parallel()
	film, err := os.ReadFile(clip(t, "a.h264", "V -t 30 -c:v libx264 -preset ultrafast -g 50 -bf 0"))
	if err != nil {
		t.Fatal(err)
	}
	film = withCaptions(film, "HELLO VIEWER")
	later := len(film) / 6
	rollUp := []byte{0xfd, odd(0x15), odd(0x25)}
	file := filepath.Join(t.TempDir(), "b.h264")
	if err := os.WriteFile(file, append(film[:later], bytes.Replace(film[later:], []byte(dtvcc), rollUp, 1)...), 0o600); err != nil {
		t.Fatal(err)
	}
	h := newHouse(t)
	h.set(h.channel(clip(t, "a.ts", "-r 25 -i "+file+" -c copy"), "copy"))
	var text string
	h.until("CC3 is declared", func() bool {
		_, text = h.get("/live/c/index.m3u8")
		return strings.Contains(text, `INSTREAM-ID="CC3"`)
	})
	if n := strings.Count(text, "INSTREAM-ID"); n != 2 || h.shows("on air", 0).Restarts > 0 {
		t.Errorf("%d channels of captions:\n%s", n, text)
	}
}
