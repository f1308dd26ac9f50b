package mpegts

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/asticode/go-astits"
)

// tables is what a Demuxer knows of the programmes of a multiplex.
type tables struct {
	wanted   int
	pat      [][]byte // the sections of the association table, by section_number
	programs []*program
	chosen   *program // nil: none yet
	streams  []Stream // that the sink knows

	// While no programme is chosen.
	scrambled map[uint16]bool // by the PIDs that have had a packet
	since     time.Time       // when the association table came first
	repeats   int             // of it since
}

// A program is an entry of the association table.
type program struct {
	number  int
	pid     uint16 // of its map
	section []byte // its map; nil: none has come
	clock   uint16 // PID of its PCR
	streams []Stream
	unknown []Unread // its other streams
}

// Bounds of the tables: a multiplex has a few dozen programmes, and a programme a dozen streams.
const (
	maxPrograms = 256
	maxStreams  = 64
)

// table takes a section of the association table or of a programme map. It compares content and not version numbers:
// an advertisement that is stitched into HLS has other PIDs under the same version.
func (d *Demuxer) table(pid uint16, section []byte) {
	const association, programMap = 0, 2
	switch {
	case len(section) < 12 || section[5]&1 == 0: // current_next_indicator
	case pid == 0 && section[0] == association:
		d.association(section)
	case pid != 0 && section[0] == programMap:
		number := int(section[3])<<8 | int(section[4])
		if i := slices.IndexFunc(d.tables.programs, func(p *program) bool { return p.number == number && p.pid == pid }); i >= 0 {
			d.programMap(d.tables.programs[i], section)
		}
	}
}

// verified returns a lane's section with a correct CRC; nil: it is damaged. Damage does not repeat itself, so a section
// that comes twice alike is from an encoder that computes the CRC wrongly.
func (d *Demuxer) verified(l *lane, section []byte) []byte {
	if len(section) < 12 || Checksum(section) == 0 {
		l.refused = nil
		return section
	}
	d.monitor.health.tableErrors.Add(1)
	if !bytes.Equal(l.refused, section) {
		l.refused = slices.Clone(section)
		return nil
	}
	content := slices.Clone(section[:len(section)-4])
	return binary.BigEndian.AppendUint32(content, Checksum(content))
}

// Checksum returns the CRC of ISO 13818-1 annex A, which is 0 for a whole section.
func Checksum(section []byte) uint32 {
	crc := ^uint32(0)
	for _, b := range section {
		crc ^= uint32(b) << 24
		for range 8 {
			crc = crc<<1 ^ 0x04c11db7*(crc>>31)
		}
	}
	return crc
}

func (d *Demuxer) association(section []byte) {
	t := &d.tables
	d.monitor.pat = d.monitor.elapsed
	number, last := int(section[6]), int(section[7])
	t.repeats++
	if number > last || number < len(t.pat) && bytes.Equal(t.pat[number], section) {
		return
	}
	if parseTable(section, 0, nil) == nil {
		d.monitor.health.tableErrors.Add(1)
		return
	}
	t.pat = append(t.pat, make([][]byte, last+1)...)[:last+1]
	t.pat[number] = slices.Clone(section)
	former := t.programs
	t.programs = nil
	for _, section := range t.pat {
		if table := parseTable(section, 0, nil); table != nil {
			t.addPrograms(table.PAT, former)
		}
	}
	if !slices.Contains(t.programs, t.chosen) {
		t.chosen, t.scrambled, t.since, t.repeats = nil, map[uint16]bool{}, d.arrived, 0
	}
	d.route()
}

// addPrograms lists the programmes of a section, and keeps what is known of those that were there before.
func (t *tables) addPrograms(pat *astits.PATData, former []*program) {
	for _, x := range pat.Programs {
		if x.ProgramNumber == 0 || x.ProgramMapID == 0 || len(t.programs) == maxPrograms { // 0 is the network's
			continue
		}
		p := &program{number: int(x.ProgramNumber), pid: x.ProgramMapID}
		if i := slices.IndexFunc(former, func(o *program) bool { return o.number == p.number && o.pid == p.pid }); i >= 0 {
			p = former[i]
		}
		t.programs = append(t.programs, p)
	}
}

func (d *Demuxer) programMap(p *program, section []byte) {
	t := &d.tables
	if t.chosen != nil && p != t.chosen {
		return
	}
	changed := !bytes.Equal(p.section, section)
	if changed && !t.readMap(p, section) {
		d.monitor.health.tableErrors.Add(1)
		return
	}
	d.monitor.pmt = d.monitor.elapsed
	if t.chosen == nil {
		t.chosen = t.choose(d.arrived)
		changed = true
	}
	if !changed || t.chosen == nil {
		return
	}
	d.route()
	if !reflect.DeepEqual(t.streams, t.chosen.streams) {
		t.streams = t.chosen.streams
		d.sink.Streams(t.streams)
	}
}

// readMap reads a programme's new map, and reports whether it is whole.
func (t *tables) readMap(p *program, section []byte) bool {
	table := parseTable(section, p.pid, t.pat)
	if table == nil {
		return false
	}
	p.section, p.clock, p.streams = slices.Clone(section), table.PMT.PCRPID, []Stream{}
	p.unknown = nil
	for _, es := range table.PMT.ElementaryStreams {
		s := describeStream(es)
		taken := s.PID == 0 || s.PID == p.pid || slices.ContainsFunc(p.streams, func(o Stream) bool { return o.PID == s.PID })
		if s.Coding != Other && !taken && len(p.streams) < maxStreams {
			p.streams = append(p.streams, s)
		} else if s.Coding == Other && len(p.unknown) < maxStreams {
			p.unknown = append(p.unknown, describeUnknown(es))
		}
	}
	return true
}

// note records that a PID has packets.
func (t *tables) note(pid uint16, scrambled bool) {
	if t.scrambled != nil {
		t.scrambled[pid] = scrambled
	}
}

// choose returns the programme to read; nil: it is not there, or it is too early to say. Receivers that pass on one
// programme of a multiplex often keep the tables of all, so the default is the first whose video arrives.
func (t *tables) choose(now time.Time) *program {
	if t.wanted > 0 || len(t.programs) == 1 {
		i := slices.IndexFunc(t.programs, func(p *program) bool { return p.section != nil && (t.wanted == 0 || p.number == t.wanted) })
		if i < 0 {
			return nil
		}
		return t.programs[i]
	}
	settled := t.repeats >= 10 || now.Sub(t.since) > time.Second
	for _, want := range []struct {
		is        func(Coding) bool
		scrambled bool
	}{{Coding.IsVideo, false}, {Coding.IsAudio, false}, {Coding.IsVideo, true}} {
		for _, p := range t.programs {
			if slices.ContainsFunc(p.streams, func(s Stream) bool {
				scrambled, arrives := t.scrambled[s.PID]
				return want.is(s.Coding) && arrives && scrambled == want.scrambled
			}) {
				return p
			}
			if !settled {
				return nil
			}
		}
	}
	return nil
}

// route says which PIDs are read: the maps until a programme is chosen, and then its own map and streams.
func (d *Demuxer) route() {
	t := &d.tables
	wanted := map[uint16]*lane{0: d.lanes[0]}
	for _, p := range t.programs {
		if t.chosen == nil || p == t.chosen {
			wanted[p.pid] = &lane{Stream: Stream{PID: p.pid}, table: true}
		}
	}
	var streams []Stream
	if t.chosen != nil {
		streams = t.chosen.streams
	}
	for _, s := range streams {
		wanted[s.PID] = &lane{Stream: s}
	}
	for pid, l := range &d.lanes {
		now := wanted[uint16(pid)]
		if l != nil && now != nil && l.table == now.table && l.Coding == now.Coding {
			continue
		}
		if l != nil && !l.table {
			d.end(l)
		}
		d.lanes[pid] = now
		if now != nil {
			now.counter, now.seen = -1, d.monitor.elapsed
		}
	}
	d.active = nil
	for _, s := range streams {
		d.active = append(d.active, d.lanes[s.PID])
	}
}

// parseTable has astits read a section, and check its CRC; nil: it is damaged. astits reads a programme map only
// behind the association table that names it.
func parseTable(section []byte, pid uint16, pat [][]byte) (table *astits.DemuxerData) {
	defer func() {
		if recover() != nil {
			table = nil
		}
	}()
	var stream []byte
	for _, s := range pat {
		stream = appendSection(stream, 0, s)
	}
	stream = appendSection(stream, pid, section)
	dmx := astits.NewDemuxer(context.Background(), bytes.NewReader(stream), astits.DemuxerOptPacketSize(packetSize))
	for {
		d, err := dmx.NextData()
		switch {
		case err != nil:
			return nil
		case pid == 0 && d.PAT != nil, pid != 0 && d.PMT != nil:
			return d
		}
	}
}

// appendSection appends a section as packets.
func appendSection(to []byte, pid uint16, section []byte) []byte {
	if section == nil {
		return to
	}
	start := byte(0x40)
	for p := range slices.Chunk(append([]byte{0}, section...), packetSize-4) {
		to = append(to, syncByte, start|byte(pid>>8), byte(pid), 0x10|byte(len(to)/packetSize&15))
		to = append(append(to, p...), bytes.Repeat([]byte{0xff}, packetSize-4-len(p))...)
		start = 0
	}
	return to
}

// Problem returns why the bytes so far have brought no programme that can be played; nil: nothing is known to be wrong.
func (d *Demuxer) Problem() error {
	t := &d.tables
	var numbers []int
	for _, p := range t.programs {
		numbers = append(numbers, p.number)
	}
	switch {
	case d.arrived.IsZero():
		return nil
	case !d.synced:
		return errors.New("the source sends no MPEG-TS")
	case t.pat == nil:
		return errors.New("the transport stream has no programme association table (PAT)")
	case t.wanted > 0 && !slices.Contains(numbers, t.wanted):
		return fmt.Errorf("programme %d is not in the multiplex, which has %v (program=)", t.wanted, numbers)
	case t.chosen == nil && slices.ContainsFunc(t.programs, func(p *program) bool { return p.section != nil }) && t.wanted == 0:
		return fmt.Errorf("none of the programmes %v has video or audio", numbers)
	case t.chosen == nil:
		return errors.New("the programme's map (PMT) does not come, or only damaged")
	}
	lead := slices.IndexFunc(d.active, func(l *lane) bool { return l.Coding.IsVideo() })
	if lead < 0 {
		lead = slices.IndexFunc(d.active, func(l *lane) bool { return l.Coding.IsAudio() })
	}
	switch {
	case lead < 0:
		return fmt.Errorf("programme %d has no video or audio in a codec that weir reads", t.chosen.number)
	case d.active[lead].scrambled:
		return fmt.Errorf("programme %d is scrambled: descramble it in the receiver", t.chosen.number)
	}
	return nil
}
