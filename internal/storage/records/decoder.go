package records

import (
	"bytes"
	"encoding/json/jsontext"
	"strconv"
)

// A decoder reads records as [txn.put] has stored them, without their kinds and keys. The records of one write mostly
// differ only in their values and positions, so it decodes the rest once. They then share their maps.
type decoder struct {
	last    Record // that it has decoded in full, without its value
	history []byte // the text of that between its value and its position
}

func (d *decoder) decode(text []byte) (Record, error) {
	rest, position := cutRecord(text)
	if value, ok := bytes.CutSuffix(rest, d.history); ok && d.history != nil && jsontext.Value(value).IsValid() {
		r := d.last
		r.Value, r.Position = bytes.Clone(value), position
		return r, nil
	}
	var r Record
	if err := Decode(text, &r); err != nil {
		return r, err
	}
	if history, ok := bytes.CutPrefix(rest, r.Value); ok && bytes.HasPrefix(history, []byte(`,"version":`)) {
		d.last, d.history = r, append(d.history[:0], history...)
		d.last.Value = nil
	}
	return r, nil
}

// cutRecord returns 1,"version":2 and 3 for {"kind":"a","key":"b","value":1,"version":2,"position":3}, and nil if a text
// has no value or no position. The kind and the key have their quotes escaped.
func cutRecord(text []byte) (rest []byte, position uint64) {
	_, rest, _ = bytes.Cut(text, []byte(`"value":`))
	rest, isClosed := bytes.CutSuffix(rest, []byte("}"))
	colon := bytes.LastIndexByte(rest, ':')
	position, err := strconv.ParseUint(string(rest[colon+1:]), 10, 64)
	rest, hasPosition := bytes.CutSuffix(rest[:colon+1], []byte(`,"position":`))
	if !isClosed || !hasPosition || err != nil {
		return nil, 0
	}
	return rest, position
}
