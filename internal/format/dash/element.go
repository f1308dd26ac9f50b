package dash

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// Bounds of an MPD.
const (
	MaxBytes    = 16 << 20
	maxDepth    = 16
	maxElements = 1 << 17 // beside those of timelines
)

// ErrSyntax is returned for what is not an MPD.
var ErrSyntax = errors.New("this is no MPD")

// An element is known by its local name, whatever namespace it is in.
type element struct {
	xml.StartElement
	text     []byte // between its tags
	children []*element
	timeline []run // in place of the children of a SegmentTimeline
	foreign  bool  // it or an element in it may lead the URLs around it to another host

	start, content, closing, end int // where its start tag and its end tag begin and end
}

// A run is an S element: count segments of one duration.
type run struct {
	start, duration, count uint64 // a count of 0 lasts until the next run
	timed                  bool   // it states its start
}

// parse returns the root element. There are no entities but those of XML itself, and no document type, so it costs a
// time that is linear in the bytes.
func parse(text []byte) (*element, error) {
	if len(text) > MaxBytes {
		return nil, fmt.Errorf("an MPD of %d bytes, at most %d are read", len(text), MaxBytes)
	}
	rest, skipped := bytes.NewReader(text), 0
	d := xml.NewDecoder(rest)                                                          // it reads no byte beyond a start tag
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // what is not ASCII has to be UTF-8
	var root *element
	var open []*element
	s := new(element) // stands for each S
	for count := 0; ; {
		at := skipped + int(d.InputOffset())
		t, err := d.RawToken()
		switch {
		case err == io.EOF && (len(open) > 0 || root == nil):
			return nil, fmt.Errorf("%w: it is cut", ErrSyntax)
		case err == io.EOF:
			return root, nil
		case err != nil:
			return nil, fmt.Errorf("%w: %w", ErrSyntax, err)
		}
		var in *element
		if len(open) > 0 {
			in = open[len(open)-1]
		}
		switch t := t.(type) {
		case xml.Directive:
			return nil, fmt.Errorf("%w: it has a document type", ErrSyntax)
		case xml.CharData:
			if in != nil && in != s && in.children == nil && in.timeline == nil {
				in.text = append(in.text, t...)
			}
		case xml.StartElement:
			switch {
			case in == nil && (root != nil || t.Name.Local != "MPD"), in == s:
				return nil, ErrSyntax
			case len(open) == maxDepth:
				return nil, fmt.Errorf("an MPD with elements more than %d deep", maxDepth)
			case t.Name.Local == "S" && in.Name.Local == "SegmentTimeline":
				s.StartElement = t
				in.timeline, open = append(in.timeline, runOf(s)), append(open, s)
				continue
			case count == maxElements:
				return nil, fmt.Errorf("an MPD with more than %d elements", maxElements)
			}
			e := &element{StartElement: t, start: at, content: skipped + int(d.InputOffset())}
			if t.Name.Local == "SegmentTimeline" && text[e.content-2] != '/' {
				n := e.readRuns(text[e.content:])
				rest.Reset(text[e.content+n:])
				skipped += n
			}
			count, open = count+1, append(open, e)
			if in == nil {
				root = e
			} else {
				in.children = append(in.children, e)
			}
		case xml.EndElement:
			if in == nil || in.Name.Local != t.Name.Local {
				return nil, ErrSyntax
			}
			in.closing, in.end, open = at, skipped+int(d.InputOffset()), open[:len(open)-1]
			in.foreign = in.foreign || in.leadsElsewhere()
			if in.foreign && len(open) > 0 {
				open[len(open)-1].foreign = true
			}
		}
	}
}

// readRuns reads the S elements at the beginning of a timeline that have the usual form, and returns their length. The
// timeline of a day has 20,000 of them, for which the decoder is too slow.
func (e *element) readRuns(text []byte) (n int) {
	for {
		rest, ok := bytes.CutPrefix(bytes.TrimLeft(text[n:], " \t\r\n"), []byte("<S"))
		r := run{count: 1}
		for ok && len(rest) > 5 && rest[0] == ' ' && rest[2] == '=' && rest[3] == '"' {
			name, value, end := rest[1], uint64(0), 4
			for ; end < min(len(rest)-1, 4+18) && rest[end]-'0' <= 9; end++ {
				value = 10*value + uint64(rest[end]-'0')
			}
			ok, rest = end > 4 && rest[end] == '"', rest[end+1:]
			switch name {
			case 't':
				r.start, r.timed = value, true
			case 'd':
				r.duration = value
			case 'r':
				r.count = value + 1
			default:
				ok = false
			}
		}
		rest = bytes.TrimPrefix(rest, []byte(" "))
		if !ok || !bytes.HasPrefix(rest, []byte("/>")) {
			return n
		}
		e.timeline, n = append(e.timeline, r), len(text)-len(rest)+2
	}
}

func runOf(s *element) run {
	r := run{start: s.number("t"), duration: s.number("d"), count: s.number("r") + 1, timed: s.attr("t") != ""}
	if strings.HasPrefix(s.attr("r"), "-") {
		r.count = 0
	}
	return r
}

// leadsElsewhere reports whether URLs that are made with the element may be those of another host. An ID may be the
// beginning of a template.
func (e *element) leadsElsewhere() bool {
	switch e.Name.Local {
	case "BaseURL":
		return !onHost(e.value())
	case "Representation":
		return !onHost(e.attr("id")) || strings.HasPrefix(e.attr("id"), "/")
	}
	return false
}

// onHost reports whether a URL is certainly relative to the host of the MPD, also for browsers, which read "\" as "/"
// and ignore control characters.
func onHost(url string) bool {
	url = strings.TrimSpace(url)
	end := strings.IndexAny(url, ":/?#")
	return !strings.HasPrefix(url, "//") && (end < 0 || url[end] != ':') &&
		!strings.ContainsFunc(url, func(c rune) bool { return c < ' ' || c == '\\' })
}

// child returns the first child of that name, or nil.
func (e *element) child(name string) *element {
	if e != nil {
		for _, c := range e.children {
			if c.Name.Local == name {
				return c
			}
		}
	}
	return nil
}

func (e *element) attr(name string) string {
	if e != nil {
		for _, a := range e.Attr {
			if a.Name.Local == name {
				return a.Value
			}
		}
	}
	return ""
}

// number returns the value of an attribute, or 0 if it is no number.
func (e *element) number(name string) uint64 {
	text := e.attr(name)
	if text == "" {
		return 0
	}
	n, err := strconv.ParseUint(text, 10, 62)
	if err != nil {
		return 0
	}
	return n
}

func (e *element) value() string {
	if e == nil {
		return ""
	}
	return string(bytes.TrimSpace(e.text))
}
