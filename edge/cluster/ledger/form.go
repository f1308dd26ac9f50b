package ledger

import (
	"encoding/binary"
	"errors"
	"fmt"

	"weir/edge/cluster/internal/nodename"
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

func appendText[T string | []byte](b []byte, s T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// Message returns the gossip message that carries r.
func Message(r Record) []byte { return appendRecord([]byte{messageRecord}, r) }

func appendRecord(b []byte, r Record) []byte {
	b = binary.BigEndian.AppendUint64(appendText(b, r.Node), r.Run)
	return appendText(append(binary.AppendUvarint(b, r.Seq), r.Kind), r.Payload)
}

// state returns this node's progress and, up to about most bytes, the records that a node with the
// given progress lacks. The caller holds l.mu.
func (l *Ledger) state(lacking map[runID]uint64, most int) []byte {
	b := appendText([]byte{stateVersion}, l.opts.Name)
	b = binary.AppendUvarint(b, uint64(len(l.runs)))
	for id, r := range l.runs {
		b = binary.BigEndian.AppendUint64(appendText(b, id.node), id.run)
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
	r := formReader{p: p}
	if r.byte() != stateVersion {
		return s, fmt.Errorf("%w: another version", errForm)
	}
	s.from = r.name()
	for n := r.uint(maxRuns); n > 0 && !r.bad; n-- {
		m := runProgress{id: r.run()}
		m.first, m.received, m.applied = r.uint(maxSeq), r.uint(maxSeq), r.uint(maxSeq)
		r.bad = r.bad || m.first == 0 || m.first > m.received+1 || m.applied > m.received
		s.marks = append(s.marks, m)
	}
	for n := r.uint(MaxKept); n > 0 && !r.bad; n-- {
		s.records = append(s.records, r.record())
	}
	if r.bad || len(r.p) > 0 {
		return update{}, errForm
	}
	return s, nil
}

// parseRecord reads a record that takes all of p.
func parseRecord(p []byte) (Record, error) {
	r := formReader{p: p}
	rec := r.record()
	if r.bad || len(r.p) > 0 {
		return Record{}, errForm
	}
	return rec, nil
}

// maxSeq is the largest number of a record.
const maxSeq = 1 << 48

// A formReader reads values, and remembers errors. Its results are copies.
type formReader struct {
	p   []byte
	bad bool
}

func (r *formReader) take(n uint64) []byte {
	if r.bad || n > uint64(len(r.p)) {
		r.bad, r.p = true, nil
		return nil
	}
	p := r.p[:n]
	r.p = r.p[n:]
	return p
}

func (r *formReader) byte() byte {
	if p := r.take(1); p != nil {
		return p[0]
	}
	return 0
}

func (r *formReader) uint(most uint64) uint64 {
	v, n := binary.Uvarint(r.p)
	if n <= 0 || v > most {
		r.bad, r.p = true, nil
		return 0
	}
	r.p = r.p[n:]
	return v
}

func (r *formReader) name() string {
	s := string(r.take(r.uint(64)))
	r.bad = r.bad || nodename.Check(s) != nil
	return s
}

func (r *formReader) run() runID {
	id := runID{node: r.name()}
	if p := r.take(8); p != nil {
		id.run = binary.BigEndian.Uint64(p)
	}
	return id
}

func (r *formReader) record() Record {
	id := r.run()
	rec := Record{Node: id.node, Run: id.run, Seq: r.uint(maxSeq), Kind: r.byte()}
	rec.Payload = append(rec.Payload, r.take(r.uint(MaxPayload))...)
	r.bad = r.bad || rec.Seq == 0 || len(rec.Payload) == 0
	return rec
}
