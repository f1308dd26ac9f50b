package fragment

import "bytes"

// What begins closed captions in an SEI message of H.264 or HEVC, and in user data of MPEG-2 (ATSC A/53 part 4).
const (
	captionsInSEI      = "\xb5\x00\x31GA94\x03"
	captionsInUserData = "\x00\x01\xb2GA94\x03"
)

// HasCaptions reports whether video carries CEA-608 or 708 captions. Only old versions of FFmpeg list them with the stream.
func (c *Chunk) HasCaptions() bool {
	return bytes.Contains(c.Bytes, []byte(captionsInSEI)) || bytes.Contains(c.Bytes, []byte(captionsInUserData))
}

// CaptionChannels says of CC1 to CC4 whether they are in use.
type CaptionChannels [4]bool

// Add notes the channels of CEA-608 in which a chunk of H.264 or HEVC begins a caption.
func (used *CaptionChannels) Add(c *Chunk) {
	for rest := c.Bytes; ; {
		_, rest, _ = bytes.Cut(rest, []byte(captionsInSEI))
		if len(rest) < 2 {
			return
		}
		count := int(rest[0] & 0x1f)
		for p := rest[2:]; count > 0 && len(p) >= 3; p, count = p[3:], count-1 {
			const valid = 4
			field, first, second := p[0]&3, p[1]&0x7f, p[2]&0x7f // without their parity bits
			if p[0]&valid != 0 && field < 2 && beginsCaption(first, second) {
				used[2*field+first>>3&1] = true
			}
		}
	}
}

// beginsCaption reports whether two bytes are a command that starts a pop-on, roll-up or paint-on caption. Bit 3 of the
// first chooses between the two channels of a field, and bit 0 is set in the second field.
func beginsCaption(first, second byte) bool {
	return first&^0x09 == 0x14 && bytes.IndexByte([]byte{0x20, 0x25, 0x26, 0x27, 0x29}, second) >= 0
}
