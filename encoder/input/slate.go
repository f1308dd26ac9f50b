package input

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/encoder/ladder"
	"weir/internal/format/cmaf"
)

// SlateLength is about how long a slate is before it starts again.
const SlateLength = 8 * time.Second

// A Look is the format of a slate.
type Look struct {
	Width, Height int
	Shape         float64 // how many times as wide as high a pixel is shown; 0: it is square
	FrameRate     string  // as FFmpeg reads it
	Timescale     uint32
	Codec         string  // RFC 6381, for the profile of H.264
	Audio         []Sound // a clip has its own tracks, in the format of the first
}

// A Sound is the format of an audio track.
type Sound struct {
	Encoder              string // FFmpeg's name
	SampleRate, Channels int
	Language             string
	Role                 cmaf.Role
}

// UsualLook returns the look for a channel that has had no input yet. height is that of its ladder; 0: it has none.
func UsualLook(height int) Look {
	height = min(cmp.Or(height, 720), 1080)
	return Look{Width: (height*16/9 + 1) &^ 1, Height: height, FrameRate: "25", Timescale: 90000, Audio: []Sound{{Encoder: "aac", SampleRate: 48000, Channels: 2}}}
}

// Slate returns the slate of a channel, which has its name in it where FFmpeg can write: colour bars, or the
// operator's image or clip.
func (in Input) Slate(channel string, look Look, writes bool) Input {
	in.look, in.filter = look, ladder.Fit(look.Width, look.Height, cmp.Or(look.Shape, 1))+",fps="+look.FrameRate
	length := strconv.Itoa(int(SlateLength / time.Second))
	switch {
	case len(in.source) == 0:
		bars := fmt.Sprintf("smptehdbars=size=%dx%d:rate=%s:d=%s,setsar=%g", look.Width, look.Height, look.FrameRate, length, cmp.Or(look.Shape, 1))
		if writes {
			bars += fmt.Sprintf(",drawtext=text=%s:fontsize=h/12:fontcolor=white:box=1:boxcolor=black@0.7:boxborderw=12:x=(w-tw)/2:y=(h-th)/2", channel)
		}
		in.source, in.looped = []string{"-f", "lavfi", "-i", bars}, true
	case in.source[0] == "-loop": // an image
		in.source, in.looped = append([]string{"-t", length}, in.source...), true
	default:
		return in
	}
	for _, s := range look.Audio {
		// FFmpeg cuts audio a frame after each key frame. If the slate's starts there too, all its segments are even. The
		// encoder starts with a frame of silence. The audio outlasts the video, and is cut where the slate repeats.
		in.source = append(in.source, "-itsoffset", fmt.Sprintf("%.6f", 2*1024/float64(s.SampleRate)), "-f", "lavfi",
			"-i", fmt.Sprintf("anullsrc=r=%d:cl=stereo:d=%s.5", s.SampleRate, length))
	}
	return in
}

// IsLoopedSlate reports whether the input is short, and to be repeated by weir.
func (in *Input) IsLoopedSlate() bool { return in.looped }

// Look returns that of a slate.
func (in *Input) Look() Look { return in.look }

// slateTracks returns the options that encode a slate.
func (in *Input) slateTracks() []string {
	l := &in.look
	args := slices.Concat([]string{"-map", "0:v:0?"}, in.mezzanine(), []string{"-video_track_timescale", fmt.Sprint(l.Timescale),
		"-bsf:v", "dump_extra"}) // players that keep the channel's first init segment need the parameter sets
	switch { // x264 declares the lowest profile that has the tools which it uses
	case strings.HasPrefix(l.Codec, "avc1.4d"):
		args = append(args, "-x264-params", "cabac=1")
	case strings.HasPrefix(l.Codec, "avc1.64"):
		args = append(args, "-x264-params", "cabac=1:8x8dct=1")
	}
	if !in.looped {
		if len(l.Audio) == 0 {
			return args
		}
		s := l.Audio[0]
		s.Language = "" // a clip's tracks keep their own
		return slices.Concat(args, []string{"-map", "0:a?"}, s.options(""))
	}
	for i, s := range l.Audio {
		args = slices.Concat(args, []string{"-map", fmt.Sprint(i+1, ":a")}, s.options(fmt.Sprint(":", i)))
	}
	return args
}

// options returns those that encode the audio tracks with a specifier.
func (s Sound) options(tracks string) []string {
	args := []string{"-c:a" + tracks, s.Encoder, "-ar:a" + tracks, strconv.Itoa(s.SampleRate), "-ac:a" + tracks, strconv.Itoa(s.Channels)}
	if s.Language != "" {
		args = append(args, "-metadata:s:a"+tracks, "language="+s.Language)
	}
	return args
}
