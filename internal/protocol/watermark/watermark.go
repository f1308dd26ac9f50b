// Package watermark is what encoders, origins, edges and the tracer agree on for A/B watermarks (ETSI TS 104 002).
//
// An encoder makes two variants of each segment of video, by adding a [Pattern] to the picture or subtracting it. An
// origin serves each variant at a path of its own, and names the pattern in [Field]. An edge sends a viewer the variant
// that their [Code] has for that pattern. So a capture spells the code, and nothing is kept for a viewer.
//
// Without the [Key], the codes of two viewers are as unrelated as two rows of coin tosses. The tracer's chance of error
// rests on that.
package watermark

import (
	"crypto/sha256"
	"encoding/binary"
	"strconv"
	"time"
)

// A Pattern numbers one of the [Patterns] pictures. Each segment has the one after that of the segment before, and the
// first follows the last.
type Pattern uint8

// Patterns is how many there are, and so the length of a code.
const Patterns = 256

// PatternAt returns the pattern with which an encoder begins at a time. So a run goes on about where another has ended.
func PatternAt(t time.Time, segment time.Duration) Pattern {
	return Pattern(t.UnixMilli() / segment.Milliseconds())
}

// Field is the header field in which an origin names a marked segment's pattern, as a decimal number. Viewers do not get it.
const Field = "Weir-Pattern"

// ListingField is the header field, with the value 1, of a media playlist that lists marked segments.
const ListingField = "Weir-Watermark"

func (p Pattern) String() string { return strconv.Itoa(int(p)) }

// ParsePattern reads the value of [Field].
func ParsePattern(text string) (_ Pattern, ok bool) {
	n, err := strconv.ParseUint(text, 10, 8)
	return Pattern(n), err == nil
}

// A Variant is one of the two forms of a marked segment.
type Variant uint8

const (
	A Variant = iota // has the pattern added
	B                // has it subtracted
)

// A Code has a viewer's variant for each pattern.
type Code [Patterns / 8]byte

// A Viewer is what a code stands for. Those whom nothing identifies share the zero value.
type Viewer struct {
	Kind    Kind
	Issuer  string // of a token; release 1.2 has marked without it
	Name    string
	Created int64 // of a subscriber, in Unix seconds: a later one of the same name has another code
}

// A Kind says what the name of a [Viewer] is.
type Kind uint8

// Captures depend on these numbers.
const (
	Subscriber Kind = 1 // the folded name of a subscriber
	Subject    Kind = 2 // the claim sub of a token
	TokenID    Kind = 3 // the ID of a link, or of a token that has no sub
)

// ViewerOfToken returns the viewer who has a token of an issuer, with a subject or else with an ID.
func ViewerOfToken(issuer, subject, id string) Viewer {
	if subject != "" {
		return Viewer{Kind: Subject, Issuer: issuer, Name: subject}
	}
	return Viewer{Kind: TokenID, Issuer: issuer, Name: id}
}

// Code returns the code of a viewer.
func (k *CodeKey) Code(v Viewer) Code {
	text := append(make([]byte, 0, 128), k[:]...)
	text = append(text, byte(v.Kind))
	text = binary.BigEndian.AppendUint64(text, uint64(v.Created)+uint64(len(v.Issuer))) // no viewer has both
	text = append(text, v.Issuer...)
	return sha256.Sum256(append(text, v.Name...))
}

// Variant returns what the viewer receives of a segment with a pattern.
func (c *Code) Variant(p Pattern) Variant { return Variant(c[p/8] >> (p % 8) & 1) }
