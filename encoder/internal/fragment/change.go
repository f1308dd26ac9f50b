package fragment

import (
	"strings"

	"weir/internal/format/cmaf"
)

// Changed reports whether the video's size, scan or codec differs from the header from this chunk on. Encoders signal
// such a change in band, which FFmpeg ignores while it copies, and so do players.
func (h *Header) Changed(c *Chunk) bool {
	t := &h.Tracks[c.Track]
	if t.Kind != cmaf.Video {
		return false
	}
	switch {
	case strings.HasPrefix(t.Codec, "avc1"):
		return h264.changed(c, t)
	case strings.HasPrefix(t.Codec, "hvc1"), strings.HasPrefix(t.Codec, "hev1"):
		return h265.changed(c, t)
	}
	return false
}

// units tells apart the NAL units of a codec by their first two bytes.
type units struct {
	isSPS, isFrame, isWrong func(a, b byte) bool
	read                    func(sps []byte) (cmaf.Parameters, error)
}

var (
	h264 = units{
		read:    cmaf.ParametersH264,
		isSPS:   func(a, _ byte) bool { return a&31 == 7 },
		isFrame: func(a, _ byte) bool { return a&31 == 1 || a&31 == 5 && a>>5 != 0 },
		// "nal_ref_idc shall not be equal to 0 for NAL units with nal_unit_type equal to 5" (Rec. ITU-T H.264 7.4.1), and
		// types 2 to 4 are of the unused Extended profile. MPEG-2 looks like that.
		isWrong: func(a, _ byte) bool { return a == 5 || a&31 < 5 && a&31 != 1 },
	}
	h265 = units{
		read:  cmaf.ParametersH265,
		isSPS: func(a, _ byte) bool { return a>>1 == 33 },
		// nuh_layer_id is 0, and nuh_temporal_id_plus1 is not (Rec. ITU-T H.265 7.4.2.2)
		isFrame: func(a, b byte) bool { return a>>1 < 32 && a&1 == 0 && b > 0 && b < 8 },
		// forbidden_zero_bit is 0 (7.4.2.2), and the sequence header of MPEG-2 sets it.
		isWrong: func(a, _ byte) bool { return a>>7 == 1 },
	}
)

// changed looks at a chunk up to its first frame. There is none if another codec follows: FFmpeg takes its bytes for
// units that make no sense.
func (u *units) changed(c *Chunk, t *cmaf.Single) bool {
	for unit := range c.units {
		if len(unit) < 2 {
			return false
		}
		a, b := unit[0], unit[1]
		if wrong := u.isWrong(a, b); wrong || u.isFrame(a, b) {
			return wrong
		}
		if u.isSPS(a, b) {
			if p, err := u.read(unit); err == nil && (p.Width != t.Width || p.Height != t.Height || p.Interlaced != t.Interlaced) {
				return true
			}
		}
	}
	return c.Samples > 1 // a single frame may have been lost on the way
}
