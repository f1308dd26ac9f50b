package dash

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A Template is the path of a rendition's files (ISO 23009-1 5.3.9.4.4, table 16) with the
// identifiers filled in that are the same for all: what is left is literal text around
// numbers.
type Template struct {
	Literals []string // one more than Fields
	Fields   []Field
}

// A Field is a $Number$ or $Time$.
type Field struct {
	Width  int  // digits at least
	leads  bool // it says which segment it is: the first $Number$, else the first $Time$
	number bool
}

const (
	maxFields = 4
	maxWidth  = 20
	// fieldMark stands for a field while the path around it is resolved. It is a code point
	// for private use.
	fieldMark = "\ue000"
)

// Template reads one of the representation's templates. Resolve returns what a URL stands for, and "" to refuse it. An
// empty template matches nothing, and is ok.
func (r *Representation) Template(uri string, resolve func(url string) string) (t Template, ok bool) {
	if uri == "" {
		return t, true
	}
	if strings.Contains(uri, fieldMark) || strings.Contains(r.ID, fieldMark) || len(uri) > maxURL {
		return t, false
	}
	var b strings.Builder
	parts := strings.Split(uri, "$") // text and identifiers by turns
	if len(parts)%2 == 0 {
		return t, false
	}
	for i, s := range parts {
		if i%2 == 0 {
			b.WriteString(s)
			continue
		}
		name, format, formatted := strings.Cut(s, "%")
		width, valid := fieldWidth(format, formatted)
		switch {
		case !valid:
			return t, false
		case s == "": // $$
			b.WriteByte('$')
		case s == "RepresentationID":
			b.WriteString(r.ID)
		case name == "Bandwidth":
			n := strconv.FormatInt(r.Bandwidth, 10)
			b.WriteString(strings.Repeat("0", max(0, width-len(n))) + n)
		case (name == "Number" || name == "Time") && len(t.Fields) < maxFields:
			t.Fields = append(t.Fields, Field{Width: width, number: name == "Number"})
			b.WriteString(fieldMark)
		default:
			return t, false
		}
		if b.Len() > maxURL {
			return t, false
		}
	}
	p := resolve(b.String())
	if p == "" {
		return Template{}, false
	}
	t.Literals = strings.Split(p, fieldMark)
	if len(t.Literals) != len(t.Fields)+1 { // a ".." took one away
		return Template{}, false
	}
	t.lead()
	return t, true
}

// fieldWidth reads the format tag %0[width]d; without one it is %01d.
func fieldWidth(format string, formatted bool) (width int, ok bool) {
	if !formatted {
		return 1, true
	}
	s, d := strings.CutSuffix(format, "d")
	s, zero := strings.CutPrefix(s, "0")
	n, err := strconv.ParseUint(s, 10, 8)
	return int(n), err == nil && d && zero && n <= maxWidth
}

func (t *Template) lead() {
	for i := range t.Fields {
		if t.Fields[i].number {
			t.Fields[i].leads = true
			return
		}
	}
	if len(t.Fields) > 0 {
		t.Fields[0].leads = true
	}
}

// isNumbered reports whether [Template.Match] returns a segment's number, and not its time.
func (t *Template) isNumbered() bool {
	return slices.ContainsFunc(t.Fields, func(f Field) bool { return f.number })
}

// Match reports whether a path is one of the template's, and of which number. A number takes
// all the digits there are: one that a digit follows is matched by nothing.
func (t *Template) Match(path string) (number uint64, ok bool) {
	if len(t.Literals) == 0 {
		return 0, false
	}
	rest, ok := strings.CutPrefix(path, t.Literals[0])
	for i, f := range t.Fields {
		if !ok {
			return 0, false
		}
		n := 0
		for n < len(rest) && rest[n] >= '0' && rest[n] <= '9' {
			n++
		}
		if n < max(1, f.Width) || n > f.Width && n > 1 && rest[0] == '0' {
			return 0, false
		}
		value, err := strconv.ParseUint(rest[:n], 10, 64)
		if err != nil {
			return 0, false
		}
		if f.leads {
			number = value
		}
		rest, ok = strings.CutPrefix(rest[n:], t.Literals[i+1])
	}
	return number, ok && rest == ""
}

// fill returns the URL of the segment with that number and time.
func (t *Template) fill(number, time uint64) string {
	url := []byte(t.Literals[0])
	for i, f := range t.Fields {
		n := time
		if f.number {
			n = number
		}
		url = append(fmt.Appendf(url, "%0*d", f.Width, n), t.Literals[i+1]...)
	}
	return string(url)
}
