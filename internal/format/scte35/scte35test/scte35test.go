// Package scte35test writes SCTE 35 messages for tests, without the library that reads them.
package scte35test

import (
	"encoding/binary"
	"slices"
	"time"
)

// Now is the splice time of a message that applies at once.
const Now = -1

// Insert returns a splice_insert for a PTS. A length of 0 is none.
func Insert(id uint32, out bool, pts int64, length time.Duration, returns bool) []byte {
	body := append(binary.BigEndian.AppendUint32(nil, id), 0x7f, 0x4f|bit(out, 7)|bit(length > 0, 5)|bit(pts == Now, 4))
	if pts != Now {
		body = append(body, spliceTime(pts)...)
	}
	if length > 0 {
		body = append(body, field(0x7e|bit(returns, 7), ticks(length))...)
	}
	return Section(5, append(body, 0, 1, 0, 0), nil)
}

// Cancel returns a splice_insert that withdraws an event.
func Cancel(id uint32) []byte {
	return Section(5, append(binary.BigEndian.AppendUint32(nil, id), 0xff), nil)
}

// Signal returns a time_signal for a PTS.
func Signal(pts int64, descriptors ...[]byte) []byte {
	return Section(6, spliceTime(pts), slices.Concat(descriptors...))
}

// Segmentation returns a segmentation descriptor of a type. A length of 0 is none.
func Segmentation(id uint32, kind byte, length time.Duration) []byte {
	body := append(binary.BigEndian.AppendUint32([]byte("CUEI"), id), 0x7f, 0xbf|bit(length > 0, 6))
	if length > 0 {
		body = append(body, field(0, ticks(length))...)
	}
	body = append(body, 0, 0, kind, 0, 0)
	return append([]byte{2, byte(len(body))}, body...)
}

// Section returns a splice_info_section.
func Section(command byte, body, descriptors []byte) []byte {
	return Seal(slices.Concat([]byte{0xfc, 0x30, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xf0, byte(len(body)), command}, body, []byte{0, byte(len(descriptors))}, descriptors))
}

// Adjusted returns a section with a pts_adjustment.
func Adjusted(section []byte, by int64) []byte {
	return Seal(slices.Concat(section[:4], field(0, by), section[9:len(section)-4]))
}

// Seal sets the length of any section of MPEG-TS, and appends its CRC.
func Seal(section []byte) []byte {
	binary.BigEndian.PutUint16(section[1:], uint16(section[1]&0xf0)<<8|uint16(len(section)+1))
	crc := ^uint32(0)
	for i := range 8 * len(section) {
		crc = crc<<1 ^ 0x04c11db7*(crc>>31^uint32(section[i/8]>>(7-i%8)&1))
	}
	return binary.BigEndian.AppendUint32(section, crc)
}

func spliceTime(pts int64) []byte {
	if pts == Now {
		return []byte{0x7f}
	}
	return field(0xfe, pts)
}

// field returns seven bits of flags and 33 bits of n.
func field(flags byte, n int64) []byte {
	return binary.BigEndian.AppendUint32([]byte{flags | byte(n>>32&1)}, uint32(n))
}

func ticks(d time.Duration) int64 { return d.Milliseconds() * 90 }

func bit(set bool, n int) byte {
	if set {
		return 1 << n
	}
	return 0
}
