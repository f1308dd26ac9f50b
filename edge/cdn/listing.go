package cdn

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/internal/format/bom"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
)

// A listing is a media playlist, with where the segments stand that a CDN can send.
type listing struct {
	text     []byte
	segments []segment
	duration time.Duration // of all that it lists
	ends     time.Time     // the date at which its last segment ends; zero: it has no dates
	finished bool
}

// A segment is a file in the rendition's directory that a listing names as a whole.
type segment struct {
	sequence uint64
	from, to int           // of its URI in the text
	starts   time.Duration // after the first that is listed
	lasts    time.Duration
}

// readListing finds the segments whose URIs are bare names. It finds none in a playlist of low latency or of key frames.
func readListing(text []byte) *listing {
	l := &listing{text: text}
	var sequence uint64
	var lasts time.Duration
	isWhole, at := true, 0
	for line := range bytes.Lines(text) {
		from, content := at, string(bytes.TrimRight(line, " \t\r\n"))
		at += len(line)
		switch tag, value, _ := strings.Cut(content, ":"); tag {
		case "#EXT-X-PART-INF", "#EXT-X-I-FRAMES-ONLY", "#EXT-X-STREAM-INF":
			return &listing{text: text}
		case "#EXT-X-MEDIA-SEQUENCE":
			sequence += leadingNumber(value)
		case "#EXT-X-SKIP":
			_, skipped, _ := strings.Cut(value, "SKIPPED-SEGMENTS=")
			sequence += leadingNumber(skipped)
		case "#EXT-X-PROGRAM-DATE-TIME":
			l.ends, _ = time.Parse(time.RFC3339, value) // one that cannot be read counts as none
		case "#EXTINF":
			lasts = durationOf(value)
		case "#EXT-X-BYTERANGE", "#EXT-X-GAP":
			isWhole = false
		case "#EXT-X-ENDLIST":
			l.finished = true
		default:
			if content == "" || content[0] == '#' || bom.Has(content) {
				continue
			}
			if isWhole && isFileName(content) {
				l.segments = append(l.segments, segment{sequence, from, from + len(content), l.duration, lasts})
			}
			if !l.ends.IsZero() {
				l.ends = l.ends.Add(lasts)
			}
			l.duration += lasts
			sequence++
			isWhole, lasts = true, 0
		}
	}
	return l
}

func leadingNumber(text string) uint64 {
	digits, _, _ := strings.Cut(text, ",")
	n, _ := strconv.ParseUint(strings.TrimSpace(digits), 10, 63) // players read what is no number as 0 too
	return n
}

func durationOf(extinf string) time.Duration {
	text, _, _ := strings.Cut(extinf, ",")
	seconds, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil || !(seconds > 0) {
		return 0
	}
	return time.Duration(min(seconds, 3600) * float64(time.Second)).Round(time.Millisecond)
}

// isFileName reports whether a URI names a file of its directory that a CDN may pull.
func isFileName(uri string) bool {
	return !strings.ContainsAny(uri, "/\\?#:{% ") && !strings.HasPrefix(uri, ".") && IsMedia("/live/-/"+uri)
}

// IsMedia reports whether a path is that of a segment of a channel or a video. Only those go through a CDN.
func IsMedia(path string) bool {
	isTitle := strings.HasPrefix(path, "/live/") || strings.HasPrefix(path, "/vod/")
	isWholeTitle := progressive.IsStream(path) || progressive.IsFile(path) || progressive.IsInternal(path)
	return isTitle && !isWholeTitle && request.ClassOf(path) == cache.Segment
}

// A source is where one segment of a playlist is to be had.
type source struct {
	*Endpoint      // nil: from the edge
	gap       bool // the CDN has failed, and the player has to skip the segment
}

// render returns the playlist with the URLs of CDNs. dir is the path of the segments' directory.
func (l *listing) render(dir string, sourceOf func(i int) (source, time.Time)) []byte {
	out, at := make([]byte, 0, 4*len(l.text)), 0
	for i, seg := range l.segments {
		from, expires := sourceOf(i)
		if from.Endpoint == nil {
			continue
		}
		out = append(out, l.text[at:seg.from]...)
		if from.gap {
			out = append(out, "#EXT-X-GAP\n"...)
		}
		out = fmt.Appendf(out, "%s%s%s?%s", from.Site, dir, l.text[seg.from:seg.to], from.query(dir, expires))
		at = seg.to
	}
	return append(out, l.text[at:]...)
}

// A Text is a playlist for all viewers with the same sources. It never changes.
type Text struct {
	Plain   web.Body
	gzipped func() web.Body
}

func newText(plain []byte) *Text {
	return &Text{Plain: web.Bytes(plain), gzipped: sync.OnceValue(func() web.Body { return compress(plain) })}
}

// Gzipped compresses the text at its first call.
func (t *Text) Gzipped() web.Body { return t.gzipped() }

var compressors = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}

func compress(text []byte) web.Body {
	z := compressors.Get().(*gzip.Writer)
	defer compressors.Put(z)
	var out bytes.Buffer
	z.Reset(&out)
	_, _ = z.Write(text) // a bytes.Buffer does not fail
	_ = z.Close()
	return web.Bytes(out.Bytes())
}

// dirOf has the last slash.
func dirOf(path string) string { return path[:strings.LastIndexByte(path, '/')+1] }
