package fragment

import (
	"encoding/binary"
	"time"
)

// A Chunk is a fragment of one track.
type Chunk struct {
	Track    int           // index in Header.Tracks
	Start    time.Duration // on the clock of all tracks
	Duration time.Duration
	Delay    time.Duration // from its start to when its first frame is presented; 0 in what a Reader returns
	Samples  int
	Key      bool   // a decoder can start with it
	Splice   bool   // it is a key frame at which an ad break starts or ends
	Bytes    []byte // moof and mdat; never changed
	Twin     []byte // likewise, of the same frames in the other variant of a watermark; nil: it has none
}

// End is when the chunk is over.
func (c *Chunk) End() time.Duration { return c.Start + c.Duration }

// OpensGOP reports whether H.264 starts with a key frame that is no IDR frame, so that the frames after it may
// refer to the segment before.
func (c *Chunk) OpensGOP() bool {
	for unit := range c.units {
		if len(unit) >= 2 && h264.isFrame(unit[0], unit[1]) {
			return c.Key && unit[0]&31 != 5
		}
	}
	return false
}

// units yields the NAL units of H.264 or HEVC, and a last one of nil where a length is wrong.
func (c *Chunk) units(yield func([]byte) bool) {
	for rest := c.Media(); len(rest) > 5; {
		n := int(binary.BigEndian.Uint32(rest))
		if n > len(rest)-4 {
			yield(nil)
			return
		}
		if !yield(rest[4 : 4+n]) {
			return
		}
		rest = rest[4+n:]
	}
}

// Media returns what is in the chunk's mdat.
func (c *Chunk) Media() []byte {
	moof := int(binary.BigEndian.Uint32(c.Bytes))
	if moof+8 > len(c.Bytes) {
		return nil
	}
	return c.Bytes[moof+8:]
}
