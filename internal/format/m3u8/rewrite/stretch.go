package rewrite

import (
	"bytes"
	"hash/crc32"

	"weir/internal/format/bom"
)

// Limits of the length that [Cut] returns, in bytes; the last stretch may be shorter. Between them
// one URI of stretchURIs ends a stretch.
const (
	leastStretch = 64 << 10
	MostStretch  = 1 << 20
	stretchURIs  = 1 << 10
)

// Cut returns the length of the first [Stretch] of a text. It ends after a URI that is selected by
// its own bytes (content-defined chunking), so that versions of a playlist that grew at the end and
// lost lines at the beginning have stretches in common. Text has at least MostStretch bytes, or it
// is the last of the playlist. 0: no line can end a stretch.
func Cut(text []byte, last bool) int {
	if last && len(text) <= leastStretch {
		return len(text)
	}
	end := 0
	for at := leastStretch; at < MostStretch || end == 0; {
		n := bytes.IndexByte(text[at:], '\n') + 1
		if n == 0 {
			if last && (len(text) <= MostStretch || end == 0) {
				return len(text)
			}
			break
		}
		line := text[at : at+n]
		at += n
		if bom.Has(text[at:]) || at == len(text) && !last {
			continue // the next one would begin with a byte order mark
		}
		end = at
		if at-n > leastStretch && line[0] != '#' && crc32.ChecksumIEEE(line)%stretchURIs == 0 {
			break
		}
	}
	return end
}
