package ladder

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"weir/internal/format/cmaf"
)

// A Media describes a source.
type Media struct {
	Video *VideoInfo // nil: it has no video
	Audio []AudioInfo
}

// A VideoInfo describes the video of a source.
type VideoInfo struct {
	Width, Height int     // as they are shown, but for the shape of pixels
	Shape         float64 // how many times as wide as high a pixel is shown; 0: not declared, taken as square
	FrameRate     float64
	Codec         string // RFC 6381
	Range         string // PQ, HLG, or anything else
	Colour        Colour
	Timescale     uint32
	Captions      bool
	Interlaced    bool
	Turned        bool   // players would have to rotate or mirror it
	Uncopied      string // why its key frames or bit rate do not allow to publish it as it is; "": they do
	Obstacle      cmaf.Obstacle

	PeakRate, LargestFrame int64 // of a file, in bits a second and in bits
}

// A Colour is the code points of ISO 23091-2 that video states. The zero value states none.
type Colour struct{ Primaries, Transfer, Matrix byte }

// shown returns the size of the frames with square pixels: television has wide ones of 480x576.
func (video *VideoInfo) shown() (width, height int) {
	if video.Shape > 0.2 && video.Shape < 5 {
		return int(math.Round(float64(video.Width) * video.Shape)), video.Height
	}
	return video.Width, video.Height
}

// Size returns the size of a rendition, whose shorter side has so many square pixels.
func (video *VideoInfo) Size(side int) (width, height int) {
	w, h := video.shown()
	long := 2 * max(1, int(math.Round(float64(side)*float64(max(w, h))/float64(max(1, min(w, h)))/2)))
	if w >= h {
		return long, side
	}
	return side, long
}

// Side returns the shorter side in square pixels, by which renditions are named.
func (video *VideoInfo) Side() int { return min(video.shown()) }

// frames returns how many frames a second are encoded; 0: as many as come.
func (video *VideoInfo) frames() float64 {
	rate := video.FrameRate
	for rate > 61 {
		rate /= 2
	}
	return rate
}

func (video *VideoInfo) isHDR() bool { return video.Range == "PQ" || video.Range == "HLG" }

// is reports whether the codec starts with one of the prefixes.
func (video *VideoInfo) is(prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(video.Codec, p) })
}

// isPlayed reports whether any player of HLS plays the codec.
func (video *VideoInfo) isPlayed() bool { return video.is("avc", "hvc1", "hev1", "av01", "vp09") }

// isPlainH264 reports whether the profile is Baseline, Main or High. Others have 10 bits or 4:2:2.
func (video *VideoInfo) isPlainH264() bool { return video.is("avc1.42", "avc1.4d", "avc1.64") }

// whyEncoded returns why the video cannot be published as it is beside renditions in H.264; "": it can.
func (video *VideoInfo) whyEncoded() string {
	switch {
	case !video.isPlainH264():
		return "its codec " + video.Codec + " is not H.264 Baseline, Main or High"
	case video.Interlaced:
		return "it is interlaced"
	case video.Turned:
		return "it is rotated"
	case video.isHDR():
		return "it is HDR"
	case video.frames() != video.FrameRate:
		return "it has more than 60 frames a second"
	}
	return video.Uncopied
}

// An AudioInfo describes an audio track of a source.
type AudioInfo struct {
	Language, Codec string
	Channels        int
	SampleRate      int
	Role            cmaf.Role
	Late            bool // it starts after the video, as in some files
	Apart           bool // it is not another track of its language and role in a second codec

	// Of a track that a plan has selected.
	source     int // its index in the source
	side, name string
}

// Encoder returns FFmpeg's name for the codec; "": weir does not publish that codec.
func (s AudioInfo) Encoder() string {
	switch s.Codec {
	// Main, LC, SSR, LTP, HE, HE v2 and xHE, then MPEG-2's first three. MP2, MP3 and DTS are mp4a, too.
	case "mp4a.40.1", "mp4a.40.2", "mp4a.40.3", "mp4a.40.4", "mp4a.40.5", "mp4a.40.29", "mp4a.40.42", "mp4a.66", "mp4a.67", "mp4a.68":
		return aac
	case "ac-3":
		return AC3
	case "ec-3":
		return EAC3
	}
	return ""
}

func (s AudioInfo) isDolby() bool { return s.Encoder() == AC3 || s.Encoder() == EAC3 }

// String says in a few words what a source has.
func (m *Media) String() string {
	out := []string{"no video"}
	if m.Video != nil {
		out[0] = m.Video.String()
	}
	for _, s := range m.Audio {
		out = append(out, s.String())
	}
	if len(m.Audio) == 0 {
		out = append(out, "no audio")
	}
	return strings.Join(out, "; ")
}

func (video *VideoInfo) String() string {
	text := fmt.Sprintf("%s %dx%d", video.Codec, video.Width, video.Height)
	if video.FrameRate > 0 {
		text += fmt.Sprintf(", %.5g frames/s", video.FrameRate)
	}
	return text
}

func (s AudioInfo) String() string {
	return fmt.Sprintf("%s, %d channels", strings.Join(strings.Fields(s.Codec+" "+s.Language+" "+string(s.Role)), " "), s.Channels)
}
