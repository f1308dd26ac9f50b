package subscribers

import (
	"encoding/binary"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// An edgeField is a field of a subscriber's record that edges have too.
type edgeField struct {
	name string
	take func(into, from *stored)
}

const (
	edgeFieldCount = 8
	wholeEdit      = 7 // the position of the last change that wrote all fields: the subscriber was added or restored
)

// edgeFields returns them all. Edges store their positions in this list, so it only grows at its end.
func edgeFields() [edgeFieldCount]edgeField {
	return [...]edgeField{
		{"hash", func(into, from *stored) { into.Hash, into.Secret = from.Hash, from.Secret }},
		{"expires", func(into, from *stored) { into.Expires = from.Expires }},
		{"packages", func(into, from *stored) { into.Packages = from.Packages }},
		{"streams", func(into, from *stored) { into.Streams = from.Streams }},
		{"max_height", func(into, from *stored) { into.MaxHeight = from.MaxHeight }},
		{"max_bitrate", func(into, from *stored) { into.MaxBitrate = from.MaxBitrate }},
		{"suspended", func(into, from *stored) { into.Suspended = from.Suspended }},
		wholeEdit: {"", func(_, _ *stored) {}},
	}
}

// edits has the version in which each of those fields was last changed by itself, or 0.
type edits [edgeFieldCount]int64

// encode returns the Edits of a stamp with a version: by how much each is below that, plus one.
func (e *edits) encode(version int64) string {
	var text []byte
	for _, edit := range e {
		var age int64
		if edit > 0 {
			age = max(0, version-edit) + 1
		}
		text = binary.AppendUvarint(text, uint64(age))
	}
	return string(text)
}

// editsOf reads those of a stamp. One without any is of a change that wrote all fields.
func editsOf(s subscriber.Stamp) (e edits) {
	text := []byte(s.Edits)
	for i := range e {
		age, size := binary.Uvarint(text)
		text = text[max(size, 0):]
		if s.Edits == "" {
			e[i] = s.Version
		} else if age > 0 && age <= uint64(s.Version) {
			e[i] = s.Version - int64(age) + 1
		}
	}
	return e
}

// stampOf returns the stamp of a record for edges.
func stampOf(rec *records.Record) subscriber.Stamp {
	last := rec.Stamp()
	s := subscriber.Stamp{Writer: last.Writer, Version: last.Version}
	if rec.Fields == nil || rec.Value == nil || rec.Kind != subscriberKind {
		return s
	}
	var e edits
	for i, field := range edgeFields() {
		e[i] = rec.EditOf(field.name)
	}
	s.Edits = e.encode(s.Version)
	return s
}

// takeLaterFields gives the value of a record those fields of an edge's that were changed later, and returns the stamp of
// the result.
func takeLaterFields(into *stored, rec *records.Record, from *stored, stamp subscriber.Stamp) subscriber.Stamp {
	e, isMixed := editsOf(stamp), false
	for i, field := range edgeFields() {
		own := rec.EditOf(field.name)
		if e[i] > max(own, rec.StampOf(field.name).Version) {
			field.take(into, from)
		} else if own > e[i] {
			e[i], isMixed = own, true
		}
	}
	if !isMixed {
		return stamp
	}
	// No process has written this value, so no origin may take it for one that it has seen.
	mixed := subscriber.Stamp{Writer: ^(stamp.Writer + rec.Stamp().Writer), Version: max(stamp.Version, rec.Version)}
	mixed.Edits = e.encode(mixed.Version)
	return mixed
}
