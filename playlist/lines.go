package playlist

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"weir/internal/format/bom"
	"weir/internal/format/m3u8/syntax"
)

// Limits of what is parsed, beside MaxBytes. A playlist that exceeds them is an error.
const (
	maxLine       = 16 << 10 // bytes
	maxVariants   = 128
	maxRenditions = 256
	maxKeys       = 8 // key formats in force at once
)

// lines reads the lines of a playlist and checks them against HLSbis 4.1: "Playlist files MUST be
// encoded in UTF-8. They MUST NOT contain any Byte Order Mark (BOM); clients SHOULD fail to parse
// Playlists that contain a BOM or do not parse as UTF-8. Playlist files MUST NOT contain UTF-8
// control characters (U+0000 to U+001F and U+007F to U+009F), with the exceptions of CR (U+000D)
// and LF (U+000A)."
type lines struct {
	rest []byte
	n    int // number of the line returned last, from 1
}

// start checks the size and the first line.
func start(p []byte) (*lines, error) {
	if len(p) > MaxBytes {
		return nil, fmt.Errorf("%w: %d bytes, at most %d are read", ErrTooLarge, len(p), MaxBytes)
	}
	l := &lines{rest: p}
	if bom.Has(p) {
		l.n = 1
		return nil, l.errorf("begins with a byte order mark")
	}
	if first, ok, err := l.next(); err != nil {
		return nil, err
	} else if !ok || first != "#EXTM3U" || l.n != 1 {
		l.n = 1
		return nil, l.errorf("is not #EXTM3U")
	}
	return l, nil
}

// next returns the next line that is not blank, without surrounding white space.
func (l *lines) next() (line string, ok bool, err error) {
	for len(l.rest) > 0 {
		raw, rest, _ := bytes.Cut(l.rest, []byte{'\n'})
		l.rest = rest
		l.n++
		raw = bytes.TrimSuffix(raw, []byte{'\r'})
		if len(raw) > maxLine {
			return "", false, l.errorf("has %d bytes, at most %d are read", len(raw), maxLine)
		}
		if err := l.check(raw); err != nil {
			return "", false, err
		}
		raw = bytes.TrimSpace(raw)
		if len(raw) > 0 {
			return string(raw), true, nil
		}
	}
	return "", false, nil
}

func (l *lines) check(raw []byte) error {
	for i := 0; i < len(raw); {
		if c := raw[i]; c >= 0x20 && c < 0x7f {
			i++
			continue
		}
		r, size := utf8.DecodeRune(raw[i:])
		switch {
		case r == utf8.RuneError && size <= 1:
			return l.errorf("is not UTF-8 at byte %d", i+1)
		case syntax.IsControl(r) && r != '\t':
			return l.errorf("has control character %U at byte %d", r, i+1)
		case r == '\t' && !bytes.HasPrefix(raw, []byte("#EXT-X-SKIP:")):
			// RECENTLY-REMOVED-DATERANGES is "a tab (0x9) delimited list" (4.4.5.2).
			return l.errorf("has a tab at byte %d", i+1)
		}
		i += size
	}
	return nil
}

// errorf returns an error that names the current line.
func (l *lines) errorf(format string, args ...any) error {
	return fmt.Errorf("playlist line %d "+format, append([]any{l.n}, args...)...)
}

// scope is the kind of playlist that a tag belongs to.
type scope uint8

const (
	anywhere scope = iota // also for unknown tags, which are ignored (6.3.1)
	inMedia
	inMultivariant
)

// scopeOf returns the scope of a tag. "A Playlist MUST NOT contain both" Media and Multivariant
// tags (4.4.3, 4.4.6).
func scopeOf(tag string) scope {
	switch tag {
	case "EXTINF", "EXT-X-TARGETDURATION", "EXT-X-MEDIA-SEQUENCE", "EXT-X-DISCONTINUITY-SEQUENCE",
		"EXT-X-ENDLIST", "EXT-X-PLAYLIST-TYPE", "EXT-X-I-FRAMES-ONLY", "EXT-X-PART-INF",
		"EXT-X-SERVER-CONTROL", "EXT-X-BYTERANGE", "EXT-X-DISCONTINUITY", "EXT-X-KEY", "EXT-X-MAP",
		"EXT-X-PROGRAM-DATE-TIME", "EXT-X-GAP", "EXT-X-BITRATE", "EXT-X-PART", "EXT-X-SKIP",
		"EXT-X-PRELOAD-HINT", "EXT-X-RENDITION-REPORT", "EXT-X-DATERANGE":
		return inMedia
	case "EXT-X-MEDIA", "EXT-X-STREAM-INF", "EXT-X-I-FRAME-STREAM-INF", "EXT-X-SESSION-DATA",
		"EXT-X-SESSION-KEY", "EXT-X-CONTENT-STEERING":
		return inMultivariant
	}
	return anywhere
}

func errTooMany(what string, most int) error {
	return fmt.Errorf("has one of %s too many: at most %d are read", what, most)
}
