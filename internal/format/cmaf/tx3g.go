package cmaf

import (
	"errors"
	"slices"
	"time"
	"unicode/utf8"
)

// TimedText describes subtitles in 3GPP timed text (TS 26.245). Unlike WebVTT in MP4, FFmpeg reads that.
type TimedText struct {
	Language        string // ISO 639-2; "": not known
	Name            string
	Default, Forced bool
}

const textTimescale = 1000

// identity is the matrix of a track that is shown as it is.
var identity = words(1<<16, 0, 0, 0, 1<<16, 0, 0, 0, 1<<30)

// words returns numbers of 32 bits.
func words(values ...uint32) (p []byte) {
	for _, v := range values {
		p = be.AppendUint32(p, v)
	}
	return p
}

// NewTextMember returns a member whose pieces are from [Member.TextFragment].
func NewTextMember(t TimedText) *Member {
	const (
		enabled, inMovie = 1, 2
		group            = 2 // of which players choose one; audio has 1
		undetermined     = 0x55c4
		allForced        = 3 << 30
		bottomCentre     = 0x01ff
		white            = 0xffffffff
	)
	flags, display, about := uint32(inMovie), uint32(0), boxOf("name", []byte(t.Name))
	if t.Default || t.Forced {
		flags |= enabled
	}
	if t.Forced { // VLC reads the first, and FFmpeg the second
		display = allForced
		about = append(about, boxOf("kind", words(0), []byte("urn:mpeg:dash:role:2011\x00forced-subtitle\x00"))...)
	}
	// 5.16: no background, the whole picture as its box, and plain text in font 1.
	entry := boxOf("tx3g", words(0, 1, display), be.AppendUint16(nil, bottomCentre), words(0, 0, 0, 0, 1<<16|textSize, white),
		boxOf("ftab", []byte("\x00\x01\x00\x01\x0aSans-Serif")))
	tables := boxOf("stbl", boxOf("stsd", words(0, 1), entry),
		boxOf("stts", words(0, 0)), boxOf("stsc", words(0, 0)), boxOf("stsz", words(0, 0, 0)), boxOf("stco", words(0, 0)))
	media := boxOf("mdia", boxOf("mdhd", words(0, 0, 0, textTimescale, 0, undetermined<<16)),
		boxOf("hdlr", words(0, 0), []byte("sbtl"), words(0, 0, 0), []byte(t.Name+"\x00")),
		boxOf("minf", boxOf("nmhd", words(0)), boxOf("dinf", boxOf("dref", words(0, 1), boxOf("url ", words(1)))), tables))
	trak := boxOf("trak", boxOf("tkhd", words(flags, 0, 0, 1, 0, 0, 0, 0, group, 0), identity, words(0, 0)), media, boxOf("udta", about))
	init := boxOf("moov", trak, boxOf("mvex", boxOf("trex", words(0, 1, 1, 0, 0, 0))))
	return &Member{Language: t.Language, tracks: []Single{{Track: Track{ID: 1, Kind: Text, Timescale: textTimescale}, Init: init}}}
}

// textSize is the size of the font, which players scale.
const textSize = 18

// A Face is the emphasis of some text.
type Face uint8

// The bits of a Face.
const (
	Bold Face = 1 << iota
	Italic
	Underlined
)

// A Phrase is text with one face.
type Phrase struct {
	Text string
	Face Face
}

// A TextSample is what is shown until a time.
type TextSample struct {
	Phrases []Phrase // none: nothing is
	End     time.Duration
}

// What a fragment of text needs beside the text itself, in bytes.
const (
	TextFragmentBytes = 128
	TextSampleBytes   = 10 // without emphasis
)

// ErrNoRoom says that samples are too large for their fragment.
var ErrNoRoom = errors.New("the subtitles are too large for their fragment")

// TextFragment returns a piece of a member from [NewTextMember] after [Join]. It has samples from a time on, and is padded
// to a size.
func (m *Member) TextFragment(start time.Duration, samples []TextSample, size int64) ([]byte, error) {
	var frames []Frame
	var data []byte
	at := start.Milliseconds()
	for _, s := range samples {
		sample := textSample(s.Phrases)
		data = append(data, sample...)
		if sample == nil || int64(len(data)) > size {
			return nil, ErrNoRoom
		}
		frames = append(frames, Frame{Duration: uint32(s.End.Milliseconds() - at), Size: uint32(len(sample)), Key: true})
		at = s.End.Milliseconds()
	}
	p, err := WriteFragment(m.first, uint64(start.Milliseconds()), frames, data)
	if err != nil {
		return nil, err
	}
	padding := int(size) - len(p)
	if padding < 0 {
		return nil, ErrNoRoom
	}
	mdat := p[len(p)-len(data)-8:]
	be.PutUint32(mdat, uint32(len(mdat)+padding))
	return append(p, make([]byte, padding)...), nil
}

// textSample returns a sample (5.17); nil: the text is too long for one.
func textSample(phrases []Phrase) []byte {
	var text, styles []byte
	characters, count := 0, uint16(0)
	for _, p := range phrases {
		from := characters
		text, characters = append(text, p.Text...), characters+utf8.RuneCountInString(p.Text)
		if p.Face != 0 && characters > from {
			styles = append(styles, words(uint32(from<<16|characters), 1<<16|uint32(p.Face)<<8|textSize, 0xffffffff)...)
			count++
		}
	}
	if len(text) >= 1<<16 {
		return nil
	}
	if count > 0 {
		styles = boxOf("styl", be.AppendUint16(nil, count), styles)
	}
	return slices.Concat(be.AppendUint16(nil, uint16(len(text))), text, styles)
}
