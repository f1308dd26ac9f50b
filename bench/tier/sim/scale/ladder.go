package scale

import (
	"fmt"
	"strings"

	"weir/edge/cdn"
	"weir/encoder/ladder"
	"weir/internal/protocol/progressive"
)

// A variant is one bit rate of every channel, with its audio.
type variant struct {
	name    string  // of its folder
	bitrate float64 // bit/s
}

const (
	topName   = "hd"
	audioRate = 128e3 // of the AAC that weir encodes
	floorRate = 60e3  // of the video in which the named ladders end
	frameRate = 25

	// A variant of the named ladders is left out unless it has at most this share of the top's bit rate.
	belowTop = 0.8
)

// variants returns those of each channel, from the highest down.
func (d *Deployment) variants() []variant {
	variants := []variant{{topName, d.Bitrate}}
	if !d.Ladder {
		return variants
	}
	add := func(height int, video float64) {
		if bitrate := video + audioRate; bitrate <= belowTop*d.Bitrate {
			variants = append(variants, variant{fmt.Sprintf("%dp", height), bitrate})
		}
	}
	for _, height := range []int{1440, 1080, 720, 480, 360, 240} {
		add(height, float64(ladder.UsualRate(height, frameRate)))
	}
	add(160, floorRate)
	return variants
}

// isSegment reports whether a target is that of a channel's segment in either format, or of a chunk of endless MPEG-TS.
func isSegment(target string) bool {
	name := pathOf(target)
	if strings.HasSuffix(name, ".ts") {
		return progressive.IsSegment(name) || progressive.IsChunk(name)
	}
	return strings.HasSuffix(name, ".m4s") && !strings.HasPrefix(name, cdn.TestPath)
}

// variantOf returns the place in the ladder of the variant that a playlist or a segment belongs to.
func (w *world) variantOf(target string) int {
	path := pathOf(target)
	folder := path[:strings.LastIndexByte(path, '/')]
	name := folder[strings.LastIndexByte(folder, '/')+1:]
	for i, v := range w.ladder {
		if v.name == name {
			return i
		}
	}
	panic("BUG: no variant has the path " + path)
}

// segmentBytes returns the full size of a variant's segments.
func (w *world) segmentBytes(variant int, inTS bool) float64 {
	bitrate := w.ladder[variant].bitrate
	if inTS {
		bitrate = float64(progressive.GrossRate(int64(bitrate)))
	}
	return bitrate / 8 * segmentDuration.Seconds()
}

// bytesOf returns the full size of the segment at a path.
func (w *world) bytesOf(path string) float64 {
	return w.segmentBytes(w.variantOf(path), strings.HasSuffix(path, ".ts"))
}

// scaleOf returns how many bytes each byte of a segment stands for. Its real size may be unknown, which is -1.
func (w *world) scaleOf(path string, size int64) float64 {
	if size > 0 {
		return w.bytesOf(path) / float64(size)
	}
	return w.record.scales[w.variantOf(path)]
}
