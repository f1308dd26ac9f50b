package browse

import (
	"hash/maphash"
	"strings"

	"weir/internal/format/plaintext"
)

// A textID names one of some texts. 0 is the empty one.
type textID uint32

// texts has each text of the EPG once. They stand in two long arrays, so that millions cost the garbage collector
// nothing, and a search reads them in one pass. It never changes, but the next version appends to its arrays.
type texts struct {
	shown  []byte
	folded []byte    // for searches. A line break follows each text
	ends   []textEnd // by textID
}

type textEnd struct{ shown, folded uint32 }

// of returns a text as viewers read it.
func (t *texts) of(id textID) string {
	if id == 0 {
		return ""
	}
	return textOf(t.shown[t.ends[id-1].shown:t.ends[id].shown])
}

// foldedOf returns a text as [searchable] does.
func (t *texts) foldedOf(id textID) string {
	if id == 0 {
		return ""
	}
	return textOf(t.folded[t.ends[id-1].folded : t.ends[id].folded-1])
}

// maxWords is how many words [texts.having] takes.
const maxWords = 8

// having returns for each text a bit for each of the folded words that it has.
func (t *texts) having(words []string) []uint8 {
	bits := make([]uint8, len(t.ends))
	for n, word := range words {
		for id, from := 0, 0; ; from = int(t.ends[id].folded) {
			i := strings.Index(textOf(t.folded[from:]), word)
			if i < 0 {
				break
			}
			for int(t.ends[id].folded) <= from+i {
				id++
			}
			bits[id] |= 1 << n
		}
	}
	return bits
}

// A textsBuilder collects texts.
type textsBuilder struct {
	texts
	seed  maphash.Seed
	known map[uint64]textID // by hash. With 64 bits and a secret seed, two texts practically never share one
}

// newTextsBuilder returns a builder that begins with earlier texts. It adds one of those again if it gets it.
func newTextsBuilder(earlier texts) *textsBuilder {
	b := &textsBuilder{texts: earlier, seed: maphash.MakeSeed(), known: map[uint64]textID{}}
	if len(b.ends) == 0 {
		b.ends = []textEnd{{}}
	}
	return b
}

// add returns the ID of a text of the EPG, which loses its markup and is shortened.
func (b *textsBuilder) add(text string) textID {
	return b.addAs(text, func() string { return shorten(plaintext.Of(text)) })
}

// listSeparator stands between the items of a list. No text has it.
const listSeparator = "\t"

// maxCategory is how many characters of a category viewers get.
const maxCategory = 40

// addCategories returns the ID of a list of categories.
func (b *textsBuilder) addCategories(all []string) textID {
	return b.addAs(strings.Join(all, listSeparator), func() string {
		var kept []string
		seen := map[string]bool{"": true}
		for _, text := range all {
			text = shortenTo(plaintext.Of(text), maxCategory)
			if !seen[fold(text)] {
				kept = append(kept, text)
			}
			seen[fold(text)] = true
		}
		return strings.Join(kept, listSeparator)
	})
}

// addAs calls readable only for a text that is new.
func (b *textsBuilder) addAs(text string, readable func() string) textID {
	if text == "" {
		return 0
	}
	hash := maphash.String(b.seed, text)
	id, ok := b.known[hash]
	if ok {
		return id
	}
	if shown := readable(); shown != "" {
		id = textID(len(b.ends))
		b.shown = append(b.shown, shown...)
		b.folded = append(append(b.folded, searchable(shown)...), '\n')
		b.ends = append(b.ends, textEnd{uint32(len(b.shown)), uint32(len(b.folded))})
	}
	b.known[hash] = id
	return id
}

// size returns how many bytes the texts take.
func (t *texts) size() int { return len(t.shown) + len(t.folded) + 8*len(t.ends) }
