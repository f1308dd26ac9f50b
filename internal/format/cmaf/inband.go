package cmaf

import (
	"bytes"
	"encoding/binary"
)

// An InBand is the content of an event message box (ISO 23009-1 5.10.3.3), which stands before a fragment. Players skip
// those whose scheme they do not know.
type InBand struct {
	Sample int // how many samples the segment has before it
	Data   []byte
}

// eventFields is the size of timescale, presentation_time_delta, event_duration and id.
const eventFields = 16

// eventHead returns the start of the content of a box of version 0, up to those fields. Its value is empty.
func eventHead(scheme string) []byte { return []byte("\x00\x00\x00\x00" + scheme + "\x00\x00") }

// WriteInBand returns the box of an event. It has no time of its own, so it stays true when its fragment is moved.
func WriteInBand(scheme string, data []byte) []byte {
	head := eventHead(scheme)
	size := 8 + len(head) + eventFields + len(data)
	p := binary.BigEndian.AppendUint32(make([]byte, 0, size), uint32(size))
	p = append(append(p, "emsg"...), head...)
	p = binary.BigEndian.AppendUint32(p, 1) // players divide by the timescale
	p = append(p, make([]byte, eventFields-4)...)
	return append(p, data...)
}

// ReadInBand returns copies of the events that [WriteInBand] has made for a scheme, in a segment with one track.
func ReadInBand(segment []byte, scheme string) (all []InBand, _ error) {
	head, samples := eventHead(scheme), 0
	var visit func(box) error
	visit = func(b box) error {
		switch b.name {
		case "moof", "traf":
			return each(b.body, visit)
		case "trun":
			if len(b.body) < 8 {
				return errCut
			}
			samples += int(binary.BigEndian.Uint16(b.body[6:])) // a fragment has far fewer than 65,536
		case "emsg":
			if rest, ok := bytes.CutPrefix(b.body, head); ok && len(rest) >= eventFields {
				all = append(all, InBand{Sample: samples, Data: bytes.Clone(rest[eventFields:])})
			}
		}
		return nil
	}
	err := each(segment, visit)
	return all, err
}
