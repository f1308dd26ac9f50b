package rewrite

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"weir/internal/format/m3u8/syntax"
)

// Cap appends a multivariant playlist to dst without the variants with more lines than height, or a
// BANDWIDTH above bitrate; 0 is no limit. Variants without these attributes stay. An I-frame variant goes
// with the last variant of its height, whose segments it usually lists. Cap returns how many variants
// stay and how many were removed.
func Cap(dst, playlist []byte, height int, bitrate int64) (_ []byte, left, out int, err error) {
	stays := heightsOf(playlist, height, bitrate)
	dropping := false // the next URI belongs to a removed variant
	for len(playlist) > 0 {
		line, rest := syntax.CutLine(playlist)
		playlist = rest
		text := string(bytes.TrimSpace(line))
		name, value := syntax.SplitTag(text)
		switch {
		case name == "EXT-X-STREAM-INF", name == "EXT-X-I-FRAME-STREAM-INF":
			a, err := syntax.ParseAttributes(value)
			if err != nil {
				return dst, left, out, fmt.Errorf("%s %w", name, err)
			}
			kept, listed := stays[linesOf(a)]
			more := beyond(a, height, bitrate) || listed && !kept
			dropping = more && name == "EXT-X-STREAM-INF"
			switch {
			case more:
				out++
				continue
			case name == "EXT-X-STREAM-INF":
				left++
			}
		case dropping && text != "" && text[0] != '#':
			dropping = false
			continue
		}
		dst = append(dst, line...)
	}
	return dst, left, out, nil
}

// heightsOf returns the heights of the variants, and for each whether one of them is within the limits.
func heightsOf(playlist []byte, height int, bitrate int64) map[int]bool {
	stays := map[int]bool{}
	for line := range bytes.Lines(playlist) {
		if value, ok := bytes.CutPrefix(bytes.TrimSpace(line), []byte("#EXT-X-STREAM-INF:")); ok {
			a, _ := syntax.ParseAttributes(string(value)) // Cap reports the error
			stays[linesOf(a)] = stays[linesOf(a)] || !beyond(a, height, bitrate)
		}
	}
	return stays
}

// linesOf returns the height of a variant; 0: not known.
func linesOf(a syntax.Attributes) int {
	_, lines, _ := strings.Cut(a.Text("RESOLUTION"), "x")
	n, _ := strconv.Atoi(lines)
	return n
}

// beyond reports whether a variant exceeds a limit.
func beyond(a syntax.Attributes, height int, bitrate int64) bool {
	if height > 0 && linesOf(a) > height {
		return true
	}
	n, err := strconv.ParseInt(a.Text("BANDWIDTH"), 10, 64)
	return err == nil && bitrate > 0 && n > bitrate
}
