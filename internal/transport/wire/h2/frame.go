package h2

import "encoding/binary"

// Preface is what a client begins with (RFC 9113 section 3.4).
const Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// FrameHead is the size of a frame's header: length, type, flags and stream (section 4.1).
const FrameHead = 9

const (
	// maxFrame is the longest payload in both directions. It is the initial value of
	// SETTINGS_MAX_FRAME_SIZE: a longer frame would only hold up more urgent ones.
	maxFrame = 16 << 10

	initialWindow = 65535     // section 6.9.2
	maxWindow     = 1<<31 - 1 // section 6.9.1
	receiveWindow = 256 << 10 // how much of all its bodies a client may send ahead
)

// The types of frames (section 6).
const (
	frameData = iota
	frameHeaders
	framePriority
	frameReset
	frameSettings
	framePushPromise
	framePing
	frameGoAway
	frameWindowUpdate
	frameContinuation
)

// Their flags.
const (
	flagAck       = 0x1
	flagEndStream = 0x1
	flagEndBlock  = 0x4
	flagPadded    = 0x8
	flagPriority  = 0x20
)

// The settings (section 6.5.2).
const (
	settingTableSize     = 0x1
	settingEnablePush    = 0x2
	settingMaxStreams    = 0x3
	settingInitialWindow = 0x4
	settingMaxFrame      = 0x5
	settingMaxHeaderList = 0x6

	settingSize = 6 // bytes
)

// A frame is one that was received.
type frame struct {
	kind, flags byte
	stream      uint32
	payload     []byte
}

// frameLength returns the length of the payload of the frame whose header b begins with.
func frameLength(b []byte) int { return int(b[0])<<16 | int(b[1])<<8 | int(b[2]) }

// uint31 reads a number whose first bit is reserved, and "MUST be ignored when receiving" (section 4.1).
func uint31(b []byte) uint32 { return binary.BigEndian.Uint32(b) &^ (1 << 31) }

// unpadded returns the payload without its padding. It reports false if that is longer than the payload.
func (f *frame) unpadded() ([]byte, bool) {
	p := f.payload
	if f.flags&flagPadded == 0 {
		return p, true
	}
	if len(p) == 0 || int(p[0]) >= len(p) {
		return nil, false
	}
	return p[1 : len(p)-int(p[0])], true
}

func appendHead(b []byte, length int, kind, flags byte, stream uint32) []byte {
	return append(b, byte(length>>16), byte(length>>8), byte(length), kind, flags,
		byte(stream>>24), byte(stream>>16), byte(stream>>8), byte(stream))
}

// appendNumber appends a frame whose payload is one number: RST_STREAM or WINDOW_UPDATE.
func appendNumber(b []byte, kind byte, stream, n uint32) []byte {
	return binary.BigEndian.AppendUint32(appendHead(b, 4, kind, 0, stream), n)
}

func appendSetting(b []byte, id uint16, value int) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(b, id), uint32(value))
}

func appendGoAway(b []byte, last uint32, code Code, reason string) []byte {
	b = binary.BigEndian.AppendUint32(appendHead(b, 8+len(reason), frameGoAway, 0, 0), last)
	return append(binary.BigEndian.AppendUint32(b, uint32(code)), reason...)
}

// Refusal returns all that a server says on a connection which it does not serve.
func Refusal(code Code) []byte {
	return appendGoAway(appendHead(nil, 0, frameSettings, 0, 0), 0, code, "")
}
