package timedtext

import (
	"bytes"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// The blocks of EBU STL, and the places of their fields: EBU Tech 3264.
const (
	stlHeader = 1024
	stlBlock  = 128

	stlExtension = 3 // 0xff in the last block of a subtitle, and 0xfe in user data
	stlIn        = 5
	stlOut       = 9
	stlRow       = 13
	stlComment   = 15
	stlText      = 16
)

var stlFormat = regexp.MustCompile(`^...STL[1-9]\d\.01`)

func isSTL(file []byte) bool { return len(file) >= stlHeader && stlFormat.Match(file[:11]) }

// readSTL reads EBU STL.
func readSTL(file []byte) (f File, err error) {
	if string(file[12:14]) != "00" {
		return f, errors.New("it is EBU STL in another alphabet than the Latin one: export it as SRT or TTML")
	}
	field := func(at int) float64 { return number(string(file[at : at+2])) }
	rate, rows := field(6), int(field(253))
	if rate != 25 && rate != 50 {
		f.note("its timecode is taken for the time of the clock: at 29.97 frames a second without dropped numbers, it is 3.6 s an hour early")
	}
	f.programme = seconds(field(256)*3600 + field(258)*60 + field(260) + field(262)/rate)
	timecode := func(b []byte) float64 {
		return float64(b[0])*3600 + float64(b[1])*60 + float64(b[2]) + float64(b[3])/rate
	}
	var c Cue
	var text []byte // it may go on in the next block, also within a word
	finish := func() {
		if text != nil {
			c.Text = f.decodeSTL(text)
			f.Cues = append(f.Cues, c)
		}
		text = nil
	}
	for block := range slices.Chunk(file[stlHeader:], stlBlock) {
		if len(block) < stlBlock {
			f.Unreadable++
			break
		}
		if block[stlComment] != 0 || block[stlExtension] == 0xfe {
			continue
		}
		start := seconds(timecode(block[stlIn:]))
		if start != c.Start { // the last block of the subtitle before may be missing
			finish()
		}
		c = Cue{Start: start, End: seconds(timecode(block[stlOut:]))}
		if row := int(block[stlRow]); row > 0 && row < rows/3 {
			c.Settings = atTop
		}
		text = append(text, block[stlText:]...)
		if block[stlExtension] == 0xff {
			finish()
		}
	}
	finish()
	return f, nil
}

// stlLatin has the characters of ISO 6937 from 0xa0 on. An accent comes before its letter.
var stlLatin = []rune(" ¡¢£$¥#§¤‘“«←↑→↓°±²³×µ¶·÷’”»¼½¾¿" +
	" \u0300\u0301\u0302\u0303\u0304\u0306\u0307\u0308\u0308\u030a\u0327\u0332\u030b\u0328\u030c―¹®©™♪¬¦    ⅛⅜⅝⅞" +
	"ΩÆĐªĦ ĲĿŁØŒºÞŦŊŉĸæđðħıĳŀłøœßþŧŋ\u00ad")

// decodeSTL returns the text of a cue for the text fields of a subtitle.
func (f *File) decodeSTL(text []byte) string {
	var w writer
	for row := range bytes.SplitSeq(text, []byte{0x8a}) {
		var s style
		var words strings.Builder
		flush := func() {
			w.words(norm.NFC.String(words.String()), s)
			words.Reset()
		}
		accent := ""
		for _, b := range row {
			r := rune(b) // the control codes of teletext are shown as spaces
			switch {
			case 1 <= b && b <= 6:
				f.note(noColours)
			case b == '$':
				r = '¤'
			case b == 0x80, b == 0x81:
				flush()
				s.italic = b == 0x80
			case b == 0x82, b == 0x83:
				flush()
				s.underline = b == 0x82
			case b >= 0xa0:
				r = stlLatin[b-0xa0]
			}
			if unicode.Is(unicode.Mn, r) {
				accent = string(r)
			} else if b < 0x7f || b >= 0xa0 {
				words.WriteString(string(r) + accent)
				accent = ""
			}
		}
		flush()
		w.gap = '\n'
	}
	w.closeTo(0)
	return w.String()
}
