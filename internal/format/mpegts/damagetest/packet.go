package damagetest

import (
	"iter"
	"time"
)

const (
	packetSize = 188
	second     = 90000 // in ticks
	wrap       = 1 << 33
)

// Wrap is the time after which timestamps start again at 0.
const Wrap = wrap * 100000 / 9 * time.Nanosecond

func ticks(d time.Duration) int64 {
	return int64((9*d + 50*time.Microsecond) / (100 * time.Microsecond))
}

func duration(ticks int64) time.Duration { return time.Duration(ticks * 100000 / 9) }

// A packet is a transport packet (ISO 13818-1 2.4.3.2). This package shares no code with the reader that it tests.
type packet []byte

func packets(b []byte) iter.Seq[packet] {
	return func(yield func(packet) bool) {
		for len(b) >= packetSize && yield(b[:packetSize]) {
			b = b[packetSize:]
		}
	}
}

func (p packet) pid() uint16      { return readPID(p[1:]) }
func (p packet) hasPayload() bool { return p[3]&0x10 != 0 }

func readPID(b []byte) uint16       { return uint16(b[0]&31)<<8 | uint16(b[1]) }
func writePID(b []byte, pid uint16) { b[0], b[1] = b[0]&^31|byte(pid>>8)&31, byte(pid) }

// start returns the payload of a packet that starts a PES packet or a section.
func (p packet) start() []byte {
	switch {
	case p[1]&0x40 == 0 || !p.hasPayload():
		return nil
	case p[3]&0x20 != 0:
		return p[min(packetSize, 5+int(p[4])):]
	}
	return p[4:]
}

// pes returns the PES packet as far as this packet has it; nil: it starts none.
func (p packet) pes() []byte {
	if b := p.start(); len(b) >= 14 && b[0] == 0 && b[1] == 0 && b[2] == 1 && len(b) >= 9+int(b[8]) {
		return b
	}
	return nil
}

func (p packet) pcr() (int64, bool) {
	if p[3]&0x20 == 0 || p[4] < 7 || p[5]&0x10 == 0 {
		return 0, false
	}
	return int64(p[6])<<25 | int64(p[7])<<17 | int64(p[8])<<9 | int64(p[9])<<1 | int64(p[10]>>7), true
}

func (p packet) shiftPCR(by int64) {
	if pcr, ok := p.pcr(); ok {
		pcr += by
		p[6], p[7], p[8], p[9], p[10] = byte(pcr>>25), byte(pcr>>17), byte(pcr>>9), byte(pcr>>1), byte(pcr<<7)|p[10]&0x7f
	}
}

// restamp changes the PTS and the DTS, where the packet has them.
func (p packet) restamp(change func(int64) int64) {
	pes := p.pes()
	if pes == nil {
		return
	}
	for i := range [4]int{2: 1, 3: 2}[pes[7]>>6] {
		b := pes[9+5*i:]
		t := change(int64(b[0]>>1&7)<<30 | int64(b[1])<<22 | int64(b[2]>>1)<<15 | int64(b[3])<<7 | int64(b[4]>>1))
		b[0], b[1], b[2], b[3], b[4] = b[0]&0xf1|byte(t>>29)&14, byte(t>>22), byte(t>>14)|1, byte(t>>7), byte(t<<1)|1
	}
}

// shift moves all times of the packet.
func (p packet) shift(by int64) {
	p.shiftPCR(by)
	p.restamp(func(t int64) int64 { return t + by })
}

// Tracks is a set of a feed's tracks.
type Tracks uint8

// The kinds of tracks.
const (
	Video Tracks = 1 << iota
	Audio
	All = Video | Audio
)

// kinds tells the tracks of a feed apart by the stream_id of their PES packets.
type kinds [1 << 13]Tracks

func (k *kinds) of(p packet) Tracks {
	const privateStream = 0xbd // AC-3
	switch pes := p.pes(); {
	case pes == nil:
	case pes[3]>>4 == 0xe:
		k[p.pid()] = Video
	case pes[3]>>5 == 6, pes[3] == privateStream:
		k[p.pid()] = Audio
	}
	return k[p.pid()]
}
