package mpegts

import (
	"bytes"
	"encoding/binary"
	"slices"

	"weir/internal/format/cmaf"
)

// A Frame is a frame of video, or one or more of audio, in the framing that a transport stream has.
type Frame struct {
	Stream   int   // index in the streams of its programme
	PTS, DTS int64 // in 90 kHz; they do not wrap
	Key      bool  // a decoder can start with it: it is audio, or a key frame with its parameter sets
	Data     []byte
}

// FirstPID is the PID of a programme's first stream, which carries the clock.
const FirstPID = 0x100

const (
	maxPID      = 0x1fff
	mapPID      = 0x1000
	payloadSize = packetSize - 4

	// In 90 kHz.
	clockEvery  = 3150       // ETSI TR 101 290 allows 40 ms
	tablesEvery = 22500      // and half a second
	clockLead   = 63000      // by which frames are sent before they are decoded
	maxPause    = 30 * 90000 // through which the clock runs on
)

// A Muxer writes a programme as chunks of a transport stream. Each continuity counter of a chunk ends at 15, and the clock
// references lie on a fixed grid, so chunks of consecutive times can be joined, whichever Muxer has written them.
type Muxer struct {
	streams  []Stream
	tables   [2][]byte // payloads: the association table and the programme map
	out      []byte
	counters [maxPID + 1]byte
	clock    int64 // the next clock reference
	tablesAt int64 // when the tables are due again
}

// NewMuxer returns a Muxer for at most 32 streams whose codings it [Carries], and those of [SubtitlesOf]. The first has
// [FirstPID].
func NewMuxer(streams []Stream) *Muxer {
	m := &Muxer{streams: streams}
	programme := []byte{0xe0 | FirstPID>>8, FirstPID & 0xff, 0xf0, 0}
	for _, s := range streams {
		d := descriptorsOf(s)
		programme = append(append(programme, streamTypes[s.Coding], 0xe0|byte(s.PID>>8), byte(s.PID), 0xf0, byte(len(d))), d...)
	}
	m.tables = [2][]byte{sectionOf(0, []byte{0, 1, 0xe0 | mapPID>>8, mapPID & 0xff}), sectionOf(2, programme)}
	return m
}

// streamTypes are those of ISO 13818-1 table 2-34, and of ATSC A/52 for Dolby.
var streamTypes = map[Coding]byte{H264: 0x1b, HEVC: 0x24, MPEG2: 0x02, ADTS: 0x0f, LATM: 0x11, MPEGAudio: 0x03, AC3: 0x81, EAC3: 0x87,
	Teletext: 0x06, Bitmaps: 0x06}

// Carries reports whether a [Muxer] can write a coding.
func Carries(c Coding) bool { return streamTypes[c] != 0 }

func descriptorsOf(s Stream) (d []byte) {
	if s.Coding.IsSubtitles() {
		return subtitleDescriptor(s)
	}
	if format := map[Coding]string{HEVC: "HEVC", AC3: "AC-3", EAC3: "EAC3"}[s.Coding]; format != "" {
		d = append(append(d, 0x05, 4), format...) // registration_descriptor
	}
	if len(s.Language) == 3 && s.Coding.IsAudio() {
		d = append(append(append(d, 0x0a, 4), s.Language...), map[cmaf.Role]byte{cmaf.Dialogue: 2, cmaf.Description: 3}[s.Role])
	}
	return d
}

// sectionOf returns a table in whole payloads. Its version follows from its content, so it changes with that.
func sectionOf(id byte, content []byte) []byte {
	n := len(content) + 9
	p := append([]byte{0, id, 0xb0 | byte(n>>8), byte(n), 0, 1, 0xc1 | byte(Checksum(content)%32)<<1, 0, 0}, content...)
	p = binary.BigEndian.AppendUint32(p, Checksum(p[1:]))
	for len(p)%payloadSize != 0 {
		p = append(p, 0xff)
	}
	return p
}

// Chunk returns the packets of frames in decode order, which fill the time between from and to. key is the offset at which
// a decoder can start, with the tables and a key frame of the first stream; -1: nowhere.
func (m *Muxer) Chunk(frames []Frame, from, to int64) (packets []byte, key int) {
	return m.write(frames, from, to, false)
}

// Segment is Chunk for a segment of HLS, whose first packets are the tables (HLSbis 3.1.1).
func (m *Muxer) Segment(frames []Frame, from, to int64) []byte {
	packets, _ := m.write(frames, from, to, true)
	return packets
}

// Gap returns a segment of HLS without media. It has only the association table, which is the same for all programmes.
func Gap() []byte {
	m := NewMuxer(nil)
	m.tables[1] = nil
	m.writeTables()
	return m.end(0)
}

func (m *Muxer) write(frames []Frame, from, to int64, tablesFirst bool) (packets []byte, key int) {
	frames = m.stuffSubtitles(frames)
	heads, counts, size := make([][]byte, len(frames)), make([]int, len(frames)), 0
	totals := make([]int, len(m.streams))
	for i := range frames {
		f := &frames[i]
		heads[i] = m.head(f)
		counts[i] = (flagsSize(f) + len(heads[i]) + len(f.Data) + payloadSize - 1) / payloadSize
		totals[f.Stream] += counts[i]
		size += counts[i]
	}
	// Only packets with a payload count (2.4.3.3), so the last frames are spread over up to 15 more.
	for i, f := range slices.Backward(frames) {
		more := max(0, min(-totals[f.Stream]&15, len(f.Data)-counts[i]))
		counts[i], totals[f.Stream] = counts[i]+more, totals[f.Stream]+more
	}
	m.begin(from, size+16*len(m.streams)+64+int(min(to-from, maxPause)/clockEvery)*3/2)
	if tablesFirst {
		m.writeTables()
	}
	key = -1
	for i := range frames {
		f := &frames[i]
		m.advance(min(f.DTS, to))
		if f.Stream == 0 && f.Key && (key < 0 || m.streams[0].Coding.IsVideo()) {
			if key < 0 {
				key = len(m.out)
			}
			m.writeTables()
			if m.clock < min(to, f.DTS+clockLead/2) {
				m.writeClock(0)
			}
		}
		m.writeFrame(f, heads[i], counts[i])
	}
	return m.end(to), key
}

// stuffSubtitles returns the frames with those of subtitles stuffed, so that each of their streams can fill a multiple of
// 16 packets.
func (m *Muxer) stuffSubtitles(frames []Frame) []Frame {
	if !slices.ContainsFunc(m.streams, func(s Stream) bool { return s.Coding.IsSubtitles() }) {
		return frames
	}
	frames = slices.Clone(frames)
	last, packets := map[int]*Frame{}, map[int]int{}
	for i := range frames {
		f := &frames[i]
		if c := m.streams[f.Stream].Coding; c.IsSubtitles() {
			f.Data = stuffed(c, f.Data, 0)
			last[f.Stream] = f
			packets[f.Stream] += (len(m.head(f)) + len(f.Data) + payloadSize - 1) / payloadSize
		}
	}
	for stream, f := range last {
		f.Data = stuffed(m.streams[stream].Coding, f.Data, -packets[stream]&15)
	}
	return frames
}

// Pause returns the packets between a chunk that ends at from and one that starts at to: tables and the running clock, or
// a discontinuity_indicator if time goes back or jumps by more than 30 s.
func (m *Muxer) Pause(from, to int64) []byte {
	if to < from || to-from > maxPause {
		return m.Jump(to)
	}
	m.begin(from, 0)
	return m.end(to)
}

// Jump returns a discontinuity_indicator for a chunk that starts at a time.
func (m *Muxer) Jump(to int64) []byte {
	m.begin(to-clockEvery, 0)
	m.writeClock(0x80)
	return m.end(to)
}

func (m *Muxer) begin(from int64, packets int) {
	m.out = make([]byte, 0, max(0, packets)*packetSize)
	m.clock = (from + clockEvery - 1) / clockEvery * clockEvery
	m.tablesAt = m.clock + tablesEvery
	clear(m.counters[:])
}

func (m *Muxer) end(to int64) []byte {
	for m.advance(to); m.counters[0]&15 != 0; {
		m.writeTables()
	}
	return m.out
}

// advance writes the clock references and tables that are due before a time.
func (m *Muxer) advance(to int64) {
	for m.clock < to {
		if m.clock >= m.tablesAt {
			m.writeTables()
		}
		m.writeClock(0)
	}
}

func (m *Muxer) writeClock(flags byte) {
	pcr := max(m.clock-clockLead, m.clock/64) // for media that start at 0 the clock creeps until they have their lead, and does not wrap
	m.clock += clockEvery
	m.writeHeader(FirstPID, false, 0, []byte{flags | 0x10, byte(pcr >> 25), byte(pcr >> 17), byte(pcr >> 9), byte(pcr >> 1), byte(pcr)<<7 | 0x7e, 0})
}

func (m *Muxer) writeTables() {
	m.tablesAt = m.clock + tablesEvery
	for i, pid := range [...]uint16{0, mapPID} {
		for at := 0; at < len(m.tables[i]); at += payloadSize {
			m.writeHeader(pid, at == 0, payloadSize, nil)
			m.out = append(m.out, m.tables[i][at:at+payloadSize]...)
		}
	}
}

// flagsSize is the room for the random_access_indicator in the first packet of a frame.
func flagsSize(f *Frame) int {
	if f.Key && f.Stream == 0 {
		return 2
	}
	return 0
}

// writeFrame writes a PES packet in so many transport packets.
func (m *Muxer) writeFrame(f *Frame, head []byte, packets int) {
	data, field := f.Data, []byte{0x40}[:flagsSize(f)/2]
	pid := m.streams[f.Stream].PID & maxPID
	for left := packets - 1; left >= 0; left-- {
		if head == nil && len(data)-left >= payloadSize { // as in nearly all packets
			m.out = append(m.out, syncByte, byte(pid>>8), byte(pid), 0x10|m.counters[pid]&15)
			m.out = append(m.out, data[:payloadSize]...)
			m.counters[pid]++
			data = data[payloadSize:]
			continue
		}
		n := min(payloadSize-2*len(field)-len(head), len(data)-left)
		m.writeHeader(pid, head != nil, len(head)+n, field)
		m.out = append(append(m.out, head...), data[:n]...)
		data, head, field = data[n:], nil, nil
	}
}

// writeHeader writes all of a packet but its payload of n bytes. field is the content of its adaptation field.
func (m *Muxer) writeHeader(pid uint16, start bool, n int, field []byte) {
	high, control := byte(pid>>8), byte(0)
	if start {
		high |= 0x40
	}
	if n > 0 {
		control = 0x10
		m.counters[pid&maxPID]++
	}
	if n < payloadSize {
		control |= 0x20
	}
	end := len(m.out) + packetSize - n
	m.out = append(m.out, syncByte, high, byte(pid), control|(m.counters[pid&maxPID]-1)&15)
	if n == payloadSize {
		return
	}
	m.out = append(append(m.out, byte(payloadSize-1-n)), field...)
	if len(field) == 0 && len(m.out) < end {
		m.out = append(m.out, 0)
	}
	for len(m.out) < end {
		m.out = append(m.out, 0xff)
	}
}

// head returns the header of a frame's PES packet (2.4.3.6), and the access unit delimiter that video needs (2.14.1, 2.17.1).
func (m *Muxer) head(f *Frame) []byte {
	p := append(make([]byte, 0, 26), 0, 0, 1, 0xc0, 0, 0, 0x84, 0x80, 5)
	if f.DTS == f.PTS {
		p = appendTime(p, 2, f.PTS)
	} else {
		p[7], p[8] = 0xc0, 10
		p = appendTime(appendTime(p, 3, f.PTS), 1, f.DTS)
	}
	c := m.streams[f.Stream].Coding
	if c == Teletext {
		p[8] = teletextHead - 9
		p = append(p, bytes.Repeat([]byte{0xff}, teletextHead-len(p))...)
	}
	if n := len(p) - 6 + len(f.Data); !c.IsVideo() && n < 1<<16 {
		binary.BigEndian.PutUint16(p[4:], uint16(n))
	}
	switch {
	case c == AC3, c == EAC3, c.IsSubtitles():
		p[3] = 0xbd
	case c.IsVideo():
		p[3] = 0xe0
		for n := range NALs(c, f.Data[:min(len(f.Data), 16)]) {
			if n.Kind == Delimiter {
				return p
			}
		}
		p = append(p, delimiters[c]...)
	}
	return p
}

var delimiters = map[Coding]string{H264: "\x00\x00\x00\x01\x09\xf0", HEVC: "\x00\x00\x00\x01\x46\x01\x50"}

func appendTime(p []byte, prefix byte, t int64) []byte {
	return append(p, prefix<<4|byte(t>>29)&0x0e|1, byte(t>>22), byte(t>>14)|1, byte(t>>7), byte(t<<1)|1)
}
