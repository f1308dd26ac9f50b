package pushed

import (
	"cmp"
	"slices"
	"strings"

	"weir/internal/format/cmaf"
)

// Families are the families of audio codecs in the order in which viewers are offered them: every player
// plays the first. Others follow by name.
var Families = [...]string{"aac", "mp3", "ac-3", "ec-3", "opus"}

// Family returns the family of an audio codec: a player that plays one codec of a family plays all of them.
// xHE-AAC is a family of its own: Chromium and Firefox play it on few systems.
func Family(codec string) string {
	codec = strings.ToLower(codec)
	switch codec {
	case "mp4a.40.34", "mp4a.69", "mp4a.6b":
		return "mp3"
	case "mp4a.40.32", "mp4a.40.33": // MPEG audio layers I and II, which no browser plays
		return "mp2"
	case "mp4a.40.42":
		return "xhe-aac"
	}
	base, _, _ := strings.Cut(codec, ".")
	if base == "mp4a" {
		return "aac"
	}
	return base
}

func CompareFamilies(a, b string) int {
	rank := func(family string) int {
		if i := slices.Index(Families[:], family); i >= 0 {
			return i
		}
		return len(Families)
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b))
}

// Codecs returns the distinct codecs of the tracks of these kinds, one kind after the other.
func Codecs(tracks []cmaf.Track, kinds ...string) (list []string) {
	for _, kind := range kinds {
		for _, t := range tracks {
			if t.Kind == kind {
				list = Merge(list, []string{t.Codec})
			}
		}
	}
	return list
}

// Needs reports whether players need a rendition with the other tracks to play one with these: video for audio or
// subtitles, and audio for video that has none.
func Needs(tracks, other []cmaf.Track) bool {
	if !cmaf.HasVideo(tracks) {
		return cmaf.HasVideo(other)
	}
	return !HasAudio(tracks) && HasAudio(other) && !cmaf.HasVideo(other)
}

// BareCodecs returns the codecs of video and audio without their profiles and levels: "avc1", "mp4a".
func BareCodecs(tracks []cmaf.Track) (list []string) {
	for _, codec := range Codecs(tracks, cmaf.Video, cmaf.Audio) {
		family, _, _ := strings.Cut(codec, ".")
		list = append(list, family)
	}
	return list
}

func Merge(list, more []string) []string {
	for _, s := range more {
		if !slices.Contains(list, s) {
			list = append(list, s)
		}
	}
	return list
}

// CodecsAttribute returns the value of the CODECS attribute; "": leave it out, as a codec is unknown or lacks
// the parameters that it needs. Browsers play nothing that is called "avc1", but look into the media if there
// is no CODECS. With CODECS but without the video codec, hls.js would take the variant for audio only.
func CodecsAttribute(codecs []string) string {
	for _, c := range codecs {
		switch c {
		case "", "avc1", "avc3", "hvc1", "hev1", "dvh1", "dvhe", "vp09", "av01", "mp4a":
			return ""
		}
	}
	return strings.Join(codecs, ",")
}
