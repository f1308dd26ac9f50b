package ladder

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// A frame is the size of a video rendition.
type frame struct {
	width, height int
	shape         float64 // of its pixels
}

// frame returns that of the source's own video.
func (video *VideoInfo) frame() frame {
	width, _ := video.shown()
	return frame{video.Width, video.Height, float64(width) / float64(max(1, video.Width))}
}

// aspect returns how many times as wide as high the frame is shown.
func (f frame) aspect() float64 { return float64(f.width) * f.shape / float64(f.height) }

// suits reports whether video looks on a television in this frame as it does in its own: it has the same aspect ratio, or only
// gets the bars at its sides that a screen of 16:9 would give it.
func (f frame) suits(video frame) bool {
	const slack = 1.05 // television's 720 columns are 2.3 % wider than its picture
	own, outer := video.aspect(), f.aspect()
	return own <= outer*slack && (outer <= own*slack || own >= 1 && outer <= 16./9*slack)
}

// Fit returns the filters that scale video into a frame whose pixels have a shape, with bars where its aspect ratio differs
// by more than rounding explains.
func Fit(width, height int, shape float64) string {
	return fmt.Sprintf("scale=w='if(lt(dar,0.98*%[3]g),2*ceil(%[1]d*dar/%[3]g/2),%[1]d)':h='if(gt(dar,1.02*%[3]g),2*ceil(%[2]d*%[3]g/dar/2),%[2]d)':eval=frame:out_range=tv,"+
		"pad=%[1]d:%[2]d:-1:-1:eval=frame,setsar=%[4]g", width, height, frame{width, height, shape}.aspect(), shape)
}

// ownFrames returns the frames that the video tracks have if each is scaled from the one above, as filters does it.
func (p *plan) ownFrames() (all []frame) {
	for _, t := range p.tracks {
		if t.Kind != "video" {
			break
		}
		f := p.m.Video.frame()
		if n := len(all); n > 0 && !p.tracks[n-1].Copied {
			f = all[n-1]
		}
		if aspect := f.aspect(); !t.Copied {
			f = frame{t.Height, t.Height, 1}
			if width, height := p.m.Video.shown(); width >= height {
				f.width = 2 * int(math.Round(float64(t.Height)*aspect/2))
			} else {
				f.height = 2 * int(math.Round(float64(t.Height)/aspect/2))
			}
		}
		all = append(all, f)
	}
	return all
}

// model returns the plan whose video the source is to keep; nil: it gets its own. A slate and a backup are on air only for a
// while, so they put up with bars and with more work. What a source does to its own format would last.
func (p *plan) model() *Plan {
	was := p.s.Published.Model
	if p.s.Slate {
		was = p.s.Published.Plan
	}
	if was == nil || len(was.frames) == 0 {
		return nil
	}
	own, top, video := p.tracks[0], was.Tracks[0], p.m.Video.frame()
	// Its top rendition would be encoded only to keep the format.
	addsWork := top.Copied && video != was.frames[0] && (own.Copied || own.Height < top.Height)
	switch {
	case p.s.Slate:
	case p.s.Rank < was.rank, own.Height > top.Height:
		return nil
	case p.s.Rank == was.rank && (addsWork || !was.frames[0].suits(video)):
		return nil
	case addsWork && was.mostlyCopies():
		p.note("the source has %dx%d, and viewers get a discontinuity: scaling it to the %dp that was copied would take several times the processor time", video.width, video.height, top.Height)
		return nil
	}
	return was
}

// mostlyCopies reports whether the copied top rendition has far more pixels than those that are encoded. In a named ladder it
// has 1.1 to 2.3 times as many.
func (p *Plan) mostlyCopies() bool {
	encoded := 0
	for _, f := range p.frames[1:] {
		encoded += f.width * f.height
	}
	return 2*p.frames[0].width*p.frames[0].height > 5*encoded
}

// keepVideo replaces the video that is planned by that which viewers play already, so that they need no discontinuity.
func (p *plan) keepVideo() {
	was := p.model()
	if was == nil {
		return
	}
	p.fitted = p.s.Slate || p.s.Rank > was.rank
	video, smaller := *p.m.Video, p.tracks[0].Height < was.Tracks[0].Height
	copies := p.tracks[0].Copied && video.frame() == was.frames[0] && (!p.s.Slate || was.Tracks[0].Copied)
	if rate := was.source.Video.frames(); p.fitted && !copies && video.FrameRate > 0 && video.FrameRate < rate {
		video.FrameRate = rate
	}
	statesNone := video.Colour == Colour{} && video.is("avc", "hvc1", "hev1") && !video.isHDR() // of other codecs it is not known
	if c := was.source.Video.Colour; c.isUsual() && (p.s.Slate || statesNone) || c == (Colour{}) && p.s.Slate {
		video.Colour, p.statesColour = c, true
	}
	if p.s.Slate && !copies { // interlaced video is encoded at a constant rate, which its parameter sets state
		video.Interlaced = was.source.Video.Interlaced
	}
	p.m = &Media{Video: &video, Audio: p.m.Audio}
	p.tracks = nil
	for i, t := range was.Tracks[:len(was.frames)] {
		switch {
		case i == 0 && copies:
			p.addCopy(t.Height)
		case p.l.named && t.Height == floorHeight && t.Rate == floorRate:
			p.addEncoded(t.Height, t.Rate)
		default:
			p.addEncoded(t.Height, p.l.rate(t.Height, p.usual))
		}
		p.tracks[i].Place = t.Place
	}
	if !slices.Equal(p.ownFrames(), was.frames) {
		p.frames = was.frames
	}
	top := was.frames[0]
	if video.frame() == top || p.frames == nil && !smaller {
		return
	}
	p.notes = nil // they are about the video that was planned
	p.note("the source has %dx%d, and is scaled to the %dx%d that viewers play: stop and start the channel to change that", video.Width, video.Height, top.width, top.height)
	if was.Tracks[0].Copied {
		p.note("the top of the ladder is encoded while this source is on air, which takes far more processor time")
	}
}

// isUsual reports whether the colours are those of SDR, and every release of FFmpeg knows them.
func (c Colour) isUsual() bool {
	systems := []byte{1, 2, 4, 5, 6, 7, 9}
	return slices.Contains(systems, c.Primaries) && slices.Contains(systems, c.Matrix) && slices.Contains([]byte{1, 2, 4, 5, 6, 7, 13, 14, 15}, c.Transfer)
}

// colourFilter returns the filter, with a comma before it, that gives frames the colours that viewers' init segments state.
func (p *plan) colourFilter() string {
	if !p.statesColour {
		return ""
	}
	const unspecified = 2
	c := p.m.Video.Colour
	return fmt.Sprintf(",setparams=color_primaries=%d:color_trc=%d:colorspace=%d", cmp.Or(c.Primaries, unspecified), cmp.Or(c.Transfer, unspecified), cmp.Or(c.Matrix, unspecified))
}

// silentFormat returns that of the silence for a source without audio. A ladder that copies audio goes on in the format that it had.
func (p *plan) silentFormat() AudioInfo {
	if was := p.s.Published.Plan; was != nil && p.l.copy && len(was.source.Audio) > 0 {
		if s := was.source.Audio[0]; s.Codec == "mp4a.40.2" && s.SampleRate > 0 && s.Channels >= 1 && s.Channels <= 6 {
			return AudioInfo{Codec: s.Codec, SampleRate: s.SampleRate, Channels: s.Channels}
		}
	}
	return usualAudio
}

// usualAudio is the format in which a ladder encodes AAC.
var usualAudio = AudioInfo{Codec: "mp4a.40.2", SampleRate: 48000, Channels: 2}

// StandIn returns what a slate should be like, so that it is published in the format of this plan.
func (p *Plan) StandIn() *Media {
	m := &Media{Audio: p.source.Audio}
	if len(p.frames) > 0 {
		video := *p.source.Video
		video.Width, video.Height, video.Shape = p.frames[0].width, p.frames[0].height, p.frames[0].shape
		video.FrameRate = video.frames()
		m.Video = &video
	}
	return m
}
