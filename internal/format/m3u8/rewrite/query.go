// Package rewrite changes playlists for one viewer without parsing or compressing them anew: it
// adds tokens to URIs, leaves out variants, and adds content steering. Lines that it does not
// have to change stay as they are.
package rewrite

import (
	"bytes"

	"weir/internal/format/bom"
	"weir/internal/format/m3u8/syntax"
)

// A QuerySlot is a place in a playlist where a query can be inserted into a URI.
type QuerySlot struct {
	At   int  // position in the playlist
	Sign byte // '?' or '&', to be written before the query; 0: the URI ends with it
}

// AppendQuery appends playlist to dst with query (without "?") added to every URI, on lines of
// their own and in URI attributes, so that the token in a playlist's query also reaches its
// segments. URIs that may lead to another host, or to none (data:, skd:), are not changed. Bytes
// that cannot be part of a URI are escaped. The text grows by up to three times the query for each
// URI: callers limit the query (a token has at most 4 KiB).
func AppendQuery(dst, playlist []byte, query string) []byte {
	return Splice(dst, playlist, QuerySlots(playlist), query)
}

// Splice is [AppendQuery] for a playlist whose [QuerySlots] are known.
func Splice(dst, playlist []byte, slots []QuerySlot, query string) []byte {
	if query == "" {
		return append(dst, playlist...)
	}
	return splice(dst, playlist, slots, EscapeQuery(query))
}

func splice(dst, playlist []byte, slots []QuerySlot, query string) []byte {
	at := 0
	for _, m := range slots {
		dst = append(dst, playlist[at:m.At]...)
		at = m.At
		if m.Sign != 0 {
			dst = append(dst, m.Sign)
		}
		dst = append(dst, query...)
	}
	return append(dst, playlist[at:]...)
}

// QuerySlots returns the places for a query in a playlist, in order.
func QuerySlots(playlist []byte) (slots []QuerySlot) {
	start := len(playlist) - len(bom.Trim(playlist)) // the mark is not part of a URI
	for start < len(playlist) {
		end := start + bytes.IndexByte(playlist[start:], '\n') + 1
		if end == start {
			end = len(playlist)
		}
		text := bytes.TrimRight(playlist[start:end], " \t\r\n")
		switch {
		case len(text) == 0:
		case text[0] != '#':
			slots = appendSlot(slots, start, text)
		case bytes.HasPrefix(text, []byte("#EXT")):
			if from, to, ok := uriAttribute(text); ok {
				slots = appendSlot(slots, start+from, text[from:to])
			}
		}
		start = end
	}
	return slots
}

// uriAttribute finds the URI attribute of a tag, outside of other attributes' quotes.
func uriAttribute(tag []byte) (from, to int, ok bool) {
	quoted := false
	for i := 0; i < len(tag); i++ {
		switch c := tag[i]; {
		case c == '"':
			quoted = !quoted
		case quoted || c != ':' && c != ',' && c != ' ':
		case bytes.HasPrefix(tag[i+1:], []byte(`URI="`)), bytes.HasPrefix(tag[i+1:], []byte(`SERVER-URI="`)):
			from = i + 1 + bytes.IndexByte(tag[i+1:], '"') + 1
			end := bytes.IndexByte(tag[from:], '"')
			return from, from + end, end >= 0
		case c == ':' && bytes.HasPrefix(tag, []byte("#EXTINF:")):
			return 0, 0, false // a title is no attribute list
		}
	}
	return 0, 0, false
}

// appendSlot adds the slot of a URI that begins at start, if it may have a query.
func appendSlot(slots []QuerySlot, start int, uri []byte) []QuerySlot {
	if !sameHost(uri) {
		return slots
	}
	uri = bytes.TrimRight(uri, " ") // they are not part of it
	at := bytes.IndexByte(uri, '#')
	if at < 0 {
		at = len(uri)
	}
	m := QuerySlot{At: start + at}
	switch mark := bytes.IndexByte(uri[:at], '?'); {
	case mark < 0:
		m.Sign = '?'
	case mark < at-1:
		m.Sign = '&'
	}
	return append(slots, m)
}

// EscapeQuery escapes what cannot be part of a URI.
func EscapeQuery(query string) string {
	good := func(c byte) bool { return syntax.IsURIByte(c) && c != '#' }
	i := 0
	for i < len(query) && good(query[i]) {
		i++
	}
	if i == len(query) {
		return query
	}
	out := []byte(query[:i])
	for ; i < len(query); i++ {
		if c := query[i]; good(c) {
			out = append(out, c)
		} else {
			out = append(out, '%', syntax.HexDigits[c>>4], syntax.HexDigits[c&15])
		}
	}
	return string(out)
}

// sameHost reports whether uri is certainly relative to the playlist's host, for browsers too: they
// read "\" as "/", and ignore control characters, and blanks around it.
func sameHost(uri []byte) bool {
	uri = bytes.Trim(uri, " ")
	if len(uri) == 0 || uri[0] == '#' {
		return false
	}
	slash := func(c byte) bool { return c == '/' || c == '\\' }
	if len(uri) > 1 && slash(uri[0]) && slash(uri[1]) {
		return false
	}
	for i, c := range uri {
		switch {
		case c < 0x20 || c == 0x7f:
			return false
		case bytes.HasPrefix(uri[i:], []byte("{$")):
			return false // a variable may hold anything
		}
	}
	// A scheme ends in the first colon, before any slash, question mark or hash.
	end := bytes.IndexAny(uri, ":/?#\\")
	return end < 0 || uri[end] != ':'
}
