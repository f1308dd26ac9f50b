package mpegts

import "time"

// Lead returns by how much media are sent ahead of when they are decoded: how far the decoding
// time of the first unit that comes with a clock reference (PCR) is after that. p is a segment,
// or its beginning. false: there is no such unit in it.
func Lead(p []byte) (lead time.Duration, ok bool) {
	for ; len(p) >= packetSize; p = p[packetSize:] {
		b := p[:packetSize]
		// No error, a unit begins, an adaptation field and a payload.
		if b[0] != syncByte || b[1]&0xc0 != 0x40 || b[3]&0x30 != 0x30 {
			continue
		}
		n := int(b[4])
		clock, ok := ClockReference(b)
		if !ok || n > packetSize-5 {
			continue
		}
		if dts, timed := decoded(b[5+n:]); timed {
			if d := (dts - uint64(clock)) % wrap; d < wrap/2 {
				return ticks(int64(d)), true
			}
		}
	}
	return 0, false
}

// decoded reads when the unit is decoded that a PES packet begins (2.4.3.7): where it does not
// say so, when it is presented.
func decoded(p []byte) (dts uint64, timed bool) {
	_, dts, timed = unit(p)
	if timed && p[7]&0x40 != 0 && p[8] >= 10 && len(p) >= 19 {
		dts = uint64(p[14]>>1&7)<<30 | uint64(p[15])<<22 | uint64(p[16]>>1)<<15 | uint64(p[17])<<7 | uint64(p[18]>>1)
	}
	return dts, timed
}

// ClockReference returns the PCR of a whole packet as 33 bits of 90 kHz (ISO 13818-1 2.4.3.5), and false if it has none.
func ClockReference(p []byte) (int64, bool) {
	return int64(p[6])<<25 | int64(p[7])<<17 | int64(p[8])<<9 | int64(p[9])<<1 | int64(p[10]>>7), p[3]&0x20 != 0 && p[4] >= 7 && p[5]&0x10 != 0
}
