package titleindex

import (
	"slices"
	"strings"
)

// notVideo are the codecs of audio and subtitles, as far as their first dot.
var notVideo = []string{"mp4a", "mp3", "ac-3", "ec-3", "ac-4", "opus", "flac", "alac", "mhm1", "wvtt", "stpp"}

// IsRadio reports whether a channel is published here, and then whether without video.
func (t *Index) IsRadio(channel string) (radio, published bool) {
	var codecs []string
	if s, ok := t.playout.Status(channel); ok {
		for _, r := range s.Renditions {
			if r.Codecs != "" {
				codecs = append(codecs, strings.Split(r.Codecs, ",")...)
			}
		}
	} else if s, err := t.lineup.Origin.Stream(channel); err == nil {
		for _, r := range s.Renditions {
			if r.Last+1 == r.First && !r.Dead { // it has no segment yet
				return false, false
			}
			codecs = append(codecs, strings.Split(r.Codecs, ",")...) // one that is not known may be video
		}
	}
	return !slices.ContainsFunc(codecs, func(codec string) bool {
		name, _, _ := strings.Cut(strings.ToLower(codec), ".")
		return !slices.Contains(notVideo, name)
	}), len(codecs) > 0
}
