package playlist_test

import (
	"strings"
	"testing"
	"time"

	"weir/playlist"
)

// A player stops at a variable that is not defined, and would put a viewer's token into one that an edge defines.
func TestNoTextIsWrittenAsAVariable(t *testing.T) {
	const text = "{$token}"
	multi := &playlist.Multivariant{
		Renditions: []playlist.Rendition{{Type: "AUDIO", GroupID: text, Name: text, Language: text, URI: text}},
		Variants:   []playlist.Variant{{URI: text, Audio: text, Name: text, Codecs: text}},
	}
	media := &playlist.Media{
		DateRanges: []playlist.DateRange{{ID: text, Class: text, Start: time.Unix(1, 0), X: []playlist.Attribute{{Name: "X-A", Value: `"` + text + `"`}}}},
		Skip:       &playlist.Skip{Removed: []string{text}},
		Segments:   []playlist.Segment{{URI: text, Title: text, Duration: time.Second, Marks: []string{`#EXT-X-CUE-OUT:ID="` + text + `"`}}},
	}
	got := string(media.Append(multi.Append(nil)))
	if strings.Contains(got, "{$") || strings.Count(got, "{\uff04token}") != 12 {
		t.Error(got)
	}
}
