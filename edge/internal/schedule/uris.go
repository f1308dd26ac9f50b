package schedule

import (
	"iter"
	"strings"

	"weir/internal/format/bom"
)

// MediaURIs returns the URIs of the segments, parts and preload hints of a media playlist. Unlike [Scan] it checks
// nothing, and takes a playlist of any length.
func MediaURIs(text []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		for line := range strings.Lines(bom.Trim(string(text))) {
			uri := strings.TrimRight(line, " \t\r\n")
			if tag, list, _ := strings.Cut(uri, ":"); tag == "#EXT-X-PART" || tag == "#EXT-X-PRELOAD-HINT" {
				uri = attribute(list, "URI")
			} else if strings.HasPrefix(uri, "#") {
				continue
			}
			uri = strings.Trim(uri, bom.Mark+" \t\r")
			if uri != "" && !yield(uri) {
				return
			}
		}
	}
}
