package cmaf

// The values of VIDEO-RANGE (HLSbis 4.4.6.2), which name the transfer characteristics.
const (
	SDR = "SDR"
	HLG = "HLG"
	PQ  = "PQ"
)

// Transfer is a TransferCharacteristics code point (ISO 23091-2 8.2). The parameter sets of
// H.264 and H.265, AV1, VP9 and MP4 share them.
type Transfer byte

const (
	unspecified Transfer = 2
	transferPQ  Transfer = 16 // SMPTE ST 2084
	transferHLG Transfer = 18 // ARIB STD-B67
)

// VideoRange is SDR, HLG or PQ, and empty where the code point tells nothing.
func (t Transfer) VideoRange() string {
	switch t {
	case 0, unspecified, 3: // reserved, unspecified, reserved
		return ""
	case transferPQ:
		return PQ
	case transferHLG:
		return HLG
	}
	return SDR
}

// Parameters are what a sequence parameter set says.
type Parameters struct {
	Codec string // as RFC 6381 has it: avc1.64001f, hvc1.1.6.L93.B0
	// Width and Height are in pixels within the cropping or conformance window.
	Width, Height int
	// FrameRate is in frames a second, 0 where it is not declared or not sensible.
	FrameRate float64
	// Transfer is 0 where it is not declared. An [AlternativeTransfer] counts for more.
	Transfer Transfer
	// Primaries and Matrix are the other code points of the colours, 0 where they are not declared.
	Primaries, Matrix byte
	// Interlaced says that frames of H.264 may be coded as fields.
	Interlaced bool
	// PixelWidth and PixelHeight are the aspect ratio of a pixel; 0: not declared.
	PixelWidth, PixelHeight uint32
}

// pixelShapes are the aspect ratios of pixels by aspect_ratio_idc (H.264 table E-1).
var pixelShapes = [...][2]uint32{{}, {1, 1}, {12, 11}, {10, 11}, {16, 11}, {40, 33}, {24, 11}, {20, 11}, {32, 11}, {80, 33}, {18, 11}, {15, 11},
	{64, 33}, {160, 99}, {4, 3}, {3, 2}, {2, 1}}

// readVUI reads the beginning of the video usability information, which H.264 (E.1.1) and
// H.265 (E.2.1) have in common: up to chroma_loc_info.
func (s *Parameters) readVUI(r *bitReader) {
	var t Transfer
	var primaries, matrix byte
	var shape [2]uint32
	if r.flag() { // aspect_ratio_info_present_flag
		if idc := int(r.bits(8)); idc == 255 { // Extended_SAR
			shape = [2]uint32{r.bits(16), r.bits(16)}
		} else if idc < len(pixelShapes) {
			shape = pixelShapes[idc]
		}
	}
	if r.flag() { // overscan_info_present_flag
		r.skip(1)
	}
	if r.flag() { // video_signal_type_present_flag
		r.skip(4)
		if r.flag() { // colour_description_present_flag
			primaries = byte(r.bits(8))
			t = Transfer(r.bits(8))
			matrix = byte(r.bits(8))
		}
	}
	if r.flag() { // chroma_loc_info_present_flag
		r.ue(5)
		r.ue(5)
	}
	if !r.bad {
		s.Transfer, s.PixelWidth, s.PixelHeight = t, shape[0], shape[1]
		s.Primaries, s.Matrix = primaries, matrix
	}
}

// maxSEI is how much of a unit of supplemental enhancement information is read.
const maxSEI = 4 << 10

// Messages of supplemental enhancement information that H.264 and H.265 have in common.
const (
	// RecoveryPoint is on a frame that decoding can start with.
	RecoveryPoint = 6
	// AlternativeTransfer has a Transfer that is preferred over that of the parameter sets
	// (ITU-T H.265 D.3.38, H.264 D.2.32): broadcasters send HLG as SDR (1, 14) with this
	// beside it, so that old receivers show something.
	AlternativeTransfer = 147
)

// Messages calls f for the messages in a NAL unit of supplemental enhancement information,
// whose NAL header has been taken off.
func Messages(sei []byte, f func(kind int, payload []byte)) {
	p := unescape(sei[:min(len(sei), maxSEI)])
	number := func() (n int) { // payloadType and payloadSize (7.3.5): ff is 255 and more to come
		for len(p) > 0 {
			c := p[0]
			p = p[1:]
			n += int(c)
			if c != 0xff {
				break
			}
		}
		return n
	}
	for len(p) > 2 { // less is rbsp_trailing_bits
		kind, size := number(), number()
		if size > len(p) {
			return
		}
		f(kind, p[:size])
		p = p[size:]
	}
}
