package multivariant

import (
	"cmp"
	"slices"
	"strconv"

	"weir/internal/format/cmaf"
	"weir/internal/format/language"
	"weir/origin/internal/input/pushed"
	"weir/playlist"
)

// An audioSet is what video can be played with: renditions that form a group, or what lies in the
// video's own files. All of it is of one family of codecs, because players drop a variant if
// they lack any of its codecs.
type audioSet struct {
	family        string
	group         string // "": in the same files
	renditions    []*Rendition
	codecs        []string
	peak, average int64                // of the dearest rendition
	inside        []playlist.Rendition // what lies in the video's own files, and can be chosen too
}

// family is that of a rendition of audio alone.
func (r *Rendition) family() string {
	if codecs := pushed.Codecs(r.Tracks, cmaf.Audio); len(codecs) > 0 {
		return pushed.Family(codecs[0])
	}
	return pushed.Families[0]
}

// audioGroups are the groups of these renditions, the one that every player plays first.
func audioGroups(audio []*Rendition, all []Rendition) (list []*audioSet) {
	several := false
	for i := range all { // those whose encoder is gone, too: the names of the others stay
		r := &all[i]
		several = several || r.Kind() == cmaf.Audio && r.Format != pushed.WebVTT && r.family() != audio[0].family()
	}
	for _, r := range audio {
		family := r.family()
		i := slices.IndexFunc(list, func(s *audioSet) bool { return s.family == family })
		if i < 0 {
			i = len(list)
			s := &audioSet{family: family, group: audioGroup}
			if several && family != pushed.Families[0] {
				s.group += "-" + family
			}
			list = append(list, s)
		}
		s := list[i]
		s.renditions = append(s.renditions, r)
		s.codecs = pushed.Merge(s.codecs, pushed.Codecs(r.Tracks, cmaf.Audio))
		if is := r.BitRates; is.Peak > s.peak {
			s.peak, s.average = is.Peak, is.Average
		}
	}
	slices.SortStableFunc(list, func(a, b *audioSet) int { return pushed.CompareFamilies(a.family, b.family) })
	return list
}

// within adds the audio that lies in the files of all video renditions to the group of its codec. Without a
// URI "clients MUST assume that the audio data for this Rendition is present in every video
// Rendition" (HLSbis 4.4.6.1); if it is not listed, they play the others alone.
func (s *audioSet) within(video []*Rendition) {
	var is cmaf.Track
	for _, r := range video {
		i := slices.IndexFunc(r.Tracks, func(t cmaf.Track) bool { return t.Kind == cmaf.Audio && pushed.Family(t.Codec) == s.family })
		if i < 0 {
			return
		}
		is.Language, is.Channels = cmp.Or(is.Language, r.Tracks[i].Language), max(is.Channels, r.Tracks[i].Channels)
	}
	tag, name := language.Tag(is.Language)
	x := playlist.Rendition{Type: "AUDIO", GroupID: s.group, Name: cmp.Or(name, "Main"), Language: tag, Autoselect: true}
	if is.Channels > 0 {
		x.Channels = strconv.Itoa(is.Channels)
	}
	s.inside = append(s.inside, x)
}

// choices are the audio sets that a rendition with video can be played with: the groups, and those
// in its own files that no group offers. Of a transport stream players take the track that they
// can play; Chromium refuses fragmented MP4 of which it lacks any codec, so that is one choice.
func (r *Rendition) choices(groups []*audioSet) []*audioSet {
	list := slices.Clone(groups)
	own := pushed.Codecs(r.Tracks, cmaf.Audio)
	if r.Format != pushed.TS && len(groups) == 0 {
		return []*audioSet{{family: r.family(), codecs: own}}
	}
	for _, codec := range own {
		family := pushed.Family(codec)
		i := slices.IndexFunc(list, func(s *audioSet) bool { return s.family == family })
		switch {
		case i < 0:
			list = append(list, &audioSet{family: family, codecs: []string{codec}})
		case list[i].group == "":
			list[i].codecs = pushed.Merge(list[i].codecs, []string{codec})
		}
	}
	if len(list) == 0 {
		list = append(list, &audioSet{family: pushed.Families[0]})
	}
	return list
}
