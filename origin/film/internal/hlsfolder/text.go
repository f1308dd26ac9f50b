package hlsfolder

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"weir/internal/format/textfile"
	"weir/playlist"
)

// plain returns text in UTF-8 with LF, without a byte order mark or white space at its beginning.
func plain(text []byte) ([]byte, error) {
	text = bytes.TrimLeft(textfile.UTF8(text), " \t\r\n")
	if !utf8.Valid(text) {
		return nil, errors.New("it is not UTF-8: save it as that")
	}
	return bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n")), nil
}

// mapURIs returns a playlist with each URI replaced by what change returns. tag is "" for a URI on a line of its own.
// Lines keep their numbers, and have no variables.
func mapURIs(text []byte, change func(tag, uri string) (string, error)) ([]byte, error) {
	out, n := make([]byte, 0, len(text)), 0
	for raw := range bytes.Lines(text) {
		n++
		line := strings.ReplaceAll(string(bytes.TrimSpace(raw)), "\t", " ") // Apple's tools write tabs after EXTINF
		tag, value, _ := strings.Cut(line, ":")
		if strings.HasPrefix(tag, "#EXT") && strings.HasPrefix(value, " ") {
			line = tag + ":" + strings.TrimSpace(value)
		}
		var err error
		switch from, to := uriAttribute(line); {
		case line == "":
		case line[0] != '#':
			line, err = change("", line)
		case tag == "#EXT-X-DEFINE":
			err = errors.New("variables (EXT-X-DEFINE) are not supported: write their values")
		case isLowLatency(tag): // parts are deleted when a stream has ended
			line = ""
		case to > 0:
			var uri string
			uri, err = change(tag[1:], line[from:to])
			line = line[:from] + uri + line[to:]
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		out = append(append(out, playlist.Literal(line)...), '\n')
	}
	return out, nil
}

func isLowLatency(tag string) bool {
	switch tag {
	case "#EXT-X-PART", "#EXT-X-PART-INF", "#EXT-X-PRELOAD-HINT", "#EXT-X-RENDITION-REPORT", "#EXT-X-SERVER-CONTROL":
		return true
	}
	return false
}

// uriAttribute returns where the value of a tag's URI attribute is, without quotes; 0, 0: there is none.
func uriAttribute(line string) (from, to int) {
	if !strings.HasPrefix(line, "#EXT-") {
		return 0, 0
	}
	for at := strings.IndexByte(line, ':') + 1; at > 0 && at < len(line); at++ {
		name, value, found := strings.Cut(line[at:], "=")
		if !found {
			break
		}
		from = at + len(name) + 1
		if strings.HasPrefix(value, `"`) {
			from++
			value, _, _ = strings.Cut(value[1:], `"`)
			at = from + len(value) + 1
		} else {
			value, _, _ = strings.Cut(value, ",")
			at = from + len(value)
		}
		name = strings.TrimSpace(name)
		if name == "URI" || name == "SERVER-URI" {
			return from, from + len(value)
		}
	}
	return 0, 0
}

// mapImages returns WebVTT whose cues are URIs with each replaced by what change returns. Fragments (#xywh=) stay.
func mapImages(text []byte, change func(uri string) (string, error)) ([]byte, error) {
	out, n, inCue := make([]byte, 0, len(text)), 0, false
	for raw := range bytes.Lines(text) {
		n++
		line := string(bytes.TrimSpace(raw))
		switch {
		case line == "" || strings.Contains(line, "-->"):
			inCue = line != ""
		case inCue:
			at := strings.LastIndex(line, "#xywh=")
			if at < 0 {
				at = len(line)
			}
			uri, err := change(line[:at])
			if err != nil {
				return nil, fmt.Errorf("line %d: %w", n, err)
			}
			line = uri + line[at:]
		}
		out = append(append(out, line...), '\n')
	}
	return out, nil
}

// Below returns the stored text of Index or Thumbnails as it has to read one directory higher: its URIs lead into dir.
func Below(dir, name string, text []byte) ([]byte, error) {
	into := func(uri string) (string, error) {
		if isRemote(uri) {
			return uri, nil
		}
		return dir + "/" + strings.TrimPrefix(uri, "./"), nil
	}
	if name == Thumbnails {
		return mapImages(text, into)
	}
	return mapURIs(text, func(_, uri string) (string, error) { return into(uri) })
}
