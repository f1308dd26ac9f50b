package cmaf

import (
	"encoding/hex"
	"strings"
	"testing"
)

func unhex(t testing.TB, s string) []byte {
	t.Helper()
	p, err := hex.DecodeString(s)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// Decoder configurations that FFmpeg 5.1 wrote with x264, x265, SVT-AV1 and libvpx.
const (
	avcPQ  = "0164000affe1001b6764000aacd94426c05a848804a0000003002000000641e244b2c001000668ebe3cb22c0fdf8f800"
	avcHLG = "0164000affe1001b6764000aacd94426c05a848904a0000003002000000641e244b2c001000668ebe3cb22c0fdf8f800"
	hvcPQ  = "0102200000009000000000001ef000fcfdfafa00000f03a00001001840010c01ffff02200000030090000003000003001e959809a10001002d42010102200000030090000003000003001ea0208104d96566924caf016a12201208000003000800000300c840a2000100074401c172b42240"
	hvcHLG = "0102200000009000000000001ef000fcfdfafa00000f03a00001001840010c01ffff02200000030090000003000003001e959809a10001002d42010102200000030090000003000003001ea0208104d96566924caf016a12241208000003000800000300c840a2000100074401c172b42240"
	// transfer_characteristics 14, and alternative_transfer_characteristics with the samples
	hvcSDR  = "0102200000009000000000001ef000fcfdfafa00000f03a00001001840010c01ffff02200000030090000003000003001e959809a10001002d42010102200000030090000003000003001ea0208104d96566924caf016a121c1208000003000800000300c840a2000100074401c172b42240"
	av1PQ   = "81004c000a0d00000002afff805f0a12201208"
	av1HLG  = "81004c000a0d00000002afff805f0a12241208"
	vpPQ    = "01000000020aa20910090000"
	colrPQ  = "6e636c7800090010000900"
	colrHLG = "6e636c7800090012000900"
	colrSDR = "6e636c7800010001000100"
)

// A player that is not told VIDEO-RANGE=PQ shows a grey picture, or takes the rendition for a
// screen that cannot show it.
func TestVideoRangeIsThatOfTheBitstream(t *testing.T) {
	f := func(want, entry string, boxes ...string) {
		t.Helper()
		body := make([]byte, 78)
		for i := 0; i < len(boxes); i += 2 {
			body = append(body, makeBox(boxes[i], unhex(t, boxes[i+1]))...)
		}
		init, err := ParseInit(makeBox("moov", makeTrak(1, "vide", entry, body)))
		if err != nil {
			t.Fatal(err)
		}
		if got := init.Tracks[0].VideoRange; got != want {
			t.Errorf("%s %v: %q, want %q", entry, boxes, got, want)
		}
	}
	f(PQ, "avc1", "avcC", avcPQ)
	f(HLG, "avc1", "avcC", avcHLG)
	f(PQ, "hvc1", "hvcC", hvcPQ)
	f(HLG, "hvc1", "hvcC", hvcHLG)
	f(SDR, "hvc1", "hvcC", hvcSDR)
	f(PQ, "av01", "av1C", av1PQ)
	f(HLG, "av01", "av1C", av1HLG)
	f(PQ, "vp09", "vpcC", vpPQ)
	// Boxes count where the bitstream tells nothing, and FFmpeg's av1C is empty at times.
	f(PQ, "av01", "av1C", "", "colr", colrPQ)
	f(HLG, "xyz1", "colr", colrHLG)
	f(SDR, "avc1", "colr", colrSDR)
	f("", "avc1", "colr", "6e636c7800020002000200")
	f("", "avc1", "colr", "70726f6600000000")
	f("", "avc1")
	// Where they differ the bitstream wins,
	f(PQ, "hvc1", "colr", colrHLG, "hvcC", hvcPQ)
	f(PQ, "hvc1", "hvcC", hvcPQ, "colr", colrSDR)
	f(SDR, "hvc1", "hvcC", hvcSDR, "colr", colrPQ)
	// but for HLG that old receivers take for SDR: this is what FFmpeg copies a broadcast to,
	f(HLG, "hvc1", "hvcC", hvcSDR, "colr", colrHLG)
	// and others leave the message in the configuration.
	f(HLG, "hvc1", "hvcC", withSEI(hvcSDR))
}

// withSEI adds an array with alternative_transfer_characteristics 18 to an hvcC.
func withSEI(hvcC string) string {
	return hvcC[:44] + "04" + hvcC[46:] + "a70001" + "0006" + "4e0193011280"
}

// Dolby Vision names its base layer, which is what VIDEO-RANGE is about.
func TestVideoRangeOfDolbyVision(t *testing.T) {
	f := func(want, entry, config string, profile, compatibility byte) {
		t.Helper()
		dv := make([]byte, 24)
		dv[0], dv[2], dv[3], dv[4] = 1, profile<<1, 6<<3|5, compatibility<<4
		body := append(make([]byte, 78), makeBox("hvcC", unhex(t, config))...)
		name := "dvcC"
		if profile > 7 {
			name = "dvvC"
		}
		init, err := ParseInit(makeBox("moov", makeTrak(1, "vide", entry, append(body, makeBox(name, dv)...))))
		if err != nil {
			t.Fatal(err)
		}
		if got := init.Tracks[0].VideoRange; got != want {
			t.Errorf("%s profile %d.%d: %q, want %q", entry, profile, compatibility, got, want)
		}
		codec := "hvc1.2.4.L30.90"
		if entry != "hvc1" {
			codec = entry + ".05.06"
		}
		if got := init.Tracks[0].Codec; got != codec {
			t.Errorf("%s profile %d.%d: codec %s, want %s", entry, profile, compatibility, got, codec)
		}
	}
	untold := strings.Replace(hvcSDR, "6a121c12", "6a120412", 1) // transfer_characteristics 2
	f(PQ, "dvh1", untold, 5, 0)
	f(PQ, "dvhe", hvcSDR, 5, 0)
	f(PQ, "hvc1", untold, 8, 1)
	f(HLG, "hvc1", untold, 8, 4)
	f(HLG, "hvc1", hvcSDR, 8, 4)
	f(SDR, "hvc1", untold, 8, 2)
}

// The message is one of several, may be long, and may claim more than there is.
func TestAMessageIsFoundAmongOthers(t *testing.T) {
	f := func(want Transfer, sei string) {
		t.Helper()
		var c colour
		Messages(unhex(t, sei), c.message)
		if c.preferred != want {
			t.Errorf("%s: %d, want %d", sei, c.preferred, want)
		}
	}
	f(18, "93011280")
	f(18, "000300000301"+"93011280") // after a message of three bytes, one of them escaped
	f(18, "ff2a00"+"93011280")       // after a type above 255
	f(0, "00020000"+"80")
	f(0, "9300"+"80")
	f(0, "93ffffffff")
	f(0, "")
	f(0, "80")
}
