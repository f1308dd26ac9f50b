package ladder

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/watermark"
)

// picturesPipe is where FFmpeg reads the pictures of a plan's marker. It follows the pipe for the progress.
const picturesPipe = "pipe:4"

// leastTimescale is the coarsest of a copy that its encoding keeps. FFmpeg gives its own files at least that.
const leastTimescale = 10_000

// isMarked reports whether the video gets a watermark.
func (p *plan) isMarked() bool { return p.s.Marker != nil && p.tracks[0].Kind == "video" }

// encodeCopy encodes the video that was planned as a copy. It keeps its name, size and timescale, so that viewers need no
// discontinuity when the watermark comes or goes.
func (p *plan) encodeCopy() {
	if len(p.tracks) == 0 || !p.tracks[0].Copied {
		return
	}
	frames := slices.Clone(p.frames)
	if frames == nil {
		frames = p.ownFrames()
	}
	frames[0].width, frames[0].height = max(2, frames[0].width&^1), max(2, frames[0].height&^1)
	if p.l.copy {
		p.splitFields()
		if scale := p.m.Video.Timescale; scale >= leastTimescale {
			p.timescale = scale
		}
	}
	top := &p.tracks[0]
	top.Copied, top.Rate = false, p.l.rate(top.Height, p.usual)
	if !slices.Equal(p.ownFrames(), frames) {
		p.frames = frames
	}
}

// marker returns the settings' marker with the start at which its patterns change with the key frames.
func (p *plan) marker() *watermark.Marker {
	m := *p.s.Marker
	m.Segment, m.Start = p.s.Segment, -p.headStart()
	if p.s.Skip > 0 {
		m.Start += p.skip()
	}
	return &m
}

// headStart returns by how much the first segment is shorter than the others.
func (p *plan) headStart() time.Duration {
	if !p.s.QuickStart {
		return 0
	}
	return max(0, p.s.Segment-time.Second)
}

// markFilters returns the chains that make [vN] and its twin [wN] of each rendition's [uN], each behind a semicolon.
func (p *plan) markFilters(tenBits bool) string {
	frames := p.frames
	if frames == nil {
		frames = p.ownFrames()
	}
	var b strings.Builder
	for i, f := range frames {
		g := watermark.Graph{Pictures: "1:v", Video: fmt.Sprint("u", i), A: fmt.Sprint("a", i), B: fmt.Sprint("b", i), Width: f.width, Height: f.height, TenBits: tenBits}
		fmt.Fprintf(&b, ";%s;[a%d]%s[v%[2]d];[b%[2]d]%[3]s[w%[2]d]", p.marker().Filters(g), i, ffmpeg.Upload(p.s.Tools.Hardware, tenBits))
	}
	return b.String()
}

// twinArgs encodes the twins of so many renditions. They come last, so that all other tracks keep their IDs.
func (p *plan) twinArgs(renditions int) (args []string) {
	for i := range renditions {
		args = append(args, "-map", fmt.Sprintf("[w%d]", i))
		args = append(args, p.encoder(renditions+i, &p.tracks[i])...)
	}
	return args
}
