package rewrite

import (
	"bytes"
	"fmt"
	"strconv"

	"weir/internal/format/m3u8/syntax"
)

// Define appends a playlist to dst in which every URI gets the named query parameter of the
// playlist's own URI by means of a variable (HLSbis 4.4.2.3). The text is the same for all viewers;
// players insert their values. URIs that may lead to another host are not changed, as in
// [AppendQuery].
//
// It returns false, and appends nothing, if there is no playlist or no such URI.
func Define(dst, playlist []byte, name string) (_ []byte, ok bool) {
	slots := QuerySlots(playlist)
	first, _ := syntax.CutLine(playlist)
	if len(slots) == 0 || string(bytes.TrimRight(first, " \t\r\n")) != "#EXTM3U" {
		return dst, false
	}
	text := splice(nil, playlist, slots, variable(name))[len(first):]
	version := 11 // "if it contains: The EXT-X-DEFINE tag with a QUERYPARAM attribute" (section 8)
	out := append(dst, "#EXTM3U\n"...)
	at := len(out)
	for len(text) > 0 {
		line, rest := syntax.CutLine(text)
		text = rest
		if tag, value := syntax.SplitTag(string(bytes.TrimSpace(line))); tag == "EXT-X-VERSION" {
			if v, err := strconv.Atoi(value); err == nil {
				version = max(version, v)
			}
			continue
		}
		out = append(out, line...)
	}
	head := fmt.Appendf(nil, "#EXT-X-VERSION:%d\n#EXT-X-DEFINE:QUERYPARAM=%q\n", version, name)
	out = append(out, head...) // make room for it
	copy(out[at+len(head):], out[at:len(out)-len(head)])
	copy(out[at:], head)
	return out, true
}

// DefineNext is Define for lines that follow others.
func DefineNext(dst, lines []byte, name string) []byte {
	return splice(dst, lines, QuerySlots(lines), variable(name))
}

// variable returns a query parameter that takes its value from the playlist's own URI.
func variable(name string) string { return name + "={$" + name + "}" }
