package cdn

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/cdn/signature"
	"weir/edge/internal/request"
	"weir/internal/format/bom"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
)

// A listing is a media playlist, with where the segments stand that a CDN can send.
type listing struct {
	text        []byte
	segments    []segment
	first, next uint64        // the sequence numbers of its first segment, which may be skipped, and of the one after its last
	mean        time.Duration // the duration of a segment
	target      time.Duration
	finished    bool
}

// span returns about how long the playlist is, with what a delta update has skipped.
func (l *listing) span() time.Duration { return time.Duration(min(l.next-l.first, 1<<20)) * l.mean }

// newest returns the latest date of a segment; zero: they have none.
func (l *listing) newest() time.Time {
	return slices.MaxFunc(l.segments, func(a, b segment) int { return a.date.Compare(b.date) }).date
}

// A segment is a file in the rendition's directory that a listing names as a whole.
type segment struct {
	sequence uint64
	from, to int       // of its URI in the text
	date     time.Time // at which it starts; zero: the playlist has no dates
}

// readListing finds the segments whose URIs are bare names. It finds none in a playlist of low latency or of key frames.
func readListing(text []byte) *listing {
	l := &listing{text: text}
	var lasts, total time.Duration
	var date time.Time // of the next segment. Until the playlist states one, it counts from zero
	isWhole, isDated, at, count := true, false, 0, 0
	for line := range bytes.Lines(text) {
		from, content := at, string(bytes.TrimRight(line, " \t\r\n"))
		at += len(line)
		switch tag, value, _ := strings.Cut(content, ":"); tag {
		case "#EXT-X-PART-INF", "#EXT-X-I-FRAMES-ONLY", "#EXT-X-STREAM-INF":
			return &listing{text: text}
		case "#EXT-X-MEDIA-SEQUENCE":
			l.first = leadingNumber(value)
			l.next += l.first
		case "#EXT-X-SKIP":
			_, skipped, _ := strings.Cut(value, "SKIPPED-SEGMENTS=")
			l.next += leadingNumber(skipped)
		case "#EXT-X-PROGRAM-DATE-TIME":
			stated, err := time.Parse(time.RFC3339, value)
			if err != nil { // it counts as none
				continue
			}
			if !isDated {
				l.dateBack(date, stated)
			}
			date, isDated = stated, true
		case "#EXT-X-TARGETDURATION":
			l.target = durationOf(value)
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
				l.segments = append(l.segments, segment{l.next, from, from + len(content), date})
			}
			date, total = date.Add(lasts), total+lasts
			l.next++
			count++
			isWhole, lasts = true, 0
		}
	}
	for i := 0; !isDated && i < len(l.segments); i++ {
		l.segments[i].date = time.Time{}
	}
	l.mean = total / time.Duration(max(count, 1))
	return l
}

// dateBack dates the segments before the first date that the playlist states, which was counted as another.
func (l *listing) dateBack(counted, stated time.Time) {
	for i, seg := range l.segments {
		l.segments[i].date = stated.Add(seg.date.Sub(counted))
	}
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

// isFileName reports whether a URI names a file of its directory that can be signed, and that a CDN may pull.
func isFileName(uri string) bool {
	return !strings.Contains(uri, "/") && signature.Plain("/"+uri) && IsMedia("/live/-/"+uri)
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
	gap       bool // its URL no longer works, and the player has to skip the segment
}

// render returns the playlist with the URLs of CDNs. dir is the path of the segments' directory.
func (l *listing) render(dir string, sourceOf func(i int) source, queryOf func(i int) string) []byte {
	out, at := make([]byte, 0, 4*len(l.text)), 0
	for i, seg := range l.segments {
		from := sourceOf(i)
		if from.Endpoint == nil {
			continue
		}
		out = append(out, l.text[at:seg.from]...)
		if from.gap {
			out = append(out, "#EXT-X-GAP\n"...)
		}
		out = fmt.Appendf(out, "%s%s%s?%s", from.Site, dir, l.text[seg.from:seg.to], queryOf(i))
		at = seg.to
	}
	return append(out, l.text[at:]...)
}

// maxHandedOut is how many segments of a playlist the audience learns of. A player that misses more no longer counts as watching.
const maxHandedOut = 32

// handedOut returns the newest segments that CDNs send, or some from all over a finished playlist.
func (l *listing) handedOut(dir string, sourceOf func(i int) source, isVideo bool) *audience.Listing {
	out := &audience.Listing{Next: l.next, HoldBack: 3, Finished: isVideo}
	if l.mean > 0 { // a player "SHOULD NOT choose a segment that starts less than three Target Durations from the end" (RFC 8216 6.3.3)
		out.HoldBack = max(out.HoldBack, uint64((3*l.target+l.mean/2)/l.mean))
	}
	all, n := len(l.segments), min(len(l.segments), maxHandedOut)
	for k := range n {
		i := all - n + k
		if isVideo {
			i = (2*k + 1) * all / (2 * n)
		}
		if seg, from := l.segments[i], sourceOf(i); from.Endpoint != nil && !from.gap {
			out.Segments = append(out.Segments, audience.Listed{Sequence: seg.sequence, CDN: from.Name, Path: dir + string(l.text[seg.from:seg.to])})
		}
	}
	return out
}

// A Text is a playlist for all viewers with the same sources. It never changes.
type Text struct {
	Plain   web.Body
	Listing *audience.Listing
	gzipped func() web.Body
}

func newText(plain []byte, l *audience.Listing) *Text {
	return &Text{Plain: web.Bytes(plain), Listing: l, gzipped: sync.OnceValue(func() web.Body { return compress(plain) })}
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
