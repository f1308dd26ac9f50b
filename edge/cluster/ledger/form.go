package ledger

import (
	"encoding/binary"
	"errors"
	"fmt"

	"weir/edge/cluster/internal/nodename"
	"weir/internal/format/varint"
)

// The messages that nodes exchange. A gossip packet is one byte, messageRecord, and a record. A
// state, for all other ways, is
//
//	1 byte   version, 1
//	text     the sender
//	uvarint  number of marks; each: text node, 8 bytes run, uvarints first, received, applied
//	uvarint  number of records; each as below
//
// and a record is text node, 8 bytes run, uvarint seq, 1 byte kind, text payload. A text is a
// uvarint length and its bytes; numbers of 8 bytes are big endian.
const (
	messageRecord = 1
	stateVersion  = 1

	maxState  = 1 << 20  // bytes
	maxPacket = 1300     // bytes of a record in gossip
	maxSend   = 48 << 10 // bytes of a state in a request, which may have 64 KiB
)

// A runProgress is the progress of a node with one run.
type runProgress struct {
	id                       runID
	first, received, applied uint64
}

// An update is a parsed state.
type update struct {
	from    string
	marks   []runProgress
	records []Record
}

// size is about what a record takes, in memory and in a state.
func (r Record) size() int { return 64 + len(r.Node) + len(r.Payload) }

// Message returns the gossip message that carries r.
func Message(r Record) []byte { return appendRecord([]byte{messageRecord}, r) }

func appendRecord(b []byte, r Record) []byte {
	b = binary.BigEndian.AppendUint64(varint.AppendString(b, r.Node), r.Run)
	return varint.AppendString(append(binary.AppendUvarint(b, r.Seq), r.Kind), r.Payload)
}

// state returns this node's progress and, up to about most bytes, the records that a node with the
// given progress lacks. The caller holds l.mu.
func (l *Ledger) state(lacking map[runID]uint64, most int) []byte {
	b := varint.AppendString([]byte{stateVersion}, l.opts.Name)
	b = binary.AppendUvarint(b, uint64(len(l.runs)))
	for id, r := range l.runs {
		b = binary.BigEndian.AppendUint64(varint.AppendString(b, id.node), id.run)
		b = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(b, r.first), r.received), r.applied)
	}
	var records []byte
	n := 0
	for _, r := range l.stored {
		if r.Seq <= lacking[runID{r.Node, r.Run}] {
			continue
		}
		if len(b)+len(records)+r.size() > most {
			break // the records so far are useful by themselves: those of each run are in order
		}
		records, n = appendRecord(records, r), n+1
	}
	return append(binary.AppendUvarint(b, uint64(n)), records...)
}

var errForm = errors.New("malformed ledger state")

// parseState reads and checks a state.
func parseState(p []byte) (s update, err error) {
	if len(p) > maxState {
		return s, fmt.Errorf("%w: %d bytes", errForm, len(p))
	}
	r := decoder{varint.NewReader(p)}
	if r.Byte() != stateVersion {
		return s, fmt.Errorf("%w: another version", errForm)
	}
	s.from = r.name()
	for n := r.Uint(maxRuns); n > 0 && !r.Failed(); n-- {
		m := runProgress{id: r.run()}
		m.first, m.received, m.applied = r.Uint(maxSeq), r.Uint(maxSeq), r.Uint(maxSeq)
		r.Require(m.first > 0 && m.first <= m.received+1 && m.applied <= m.received)
		s.marks = append(s.marks, m)
	}
	for n := r.Uint(MaxKept); n > 0 && !r.Failed(); n-- {
		s.records = append(s.records, r.record())
	}
	if !r.Done() {
		return update{}, errForm
	}
	return s, nil
}

// parseRecord reads a record that takes all of p.
func parseRecord(p []byte) (Record, error) {
	r := decoder{varint.NewReader(p)}
	rec := r.record()
	if !r.Done() {
		return Record{}, errForm
	}
	return rec, nil
}

// maxSeq is the largest number of a record.
const maxSeq = 1 << 48

// The results of a decoder are copies.
type decoder struct{ varint.Reader }

func (r *decoder) name() string {
	s := r.Text(64)
	r.Require(nodename.Check(s) == nil)
	return s
}

func (r *decoder) run() runID {
	id := runID{node: r.name()}
	if p := r.Take(8); p != nil {
		id.run = binary.BigEndian.Uint64(p)
	}
	return id
}

func (r *decoder) record() Record {
	id := r.run()
	rec := Record{Node: id.node, Run: id.run, Seq: r.Uint(maxSeq), Kind: r.Byte()}
	rec.Payload = append(rec.Payload, r.Bytes(MaxPayload)...)
	r.Require(rec.Seq > 0 && len(rec.Payload) > 0)
	return rec
}
