package frames

import (
	"bytes"
	"testing"

	"weir/internal/format/mpegts"
)

// Kodi freezes at frames of audio without a time of their own. A unit that ends within a frame stays as it is.
func TestEachFrameOfAudioGetsItsTime(t *testing.T) {
	frame := []byte{0xff, 0xf1, 0x4c, 0x80, 0x01, 0x5f, 0xfc, 1, 2, 3} // AAC at 48 kHz
	unit := mpegts.Frame{PTS: 9000, DTS: 9000, Data: bytes.Repeat(frame, 3)}
	got := appendSplit(nil, unit, mpegts.ADTS)
	if len(got) != 3 {
		t.Fatalf("%d frames", len(got))
	}
	for i, f := range got {
		if want := int64(9000 + 1920*i); f.PTS != want || f.DTS != want || !bytes.Equal(f.Data, frame) {
			t.Errorf("frame %d is %+v", i, f)
		}
	}
	unit.Data = unit.Data[:29]
	got = appendSplit(got, unit, mpegts.ADTS)
	if len(got) != 4 || len(got[3].Data) != 29 {
		t.Errorf("a cut unit gives %+v", got[3:])
	}
}
