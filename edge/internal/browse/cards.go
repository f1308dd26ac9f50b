package browse

import (
	"cmp"
	"encoding/json"

	"weir/internal/protocol/viewerapi"
)

// cardSize is about how many bytes a card has.
const cardSize = 256

// A card is the JSON of a title without its description. No two viewers share their personal rows, so they share these.
type card struct {
	text    []byte
	variant variant
}

// A variant has all that a card depends on beside its title. That of a movie is zero.
type variant struct {
	// Of a series.
	episodes        int
	image, backdrop string

	// Of a channel.
	now      int64
	guide    string
	ageLimit int // -1: none
}

// rows are the slots of a [viewerapi.PersonalHome].
type rows struct {
	forYou, channels []int32
	because          []becauseRow
}

type becauseRow struct {
	watched int32
	titles  []int32
}

// encode returns the JSON of a [viewerapi.PersonalHome].
func (r *recommender) encode(all rows) []byte {
	text := make([]byte, 0, cardSize*(len(all.forYou)+2*len(all.channels)+len(all.because)*(1+becauseLength)))
	text = r.appendCards(append(text, `{"for_you":`...), all.forYou)
	text = append(text, `,"because":[`...)
	for i, row := range all.because {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(append(text, `{"watched":`...), r.cardOf(row.watched)...)
		text = append(r.appendCards(append(text, `,"titles":`...), row.titles), '}')
	}
	return append(r.appendCards(append(text, `],"channels":`...), all.channels), '}')
}

func (r *recommender) appendCards(text []byte, slots []int32) []byte {
	text = append(text, '[')
	for i, slot := range slots {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(text, r.cardOf(slot)...)
	}
	return append(text, ']')
}

func (r *recommender) cardOf(slot int32) []byte {
	kept := r.cards[slot].Load()
	if kept != nil && kept.variant == (variant{}) {
		return kept.text
	}
	wanted := r.variantOf(r.slots[slot])
	if kept != nil && kept.variant == wanted {
		return kept.text
	}
	t := r.titleOf(r.slots[slot])
	t.Description = ""
	text, _ := json.Marshal(t) // its numbers have come from JSON, so they are finite
	r.cards[slot].Store(&card{text, wanted})
	return text
}

func (v *view) variantOf(x *item) variant {
	switch x.kind {
	case viewerapi.Series:
		t := v.titleOf(x)
		return variant{episodes: t.Episodes, image: t.Image, backdrop: t.Backdrop}
	case viewerapi.Live:
		return variant{now: v.now, guide: v.guide.version.Tag, ageLimit: *cmp.Or(v.viewer.AgeLimit, new(-1))}
	}
	return variant{}
}
