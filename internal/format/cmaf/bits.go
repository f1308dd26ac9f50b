package cmaf

// bitReader reads a NAL unit's payload or another bit string. Past the end bits are 0 and
// the reader is bad; every loop over it has its own bound.
type bitReader struct {
	p   []byte
	pos int // in bits
	bad bool
}

// unescape drops the emulation prevention bytes of a NAL unit (ITU-T H.264 7.4.1).
func unescape(p []byte) []byte {
	out := make([]byte, 0, len(p))
	zeros := 0
	for _, c := range p {
		if zeros >= 2 && c == 3 {
			zeros = 0
			continue
		}
		if c == 0 {
			zeros++
		} else {
			zeros = 0
		}
		out = append(out, c)
	}
	return out
}

// cutPayload returns about the first n bytes of a NAL unit's payload unescaped, and the rest as it is.
func cutPayload(p []byte, n int) (head, tail []byte) {
	cut := min(len(p), n)
	for cut < len(p) && p[cut-1] <= 3 { // no escape sequence spans the cut
		cut++
	}
	return unescape(p[:cut]), p[cut:]
}

func (r *bitReader) bit() uint32 {
	if r.pos>>3 >= len(r.p) {
		r.bad = true
		return 0
	}
	b := r.p[r.pos>>3] >> (7 - r.pos&7) & 1
	r.pos++
	return uint32(b)
}

func (r *bitReader) flag() bool { return r.bit() == 1 }

// bits reads up to 32 bits.
func (r *bitReader) bits(n int) uint32 {
	var v uint32
	for ; n > 0; n-- {
		v = v<<1 | r.bit()
	}
	return v
}

func (r *bitReader) skip(n int) {
	r.pos += n
	if r.pos > 8*len(r.p) {
		r.bad = true
	}
}

// ue reads an Exp-Golomb code of at most most; more is bad.
func (r *bitReader) ue(most uint32) uint32 {
	zeros := 0
	for r.bit() == 0 {
		zeros++
		if zeros > 31 || r.bad {
			r.bad = true
			return 0
		}
	}
	v := uint32(1)<<zeros - 1 + r.bits(zeros)
	if v > most {
		r.bad = true
		return 0
	}
	return v
}

// se reads a signed Exp-Golomb code.
func (r *bitReader) se() int32 {
	v := r.ue(anyValue)
	if v%2 == 0 {
		return -int32(v / 2)
	}
	return int32(v/2 + 1)
}

const anyValue = 1<<32 - 2

// AudioConfig reads an AudioSpecificConfig (ISO 14496-3 1.6.2.1): the audio object type,
// which is the last part of mp4a.40.x, and the rate in Hz and number of channels, 0 where
// they are not declared.
func AudioConfig(p []byte) (object, rate, channels int) {
	r := bitReader{p: p}
	object = int(r.bits(5))
	if object == 31 {
		object = 32 + int(r.bits(6))
	}
	if i := r.bits(4); i == 15 {
		rate = int(r.bits(24))
	} else {
		rate = SampleRate(int(i))
	}
	channels = [16]int{0, 1, 2, 3, 4, 5, 6, 8, 11: 7, 8, 24, 8}[r.bits(4)] // table 1.19
	if r.bad {
		return object, 0, 0
	}
	return object, rate, channels
}

// Audio object types (ISO 14496-3 table 1.17).
const (
	aacLC  = 2
	aacSBR = 5  // HE-AAC
	aacPS  = 29 // HE-AAC v2
)

// extendedObject returns the audio object type of an AudioSpecificConfig of AAC-LC, whose end may declare HE-AAC to the
// decoders that know it (ISO 14496-3 1.6.5.2).
func extendedObject(p []byte) int {
	r := bitReader{p: p, pos: 5}
	skipRate := func() {
		if r.bits(4) == 15 {
			r.skip(24)
		}
	}
	skipRate()
	// A programme config element, a core coder or an extension flag would move what follows.
	if r.bits(4) == 0 || r.bits(3)&3 != 0 || r.bits(11) != 0x2b7 || r.bits(5) != aacSBR || !r.flag() {
		return aacLC
	}
	skipRate()
	if r.bits(11) == 0x548 && r.flag() {
		return aacPS
	}
	return aacSBR
}

// SampleRate is the rate in Hz of a sampling frequency index (ISO 14496-3 table 1.18), 0
// for one that is reserved.
func SampleRate(index int) int {
	rates := [...]int{96000, 88200, 64000, 48000, 44100, 32000, 24000, 22050, 16000, 12000, 11025, 8000, 7350}
	if index < 0 || index >= len(rates) {
		return 0
	}
	return rates[index]
}
