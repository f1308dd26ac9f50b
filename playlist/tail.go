package playlist

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"weir/internal/format/bom"
	"weir/internal/format/m3u8/syntax"
)

const (
	// MaxPushed is the size of the largest playlist that [ReadTail] reads: a week of
	// two-second segments with dates has 27 MB.
	MaxPushed = 32 << 20
	// tailBytes is about how much is kept of the end of a longer playlist: half an hour of
	// two-second segments with dates.
	tailBytes = 64 << 10
	// tailRanges is how many bytes of date ranges before that end are kept.
	tailRanges = 16 << 10
)

// ReadTail reads a playlist to its end and returns it or, if it is long, the part at its end that
// [ParseMedia] needs: an encoder that lists all segments since its start pushes the whole list
// again with each one. The end keeps its meaning: sequence numbers, the section, keys, bit rate and
// date in force, and the latest date ranges before it are included. Only a byte range without an
// offset may depend on a segment that was left out. Memory does not grow with the list, and the
// time is that of a copy.
//
// A byte order mark is removed, though clients "SHOULD fail to parse Playlists that contain a BOM"
// (HLSbis 4.1): editors and scripts on Windows write one. [ErrTooLarge] is returned for more than
// MaxPushed bytes, and for a long text that is not a media playlist.
func ReadTail(r io.Reader) ([]byte, error) {
	var t tail
	b := make([]byte, 0, 512)
	for total := 0; ; {
		n, err := r.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		total += n
		switch {
		case total > MaxPushed:
			return nil, fmt.Errorf("%w: at most %d bytes are read", ErrTooLarge, MaxPushed)
		case err == io.EOF:
			if t.begun && len(b) > tailBytes { // the parser should not get more than it needs
				if b, err = t.cut(b); err != nil {
					return nil, err
				}
			}
			return t.join(b), nil
		case err != nil:
			return nil, err
		case len(b) < cap(b):
			continue
		}
		if len(b) >= 2*tailBytes {
			if b, err = t.cut(b); err != nil {
				return nil, err
			}
		}
		if len(b) == cap(b) {
			b = append(b, 0)[:len(b)]
		}
	}
}

// A tail has what applies to the end of a playlist from the lines that were left out.
type tail struct {
	begun   bool
	head    []line // tags of the whole playlist
	keys    []line // in force, by their key format
	section []byte // EXT-X-MAP
	locks   []line // keys that apply to section
	bitrate []byte
	ranges  [][]byte // EXT-X-DATERANGE
	size    int      // of ranges

	next     uint64 // media sequence number of the first segment that is kept
	breaks   uint64 // discontinuity sequence number of the last one before it
	numbered bool   // there was an EXT-X-DISCONTINUITY-SEQUENCE

	date  []byte        // the last EXT-X-PROGRAM-DATE-TIME before it
	since time.Duration // from there to the first segment that is kept

	dur           time.Duration // of the segment whose URI follows
	dated, broken bool          // and whether it has a date or discontinuity
}

// A line is a tag that can apply once for each name.
type line struct {
	name string
	text []byte
}

// cut moves whole segments from the beginning of b into t until about tailBytes are left.
func (t *tail) cut(b []byte) ([]byte, error) {
	if !t.begun && Kind(bom.Trim(b)) != KindMedia || len(b) > MaxBytes {
		return nil, fmt.Errorf("%w: %d bytes of it are no list of segments", ErrTooLarge, len(b))
	}
	end := afterURI(b, len(b)-tailBytes)
	if end < 0 {
		return b, nil // a single segment with very many tags
	}
	rest := b[:end]
	if !t.begun {
		rest = bom.Trim(rest)
	}
	t.begun = true
	for len(rest) > 0 {
		n := bytes.IndexByte(rest, '\n')
		if n > maxLine {
			return nil, fmt.Errorf("a line of the playlist has %d bytes, at most %d are read", n, maxLine)
		}
		if text := bytes.TrimSpace(rest[:n]); len(text) == 0 {
		} else if text[0] == '#' {
			t.tag(text)
		} else {
			t.uri()
		}
		rest = rest[n+1:]
	}
	return append(b[:0], b[end:]...), nil
}

// afterURI returns the position after the first URI that begins after from; -1: there is none.
func afterURI(b []byte, from int) int {
	for at := from; ; {
		n := bytes.IndexByte(b[at:], '\n')
		if n < 0 {
			return -1
		}
		if text := bytes.TrimSpace(b[at : at+n]); at > from && len(text) > 0 && text[0] != '#' {
			return at + n + 1
		}
		at += n + 1
	}
}

// uri ends a segment that is left out.
func (t *tail) uri() {
	t.next++
	switch {
	case t.dated:
		t.since = t.dur
	case t.broken:
		t.date = t.date[:0]
	default:
		t.since += t.dur
	}
	t.dur, t.dated, t.broken = 0, false, false
}

func (t *tail) tag(text []byte) {
	name, value, _ := bytes.Cut(text[1:], []byte{':'})
	switch string(name) {
	case "EXTINF":
		t.dur = duration(value)
	case "EXT-X-PROGRAM-DATE-TIME":
		t.date, t.dated = append(t.date[:0], value...), true
	case "EXT-X-DISCONTINUITY":
		if !t.broken {
			t.breaks++
		}
		t.broken = true
	case "EXT-X-MEDIA-SEQUENCE":
		n, _ := syntax.ParseInteger(string(value))
		t.next += uint64(n)
	case "EXT-X-DISCONTINUITY-SEQUENCE":
		n, _ := syntax.ParseInteger(string(value))
		t.breaks, t.numbered = t.breaks+uint64(n), true
	case "EXT-X-MAP":
		t.section, t.locks = append(t.section[:0], text...), slices.Clone(t.keys)
	case "EXT-X-BITRATE":
		t.bitrate = append(t.bitrate[:0], text...)
	case "EXT-X-KEY":
		t.key(text, string(value))
	case "EXT-X-DATERANGE":
		t.ranges, t.size = append(t.ranges, bytes.Clone(text)), t.size+len(text)
		for t.size > tailRanges {
			t.size -= len(t.ranges[0])
			t.ranges = t.ranges[1:]
		}
	case "EXTM3U", "EXT-X-VERSION", "EXT-X-TARGETDURATION", "EXT-X-PLAYLIST-TYPE", "EXT-X-INDEPENDENT-SEGMENTS", "EXT-X-I-FRAMES-ONLY",
		"EXT-X-SERVER-CONTROL", "EXT-X-PART-INF", "EXT-X-START", "EXT-X-DEFINE", "EXT-X-SKIP", "EXT-X-ENDLIST":
		t.head = put(t.head, line{string(name), bytes.Clone(text)})
	}
}

// key records a key as [mediaScan.keyTag] does. Invalid ones are kept, so that the parser reports
// them.
func (t *tail) key(text []byte, value string) {
	list, _ := syntax.ParseAttributes(value)
	if list.Text("METHOD") == "NONE" {
		t.keys = t.keys[:0]
		return
	}
	format := (&Key{KeyFormat: list.Text("KEYFORMAT")}).format()
	t.keys = slices.DeleteFunc(t.keys, func(l line) bool { return l.name == format })
	if len(t.keys) <= maxKeys {
		t.keys = append(t.keys, line{format, bytes.Clone(text)})
	}
}

// put adds l, or replaces the line of its name.
func put(list []line, l line) []line {
	for i := range list {
		if list[i].name == l.name {
			list[i] = l
			return list
		}
	}
	return append(list, l)
}

// join returns the playlist with the end b.
func (t *tail) join(b []byte) []byte {
	if !t.begun {
		return bom.Trim(b)
	}
	out := make([]byte, 0, len(b)+t.size+4096)
	add := func(text []byte) {
		if len(text) > 0 {
			out = append(append(out, text...), '\n')
		}
	}
	addAll := func(list []line) {
		for i := range list {
			add(list[i].text)
		}
	}
	addAll(t.head)
	out = appendLine(out, "#EXT-X-MEDIA-SEQUENCE:", t.next)
	if t.numbered || t.breaks > 0 {
		out = appendLine(out, "#EXT-X-DISCONTINUITY-SEQUENCE:", t.breaks)
	}
	for i := range t.ranges {
		add(t.ranges[i])
	}
	addAll(t.locks)
	add(t.section)
	if len(t.locks) > 0 {
		add([]byte("#EXT-X-KEY:METHOD=NONE"))
	}
	addAll(t.keys)
	add(t.bitrate)
	if at, ok := parseDate(string(t.date)); ok && !datedItself(b) {
		out = append(out, "#EXT-X-PROGRAM-DATE-TIME:"...)
		out = append(at.Add(t.since).AppendFormat(out, dateLayout), '\n')
	}
	return append(out, b...)
}

// datedItself reports whether the first segment of b has a date, or a discontinuity before it.
func datedItself(b []byte) bool {
	for len(b) > 0 {
		var text []byte
		text, b = syntax.CutLine(b)
		text = bytes.TrimSpace(text)
		switch {
		case len(text) > 0 && text[0] != '#':
			return false
		case bytes.HasPrefix(text, []byte("#EXT-X-PROGRAM-DATE-TIME:")), bytes.Equal(text, []byte("#EXT-X-DISCONTINUITY")):
			return true
		}
	}
	return true
}

// duration reads the duration of an EXTINF; 0 if there is none.
func duration(value []byte) time.Duration {
	value, _, _ = bytes.Cut(value, []byte{','})
	f, err := strconv.ParseFloat(string(value), 64)
	if err != nil || !(f >= 0 && f <= syntax.MaxSeconds) {
		return 0
	}
	return time.Duration(f * float64(time.Second))
}
