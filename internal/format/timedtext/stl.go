package timedtext

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/asticode/go-astisub"
)

// The blocks of EBU STL, and the places of their fields: EBU Tech 3264.
const (
	stlHeader = 1024
	stlBlock  = 128

	stlExtension = 3 // 0xff in the last block of a subtitle, and 0xfe in user data
	stlRow       = 13
	stlComment   = 15
	stlText      = 16
)

var stlFormat = regexp.MustCompile(`^...STL\d\d\.01`)

func isSTL(file []byte) bool { return len(file) >= stlHeader && stlFormat.Match(file[:11]) }

// readSTL reads EBU STL. The library takes each block for a subtitle, so comments are taken out before, and the blocks of
// one subtitle are joined afterwards.
func readSTL(file []byte) (f File, err error) {
	if string(file[12:14]) != "00" {
		return f, errors.New("it is EBU STL in another alphabet than the Latin one: export it as SRT or TTML")
	}
	kept := slices.Clone(file[:stlHeader])
	copy(kept[224:256], bytes.Repeat([]byte(" "), 32)) // dates and totals: a wrong one would cost the file
	kept[11] = '0'                                     // open subtitles: of those for teletext, the library drops each row that lacks a box
	for block := range slices.Chunk(file[stlHeader:], stlBlock) {
		if len(block) < stlBlock {
			f.Unreadable++
		} else if block[stlComment] == 0 && block[stlExtension] != 0xfe {
			kept = append(kept, block[:stlText]...)
			for _, b := range block[stlText:] {
				if 1 <= b && b <= 6 {
					f.note(noColours)
				}
				kept = append(kept, max(b, ' ')) // teletext shows its control codes as spaces
			}
		}
	}
	read, err := astisub.ReadFromSTL(bytes.NewReader(kept), astisub.STLOptions{})
	if err != nil {
		return f, fmt.Errorf("read it as EBU STL: %w", err)
	}
	if string(file[6:8]) != "25" {
		f.note("its timecode is taken for the time of the clock: at 29.97 frames a second without dropped numbers, it is 3.6 s an hour early")
	}
	f.programme = read.Metadata.STLTimecodeStartOfProgramme
	var w writer
	for i, item := range read.Items {
		block := kept[stlHeader+i*stlBlock:][:stlBlock]
		for _, line := range item.Lines {
			for _, part := range line.Items {
				is := func(on *bool) bool { return on != nil && *on }
				var s style
				if has := part.InlineStyle; has != nil {
					s.italic, s.underline = is(has.STLItalics), is(has.STLUnderline)
				}
				w.words(part.Text+" ", s)
			}
			w.gap = '\n'
		}
		if block[stlExtension] != 0xff && i+1 < len(read.Items) {
			continue
		}
		w.closeTo(0)
		c := Cue{Start: (item.StartAt + f.programme).Round(time.Millisecond), End: (item.EndAt + f.programme).Round(time.Millisecond), Text: w.String()}
		if row := int(block[stlRow]); row > 0 && row < *read.Metadata.STLMaximumNumberOfDisplayableRows/3 {
			c.Settings = atTop
		}
		f.Cues, w = append(f.Cues, c), writer{}
	}
	return f, nil
}
