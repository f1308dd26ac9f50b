package ladder

import (
	"cmp"
	"slices"

	"weir/internal/format/cmaf"
)

// The sides of a track with two languages in dual mono.
const (
	Left  = "left"
	Right = "right"
)

// MainRole is the role of a [Selection] that is the programme's own audio, whatever the source says.
const MainRole = "main"

// A Selection is an audio track that the operator wants viewers to get. Its empty fields keep what the source has.
type Selection struct {
	Track    int    // its position among the source's audio tracks, from 1
	Side     string // Left or Right: only that channel is taken
	Language string
	Role     string // MainRole, or a [cmaf.Role]
	Name     string // in menus
}

// selectAudio returns the tracks that viewers get, with the operator's labels. Without a selection that fits the source,
// those are all.
func (p *plan) selectAudio() (selected []AudioInfo) {
	all := numbered(p.m.Audio)
	if p.s.Slate {
		return p.labelSlate(all)
	}
	for _, x := range p.s.Audio {
		if x.Track < 1 || x.Track > len(all) {
			p.note("audio selects track %d, but the source has %d", x.Track, len(all))
			continue
		}
		selected = append(selected, p.apply(x, all[x.Track-1]))
	}
	if selected == nil {
		p.crosses = p.s.Thrift < LeastAudio
		return all
	}
	return selected
}

// numbered returns all tracks of a source as selected ones.
func numbered(audio []AudioInfo) []AudioInfo {
	audio = slices.Clone(audio)
	for i := range audio {
		audio[i].source = i
	}
	return audio
}

// apply returns a track as the operator has selected it.
func (p *plan) apply(x Selection, s AudioInfo) AudioInfo {
	s.Language = cmp.Or(x.Language, s.Language)
	s.name = x.Name
	if x.Role == MainRole {
		s.Role = ""
	} else {
		s.Role = cmp.Or(cmaf.Role(x.Role), s.Role)
	}
	switch {
	case x.Side == "":
	case s.Channels == 1:
		p.note("audio selects the %s side of track %d, but that is mono: viewers get all of it", x.Side, x.Track)
	default:
		s.side = x.Side
		s.Codec, s.SampleRate, s.Channels = usualAudio.Codec, usualAudio.SampleRate, usualAudio.Channels
	}
	return s
}

// labelSlate gives the tracks of a slate the names of those that they stand in for, so that the menu stays as it is.
func (p *plan) labelSlate(all []AudioInfo) []AudioInfo {
	was := p.s.Published.Plan
	if was == nil || len(was.source.Audio) != len(all) {
		return all
	}
	p.crosses = was.crosses
	for i := range all {
		all[i].name = was.source.Audio[i].name
	}
	return all
}

// sideFilter returns the filter, with a comma behind it, that puts one side of a track on both; "": the track stays whole.
func sideFilter(side string) string {
	return map[string]string{Left: "pan=stereo|c0=c0|c1=c0,", Right: "pan=stereo|c0=c1|c1=c1,"}[side]
}
