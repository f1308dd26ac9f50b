package mpegts

import (
	"bytes"
	"cmp"
	"time"
)

// A Sink takes what a [Demuxer] reads.
type Sink interface {
	// Streams takes the programme's streams in the order of its map: before the first unit, and whenever they change.
	Streams([]Stream)
	// Unit takes a unit, which is valid until it returns.
	Unit(*Unit)
}

// Discard is a Sink for a Demuxer that only measures.
var Discard Sink = discard{}

type discard struct{}

func (discard) Streams([]Stream) {}
func (discard) Unit(*Unit)       {}

// A Unit is the payload of a PES packet, or a section of SCTE 35.
type Unit struct {
	PID      uint16
	PTS, DTS int64 // 33 bits of 90 kHz; DTS is PTS where the packet has none
	Timed    bool  // the packet has a PTS
	Random   bool  // it is flagged as a random access point
	// Lost says that packets of the stream were lost since the unit before it, whose end may be missing. A unit itself
	// never has a hole.
	Lost    bool
	Cut     bool  // packets were lost before it was known to be complete
	PCR     int64 // the programme's clock when the unit began, like PTS; -1: it has none
	Arrived time.Time
	Data    []byte
}

// maxPES bounds a PES packet: a key frame of a contribution feed has a few megabytes.
const maxPES = 16 << 20

// DemuxerOptions configures a Demuxer.
type DemuxerOptions struct {
	Program int     // its number; 0: the first that has video
	Health  *Health // nil: nothing is measured
	// Broadcast says that packets arrive as their multiplexer sent them, so that the intervals of tables and the jitter
	// of the clock mean something. They do not in HLS segments.
	Broadcast bool
	// TableInterval is how far apart the tables of a broadcast may be; 0: the half second of ETSI TR 101 290.
	TableInterval time.Duration
}

// A Demuxer reads one programme of a transport stream as its bytes arrive. It follows changes of the tables, and finds
// the packets again after garbage. It is for one goroutine.
type Demuxer struct {
	sink    Sink
	monitor monitor
	tables  tables
	arrived time.Time

	size   int    // of a packet with what stands between two; 0: not in sync
	rest   []byte // less than a packet, or than it takes to find them
	run    int    // packets since it lost sync
	synced bool   // five have come in a row (ETSI TR 101 290 5.2.1): garbage has three by chance
	lanes  [1 << 13]*lane
	active []*lane // the programme's streams
	unit   Unit    // that the sink has
}

// A lane collects the packets of one PID.
type lane struct {
	Stream
	counter   int    // continuity_counter of the last packet; -1: none
	repeated  bool   // that packet had the counter of the one before
	payload   []byte // a copy of its payload
	table     bool   // it carries the association table or programme maps
	scrambled bool   // its last payload was
	open      bool   // buf has the beginning of a unit or section
	lost      bool   // for the next unit
	stuffed   bool   // its last packet was not full, so it ended a unit
	seen      int64
	next      Unit
	buf       []byte
	refused   []byte // the last section, if its CRC was wrong
}

// NewDemuxer returns a Demuxer that has read nothing.
func NewDemuxer(sink Sink, o DemuxerOptions) *Demuxer {
	if o.Health == nil {
		o.Health = &Health{}
	}
	d := &Demuxer{sink: sink, monitor: monitor{health: o.Health, broadcast: o.Broadcast, interval: cmp.Or(o.TableInterval, time.Second/2), pcr: -1}, tables: tables{wanted: o.Program}}
	d.lanes[0] = &lane{counter: -1, table: true}
	return d
}

// Write takes the next bytes of the stream, and when they arrived.
func (d *Demuxer) Write(p []byte, arrived time.Time) {
	d.arrived = arrived
	if len(d.rest) > 0 {
		d.rest = append(d.rest, p...)
		p = d.rest
	}
	for {
		if d.size == 0 {
			p = d.sync(p)
			if d.size == 0 {
				break
			}
		}
		if len(p) < d.size {
			break
		}
		// A packet that the next does not follow may be the halves of two.
		if p[0] != syncByte || len(p) > d.size && p[d.size] != syncByte {
			d.monitor.health.syncLosses.Add(1)
			p, d.size = p[1:], 0
			continue
		}
		d.run++
		d.synced = d.synced || d.run >= 5
		d.packet(p[:packetSize])
		p = p[d.size:]
	}
	d.rest = append(d.rest[:0], p...)
	d.monitor.tick(arrived)
}

// sync returns p from the first packet on that two more follow, or else the end of p in which one may yet begin.
// Discs have packets of 192 bytes, and some receivers pass on 204.
func (d *Demuxer) sync(p []byte) []byte {
	for ; ; p = p[1:] {
		i := bytes.IndexByte(p, syncByte)
		if i < 0 {
			return nil
		}
		p = p[i:]
		for _, size := range []int{packetSize, 192, 204} {
			if len(p) <= 2*size {
				return p
			}
			if p[size] == syncByte && p[2*size] == syncByte {
				d.size, d.run = size, 0
				return p
			}
		}
	}
}

// Detect reports whether p, of 1 KiB or more, is part of a transport stream.
func Detect(p []byte) bool {
	var d Demuxer
	from := d.sync(p)
	for at := 0; d.size > 0 && at < len(from); at += d.size {
		if from[at] != syncByte {
			return false
		}
	}
	return d.size > 0 && len(p)-len(from) < d.size
}

// Flush passes on the units that wait for the next one to begin, as at the end of the stream.
func (d *Demuxer) Flush() {
	for _, l := range d.active {
		d.end(l)
	}
}

// Restart says that the continuity counters may start anew, as in each segment of HLS.
func (d *Demuxer) Restart() {
	for _, l := range &d.lanes {
		if l != nil {
			l.counter = -1
		}
	}
}

func (d *Demuxer) packet(b []byte) {
	if b[1]&0x80 != 0 { // transport_error_indicator: not even its PID is certain
		d.monitor.health.transportErrors.Add(1)
		return
	}
	k, hasPayload := parse(b)
	flags := byte(0) // of the adaptation field
	if b[3]&0x20 != 0 && b[4] > 0 {
		flags = b[5]
	}
	const discontinuity, hasPCR = 0x80, 0x10
	if flags&hasPCR != 0 && b[4] >= 7 && d.tables.chosen != nil && k.pid == d.tables.chosen.clock {
		d.monitor.clock(b[6:12], d.arrived, d.active)
	}
	l := d.lanes[k.pid]
	if l == nil {
		if d.tables.chosen == nil && hasPayload {
			d.tables.note(k.pid, b[3]>>6 != 0)
		}
		return
	}
	d.monitor.bytes += packetSize
	if !hasPayload || !d.continues(l, int(b[3]&15), k.payload, flags&discontinuity != 0) {
		return
	}
	l.seen = d.monitor.elapsed
	l.scrambled = b[3]>>6 != 0
	if l.scrambled { // transport_scrambling_control
		d.monitor.health.scrambled.Add(1)
		d.lose(l)
		return
	}
	switch {
	case l.table, l.Coding == SCTE35 && !l.wrapsSections(k):
		d.sections(l, k)
	case k.start:
		d.end(l)
		l.open, l.next = true, Unit{PID: k.pid, Random: k.random, Lost: l.lost, PCR: d.monitor.pcr, Arrived: d.arrived}
		l.lost = false
		d.collect(l, k.payload)
	case l.open:
		d.collect(l, k.payload)
	}
	l.stuffed = b[3]&0x20 != 0 && flags == 0
}

// continues checks a packet's continuity counter. It returns false for a duplicate: "duplicate packets may be sent as
// two, and only two, consecutive Transport Stream packets of the same PID" (ISO 13818-1 2.4.3.3).
func (d *Demuxer) continues(l *lane, counter int, payload []byte, mayJump bool) bool {
	last, repeated := l.counter, l.repeated
	duplicate := counter == last && bytes.Equal(payload, l.payload)
	l.counter, l.repeated = counter, counter == last
	l.payload = append(l.payload[:0], payload...)
	switch {
	case last < 0, mayJump, counter == (last+1)&15:
	case counter == last && repeated: // some encoders never count
	case duplicate:
		return false
	case counter == last && (l.table || l.Coding == SCTE35): // a section's CRC shows a loss
	default:
		d.monitor.health.continuityErrors.Add(1)
		d.monitor.health.lost.Add(int64((counter - last - 1) & 15))
		d.lose(l)
	}
	return true
}

// Holds reports whether a unit of a stream has begun, and waits for its end or for the start of the next.
func (d *Demuxer) Holds(pid uint16) bool {
	l := d.lanes[pid]
	return l != nil && l.open
}

// lose ends a lane's unit where packets are missing: what follows the hole may belong to another one.
func (d *Demuxer) lose(l *lane) {
	l.next.Cut = !l.stuffed
	d.end(l)
	l.lost = true
}

// wrapsSections reports whether the sections of SCTE 35 are in PES packets, as FFmpeg relays them.
func (l *lane) wrapsSections(k packet) bool {
	if k.start {
		return bytes.HasPrefix(k.payload, mark[:])
	}
	return bytes.HasPrefix(l.buf, mark[:])
}

// collect adds to a PES packet, and ends it if it says how long it is.
func (d *Demuxer) collect(l *lane, p []byte) {
	l.buf = append(l.buf, p...)
	switch {
	case len(l.buf) > maxPES:
		d.lose(l)
	case len(l.buf) > 6:
		length := 6 + int(l.buf[4])<<8 + int(l.buf[5])
		if len(l.buf) == length || length > 6 && len(l.buf) > length && !l.Coding.IsVideo() { // that of a large frame may have overflowed
			l.buf = l.buf[:length]
			d.end(l)
		}
	}
}

// end passes on a lane's PES packet, if it has one.
func (d *Demuxer) end(l *lane) {
	pes := l.buf
	l.open, l.buf = false, l.buf[:0]
	data, pts, timed := unit(pes)
	if len(data) == 0 || l.table || l.Coding == SCTE35 && data[0] != spliceInfo {
		l.lost = l.lost || len(pes) > 0
		return
	}
	dts, _ := decoded(pes)
	d.unit = l.next
	d.unit.Data, d.unit.PTS, d.unit.DTS, d.unit.Timed = data, int64(pts), int64(dts), timed
	d.sink.Unit(&d.unit)
}

// spliceInfo is the table_id of SCTE 35.
const spliceInfo = 0xfc

// sections collects the sections (ISO 13818-1 2.4.4) of a lane. astits returns none of SCTE 35.
func (d *Demuxer) sections(l *lane, k packet) {
	p := k.payload
	if k.start && len(p) > 0 {
		begin := min(len(p), 1+int(p[0])) // pointer_field
		d.addSections(l, p[1:begin])
		p, l.open, l.buf = p[begin:], true, l.buf[:0]
	}
	d.addSections(l, p)
}

func (d *Demuxer) addSections(l *lane, p []byte) {
	if !l.open {
		return
	}
	l.buf = append(l.buf, p...)
	const stuffing = 0xff
	for len(l.buf) >= 3 && l.buf[0] != stuffing {
		n := 3 + int(l.buf[1]&15)<<8 + int(l.buf[2])
		if len(l.buf) < n {
			return
		}
		if section := l.buf[:n]; l.table {
			d.table(l.PID, d.verified(l, section))
		} else if section[0] == spliceInfo {
			d.unit = Unit{PID: l.PID, PCR: d.monitor.pcr, Arrived: d.arrived, Data: section}
			d.sink.Unit(&d.unit)
		}
		l.buf = l.buf[:copy(l.buf, l.buf[n:])]
	}
	if len(l.buf) == 0 || l.buf[0] == stuffing {
		l.open, l.buf = false, l.buf[:0]
	}
}
