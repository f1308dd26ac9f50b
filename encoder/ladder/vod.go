package ladder

import (
	"cmp"
	"math"
	"slices"
	"strconv"
)

// Tracks returns the renditions for a file, and the notes of a [Plan], for callers that run FFmpeg in their own
// way. The ladder must be one without video if the source has none.
//
// The Height of a video track names a box, and [VideoInfo.Fit] returns the size in it.
func Tracks(l *Ladder, m *Media, codec string) (tracks []Track, notes Notes) {
	p := &plan{l: l, m: m, s: &Settings{Codec: codec, Published: Published{Dolby: l.Dolby}}}
	if !l.audio {
		p.planBoxes()
	}
	notes.Video, p.notes = p.notes, nil
	p.audio = numbered(m.Audio)
	p.planAudio()
	notes.Audio = p.notes
	return p.tracks, notes
}

// Notes say where a file does not fit a ladder.
type Notes struct{ Video, Audio []string }

// DropVideo makes the ladder that of a source which has only audio.
func (l *Ladder) DropVideo() { l.audio = true }

// isUsual reports whether the renditions are those of one word or of vod.ladder's default, also as earlier releases
// wrote them, and not an operator's choice.
func (l *Ladder) isUsual() bool {
	return l.named || l.source && areLowestHeights(l.rungs) || slices.Equal(l.rungs, []rung{{height: 1080}, {height: 720}, {height: 480}, {height: 360}})
}

// Box returns the height of the least box of 16:9 that holds the frames. For upright video, the box is upright too.
func (video *VideoInfo) Box() int {
	long := max(video.shown())
	return max(2, video.Side()&^1, 2*int(math.Ceil(float64(long-1)*9/32)))
}

// Fit returns the size of the frames in a box, in square pixels.
func (video *VideoInfo) Fit(box int) (width, height int) {
	even := func(f float64) int { return 2 * max(1, int(math.Round(f/2))) }
	w, h := video.shown()
	scale := min(1, float64(box)/float64(min(w, h)), float64(even(float64(box)*16/9))/float64(max(w, h)))
	return min(even(float64(w)*scale), max(2, w&^1)), min(even(float64(h)*scale), max(2, h&^1))
}

// planBoxes chooses the video renditions of a video.
func (p *plan) planBoxes() {
	video, top := p.m.Video, p.l.Top()
	own := video.Box()
	if p.l.copy {
		if video.Uncopied == "" {
			p.addCopy(own)
		} else {
			p.note("the video is encoded, not copied: %s", video.Uncopied)
			p.addBox(own)
		}
		p.tracks[0].Name = strconv.Itoa(video.Side()&^1) + "p"
		return
	}
	p.planSource(own, top)
	usual := p.l.isUsual()
	// An operator's rendition takes the place of the source's own size, if that is hardly larger.
	replaced := !usual && slices.ContainsFunc(p.l.rungs, func(r rung) bool { return r.height <= own && r.height*10 > own*9 })
	// Wide video that is hardly higher than the lowest rendition has about its rate already, and needs none below it.
	single := usual && p.l.rungs[len(p.l.rungs)-1].height*5 > video.Side()*4
	for _, r := range p.l.rungs {
		box, above := min(r.height, own), math.MaxInt32
		if n := len(p.tracks); n > 0 && single {
			break
		} else if n > 0 {
			above = p.tracks[n-1].Height
		}
		if box < above && !(usual && box > above/5*4) && !(replaced && r.height > own) {
			p.addBox(box)
		}
	}
	if p.needsFloor() && min(video.Fit(floorHeight)) >= leastSide {
		p.addCapped(floorHeight, floorRate)
	}
	p.placeVideo()
}

// leastSide is the fewest pixels that SVT-AV1 takes for a side of a frame.
const leastSide = 64

// aboveSource is how many times the source's bits a rendition of its size may take. Encoding anew needs more than the
// source has, or it would add to the source's flaws.
const aboveSource = 1.5

// addBox adds a rendition that is encoded: at the operator's rate, or else to a quality, below a cap.
func (p *plan) addBox(box int) {
	rate := p.l.rate(box, func(box int) float64 { return p.usual(min(p.m.Video.Fit(box))) }) // as for a channel of that size
	if slices.Contains(p.l.rungs, rung{box, rate}) {
		p.tracks = append(p.tracks, Track{Name: strconv.Itoa(box) + "p", Kind: "video", Height: box, Rate: rate})
	} else {
		p.addCapped(box, float64(rate))
	}
}

// addCapped adds a rendition that is encoded to a quality, below the usual rate and below what the source calls for.
func (p *plan) addCapped(box int, usual float64) {
	video := p.m.Video
	area := func(box int) float64 {
		w, h := video.Fit(box)
		return float64(w * h)
	}
	share := aboveSource * math.Pow(area(box)/area(video.Box()), 0.75) * need(p.s.Codec) / need(video.Codec)
	rate := min(usual, max(share*float64(video.PeakRate), usual/50, 20_000))
	// Slides have few bits a second, and nearly all of them in key frames, which must fit.
	buffer := min(2*usual, 2*max(rate, share*float64(video.LargestFrame)))
	p.tracks = append(p.tracks, Track{Name: strconv.Itoa(box) + "p", Kind: "video", Height: box, Rate: int64(rate), Buffer: int64(buffer)})
}

// need returns the share of H.264's bits that a codec needs for the same quality.
func need(codec string) float64 {
	return cmp.Or(map[string]float64{"hevc": 0.65, "vp9": 0.65, "av1": 0.55, "vvc": 0.5}[codec], 1)
}
