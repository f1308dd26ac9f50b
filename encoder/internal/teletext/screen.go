package teletext

import (
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"
)

// A screen is what a page shows.
type screen struct {
	number   int
	index    int // in Reader.pages
	at       time.Duration
	boxed    bool // only what is in boxes is shown over the video
	region   int  // with national: which characters it has
	national int
	rows     [25][columns]byte
	better   map[spot]string // characters that the set of the page lacks
	active   int             // row of the active position, which carries over to the next packet X/26
}

const columns = 40

type spot struct{ row, column int }

func newScreen(number int) *screen {
	s := &screen{number: number, better: map[spot]string{}}
	for i := range s.rows {
		for j := range s.rows[i] {
			s.rows[i][j] = ' '
		}
	}
	return s
}

// enhance reads a line X/26, which puts characters over others: EN 300 706 section 12.3.
func (s *screen) enhance(data []byte) {
	if designation, ok := nibble(data[0]); ok && designation == 0 { // the first packet of a new set
		clear(s.better)
		s.active = 0
	}
	for p := data[1:]; len(p) >= 3; p = p[3:] {
		n, ok := triplet(p)
		if !ok {
			continue
		}
		address, mode, value := n&0x3f, n>>6&0x1f, n>>11
		if address >= columns {
			switch mode {
			case 0x04: // set active position
				s.active = address - columns
				if s.active == 0 {
					s.active = 24
				}
			case 0x1f: // the end
				return
			}
			continue
		}
		at := spot{s.active, address}
		switch {
		case value < 0x20:
		case mode == 0x0f:
			s.better[at] = supplement[value-0x20]
		case mode == 0x10 && value == '*':
			s.better[at] = "@"
		case mode == 0x10:
			s.better[at] = escape(rune(value))
		case mode > 0x10:
			s.better[at] = norm.NFC.String(escape(rune(value)) + string(marks[mode-0x11]))
		}
	}
}

// colours are the classes that WebVTT has for those of teletext, which tell speakers apart; white is usual.
var colours = [8]string{"black", "red", "lime", "yellow", "blue", "magenta", "cyan", ""}

const white = 7

// text returns the page as lines of WebVTT.
func (s *screen) text() string {
	var lines []string
	set := charset(s.region, s.national)
	for i := 1; i < len(s.rows); i++ {
		line, double := s.line(i, set)
		if line != "" {
			lines = append(lines, line)
		}
		if double {
			i++ // its lower half
		}
	}
	return strings.Join(lines, "\n")
}

// line returns one row. double reports double height, which hides the row below.
func (s *screen) line(row int, set *[96]rune) (text string, double bool) {
	var b, blanks strings.Builder
	colour, wrote := white, white
	box, mosaic := !s.boxed, false
	for column, c := range s.rows[row] {
		shown := ""
		switch {
		case c < 0x08:
			colour, mosaic = int(c), false
		case c == 0x0a:
			box = !s.boxed
		case c == 0x0b:
			box = true
		case c == 0x0d || c == 0x0f:
			double = true
		case c >= 0x10 && c < 0x18:
			colour, mosaic = int(c-0x10), true
		case c >= 0x20 && !mosaic:
			shown = escape(set[c-0x20])
		}
		if better := s.better[spot{row, column}]; better != "" {
			shown = better
		}
		if shown == "" || shown == " " || !box {
			blanks.WriteByte(' ')
			continue
		}
		if wrote != colour && colours[wrote] != "" {
			b.WriteString("</c>")
		}
		if b.Len() > 0 {
			b.WriteString(blanks.String())
		}
		blanks.Reset()
		if wrote != colour && colours[colour] != "" {
			b.WriteString("<c." + colours[colour] + ">")
		}
		wrote = colour
		b.WriteString(shown)
	}
	if colours[wrote] != "" {
		b.WriteString("</c>")
	}
	return b.String(), double
}

// escape writes a character as WebVTT has it.
func escape(c rune) string {
	switch c {
	case '&':
		return "&amp;"
	case '<':
		return "&lt;"
	case '>':
		return "&gt;"
	}
	return string(c)
}
