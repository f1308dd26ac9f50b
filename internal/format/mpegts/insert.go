package mpegts

import (
	"bytes"
	"slices"

	"weir/internal/format/cmaf"
)

// sixteen packets later a continuity counter, which has four bits, has the same value.
const sixteen = 16

// An Inserter copies a segment and inserts parameter sets into the first access unit of its
// video track, as the bytes flow by: see [Info].LacksSets. It changes one packet of the segment
// and adds sixteen. It is for one goroutine.
//
// The continuity counter of the track must fit the segments before and after. It cannot start
// lower and flag that: on the PID that carries the PCR, which is mostly the video's, "the
// continuity_counter may only be discontinuous in the packet in which a system time-base
// discontinuity occurs" (ISO 13818-1 2.4.3.5), and players reset their clock on that. After
// sixteen packets the counter is back where it was, at the price of 3 KB a segment.
type Inserter struct {
	pid    uint16
	coding Coding
	sets   []byte
	out    func([]byte)
	done   bool
	begun  bool // the first PES packet has
	header int  // bytes of its header that are still to come
	part   [packetSize]byte
	have   int
	made   [packetSize]byte // the packet being written
}

// NewInserter returns an Inserter for a segment of which Inspect says what info does. sets are
// those of a segment before it, as [Info].Sets has them. What out is given is valid until it
// returns.
func NewInserter(info *Info, sets []byte, out func([]byte)) *Inserter {
	s := &Inserter{sets: slices.Clone(sets), out: out, done: true}
	for len(s.sets) < sixteen { // "trailing_zero_8bits" (H.264 B.1): each packet has a byte at least
		s.sets = append(s.sets, 0)
	}
	for _, t := range info.Tracks {
		if t.Kind == cmaf.Video {
			s.pid, s.coding = uint16(t.ID), streamOfCodec(t.Codec)
			s.done = len(sets) == 0 || s.coding != H264 && s.coding != HEVC
			break
		}
	}
	return s
}

// Write takes the next bytes of the segment.
func (s *Inserter) Write(p []byte) {
	if s.have > 0 {
		n := copy(s.part[s.have:], p)
		p = p[n:]
		s.have += n
		if s.have < packetSize {
			return
		}
		s.take(s.part[:])
		s.have = 0
	}
	for ; len(p) >= packetSize && !s.done; p = p[packetSize:] {
		s.take(p[:packetSize])
	}
	if s.done {
		if len(p) > 0 {
			s.out(p)
		}
		return
	}
	s.have = copy(s.part[:], p)
}

func (s *Inserter) take(b []byte) {
	k, ok := parse(b)
	if !ok || k.pid != s.pid || !k.start && !s.begun {
		s.out(b)
		return
	}
	if k.start {
		if _, _, timed := unit(k.payload); s.begun || !timed {
			s.done = true // not a PES packet, or one without video: leave the segment as it is
			s.out(b)
			return
		}
		s.begun, s.header = true, 9+int(k.payload[8])
		// PES_packet_length: "A value of 0 indicates that the PES packet length is neither
		// specified nor bounded and is allowed only in [...] a video elementary stream"
		// (2.4.3.7).
		copy(s.made[:], b)
		b = s.made[:]
		at := packetSize - len(k.payload)
		b[at+4], b[at+5] = 0, 0
	}
	if s.header >= len(k.payload) {
		s.header -= len(k.payload)
		s.out(b)
		return
	}
	at := packetSize - len(k.payload) + s.header
	s.insert(b, at+delimiter(s.coding, b[at:]))
	s.done = true
}

// insert writes packet b with the sets before its byte at.
func (s *Inserter) insert(b []byte, at int) {
	rest := slices.Concat(s.sets, b[at:])
	copy(s.made[:], b[:at])
	rest = rest[copy(s.made[at:], rest):]
	s.out(s.made[:])
	more := (len(rest) + sixteen*(packetSize-4) - 1) / (sixteen * (packetSize - 4)) * sixteen
	s.made[1] &= 0x3f // payload_unit_start_indicator
	for counter := s.made[3]; more > 0; more-- {
		n := (len(rest) + more - 1) / more
		counter = counter&0xf0 | (counter+1)&0xf
		s.fill(counter, rest[:n])
		s.out(s.made[:])
		rest = rest[n:]
	}
}

// fill makes a packet of a payload of up to 184 bytes, and stuffing before it.
func (s *Inserter) fill(counter byte, payload []byte) {
	at := packetSize - len(payload)
	s.made[3] = counter&0xcf | 0x10
	if at > 4 { // adaptation_field_control, adaptation_field_length, flags, stuffing_byte
		s.made[3] |= 0x20
		s.made[4] = byte(at - 5)
		for i := 5; i < at; i++ {
			s.made[i] = 0xff
		}
		if at > 5 {
			s.made[5] = 0
		}
	}
	copy(s.made[at:], payload)
}

// delimiter is the length of the access unit delimiter that p begins with, its start code
// included, or 0. It must come first of its unit (H.264 7.4.1.2.3, H.265 7.4.2.4.4).
func delimiter(s Coding, p []byte) int {
	i := bytes.Index(p, mark[:])
	if i < 0 || len(bytes.TrimLeft(p[:i], "\x00")) > 0 {
		return 0
	}
	n, is := i+5, s == H264 && len(p) > i+3 && p[i+3]&0x1f == 9
	if s == HEVC {
		n, is = i+6, len(p) > i+3 && p[i+3]>>1 == 35
	}
	if !is || n > len(p) {
		return 0
	}
	return n
}
