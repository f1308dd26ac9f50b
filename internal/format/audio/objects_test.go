package audio

import (
	"strconv"
	"strings"
	"testing"

	"weir/internal/format/cmaf"
)

// enhancedFrame returns a frame of E-AC-3 in 5.1 with six blocks, whose bsi has these bits behind its dialnorm.
func enhancedFrame(bits string) []byte {
	bits = "00001011 01110111 00 000 00000111111 00 11 111 1 10000 11111" + bits
	bits = strings.ReplaceAll(bits, " ", "")
	bits += strings.Repeat("0", 128*8-len(bits))
	frame := make([]byte, 128)
	for i := range frame {
		n, _ := strconv.ParseUint(bits[8*i:8*i+8], 2, 8)
		frame[i] = byte(n)
	}
	return frame
}

// Apple's players choose Atmos only if the playlist says JOC, and decode it only if the init segment has the extension.
func TestAtmosIsDeclared(t *testing.T) {
	const atmos = "1 000001 00000001 00010000"
	for bits, want := range map[string]string{
		"0 0 0 0":                          "6",
		"0 0 0 1 000001 00000000 00010000": "6",
		"0 0 0 " + atmos:                   "16/JOC",
		"1 11111111 1 01 111111 111111 1 11111 0 0 00 0 1 00011 00 1 11111111 0 " + atmos: "16/JOC",
	} {
		frame := enhancedFrame(bits)
		header, _ := Read(Dolby, frame)
		raw, err := cmaf.WriteInit([]cmaf.Entry{newConfig(header, frame).Entry})
		if err != nil {
			t.Fatal(err)
		}
		init, err := cmaf.ParseInit(raw)
		if err != nil {
			t.Fatal(err)
		}
		if got := init.Tracks[0].ChannelsAttribute(); got != want {
			t.Errorf("%s: CHANNELS is %s, want %s", bits, got, want)
		}
		if raw, err = cmaf.WithObjects(raw, 12); err != nil {
			t.Fatal(err)
		}
		if init, err = cmaf.ParseInit(raw); err != nil || init.Tracks[0].ChannelsAttribute() != "12/JOC" {
			t.Errorf("%s: the objects cannot be declared afterwards: %v", bits, err)
		}
	}
}
