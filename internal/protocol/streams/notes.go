package streams

import (
	"encoding/binary"
	"time"
)

// Notes are sent as one byte of version and 46 bytes each: the five IDs, the limit, the signs, and how many milliseconds
// ago the first and the last request were, so that clocks need not agree. The response has two bytes for each.
const (
	noteSize = 5*8 + 2 + 2*2

	// MaxNotes is the largest number of notes in one message, which has at most [MaxMessage] bytes.
	MaxNotes = (MaxMessage - 1) / noteSize
)

// AppendNotes writes notes at now, at most MaxNotes of them.
func AppendNotes(b []byte, notes []Note, now time.Time) []byte {
	b = append(b, version)
	for _, n := range notes {
		for _, id := range [...]ID{n.Customer, n.Title, n.Address, n.Player, n.Response} {
			b = binary.BigEndian.AppendUint64(b, uint64(id))
		}
		b = append(b, byte(n.Limit), byte(n.Signs))
		for _, t := range [...]time.Time{n.First, n.Seen} {
			b = binary.BigEndian.AppendUint16(b, uint16(min(max(now.Sub(t), 0), Idle).Milliseconds()))
		}
	}
	return b
}

// ParseNotes reads what AppendNotes wrote, at now.
func ParseNotes(b []byte, now time.Time) ([]Note, error) {
	if len(b) == 0 || b[0] != version || len(b) > MaxMessage || (len(b)-1)%noteSize != 0 {
		return nil, errForm
	}
	notes := make([]Note, 0, len(b)/noteSize)
	id := func(at int) ID { return ID(binary.BigEndian.Uint64(b[at:])) }
	ago := func(at int) time.Time {
		return now.Add(-time.Duration(binary.BigEndian.Uint16(b[at:])) * time.Millisecond)
	}
	for b = b[1:]; len(b) > 0; b = b[noteSize:] {
		if b[40] > maxLimit {
			return nil, errForm
		}
		notes = append(notes, Note{Play{id(0), id(8), id(16), id(24), id(32), int(b[40])}, Signs(b[41]), ago(42), ago(44)})
	}
	return notes, nil
}

// AppendVerdicts writes verdicts.
func AppendVerdicts(b []byte, verdicts []Verdict) []byte {
	for _, v := range verdicts {
		var state byte
		if v.Ended {
			state |= 1
		}
		if v.Reopens {
			state |= 2
		}
		b = append(b, state, byte(v.Running))
	}
	return b
}

// ParseVerdicts reads what AppendVerdicts wrote for n notes.
func ParseVerdicts(b []byte, n int) ([]Verdict, error) {
	if len(b) != 2*n {
		return nil, errForm
	}
	verdicts := make([]Verdict, n)
	for i := range verdicts {
		verdicts[i] = Verdict{b[2*i]&1 != 0, b[2*i]&2 != 0, int(b[2*i+1])}
	}
	return verdicts, nil
}
