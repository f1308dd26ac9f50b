package encoder

import (
	"encoding/binary"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"weir/encoder/ladder"
)

// tone returns the frequency in a rendition's newest segment, to the nearest 100 Hz.
func (h *house) tone(rendition string) int {
	h.t.Helper()
	m := h.publishes(rendition, 1)
	s := m.Segments[len(m.Segments)-1]
	_, init := h.get("/live/c/" + rendition + "/" + s.Map.URI)
	_, media := h.get("/live/c/" + rendition + "/" + s.URI)
	cmd := exec.Command("ffmpeg", strings.Fields("-v error -i - -ac 1 -ar 48000 -f s16le -")...)
	cmd.Stdin = strings.NewReader(init + media)
	pcm, err := cmd.Output()
	if err != nil || len(pcm) < 96000 {
		h.t.Fatalf("%s: %d bytes, %v", rendition, len(pcm), err)
	}
	samples := make([]int16, 24000) // the second half of a second
	if _, err := binary.Decode(pcm[48000:], binary.LittleEndian, samples); err != nil {
		h.t.Fatal(err)
	}
	crossings := 0
	for i := 1; i < len(samples); i++ {
		if samples[i-1] < 0 != (samples[i] < 0) {
			crossings++
		}
	}
	return (crossings + 50) / 100 * 100
}

// The first track has 400 Hz on the left and 1,000 Hz on the right, and the second has 2,000 Hz.
const dualMono = "V -t 30 -c:v libx264 -preset ultrafast -g 50 -c:a aac -filter_complex sine=400[l];sine=1000[r];[l][r]amerge[a];sine=2000[b] -map 0 -map [a] -map [b]"

// Viewers choose between two languages that the source has in dual mono, and the operator sees what was left out.
func TestDualMonoIsSplit(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	c := h.channel(clip(t, "a.ts", dualMono), "copy")
	c.Audio = []ladder.Selection{{Track: 1, Side: ladder.Right, Language: "fra"}, {Track: 1, Side: ladder.Left, Language: "deu", Name: "Stadion"}}
	h.set(c)
	if got := h.menu(); !strings.HasPrefix(got, "audio fra Français fr 2 auto default\naudio deu Stadion de 2 auto\n180p ") {
		t.Error(got)
	}
	if left, right := h.tone("deu"), h.tone("fra"); left != 400 || right != 1000 {
		t.Errorf("%d Hz on the left, and %d Hz on the right", left, right)
	}
	want := []string{"audio 1: mp4a.40.2, 2 channels; published as fra, deu", "audio 2: mp4a.40.2, 1 channels; left out"}
	if got := h.shows("on air", 0).Inputs[0].Tracks; len(got) != 3 || !slices.Equal(got[1:], want) {
		t.Errorf("%q", got)
	}
}

// A channel that only leaves a track out needs no encoder, and goes on with its next input.
func TestATrackIsLeftOutOfACopy(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	c := h.channel(clip(t, "a.ts", dualMono+" -t 4")+" "+clip(t, "b.ts", dualMono), "copy")
	c.Audio = []ladder.Selection{{Track: 2}}
	h.set(c)
	s := h.shows("the backup", 1)
	h.publishes("audio", 2)
	if got := h.tone("audio"); got != 2000 || s.Renditions != nil || h.media("audio-2") != nil {
		t.Errorf("%d Hz; %+v", got, s)
	}
}

// Sport in 50 fields stays as smooth when it is encoded.
func TestEachFieldBecomesAFrame(t *testing.T) {
	t.Parallel()
	for codec, words := range map[string][]string{"libx264": {"source", "180p"}, "mpeg2video": {"copy"}} {
		h := newHouse(t)
		c := h.channel(clip(t, "a.ts", "-f lavfi -i testsrc2=size=320x180:rate=50 A -t 4.2 -vf interlace -flags +ilme+ildct -c:a aac -c:v "+codec), words...)
		c.FieldRate = true
		h.set(c)
		s := h.shows("on air", 0) // before the file ends
		h.until("a segment is published", func() bool { m := h.media("180p"); return m != nil && len(m.Segments) > 0 })
		got := h.decodes("180p", h.media("180p").Segments[0])
		if !strings.HasSuffix(got, ",progressive,100") || !strings.Contains(strings.Join(s.Command, " "), "send_field") {
			t.Errorf("%s: %s by %q", codec, got, s.Command)
		}
	}
}
