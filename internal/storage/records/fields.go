package records

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
)

// A Stamp names one change of a key.
type Stamp struct {
	Writer  uint32 `json:"w"` // a hash of the process that made it
	Version int64  `json:"v"`
}

// WriterOf returns the [Stamp.Writer] of a key of [Record.Seen].
func WriterOf(process string) uint32 { return crc32.ChecksumIEEE([]byte(process)) }

func (s Stamp) compare(other Stamp) int {
	return cmp.Or(cmp.Compare(s.Version, other.Version), cmp.Compare(s.Writer, other.Writer))
}

// Stamp returns the change that gave the record its value.
func (r *Record) Stamp() Stamp { return Stamp{WriterOf(r.By), r.writers()[r.By]} }

// Saw reports whether the record was made in the knowledge of a change.
func (r *Record) Saw(s Stamp) bool {
	all, lowest := r.writers(), r.Version
	for process, version := range all {
		if WriterOf(process) == s.Writer {
			return version >= s.Version
		}
		lowest = min(lowest, version)
	}
	return len(all) >= maxWriters && s.Version < lowest
}

// wholeValue is the key in [Record.Fields] of the last change that wrote all fields.
const wholeValue = ""

// StampOf returns the change that gave a field its value.
func (r *Record) StampOf(field string) Stamp {
	return cmp.Or(r.Fields[field], r.Fields[wholeValue], r.Stamp())
}

// An object is a value with fields.
type object map[string]json.RawMessage

// objectOf returns nil for any other value.
func objectOf(value json.RawMessage) (o object) {
	if Decode(value, &o) != nil || o[wholeValue] != nil {
		return nil
	}
	o.splitItems()
	return o
}

// take gives o the value that a field has in another object, which may lack it.
func (o object) take(field string, from object) {
	o[field] = from[field]
	if o[field] == nil {
		delete(o, field)
	}
}

func (o object) encode() json.RawMessage {
	text, _ := json.Marshal(o.withItemsJoined()) // its values were decoded
	return text
}

// fieldsAfter returns the Fields of next, which replaces old by a change with ByField.
func fieldsAfter(old, next *Record) map[string]Stamp {
	if old.Value == nil { // spares an import from parsing each new record
		return nil
	}
	was, is := objectOf(old.Value), objectOf(next.Value)
	if was == nil || is == nil && next.Value != nil {
		return nil
	}
	stamps := map[string]Stamp{wholeValue: old.StampOf(wholeValue)}
	if is == nil {
		return stamps
	}
	maps.Copy(stamps, old.Fields)
	for _, fields := range [...]object{was, is} {
		for field := range fields {
			if !bytes.Equal(was[field], is[field]) {
				stamps[field] = next.Stamp()
			}
		}
	}
	forgetItems(stamps, is, next.Version)
	return stamps
}

// haveOneBase reports whether two records come from the same value, by changes with ByField alone.
func haveOneBase(a, b *Record) bool {
	base, known := a.Fields[wholeValue]
	return known && base == b.Fields[wholeValue]
}

// mergeFields is merge for two values of one base that do not know of each other. Each field keeps its last change. If
// both have changed a field, lost has the losing value, and its Fields name only those fields.
func mergeFields(ours, theirs *Record, yield bool) (result Record, lost *Record) {
	sides := [...]*Record{ours, theirs}
	values := [...]object{objectOf(ours.Value), objectOf(theirs.Value)}
	merged, losing := object{}, object{}
	maps.Copy(merged, values[0])
	stamps, clashes := maps.Clone(ours.Fields), map[string]Stamp{}
	maps.Copy(stamps, theirs.Fields)
	for field := range stamps {
		winner, concurrent := winnerOf(field, ours, theirs, yield)
		stamps[field] = sides[winner].StampOf(field)
		merged.take(field, values[winner])
		if concurrent && !bytes.Equal(values[0][field], values[1][field]) {
			clashes[field] = sides[1-winner].StampOf(field)
			losing.take(field, values[1-winner])
		}
	}
	result = Record{Kind: ours.Kind, Key: ours.Key, Value: merged.encode(), Version: max(ours.Version, theirs.Version) + 1, Fields: stamps}

	// Neither writer has made this value, so a later change of either must not count as knowing it. It gets a writer of
	// its own, which is the same on both origins.
	seen := join(ours.Seen, theirs.Seen)
	result.By = fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%s %v", result.Value, seen)))
	result.Seen = join(seen, map[string]int64{result.By: result.Version})
	if len(clashes) == 0 {
		return result, nil
	}
	lost = &Record{Kind: ours.Kind, Key: ours.Key, Fields: clashes}
	for field, stamp := range clashes {
		merged.take(field, losing)
		lost.Version = max(lost.Version, stamp.Version)
	}
	lost.Value = merged.encode()
	return result, lost
}

// winnerOf returns whose value a field gets, with 0 for ours, and whether neither knew of the other's.
func winnerOf(field string, ours, theirs *Record, yield bool) (winner int, concurrent bool) {
	a, b := ours.StampOf(field), theirs.StampOf(field)
	weKnow, theyKnow := ours.Saw(b), theirs.Saw(a)
	concurrent = !weKnow && !theyKnow
	switch {
	case weKnow && !theyKnow:
		return 0, false
	case theyKnow && !weKnow, concurrent && yield, b.compare(a) > 0:
		return 1, concurrent
	}
	return 0, concurrent
}
