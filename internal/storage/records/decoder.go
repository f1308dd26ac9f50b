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
	history []byte // the text of that between its value and the digits of its position
}

func (d *decoder) decode(text []byte) (Record, error) {
	value, history, position, ok := cutRecord(text)
	if ok && bytes.Equal(history, d.history) && value.IsValid() {
		r := d.last
		r.Value, r.Position = bytes.Clone(value), position
		return r, nil
	}
	var r Record
	if err := Decode(text, &r); err != nil {
		return r, err
	}
	if ok && bytes.Equal(value, r.Value) {
		d.last, d.history = r, append(d.history[:0], history...)
		d.last.Value = nil
	}
	return r, nil
}

// cutRecord returns the parts of a text that is like {"kind":"a","key":"b","value":1,"version":2,"position":3}. The kind
// and the key have their quotes escaped.
func cutRecord(text []byte) (value jsontext.Value, history []byte, position uint64, ok bool) {
	from := bytes.LastIndex(text, []byte(`,"version":`))
	colon := bytes.LastIndexByte(text, ':')
	if from < 0 || !bytes.HasSuffix(text[from:colon], []byte(`,"position"`)) || !bytes.HasSuffix(text, []byte("}")) {
		return nil, nil, 0, false
	}
	_, value, ok = bytes.Cut(text[:from], []byte(`,"value":`))
	position, err := strconv.ParseUint(string(text[colon+1:len(text)-1]), 10, 64)
	return value, text[from:colon], position, ok && err == nil
}
