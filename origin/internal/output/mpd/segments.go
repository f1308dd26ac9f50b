package mpd

import (
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/internal/media"
)

// writeSegments writes a SegmentTemplate, or a SegmentList for segments whose names fit none.
func (d *document) writeSegments(w *writer, r *representation) {
	if r.grid != nil {
		writeSlots(w, r)
		return
	}
	first := &r.segments[0]
	template, number, fits := r.template()
	name := "SegmentTemplate"
	if !fits {
		name, w.lists = "SegmentList", true
	}
	w.open(name).number("timescale", int64(first.Timescale))
	if offset := media.TicksOf(r.offset, first.Timescale); offset > 0 {
		w.number("presentationTimeOffset", offset)
	}
	d.writeAvailability(w, r)
	if fits {
		w.attr("initialization", literal(r.url(first.Init.Name))).attr("media", template).number("startNumber", int64(number)).children()
	} else {
		w.children()
		w.open("Initialization").attr("sourceURL", r.url(first.Init.Name)).attr("range", byteRange(&first.Init.Location)).end()
	}
	writeTimeline(w, d.timeline(r), fits)
	for i := 0; !fits && i < len(r.segments); i++ {
		w.open("SegmentURL").attr("media", r.url(r.segments[i].Name())).attr("mediaRange", byteRange(r.segments[i].Location)).end()
	}
	w.close(name)
}

// writeTimeline lets each segment last until the next begins: players take a hole of a few ticks for a lost segment.
// Only a template may repeat an entry: in a list, dash.js would stop after the first segment.
func writeTimeline(w *writer, list []media.Segment, repeat bool) {
	duration := func(i int) int64 {
		if i+1 < len(list) {
			return max(1, list[i+1].Start-list[i].Start)
		}
		return max(1, list[i].Ticks)
	}
	w.open("SegmentTimeline").children()
	for i, next := 0, 0; i < len(list); i = next {
		for next++; repeat && next < len(list) && duration(next) == duration(i); {
			next++
		}
		w.open("S")
		if i == 0 {
			w.number("t", list[0].Start)
		}
		w.number("d", duration(i)).positive("r", next-i-1).end()
	}
	w.close("SegmentTimeline")
}

// url returns that of a file of the track, relative to the MPD.
func (t *track) url(name string) string {
	dir := t.Track
	if !t.Span.Start.IsZero() {
		dir = "../" + dir
	}
	return escapePath(path.Join(dir, name))
}

// escapePath returns a path as a relative URL.
func escapePath(p string) string {
	return strings.ReplaceAll((&url.URL{Path: p}).EscapedPath(), ":", "%3A")
}

// literal returns a URL as it stands in a template.
func literal(url string) string { return strings.ReplaceAll(url, "$", "$$") }

func byteRange(at *media.Location) string {
	if at == nil || at.Length == 0 {
		return ""
	}
	return fmt.Sprintf("%d-%d", at.Offset, at.Offset+at.Length-1)
}

// template returns the template for the URLs of the segments, and the number of the first.
func (r *representation) template() (template string, number uint64, fits bool) {
	first := &r.segments[0]
	if first.Epoch != "" {
		return literal(r.url(first.Epoch+"-")) + "$Number$" + first.Ext, first.Number, true
	}
	if first.Init.Length > 0 || slices.ContainsFunc(r.segments, func(s media.Segment) bool { return s.Location.Length > 0 }) {
		return "", 0, false
	}
	return templateOf(len(r.segments), func(i int) string { return path.Join(r.Track, r.segments[i].Name()) })
}

var digits = regexp.MustCompile(`\d+`)

// templateOf finds the number that counts up in n paths.
func templateOf(n int, pathOf func(i int) string) (template string, number uint64, fits bool) {
	first := pathOf(0)
next:
	for _, at := range slices.Backward(digits.FindAllStringIndex(strings.TrimSuffix(first, path.Ext(first)), -1)) {
		before, text, after := first[:at[0]], first[at[0]:at[1]], first[at[1]:]
		number, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			continue
		}
		for i := 1; i < n; i++ {
			if pathOf(i) != fmt.Sprintf("%s%0*d%s", before, len(text), number+uint64(i), after) {
				continue next
			}
		}
		template = "$Number$"
		if len(text) > 1 && text[0] == '0' {
			template = fmt.Sprintf("$Number%%0%dd$", len(text))
		}
		return literal(escapePath(before)) + template + literal(escapePath(after)), number, true
	}
	return "", 0, false
}
