package pushed

import (
	"bytes"
	"cmp"
	"slices"

	"weir/internal/format/cmaf"
)

// One segment need not describe all tracks of a rendition. With open GOPs or intra
// refresh FFmpeg writes parameter sets into the first segment of a run alone, and audio may be
// silent for a while: then the program map is all there is of a track, which names its codec
// and nothing else. So what is known of a track stays valid until a segment says otherwise.

// Completed returns the tracks of a segment. Those that the segment does not describe itself are taken
// from known, the tracks of the segments before.
func Completed(tracks, known []cmaf.Track) []cmaf.Track {
	out := tracks
	for i := range tracks {
		if !tracks[i].Guessed {
			continue
		}
		k := counterpart(known, tracks, i)
		if k == nil || k.Guessed || streamType(k.Codec) != streamType(tracks[i].Codec) {
			continue
		}
		if &out[0] == &tracks[0] {
			out = slices.Clone(tracks) // the upload's own tracks must not change
		}
		out[i] = *k
		out[i].ID, out[i].Language = tracks[i].ID, cmp.Or(tracks[i].Language, k.Language)
	}
	return out
}

// Union returns the known tracks of a rendition after one more segment of the same run:
// those of the segment, and earlier ones that it lacks.
func Union(known, shown []cmaf.Track) []cmaf.Track {
	out := slices.Clone(shown)
	for i := range known {
		if counterpart(shown, known, i) == nil {
			out = append(out, known[i])
		}
	}
	return out
}

// counterpart returns the track of list that corresponds to of[i]: the one with its ID, else the one at the
// same place among the tracks of its kind.
func counterpart(list, of []cmaf.Track, i int) *cmaf.Track {
	x, nth := &of[i], 0
	for k := range list {
		if list[k].Kind == x.Kind && list[k].ID == x.ID {
			return &list[k]
		}
	}
	for k := range i {
		if of[k].Kind == x.Kind {
			nth++
		}
	}
	for k := range list {
		if list[k].Kind != x.Kind || slices.ContainsFunc(of, func(y cmaf.Track) bool { return y.Kind == x.Kind && y.ID == list[k].ID }) {
			continue // it corresponds to another track by its ID
		}
		if nth == 0 {
			return &list[k]
		}
		nth--
	}
	return nil
}

// streamType is the family of a codec as far as a program map tells it: MPEG audio has one stream type
// for all of its layers.
func streamType(codec string) string {
	switch family := Family(codec); family {
	case "mp2", "mp3":
		return "mpeg audio"
	default:
		return family
	}
}

// SameTracks reports whether a decoder of a can go on with b. strict compares the decoder
// configurations byte for byte; otherwise only properties that are known of both count, so that parameter
// sets repeated in the stream change nothing.
func SameTracks(a, b []cmaf.Track, strict bool) bool {
	for i := range a {
		x, y := &a[i], counterpart(b, a, i)
		if y == nil || strict && x.ID != y.ID {
			if strict && len(b) > 0 {
				return false
			}
			continue
		}
		if x.Guessed || y.Guessed {
			if streamType(x.Codec) != streamType(y.Codec) {
				return false
			}
			continue
		}
		switch {
		case x.Codec != y.Codec && x.Codec != "" && y.Codec != "",
			x.Width != y.Width && x.Width > 0 && y.Width > 0,
			x.Height != y.Height && x.Height > 0 && y.Height > 0,
			x.SampleRate != y.SampleRate && x.SampleRate > 0 && y.SampleRate > 0,
			x.Channels != y.Channels && x.Channels > 0 && y.Channels > 0,
			strict && !bytes.Equal(x.Config, y.Config) && len(x.Config) > 0 && len(y.Config) > 0:
			return false
		}
	}
	return !strict || len(a) == 0 || len(b) == 0 || len(a) == len(b)
}

// HasAudio reports whether one of the tracks is audio.
func HasAudio(tracks []cmaf.Track) bool {
	return slices.ContainsFunc(tracks, func(t cmaf.Track) bool { return t.Kind == cmaf.Audio })
}

// Height returns the height of the largest video track in pixels; 0: there is none.
func Height(tracks []cmaf.Track) (h int) {
	for i := range tracks {
		h = max(h, tracks[i].Height)
	}
	return h
}
