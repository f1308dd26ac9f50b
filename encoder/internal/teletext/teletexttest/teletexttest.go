// Package teletexttest generates teletext for tests, since FFmpeg cannot encode it.
package teletexttest

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"
	"testing"
	"time"
)

// A Caption is what a page shows from a moment on.
type Caption struct {
	At       time.Duration // after the first frame
	Impaired bool          // on page 151, and not on page 150
	Text     string        // with the codes of EN 300 706; "": the page is cleared
	Option   byte          // C12 to C14, which select the characters
	Accents  []Accent
	Update   bool // the header does not erase the page (C4)
}

// An Accent is put on a letter of the first line.
type Accent struct {
	Column int
	Mark   byte // 1: grave, 2: acute, 3: circumflex, ... 15: caron
	Letter byte
}

// PIDs of FFmpeg's transport streams, and one that it does not use.
const (
	tablePID    = 0x1000
	videoPID    = 0x100
	audioPID    = 0x101
	teletextPID = 0x102
)

// Add adds German subtitles to a transport stream of FFmpeg's with H.264 and AAC, as EN 300 472 and EN 300 706
// have it.
func Add(t *testing.T, stream []byte, captions ...Caption) (out []byte) {
	t.Helper()
	zero := int64(-1)
	for n := byte(0); len(stream) >= 188; stream = stream[188:] {
		p := stream[:188]
		pid := int(binary.BigEndian.Uint16(p[1:]) & 0x1fff)
		if begins := p[1]&0x40 != 0; pid == videoPID && begins && zero < 0 {
			zero = timeOf(p)
		}
		if pid == videoPID && p[3]&0x20 != 0 && p[4] > 0 && p[5]&0x10 != 0 {
			clock := int64(binary.BigEndian.Uint32(p[6:]))<<1 | int64(p[10]>>7)
			// Receivers show teletext when it comes.
			for ; len(captions) > 0; captions = captions[1:] {
				at := zero + int64(captions[0].At)*9/100000
				if clock < at-40*90 {
					break
				}
				out = append(out, packets(&n, at, &captions[0])...)
			}
		}
		if pid == tablePID {
			p = programme(p[3])
		}
		out = append(out, p...)
	}
	if len(captions) > 0 {
		t.Fatalf("the stream ends before caption %+v", captions[0])
	}
	return out
}

// Stream is a transport stream with subtitles alone.
func Stream(captions ...Caption) []byte {
	out := table(0, []byte{0, 0xb0, 0, 0, 1, 0xc1, 0, 0, 0, 1, 0xe0 | tablePID>>8, tablePID & 0xff})
	out = append(out, programme(0x10)...)
	n := byte(0)
	for i := range captions {
		out = append(out, packets(&n, int64(captions[i].At)*9/100000, &captions[i])...)
	}
	return out
}

// InLanguage returns a stream whose programme map gives the first page another language.
func InLanguage(stream []byte, language string) (out []byte) {
	for p := range slices.Chunk(stream, 188) {
		if int(p[1]&0x1f)<<8|int(p[2]) == tablePID {
			counter := p[3]
			p = table(tablePID, bytes.Replace(p[5:4+p[7]], []byte("deu"), []byte(language), 1))
			p[3] = counter
		}
		out = append(out, p...)
	}
	return out
}

// timeOf reads the PTS at the beginning of a PES packet.
func timeOf(packet []byte) int64 {
	p := packet[4:]
	if packet[3]&0x20 != 0 {
		p = p[1+int(p[0]):]
	}
	return int64(p[9]&0x0e)<<29 | int64(p[10])<<22 | int64(p[11]&0xfe)<<14 | int64(p[12])<<7 | int64(p[13])>>1
}

// programme is a packet with the table of the streams. Its counter is that of the packet whose place it takes.
func programme(counter byte) []byte {
	section := []byte{0x02, 0xb0, 0, 0, 1, 0xc1, 0, 0, 0xe0 | videoPID>>8, videoPID & 0xff, 0xf0, 0,
		0x1b, 0xe0 | videoPID>>8, videoPID & 0xff, 0xf0, 0,
		0x0f, 0xe0 | audioPID>>8, audioPID & 0xff, 0xf0, 0,
		0x06, 0xe0 | teletextPID>>8, teletextPID & 0xff, 0xf0, 12, 0x56, 10, 'd', 'e', 'u', 2<<3 | 1, 0x50, 'd', 'e', 'u', 5<<3 | 1, 0x51}
	p := table(tablePID, section)
	p[3] = counter
	return p
}

// table is a packet with a section, whose length and checksum are added.
func table(pid uint16, section []byte) []byte {
	section[2] = byte(len(section) + 4 - 3)
	crc := ^uint32(0)
	for _, b := range section {
		crc ^= uint32(b) << 24
		for range 8 {
			crc = crc<<1 ^ 0x04c11db7*(crc>>31)
		}
	}
	p := append([]byte{0x47, 0x40 | byte(pid>>8), byte(pid), 0x10, 0}, binary.BigEndian.AppendUint32(section, crc)...)
	for len(p) < 188 {
		p = append(p, 0xff)
	}
	return p
}

// packets encodes a page as one PES packet.
func packets(n *byte, at int64, c *Caption) (out []byte) {
	const subtitle = 8
	clears := byte(8)
	if c.Update {
		clears = 0
	}
	number := byte(0)
	if c.Impaired {
		number = 1
	}
	units := row(0, []byte{number, 5, 0, clears, 0, subtitle, 0, c.Option << 1}, "")
	if len(c.Accents) > 0 {
		units = append(units, accents(c.Accents)...)
	}
	for i, line := range strings.Split(c.Text, "\n") {
		if line != "" {
			line = "\x0b\x0b" + line + "\x0a\x0a"
		}
		units = append(units, row(byte(lowest+i), nil, line)...)
	}
	units = append(units, row(0, []byte{15, 15, 0, 0, 0, 0, 0, 0}, "")...) // ends the page
	for (46+len(units))%184 != 0 {
		units = append(append(units, 0xff, 0x2c), bytes.Repeat([]byte{0xff}, 44)...)
	}
	size := 46 + len(units) - 6
	p := []byte{0, 0, 1, 0xbd, byte(size >> 8), byte(size), 0x84, 0x80, 36, byte(0x21 | at>>29&0x0e), byte(at >> 22), byte(at>>14 | 1), byte(at >> 7), byte(at<<1 | 1)}
	p = append(append(p, bytes.Repeat([]byte{0xff}, 45-len(p))...), 0x10)
	begins := byte(0x40)
	for part := range slices.Chunk(append(p, units...), 184) {
		out = append(append(out, 0x47, begins|teletextPID>>8, teletextPID&0xff, 0x10|*n&15), part...)
		begins = 0
		*n++
	}
	return out
}

// lowest is the row of a caption's first line.
const lowest = 20

// accents returns packets X/26, which put letters with accents over those of the first line.
func accents(list []Accent) (out []byte) {
	triplets := []uint32{40 + lowest | 0x04<<6}
	for _, a := range list {
		triplets = append(triplets, uint32(a.Column+2)|uint32(0x10+a.Mark)<<6|uint32(a.Letter)<<11)
	}
	for i := 0; i < len(triplets); i += 13 {
		out = append(out, enhancement(byte(i/13), triplets[i:])...)
	}
	return out
}

// enhancement returns a packet X/26 with the first 13 triplets.
func enhancement(designation byte, triplets []uint32) []byte {
	p := row(26, []byte{designation}, "")
	for i := range 13 {
		n := uint32(0x3f | 0x1f<<6 | 0x7f<<11) // the end
		if i < len(triplets) {
			n = triplets[i]
		}
		word := n&1<<2 | n>>1&7<<4 | n>>4&0x7f<<8 | n>>11<<16
		wrong := 31
		for bit := 1; bit < 24; bit++ {
			if word>>(bit-1)&1 != 0 {
				wrong ^= bit
			}
		}
		for bit := 1; bit < 24; bit <<= 1 {
			if wrong&bit != 0 {
				word |= 1 << (bit - 1)
			}
		}
		if bits.OnesCount32(word)%2 == 0 {
			word |= 1 << 23
		}
		for k := range 3 {
			p[7+3*i+k] = bits.Reverse8(byte(word >> (8 * k)))
		}
	}
	return p
}

// hamming holds the code words of Hamming 8/4.
var hamming = [16]byte{0x15, 0x02, 0x49, 0x5e, 0x64, 0x73, 0x38, 0x2f, 0xd0, 0xc7, 0x8c, 0x9b, 0xa1, 0xb6, 0xfd, 0xea}

// row is a line of teletext in magazine 1, behind its framing.
func row(n byte, head []byte, text string) []byte {
	p := []byte{0x03, 0x2c, 0xe0 | 7 + n%16, 0xe4, bits.Reverse8(hamming[1|n&1<<3]), bits.Reverse8(hamming[n>>1])}
	for _, b := range head {
		p = append(p, bits.Reverse8(hamming[b]))
	}
	for i := 0; len(p) < 46; i++ {
		c := byte(' ')
		if i < len(text) {
			c = text[i]
		}
		if bits.OnesCount8(c)%2 == 0 {
			c |= 0x80
		}
		p = append(p, bits.Reverse8(c))
	}
	return p
}
