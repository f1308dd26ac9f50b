package hlsinput

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"weir/internal/format/textfile"
	"weir/playlist"
)

// Bounds of a playlist. A day of segments of a second has a third as many.
const (
	maxPlaylist = 16 << 20
	maxListed   = 1 << 18
)

// Detect reports whether the first KiB of a response is that of an HLS playlist. A list of channels has no tag of HLS.
func Detect(head []byte) bool {
	head = textfile.UTF8(head)
	return isM3U(head) && (bytes.Contains(head, []byte("#EXT-X-")) || !bytes.Contains(head, []byte("#EXTINF"))) // comments may come first
}

func isM3U(text []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(text), []byte("#EXTM3U"))
}

var (
	decimal   = regexp.MustCompile(`^[0-9]+(\.[0-9]+)?`)
	dateTag   = regexp.MustCompile(`#EXT-X-PROGRAM-DATE-TIME.*\n`)
	bandwidth = regexp.MustCompile(`(^|,) *BANDWIDTH=[1-9]`)
)

// tidy leaves only what a follower needs of a playlist. Package playlist is strict, and players accept titles in
// Latin-1, malformed dates, repeated tags and variants without a bandwidth.
func tidy(text []byte) ([]byte, error) {
	text = textfile.UTF8(text)
	if !isM3U(text) {
		return nil, errors.New("the response is no HLS playlist")
	}
	var body []byte
	header := map[string]string{}
	awaitsURI, media := false, false
	whole := 0 // the length of body up to its last URI
	hasRanges := bytes.Contains(text, []byte("#EXT-X-DATERANGE")) && bytes.Contains(text, []byte("#EXTINF"))
	for line := range strings.Lines(strings.ToValidUTF8(string(text), "\ufffd")) {
		line = strings.Trim(line, "\x00 \t\r\n")
		tag, value, _ := strings.Cut(line, ":")
		value = strings.TrimSpace(value)
		switch tag {
		case "#EXT-X-TARGETDURATION", "#EXT-X-MEDIA-SEQUENCE":
			whole, _, _ := strings.Cut(decimal.FindString(value), ".")
			header[tag], media = cmp.Or(header[tag], whole), true
			continue
		case "#EXTINF":
			line, awaitsURI, media = "#EXTINF:"+cmp.Or(decimal.FindString(value), "0")+",", true, true
		case "#EXT-X-STREAM-INF":
			awaitsURI = true
			if !strings.Contains(value, "BANDWIDTH=") {
				line = strings.TrimSuffix(tag+":BANDWIDTH=1,"+value, ",")
			} else if !bandwidth.MatchString(value) {
				line = strings.Replace(line, "BANDWIDTH=0", "BANDWIDTH=1", 1)
			}
		case "#EXT-X-MEDIA", "#EXT-X-BYTERANGE", "#EXT-X-DISCONTINUITY", "#EXT-X-GAP", "#EXT-X-KEY", "#EXT-X-MAP", "#EXT-X-ENDLIST":
		case "#EXT-X-DATERANGE", "#EXT-X-PROGRAM-DATE-TIME":
			if !hasRanges || !isPlain(value) {
				continue
			}
			line = tag + ":" + value
		default:
			if len(playlist.SplitMarks(tag)) > 0 && isPlain(line) {
				break
			}
			if line == "" || line[0] == '#' || !awaitsURI {
				continue
			}
			awaitsURI, whole = false, len(body)+len(line)+1
		}
		body = append(append(body, line...), '\n')
	}
	if awaitsURI && media && whole > 0 { // the packager has started to list the next segment
		body, awaitsURI = body[:whole], false
	}
	head := []byte("#EXTM3U\n")
	switch {
	case awaitsURI || !media && len(body) == 0:
		return nil, errors.New("it is incomplete")
	case media:
		head = fmt.Appendf(head, "#EXT-X-TARGETDURATION:%s\n#EXT-X-MEDIA-SEQUENCE:%s\n", cmp.Or(header["#EXT-X-TARGETDURATION"], "1"), cmp.Or(header["#EXT-X-MEDIA-SEQUENCE"], "0"))
	}
	return append(head, body...), nil
}

// isPlain reports whether package playlist takes a line with this text.
func isPlain(text string) bool {
	const longest = 8 << 10
	return len(text) <= longest && !strings.ContainsFunc(text, unicode.IsControl)
}

// parseMedia parses a tidy media playlist. It does without the dates if one is malformed.
func parseMedia(text []byte) (*playlist.Media, error) {
	m, err := walkMedia(text)
	if err != nil && dateTag.Match(text) {
		return walkMedia(dateTag.ReplaceAll(text, nil))
	}
	return m, err
}

// walkMedia parses a playlist that may be longer than playlist.ParseMedia allows. It dates each segment after a date.
func walkMedia(text []byte) (*playlist.Media, error) {
	var segments []playlist.Segment
	m, err := playlist.WalkMedia(text, func(g *playlist.Segment) error {
		if n := len(segments); g.ProgramDateTime.IsZero() && n > 0 && !segments[n-1].ProgramDateTime.IsZero() {
			g.ProgramDateTime = segments[n-1].ProgramDateTime.Add(segments[n-1].Duration)
		}
		segments = append(segments, *g)
		if len(segments) > maxListed {
			return fmt.Errorf("it has more than %d segments", maxListed)
		}
		return nil
	})
	if err != nil {
		return nil, withoutQuotes(err)
	}
	m.Segments = segments
	return m, nil
}
