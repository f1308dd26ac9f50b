package audio

import (
	"bytes"
	"encoding/binary"
	"time"
)

// owner is that of the PRIV frame with the media time of the first sample, "expressed as a
// big-endian eight-octet number": 33 bits of 90 kHz (HLSbis 3.1.3).
const owner = "com.apple.streaming.transportStreamTimestamp\x00"

// tag reads the ID3 tag at off into s and returns its end, or off if there is none.
func (r *reader) tag(off int64, s *Segment) int64 {
	head := r.peek(off, 10)
	if len(head) < 10 || string(head[:3]) != "ID3" {
		return off
	}
	version, flags := head[3], head[5]
	end := off + 10 + syncsafe(head[6:])
	at := off + 10
	if flags&0x40 != 0 { // extended header; 2.3 does not count the size itself
		if n := r.peek(at, 4); len(n) < 4 {
			return end
		} else if version == 3 {
			at += 4 + int64(binary.BigEndian.Uint32(n))
		} else {
			at += syncsafe(n)
		}
	}
	for i := 0; i < maxTags && s != nil && !s.Timed && at+10 <= end; i++ {
		frame := r.peek(at, 10)
		if len(frame) < 10 || frame[0] == 0 { // padding
			break
		}
		size := int64(binary.BigEndian.Uint32(frame[4:]))
		if version >= 4 {
			size = syncsafe(frame[4:])
		}
		at += 10
		if string(frame[:4]) == "PRIV" && size >= int64(len(owner))+8 {
			if p := r.peek(at, len(owner)+8); len(p) == len(owner)+8 && bytes.HasPrefix(p, []byte(owner)) {
				s.Start, s.Timed = ticks(binary.BigEndian.Uint64(p[len(owner):])), true
			}
		}
		at += size
	}
	if flags&0x10 != 0 { // footer
		end += 10
	}
	return end
}

// ticks turns the lower 33 bits of a clock of 90 kHz into a duration.
func ticks(n uint64) time.Duration { return time.Duration(n&(1<<33-1)) * 100000 / 9 }

// syncsafe reads 28 bits that lie in four bytes.
func syncsafe(p []byte) int64 {
	return int64(p[0]&0x7f)<<21 | int64(p[1]&0x7f)<<14 | int64(p[2]&0x7f)<<7 | int64(p[3]&0x7f)
}
