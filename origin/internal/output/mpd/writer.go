package mpd

import (
	"bytes"
	"encoding/xml"
	"strconv"
	"strings"
	"time"

	"weir/internal/protocol/utc"
)

// A writer writes XML with one element on each line.
type writer struct {
	b     []byte
	depth int

	dvb              bool // the MPD claims that profile
	lists, protected bool // it has written a SegmentList, a ContentProtection
}

// newWriter returns one that has begun the start tag of an MPD.
func newWriter(profiles string) *writer {
	w := &writer{b: []byte(`<?xml version="1.0" encoding="UTF-8"?>` + "\n")}
	return w.open("MPD").attr("xmlns", "urn:mpeg:dash:schema:mpd:2011").attr("profiles", profiles)
}

// open begins the start tag of an element. One of children, end and text ends it.
func (w *writer) open(name string) *writer {
	w.b = append(append(w.indented(), '<'), name...)
	return w
}

func (w *writer) indented() []byte {
	for range w.depth {
		w.b = append(w.b, ' ')
	}
	return w.b
}

// attr adds an attribute, unless its value is empty.
func (w *writer) attr(name, value string) *writer {
	if value != "" {
		w.b = append(escape(w.name(name), value), '"')
	}
	return w
}

func (w *writer) name(name string) []byte {
	return append(append(append(w.b, ' '), name...), '=', '"')
}

func escape(b []byte, text string) []byte {
	out := bytes.NewBuffer(b)
	_ = xml.EscapeText(out, []byte(text)) // a bytes.Buffer does not fail
	return out.Bytes()
}

func (w *writer) number(name string, n int64) *writer {
	w.b = append(strconv.AppendInt(w.name(name), n, 10), '"')
	return w
}

// positive adds a number, unless it is 0.
func (w *writer) positive(name string, n int) *writer {
	if n > 0 {
		w.number(name, int64(n))
	}
	return w
}

func (w *writer) duration(name string, d time.Duration) *writer {
	fraction := strings.TrimRight("."+strconv.FormatInt(1000+d.Milliseconds()%1000, 10)[1:], "0")
	return w.attr(name, "PT"+strconv.FormatInt(int64(d/time.Second), 10)+strings.TrimSuffix(fraction, ".")+"S")
}

func (w *writer) date(name string, t time.Time) *writer {
	return w.attr(name, t.UTC().Format(utc.Layout))
}

// children ends the start tag of an element that close ends.
func (w *writer) children() {
	w.b, w.depth = append(w.b, '>', '\n'), w.depth+1
}

func (w *writer) close(name string) {
	w.depth--
	w.b = append(append(append(w.indented(), '<', '/'), name...), '>', '\n')
}

// end ends an empty element.
func (w *writer) end() { w.b = append(w.b, "/>\n"...) }

// text ends an element that has only text.
func (w *writer) text(name, text string) {
	w.b = append(append(append(escape(append(w.b, '>'), text), '<', '/'), name...), '>', '\n')
}

func (w *writer) descriptor(name, scheme, value string) {
	w.open(name).attr("schemeIdUri", scheme).attr("value", value).end()
}
