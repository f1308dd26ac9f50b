package ladder

import (
	"slices"
	"strconv"
)

// heights are those of the named ladders.
var heights = []int{2160, 1440, 1080, 720, 480, 360, 240}

// The rendition in which each named ladder ends. With the audio that all variants share, it needs about 200 kbit/s.
const (
	floorHeight = 160
	floorRate   = 60_000
	floorWord   = "160p:60kbit/s"
)

// from returns the renditions of a named ladder, from a height down.
func from(top int) (words []string) {
	for _, h := range heights {
		if h <= top {
			words = append(words, strconv.Itoa(h)+"p")
		}
	}
	return append(words, floorWord)
}

// Heights returns those of the renditions of a named ladder, the highest first.
func Heights(top int) []int {
	return append(slices.DeleteFunc(slices.Clone(heights), func(h int) bool { return h > top }), floorHeight)
}

// DefaultVOD returns the default of vod.ladder, which copies no source.
func DefaultVOD() []string { return from(1080) }

// earlierVOD is the default of vod.ladder in releases whose named ladders have no floor.
var earlierVOD = []string{"1080p", "720p", "480p", "360p"}

// Continues reports whether words request what stored did: they are equal, or stored is the same named ladder as a
// release without the floor wrote it.
func Continues(words, stored []string) bool {
	if slices.Equal(words, DefaultVOD()) && slices.Equal(stored, earlierVOD) {
		return true
	}
	for _, h := range heights {
		if named := append([]string{Source}, from(h)...); slices.Equal(words, named) && slices.Equal(stored, named[:len(named)-1]) {
			return true
		}
	}
	return slices.Equal(words, stored)
}

// isNamed reports whether the rungs are written as those of a named ladder are.
func isNamed(rungs []rung) bool {
	last := len(rungs) - 1
	return last > 0 && rungs[last] == rung{floorHeight, floorRate} && areLowestHeights(rungs[:last])
}

// areLowestHeights reports whether the rungs are the usual heights from one of them down, without rates.
func areLowestHeights(rungs []rung) bool {
	return slices.EqualFunc(rungs, heights[max(0, len(heights)-len(rungs)):], func(r rung, h int) bool { return r == rung{height: h} })
}

// needsFloor reports whether the floor goes below the video that is planned. It never takes the place of a small
// source's own rendition, and is left out where it would hardly differ from the one above.
func (p *plan) needsFloor() bool {
	above := p.tracks[len(p.tracks)-1]
	return p.l.named && above.Height*4 >= floorHeight*5 && above.Rate*2 > floorRate*3
}

// leastCardWidth is the width below which some cards refuse frames, such as AMD's with VAAPI. One rendition that is
// refused would move the whole channel to software.
const leastCardWidth = 256

// cardTakesFloor reports whether the floor is wide enough for the hardware encoder, if there is one.
func (p *plan) cardTakesFloor() bool {
	width, _ := p.m.Video.Size(floorHeight)
	if p.s.Tools.Hardware == "" || width >= leastCardWidth {
		return true
	}
	p.note("there is no %dp: it would be %d pixels wide, and some cards refuse fewer than %d (encoder.hardware)", floorHeight, width, leastCardWidth)
	return false
}

// placeVideo gives the video that is planned its places in the multivariant playlist. Many players start with the first
// variant, so a named ladder has its middle one there. An operator's list keeps its order.
func (p *plan) placeVideo() {
	for i := range p.tracks {
		t := &p.tracks[i]
		if !p.l.named {
			t.Place = p.l.place(t.Height)
		} else if i != (len(p.tracks)-1)/2 {
			t.Place = 1
		}
	}
}

// place returns where the operator wrote the rung that a height stands for: the lowest that is at least as high.
func (l *Ladder) place(height int) int {
	stands := l.Top()
	for _, r := range l.rungs {
		if r.height >= height {
			stands = r.height
		}
	}
	return slices.Index(l.written, stands)
}
