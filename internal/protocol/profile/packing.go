package profile

import (
	"encoding/binary"
	"errors"
	"math"

	"weir/internal/format/varint"
)

// Packed activity is a mark, a list of texts, and the events. Each event is a list of numbers, of which some are
// positions among the texts. A later release may append numbers. A list begins with its length, and all numbers are
// unsigned varints.
//
// A row is rewritten for each playback, and nearly all its texts repeat: as JSON it would be ten times as large.
const (
	// packedMark is the version of the format.
	packedMark = 1

	eventNumbers = 17
	maxEvents    = 1000

	// PackedEvent is the most bytes that an event takes beside its four texts, and PackedFrame the most that the rest takes.
	PackedEvent = 1 + 4*2 + 7*binary.MaxVarintLen64 + 5 + 4*2 + 3 + packedPlace
	PackedFrame = 1 + 2 + 2
)

var errPacked = errors.New("the activity of a subscriber is malformed")

// Pack returns the activity as bytes, which are the same for equal ones, and nil if it is empty.
func (a Activity) Pack() []byte {
	if len(a) == 0 {
		return nil
	}
	var texts []byte
	positions := map[string]int64{}
	position := func(text string) int64 {
		at, known := positions[text]
		if !known {
			at = int64(len(positions))
			positions[text] = at
			texts = varint.AppendString(texts, text)
		}
		return at
	}
	events := binary.AppendUvarint(nil, uint64(len(a)))
	for _, e := range a {
		var place int64 // its position and 1; 0: none, as in the events that 1.1 has stored, which end before it
		if e.Place.IsKnown() {
			place = position(e.Place.pack()) + 1
		}
		events = append(events, eventNumbers)
		for _, n := range [eventNumbers]int64{int64(e.Kind), position(e.Title), position(e.Device), position(e.Reason), position(e.Edge),
			e.At, e.Until - e.At, e.Count, e.Start, e.Stalled, e.Stalls, e.Errors, bit(e.CatchUp), bit(e.Ended), bit(e.Reports), bit(e.Seldom), place} {
			events = binary.AppendUvarint(events, uint64(n))
		}
	}
	packed := binary.AppendUvarint([]byte{packedMark}, uint64(len(positions)))
	return append(append(packed, texts...), events...)
}

func bit(set bool) int64 { return int64(compareBools(set, false)) }

// Unpack reads what [Activity.Pack] has made. It leaves out the kinds of later releases.
func Unpack(packed []byte) (Activity, error) {
	if len(packed) == 0 {
		return nil, nil
	}
	r := varint.NewReader(packed)
	r.Require(r.Byte() == packedMark)
	texts := make([]string, r.Count(5*maxEvents, 1))
	for i := range texts {
		texts[i] = r.Text(MaxText)
	}
	text := func(position int64) string {
		if !r.Require(uint64(position) < uint64(len(texts))) {
			return ""
		}
		return texts[position]
	}
	place := func(number int64) Place {
		if number == 0 {
			return Place{}
		}
		return unpackPlace(text(number - 1))
	}
	count := r.Count(maxEvents, 1)
	all := make(Activity, 0, count)
	for range count {
		n := readNumbers(&r)
		if uint64(n[0]) < uint64(Kinds) {
			all = append(all, Event{Topic: Topic{Kind: Kind(n[0]), Title: text(n[1]), Device: text(n[2]), Reason: text(n[3]), CatchUp: n[12] != 0},
				Edge: text(n[4]), At: n[5], Until: n[5] + n[6], Count: n[7], Start: n[8], Stalled: n[9], Stalls: n[10], Errors: n[11],
				Ended: n[13] != 0, Reports: n[14] != 0, Seldom: n[15] != 0, Place: place(n[16])})
		}
	}
	if r.Failed() {
		return nil, errPacked
	}
	return all, nil
}

// readNumbers reads those of an event.
func readNumbers(r *varint.Reader) (known [eventNumbers]int64) {
	for i := range r.Count(math.MaxInt, 1) {
		if n := r.Uint(math.MaxUint64); i < len(known) {
			known[i] = int64(n)
		}
	}
	return known
}
