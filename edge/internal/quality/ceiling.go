// Package quality decides how far an edge lowers the highest quality: by the operator's caps, and step by step while
// its bandwidth is nearly used up.
//
// It promises that the lowest video rendition always stays, and that quality returns only as fast as it fits. It does
// no I/O, and reads no clock.
package quality

import (
	"cmp"
	"slices"
	"strings"

	"weir/token"
)

// A Ceiling says which renditions of a title a viewer is offered. Unlike the limit of a token, it refuses nothing. The
// zero value offers all.
type Ceiling struct {
	Height int // the operator's cap; 0: none
	Steps  int // how many further rungs are taken from the top
	Floor  int // the height below which Steps do not lead
}

// IsSet reports whether the ceiling may leave out a rendition.
func (c Ceiling) IsSet() bool { return c != Ceiling{} }

// A Rendition is an entry of a title's ladder. One without a height is not known to be video.
type Rendition struct {
	token.Quality
	Codecs string // as in RFC 6381; "": not known
}

// Limit returns a viewer's own limit, lowered to the ceiling. depth is how many steps have an effect on the ladder.
func (c Ceiling) Limit(ladder []Rendition, own token.Quality) (limit token.Quality, depth int) {
	video := slices.DeleteFunc(slices.Clone(ladder), func(r Rendition) bool { return r.Height <= 0 })
	lowest, ok := lowestOf(video, own)
	if !ok {
		return own, 0
	}
	rungs := slices.DeleteFunc(rungsOf(video), func(rung token.Quality) bool { return !lowest.Within(rung) })
	top := 0
	for top+1 < len(rungs) && c.Height > 0 && rungs[top].Height > c.Height {
		top++
	}
	for top+depth+1 < len(rungs) && rungs[top+depth+1].Height >= c.Floor {
		depth++
	}
	top += min(c.Steps, depth)
	if top == 0 {
		return own, depth
	}
	return token.Quality{Height: lower(own.Height, rungs[top].Height), Bitrate: lower(own.Bitrate, rungs[top].Bitrate)}, depth
}

// lowestOf returns the rendition that has to stay for a viewer. It is one of H.264 if there is any, since many devices
// play nothing else.
func lowestOf(video []Rendition, own token.Quality) (_ token.Quality, ok bool) {
	var all, h264 []token.Quality
	for _, r := range video {
		if !r.Within(own) {
			continue
		}
		all = append(all, r.Quality)
		if strings.Contains(r.Codecs, "avc") {
			h264 = append(h264, r.Quality)
		}
	}
	switch {
	case h264 != nil:
		return slices.MinFunc(h264, Compare), true
	case all != nil:
		return slices.MinFunc(all, Compare), true
	}
	return token.Quality{}, false
}

// rungsOf returns the limit for each step, the highest first. A rung is a height, so that it keeps all its codecs and
// audio groups. Only a ladder of one height goes by bit rates, of which those within a fifth are one rung.
func rungsOf(video []Rendition) (rungs []token.Quality) {
	slices.SortFunc(video, func(a, b Rendition) int { return Compare(b.Quality, a.Quality) })
	byBitrate := video[0].Height == video[len(video)-1].Height
	var last token.Quality
	for _, r := range video {
		if !byBitrate {
			r.Bitrate = 0
		}
		if r.Height != last.Height || r.Bitrate > 0 && r.Bitrate < last.Bitrate-last.Bitrate/5 {
			last = r.Quality
			rungs = append(rungs, last)
		}
	}
	return rungs
}

// Compare orders renditions by their heights, and then by their bit rates.
func Compare(a, b token.Quality) int {
	return cmp.Or(cmp.Compare(a.Height, b.Height), cmp.Compare(a.Bitrate, b.Bitrate))
}

// lower returns the lower of two limits, of which 0 is none.
func lower[T int | int64](a, b T) T { return min(cmp.Or(a, b), cmp.Or(b, a)) }
