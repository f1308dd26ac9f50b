package datagram

import (
	"encoding/binary"
	"time"
)

const (
	syncByte     = 0x47
	packetSize   = 188
	typeMP2T     = 33 // RFC 3551, section 6
	firstDynamic = 96

	// maxForeign is more packets than FEC sends in a row, which has a dynamic payload type like most video.
	maxForeign = 50
)

// A header is what matters here of an RTP header.
type header struct {
	ssrc        uint32
	sequence    uint16
	payloadType byte
}

// follows reports whether h is the packet that a sender sends after before.
func (h header) follows(before header) bool {
	before.sequence++
	return h == before
}

// parseRTP reads an RTP packet (RFC 3550, section 5.1), and refuses RTCP (RFC 5761, section 4).
func parseRTP(b []byte) (h header, payload []byte, ok bool) {
	if len(b) < 12 || b[0]>>6 != 2 || b[1] >= 192 && b[1] <= 223 {
		return h, nil, false
	}
	start, end := 12+4*int(b[0]&0x0f), len(b)
	if b[0]&0x10 != 0 {
		start += 4
		if start <= end {
			start += 4 * int(binary.BigEndian.Uint16(b[start-2:]))
		}
	}
	if b[0]&0x20 != 0 {
		end -= int(b[end-1])
	}
	if start > end {
		return h, nil, false
	}
	return header{binary.BigEndian.Uint32(b[8:]), binary.BigEndian.Uint16(b[2:]), b[1] & 0x7f}, b[start:end], true
}

// wholePackets reports whether b looks like transport packets, none of which is cut.
func wholePackets(b []byte) bool {
	return len(b) > 0 && len(b)%packetSize == 0 && b[0] == syncByte && b[len(b)-packetSize] == syncByte
}

// An unwrapper distinguishes RTP from plain MPEG-TS, and passes on the MPEG-TS of both.
type unwrapper struct {
	window  window
	last    header // of the datagram before, if it looked like RTP
	foreign int    // RTP packets in a row with another payload

	// cut says that the datagram before was plain and not whole packets, as FFmpeg sends them by default. The next one
	// may then start with any bytes, so it takes two headers in sequence to show RTP.
	cut bool
}

func (u *unwrapper) take(b []byte, arrived time.Time) error {
	if len(b) == 0 {
		return nil
	}
	h, payload, isRTP := parseRTP(b)
	follows := isRTP && h.follows(u.last)
	u.last = h
	switch {
	case b[0] == syncByte && (!u.window.started || len(b) >= packetSize), u.cut && !follows, b[0]>>6 != 2 && !u.window.started:
		u.window.stop()
		u.cut, u.foreign = !wholePackets(b), 0
		u.window.write(b, arrived)
	case !isRTP:
	case h.payloadType == typeMP2T || wholePackets(payload):
		u.cut, u.foreign = false, 0
		u.window.add(h, payload, arrived)
	default:
		u.cut = false
		u.foreign++
		if u.foreign >= maxForeign || follows && h.payloadType < firstDynamic && !u.window.started {
			return ErrNotTS
		}
	}
	return nil
}
