package cmaf

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/Eyevinn/mp4ff/mp4"
)

// A twin is a second encoding of the frames of a fragment. It is stored in an event before that fragment: the number of
// its pattern, and then a fragment whose decode time is 0. So it stays true when the first is moved.
const (
	twinScheme = "urn:weir:twin:2027"
	twinsBox   = "twin" // is empty, and lies in the trak of a track whose fragments have twins
)

// WithTwins returns a copy of an init segment whose video is [Track.Twinned]. It has the same [Init.Format].
func WithTwins(init []byte) ([]byte, error) {
	if _, err := ParseInit(init); err != nil {
		return nil, err
	}
	return rewritten(init, []string{"moov", "trak"}, func(trak []byte) ([]byte, error) {
		t, err := parseTrak(trak)
		if err != nil || t.Kind != Video || t.Twinned {
			return trak, err
		}
		return slices.Concat(trak, appendBox(nil, twinsBox)), nil
	})
}

// HideTwins makes an init segment one for the result of [Variant], in place.
func HideTwins(init []byte) {
	inside(init, []string{"moov", "trak"}, func(trak []byte) {
		boxes(trak, twinsBox, func(box, _ []byte) { copy(box[4:], "free") })
	})
}

// WithTwin returns a fragment with its twin before it. Each is a moof and an mdat as [Divide] requires, and both last
// equally long. The twin gets the track, the sequence number and the decode time of the first.
func WithTwin(fragment, twin []byte, pattern uint8) ([]byte, error) {
	moof, samples, errFirst := decodeFragment(fragment)
	_, others, errTwin := decodeFragment(twin)
	if err := errors.Join(errFirst, errTwin); err != nil {
		return nil, err
	}
	if a, b := ticksIn(samples), ticksIn(others); a != b || a == 0 {
		return nil, fmt.Errorf("a fragment of %d ticks has a twin of %d", a, b)
	}
	others[0].DecodeTime = 0
	fragment, errFirst = encodeFragment(moof, samples) // so that the layout does not tell them apart
	twin, errTwin = encodeFragment(moof, others)
	return append(WriteInBand(twinScheme, append([]byte{pattern}, twin...)), fragment...), errors.Join(errFirst, errTwin)
}

func ticksIn(samples []mp4.FullSample) (ticks uint64) {
	for i := range samples {
		ticks += uint64(samples[i].Dur)
	}
	return ticks
}

// twinIn returns the pattern and the fragment of a box with a twin; nil: it is another box.
func twinIn(name string, body []byte) (pattern uint8, twin []byte) {
	if name != "emsg" {
		return 0, nil
	}
	rest, ok := bytes.CutPrefix(body, eventHead(twinScheme))
	if !ok || len(rest) <= eventFields {
		return 0, nil
	}
	return rest[eventFields], rest[eventFields+1:]
}

// Variant returns whole chunks without their twins, or with the twins in the place of their fragments if second is set.
// Other boxes stay, and so do fragments without a twin. pattern is that of the first twin; -1: there is none.
func Variant(chunks []byte, second bool) (out []byte, pattern int, _ error) {
	out, pattern = make([]byte, 0, len(chunks)*9/16), -1
	var twin []byte // of the next fragment
	err := raw(chunks, func(name string, whole, body []byte) error {
		p, found := twinIn(name, body)
		switch {
		case found != nil:
			if pattern < 0 {
				pattern = int(p)
			}
			twin = found
		case !second || twin == nil:
			out = append(out, whole...)
		case name == "moof":
			at := len(out)
			out = append(out, twin...)
			twin = twin[:0] // a second moof before the mdat fails, and does not repeat it
			return Shift(out[at:], firstDecodeTime(whole))
		case name == "mdat":
			twin = nil
		default:
			out = append(out, whole...)
		}
		return nil
	})
	if err != nil {
		return nil, -1, err
	}
	return out, pattern, nil
}

// firstDecodeTime returns that of a moof with one track.
func firstDecodeTime(moof []byte) (ticks int64) {
	decodeTimes(moof, func(_ uint32, field []byte) {
		ticks = 0
		for _, b := range field {
			ticks = ticks<<8 | int64(b)
		}
	})
	return ticks
}
