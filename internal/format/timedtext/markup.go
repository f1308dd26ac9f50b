package timedtext

import (
	"html"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// A style is how the text at one place of a cue is shown.
type style struct {
	bold, italic, underline bool
	ruby, reading           bool
	top                     bool
	drawing, invisible      bool
}

var (
	// In ASS all that is in braces is markup or a note. SubRip borrows its overrides, beside tags of HTML.
	assMarkup  = regexp.MustCompile(`\\[Nnh{}]|\{[^}]*\}`)
	htmlMarkup = regexp.MustCompile(`\\[Nh]|\n|\{(?:\\|[YyCcFfSsP]:)[^}]*\}|\{/?[biu]\}|&#?\w+;|<\d[\d:.]+>|` +
		// Words in angle brackets are text, as in <I see>.
		`(?i:< ?/? ?(?:(?:c|v|font|span|lang)(?:[ .][^<>\n]*|/)?|(?:[biusp]|br|em|strong|div|ruby|rt)(?:\.[^<>\n]*| \w+=[^<>\n]*| ?/?))>)`)
	override = regexp.MustCompile(`\\(an|alpha&H|1a&H|[abiupr])([\dA-Fa-f]*)([^\\]*)`)
	escaper  = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
)

// setText gives a cue the words of a text with markup. Its tags are balanced, and it has no empty line.
func (c *Cue) setText(text string, isASS bool, base style) {
	if len(text) > 4*maxText { // only drawings are that long
		if !isASS {
			c.Text = text // settle counts it as unreadable
		}
		return
	}
	markup, s, w := htmlMarkup, base, writer{}
	if isASS {
		markup = assMarkup
	}
	for text != "" {
		at := markup.FindStringIndex(text)
		if at == nil {
			w.words(text, s)
			break
		}
		w.words(text[:at[0]], s)
		token := text[at[0]:at[1]]
		text = text[at[1]:]
		switch {
		case token == `\N`, token == "\n":
			w.gap = '\n'
		case token == `\n`, token == `\h`:
			w.words(" ", s)
		case token[0] == '\\':
			w.words(token[1:], s)
		case token[0] == '&':
			w.words(html.UnescapeString(token), s)
		case token[0] == '{' && !isASS && token[1] != '\\': // as in {i}, or MicroDVD's {y:i}
			s.tag("<" + strings.TrimPrefix(strings.ToLower(token[1:len(token)-1]), "y:") + ">")
		case token[0] == '{':
			s.override(token[1:len(token)-1], base)
		case s.tag(strings.ToLower(token)):
			w.gap = '\n'
		}
	}
	w.closeTo(0)
	c.Text = w.String()
	if s.top && c.Settings == "" {
		c.Settings = atTop
	}
}

// override applies a block of ASS's overrides.
func (s *style) override(block string, base style) {
	for _, m := range override.FindAllStringSubmatch(block, -1) {
		name, n := m[1], number(m[2])
		switch {
		case name == "r":
			s.bold, s.italic, s.underline, s.invisible = false, base.italic, false, false
		case strings.HasSuffix(name, "&H"):
			s.invisible = strings.EqualFold(m[2], "FF") && !strings.Contains(block, `\t(`) // or else it fades
		case strings.Trim(m[2]+m[3], "0123456789 ") != "": // such as \blur and \pos
		case name == "an":
			s.top = n >= 7
		case name == "a":
			s.top = int(n)&4 != 0
		case name == "b":
			s.bold = n == 1 || n > 400
		case name == "i":
			s.italic = n != 0
		case name == "u":
			s.underline = n != 0
		case name == "p":
			s.drawing = n != 0
		}
	}
}

// tag applies a tag of HTML, and reports whether it breaks the line.
func (s *style) tag(token string) bool {
	token = strings.TrimLeft(token, "< ")
	on, name := token[0] != '/', strings.TrimLeft(token, "/ ")
	switch name[:strings.IndexAny(name, " ./>")] {
	case "b", "strong":
		s.bold = on
	case "i", "em":
		s.italic = on
	case "u":
		s.underline = on
	case "ruby":
		s.ruby, s.reading = on, false
	case "rt":
		s.reading = on
	case "br":
		return true
	}
	return false
}

// A writer makes the text of a cue.
type writer struct {
	strings.Builder
	open []string // tags
	gap  byte     // what comes before the next word; 0: nothing
}

func (w *writer) words(text string, s style) {
	if s.drawing || s.invisible {
		return
	}
	var tags []string
	for i, on := range []bool{s.bold, s.italic, s.underline, s.ruby, s.ruby && s.reading} {
		if on {
			tags = append(tags, []string{"b", "i", "u", "ruby", "rt"}[i])
		}
	}
	for _, r := range text {
		if unicode.IsSpace(r) || unicode.IsControl(r) {
			if w.gap == 0 {
				w.gap = ' '
			}
			continue
		}
		same := 0
		for same < min(len(tags), len(w.open)) && tags[same] == w.open[same] {
			same++
		}
		w.closeTo(same)
		if w.gap != 0 && w.Len() > 0 {
			w.WriteByte(w.gap)
		}
		for _, tag := range tags[same:] {
			w.WriteString("<" + tag + ">")
		}
		w.open, w.gap = tags, 0
		w.WriteString(escaper.Replace(string(r)))
	}
}

// closeTo closes the tags that are open, but for the first n.
func (w *writer) closeTo(n int) {
	for _, tag := range slices.Backward(w.open[n:]) {
		w.WriteString("</" + tag + ">")
	}
	w.open = w.open[:n]
}
