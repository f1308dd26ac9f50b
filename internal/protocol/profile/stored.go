package profile

import (
	"bytes"
	"encoding/json"
	"slices"
)

// MaxStored is how many bytes of households an origin puts into one [Reply], beside the one that exceeds that.
const MaxStored = maxReply / 2

// Stored is a household as encoded parts, of which some may be nil. An origin passes its rows on as they are, and so
// leaves nearly all the work of a read to the edge.
type Stored [][]byte

// Decode returns the merge of the parts. One that cannot be read counts as empty, and is the error.
func (s Stored) Decode() (h Household, damage error) {
	for _, text := range s {
		if text == nil {
			continue
		}
		var part Household
		if err := json.Unmarshal(text, &part); err != nil {
			damage = err
			continue
		}
		h.Merge(part)
	}
	return h, damage
}

// WithoutPIN returns what [Household.Encode] has made, with an empty hash of the PIN. It does not change its argument.
func WithoutPIN(encoded []byte) []byte {
	const field = `"lock":{"hash":"` // no string has this, since its quotes are escaped
	at := bytes.Index(encoded, []byte(field))
	if at < 0 {
		return encoded
	}
	start := at + len(field)
	length := bytes.IndexByte(encoded[start:], '"')
	if length < 0 {
		return encoded[:start]
	}
	return slices.Concat(encoded[:start], encoded[start+length:])
}
