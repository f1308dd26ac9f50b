package audio

import (
	"fmt"

	"weir/internal/format/cmaf"
)

// Format is a framing of audio.
type Format uint8

const (
	ADTS  Format = iota + 1 // AAC
	MPEG                    // MPEG-1 and MPEG-2 audio, layers I to III
	Dolby                   // AC-3 and E-AC-3
)

// Frame is what the header of an audio frame says.
type Frame struct {
	Format               Format
	Channels, SampleRate int
	// Samples is how many each channel has. It is 0 in a frame that adds channels to the one
	// before, or is of another programme.
	Samples int
	// Size is in bytes, header included; 0 if it is not declared.
	Size   int
	object byte    // audio object type (ISO 14496-3 table 1.17), acmod in Dolby
	detail [2]byte // what else tells configurations apart
}

// headerSize is the most that a Read looks at.
const headerSize = 8

// Read reads the frame that p begins with, of which 8 bytes are enough. ok is false if there is none.
func Read(format Format, p []byte) (f Frame, ok bool) {
	if len(p) < headerSize {
		return f, false
	}
	switch format {
	case ADTS:
		f, ok = readADTS(p)
	case MPEG:
		f, ok = readMPEG(p)
	case Dolby:
		f, ok = readDolby(p)
	}
	if !ok {
		return Frame{}, false
	}
	return f, true
}

// maxSync is how far into its bytes the first frame is searched.
const maxSync = 8 << 10

// Find finds the first frame in p.
func Find(format Format, p []byte) (f Frame, ok bool) {
	for i := 0; i+headerSize <= len(p) && i < maxSync; i++ {
		if f, ok = Read(format, p[i:]); ok {
			return f, true
		}
	}
	return Frame{}, false
}

// Describe writes into a track what the frame says.
func (f Frame) Describe(t *cmaf.Track) {
	t.Kind, t.Channels, t.SampleRate = cmaf.Audio, f.Channels, f.SampleRate
	switch f.Format {
	case ADTS:
		t.Codec, t.Config = fmt.Sprintf("mp4a.40.%d", f.object), []byte{f.object, f.detail[0], byte(f.Channels)}
	case MPEG:
		t.Codec, t.Config = fmt.Sprintf("mp4a.40.%d", f.object), []byte{f.object, f.detail[0], f.detail[1], byte(f.Channels)}
	case Dolby:
		t.Codec = "ac-3"
		if f.detail[1] == 1 {
			t.Codec = "ec-3"
		}
		t.Config = []byte(fmt.Sprintf("%s %d %d.%d", t.Codec, f.SampleRate, f.object, f.detail[0]))
	}
}

// readADTS reads adts_frame (ISO 14496-3 1.A.2.2).
func readADTS(p []byte) (f Frame, ok bool) {
	if p[0] != 0xff || p[1]&0xf6 != 0xf0 {
		return f, false
	}
	index := p[2] >> 2 & 15
	f = Frame{Format: ADTS, SampleRate: cmaf.SampleRate(int(index)), Channels: int(p[2]&1)<<2 | int(p[3]>>6), object: p[2]>>6 + 1}
	if f.Channels == 7 {
		f.Channels = 8
	}
	f.detail[0] = index
	f.Size = int(p[3]&3)<<11 | int(p[4])<<3 | int(p[5]>>5)
	f.Samples = 1024 * (int(p[6]&3) + 1) // number_of_raw_data_blocks_in_frame
	return f, f.SampleRate > 0 && f.Size >= 7
}

// bitrates are in kbit/s, by bitrate_index (ISO 11172-3 2.4.2.3, ISO 13818-3 2.4.2.3): MPEG-1
// layers I, II and III, MPEG-2 layer I, and layers II and III.
var bitrates = [5][15]int{
	{0, 32, 64, 96, 128, 160, 192, 224, 256, 288, 320, 352, 384, 416, 448},
	{0, 32, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320, 384},
	{0, 32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320},
	{0, 32, 48, 56, 64, 80, 96, 112, 128, 144, 160, 176, 192, 224, 256},
	{0, 8, 16, 24, 32, 40, 48, 56, 64, 80, 96, 112, 128, 144, 160},
}

// readMPEG reads the header of ISO 11172-3 2.4.1.3. The codec strings are those of the audio
// object types Layer-1 to Layer-3.
func readMPEG(p []byte) (f Frame, ok bool) {
	version, layer, index, rate := p[1]>>3&3, 4-p[1]>>1&3, p[2]>>4, p[2]>>2&3
	if p[0] != 0xff || p[1]&0xe0 != 0xe0 || version == 1 || p[1]>>1&3 == 0 || rate == 3 || index == 15 {
		return f, false
	}
	f = Frame{Format: MPEG, SampleRate: [...]int{44100, 48000, 32000}[rate], Channels: 2, Samples: 1152}
	if p[3]>>6 == 3 {
		f.Channels = 1
	}
	f.object, f.detail = 31+layer, [2]byte{version, rate}
	table := layer - 1
	switch version {
	case 2: // MPEG-2
		f.SampleRate /= 2
	case 0: // MPEG-2.5
		f.SampleRate /= 4
	}
	if version != 3 {
		table = min(layer, 2) + 2
	}
	switch {
	case layer == 1:
		f.Samples = 384
	case layer == 3 && version != 3:
		f.Samples = 576
	}
	if index == 0 { // "free format"
		return f, true
	}
	slot := 1 // bytes; four in layer I
	if layer == 1 {
		slot = 4
	}
	f.Size = (f.Samples/8*1000*bitrates[table][index]/f.SampleRate/slot + int(p[2]>>1&1)) * slot
	return f, true
}

// readDolby reads syncinfo and bsi of AC-3 (ETSI TS 102 366 4.3) or E-AC-3 (E.1.2).
func readDolby(p []byte) (f Frame, ok bool) {
	if p[0] != 0x0b || p[1] != 0x77 {
		return f, false
	}
	rates := [...]int{48000, 44100, 32000, 0}
	f = Frame{Format: Dolby, SampleRate: rates[p[4]>>6], Samples: 1536}
	if p[5]>>3 > 10 { // bsid
		f.enhanced(p)
	} else {
		f.object = p[6] >> 5
		// lfeon stands behind up to three fields of two bits that depend on acmod.
		at := 3
		if f.object&1 != 0 && f.object != 1 {
			at += 2
		}
		if f.object&4 != 0 {
			at += 2
		}
		if f.object == 2 {
			at += 2
		}
		f.detail[0] = byte((uint16(p[6])<<8 | uint16(p[7])) >> (15 - at) & 1)
		f.Size = sizeAC3(p[4])
	}
	f.Channels = [...]int{2, 1, 2, 3, 3, 4, 4, 5}[f.object] + int(f.detail[0])
	return f, f.SampleRate > 0
}

// sizeAC3 is table 4.13: words of two bytes for 1536 samples at a bitrate, by fscod and frmsizecod.
func sizeAC3(p byte) int {
	kbits := [...]int{32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320, 384, 448, 512, 576, 640}
	i := int(p & 0x3f)
	if i>>1 >= len(kbits) {
		return 0
	}
	switch p >> 6 {
	case 0:
		return 4 * kbits[i>>1]
	case 1:
		return 2 * (kbits[i>>1]*96000/44100 + i&1)
	}
	return 6 * kbits[i>>1]
}

func (f *Frame) enhanced(p []byte) {
	f.detail[1] = 1
	blocks := [...]int{1, 2, 3, 6}[p[4]>>4&3] // numblkscod
	if f.SampleRate == 0 {                    // fscod2: half the rate, six blocks
		f.SampleRate, blocks = [...]int{24000, 22050, 16000, 0}[p[4]>>4&3], 6
	}
	f.object, f.detail[0] = p[4]>>1&7, p[4]&1
	f.Size = 2 * (int(p[2]&7)<<8 | int(p[3]) + 1)
	// strmtyp and substreamid: what is dependent, or not the first, lies beside the first in time.
	f.Samples = 256 * blocks
	if p[2]>>6 == 1 || p[2]>>3&7 != 0 {
		f.Samples = 0
	}
}
